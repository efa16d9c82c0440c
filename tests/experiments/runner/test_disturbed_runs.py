"""A run that other programs have disturbed is measured again, in every kind of sweep."""

import shutil
from collections import Counter
from pathlib import Path

import pytest
from msgspec.structs import replace

import paxoscope
from experiments.analysis.comparison_table.marks import Basis, Marking
from experiments.analysis.estimates.ratio import Verdict
from experiments.analysis.sweep import Sweep
from experiments.analysis.sweep_context import SweepContext
from experiments.jobs.submit import _copy_previous
from experiments.runner.judge import DISTURBED, TIME_SHARE_MAX
from experiments.runner.progress.monitor import ProgressWriter
from experiments.runner.progress.time_estimate import expected_s
from experiments.runner.suite_plan import missing_runs
from experiments.schema.measures import MEDIAN, THROUGHPUT
from experiments.storage import store
from experiments.suite import Suite
from tests.support.busy_hosts import IDLE_SHARE, BusyHosts
from tests.support.fake_backend import use_fake_backends
from tests.support.fake_real_hosts import fetch
from tests.support.records import lose_record

BASE = {
    "backend": "ray", "clients": 400, "soft_quota_cores": 0,
    "warmup_s": 1, "duration_s": 5, "cooldown_s": 0,
}  # fmt: skip
PROTOCOLS = {"protocol": ["jpaxos", "spaxos"]}
GRID = Suite(name="grid", repeats=3, base=BASE, axes=PROTOCOLS)
DUETS = Suite(name="duets", repeats=6, base=BASE | {"pairing": "duet"}, axes=PROTOCOLS)
RUNS = 6


@pytest.fixture
def hosts(tmp_path: Path) -> BusyHosts:
    return BusyHosts(tmp_path / "results")


def ids(hosts: BusyHosts) -> list[str]:
    return [run.run_id for run in hosts.attempts]


def shares(folder: Path) -> list[float]:
    """Return the background of the accepted runs, the highest first."""
    return sorted(store.read_runs(folder)["background_cpu_share"], reverse=True)


def discarded(folder: Path) -> list[float]:
    """Return the background of the attempts that do not count. Each has asked for a retry."""
    runs = store.all_runs(folder)
    runs = runs[~runs["run_id"].isin(store.read_runs(folder)["run_id"])]
    assert set(runs["verdict"]) <= {"retry"}
    return sorted(runs["background_cpu_share"])


def test_a_sweep_on_a_calm_machine_repeats_nothing_and_has_nothing_missing(hosts) -> None:
    results = hosts.run(GRID)
    assert (len(hosts.attempts), hosts.waits_s) == (RUNS, [])
    assert "busy-machine" not in set(results.warnings["rule"])
    hosts.run(GRID)
    assert hosts.attempts == []


def test_a_disturbed_run_is_measured_again_after_a_wait(hosts, capsys) -> None:
    hosts.disturb(0.3)
    results = hosts.run(GRID)
    assert ids(hosts)[0] == ids(hosts)[1]
    assert (len(hosts.attempts), len(hosts.waits_s)) == (RUNS + 1, 1)
    assert (shares(hosts.folder), discarded(hosts.folder)) == ([IDLE_SHARE] * RUNS, [0.3])
    assert "busy-machine" not in set(results.warnings["rule"])
    assert "30%" in "".join(capsys.readouterr())
    assert not store.timeline(hosts.folder, ids(hosts)[:1]).empty


@pytest.mark.parametrize("attempts", [(0.2, 0.3, 0.4), (0.4, 0.2, 0.3), (0.4, 0.3, 0.2)])
def test_the_least_disturbed_of_three_attempts_is_kept(hosts, attempts) -> None:
    hosts.disturb(*attempts)
    results = hosts.run(GRID)
    assert max(Counter(ids(hosts)).values()) == 1 + DISTURBED.retries_max
    assert shares(hosts.folder) == [0.2, *[IDLE_SHARE] * (RUNS - 1)]
    assert discarded(hosts.folder) == [0.3, 0.4]
    assert list(results.warnings["rule"]).count("busy-machine") == 1


