"""A stored run stays an answer when its search is resumed, extended or narrowed."""

from contextlib import suppress

import pytest

import paxoscope
from experiments.analysis.sweep import Sweep
from experiments.cli import tune
from experiments.jobs.submit import _copy_previous
from experiments.metrics.run_result import RunResult
from experiments.runner.preparation import prepare_sweep
from experiments.runner.search.peak_settings import prefer_stored
from experiments.runner.suite_plan import searches_of
from experiments.storage import store
from tests.support.fake_real_hosts import LARGE_MACHINE, ONE_RATE, fetch, queueing, retrying, served

pytestmark = pytest.mark.system

JPAXOS = {"protocol": "jpaxos"}


def begin_job(home, job) -> None:
    suite = prepare_sweep(str(home / store.SUITE_FILE), home).suite
    with store.ResultsWriter(home, suite) as results:
        _copy_previous(suite, results, job)


def interrupted_at(role: str, count: int):
    """Return hosts on which the user presses Ctrl-C during the `count`-th run with a role."""
    roles = []

    def behave(config):
        roles.append(config.peak_role)
        if roles.count(role) == count:
            raise KeyboardInterrupt
        return served(config)

    return behave


@pytest.mark.parametrize(
    ("behave", "settings"),
    [
        (served, {"replicas": [3, 5], **JPAXOS}),
        (served, {"peak": True, **JPAXOS}),
        (served, {"precision": 20, "repeats_max": 3, **ONE_RATE}),
        (queueing, {"p99_limit_ms": 7, **JPAXOS}),
        (retrying(timeout_ms=5000), ONE_RATE),
    ],
    ids=["an axis", "lower loads", "a precision", "a p99 limit", "a correction"],
)
@pytest.mark.sampled(every=3)
def test_a_finished_folder_has_nothing_to_run(hosts, behave, settings):
    hosts.behave = behave
    table = hosts.run(**settings).table(by_load=True)
    assert hosts.run(**settings).table(by_load=True).equals(table)
    assert not hosts.ran


def shown_ids(folder) -> set[str]:
    return set(Sweep.read(folder).runs["run_id"])


def test_further_points_hide_no_run_of_a_folder_or_its_fetched_copy(hosts, tmp_path) -> None:
    hosts.node = LARGE_MACHINE
    curve = set(hosts.run(**JPAXOS).runs["run_id"])
    fetch(hosts.folder, tmp_path / "home")
    extended = set(hosts.run(**JPAXOS, replicas=[3, 5]).runs["run_id"])
    again = [config.arrival_rate_rps for config in hosts.ran if config.replicas == 3]
    assert again in ([], [store.record_of(hosts.folder).reference_rate_rps]), "it may be lower now"
    fetch(hosts.folder, tmp_path / "home")
    assert curve < extended == shown_ids(hosts.folder) == shown_ids(tmp_path / "home")


@pytest.mark.parametrize("protocol", ["jpaxos", "spaxos"])
def test_a_protocol_that_is_left_out_keeps_its_whole_curve(hosts, protocol) -> None:
    hosts.behave = queueing
    table = hosts.run(p99_limit_ms=7).table()
    hosts.run(p99_limit_ms=7, protocol=protocol)
    assert not hosts.ran
    after = paxoscope.load(hosts.folder).table()
    rates = (each.set_index("protocol")["throughput_rps"].to_dict() for each in (table, after))
    assert next(rates) == next(rates)


def test_several_settings_get_only_the_reference_rate_and_a_preferred_one(hosts) -> None:
    rates_rps = set(hosts.run(**JPAXOS, replicas=[3, 5]).runs["arrival_rate_rps"]) - {0}
    assert len(rates_rps) == 1
    hosts.run(**JPAXOS, replicas=[3, 5], reference_rate_rps=30_000)
    assert {config.arrival_rate_rps for config in hosts.ran} == {30_000}, "above half the peak"


def test_a_finished_tuning_has_nothing_to_run(hosts) -> None:
    hosts.behave = queueing
    options = {"p99_ms": 7, "trials": 5, "out": hosts.folder, "address": "local"}
    tune.run("real_hosts", {"window": [4, 8], **JPAXOS}, **options)
    hosts.ran.clear()
    assert tune.run("real_hosts", {"window": [4, 8], **JPAXOS}, **options) == 0
    assert not hosts.ran


def test_a_new_rate_is_the_only_new_run(hosts) -> None:
    hosts.run(**ONE_RATE)
    hosts.run(**JPAXOS, arrival_rate_rps=[1000, 2000])
    assert {config.arrival_rate_rps for config in hosts.ran} == {2000}


def test_an_interrupted_curve_ends_like_an_uninterrupted_one(hosts, tmp_path) -> None:
    whole = set(hosts.run(**JPAXOS).runs["run_id"])
    hosts.folder, hosts.behave = tmp_path / "interrupted", interrupted_at("rate", 3)
    with pytest.raises(KeyboardInterrupt):
        hosts.run(**JPAXOS)
    assert set(hosts.run(**JPAXOS).runs["run_id"]) == whole
    assert len(hosts.ran) == 2


