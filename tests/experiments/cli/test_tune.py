"""`paxoscope tune` on a backend that needs no cluster."""

import math
from pathlib import Path
from queue import SimpleQueue

import pytest
from msgspec.structs import replace
from typer.testing import CliRunner, Result

import paxoscope
from experiments.analysis.sweep import Sweep
from experiments.cli.app import app
from experiments.metrics.run_result import RunResult
from experiments.runner import tuning as search
from experiments.runner.suite_run import Command
from experiments.storage import progress_file, store
from experiments.suite import expand, load_suite, parse
from experiments.suite.run_config import RunConfig
from experiments.terminal import Terminal
from tests.support.fake_backend import FakeBackend, measured, use_fake_backends

pytestmark = pytest.mark.system


SUITE = """
[base]
warmup_s = 0.1
duration_s = 0.2
cooldown_s = 0.1

[axes]
protocol = ["jpaxos", "spaxos"]
clients = [10, 20, 40, 80, 160]
window = [1, 2, 3, 4, 5, 6, 7, 8, 9, 10]
"""
SLOW = 1000
"""A histogram bucket of high latencies."""


def _behave(config: RunConfig) -> RunResult:
    """Answer more requests with more clients and a window near 5, but slowly with 160 clients."""
    window = config.window if config.protocol == "jpaxos" else config.dissemination_window
    clients = config.clients * (10 - abs(window - 5))
    result = measured(replace(config, clients=clients))
    bucket = SLOW if config.clients == 160 else 500
    return result._replace(
        tables={**result.tables, "latency": result.tables["latency"].assign(bucket=bucket)}
    )


class Tuning:
    """Runs the command, and records its backends."""

    def __init__(self, folder: Path) -> None:
        self.suite, self.out = folder / "small.toml", folder / "out"
        self.suite.write_text(SUITE)
        self.backends: list[FakeBackend] = []

    def backend(self, _: str | None) -> FakeBackend:
        self.backends.append(FakeBackend(_behave))
        return self.backends[-1]

    def run(self, *options: str) -> Result:
        arguments = ["tune", str(self.suite), "--out", str(self.out), *options]
        return CliRunner(env={"COLUMNS": "200"}).invoke(app, arguments)


@pytest.fixture
def tuning(tmp_path: Path) -> Tuning:
    tuning = Tuning(tmp_path)
    use_fake_backends(tuning.backend)
    return tuning


@pytest.fixture
def no_report(monkeypatch: pytest.MonkeyPatch) -> None:
    """Leave out the report, which takes longer than a few trials."""
    monkeypatch.setattr("experiments.cli.tune.write_report", lambda _: None)


@pytest.mark.long
def test_the_best_settings_of_each_protocol_are_found_with_few_runs(tuning: Tuning) -> None:
    result = tuning.run("--p99-ms", "10", "--trials", "24")
    assert result.exit_code == 0, result.output
    found = result.output.partition("Highest throughput")[2]
    assert found.count("clients = 80") == 2
    assert found.count(" window = 5") == found.count(" dissemination_window = 5") == 1
    assert len(store.read_runs(tuning.out)) <= 48 < len(expand(load_suite(str(tuning.suite))))
    assert (tuning.out / "report.html").is_file()


@pytest.mark.usefixtures("no_report")
@pytest.mark.parametrize("windows", ["[2, 5, 10]", "[10, 5, 2]"])
def test_the_terminal_and_the_results_name_the_same_of_equally_good_trials(
    tuning: Tuning, monkeypatch: pytest.MonkeyPatch, windows: str
) -> None:
    monkeypatch.setattr(f"{__name__}._behave", measured)
    settings = "protocol=jpaxos", "clients=10", f"window={windows}"
    result = tuning.run("--p99-ms=1000", *(f"--set={each}" for each in settings))
    assert "window = 2" in result.output.partition("Highest throughput")[2]
    assert Sweep.read(tuning.out).points["window"].tolist() == [2]


