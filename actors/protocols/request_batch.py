"""Requests and replies as arrays: a batch is one buffer of columns.

An object for each request would be too slow in Python. So a request is a *row* in three arrays: its
client, its sequence number, and its payload, which is the command or the reply. Encoded, a batch is

    count | size | clients[count] | sequences[count] | (sizes[count]) | bytes

All numbers are little-endian u32. If payloads differ in size, `size` is `VARIABLE_SIZE` and `sizes`
holds their lengths. Batches of one request are common, and have a fast path in most functions.

`RequestBatch` is a batch in memory, and `ByteStringArray` is its column of payloads.
"""

import struct
from collections.abc import Iterator, Sequence

import numpy as np
from numpy.typing import NDArray

from actors.protocols.types import RemoteProtocolError

ONE_TRUE = np.ones(1, np.bool_)
ONE_TRUE.flags.writeable = False


class LastOccurrence:
    """Finds repeated clients without sorting. All ids are below `clients`."""

    def __init__(self, clients: int) -> None:
        self._row_of = np.zeros(clients, np.int32)
        self._numbers = np.arange(1024, dtype=np.int32)

    def mask(self, clients: NDArray[np.uint32]) -> NDArray[np.bool_]:
        """Return for each row whether it is the last one of its client; shape (rows,)."""
        if len(clients) == 1:
            return ONE_TRUE
        if len(clients) > len(self._numbers):
            self._numbers = np.arange(2 * len(clients), dtype=np.int32)
        rows = self._numbers[: len(clients)]
        self._row_of[clients] = rows  # If a client is repeated, its last assignment stays.
        is_last: NDArray[np.bool_] = self._row_of[clients] == rows
        return is_last


U8 = np.dtype(np.uint8)
U32 = np.dtype("<u4")
VARIABLE_SIZE = 0xFFFF_FFFF
HEADER = struct.Struct("<II")
HEADER_BYTES = HEADER.size
REQUEST_HEADER_BYTES = 8
"""Size of a request's client and sequence."""
SIZE_BYTES = 4
"""Size of a request's entry in `sizes`."""

LARGE_BYTES = 32 << 10
"""The payload size from which a batch avoids copies, at the cost of more Python calls."""

FRAME_BYTES = 1 << 20
"""Approximate size limit of a frame between clients and hosts."""

U32s = NDArray[np.uint32]
Bytes = NDArray[np.uint8]
Rows = NDArray[np.intp] | NDArray[np.bool_]
ClientIndex = U32s | NDArray[np.intp] | slice


