import math
from typing import get_args

import msgspec
import numpy as np
import pandas as pd
import pytest
from hypothesis import given
from hypothesis import strategies as st
from numpy.typing import NDArray

from actors.faults import schedule
from actors.protocols.clients import latency_histogram
from experiments.analysis.estimates.estimate import Estimate
from experiments.analysis.estimates.points import METRICS, aggregate_repeats, medians
from experiments.analysis.estimates.ratio import times_of
from experiments.analysis.regions import latency_by_region
from experiments.metrics import failover
from experiments.metrics.failover import leaderless_s
from experiments.metrics.health import FAULTS
from experiments.metrics.host_usage import (
    actor_usage_by_run,
    host_us_per_message,
    usage_by_host,
)
from experiments.metrics.latency_tables import over_time
from experiments.metrics.lateness import lateness_ms, stall_s
from experiments.metrics.measurement_window import in_window
from experiments.metrics.run_metrics import run_metrics
from experiments.schema.tables import LATENCY_COLUMNS, TIMELINE_COLUMNS
from experiments.suite.run_config import RunConfig
from tests.support.results.result_set import runs_of
from tests.support.simulated import measure

CONFIG = RunConfig(warmup_s=0.2, duration_s=0.3)
"""Its window is the bins 2, 3 and 4."""

MILLISECOND, SECOND = (
    int(bucket) for bucket in latency_histogram.buckets_of(np.array([1e-3, 1.0]))
)


def _timeline(completed: list[int], client_actor: int = 0) -> pd.DataFrame:
    rows = [
        (client_actor, each, (each + 1) * 0.1, count, each, 9, 0, 10.0 * count)
        for each, count in enumerate(completed)
    ]
    return pd.DataFrame(rows, columns=list(TIMELINE_COLUMNS))


def _latency(*rows: tuple[int, int, int, int]) -> pd.DataFrame:
    return pd.DataFrame(list(rows), columns=list(LATENCY_COLUMNS))


def _counters(*rows: tuple[int, int, float, int, float, float]) -> pd.DataFrame:
    """Make rows of (host, bin, cpu_s, leads, network_bytes_out, network_bytes_in).

    Each is the only row of an actor of its own.
    """
    columns = ["host", "bin", "cpu_s", "leads", "network_bytes_out", "network_bytes_in"]
    table = pd.DataFrame(list(rows), columns=columns)
    actors = [f"replica-{index}" for index in table.index]
    return table.assign(actor=actors, time_s=(table["bin"] + 1) * 0.1)


def test_cpu_per_message_counts_all_messages_of_hosts_in_the_window() -> None:
    """A message counts at the host that sends it and at the host that receives it."""
    columns = ["actor", "host", "bin", "cpu_s", "network_messages_in.Ack", "local_messages_out.Ack"]
    rows = [
        ("replica-0", 0, 1, 9.0, 9, 9),  # Before the window.
        ("replica-0", 0, 2, 0.003, 10, 5),
        ("coordinator-0", 0, 3, 0.001, 0, 5),
        ("client_actor-0", -1, 3, 9.0, 9, 9),
    ]
    table = pd.DataFrame(rows, columns=columns).assign(run_id="a")
    table["time_s"] = (table["bin"] + 1) * 0.1
    runs = pd.DataFrame({"run_id": ["a", "lost"], "warmup_s": 0.2, "duration_s": 0.3})
    found = host_us_per_message(runs, table)
    assert found.to_dict() == {"a": pytest.approx(4000 / 20)}


def _events(*rows: tuple[float, str]) -> pd.DataFrame:
    """Make rows of (time_s, event)."""
    table = pd.DataFrame(list(rows), columns=["time_s", "event"])
    return table.assign(target="host-0", detail="")


def _measure(
    config: RunConfig,
    timeline: pd.DataFrame,
    latency: pd.DataFrame,
    counters: pd.DataFrame,
    events: pd.DataFrame,
) -> dict[str, float]:
    """Measure a run of closed-loop clients."""
    tables = {"timeline": timeline, "latency": latency, "counters": counters, "events": events}
    return run_metrics(config, tables | {"service": _latency()})


NO_COUNTERS = _counters()
NO_EVENTS = _events()


def test_reads_and_writes_have_latencies_of_their_own() -> None:
    rows = [
        (1, "read", SECOND, 99),  # Before the window.
        (2, "load", SECOND, 10),
        (2, "read", MILLISECOND, 20),
        (3, "missed read", MILLISECOND, 10),
        (4, "write", SECOND, 60),
    ]
    operations = pd.DataFrame(rows, columns=["bin", "operation", "bucket", "count"])
    tables = {"timeline": _timeline([1]), "latency": _latency(), "service": _latency()}
    tables |= {"counters": NO_COUNTERS, "events": NO_EVENTS, "operations": operations}
    found = run_metrics(CONFIG, tables)
    assert (found["read_ms_p99"], found["write_ms_p50"]) == pytest.approx((1, 1000), rel=0.01)
    assert found["missed_read_share"] == pytest.approx(10 / 30)
    assert found["loading_share"] == pytest.approx(10 / 100)


