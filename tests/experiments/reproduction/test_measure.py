"""The command, on made-up hardware and with a backend that needs no cluster."""

import json
from pathlib import Path

import pytest

from experiments.reproduction import measure
from experiments.reproduction.real_hosts.stored import hardware_of, summarise
from experiments.storage.reproduction_files import read_scores
from experiments.suite.measured_suites import CRASHES
from tests.experiments.reproduction.real_hosts.made_up import cluster
from tests.support.fake_reproduction import Stage

ONE_MACHINE = cluster(1, 6)
LINKS_AND_CRASHES = "measured", "--quick", "--claim=real-leader-network", "--figure=real_crashes"


@pytest.fixture(autouse=True)
def _on_one_machine(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(measure, "find_hardware", lambda *_, **__: ONE_MACHINE)


@pytest.mark.long
def test_it_announces_runs_and_reports_what_the_hardware_allows(
    stage: Stage, monkeypatch: pytest.MonkeyPatch
) -> None:
    result = stage.run(*LINKS_AND_CRASHES)
    assert result.exit_code == 0, result.output
    assert f"{len(stage.ran)} runs, about" in result.stdout.splitlines()[0]
    assert {config.faults.split()[-1] for config in stage.ran} == {"leader", "follower"}
    assert hardware_of(stage.folder) == ONE_MACHINE
    assert summarise(stage.folder).tables.keys() == {CRASHES}
    (row,) = read_scores(stage.folder)
    assert (row["id"], row["verdict"]) == ("real-leader-network", "not testable")
    report = (stage.folder / "report.html").read_text()
    for fact in ("Z80", "pinned", "share one connection", row["reason"]):
        assert fact in report
    assert "is fitted" not in report

    runs = len(stage.ran)
    assert stage.run(*LINKS_AND_CRASHES).exit_code == 0
    assert len(stage.ran) == runs

    monkeypatch.setattr(measure, "find_hardware", lambda *_, **__: cluster())
    result = stage.run(*LINKS_AND_CRASHES)
    assert result.exit_code == 2
    assert "other hardware" in result.stderr


@pytest.mark.parametrize(
    "arguments",
    [
        ("measured", "--backend=simulation"),
        ("measured", "--precision=5"),
        ("measured", "--claim=spaxos-ratio"),
        ("measured", "--figure=ablation"),
        ("spaxos", "--claim=real-spaxos-ratio"),
        ("spaxos", "--figure=real_peaks"),
        ("spaxos", "--pin-cores"),
    ],
)
def test_real_and_modelled_hosts_are_not_mixed(stage: Stage, arguments: tuple[str, ...]) -> None:
    result = stage.run(*arguments)
    assert result.exit_code == 2
    assert result.stderr.count("\n") == 1
    assert not stage.folder.exists()


def test_damaged_hardware_is_one_line(stage: Stage) -> None:
    stage.folder.mkdir()
    Path(stage.folder, "kind.json").write_text(json.dumps({"hardware": 7}))
    result = stage.run("measured")
    assert result.exit_code == 2
    assert "kind.json" in result.stderr
