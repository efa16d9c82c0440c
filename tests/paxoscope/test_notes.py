"""Python prints the notes of the commands, to standard error."""

from collections.abc import Callable
from typing import Any

import pytest

import paxoscope

SIMULATED = {"backend": "simulation", "profile": "ethernet-10mbit"}

Notes = Callable[[Callable[[], object]], list[str]]


class StoppedError(Exception):
    """The work after the notes would begin."""


@pytest.fixture
def notes_of(monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]) -> Notes:
    def stop(*_: object, **__: object) -> None:
        raise StoppedError

    monkeypatch.setattr("paxoscope._suites.run_suite", stop)
    monkeypatch.setattr("paxoscope._checks.check_seeds", stop)
    monkeypatch.setattr("paxoscope._model.simulation.advise", stop)
    monkeypatch.setattr("paxoscope._model.calibration.calibrate", stop)

    def notes(call: Callable[[], object]) -> list[str]:
        with pytest.raises(StoppedError):
            call()
        printed = capsys.readouterr()
        assert not printed.out
        return [line for line in printed.err.splitlines() if line.startswith("note: ")]

    return notes


@pytest.mark.parametrize(
    ("arguments", "named"),
    [
        ({"p99_limit_ms": 50, "clients": 3}, "p99_limit_ms"),
        ({"reference_rate_rps": 50, "clients": 3}, "reference_rate_rps"),
        ({"repeats_max": 5}, "repeats_max"),
        ({"loads_below_peak": 2}, "loads_below_peak"),
        ({"load": "auto", "peak": True}, "peak"),
        ({"subject": "replicas"}, "subject"),
        ({"backend": "ray", "parallel": 2}, "parallel"),
        ({"clients": "64,128"}, "64128"),
    ],
)
def test_run_names_an_argument_that_is_ignored_or_may_be_misread(
    notes_of: Notes, arguments: dict[str, Any], named: str
) -> None:
    (note,) = notes_of(lambda: paxoscope.run(**SIMULATED | arguments))
    assert named in note
    assert "--" not in note, "Python has no options"


def test_arguments_that_all_apply_get_no_note(notes_of: Notes) -> None:
    settings: dict[str, Any] = {**SIMULATED, "load": "auto", "p99_limit_ms": 50, "parallel": 2}
    assert notes_of(lambda: paxoscope.run(**settings)) == []


def test_check_names_a_protocol_that_the_faults_do_not_target(notes_of: Notes) -> None:
    notes = notes_of(lambda: paxoscope.check("jpaxos", faults="skips"))
    assert "jpaxos" in notes[0]


def test_the_model_says_how_it_reads_a_number_with_a_comma(notes_of: Notes) -> None:
    (of_advise,) = notes_of(lambda: paxoscope.advise(load_rps="64,128"))
    (of_calibrate,) = notes_of(lambda: paxoscope.calibrate("etcd", request_bytes="64,128"))
    assert "64128" in of_advise
    assert "64128" in of_calibrate