def test_throughput_counts_only_the_window() -> None:
    timeline = pd.concat(
        [_timeline([99, 99, 1, 2, 3, 99]), _timeline([99, 99, 10, 20, 30, 99], client_actor=1)]
    )
    numbers = _measure(CONFIG, timeline, _latency(), NO_COUNTERS, NO_EVENTS)
    assert numbers["completed"] == 66
    assert numbers["throughput_rps"] == pytest.approx(66 / 0.3)
    assert numbers["retried"] == 2 * (2 + 3 + 4)


def test_the_window_excludes_its_start_and_includes_its_end() -> None:
    times = pd.DataFrame({"time_s": [0.2, 0.1 + 0.2, 0.5000000001, 0.6]})
    inside = in_window(times, warmup_s=0.2, duration_s=0.3)
    assert list(inside["time_s"]) == [0.1 + 0.2, 0.5000000001]


def test_the_leader_changes_with_the_highest_view_of_all_replicas() -> None:
    """A replica that lags reports earlier views."""
    samples = [(0, 1, 3), (0, 2, 4), (1, 2, 3), (0, 3, 4), (1, 3, 6), (0, 4, 5), (0, 5, 9)]
    counters = pd.concat([_counters((host, each, 0, 1, 0, 0)) for host, each, _ in samples])
    counters["view"] = [float(view) for _, _, view in samples]
    numbers = _measure(CONFIG, _timeline([0] * 6), _latency(), counters, NO_EVENTS)
    assert numbers["leader_changes"] == 2, "view 5 had no leader"
    numbers = _measure(CONFIG, _timeline([0] * 6), _latency(), NO_COUNTERS, NO_EVENTS)
    assert math.isnan(numbers["leader_changes"])


def test_the_mean_latency_weighs_all_requests_equally() -> None:
    timeline = _timeline([0, 0, 1, 0, 3]).assign(latency_ms_sum=[0, 0, 8.0, 0, 4.0])
    numbers = _measure(CONFIG, timeline, _latency(), NO_COUNTERS, NO_EVENTS)
    assert numbers["latency_ms_mean"] == 3.0


def test_percentiles_come_from_the_merged_histogram() -> None:
    """Of 100 requests, 96 take 1 ms and 4 take 1 s, in two client actors and two bins."""
    timeline = pd.concat([_timeline([50] * 6), _timeline([50] * 6, client_actor=1)])
    latency = _latency(
        (0, 2, MILLISECOND, 50),
        (1, 3, MILLISECOND, 46),
        (1, 3, SECOND, 4),
        (0, 0, SECOND, 10_000),  # Warm-up.
        (1, 5, MILLISECOND, 10_000),  # Sent in the cool-down.
    )
    numbers = _measure(CONFIG, timeline, latency, NO_COUNTERS, NO_EVENTS)
    assert numbers["latency_ms_p50"] == pytest.approx(1, rel=0.01)
    assert numbers["latency_ms_p95"] == pytest.approx(1, rel=0.01)
    assert numbers["latency_ms_p99"] == pytest.approx(1000, rel=0.01)
    assert numbers["latency_ms_p999"] == pytest.approx(1000, rel=0.01)


def test_without_replies_throughput_is_zero_and_latency_is_nan() -> None:
    numbers = _measure(CONFIG, _timeline([5, 5]), _latency(), NO_COUNTERS, NO_EVENTS)
    assert numbers["throughput_rps"] == 0
    assert math.isnan(numbers["latency_ms_mean"])
    assert math.isnan(numbers["latency_ms_p50"])
    assert math.isnan(numbers["cpu_us_per_request"])


LONG = RunConfig(warmup_s=1.0, duration_s=6.0)
"""Its window is the bins 10 to 69."""


def _outages(
    completed: list[int], *events: tuple[float, str], client_actors: int = 1
) -> tuple[float, float]:
    """Return downtime and recovery of `LONG`, if its window has these replies and events.

    `completed` are the replies of each bin of the window; `events` are in seconds since it began.
    """
    parts = [
        _timeline([100] * 10 + completed + [100] * 9, client_actor)
        for client_actor in range(client_actors)
    ]
    since = _events(*((LONG.warmup_s + time_s, event) for time_s, event in events))
    numbers = _measure(LONG, pd.concat(parts), _latency(), NO_COUNTERS, since)
    return numbers["unavailability_s"], numbers["recovery_s"]


def test_downtime_is_the_longest_gap_in_the_replies_of_all_clients() -> None:
    unavailability_s, _ = _outages([9] * 10 + [0] * 3 + [1] + [0] * 7 + [9] * 39)
    assert unavailability_s == 0.7


def test_downtime_is_at_least_the_longest_wait_of_a_client() -> None:
    """Bin 1 is in the warm-up."""
    latency = _latency((0, 2, MILLISECOND, 9), (1, 3, SECOND, 1), (0, 1, 10 + SECOND, 1))
    numbers = _measure(CONFIG, _timeline([1] * 8), latency, NO_COUNTERS, NO_EVENTS)
    assert numbers["unavailability_s"] == pytest.approx(1, rel=0.01)


def test_leaderless_time_begins_when_a_fault_hits_the_leader() -> None:
    rows = [
        *((1.0, "kill", "host-2"), (1.5, "pause", "host-0"), (2.0, "view", "replica-1")),
        *((2.5, "view", "replica-2"), (3.0, "cut", "host-1"), (4.0, "kill", "node-2")),
        *((4.3, "view", "replica-0"), (9.0, "view", "replica-1")),
    ]
    events = pd.DataFrame(rows, columns=["time_s", "event", "target"]).assign(detail="")
    assert leaderless_s(events) == 0.5
    assert math.isnan(leaderless_s(events[:1]))


