"""Request batches: encoding, validation and selection of rows."""

import numpy as np
import pytest
from hypothesis import example, given
from hypothesis import strategies as st

from actors.protocols.request_batch import (
    HEADER_BYTES,
    LARGE_BYTES,
    REQUEST_HEADER_BYTES,
    U32,
    VARIABLE_SIZE,
    ByteStringArray,
    LastOccurrence,
    RequestBatch,
)
from actors.protocols.types import RemoteProtocolError
from tests.actors.protocols.manual_network import rows

U32_MAX = (1 << 32) - 1
CLIENTS = 50

numbers = st.integers(0, U32_MAX)
clients = st.integers(0, CLIENTS - 1)


@st.composite
def cell_values(draw: st.DrawFn, rows_min: int = 0, rows_max: int = 12) -> list[bytes]:
    count = draw(st.integers(rows_min, rows_max))
    if draw(st.booleans()):
        size = draw(st.integers(0, 9))
        sizes = st.just(size)
    else:
        sizes = st.integers(0, 9)
    return [draw(sizes.flatmap(lambda n: st.binary(min_size=n, max_size=n))) for _ in range(count)]


@st.composite
def some_columns(draw: st.DrawFn, rows_min: int = 0, rows_max: int = 12) -> RequestBatch:
    values = draw(cell_values(rows_min, rows_max))
    ids = [draw(clients) for _ in values]
    sequences = [draw(numbers) for _ in values]
    return RequestBatch(
        np.array(ids, U32), np.array(sequences, U32), ByteStringArray.from_bytes_list(values)
    )


def single(client: int, sequence: int, cell: bytes) -> bytes:
    return RequestBatch(
        np.array([client], U32), np.array([sequence], U32), ByteStringArray.from_bytes_list([cell])
    ).encode()


# --- Encoding -------------------------------------------------------------------------------------


@given(some_columns())
def test_decoding_reverses_encoding(columns: RequestBatch) -> None:
    buffer = columns.encode()
    assert len(buffer) == columns.encoded_bytes
    assert rows(RequestBatch.decode(buffer)) == rows(columns)
    assert RequestBatch.decode(buffer).encode() == buffer


@given(cell_values())
def test_arrays_keep_values_and_lengths(values: list[bytes]) -> None:
    cells = ByteStringArray.from_bytes_list(values)
    assert list(cells.values()) == values
    assert cells.lengths.tolist() == [len(value) for value in values]


@given(some_columns(rows_min=1), st.data())
def test_truncated_buffers_are_rejected(columns: RequestBatch, data: st.DataObject) -> None:
    buffer = columns.encode()
    cut = buffer[: data.draw(st.integers(0, len(buffer) - 1))]
    for read in (RequestBatch.decode, lambda buffer: RequestBatch.validate(buffer, CLIENTS)):
        with pytest.raises(RemoteProtocolError):
            read(cut)


@given(some_columns(), st.binary(min_size=1, max_size=20))
def test_extended_buffers_are_rejected(columns: RequestBatch, tail: bytes) -> None:
    for read in (RequestBatch.decode, lambda buffer: RequestBatch.validate(buffer, CLIENTS)):
        with pytest.raises(RemoteProtocolError):
            read(columns.encode() + tail)


headers = st.tuples(
    st.one_of(st.integers(0, 4), numbers),
    st.one_of(st.integers(0, 9), st.just(VARIABLE_SIZE), numbers),
).map(lambda header: np.array(header, U32).tobytes())
garbage = st.one_of(
    st.binary(max_size=60),
    st.tuples(headers, st.binary(max_size=60)).map(b"".join),
    st.tuples(headers, st.lists(st.one_of(st.integers(0, 3), numbers), max_size=9)).map(
        lambda parts: parts[0] + np.array(parts[1], U32).tobytes()
    ),
)


@given(garbage)
@example(np.array([1, VARIABLE_SIZE, 0, 0, U32_MAX], U32).tobytes())
@example(np.array([U32_MAX, VARIABLE_SIZE], U32).tobytes())
@example(np.array([U32_MAX, 0], U32).tobytes())
@example(np.array([0, U32_MAX - 1], U32).tobytes())
@example(np.array([2, VARIABLE_SIZE, 0, 0, 0, 0, U32_MAX, 1], U32).tobytes())
def test_invalid_buffers_raise_only_protocol_errors(buffer: bytes) -> None:
    """`validate` also rejects buffers that cannot be decoded."""
    try:
        columns = RequestBatch.decode(buffer)
    except RemoteProtocolError:
        with pytest.raises(RemoteProtocolError):
            RequestBatch.validate(buffer, CLIENTS)
        return
    assert len(rows(columns)) == len(columns)
    assert columns.encode() == buffer


