import json
import shlex
import sys
from collections import Counter
from collections.abc import Iterator
from pathlib import Path

import pandas as pd
import pytest

from experiments.errors import RunFailed
from experiments.metrics.run_result import RunResult
from experiments.runner.progress.suite_estimate import expected_total_s
from experiments.runner.progress.time_estimate import expected_s
from experiments.runner.search import peak_settings
from experiments.runner.suite_plan import pending_runs
from experiments.schema.peak_roles import TRIAL
from experiments.storage import environment
from experiments.storage.reproduction_files import read_scores
from experiments.storage.store import ResultsWriter
from experiments.suite import load_suite
from experiments.suite.evaluations import SUITES
from experiments.suite.run_config import RunConfig
from tests.support.fake_backend import measured, use_fake_backends
from tests.support.fake_reproduction import Stage, invoke


def fail_one(config: RunConfig) -> RunResult:
    """Fail the S-Paxos run with the fewest clients, and measure all others."""
    if config.protocol == "spaxos" and config.clients == 3:
        raise RunFailed("no quorum")
    return measured(config)


QUICK_CLIENTS = ("--quick", "--figure", "throughput_by_clients")


@pytest.fixture(scope="module")
def reproduced(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Stage]:
    """Reproduce one figure, for all tests that read the results or run the command again."""
    stage = Stage(tmp_path_factory.mktemp("reproduction") / "out")
    with pytest.MonkeyPatch.context() as patch, use_fake_backends(stage.backend):
        patch.setattr(sys, "argv", ["x", "reproduce", "--out", "a folder"])
        options = *QUICK_CLIENTS, "--backend", "ray", "--address", "head:6379"
        result = stage.run(*options)
        assert result.exit_code == 0, result.output
        assert f"report: {stage.folder / 'report.html'}" in result.stdout
        yield stage


@pytest.mark.system
def test_the_output_ends_with_the_path_of_the_report_and_has_no_web_address(
    reproduced: Stage,
) -> None:
    output = reproduced.run(*QUICK_CLIENTS, "--backend", "ray").stdout
    assert output.splitlines()[-1] == f"report: {reproduced.folder / 'report.html'}"
    assert "on Ray, with modelled hosts" in output
    assert "https:" not in output


@pytest.mark.system
def test_the_runs_of_a_figure_are_made_and_reported(reproduced: Stage) -> None:
    assert {config.clients for config in reproduced.ran} == {3, 100, 300, 1000, 4000}
    assert "Throughput vs. clients" in (reproduced.folder / "report.html").read_text()
    assert (reproduced.folder / "srds12_clients" / "runs.parquet").is_file()


@pytest.mark.system
def test_the_scorecard_has_a_row_for_each_claim_that_was_measured(reproduced: Stage) -> None:
    rows = json.loads((reproduced.folder / "scorecard.json").read_text())
    assert {tuple(row) for row in rows} == {
        ("id", "claim", "paper", "ours", "verdict", "reason", "caveat", "evidence"),
    }
    ids = {row["id"] for row in rows}
    assert {"jpaxos-followers", "different-workloads", "formulas"} <= ids
    assert "spaxos-grows" not in ids


@pytest.mark.long
def test_the_protocol_family_is_a_separate_evaluation(stage: Stage) -> None:
    result = stage.run("family", "--quick")
    assert result.exit_code == 0, result.output
    assert {config.protocol for config in stage.ran} > {"jpaxos", "spaxos", "pigpaxos", "mandator"}
    ids = {row["id"] for row in json.loads((stage.folder / "scorecard.json").read_text())}
    assert {"pigpaxos-ratio", "compartmentalized-ratio", "mandator-messages"} <= ids
    assert 'id="pigpaxos-ratio"' in (stage.folder / "report.html").read_text()
    assert "of another kind" in stage.run("--quick").stderr


@pytest.mark.system
def test_the_announced_time_includes_all_that_a_search_for_a_peak_runs(tmp_path: Path) -> None:
    suite = load_suite("design_prices")
    with ResultsWriter(tmp_path, suite) as results:
        runs = pending_runs(suite, results)
    assert {run.config.peak_role for run in runs} == {TRIAL, ""}
    assert expected_total_s([suite]) > expected_s(runs)