@pytest.mark.parametrize(
    "fault",
    [
        ("kill", "coordinator-0", ""),
        ("kill", "client_actor-0", ""),
        ("cut", "host-0", "from host 1 one-way"),
    ],
)
def test_a_leader_that_still_leads_causes_no_leaderless_time(fault: tuple[str, str, str]) -> None:
    rows = [(1.0, *fault), (5.0, "suspect", "replica-1", ""), (5.1, "view", "replica-1", "")]
    events = pd.DataFrame(rows, columns=["time_s", "event", "target", "detail"])
    assert math.isnan(leaderless_s(events))


def test_there_is_no_gap_while_one_client_actor_gets_replies() -> None:
    """The second client actor has no rows after its last reply, like one that was killed."""
    timeline = pd.concat([_timeline([1] * 80), _timeline([1] * 20, client_actor=1)])
    numbers = _measure(LONG, timeline, _latency(), NO_COUNTERS, NO_EVENTS)
    assert numbers["unavailability_s"] == 0


def test_a_gap_lasts_to_the_end_even_if_the_timeline_ends_earlier() -> None:
    numbers = _measure(LONG, _timeline([1] * 50), _latency(), NO_COUNTERS, NO_EVENTS)
    assert numbers["unavailability_s"] == 2.0


@pytest.mark.parametrize(("busy_bins", "expected_s"), [((), 0), (range(55, 99), 1.5)])
def test_an_open_loop_is_down_only_while_a_request_is_outstanding(
    busy_bins: range, expected_s: float
) -> None:
    """The last reply comes 2 s before the window ends. One client actor is sampled rarely."""
    config = msgspec.structs.replace(LONG, arrival_rate_rps=1.0)
    rows = [("client_actor-0", each, 0) for each in range(80)]
    rows += [("client_actor-1", each, int(each in busy_bins)) for each in (*range(56), 79)]
    counters = pd.DataFrame(rows, columns=["actor", "bin", "outstanding"])
    replies = np.repeat([1.0, 0.0], [40, 20])
    assert failover.unavailability_s(config, replies, _latency(), counters) == expected_s


@pytest.mark.system
def test_the_gaps_between_sparse_arrivals_are_no_downtime() -> None:
    load = {"clients": 9, "arrival_rate_rps": 3, "window": 4, "warmup_s": 1, "duration_s": 5}
    run = measure(protocol="jpaxos", network_delay_ms=20, faults="1 kill host follower", **load)
    assert run["unavailability_s"] == pytest.approx(4 * 0.02, rel=0.2)


def test_a_harmless_fault_needs_no_recovery_whenever_it_begins() -> None:
    for tenths in range(10, 40):
        fault_s = tenths / 10 + 2 - 2  # As measured: since the load began, less the warm-up.
        assert failover.recovery_s(np.full(60, 9.0), np.array([fault_s])) == 0


def test_a_gap_outside_of_the_window_does_not_count() -> None:
    timeline = _timeline([0] * 10 + [1] * 60)
    numbers = _measure(LONG, timeline, _latency(), NO_COUNTERS, NO_EVENTS)
    assert numbers["unavailability_s"] == 0


def test_recovery_ends_when_a_second_has_90_percent_of_earlier_throughput() -> None:
    """After a gap, a second that is half at 80% averages 90%. Half at 70% is not enough."""
    killed = [100] * 20 + [0] * 7 + [80] * 5 + [100] * 28
    assert _outages(killed, (2.0, "kill")) == (0.7, pytest.approx(0.7))
    slower = [100] * 20 + [0] * 7 + [70] * 5 + [100] * 28
    assert _outages(slower, (2.0, "kill")) == (0.7, pytest.approx(0.9))


def test_recovery_is_measured_from_the_fault_not_from_its_bin() -> None:
    killed = [100] * 20 + [50] + [0] * 7 + [100] * 32
    assert _outages(killed, (2.05, "kill"))[1] == pytest.approx(0.75)


def test_a_burst_after_a_gap_does_not_make_the_gap_shorter() -> None:
    """Half a second into the gap, the following second already has 90% of the throughput."""
    open_loop = [100] * 20 + [0] * 10 + [190] * 10 + [100] * 20
    assert _outages(open_loop, (2.0, "pause"))[1] == pytest.approx(1.0)


def test_recovery_takes_no_time_if_throughput_never_falls() -> None:
    assert _outages([100] * 60, (2.05, "kill")) == (0.0, 0.0)


def test_recovery_is_nan_if_throughput_never_returns() -> None:
    assert math.isnan(_outages([100] * 20 + [0] * 5 + [80] * 35, (2.0, "kill"))[1])


def test_the_longest_recovery_of_several_faults_counts() -> None:
    suspected = [100] * 5 + [0] * 2 + [100] * 13 + [0] * 6 + [100] * 14 + [0] * 3 + [100] * 17
    events = [(0.5, "suspect"), (2.0, "suspect"), (4.0, "suspect")]
    assert _outages(suspected, *events) == (0.6, pytest.approx(0.6))


