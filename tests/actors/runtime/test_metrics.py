"""Tests of `ActorMetrics`, which stores the growth of counts and the values of gauges per bin."""

import math
from collections.abc import Callable

import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st

from actors.protocols.messages import Propose
from actors.protocols.spaxos.messages import BatchReplies
from actors.runtime.metrics import ActorMetrics, MetricsTable


def fake_meter(cpu_s: Callable[[], float] = lambda: 0.0) -> ActorMetrics:
    return ActorMetrics(bin_s=0.1, cpu_s=cpu_s, rss_bytes=lambda: 1000.0)


def column(table: MetricsTable, name: str) -> list[float]:
    return table.rows[:, table.columns.index(name)].tolist()


def test_messages_are_counted_by_type_direction_and_network() -> None:
    meter = fake_meter()
    meter.sent(Propose, 100, False)
    meter.sent(Propose, 50, False)
    meter.received(BatchReplies, 7, True)
    meter.sample(0.1, {}, {})
    table = meter.table()
    assert column(table, "network_messages_out.Propose") == [2]
    assert column(table, "network_bytes_out.Propose") == [150]
    assert column(table, "local_messages_in.BatchReplies") == [1]
    assert column(table, "local_bytes_in.BatchReplies") == [7]
    assert not [name for name in table.columns if name.startswith("network_messages_in")]


def test_rows_store_the_growth_of_counts_and_the_values_of_gauges() -> None:
    meter = fake_meter()
    meter.sample(0.1, {"queue": 5}, {"batches": 10})
    meter.sample(0.2, {"queue": 3}, {"batches": 15})
    table = meter.table()
    assert column(table, "queue") == [5, 3]
    assert column(table, "batches") == [10, 5]
    assert column(table, "rss_bytes") == [1000, 1000]


def test_cpu_is_counted_from_the_start() -> None:
    readings = iter([10.0, 10.25, 11.0])
    meter = fake_meter(lambda: next(readings))
    meter.sample(0.1, {}, {})
    meter.sample(0.2, {}, {})
    assert column(meter.table(), "cpu_s") == [0.25, 0.75]


def test_columns_may_appear_later() -> None:
    """Earlier rows have 0 for a count and NaN for a gauge."""
    meter = fake_meter()
    meter.sample(0.1, {}, {})
    meter.sent(Propose, 100, False)
    meter.sample(0.2, {"queue": 1}, {"batches": 2})
    meter.sample(0.3, {}, {"batches": 2})
    table = meter.table()
    assert column(table, "network_messages_out.Propose") == [0, 1, 0]
    assert column(table, "batches") == [0, 2, 0]
    assert np.array_equal(column(table, "queue"), [math.nan, 1, math.nan], equal_nan=True)


def test_a_row_after_skipped_bins_includes_their_counts() -> None:
    meter = fake_meter()
    meter.sample(0.101, {}, {"batches": 1})
    meter.sample(0.45, {}, {"batches": 9})
    table = meter.table()
    assert column(table, "bin") == [1, 4]
    assert column(table, "time_s") == [0.101, 0.45]
    assert column(table, "batches") == [1, 8]


def test_two_samples_in_one_bin_make_one_row() -> None:
    meter = fake_meter()
    meter.sample(0.11, {"queue": 1}, {"batches": 1})
    meter.sample(0.19, {"queue": 2}, {"batches": 3})
    table = meter.table()
    assert column(table, "bin") == [1]
    assert column(table, "time_s") == [0.19]
    assert column(table, "queue") == [2]
    assert column(table, "batches") == [3]


def test_a_sample_that_is_slightly_early_counts_for_its_bin() -> None:
    """Timers of event loops may expire up to a millisecond early."""
    meter = fake_meter()
    for number in range(1, 1001):
        meter.sample(0.1 * number - 0.000_9 * (number % 2), {}, {})
    assert column(meter.table(), "bin") == list(range(1, 1001))


@given(
    st.lists(st.floats(0, 3), min_size=1).map(sorted),
    st.lists(st.integers(0, 1000), min_size=1),
)
def test_the_sums_of_counts_do_not_depend_on_sampling_times(
    times_s: list[float], sizes: list[int]
) -> None:
    """Merged and skipped bins only move counts between rows."""
    meter = fake_meter()
    for time_s in times_s:
        for size in sizes:
            meter.sent(Propose, size, True)
        meter.sample(time_s, {}, {})
    table = meter.table()
    sent = len(times_s) * len(sizes)
    assert sum(column(table, "local_messages_out.Propose")) == sent
    assert sum(column(table, "local_bytes_out.Propose")) == len(times_s) * sum(sizes)
    assert (np.diff(column(table, "bin")) > 0).all()


def test_the_latest_sample_has_gauges_and_totals() -> None:
    meter = fake_meter()
    assert meter.latest() == {}
    meter.sample(0.1, {"queue": 5}, {"batches": 10})
    meter.sample(0.2, {"queue": 3}, {"batches": 15})
    latest = meter.latest()
    assert (latest["time_s"], latest["queue"], latest["batches"]) == (0.2, 3, 15)


def test_without_samples_there_are_no_rows() -> None:
    meter = fake_meter()
    meter.sent(Propose, 1, False)
    table = meter.table()
    assert table.rows.shape == (0, len(table.columns))


def test_decreasing_time_is_refused() -> None:
    meter = fake_meter()
    meter.sample(0.5, {}, {})
    with pytest.raises(AssertionError):
        meter.sample(0.3, {}, {})


def test_a_decreasing_count_is_refused() -> None:
    meter = fake_meter()
    meter.sample(0.1, {}, {"batches": 2})
    meter.sample(0.2, {}, {"batches": 1})
    with pytest.raises(AssertionError, match="decreased"):
        meter.table()


def test_a_gauge_and_a_count_with_the_same_name_are_refused() -> None:
    meter = fake_meter()
    meter.sample(0.1, {"batches": 1}, {"batches": 2})
    with pytest.raises(AssertionError, match="batches"):
        meter.table()