def test_a_faster_attempt_loses_to_a_less_disturbed_one(hosts) -> None:
    hosts.disturb(0.3)

    def halve_if_calm(result):
        if result.background_cpu_share == IDLE_SHARE:
            result.tables["timeline"]["completed"] //= 2
        return result

    hosts.edit = halve_if_calm
    hosts.run(GRID)
    first, second = store.all_runs(hosts.folder)[THROUGHPUT][:2]
    assert first > second
    assert discarded(hosts.folder) == [0.3]


def test_further_attempts_take_at_most_half_of_the_planned_time(hosts) -> None:
    hosts.background = lambda _: 0.3
    hosts.run(GRID)
    runs = list({run.run_id: run for run in hosts.attempts}.values())
    extra_s = hosts.clock_s - sum(run.config.load_s for run in runs)
    assert 0 < extra_s <= TIME_SHARE_MAX * expected_s(runs) + 1e-9
    assert store.is_finished(hosts.folder)


def test_a_repeated_command_measures_only_the_runs_that_are_still_disturbed(hosts, capsys) -> None:
    hosts.disturb(0.4, 0.25, 0.3)
    hosts.run(GRID)
    disturbed_id = ids(hosts)[0]
    suite = Suite.from_toml((hosts.folder / store.SUITE_FILE).read_text())
    assert [run.run_id for run in missing_runs(suite, hosts.folder)] == [disturbed_id]
    assert missing_runs(suite, hosts.folder, with_disturbed=False) == []
    capsys.readouterr()
    hosts.run(GRID)
    assert ids(hosts) == [disturbed_id]
    printed = "".join(capsys.readouterr())
    assert "25%" in printed
    assert f"[{RUNS}/{RUNS}]" in printed
    assert shares(hosts.folder) == [IDLE_SHARE] * RUNS
    assert discarded(hosts.folder) == [0.25, 0.3, 0.4]
    hosts.run(GRID)
    assert hosts.attempts == []


def test_the_dashboard_learns_why_a_run_repeats(hosts, monkeypatch) -> None:
    reasons = []
    started = ProgressWriter.started

    def note_reason(writer, run) -> None:
        started(writer, run)
        reasons.append(writer._describe_current_run(run).repeat_reason)

    monkeypatch.setattr(ProgressWriter, "started", note_reason)
    hosts.disturb(0.3)
    hosts.run(GRID)
    assert ["30%" in reason for reason in reasons] == [False, True, *[False] * (RUNS - 1)]


def test_an_interruption_between_two_attempts_loses_nothing(hosts) -> None:
    def interrupt(_share_max: float, _wait_s: float) -> float:
        raise KeyboardInterrupt

    hosts.disturb(0.3)
    with use_fake_backends(lambda _: hosts, interrupt), pytest.raises(KeyboardInterrupt):
        hosts.run(GRID)
    assert shares(hosts.folder) == [0.3]
    hosts.run(GRID)
    assert (shares(hosts.folder), discarded(hosts.folder)) == ([IDLE_SHARE] * RUNS, [0.3])


def test_a_crash_before_the_row_of_a_better_attempt_leaves_the_best_stored_one(
    hosts, monkeypatch
) -> None:
    merge = store.ResultsWriter._merge

    def crash_at_third_attempt(writer, rows) -> None:
        if any(row["background_cpu_share"] == IDLE_SHARE for row in rows):
            raise KeyboardInterrupt
        merge(writer, rows)

    hosts.disturb(0.4, 0.3)
    with monkeypatch.context() as patch:
        patch.setattr(store.ResultsWriter, "_merge", crash_at_third_attempt)
        with pytest.raises(KeyboardInterrupt):
            hosts.run(GRID)
    assert shares(hosts.folder) == [0.3]
    hosts.run(GRID)
    assert (shares(hosts.folder), discarded(hosts.folder)) == ([IDLE_SHARE] * RUNS, [0.3, 0.4])