def test_faults_within_a_second_are_measured_together() -> None:
    killed = [100] * 10 + [0] * 3 + [100] * 4 + [0] * 3 + [100] * 40
    assert _outages(killed, (1.0, "kill"), (1.7, "kill"))[1] == pytest.approx(1.0)


def test_recovery_is_nan_if_one_of_several_faults_has_none() -> None:
    lost = [100] * 10 + [0] * 2 + [100] * 18 + [0] * 5 + [50] * 25
    assert math.isnan(_outages(lost, (1.0, "kill"), (3.0, "kill"))[1])


def test_repairs_and_consequences_do_not_count_as_faults() -> None:
    killed = [100] * 20 + [0] * 5 + [100] * 5 + [0] * 9 + [100] * 21
    others = [(0.0, "view"), (2.1, "view"), (3.0, "restart"), (3.0, "recovered")]
    assert _outages(killed, (2.0, "kill"), *others)[1] == pytest.approx(1.9)
    assert math.isnan(_outages(killed, *others)[1])


def test_faults_outside_the_window_or_in_its_last_second_are_ignored() -> None:
    killed = [100] * 20 + [0] * 5 + [100] * 35
    beyond = [(-0.5, "kill"), (5.01, "kill"), (6.0, "kill")]
    assert _outages(killed, (2.0, "kill"), *beyond)[1] == pytest.approx(0.5)
    assert math.isnan(_outages(killed, *beyond)[1])


def test_recovery_is_nan_without_replies_before_the_fault() -> None:
    assert math.isnan(_outages([100] * 60, (0.0, "kill"))[1])
    assert math.isnan(_outages([0] * 10 + [100] * 50, (1.0, "kill"))[1])


def test_a_window_shorter_than_a_second_has_no_recovery() -> None:
    events = _events((CONFIG.warmup_s + 0.1, "kill"))
    numbers = _measure(CONFIG, _timeline([9] * 8), _latency(), NO_COUNTERS, events)
    assert math.isnan(numbers["recovery_s"])


def test_an_effect_that_comes_later_belongs_to_its_fault() -> None:
    """A replica that receives nothing replaces the leader 1.5 s after its links were cut."""
    later = [100] * 20 + [100] * 15 + [0] * 15 + [100] * 10
    assert _outages(later, (2.0, "cut")) == (1.5, pytest.approx(3.0))
    in_two_steps = [100] * 10 + [0] * 3 + [150] * 12 + [0] * 15 + [150] * 20
    assert _outages(in_two_steps, (1.0, "cut"))[1] == pytest.approx(3.0)


@pytest.mark.parametrize("repair", failover.REPAIRS)
def test_a_repair_is_charged_only_for_its_own_effect(repair: str) -> None:
    events = (2.0, "cut"), (4.0, repair)
    after_the_repair = [100] * 20 + [100] * 20 + [0] * 2 + [100] * 18
    assert _outages(after_the_repair, *events)[1] == pytest.approx(0.2)
    beyond_the_repair = [100] * 20 + [0] * 20 + [0] * 2 + [100] * 18
    assert _outages(beyond_the_repair, *events)[1] == pytest.approx(2.2)


@pytest.mark.parametrize(
    ("during", "after", "later_event", "cost_s"),
    [
        (100, [40] * 15 + [100] * 15, "", 1.5),
        (100, [40] * 30, "", 3.0),  # It lasts until the window ends.
        (60, [60] * 15 + [100] * 15, "", 0),  # The fault had lowered the throughput already.
        (180, [100] * 30, "", 0),  # The fault had raised it.
        (0, [0] * 15 + [100] * 15, "", math.nan),
        (100, [0] * 15 + [100] * 15, "view", math.nan),
    ],
)
def test_a_repair_costs_only_what_it_takes_from_a_working_service(
    during: int, after: list[int], later_event: str, cost_s: float
) -> None:
    timed = (1.0, "kill"), (3.0, "restart"), (4.0, later_event)
    events = _events(*((LONG.warmup_s + time_s, event) for time_s, event in timed))
    replies = np.array([100] * 10 + [during] * 20 + after, float)
    assert failover.repair_cost_s(LONG, replies, events) == pytest.approx(cost_s, nan_ok=True)


def test_an_effect_after_the_next_fault_belongs_to_that_one() -> None:
    killed = [100] * 10 + [0] * 4 + [100] * 16 + [0] * 7 + [100] * 23
    assert _outages(killed, (1.0, "kill"), (3.0, "kill"))[1] == pytest.approx(0.7)


def test_a_single_reply_does_not_end_an_outage() -> None:
    """The new leader is faster, so that the second from that reply on has enough."""
    killed = [100] * 20 + [0] * 5 + [1, 0, 70] + [200] * 32
    assert _outages(killed, (2.0, "kill"))[1] == pytest.approx(0.7)


@pytest.mark.parametrize("seed", range(20))
def test_noise_does_not_change_the_recovery(seed: int) -> None:
    """The standard deviation of each bin is 10%, and a stall of the machine takes 0.2 s."""
    noisy = np.random.default_rng(seed).normal(1000, 100, 100)
    noisy[35:60] = 0
    noisy[80:82] = 0
    assert failover.recovery_s(noisy, np.array([2.0])) == pytest.approx(4.0)