@given(garbage)
def test_only_batches_of_known_clients_are_valid(buffer: bytes) -> None:
    try:
        RequestBatch.validate(buffer, CLIENTS)
        passed = True
    except RemoteProtocolError:
        passed = False
    try:
        ids = RequestBatch.decode(buffer).clients.tolist()
    except RemoteProtocolError:
        ids = []
    assert passed == (bool(ids) and max(ids) < CLIENTS)


@pytest.mark.parametrize("count", [1, 2])
def test_unknown_clients_are_rejected(count: int) -> None:
    ids = np.full(count, CLIENTS, U32)
    buffer = RequestBatch(ids, ids, ByteStringArray.from_bytes_list([b"x"] * count)).encode()
    with pytest.raises(RemoteProtocolError):
        RequestBatch.validate(buffer, CLIENTS)
    RequestBatch.validate(buffer, CLIENTS + 1)


def test_empty_batches_are_rejected() -> None:
    nothing = np.zeros(0, U32)
    with pytest.raises(RemoteProtocolError):
        RequestBatch.validate(
            RequestBatch(nothing, nothing, ByteStringArray.from_bytes_list([])).encode(), CLIENTS
        )


# --- Several buffers at once ----------------------------------------------------------------------


@given(st.lists(some_columns(rows_min=1), min_size=1, max_size=6))
def test_decoding_many_buffers_joins_their_rows(parts: list[RequestBatch]) -> None:
    together = RequestBatch.decode_many([part.encode() for part in parts])
    assert rows(together) == [row for part in parts for row in rows(part)]


single_rows = st.integers(0, 5).flatmap(
    lambda size: st.lists(
        st.tuples(clients, numbers, st.binary(min_size=size, max_size=size)), min_size=1
    )
)


@given(single_rows)
def test_the_fast_path_for_single_rows_gives_the_same_result(
    found: list[tuple[int, int, bytes]],
) -> None:
    buffers = [single(*row) for row in found]
    fast = RequestBatch.decode_many(buffers)
    slow = RequestBatch.concatenate([RequestBatch.decode(buffer) for buffer in buffers])
    assert fast.encode() == slow.encode()
    assert rows(fast) == found


@given(
    st.lists(
        st.one_of(garbage, some_columns(1, 3).map(RequestBatch.encode)), min_size=1, max_size=4
    )
)
def test_one_invalid_buffer_among_many_is_rejected(buffers: list[bytes]) -> None:
    def is_good(buffer: bytes) -> bool:
        try:
            RequestBatch.decode(buffer)
        except RemoteProtocolError:
            return False
        return True

    if all(map(is_good, buffers)):
        assert len(RequestBatch.decode_many(buffers)) == sum(
            len(RequestBatch.decode(b)) for b in buffers
        )
    else:
        with pytest.raises(RemoteProtocolError):
            RequestBatch.decode_many(buffers)


def test_the_fast_path_checks_every_header() -> None:
    """Comparing only the lengths would miss a wrong size."""
    valid = single(1, 1, b"abcd")
    invalid = np.array([1, 3], U32).tobytes() + valid[HEADER_BYTES:]
    with pytest.raises(RemoteProtocolError):
        RequestBatch.decode_many([valid, invalid])


# --- Selecting rows -------------------------------------------------------------------------------


@given(some_columns(), st.data())
def test_slices_contain_their_rows(columns: RequestBatch, data: st.DataObject) -> None:
    start = data.draw(st.integers(0, len(columns)))
    stop = data.draw(st.integers(start, len(columns)))
    part = columns.slice(start, stop)
    assert rows(part) == rows(columns)[start:stop]
    assert rows(part.encode()) == rows(part)


@given(some_columns(rows_min=1), st.data())
def test_selecting_by_index_can_repeat_and_reorder_rows(
    columns: RequestBatch, data: st.DataObject
) -> None:
    chosen = data.draw(st.lists(st.integers(0, len(columns) - 1)))
    taken = columns.take(np.array(chosen, np.intp))
    assert rows(taken) == [rows(columns)[row] for row in chosen]
    assert rows(taken.encode()) == rows(taken)