@pytest.mark.system
def test_the_command_is_saved_next_to_the_report(reproduced: Stage) -> None:
    command = (reproduced.folder / "commands.txt").read_text()
    assert command == f"{shlex.join(['paxoscope', 'reproduce', '--out', 'a folder'])}\n"


@pytest.mark.system
def test_backend_and_address_reach_the_runs(reproduced: Stage) -> None:
    assert {config.backend for config in reproduced.ran} == {"ray"}
    assert reproduced.addresses == ["head:6379"]


@pytest.mark.long
def test_finished_runs_are_not_repeated(reproduced: Stage, monkeypatch: pytest.MonkeyPatch) -> None:
    ran = len(reproduced.ran)
    options = "--quick", "--figure", "usage_of_hosts", "--backend", "ray"
    monkeypatch.setattr(environment, "commit", lambda: "later")
    result = reproduced.run(*options)
    assert result.exit_code == 0
    assert len(reproduced.ran) == ran, "the measuring code counts, and not the commit"


@pytest.mark.long
def test_other_figures_are_added_to_the_report_and_the_scorecard(reproduced: Stage) -> None:
    options = "--quick", "--figure", "messages", "--figure", "landscape", "--backend", "ray"
    assert reproduced.run(*options).exit_code == 0
    ids = [row["id"] for row in json.loads((reproduced.folder / "scorecard.json").read_text())]
    assert ids.index("jpaxos-followers") < ids.index("formulas")
    html = (reproduced.folder / "report.html").read_text()
    titles = ["Throughput vs. clients", "Messages per request", "Throughput and latency vs."]
    places = [html.index(f"<h3>{title}") for title in titles]
    assert places == sorted(places), "figures of other evaluations come last"