def test_a_higher_throughput_after_a_short_outage_does_not_hide_it() -> None:
    replies = np.array([6.0, 6, 8] * 4 + [4, 0, 4] + [8, 9, 8] * 10)
    assert failover.recovery_s(replies, np.array([1.2])) == pytest.approx(0.2)


def test_drops_that_also_precede_the_fault_are_not_its_effect() -> None:
    """Once a second, all clients wait for 0.2 s."""
    stalling = np.array(([100.0] * 11 + [0.0] * 2) * 8)
    assert failover.recovery_s(stalling, np.array([2.7])) == 0


@given(
    before=st.integers(1, 20),
    gap=st.integers(1, 20),
    fault_in_bin=st.floats(0, 0.9),
)
def test_recovery_from_a_clean_gap_takes_as_long_as_the_gap(
    before: int, gap: int, fault_in_bin: float
) -> None:
    replies = np.array([100.0] * before + [0.0] * gap + [100.0] * 20)
    fault_s = (before + fault_in_bin) * 0.1
    recovery_s = failover.recovery_s(replies, np.array([fault_s]))
    assert recovery_s == pytest.approx(gap * 0.1 - fault_in_bin * 0.1)


def test_every_kind_of_fault_in_a_schedule_is_measured() -> None:
    assert {*get_args(schedule.Verb)} - {"restart", "resume", "heal"} == set(FAULTS)


def test_over_time_has_a_row_for_each_bin_of_the_window() -> None:
    timeline = pd.concat([_timeline([9, 9, 5, 0, 1, 9]), _timeline([9, 9, 5], client_actor=1)])
    latency = _latency((0, 2, MILLISECOND, 99), (1, 2, SECOND, 1), (0, 0, SECOND, 9))
    table = over_time(timeline, latency, 0.2, 0.3)
    assert table["time_s"].to_list() == [0.1, 0.2, 0.3]
    assert table["throughput_rps"].to_list() == [100, 0, 10]
    assert table["latency_ms_p50"].to_list() == pytest.approx(
        [1.0, math.nan, math.nan], rel=0.01, nan_ok=True
    )
    assert table["latency_ms_p999"][0] == pytest.approx(1000, rel=0.01)


def test_over_time_of_a_run_without_replies_has_zero_throughput() -> None:
    table = over_time(_timeline([]), _latency(), 0.2, 0.3)
    assert table["throughput_rps"].to_list() == [0, 0, 0]
    assert table["latency_ms_p50"].isna().all()


def test_cpu_counts_all_hosts_but_no_client_actors() -> None:
    counters = _counters(
        (0, 2, 0.06, 1, 0, 0),
        (0, 3, 0.03, 1, 0, 0),  # Another actor of the same host.
        (1, 4, 0.01, 0, 0, 0),
        (2, 4, 0.03, 0, 0, 0),
        (-1, 3, 5.0, 0, 0, 0),  # A client actor.
        (0, 1, 5.0, 0, 0, 0),  # Warm-up.
    )
    numbers = _measure(CONFIG, _timeline([0, 0, 500, 500]), _latency(), counters, NO_EVENTS)
    assert numbers["cpu_us_per_request"] == pytest.approx(130)
    assert numbers["cpu_us_per_request_leader_host"] == pytest.approx(90)
    assert numbers["cpu_us_per_request_other_hosts"] == pytest.approx(20)
    assert numbers["cpu_cores_leader_host"] == pytest.approx(0.3)


def test_usage_is_reported_per_host() -> None:
    counters = _counters(
        (0, 2, 0.06, 0, 3e6, 0),
        (1, 2, 0.15, 1, 0, 6e6),
        (1, 3, 0.15, 1, 0, 0),
        (1, 3, 0.0, 0, 3e6, 0),  # The coordinator of the leader's host.
    )
    usage = usage_by_host(counters, 0.2, 0.3)
    expected = pd.DataFrame(
        {
            "host": [0, 1],
            "leads": [False, True],
            "cpu_cores": [0.2, 1.0],
            "network_mbit_s_out": [80.0, 80.0],
            "network_mbit_s_in": [0.0, 160.0],
            "messages_per_s_out": math.nan,
        }
    )
    pd.testing.assert_frame_equal(usage, expected)


def test_cpu_that_was_not_counted_is_nan_and_not_0() -> None:
    """Simulated processes use no real CPU. Without modelled CPU, the usage is unknown."""
    counters = _counters((0, 2, 0.0, 1, 3e6, 0), (1, 2, 0.0, 0, 0, 3e6))
    assert usage_by_host(counters, 0.2, 0.3)["cpu_cores"].isna().all()
    numbers = _measure(CONFIG, _timeline([0, 0, 500, 500]), _latency(), counters, NO_EVENTS)
    assert {key for key in numbers if key.startswith("cpu") and math.isnan(numbers[key])} == {
        *("cpu_us_per_request", "cpu_cores_leader_host", "cpu_cores_other_hosts"),
        *("cpu_us_per_request_leader_host", "cpu_us_per_request_other_hosts"),
        "cpu_cores_busiest_client_actor",
    }


def test_an_idle_host_has_0_cores_if_another_host_used_cpu() -> None:
    counters = _counters((0, 2, 0.3, 1, 0, 0), (1, 2, 0.0, 0, 0, 0))
    assert list(usage_by_host(counters, 0.2, 0.3)["cpu_cores"]) == [1.0, 0.0]


