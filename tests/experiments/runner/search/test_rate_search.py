"""The search finds the highest rate within a p99 limit, on hosts that queue as M/M/1."""

import re

import numpy as np
import pytest

import paxoscope
from actors.protocols.clients.latency_histogram import buckets_of
from experiments.cli import tune
from experiments.errors import EXIT_FAILED
from experiments.runner.preparation import prepare_sweep
from experiments.runner.progress.suite_estimate import forecast_of
from tests.support.fake_real_hosts import IDLE_MS, PEAKS_RPS, queueing, served

pytestmark = pytest.mark.system


def assert_highest_rates(results, limit_ms: float) -> None:
    for row in results.table().itertuples():
        # Latencies are rounded by up to 1%.
        low, high = (1 - IDLE_MS / (factor * limit_ms) for factor in (0.99, 1.01))
        assert low / 1.05 <= row.throughput_rps / PEAKS_RPS[row.protocol] <= high
        assert not row.throughput_rps_marks


@pytest.mark.parametrize(
    ("limit_ms", "settings"),
    [
        (7, {}),
        (2.4, {"protocol": "jpaxos"}),
        (1000, {"protocol": "jpaxos", "repeats": 2}),
        (7, {"protocol": "jpaxos", "replicas": [3, 5]}),
        (7, {"protocol": "jpaxos", "arrival_rate_rps": 5000}),
        (7, {"protocol": "jpaxos", "precision": 20, "repeats_max": 3}),
    ],
    ids=["curves", "below the reference", "loose", "an axis", "a given rate", "a precision"],
)
def test_the_rate_is_found_to_five_percent_and_only_once(hosts, limit_ms, settings) -> None:
    hosts.behave = queueing
    assert_highest_rates(hosts.run(p99_limit_ms=limit_ms, **settings), limit_ms)
    assert_highest_rates(paxoscope.load(hosts.folder), limit_ms)
    assert not forecast_of(
        prepare_sweep(str(hosts.folder / "suite.toml"), hosts.folder).suite, hosts.folder
    )


def test_the_progress_expects_the_probes_before_they_are_chosen(hosts, capsys) -> None:
    hosts.behave = queueing
    results = hosts.run(protocol="jpaxos", p99_limit_ms=7)
    totals = list(map(int, re.findall(r"\[\d+/(\d+)\]", capsys.readouterr().err)))
    assert totals == pytest.approx([len(results.runs)] * len(results.runs), abs=1)


def test_an_impossible_limit_costs_one_run_and_dropping_it_restores_the_peak(hosts) -> None:
    hosts.behave = queueing
    before = hosts.run(protocol="jpaxos").table()
    results = hosts.run(protocol="jpaxos", p99_limit_ms=1)
    assert len(hosts.ran) == 1
    assert results.table()["throughput_rps"].isna().all()
    assert "1 ms" in results.findings.sentence
    assert results.report().is_file()
    assert results.latex_table()
    assert all(results.figure(name).data for name in results.figures)
    assert hosts.run(protocol="jpaxos").table().equals(before)


def test_a_failed_probe_leaves_a_bound_until_the_sweep_resumes(hosts) -> None:
    def fail(_):
        raise RuntimeError("lost a node")

    hosts.behave = queueing
    hosts.run(protocol="jpaxos")
    hosts.behave = fail
    (marks,) = hosts.run(protocol="jpaxos", p99_limit_ms=7).table()["throughput_rps_marks"]
    assert "\N{GREATER-THAN OR EQUAL TO}" in marks
    hosts.behave = queueing
    assert_highest_rates(hosts.run(protocol="jpaxos", p99_limit_ms=7), 7)


def test_a_folder_that_was_tuned_at_a_fixed_load_can_switch_to_an_automatic_one(hosts) -> None:
    hosts.behave = queueing
    settings = {"protocol": "jpaxos", "window": [8, 16]}
    options = {"p99_ms": 500, "trials": 1, "out": hosts.folder, "address": "local"}
    tune.run("real_hosts", settings | {"load": ""}, **options)
    assert tune.run("real_hosts", settings, **options) == 0
    assert any(config.arrival_rate_rps for config in hosts.ran)


@pytest.mark.parametrize("axes", [{}, {"window": [1, 8]}])
def test_tune_searches_the_rate_of_an_automatic_suite(hosts, axes) -> None:
    hosts.behave = queueing
    settings = {"protocol": "jpaxos", **axes}
    options = {"p99_ms": 7, "trials": 5, "out": hosts.folder, "address": "local"}
    assert tune.run("real_hosts", settings, **options) == 0
    assert_highest_rates(paxoscope.load(hosts.folder), 7)
    assert len(paxoscope.load(hosts.folder).table()) == 1
    assert "timeout" not in repr(paxoscope.load(hosts.folder)), "only the axes are named"


def test_tune_names_no_rate_that_the_hosts_did_not_keep(hosts) -> None:
    hosts.behave = lambda config: served(config, 1.3 * config.arrival_rate_rps or None)
    options = {"p99_ms": 7, "trials": 5, "out": hosts.folder, "address": "local"}
    settings = {"protocol": "jpaxos", "warmup_s": 1, "duration_s": 1}
    assert tune.run("real_hosts", settings, **options) == EXIT_FAILED
    assert paxoscope.load(hosts.folder).figure("best_settings").data


def test_a_p99_that_falls_with_the_rate_is_searched_upwards(hosts) -> None:
    def filling_batches(config):
        result = queueing(config)
        if 0 < config.arrival_rate_rps < 25_000:
            waiting_s = 0.1 * (1 - config.arrival_rate_rps / 30_000)
            result.tables["latency"]["bucket"] = buckets_of(np.array([waiting_s]))[0]
        return result

    hosts.behave = filling_batches
    assert_highest_rates(hosts.run(protocol="jpaxos", replicas=[3, 5], p99_limit_ms=10), 10)


@pytest.mark.parametrize("filled_rps", [33_000, 43_000])
def test_a_p99_that_falls_only_near_the_peak_is_found(hosts, filled_rps) -> None:
    def waiting_for_the_delay(config):
        result = queueing(config)
        if 0 < config.arrival_rate_rps < filled_rps:
            result.tables["latency"]["bucket"] = buckets_of(np.array([0.2]))[0]
        return result

    hosts.behave = waiting_for_the_delay
    assert_highest_rates(hosts.run(protocol="jpaxos", replicas=[3, 5], p99_limit_ms=40), 40)


@pytest.mark.parametrize("limit_ms", [3, 4.5, 7, 15])
def test_a_curve_that_queues_as_expected_needs_at_most_three_probes(hosts, limit_ms) -> None:
    hosts.behave = queueing
    hosts.run(protocol="jpaxos")
    assert_highest_rates(hosts.run(protocol="jpaxos", p99_limit_ms=limit_ms), limit_ms)
    assert len(hosts.ran) <= 3
