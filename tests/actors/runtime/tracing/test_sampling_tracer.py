"""A tracer's work and memory are bounded, and its sample is unbiased."""

import struct
import tracemalloc
from collections.abc import Callable
from unittest.mock import Mock

import numpy as np
import pytest

from actors.protocols.config import WorkloadConfig
from actors.protocols.log.consensus import NO_OP
from actors.protocols.milestones import ANSWERED, DECIDED, DUE, SENT
from actors.protocols.request_batch import EMPTY, U32, RequestBatch
from actors.protocols.types import NodeId
from actors.runtime.tracing import priority_sample, sampling_tracer
from actors.runtime.tracing.priority_sample import PrioritySample
from actors.runtime.tracing.raw_trace import decode_marks
from actors.runtime.tracing.sampling_tracer import SamplingTracer
from actors.runtime.tracing.trace import clients_of, is_traced, uniform_hash
from actors.runtime.tracing.traced_clients import MARKS_PER_S, SPARE_MARKS


def tracer_of(clients: int, clock: Callable[[], float]) -> SamplingTracer:
    return SamplingTracer(NodeId("client_actor", 0), WorkloadConfig(clients=clients), clock, None)


def batch_of(first_client: int, size: int, sequence: int) -> bytes:
    clients = range(first_client, first_client + size)
    return struct.pack(f"<{2 + 2 * size}I", size, 0, *clients, *[sequence] * size)


def traced_rounds(clients: int, rounds: int) -> SamplingTracer:
    """Return the tracer of closed-loop clients whose requests all take a second."""
    tracer = tracer_of(clients, lambda: 0.0)
    for sequence in range(1, rounds + 1):
        for milestone, at in ((SENT, sequence - 1), (ANSWERED, sequence)):
            for first in range(0, clients, 10_000):
                ids = np.arange(first, min(first + 10_000, clients), dtype=U32)
                batch = RequestBatch(ids, np.full_like(ids, sequence), EMPTY.payloads)
                tracer.mark(milestone, batch.encode(), 0, at)
    return tracer


@pytest.mark.parametrize(
    ("clients", "rounds"),
    [(8, 5000), pytest.param(8, 50_000, marks=pytest.mark.long), (1_000_000, 3), (1_000_000, 30)],
)
def test_memory_grows_with_neither_run_length_nor_clients(clients: int, rounds: int) -> None:
    tracemalloc.start()
    try:
        trace = traced_rounds(clients, rounds).raw_trace().sampled()
        _, peak_bytes = tracemalloc.get_traced_memory()
    finally:
        tracemalloc.stop()
    assert peak_bytes < 10e6
    assert len(np.unique(trace.marks.request)) > 1000


def test_a_request_is_kept_whole_and_in_proportion_to_its_latency() -> None:
    trace = traced_rounds(8, 10_000).raw_trace().sampled()
    requests, marks = np.unique(trace.marks.request, return_counts=True)
    assert set(marks) == {2}
    assert trace.threshold_s > 2
    assert len(requests) == pytest.approx(80_000 / trace.threshold_s, rel=0.02)
    spans_s = trace.priorities_s * uniform_hash(trace.marks.request)
    np.testing.assert_allclose(spans_s[np.isfinite(spans_s)], 1)


@pytest.mark.parametrize("hosts", [3, 5, 7, 11])
def test_the_traced_clients_are_spread_over_the_hosts(hosts: int) -> None:
    clients = np.arange(1000 * hosts, dtype=U32)
    per_host = np.bincount(clients[is_traced(clients, 1 / 64)] % hosts)
    assert per_host.tolist() == pytest.approx([1000 / 64] * hosts, abs=4)


@pytest.mark.parametrize(
    "value", [NO_OP, EMPTY.encode(), b"a user's value", b"a long one" * 99], ids=len
)
def test_a_value_without_requests_leaves_no_mark(value: bytes) -> None:
    tracer = traced_rounds(clients=1, rounds=0)
    tracer.mark(DECIDED, value)
    assert len(tracer.raw_trace().sampled().marks.at) == 0


@pytest.mark.parametrize("size", [1, 2, 10, 1000])
def test_the_traced_requests_per_second_are_bounded_at_any_batch_size(size: int) -> None:
    now = 0.0
    tracer = tracer_of(1000, lambda: now)
    for sequence in range(1, 121):
        now = sequence / 120
        for first in range(0, 1000, size):
            tracer.mark(DECIDED, batch_of(first, size, sequence))
    trace = tracer.raw_trace().sampled()
    assert 0.5 < len(trace.marks.at) / (SPARE_MARKS + MARKS_PER_S) <= 1
    traced = is_traced(np.arange(1000, dtype=U32), trace.client_share)
    marks_per_client = np.bincount(clients_of(trace.marks.request), minlength=1000)
    np.testing.assert_array_equal(marks_per_client, 120 * traced)


def test_only_a_traced_request_reads_the_clock_and_is_stored() -> None:
    clock = Mock(return_value=0.0)
    tracer = tracer_of(1000, clock)
    for sequence in range(1, 100):
        tracer.mark(DECIDED, batch_of(0, 1000, sequence))
    before = tracer.raw_trace()
    clock.reset_mock()
    for client in range(1000):
        tracer.mark(SENT, batch_of(client, 1, 100))
        tracer.mark_due(np.array([client], U32), np.array([100], U32), np.zeros(1))
    traced = np.flatnonzero(is_traced(np.arange(1000, dtype=U32), before.client_share))
    assert clock.call_count == len(traced) < 200
    marks = decode_marks(b"".join(tracer.raw_trace().backlog))
    for milestone in (SENT, DUE):
        assert [*clients_of(marks.request[marks.milestone == milestone])] == [*traced]


def test_a_busy_node_does_not_pause_to_sample_for_half_a_minute(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(PrioritySample, "add", add := Mock())
    now = 0.0
    tracer = tracer_of(1000, lambda: now)
    for sequence in range(1, 1201):
        now = sequence / 40
        tracer.mark(DECIDED, batch_of(0, 1000, sequence))
    tracer.raw_trace()  # The driver asks for it before it pauses or kills a host.
    add.assert_not_called()


def test_a_full_backlog_gives_the_same_sample(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(priority_sample, "KEPT_MARKS", 4000)
    expected = traced_rounds(8, 2000).raw_trace().sampled()
    monkeypatch.setattr(sampling_tracer, "BACKLOG_BYTES", 200_000)
    tracer = traced_rounds(8, 2000)
    early = tracer.raw_trace()
    for sequence in range(2001, 4000):  # Later marks must not change a snapshot.
        tracer.mark(SENT, batch_of(0, 8, sequence), 0, sequence)
    assert early.sample.threshold_s > 0
    np.testing.assert_equal(early.sampled(), expected)