def test_at_most_one_host_is_the_leader() -> None:
    twice = _counters((0, 2, 0, 1, 0, 0), (1, 3, 0, 1, 0, 0))
    assert list(usage_by_host(twice, 0.2, 0.3)["leads"]) == [True, False]
    never = _counters((0, 2, 0, 0, 0, 0), (1, 3, 0, 0, 0, 0))
    assert not usage_by_host(never, 0.2, 0.3)["leads"].any()


def test_a_counter_that_no_actor_has_is_zero() -> None:
    counters = _counters((0, 2, 0.3, 1, 0, 0)).drop(columns=["network_bytes_in"])
    assert list(usage_by_host(counters, 0.2, 0.3)["network_mbit_s_in"]) == [0.0]


def _sampled_at(*samples: tuple[float, float]) -> pd.DataFrame:
    """Make the counters of one actor from (time_s, cpu_s used since the sample before)."""
    table = pd.DataFrame(list(samples), columns=["time_s", "cpu_s"])
    return table.assign(actor="replica-0", host=0)


def test_late_samples_count_by_their_share_in_the_window() -> None:
    """A steady usage of half a core stays half a core, however late the samples are."""
    late = _sampled_at(
        *((0.104, 0.052), (0.203, 0.0495), (0.360, 0.0785), (0.401, 0.0205)),
        *((0.503, 0.051), (0.601, 0.049)),
    )
    cores = usage_by_host(late, 0.2, 0.3)["cpu_cores"]
    assert cores.to_list() == pytest.approx([0.5])


def test_a_sample_over_skipped_bins_counts_for_all_of_them() -> None:
    """Of the 0.8 s that the second sample covers, 0.3 s are in the window."""
    skipping = _sampled_at((0.1, 9.0), (0.9, 0.8))
    cores = usage_by_host(skipping, 0.2, 0.3)["cpu_cores"]
    assert cores.to_list() == pytest.approx([1.0])


def test_requests_in_flight_are_reported_for_both_ends_of_the_window() -> None:
    """A third of the window is one bin. Bins outside the window do not count."""
    timeline = _timeline([1] * 6).assign(outstanding=[99, 99, 4, 50, 7, 99], waiting=1)
    numbers = _measure(CONFIG, timeline, _latency(), NO_COUNTERS, NO_EVENTS)
    assert numbers["in_flight_first_third"] == 5
    assert numbers["in_flight_last_third"] == 8


def test_the_lag_omits_paused_hosts() -> None:
    """Their timers are late, however fast the machine is."""
    late = _counters((0, 2, 0, 0, 0, 0), (1, 2, 0, 0, 0, 0))
    late = late.assign(sampled_late_s=[3.0, 0.002], samples=1)
    for events, lag_ms in ((_events((0.2, "pause")), 2.0), (_events((0.2, "cut")), 3000.0)):
        numbers = _measure(CONFIG, _timeline([1] * 6), _latency(), late, events)
        assert numbers["lag_ms"] == pytest.approx(lag_ms)


def _sampled(actor: str, *samples: tuple[float, float]) -> pd.DataFrame:
    """Make the samples of an actor from (time_s, how late it was)."""
    table = pd.DataFrame(list(samples), columns=["time_s", "sampled_late_s"])
    return table.assign(actor=actor, host=0, samples=1)


@pytest.mark.parametrize(
    ("samples", "still_s"),
    [
        ([(0.3, 0.0), (9.0, 8.6)], 0.1),  # From 0.4 s on. The window ends at 0.5 s.
        ([(0.1, 0.0), (9.0, 8.8)], 0.3),  # All of the window.
        ([(0.1, 0.0), (0.33, 0.13), (0.6, 0.0)], 0.13),  # From its start.
        ([(0.2, 0.1), (0.3, 0.0), (0.4, 0.0), (0.5, 0.0), (9.0, 8.4)], 0.0),  # Before and after.
    ],
)
def test_a_machine_that_is_paused_across_an_end_of_the_window_is_noticed(
    samples: list[tuple[float, float]], still_s: float
) -> None:
    """The late sample is taken when the machine continues, perhaps long after the window."""
    counters = pd.concat([_sampled("replica-0", *samples), _sampled("client_actor-0", *samples)])
    assert stall_s(CONFIG, counters, NO_EVENTS) == pytest.approx(still_s)
    late_ms = lateness_ms(CONFIG, counters, NO_EVENTS)
    assert (max(late_ms.values()) > 0) == (still_s > 0)


def test_the_machine_is_not_stalled_while_one_actor_works() -> None:
    busy = _sampled("replica-0", (0.2, 0.0), (0.5, 0.2), (0.6, 0.0))
    works = _sampled("replica-1", (0.2, 0.0), (0.3, 0.0), (0.4, 0.0), (0.5, 0.0))
    killed = _sampled("replica-2", (0.2, 0.0), (0.3, 0.0))
    both = pd.concat([busy, works, killed])
    assert stall_s(CONFIG, both, NO_EVENTS) == pytest.approx(0)
    without = pd.concat([busy, killed])
    assert stall_s(CONFIG, without, NO_EVENTS) == pytest.approx(0.2)


