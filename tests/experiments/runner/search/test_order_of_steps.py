"""An automatic sweep searches, confirms its peaks, and then climbs from the reference rate."""

from collections import Counter
from itertools import groupby

import numpy as np
import pytest

from experiments.metrics.run_result import RunResult
from tests.support.fake_real_hosts import PEAKS_RPS, capacity_rps, served

pytestmark = pytest.mark.system


def rates_rps(hosts) -> list[float]:
    return [config.arrival_rate_rps for config in hosts.ran if config.arrival_rate_rps]


def test_the_protocols_take_turns_in_each_step(hosts) -> None:
    results = hosts.run(repeats=2)
    steps = [role for role, _ in groupby(config.peak_role for config in hosts.ran)]
    assert steps == ["trial", "at", "rate"]
    first_pass, second_pass = np.array_split(rates_rps(hosts), 2)
    assert list(first_pass) == list(second_pass) == sorted(first_pass)
    own_rates = 3  # S-Paxos has three further rates.
    protocols = [config.protocol for config in hosts.ran[: -len(second_pass) - own_rates]]
    trials = Counter(config.protocol for config in hosts.ran if config.peak_role == "trial")
    del protocols[2 * min(trials.values()) : trials.total()]  # The longer search ends alone.
    assert all(one != other for one, other in zip(protocols[::2], protocols[1::2], strict=True))
    assert list(results.table()["throughput_rps"]) == pytest.approx([*PEAKS_RPS.values()], rel=0.1)


def test_rates_follow_the_confirmed_peak_and_not_a_lucky_trial(hosts) -> None:
    hosts.behave = lambda config: served(
        config, 1.6 * capacity_rps(config) if config.peak_role == "trial" else None
    )
    (peak_rps,) = hosts.run(protocol="jpaxos").table()["throughput_rps"]
    shares = [rate_rps / peak_rps for rate_rps in rates_rps(hosts)[1:]]
    assert shares == pytest.approx([0.6, 0.8, 0.9], rel=0.02)


def test_only_rates_up_to_half_the_peak_leave_their_windows_to_pilots(hosts) -> None:
    hosts.run(protocol="jpaxos")
    peak, reference, *others = (each for each in hosts.ran if each.peak_role != "trial")
    assert reference.planned
    assert {(each.planned, each.window) for each in others} == {("", peak.window)}


def test_a_precision_keeps_the_rates_although_its_longer_peak_differs(hosts) -> None:
    once = hosts.run(protocol="jpaxos")
    hosts.behave = lambda config: served(
        config, 1.05 * capacity_rps(config) if config.peak_role == "at" else None
    )
    precise = hosts.run(protocol="jpaxos", precision=20, repeats_max=3)
    assert set(precise.runs["arrival_rate_rps"]) == set(once.runs["arrival_rate_rps"])


def test_no_rate_exceeds_the_median_of_a_peak_whose_first_run_was_lucky(hosts) -> None:
    def behave(config):
        is_lucky = config.peak_role == "at" and config.seed == hosts.ran[0].seed
        return served(config, 1.5 * capacity_rps(config) if is_lucky else None)

    hosts.behave = behave
    (peak_rps,) = hosts.run(protocol="jpaxos", repeats=3).table()["throughput_rps"]
    assert 0.8 * peak_rps < max(rates_rps(hosts)) < peak_rps


def test_a_curve_ends_at_its_first_overload_without_advice_on_the_rate(hosts) -> None:
    hosts.behave = lambda config: served(config, min(config.arrival_rate_rps, 22_000) or None)
    results = hosts.run(protocol="jpaxos")
    assert rates_rps(hosts) == [2000, 27_000]
    assert set(results.warnings["rule"]) == {"end-of-curve", "few-repeats"}


def test_a_backlog_that_never_drains_ends_the_curve_without_another_attempt(hosts) -> None:
    hosts.behave = lambda config: served(
        config, waiting=4 * config.clients * (config.arrival_rate_rps > 22_000)
    )
    results = hosts.run(protocol="jpaxos")
    assert rates_rps(hosts) == [2000, 27_000]
    assert set(results.warnings["rule"]) == {"end-of-curve", "few-repeats"}


def test_all_rates_of_the_user_run_and_get_the_advice(hosts) -> None:
    hosts.behave = lambda config: served(config, min(config.arrival_rate_rps, 22_000) or None)
    results = hosts.run(protocol="jpaxos", arrival_rate_rps=[1000, 30_000, 40_000])
    assert rates_rps(hosts) == [1000, 30_000, 40_000]
    assert "offered-rate-missed" in set(results.warnings["rule"])


def test_a_failed_run_is_repeated_only_by_the_next_command(hosts) -> None:
    def behave(config):
        return RunResult.failed("lost") if config.arrival_rate_rps == 1000 else served(config)

    hosts.behave = behave
    assert not hosts.run(protocol="jpaxos", arrival_rate_rps=[1000, 2000])
    assert rates_rps(hosts) == [1000, 2000]
    hosts.behave = served
    assert hosts.run(protocol="jpaxos", arrival_rate_rps=[1000, 2000])
    assert [config.arrival_rate_rps for config in hosts.ran] == [1000]