def test_a_failed_attempt_replaces_no_result(hosts) -> None:
    hosts.disturb(0.3)
    hosts.edit = lambda result: (
        result._replace(outcome="a host died", safety="") if len(ids(hosts)) == 2 else result
    )
    assert set(hosts.run(GRID).runs["outcome"]) == {"ok"}
    assert shares(hosts.folder) == [0.3, *[IDLE_SHARE] * (RUNS - 1)]


@pytest.mark.provokes_violation
@pytest.mark.parametrize("unsafe_attempt", [1, 2])
def test_no_attempt_hides_a_safety_violation(hosts, unsafe_attempt: int) -> None:
    hosts.disturb(*[0.2, 0.4][:unsafe_attempt])
    hosts.edit = lambda result: (
        result._replace(safety="replicas differ") if len(ids(hosts)) == unsafe_attempt else result
    )
    hosts.run(GRID)
    assert len(hosts.attempts) == RUNS + unsafe_attempt - 1
    assert list(store.read_runs(hosts.folder)["safety"]).count("replicas differ") == 1


def test_a_lost_record_is_rebuilt_with_the_same_attempts(hosts) -> None:
    hosts.disturb(0.4, 0.2, 0.3)
    hosts.run(GRID)
    accepted = list(store.read_runs(hosts.folder)["run_id"])
    lose_record(hosts.folder)
    assert list(store.read_runs(hosts.folder)["run_id"]) == accepted


def test_the_runs_of_a_duet_are_repeated_and_kept_together(hosts) -> None:
    # Each run alone would prefer another attempt.
    hosts.disturb(*(0.05, 0.4), *(0.2, 0.25), *(0.3, 0.05))
    hosts.run(DUETS)
    assert ids(hosts)[:6] == 3 * ids(hosts)[:2]
    assert shares(hosts.folder)[:3] == [0.25, 0.2, IDLE_SHARE]
    hosts.disturb(0.05, 0.15)
    hosts.run(DUETS)
    assert shares(hosts.folder)[:3] == [0.15, 0.05, IDLE_SHARE]
    hosts.run(DUETS)
    assert len(hosts.attempts) == 2
    assert set(store.read_runs(hosts.folder)["started_at"].value_counts()) == {2}
    assert max(shares(hosts.folder)) == IDLE_SHARE


@pytest.mark.system
def test_a_search_builds_on_the_attempts_that_it_keeps(tmp_path: Path) -> None:
    calm = BusyHosts(tmp_path / "calm")
    calm.run("real_hosts")
    busy = BusyHosts(tmp_path / "busy")
    busy.disturb(IDLE_SHARE, IDLE_SHARE, 0.9)
    busy.run("real_hosts")
    assert busy.attempts[2].config.peak_role == "trial"
    assert list(dict.fromkeys(ids(busy))) == ids(calm)
    busy.run("real_hosts")
    assert busy.attempts == []


@pytest.mark.system
@pytest.mark.parametrize("settings", [{}, {"precision": 5}, {"p99_limit_ms": 10}])
def test_a_calm_command_completes_a_search_from_a_busy_machine(hosts, settings) -> None:
    hosts.background = lambda _: 0.2
    hosts.run("real_hosts", **settings)
    assert max(Counter(ids(hosts)).values()) <= 1 + DISTURBED.retries_max
    hosts.disturb()
    hosts.run("real_hosts", **settings)
    assert "trial" not in {run.config.peak_role for run in hosts.attempts}
    assert set(store.asked_runs(hosts.folder)["background_cpu_share"]) == {IDLE_SHARE}
    hosts.run("real_hosts", **settings)
    assert hosts.attempts == []


@pytest.mark.parametrize(("on_cluster", "kept"), [(0.4, 0.2), (IDLE_SHARE, IDLE_SHARE)])
def test_a_job_adds_its_attempts_to_those_at_home(hosts, tmp_path: Path, on_cluster, kept) -> None:
    hosts.disturb(0.2, 0.3, 0.3)
    hosts.run(GRID)
    home, job = hosts.folder, tmp_path / "job"
    suite = Suite.from_toml((home / store.SUITE_FILE).read_text())
    job.mkdir()
    with store.ResultsWriter(home, suite) as results:
        _copy_previous(suite, results, job)
    hosts.folder, hosts.background = job, lambda _: on_cluster
    hosts.run(GRID)
    fetch(job, home)
    assert shares(home) == [kept, *[IDLE_SHARE] * (RUNS - 1)]
    assert len(store.all_runs(home)) == RUNS + 2 + len(hosts.attempts)
    assert len(store.timeline(home)["run_id"].unique()) == RUNS