def test_the_window_is_full_while_the_leader_can_open_no_instance() -> None:
    """Followers and samples outside of the measurement window do not count."""
    counters = _counters(*((0, each, 0, 1, 0, 0) for each in range(6)), (1, 3, 0, 0, 0, 0))
    counters["open_instances"] = [2, 2, 2, 1, 2, 1, 0]
    numbers = _measure(CONFIG, _timeline([1] * 6), _latency(), counters, NO_EVENTS)
    assert numbers["window_full_share"] == pytest.approx(2 / 3)
    numbers = _measure(CONFIG, _timeline([1] * 6), _latency(), NO_COUNTERS, NO_EVENTS)
    assert math.isnan(numbers["window_full_share"])


def test_frames_and_messages_dropped_in_the_window_add_up() -> None:
    dropping = _counters(*((0, each, 0, 1, 0, 0) for each in range(6)))
    counters = dropping.assign(frames_dropped=1.0, modelled_messages_dropped=10.0)
    for table, dropped in ((counters, 33.0), (dropping, 0.0)):
        numbers = _measure(CONFIG, _timeline([1] * 6), _latency(), table, NO_EVENTS)
        assert numbers["dropped"] == dropped


def test_connections_rejected_in_the_window_add_up_before_and_after_the_handshake() -> None:
    counters = _counters(*((0, each, 0, 1, 0, 0) for each in range(6)))
    counters = counters.assign(handshakes_rejected=10.0, frames_rejected=1.0)
    numbers = _measure(CONFIG, _timeline([1] * 6), _latency(), counters, NO_EVENTS)
    assert numbers["rejected"] == 33.0


def _client_actors(*cores: float) -> pd.DataFrame:
    """Make the counters of client actors that use these cores, each sample a little late."""
    parts = [
        _sampled_at(*((each / 10 + 0.03, share / 10) for each in range(9))).assign(
            actor=f"client_actor-{number}", host=-1
        )
        for number, share in enumerate(cores)
    ]
    return pd.concat([*parts, _sampled_at((0.5, 9.0))])  # A host does not count.


@pytest.mark.parametrize(("dilation", "expected"), [(1.0, 0.9), (2.0, 0.45)])
def test_the_busiest_client_actor_is_measured_in_real_cores(
    dilation: float, expected: float
) -> None:
    """At dilation 2, the same CPU time is half as much of a real core."""
    config = msgspec.structs.replace(CONFIG, dilation=dilation)
    counters = _client_actors(0.2, 0.9, 0.5)
    numbers = _measure(config, _timeline([1] * 6), _latency(), counters, NO_EVENTS)
    assert numbers["cpu_cores_busiest_client_actor"] == pytest.approx(expected)


def test_the_busiest_client_actor_is_nan_without_cpu_counters() -> None:
    numbers = _measure(CONFIG, _timeline([1] * 6), _latency(), NO_COUNTERS, NO_EVENTS)
    assert math.isnan(numbers["cpu_cores_busiest_client_actor"])


def test_usage_of_several_runs_uses_the_window_of_each() -> None:
    one = _counters((0, 0, 0.3, 1, 0, 0), (0, 2, 0.3, 1, 0, 0))
    counters = pd.concat([one.assign(run_id="a"), one.assign(run_id="b")])
    runs = pd.DataFrame(
        {"run_id": ["a", "b", "c"], "warmup_s": [0.0, 0.2, 0.0], "duration_s": [0.3, 0.3, 0.3]}
    )
    usage = actor_usage_by_run(runs, counters.assign(role="replica"), with_clients=False)
    assert dict(zip(usage["run_id"], usage["cpu_cores"], strict=True)) == {
        "a": pytest.approx(2.0),
        "b": pytest.approx(1.0),
    }


def _runs(*rows: tuple[str, int, float], outcome: str = "ok", safety: str = "ok") -> pd.DataFrame:
    """Make rows of (protocol, repeat, value of every measure)."""
    settings = {key: getattr(CONFIG, key) for key in RunConfig.__struct_fields__}
    verdicts = {"suite": "s", "outcome": outcome, "safety": safety}
    return pd.DataFrame(
        [
            settings
            | verdicts
            | dict.fromkeys(METRICS, value)
            | {"capacity_rps": math.nan, "bottleneck": ""}
            | {"limited_by": "clients", "busiest_resource": "", "busiest_share": value / 100}
            | {"protocol": protocol, "seed": repeat, "repeat": repeat}
            for protocol, repeat, value in rows
        ]
    )


def test_few_repeats_have_a_median_and_a_range() -> None:
    """Waits for a new leader. Their mean with a deviation would reach below 0 s."""
    waits = [("jpaxos", 0, 0.29), ("jpaxos", 1, 1.11), ("jpaxos", 2, 0.29)]
    (point,) = aggregate_repeats(_runs(*waits)).to_dict("records")
    assert point["repeats"] == 3
    assert Estimate.stored(point, "leaderless_s").interval == (0.29, 0.29, 1.11)


def test_each_point_has_its_own_median() -> None:
    summary = aggregate_repeats(_runs(("jpaxos", 0, 10), ("spaxos", 0, 20), ("jpaxos", 1, 12)))
    assert dict(zip(summary["protocol"], summary["throughput_rps"], strict=True)) == {
        "jpaxos": 11,
        "spaxos": 20,
    }


