"""A tracer's memory is bounded, and its sample is unbiased."""

import tracemalloc

import numpy as np
import pytest

from actors.protocols.log.consensus import NO_OP
from actors.protocols.milestones import ANSWERED, DECIDED, SENT
from actors.protocols.request_batch import EMPTY, U32, RequestBatch
from actors.protocols.types import NodeId
from actors.runtime.tracing.sampling_tracer import SamplingTracer
from actors.runtime.tracing.trace import is_traced, uniform_hash


def traced_rounds(clients: int, rounds: int) -> SamplingTracer:
    """Return the tracer of closed-loop clients whose requests all take a second."""
    tracer = SamplingTracer(NodeId("client_actor", 0), lambda: 0.0, None)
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
        trace = traced_rounds(clients, rounds).trace()
        _, peak_bytes = tracemalloc.get_traced_memory()
    finally:
        tracemalloc.stop()
    assert peak_bytes < 10e6
    assert len(np.unique(trace.marks.request)) > 1000


def test_a_request_is_kept_whole_and_in_proportion_to_its_latency() -> None:
    trace = traced_rounds(8, 10_000).trace()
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
    assert len(tracer.trace().marks.at) == 0