@pytest.mark.provokes_violation
def test_the_partner_of_an_unsafe_run_is_not_repeated_alone(hosts) -> None:
    hosts.disturb(0.3, 0.3)
    hosts.edit = lambda result: result._replace(safety="differ" if len(ids(hosts)) == 1 else "ok")
    for _ in range(2):
        hosts.run(replace(DUETS, repeats=1))
    assert len(store.all_runs(hosts.folder)) == 2


def sweep_beside(hosts: BusyHosts, busy_protocols: set[str], suite: Suite = GRID) -> Sweep:
    hosts.background = lambda run: 0.2 if run.config.protocol in busy_protocols else IDLE_SHARE
    hosts.run(suite)
    return Sweep.read(hosts.folder)


@pytest.mark.parametrize(
    ("busy_protocols", "bound", "verdict"),
    [
        (set(), "exact", Verdict.BETTER),
        ({"spaxos"}, "at least", Verdict.BETTER),
        ({"jpaxos"}, "at most", Verdict.INCONCLUSIVE),
        ({"jpaxos", "spaxos"}, "unknown", Verdict.INCONCLUSIVE),
    ],
)
def test_a_machine_that_stays_busy_gives_bounds(hosts, busy_protocols, bound, verdict) -> None:
    table = sweep_beside(hosts, busy_protocols).table()
    row = table.rows[-1]
    ratio = table.against_protocol(row)
    assert (ratio.times.bound, ratio.verdict) == (bound, verdict)
    is_busy = "spaxos" in busy_protocols
    assert row.cell(MEDIAN).estimate.may_be_lower == is_busy
    reasons = Marking(table).of_measure(THROUGHPUT).stated(row.cell(THROUGHPUT))
    assert (Basis.DISTURBED in {reason.cause for reason in reasons}) == is_busy


def test_one_disturbed_repeat_of_three_makes_no_bound(hosts) -> None:
    hosts.disturb(0.2, 0.2, 0.2)
    hosts.run(GRID)
    table = Sweep(store.read_runs(hosts.folder), SweepContext.read(hosts.folder)).table()
    assert table.against_protocol(table.rows[-1]).times.bound == "exact"


def test_one_disturbed_repeat_of_two_makes_a_bound(hosts) -> None:
    hosts.background = lambda run: 0.12 if run.repeat else IDLE_SHARE
    hosts.run(Suite(name="two", repeats=2, base=BASE, axes=PROTOCOLS))
    table = Sweep(store.read_runs(hosts.folder), SweepContext.read(hosts.folder)).table()
    assert [row.cell(THROUGHPUT).estimate.bound for row in table.rows] == ["at least"] * 2


def test_duets_keep_their_ratio_on_a_busy_machine(hosts) -> None:
    table = sweep_beside(hosts, {"jpaxos", "spaxos"}, DUETS).table()
    assert table.against_protocol(table.rows[-1]).verdict is Verdict.BETTER


def test_the_runs_of_an_earlier_release_keep_their_numbers_and_warnings(hosts, tmp_path) -> None:
    hosts.background = lambda _: 0.2
    hosts.run(GRID)
    earlier = tmp_path / "earlier"
    shutil.copytree(hosts.folder, earlier)
    store.read_runs(earlier).drop(columns="disturbance").to_parquet(earlier / store.RUNS_FILE)
    assert list(paxoscope.load(earlier).warnings["rule"]).count("busy-machine") == RUNS
    table = Sweep(store.read_runs(earlier), SweepContext.read(earlier)).table()
    assert table.against_protocol(table.rows[-1]).times.bound == "exact"