class ByteStringArray:
    """Many byte strings in one numpy buffer, such as the commands or the replies of a batch.

    A service works on the whole array at once, which is far faster than a loop over its strings.
    The attribute `count` is the number of strings. Create an array with `from_matrix`, from a
    `uint8` matrix with one string in each row, or more slowly with `from_bytes_list`.

    Example:
        >>> from paxoscope.protocol import ByteStringArray
        >>> commands = ByteStringArray.from_bytes_list([b"ab", b"cd", b"ef"])
        >>> commands.matrix.shape
        (3, 2)
        >>> list(commands.slice(1, 3).values())
        [b'cd', b'ef']
    """

    __slots__ = ("buffer", "count", "size", "sizes")

    def __init__(self, count: int, size: int, sizes: U32s | None, flat: Bytes) -> None:
        self.count = count
        self.size = size
        self.sizes = sizes
        self.buffer = flat

    @classmethod
    def from_matrix(cls, matrix: Bytes) -> ByteStringArray:
        """Create strings of equal size from a matrix of shape (count, size)."""
        return cls(matrix.shape[0], matrix.shape[1], None, np.ascontiguousarray(matrix).reshape(-1))

    @classmethod
    def from_bytes_list(cls, values: Sequence[bytes]) -> ByteStringArray:
        """Create an array from single byte strings. Too slow for the hot path."""
        flat = np.frombuffer(b"".join(values), np.uint8)
        lengths = {len(value) for value in values}
        if len(lengths) == 1:
            return cls(len(values), lengths.pop(), None, flat)
        return cls(
            len(values), VARIABLE_SIZE, np.fromiter(map(len, values), U32, len(values)), flat
        )

    @property
    def matrix(self) -> Bytes:
        """The strings as a matrix of shape (count, size). Requires equal sizes."""
        assert self.sizes is None
        return self.buffer.reshape(self.count, self.size)

    @property
    def lengths(self) -> U32s:
        """The length of each string in bytes, shape (count,)."""
        if self.sizes is not None:
            return self.sizes
        return np.full(self.count, self.size, U32)

    def values(self) -> Iterator[bytes]:
        """Yield single byte strings. Too slow for the hot path."""
        flat = self.buffer.tobytes()
        if self.sizes is None:
            for start in range(0, self.count * self.size, self.size or 1):
                yield flat[start : start + self.size]
            if not self.size:
                yield from [b""] * self.count
            return
        start = 0
        for length in self.sizes.tolist():
            yield flat[start : start + length]
            start += length

    def prefixes(self, size: int) -> Bytes:
        """Return the first `size` bytes of each string, padded with zeros, shape (count, size)."""
        if self.sizes is None and self.size >= size:
            return self.matrix[:, :size]
        lengths = self.lengths
        starts = lengths.cumsum(dtype=np.int64) - lengths
        padded = np.concatenate((self.buffer, np.zeros(size, np.uint8)))
        # Overlapping windows: one begins at each byte.
        windows: NDArray[np.void] = np.ndarray(len(padded) - size + 1, f"V{size}", padded, 0, (1,))
        leading_bytes = windows[starts].view(np.uint8).reshape(-1, size)
        # Zero what belongs to the next string.
        return leading_bytes * (np.arange(size) < lengths[:, None])

    def slice(self, start: int, stop: int) -> ByteStringArray:
        """Return the strings in [start, stop) without copying them."""
        if self.sizes is None:
            flat = self.buffer[start * self.size : stop * self.size]
            return ByteStringArray(stop - start, self.size, None, flat)
        first = int(self.sizes[:start].sum())
        sizes = self.sizes[start:stop]
        end = None if stop == self.count else first + int(sizes.sum())  # The rest may be long.
        return ByteStringArray(stop - start, VARIABLE_SIZE, sizes, self.buffer[first:end])

    def select(self, rows: Rows) -> ByteStringArray:
        """Return a copy of the chosen strings, by index or by mask."""
        if self.sizes is None:
            return ByteStringArray.from_matrix(self.matrix[rows])
        # Copy byte by byte: each one is at the start of its string, plus its offset in the string.
        ends = np.cumsum(self.sizes, dtype=np.int64)
        sizes = self.sizes[rows]
        starts = (ends - self.sizes)[rows]
        selected_ends = np.cumsum(sizes, dtype=np.int64)
        repeats = sizes.astype(np.intp)  # In browsers, `np.repeat` refuses unsigned 32-bit counts.
        offsets = np.arange(int(sizes.sum())) - np.repeat(selected_ends - sizes, repeats)
        return ByteStringArray(
            len(sizes), VARIABLE_SIZE, sizes, self.buffer[np.repeat(starts, repeats) + offsets]
        )

    @staticmethod
    def concatenate(parts: Sequence[ByteStringArray]) -> ByteStringArray:
        """Join arrays."""
        count = sum(part.count for part in parts)
        flat = np.concatenate([part.buffer for part in parts])
        size = parts[0].size
        if size != VARIABLE_SIZE and all(part.size == size for part in parts):
            return ByteStringArray(count, size, None, flat)
        return ByteStringArray(
            count, VARIABLE_SIZE, np.concatenate([part.lengths for part in parts]), flat
        )


