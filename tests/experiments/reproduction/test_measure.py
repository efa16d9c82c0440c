"""The command, on made-up hardware and with a backend that needs no cluster."""

import io
import json
import re
from pathlib import Path

import pytest

from experiments.cli.measure import _print_plan
from experiments.errors import InputError
from experiments.reproduction import measure
from experiments.reproduction.real_hosts.stored import hardware_of, summarise
from experiments.runner.progress import time_estimate
from experiments.storage.reproduction_files import read_scores
from experiments.suite.measured_suites import CLIENTS, CRASHES, LINKS, NAMES, REPLICAS, UNLOADED
from experiments.terminal import Terminal
from tests.experiments.reproduction.real_hosts.made_up import cluster, laptop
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


def planned(monkeypatch, folder: Path, hardware, *claim_ids: str, quick: bool = True):
    monkeypatch.setattr(measure, "find_hardware", lambda *_, **__: hardware)
    monkeypatch.setattr(measure.network, "check_prerequisites", lambda: None)
    return measure.plan_measurement([], claim_ids, out=folder, quick=quick, address="local")


@pytest.mark.parametrize(
    ("hardware", "quick", "suites"),
    [
        (laptop(2), True, {REPLICAS, CLIENTS}),
        (laptop(2, is_root=True), True, {REPLICAS, CLIENTS}),
        (laptop(2, is_root=True), False, set(NAMES)),
        (laptop(16), True, {REPLICAS, CLIENTS, UNLOADED}),
        (cluster(), True, {REPLICAS, CLIENTS, UNLOADED, LINKS}),
    ],
)
def test_a_quick_measurement_runs_what_decides_a_verdict_and_needs_no_test_bed(
    monkeypatch, tmp_path, hardware, quick, suites
) -> None:
    assert planned(monkeypatch, tmp_path, hardware, quick=quick).missing.keys() == suites


@pytest.mark.parametrize(
    ("claim_id", "suite"), [("real-leader-network", LINKS), ("real-latency", UNLOADED)]
)
def test_a_claim_adds_its_suite_which_the_plain_command_then_resumes(
    monkeypatch, tmp_path, claim_id, suite
) -> None:
    hardware = laptop(2, is_root=True)
    assert planned(monkeypatch, tmp_path, hardware, claim_id).missing.keys() == {suite}
    (tmp_path / suite).mkdir()
    assert planned(monkeypatch, tmp_path, hardware).missing.keys() == {REPLICAS, CLIENTS, suite}


def test_the_plan_calls_only_those_claims_untestable_that_the_command_will_judge(
    monkeypatch, tmp_path
) -> None:
    def announced(*claim_ids: str) -> set[str]:
        screen = io.StringIO()
        plan = planned(monkeypatch, tmp_path, laptop(2), *claim_ids)
        _print_plan(plan, Terminal(file=screen, width=200))
        return set(re.findall(r"real-[a-z-]+", screen.getvalue()))

    peaks = {"real-spaxos-peak", "real-jpaxos-peak", "real-jpaxos-saturates"}
    assert announced() == {*peaks, "real-leader-network"}
    assert announced("real-latency") == {"real-latency"}


def test_a_quick_measurement_on_two_cores_is_planned_for_five_minutes_and_begins_with_a_pair(
    monkeypatch, tmp_path
) -> None:
    monkeypatch.setattr(time_estimate, "slowness", lambda: 1.0)
    plan = planned(monkeypatch, tmp_path, laptop(2))
    assert sum(map(time_estimate.expected_s, plan.missing.values())) < 5 * 60
    first = {(run.config.protocol, run.config.replicas) for run in plan.missing[REPLICAS][:2]}
    assert first == {("jpaxos", 11), ("spaxos", 11)}


@pytest.mark.parametrize("earlier", [laptop(8), laptop(8, is_root=True)])
def test_a_measurement_resumes_at_another_speed_but_not_on_other_cores(
    monkeypatch, tmp_path, earlier
) -> None:
    planned(monkeypatch, tmp_path, earlier)
    assert planned(monkeypatch, tmp_path, laptop(8, slowness=20)).hardware == earlier
    with pytest.raises(InputError, match="cores = 8"):
        planned(monkeypatch, tmp_path, laptop(9))


def test_damaged_hardware_is_one_line(stage: Stage) -> None:
    stage.folder.mkdir()
    Path(stage.folder, "kind.json").write_text(json.dumps({"hardware": 7}))
    result = stage.run("measured")
    assert result.exit_code == 2
    assert "kind.json" in result.stderr
