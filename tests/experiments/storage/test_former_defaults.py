"""A stored suite that is run anew states the defaults that have changed since."""

from pathlib import Path

import pytest

from experiments.errors import InputError
from experiments.runner.defaults.suite_defaults import with_defaults
from experiments.runner.preparation import load_to_run
from experiments.storage import former_defaults
from experiments.storage.former_defaults import _as_it_ran, suite_to_rerun
from experiments.storage.store import SUITE_FILE, ResultsWriter, stored_record
from experiments.suite import Suite
from experiments.suite.definition import Chosen
from tests import released
from tests.support.records import change_record

RAFT = Path(released.__file__).with_name("results-68e0449e")


def restated(tmp_path: Path, revision: int, base: dict, axes=None, **overrides) -> Suite:
    suite = Suite(name="old", base={"backend": "simulation", **base}, axes=axes or {})
    (tmp_path / "old.toml").write_text(f"revision = {revision}\n{suite.to_toml()}")
    return load_to_run(str(tmp_path / "old.toml"), overrides)[0]


@pytest.mark.parametrize(
    ("revision", "base", "added"),
    [
        (8, {"disk": "ssd"}, {}),
        (3, {"disk": "ssd"}, {"crash_model": "crash_stop"}),
        (3, {"disk": "ssd", "crash_model": "full"}, {}),
        (5, {"modelled_cores": 8}, {"execution_threads": 8}),
        (5, {"batch_delay_ms": 3}, {"dissemination_batch_delay_ms": 0}),
        (1, {"groups": 3, "faults": "1 kill host 0"}, {"group_leaders": "sticky"}),
        (0, {"protocol": "raft"}, {"protocol_options": "elections=helped"}),
        (0, {"protocol": "jpaxos"}, {}),
    ],
)
def test_a_former_default_becomes_a_setting(tmp_path, revision, base, added) -> None:
    given = {"network_delay_ms": 1, "clients": 9, "client_timeout_ms": 90, "duration_s": 3, **base}
    stated = restated(tmp_path, revision, given).base
    assert {key: stated[key] for key in stated.keys() - given - {"backend"}} == added


def test_a_suite_that_ran_as_stated_leaves_nothing_to_todays_defaults(tmp_path) -> None:
    suite = restated(tmp_path, 8, {"backend": "ray", "service": "kv"})
    assert with_defaults(suite).chosen == Chosen()
    (point,) = with_defaults(suite).points()
    assert (point.clients, point.requests_per_frame_max, point.kv_start) == (1000, 0, "empty")


def test_a_rerun_with_faults_keeps_the_clients_that_it_left_open(tmp_path) -> None:
    suite = restated(tmp_path, 8, {"profile": "ethernet-10mbit", "faults": "1 kill host leader"})
    assert {point.clients for point in with_defaults(suite).points()} == {1000}


def test_a_rerun_keeps_a_default_that_only_some_of_its_points_need(tmp_path) -> None:
    axes = {"faults": ["", "1 kill host leader"], "backend": ["simulation", "ray"]}
    suite = Suite(name="old", base={"clients": 9}, axes=axes)
    points = list(with_defaults(_as_it_ran(suite)).points())
    assert {(each.client_timeout_ms, each.requests_per_frame_max) for each in points} == {(2000, 0)}


def test_a_setting_that_the_rerun_adds_has_todays_meaning(tmp_path: Path) -> None:
    (point,) = restated(tmp_path, 3, {"network_delay_ms": 1}, disk="ssd").points()
    assert point.crash_model == "full"


def test_auto_returns_to_todays_default(tmp_path: Path) -> None:
    (point,) = restated(
        tmp_path, 3, {"disk": "ssd", "network_delay_ms": 1}, crash_model="auto"
    ).points()
    assert point.crash_model == "full"


def test_a_terminal_and_the_form_restate_a_released_suite_alike() -> None:
    suite, _ = load_to_run(str(RAFT / SUITE_FILE), {})
    assert {point.protocol_options for point in suite.points()} == {"elections=helped"}
    assert [*suite_to_rerun(RAFT).points()] == [*suite.points()]


def test_a_default_in_the_record_yields_to_presets_and_stated_values(tmp_path: Path) -> None:
    cases = {"open": {}, "preset": {"profile": "tcp-1gbit"}, "set": {"packet_header_bytes": 9}}
    with ResultsWriter(tmp_path, Suite(name="older", base={"clients": 3}, cases=cases)):
        pass
    change_record(tmp_path, defaults=stored_record(tmp_path).defaults | {"packet_header_bytes": 7})
    suite, _ = load_to_run(str(tmp_path / SUITE_FILE), {})
    assert [point.packet_header_bytes for point in suite.points()] == [7, 66, 9]


def test_a_suite_of_the_last_revision_gets_former_defaults_too(tmp_path, monkeypatch) -> None:
    monkeypatch.setattr(former_defaults, "former_defaults", lambda *_: {"request_bytes": 7})
    assert restated(tmp_path, 8, {"network_delay_ms": 1}).base["request_bytes"] == 7


def test_an_unknown_revision_is_refused(tmp_path: Path) -> None:
    with pytest.raises(InputError, match="revision"):
        restated(tmp_path, 99, {"clients": 3})