@pytest.mark.usefixtures("no_report")
@pytest.mark.parametrize("trials", [1, 2])
def test_a_trial_of_an_earlier_tuning_in_the_folder_is_not_the_best(
    tuning: Tuning, trials: int
) -> None:
    options = "--p99-ms=10", f"--trials={trials}", "--set=protocol=jpaxos", "--set=window=[4, 5]"
    for clients in (80, 10):
        assert tuning.run(*options, f"--set=clients={clients}").exit_code == 0
    sweep = Sweep.read(tuning.out)
    assert sweep.points["clients"].tolist() == [10]
    assert (len(sweep.runs), len(sweep.all_runs)) == (trials, 2 * trials)


@pytest.mark.usefixtures("no_report")
def test_protocols_that_were_tuned_in_turn_are_compared_without_new_runs(tuning: Tuning) -> None:
    options = "--p99-ms=10", "--trials=2"
    for protocol in ("jpaxos", "spaxos"):
        assert tuning.run(*options, f"--set=protocol={protocol}").exit_code == 0
    tuning.backends.clear()
    assert tuning.run(*options, "--set=protocol=[jpaxos,spaxos]").exit_code == 0
    assert not any(backend.ran for backend in tuning.backends)
    sweep = Sweep.read(tuning.out)
    assert sorted(sweep.points["protocol"]) == ["jpaxos", "spaxos"]
    assert len(sweep.runs) == len(sweep.all_runs) == 4


@pytest.mark.usefixtures("no_report")
def test_trials_are_runs_of_the_suite_and_not_repeated(tuning: Tuning) -> None:
    tuning.run("--p99-ms", "10", "--trials", "4")
    stored = store.read_runs(tuning.out).set_index("protocol")["run_id"]
    assert {*stored["jpaxos"]} < {run.run_id for run in expand(load_suite(str(tuning.suite)))}
    tuning.backends.clear()
    assert tuning.run("--p99-ms", "10", "--trials", "4").exit_code == 0
    assert not any(backend.ran for backend in tuning.backends)


@pytest.mark.long
@pytest.mark.usefixtures("no_report")
def test_points_are_repeated_until_they_are_as_exact_as_asked(
    tuning: Tuning, monkeypatch: pytest.MonkeyPatch
) -> None:
    def scattered(config: RunConfig) -> RunResult:
        return measured(replace(config, clients=1000 + config.seed % 3 * 50))

    monkeypatch.setattr(f"{__name__}._behave", scattered)
    tuning.run("--p99-ms", "10", "--trials", "1", "--set", "precision=5", "--set", "repeats_max=9")
    assert 3 < store.read_runs(tuning.out).groupby("protocol").size().min() < 9


@pytest.mark.usefixtures("no_report")
@pytest.mark.long
def test_many_cores_do_not_make_the_search_blind(
    tuning: Tuning, monkeypatch: pytest.MonkeyPatch
) -> None:
    """All trials at once would be a random choice."""
    monkeypatch.setattr("experiments.runner.tuning.available_cores", lambda: 64)
    asked: list[int] = []
    with_points = search.with_points
    monkeypatch.setattr(
        "experiments.runner.tuning.with_points",
        lambda suite, points: asked.append(len(points)) or with_points(suite, points),
    )
    virtual = ("--set", "backend=simulation", "--set", "network_delay_ms=1")
    tuning.run("--p99-ms", "10", "--trials", "25", "--set", "protocol=jpaxos", *virtual)
    assert asked == [2] * 12 + [1]


@pytest.mark.long
@pytest.mark.usefixtures("no_report")
def test_it_fails_if_no_settings_are_fast_enough(tuning: Tuning) -> None:
    result = tuning.run("--p99-ms", "0.001", "--trials", "2")
    assert result.exit_code == 1
    assert "clients =" not in result.output.partition("0.001 ms")[2]


@pytest.mark.long
def test_settings_without_any_replies_cause_no_error(
    tuning: Tuning, monkeypatch: pytest.MonkeyPatch
) -> None:
    def answer_some(config: RunConfig) -> RunResult:
        found = _behave(config)
        none = {**found.tables, "latency": found.tables["latency"][:0]}
        return found if config.window > 5 else found._replace(tables=none)

    monkeypatch.setattr(f"{__name__}._behave", answer_some)
    result = tuning.run("--p99-ms", "10", "--trials", "6", "--set", "protocol=jpaxos")
    assert result.exception is None or isinstance(result.exception, SystemExit)
    assert "tried" in result.output