@pytest.mark.long
def test_claims_keep_the_details_that_come_from_suites_of_other_figures(
    stage: Stage, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(peak_settings, "TRIALS_MAX", 1)  # Made-up runs never reach a peak.
    monkeypatch.setitem(SUITES, "srds12_replicas", ["replicas=3"])
    monkeypatch.setitem(SUITES, "srds12_split", ["replicas=3", 'case=["0 %", "40 %"]'])
    figures = "--quick", "--figure", "throughput_by_replicas"
    assert stage.run(*figures, "--figure", "calibration").exit_code == 0
    scorecard = (stage.folder / "scorecard.json").read_text()
    assert "is 40%" in scorecard
    assert stage.run(*figures).exit_code == 0
    assert (stage.folder / "scorecard.json").read_text() == scorecard


@pytest.mark.long
def test_a_precision_adds_no_runs_and_shortens_those_without_faults(stage: Stage) -> None:
    figures = "--figure", "latency_at_equal_load", "--figure", "throughput_by_clients"
    assert stage.run("--quick", *figures, "--precision", "5").exit_code == 0
    assert len(stage.ran) == 6 + 10
    assert {config.run_length for config in stage.ran} == {"as_needed"}
    assert "of another kind" in stage.run("--quick", *figures).stderr


def test_an_invalid_precision_leaves_no_folder(stage: Stage) -> None:
    assert stage.run("--precision", "200").exit_code == 2
    assert not stage.folder.exists()


@pytest.mark.long
def test_a_precision_repeats_only_what_claims_are_judged_by(stage: Stage) -> None:
    figures = "--figure", "leader_crash", "--figure", "capacity_and_throughput"
    assert stage.run(*figures, "--precision", "5").exit_code == 0
    runs = Counter(bool(config.faults) for config in stage.ran if config.backend == "ray")
    assert runs == {True: 2, False: 4 * 3}


@pytest.mark.long
def test_a_failed_run_is_in_the_report_and_fails_the_command(stage: Stage) -> None:
    stage.behave = fail_one
    assert stage.run(*QUICK_CLIENTS).exit_code == 1
    html = (stage.folder / "report.html").read_text()
    assert "<td>failed: no quorum</td>" in html
    assert "1 of 10 runs" in html


@pytest.mark.system
def test_messages_are_counted_without_running_a_suite(stage: Stage) -> None:
    assert stage.run("--figure", "messages").exit_code == 0
    assert not stage.backends
    counts = pd.read_parquet(stage.folder / "messages" / "counts.parquet")
    assert (counts["messages"] == counts["formula"]).all()
    assert set(counts["replicas"]) == {3, 5, 7, 9}


@pytest.mark.parametrize("name", ["messages", "srds12_clients"])
def test_nothing_is_written_through_a_link(stage: Stage, tmp_path: Path, name: str) -> None:
    elsewhere = tmp_path / "elsewhere"
    elsewhere.mkdir()
    stage.folder.mkdir()
    (stage.folder / name).symlink_to(elsewhere)
    result = stage.run("--figure", "messages", "--figure", "throughput_by_clients")
    reason = f"points outside {stage.folder}; choose another folder with --out"
    assert (result.stderr, result.exit_code) == (f"paxoscope: {stage.folder / name}: {reason}\n", 2)
    assert not list(elsewhere.iterdir())


def test_an_unknown_figure_is_refused(stage: Stage) -> None:
    result = stage.run("--figure", "x")
    assert (result.stdout, result.exit_code) == ("", 2)
    assert result.stderr.startswith(
        "paxoscope: --figure x: no such figure; there are designs, landscape, family_on_ray, "
    )
    assert result.stderr.count("\n") == 1
    assert not stage.folder.exists()


@pytest.mark.long
def test_faults_can_also_be_simulated(stage: Stage) -> None:
    stage.run("--quick", "--figure", "leader_crash", "--backend", "simulation")
    assert {(bool(config.faults), config.backend) for config in stage.ran} == {(True, "simulation")}


@pytest.mark.system
def test_quick_and_full_runs_are_not_mixed_in_a_folder(reproduced: Stage) -> None:
    result = reproduced.run("--figure", "throughput_by_clients", "--backend", "ray")
    assert result.exit_code == 2
    assert result.stderr.startswith(
        f"paxoscope: {reproduced.folder}: holds a reproduction of another kind"
    )
    assert result.stderr.count("\n") == 1


def test_an_unknown_claim_is_refused(stage: Stage) -> None:
    result = stage.run("--claim", "x")
    assert (result.stdout, result.exit_code) == ("", 2)
    assert result.stderr.startswith("paxoscope: --claim x: no such claim; there are spaxos-ratio,")


@pytest.mark.long
def test_only_the_suites_of_the_given_claim_are_run(stage: Stage) -> None:
    assert stage.run("--quick", "--claim", "latency").exit_code == 0
    assert {config.arrival_rate_rps for config in stage.ran} == {100}
    assert "latency" in {
        row["id"] for row in json.loads((stage.folder / "scorecard.json").read_text())
    }
    html = (stage.folder / "report.html").read_text()
    assert "Unloaded latency" in html
    assert "<h2>Messages per request" not in html


@pytest.mark.long
def test_verdicts_are_stored_as_soon_as_their_suite_has_ended(stage: Stage) -> None:
    judged: list[set[str]] = []

    def note_verdicts(config: RunConfig) -> RunResult:
        judged.append({row["id"] for row in read_scores(stage.folder)})
        return measured(config)

    stage.behave = note_verdicts
    assert stage.run("--quick", "--claim", "latency", "--claim", "littles-law").exit_code == 0
    assert "latency" not in judged[0]
    assert "latency" in judged[-1]
    assert "littles-law" not in judged[-1]


def test_an_unknown_backend_is_refused(stage: Stage) -> None:
    result = stage.run("--backend", "x")
    assert (result.stdout, result.exit_code) == ("", 2)
    assert result.stderr.count("\n") == 1
    assert "'ray', 'simulation'" in result.stderr


def test_a_folder_that_cannot_be_written_is_reported(stage: Stage) -> None:
    stage.folder.write_text("a file")
    result = stage.run("--figure", "messages")
    assert (result.exit_code, result.stderr.count("\n")) == (2, 1)
    assert str(stage.folder) in result.stderr


@pytest.mark.long
def test_a_damaged_commands_file_is_tolerated(stage: Stage) -> None:
    stage.run("--figure", "messages")
    (stage.folder / "commands.txt").write_bytes(b"\xff\n")
    assert stage.run("--figure", "messages").exit_code == 0
    assert invoke("bundle", str(stage.folder)).exit_code == 0
    assert invoke("bundle", str(stage.folder), "--out", "").exit_code == 2