def test_a_point_has_the_bottleneck_of_its_median_repeat() -> None:
    runs = _runs(("spaxos", 0, 50), ("jpaxos", 0, 30), ("jpaxos", 1, 10), ("jpaxos", 2, 20))
    points = aggregate_repeats(runs.assign(limited_by=["disk", "CPU", "CPU", "uplink"]))
    limits = points.set_index("protocol")["limited_by"].to_dict()
    assert limits == {"jpaxos": "uplink", "spaxos": "disk"}


def test_failed_and_unsafe_runs_do_not_count() -> None:
    bad = [
        _runs(("jpaxos", 1, math.nan), outcome="timed out"),
        _runs(("spaxos", 0, 30.0), safety="executed twice"),
    ]
    summary = aggregate_repeats(pd.concat([_runs(("jpaxos", 0, 10)), *bad]))
    assert list(summary["protocol"]) == ["jpaxos"]
    assert list(summary["repeats"]) == [1]


def test_without_valid_runs_the_summary_is_empty_but_has_its_columns() -> None:
    summary = aggregate_repeats(_runs(("jpaxos", 0, 1.0), outcome="timed out"))
    assert summary.empty
    assert {"protocol", "repeats", "throughput_rps", "throughput_rps_low"} <= set(summary.columns)


def _interval(values: NDArray[np.float64]) -> tuple[float, float]:
    rows = pd.DataFrame({"point": "a", "throughput_rps": values})
    (row,) = medians(rows, ["point"], ["throughput_rps"]).to_dict("records")
    return row["throughput_rps_low"], row["throughput_rps_high"]


@pytest.mark.parametrize("repeats", [6, 9, 17, 40, 100, 500])
def test_an_interval_contains_the_median_with_a_probability_of_95_percent(repeats: int) -> None:
    """It misses if at most `outside` repeats are below the median, or above it."""
    low, high = _interval(np.random.default_rng(1).permutation(repeats).astype(float))
    outside = round(low)
    assert high == repeats - 1 - outside
    missed = 2 * sum(math.comb(repeats, below) for below in range(outside + 1)) / 2**repeats
    assert 0.01 < missed < 0.051


def test_the_interval_of_a_ratio_includes_1_if_the_ranges_overlap() -> None:
    point = {"x": 10.0, "x_low": 9.0, "x_high": 12.0, "repeats": 3}
    other = {"x": 8.0, "x_low": 5.0, "x_high": 9.0, "repeats": 3}
    times = times_of(point, other, "x")
    assert times.low < 1 < times.value == 1.25 < times.high
    assert times_of(point, other | {"x_low": 0.0}, "x").high == math.inf


def test_a_measure_that_one_repeat_lacks_has_no_median() -> None:
    assert np.isnan(_interval(np.array([1.0, math.nan, 2.0]))).all()


# --- Regions and trials -------------------------------------------------------------------------


def test_latency_by_region_merges_the_clients_of_a_region() -> None:
    """The third client actor is in the first region again."""
    run = {"run_id": "a", "regions": "paris tokyo 220", "protocol": "jpaxos", "replicas": 3}
    runs = pd.DataFrame([run | {"warmup_s": 0.2, "duration_s": 0.3}])
    timeline = pd.concat([_timeline([0, 0, 1], client_actor=each) for each in range(3)])
    latency = _latency((0, 2, MILLISECOND, 1), (1, 2, SECOND, 1), (2, 2, MILLISECOND, 1))
    found = latency_by_region(
        runs, timeline.assign(run_id="a"), latency.assign(run_id="a")
    ).set_index("region")
    assert found["latency_ms_p99"]["paris"] == pytest.approx(1, rel=0.05)
    assert found["latency_ms_p99"]["tokyo"] == pytest.approx(1000, rel=0.05)
    assert found["has_host"].all()


def test_latency_by_region_has_the_intervals_of_a_precision() -> None:
    run = {"regions": "paris tokyo 220", "protocol": "jpaxos", "replicas": 3, "precision": 5.0}
    runs = pd.DataFrame([run | {"run_id": each} for each in "ab"]).assign(
        warmup_s=0.2, duration_s=0.3
    )
    timeline = pd.concat([_timeline([0, 0, 1]).assign(run_id=each) for each in "ab"])
    latency = pd.concat(
        [
            _latency((0, 2, MILLISECOND + more, 1)).assign(run_id=each)
            for more, each in enumerate("ab")
        ]
    )
    (region,) = latency_by_region(runs, timeline, latency).to_dict("records")
    assert region["latency_ms_p50_high"] > 1.1, "not only the range of both"


def test_latency_by_region_of_a_simulation_without_randomness_has_no_noise() -> None:
    runs = runs_of(("jpaxos",), clients=(1,), repeats=1).assign(
        backend="simulation", service="null", regions="paris tokyo 220", run_id="a"
    )
    timeline = _timeline([0, 0, 1]).assign(run_id="a")
    latency = _latency((0, 2, MILLISECOND, 1)).assign(run_id="a")
    found = latency_by_region(runs.assign(warmup_s=0.2, duration_s=0.3), timeline, latency)
    assert found["noise_share"].tolist() == [0.0]


def test_the_noise_of_arrivals_is_no_recovery() -> None:
    rng = np.random.default_rng(1)
    times = [
        failover.recovery_s(1.0 * rng.poisson(20, 80), np.array([2.0]), 200) for _ in range(50)
    ]
    assert sum(each > 0.2 for each in times) <= 1