@pytest.mark.usefixtures("no_report")
def test_the_progress_file_counts_the_trials_of_all_searches(
    tuning: Tuning, monkeypatch: pytest.MonkeyPatch
) -> None:
    written: SimpleQueue[progress_file.Progress] = SimpleQueue()
    seen = []

    def wait_until_shown(config: RunConfig) -> RunResult:
        while not ((now := written.get(timeout=60)).run and now.run.config == config):
            pass
        seen.append((now.ended, now.runs, config.protocol in now.run.name))
        return measured(config)

    monkeypatch.setattr(progress_file, "write", lambda _, progress: written.put(progress))
    monkeypatch.setattr("experiments.runner.progress.monitor.POLL_INTERVAL_S", 0.01)
    monkeypatch.setattr(f"{__name__}._behave", wait_until_shown)
    tuning.run("--p99-ms", "10", "--trials", "2")
    assert seen == [(ended, 4, True) for ended in range(4)]
    assert store.is_finished(tuning.out)


@pytest.mark.usefixtures("no_report")
def test_a_tuning_stays_unfinished_if_a_trace_changes_midway(
    tuning: Tuning, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    trace = tmp_path / "trace.csv"
    trace.write_text("operation,key,size\nput,a,8\n")

    def edit(config: RunConfig) -> RunResult:
        trace.write_text("operation,key,size\nput,b,16\n")
        return measured(config)

    monkeypatch.setattr(f"{__name__}._behave", edit)
    options = ("--p99-ms=10", "--trials=1", "--set=service=kv", f"--set=kv_trace={trace}")
    assert "tried" in tuning.run(*options).output
    assert store.unfinished_command(tuning.out) == "tune"
    assert tuning.run(*options).exit_code == 0
    assert store.is_finished(tuning.out)


@pytest.mark.usefixtures("no_report")
def test_a_resumed_tuning_announces_an_upper_bound_on_its_runs(tuning: Tuning) -> None:
    assert "small: 2 runs" in tuning.run("--p99-ms=10", "--trials=1").output
    assert "all runs are finished" in tuning.run("--p99-ms=10", "--trials=1").output
    assert "at most 3 runs" in tuning.run("--p99-ms=10", "--trials=2").output


def test_a_suite_with_several_backends_is_refused(tuning: Tuning) -> None:
    result = tuning.run(
        "--p99-ms", "10", "--set", "backend=[ray, simulation]", "--set", "network_delay_ms=1"
    )
    assert result.exit_code == 2
    assert ": backend: " in result.stderr


def test_a_suite_without_settings_to_choose_from_is_refused(tuning: Tuning) -> None:
    result = tuning.run("--p99-ms", "10", "--set", "clients=10", "--set", "window=1")
    assert result.exit_code == 2
    assert "--set 'window=[1, 10, 50]'" in result.output


@pytest.mark.long
def test_the_best_rate_is_the_highest_that_overloads_nothing(tmp_path: Path) -> None:
    """The leader sends 1,008 bytes twice, so 10 Mbit/s carry 615 requests/s."""
    hosts = {"backend": "simulation", "protocol": "raft", "profile": "ethernet-10mbit"}
    load = {"request_bytes": 1000, "clients": 200, "warmup_s": 0.5, "duration_s": 2}
    rates = {"arrival_rate_rps": [100, 300, 500, 580, 650, 700, 900, 2000]}
    suite = parse({"name": "rates", "base": hosts | load, "axes": rates})
    suite = replace(suite, p99_ms_max=1000.0)
    (found,) = search.searches_of(suite, trials=8)
    with (
        Command("rates", tmp_path, Terminal()) as command,
        store.ResultsWriter(tmp_path, suite) as writer,
    ):
        command.drive(search.TuningPlan([found], writer, on_trial=id), writer)
    assert len({each.settings["arrival_rate_rps"] for each in found.trials}) == 8
    assert found.best.settings == {"arrival_rate_rps": 580}
    results = paxoscope.load(tmp_path)
    assert results.table()["arrival_rate_rps"].tolist() == [580]
    older = paxoscope.Results(tmp_path, results.runs.assign(overloaded=math.nan))
    assert {*paxoscope.compare(older, results).points["verdict"]} <= {"within", "unclear"}