class RequestBatch:
    """Client, sequence and payload of each request (or reply); shapes (count,)."""

    __slots__ = ("clients", "count", "payloads", "sequences")

    def __init__(self, clients: U32s, sequences: U32s, payloads: ByteStringArray) -> None:
        self.clients = clients
        self.sequences = sequences
        self.payloads = payloads
        self.count = len(clients)

    def __len__(self) -> int:
        return self.count

    @property
    def only(self) -> tuple[int, int]:
        """Client and sequence of the only request. Operations on arrays would take much longer."""
        return self.clients.item(), self.sequences.item()

    @property
    def encoded_bytes(self) -> int:
        """The length of `encode()`."""
        sizes = 0 if self.payloads.sizes is None else SIZE_BYTES * self.count
        return HEADER_BYTES + REQUEST_HEADER_BYTES * self.count + sizes + len(self.payloads.buffer)

    def encode(self) -> bytes:
        """Return the buffer that this module describes. A decoded batch may return its source."""
        payloads = self.payloads
        flat = payloads.buffer
        header = HEADER.pack(self.count, payloads.size)
        sizes = b"" if payloads.sizes is None else payloads.sizes.data
        head = b"".join((header, self.clients.tobytes(), self.sequences.tobytes(), sizes))
        if self.count == 1 and len(flat) < LARGE_BYTES:
            return head + flat.tobytes()  # A view takes longer.
        source: object = flat.base
        if type(source) is bytes and len(source) == self.encoded_bytes and source.startswith(head):
            return source
        return head + flat.data

    @classmethod
    def decode(cls, buffer: bytes) -> RequestBatch:
        """Decode a buffer without copying it.

        Raises RemoteProtocolError if its length is wrong.
        """
        count, size = cls.header(buffer)
        has_sizes = size == VARIABLE_SIZE
        # The length that the header implies. With `sizes`, 4 bytes each, it excludes the payloads.
        fixed_bytes = HEADER_BYTES + count * (
            REQUEST_HEADER_BYTES + (SIZE_BYTES if has_sizes else size)
        )
        if len(buffer) < fixed_bytes or (not has_sizes and len(buffer) != fixed_bytes):
            raise RemoteProtocolError(
                f"a batch of {count} requests cannot have {len(buffer)} bytes"
            )
        numbers = np.frombuffer(buffer, U32, 2 * count, HEADER_BYTES)
        clients, sequences = numbers[:count], numbers[count:]
        ids_end = HEADER_BYTES + REQUEST_HEADER_BYTES * count
        if not has_sizes:
            flat = np.frombuffer(buffer, U8, count * size, ids_end)
            return cls(clients, sequences, ByteStringArray(count, size, None, flat))
        sizes = np.frombuffer(buffer, U32, count, ids_end)
        payload_bytes = int(sizes.sum(dtype=np.uint64))
        if len(buffer) != fixed_bytes + payload_bytes:
            raise RemoteProtocolError(
                f"payloads of {payload_bytes} bytes do not fit a batch of {len(buffer)} bytes"
            )
        flat = np.frombuffer(buffer, U8, payload_bytes, fixed_bytes)
        return cls(clients, sequences, ByteStringArray(count, VARIABLE_SIZE, sizes, flat))

    @staticmethod
    def header(buffer: bytes) -> tuple[int, int]:
        """Return the count and the size at the start of a buffer."""
        if len(buffer) < HEADER_BYTES:
            raise RemoteProtocolError(f"a batch of {len(buffer)} bytes has no header")
        return HEADER.unpack_from(buffer)

    @staticmethod
    def clients_of(buffer: bytes) -> U32s:
        """Return the clients of a valid buffer, without decoding the rest."""
        return np.frombuffer(buffer, U32, HEADER.unpack_from(buffer)[0], HEADER_BYTES)

    @classmethod
    def validate(cls, buffer: bytes, clients_max: int) -> None:
        """Raise RemoteProtocolError if the buffer is invalid, empty or names an unknown client.

        Client ids must be below `clients_max`. Fast for a single request.
        """
        count, size = cls.header(buffer)
        if count == 1 and len(buffer) == HEADER_BYTES + REQUEST_HEADER_BYTES + size:
            client = int.from_bytes(buffer[8:12], "little")  # The u32 after the header.
            if client >= clients_max:
                raise RemoteProtocolError(f"a client id is above {clients_max - 1}")
            return
        columns = cls.decode(buffer)
        if not len(columns):
            raise RemoteProtocolError("an empty batch")
        if int(columns.clients.max()) >= clients_max:
            raise RemoteProtocolError(f"a client id is above {clients_max - 1}")

    @classmethod
    def decode_many(cls, buffers: Sequence[bytes]) -> RequestBatch:
        """Decode several buffers as one batch. Fast for single requests.

        Raises RemoteProtocolError as `decode` does.
        """
        if len(buffers) == 1:
            return cls.decode(buffers[0])
        # The fast path: if all buffers hold one request of the same size, they form a matrix.
        first = buffers[0]
        if len(first) < LARGE_BYTES and all(len(buffer) == len(first) for buffer in buffers):
            head = cls.decode(first)
            if len(head) == 1 and head.payloads.sizes is None:
                matrix = np.frombuffer(b"".join(buffers), np.uint8).reshape(
                    len(buffers), len(first)
                )
                if (matrix[:, :HEADER_BYTES] == matrix[0, :HEADER_BYTES]).all():
                    return cls._from_single_rows(matrix)
        return cls.join([cls.decode(buffer) for buffer in buffers])

    @classmethod
    def _from_single_rows(cls, matrix: Bytes) -> RequestBatch:
        """Decode a matrix in which each row is an encoded batch of one request."""
        numbers = np.ascontiguousarray(
            matrix[:, HEADER_BYTES : HEADER_BYTES + REQUEST_HEADER_BYTES]
        ).view(U32)
        payloads = ByteStringArray.from_matrix(matrix[:, HEADER_BYTES + REQUEST_HEADER_BYTES :])
        return cls(
            np.ascontiguousarray(numbers[:, 0]), np.ascontiguousarray(numbers[:, 1]), payloads
        )

    def slice(self, start: int, stop: int) -> RequestBatch:
        """Return the rows in [start, stop) without copying them."""
        return RequestBatch(
            self.clients[start:stop], self.sequences[start:stop], self.payloads.slice(start, stop)
        )

    def take(self, rows: Rows) -> RequestBatch:
        """Return a copy of the chosen rows, by index or by mask."""
        return RequestBatch(self.clients[rows], self.sequences[rows], self.payloads.select(rows))

    def without_payloads(self) -> RequestBatch:
        """Return the same rows with empty payloads."""
        empty = ByteStringArray(self.count, 0, None, np.empty(0, np.uint8))
        return RequestBatch(self.clients, self.sequences, empty)

    def with_sizes(self) -> RequestBatch:
        """Return the same rows, encoded as if their payloads differed in size."""
        sizes, flat = self.payloads.lengths, self.payloads.buffer
        payloads = ByteStringArray(self.count, VARIABLE_SIZE, sizes, flat)
        return RequestBatch(self.clients, self.sequences, payloads)

    def encode_ids(self) -> bytes:
        """Return `without_payloads().encode()`. A tracer marks this in place of many frames."""
        return HEADER.pack(self.count, 0) + self.clients.tobytes() + self.sequences.tobytes()

    def where(self, mask: NDArray[np.bool_]) -> RequestBatch:
        """Return the rows for which `mask` is true. If all are, return this batch itself."""
        return self if mask.all() else self.take(mask)

    def encode_chunks(self, rows_max: int, bytes_max: int = FRAME_BYTES) -> Iterator[bytes]:
        """Yield buffers of up to `rows_max` rows (0 = any) and about `bytes_max` bytes."""
        if self.count == 1:
            yield self.encode()
            return
        if rows_max == 1 and self.payloads.sizes is None and self.payloads.size < LARGE_BYTES:
            yield from self._single_rows()
            return
        rest = self
        while rest.count:
            first, rest = rest.split(rest.count_fitting(bytes_max, rows_max))
            yield first.encode()

    def _single_rows(self) -> Iterator[bytes]:
        """Yield a buffer for each row, all encoded at once."""
        length = HEADER_BYTES + REQUEST_HEADER_BYTES + self.payloads.size
        matrix = np.empty((self.count, length), np.uint8)
        matrix[:, :HEADER_BYTES] = np.frombuffer(HEADER.pack(1, self.payloads.size), np.uint8)
        client_bytes = self.clients.view(np.uint8).reshape(-1, 4)  # Each u32 as its 4 bytes.
        sequence_bytes = self.sequences.view(np.uint8).reshape(-1, 4)
        matrix[:, HEADER_BYTES : HEADER_BYTES + 4] = client_bytes
        matrix[:, HEADER_BYTES + 4 : HEADER_BYTES + 8] = sequence_bytes
        matrix[:, HEADER_BYTES + REQUEST_HEADER_BYTES :] = self.payloads.matrix
        flat = matrix.tobytes()
        return (flat[start : start + length] for start in range(0, len(flat), length))

    @staticmethod
    def concatenate(parts: Sequence[RequestBatch]) -> RequestBatch:
        """Join at least one batch. Several are copied into new, writable arrays."""
        if len(parts) == 1:
            return parts[0]
        return RequestBatch(
            np.concatenate([part.clients for part in parts]),
            np.concatenate([part.sequences for part in parts]),
            ByteStringArray.concatenate([part.payloads for part in parts]),
        )

    @staticmethod
    def join(parts: Sequence[RequestBatch]) -> RequestBatch:
        """Like `concatenate`, but large batches become read-only views of their encoding.

        That saves `encode` a copy.
        """
        if len(parts) == 1:
            return parts[0]
        buffers = [part.payloads.buffer for part in parts]
        if sum(map(len, buffers)) < LARGE_BYTES:
            return RequestBatch.concatenate(parts)
        size, *other_sizes = {part.payloads.size for part in parts}
        size = VARIABLE_SIZE if other_sizes else size
        numbers = [part.clients for part in parts] + [part.sequences for part in parts]
        if size == VARIABLE_SIZE:
            numbers += [part.payloads.lengths for part in parts]
        head = HEADER.pack(sum(map(len, parts)), size) + np.concatenate(numbers).tobytes()
        return RequestBatch.decode(b"".join([head, *(each.data for each in buffers)]))

    def split(self, rows: int) -> tuple[RequestBatch, RequestBatch]:
        """Return the first `rows` rows and the rest, without copying them."""
        if rows == self.count:
            return self, EMPTY
        return self.slice(0, rows), self.slice(rows, self.count)

    def count_fitting(self, bytes_max: int, rows_max: int = 0) -> int:
        """Return how many leading rows fit `bytes_max` bytes and `rows_max` rows (0 = any).

        The result is at least 1, even if the first row is too large.
        """
        if self.count == 1:
            return 1
        capacity = bytes_max - HEADER_BYTES
        if self.payloads.sizes is None:
            rows = capacity // (REQUEST_HEADER_BYTES + self.payloads.size)
        else:
            row_bytes = REQUEST_HEADER_BYTES + SIZE_BYTES
            candidates = self.payloads.sizes[: rows_max or bytes_max // row_bytes]
            ends = np.cumsum(candidates + np.uint32(row_bytes), dtype=np.int64)
            rows = int(np.searchsorted(ends, capacity, "right"))
        return max(1, min(rows, rows_max or rows, self.count))


EMPTY = RequestBatch(
    np.zeros(0, U32), np.zeros(0, U32), ByteStringArray(0, 0, None, np.zeros(0, np.uint8))
)