def test_a_retried_trial_that_raises_the_peak_gets_its_own_runs(hosts, tmp_path) -> None:
    whole = set(hosts.run(**ONE_RATE).runs["run_id"])
    hosts.folder = tmp_path / "failed"
    hosts.behave = lambda config: (
        RunResult.failed("lost") if len(hosts.ran) == 2 else served(config)
    )
    hosts.run(**ONE_RATE)
    hosts.behave = served
    assert set(hosts.run(**ONE_RATE).runs["run_id"]) == whole
    assert set(paxoscope.runs(hosts.folder)["run_id"]) == whole


def test_a_job_and_its_fetched_copy_have_nothing_to_run(hosts, tmp_path) -> None:
    hosts.run(**JPAXOS)
    home, job = tmp_path / "home", tmp_path / "job"
    fetch(hosts.folder, home)
    job.mkdir()
    begin_job(home, job)
    for hosts.folder in (home, job):
        hosts.run(**JPAXOS)
        assert not hosts.ran


def test_a_search_with_other_settings_takes_no_stored_trial(hosts) -> None:
    hosts.run(**ONE_RATE)

    def trials(**change):
        source = str(hosts.folder / store.SUITE_FILE)
        suite = prepare_sweep(source, hosts.folder, overrides=change).suite
        history = store.StoredRuns(hosts.folder, suite).load().history
        (search,) = searches_of(suite, history).searches
        return search.trials

    assert trials()
    changes = {"window": 4, "batch_delay_ms": 0, "cores_per_host": 1, "seed": 2, "replicas": 5}
    assert not any(trials(**{key: value}) for key, value in changes.items())


@pytest.mark.parametrize(
    ("stored_loads", "loads"),
    [([], {3, 40, 400}), ([3, 30, 350], {3, 30, 350}), ([350], {3, 40, 350}), ([40], {3, 40, 400})],
)
def test_a_stored_load_replaces_the_nearest_one(stored_loads: list[int], loads: set[int]) -> None:
    assert prefer_stored([3, 40, 400], stored_loads) == loads


def test_each_seed_has_its_own_search(hosts) -> None:
    assert hosts.run(**ONE_RATE, seed=[1, 2])
    assert sorted(each.seed for each in hosts.ran if each.arrival_rate_rps) == [1, 2]
    assert len(hosts.run(**ONE_RATE, seed=3).runs) == 2


def test_real_hosts_are_surveyed_after_a_finished_simulation(hosts) -> None:
    hosts.run(**ONE_RATE, backend="simulation", profile="ethernet-100mbit")
    hosts.run(**ONE_RATE)
    assert {config.cores_per_host for config in hosts.ran} == {1}


@pytest.mark.parametrize("is_interrupted", [False, True], ids=["failed", "interrupted"])
def test_another_suite_leaves_a_correction_pending(hosts, is_interrupted) -> None:
    def behave(config):
        if config.arrival_rate_rps and config.client_timeout_ms >= 5000:
            if is_interrupted:
                raise KeyboardInterrupt
            return RunResult.failed("lost")
        return retrying(timeout_ms=5000)(config)

    hosts.behave, hosts.node = behave, LARGE_MACHINE
    with suppress(KeyboardInterrupt):
        hosts.run(**ONE_RATE)
    hosts.behave = retrying(timeout_ms=5000)
    hosts.run(**ONE_RATE, replicas=5)
    assert hosts.run(**ONE_RATE).warnings.query("severity != 'note'").empty
    assert len(hosts.ran) == 1


def test_tune_probes_each_point_for_a_new_limit(hosts) -> None:
    hosts.behave = queueing
    for p99_ms, trials in ((7, 2), (3, 1), (3, 2)):
        hosts.ran.clear()
        options = {"p99_ms": p99_ms, "trials": trials, "out": hosts.folder, "address": "local"}
        tune.run("real_hosts", {"window": [4, 1], **JPAXOS}, **options)
    assert hosts.ran


def test_a_sweep_after_a_tuning_gets_rates_that_both_protocols_share(hosts) -> None:
    hosts.behave = queueing
    tune.run("real_hosts", {}, p99_ms=7, trials=1, out=hosts.folder, address="local")
    rates_rps = hosts.run(p99_limit_ms=7).runs.groupby("protocol")["arrival_rate_rps"].agg(set)
    assert len(rates_rps["jpaxos"] & rates_rps["spaxos"] - {0}) >= 4


def test_a_job_retries_only_the_failed_rate_of_a_finished_curve(hosts, tmp_path):
    hosts.behave = lambda config: (
        RunResult.failed("lost") if config.arrival_rate_rps > 40_000 else served(config)
    )
    assert len(hosts.run(**JPAXOS).failures) == 1
    (job := tmp_path / "job").mkdir()
    begin_job(hosts.folder, job)
    hosts.folder, hosts.behave = job, served
    assert hosts.run(**JPAXOS)
    assert {config.arrival_rate_rps for config in hosts.ran} == {41_000}