@given(some_columns(), st.data())
def test_selecting_by_mask_keeps_the_order(columns: RequestBatch, data: st.DataObject) -> None:
    n = len(columns)
    mask = np.array(data.draw(st.lists(st.booleans(), min_size=n, max_size=n)), np.bool_)
    expected = [row for row, chosen in zip(rows(columns), mask, strict=True) if chosen]
    assert rows(columns.take(mask)) == expected
    assert rows(columns.slice(0, n).take(mask)) == expected


@given(some_columns(), st.data())
def test_concatenated_slices_equal_the_batch(columns: RequestBatch, data: st.DataObject) -> None:
    middle = data.draw(st.integers(0, len(columns)))
    parts = [columns.slice(0, middle), columns.slice(middle, len(columns))]
    assert RequestBatch.concatenate(parts).encode() == columns.encode()


@given(some_columns(), st.integers(0, 5), st.integers(1, 80))
def test_chunks_keep_the_order_and_respect_both_limits(
    columns: RequestBatch, rows_max: int, bytes_max: int
) -> None:
    frames = list(columns.encode_chunks(rows_max, bytes_max))
    assert [row for frame in frames for row in rows(frame)] == rows(columns)
    for frame in frames:
        count = len(rows(frame))
        assert count >= 1
        assert count == 1 or len(frame) <= bytes_max
        assert not rows_max or count <= rows_max


@given(some_columns(rows_min=1), st.integers(1, 120))
def test_count_fitting_is_the_largest_number_that_fits(
    columns: RequestBatch, bytes_max: int
) -> None:
    count = columns.count_fitting(bytes_max)
    assert 1 <= count <= len(columns)
    assert count == 1 or columns.slice(0, count).encoded_bytes <= bytes_max
    if count < len(columns):
        assert columns.slice(0, count + 1).encoded_bytes > bytes_max


def test_each_request_adds_eight_bytes_to_its_payload() -> None:
    assert len(single(1, 1, b"x" * 20)) == HEADER_BYTES + REQUEST_HEADER_BYTES + 20


# --- Repeated clients -----------------------------------------------------------------------------


@given(st.lists(st.lists(st.integers(0, CLIENTS - 1), max_size=12), min_size=1, max_size=5))
def test_the_mask_marks_the_last_row_of_each_client(steps: list[list[int]]) -> None:
    """Results of earlier calls have no effect."""
    table = LastOccurrence(CLIENTS)
    for clients in steps:
        mask = table.mask(np.array(clients, U32))
        last = [client not in clients[row + 1 :] for row, client in enumerate(clients)]
        assert mask.tolist() == last


def test_the_mask_grows_with_the_number_of_rows() -> None:
    table = LastOccurrence(3)
    clients = np.zeros(5000, U32)
    assert np.flatnonzero(table.mask(clients)).tolist() == [4999]


@given(st.lists(st.binary(max_size=12), min_size=1, max_size=5), st.integers(1, 10))
def test_prefixes_are_padded_with_zeros(values: list[bytes], size: int) -> None:
    prefixes = ByteStringArray.from_bytes_list(values).prefixes(size)
    assert [row.tobytes() for row in prefixes] == [v[:size].ljust(size, b"\0") for v in values]


def test_a_large_decoded_batch_encodes_as_its_source_unless_it_differs() -> None:
    numbers = np.array([1, 2], U32)
    payloads = ByteStringArray.from_bytes_list([b"a" * LARGE_BYTES, b"b" * LARGE_BYTES])
    source = RequestBatch(numbers, numbers, payloads).encode()
    decoded = RequestBatch.decode(source)
    assert decoded.encode() is source
    assert RequestBatch.decode(decoded.slice(1, 2).encode()).only == (2, 2)
    decoded.sequences = numbers + 1
    assert decoded.encode() == RequestBatch(numbers, numbers + 1, payloads).encode()


@pytest.mark.parametrize("sizes", [(LARGE_BYTES, LARGE_BYTES), (LARGE_BYTES, 5), (3, 3)])
def test_concatenated_batches_are_writable_and_equal_joined_ones(sizes: tuple[int, int]) -> None:
    parts = [RequestBatch.decode(single(client, 1, bytes(sizes[client]))) for client in (0, 1)]
    whole = RequestBatch.concatenate(parts)
    assert whole.encode() == RequestBatch.join(parts).encode()
    assert whole.clients.flags.writeable
    assert whole.payloads.buffer.flags.writeable
