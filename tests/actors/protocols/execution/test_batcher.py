"""The batcher keeps the order, and respects its limits and its delay."""

import tracemalloc

import numpy as np
from hypothesis import given
from hypothesis import strategies as st

from actors.protocols.execution.batcher import Batcher
from actors.protocols.request_batch import (
    HEADER_BYTES,
    REQUEST_HEADER_BYTES,
    ByteStringArray,
    RequestBatch,
)
from tests.actors.protocols.manual_network import columns, rows

CELL = b"12345678"
ROW = REQUEST_HEADER_BYTES + len(CELL)


def new_rows(first: int, count: int, cell: bytes = CELL) -> list[tuple[int, int, bytes]]:
    return [(client, 1, cell) for client in range(first, first + count)]


def take_all(batcher: Batcher) -> list[list[tuple[int, int, bytes]]]:
    batches = []
    while batcher.queued_requests:
        batches.append(rows(batcher.take()))
    return batches


@given(
    st.lists(st.lists(st.binary(max_size=30), min_size=1, max_size=6), min_size=1, max_size=6),
    st.integers(1, 200),
    st.integers(0, 4),
)
def test_batches_keep_the_order_and_respect_both_limits(
    arrivals: list[list[bytes]], bytes_max: int, requests_max: int
) -> None:
    batcher = Batcher(bytes_max, 0.0, requests_max)
    everything = []
    for number, cells in enumerate(arrivals):
        arrived = [(number, sequence, cell) for sequence, cell in enumerate(cells)]
        everything += arrived
        batcher.add(columns(*arrived), 0.0)
    assert batcher.queued_requests == len(everything)
    batches = take_all(batcher)
    assert [row for batch in batches for row in batch] == everything
    for batch in batches:
        assert len(batch) == 1 or columns(*batch).encoded_bytes <= bytes_max
        assert not requests_max or len(batch) <= requests_max


def test_a_request_above_the_limit_is_a_batch_of_its_own() -> None:
    batcher = Batcher(HEADER_BYTES + 2 * ROW, 0.0)
    large = (7, 1, b"x" * 1000)
    batcher.add(columns(*new_rows(0, 1), large, *new_rows(1, 1)), 0.0)
    assert take_all(batcher) == [new_rows(0, 1), [large], new_rows(1, 1)]


def test_without_a_delay_requests_are_due_immediately() -> None:
    batcher = Batcher(1 << 16, 0.0)
    assert not batcher.is_due(5.0)
    batcher.add(columns(*new_rows(0, 1)), 5.0)
    assert batcher.is_due(5.0)


def test_a_partial_batch_is_due_one_delay_after_its_first_request() -> None:
    batcher = Batcher(1 << 16, 0.25)
    batcher.add(columns(*new_rows(0, 1)), 1.0)
    batcher.add(columns(*new_rows(1, 1)), 1.125)
    assert batcher.due_at == 1.25
    assert not batcher.is_due(1.125)
    assert batcher.is_due(1.25)


def test_a_full_batch_is_due_immediately() -> None:
    batcher = Batcher(HEADER_BYTES + 2 * ROW, 10.0)
    batcher.add(columns(*new_rows(0, 1)), 1.0)
    assert not batcher.is_due(1.0)
    batcher.add(columns(*new_rows(1, 1)), 1.0)
    assert batcher.is_due(1.0)


def test_a_batch_with_the_largest_number_of_requests_is_due_immediately() -> None:
    batcher = Batcher(1 << 16, 10.0, requests_max=2)
    batcher.add(columns(*new_rows(0, 3)), 1.0)
    assert batcher.is_due(1.0)
    assert rows(batcher.take()) == new_rows(0, 2)
    assert not batcher.is_due(1.0)


def test_requests_left_over_by_a_batch_wait_at_most_one_delay() -> None:
    batcher = Batcher(HEADER_BYTES + 2 * ROW, 0.5)
    batcher.add(columns(*new_rows(0, 3)), 1.0)
    batcher.take()
    assert batcher.due_at is not None
    assert batcher.due_at <= 1.5


def test_the_delay_starts_again_after_a_pause() -> None:
    batcher = Batcher(1 << 16, 0.5)
    batcher.add(columns(*new_rows(0, 1)), 1.0)
    batcher.take()
    batcher.add(columns(*new_rows(1, 1)), 9.0)
    assert batcher.due_at == 9.5


def test_an_empty_batcher_is_never_due() -> None:
    batcher = Batcher(1 << 16, 0.0)
    batcher.add(columns(*new_rows(0, 3)), 1.0)
    batcher.clear()
    assert batcher.due_at is None
    assert batcher.queued_requests == 0
    batcher.add(columns(*new_rows(5, 1)), 2.0)
    assert take_all(batcher) == [new_rows(5, 1)]


def test_taking_a_batch_does_not_copy_the_backlog() -> None:
    batcher = Batcher(65_507, 0.0)
    arrival = columns(*new_rows(0, 50, bytes(1000)))
    for _ in range(200):
        batcher.add(arrival, 0.0)
    tracemalloc.start()
    encoded = batcher.take().encode()
    _, peak_bytes = tracemalloc.get_traced_memory()
    tracemalloc.stop()
    assert peak_bytes < 1.5 * len(encoded)


@given(
    st.lists(st.lists(st.sampled_from([3, 3, 3, 9]), max_size=5), max_size=20),
    st.integers(1, 100),
    st.integers(0, 4),
    st.sampled_from([1, 5000]),
)
def test_a_batch_is_encoded_like_the_start_of_the_joined_queue(steps, bytes_max, rows_max, scale):
    """Modelled links charge for these bytes. A step without sizes takes a batch."""
    bytes_max *= scale
    batcher, queue = Batcher(bytes_max, 1.0, rows_max), []
    for number, sizes in enumerate(steps):
        if sizes:
            queue.append(columns(*[(number, 1, bytes([number]) * size * scale) for size in sizes]))
            batcher.add(queue[-1], 0.0)
        elif queue:
            joined = RequestBatch(
                np.concatenate([each.clients for each in queue]),
                np.concatenate([each.sequences for each in queue]),
                ByteStringArray.concatenate([each.payloads for each in queue]),
            )
            batch, rest = joined.split(joined.count_fitting(bytes_max, rows_max))
            assert batcher.take().encode() == batch.encode()
            queue = [rest] if rest.count else []
        is_full = sum(each.encoded_bytes for each in queue) >= bytes_max
        assert batcher.is_due(0.0) == (is_full or 0 < rows_max <= sum(map(len, queue)))
