"""Collects the request ids of encoded batches, so that one array operation can filter them all."""

from collections.abc import Sequence
from io import BytesIO

import numpy as np
from numpy.typing import NDArray

from actors.protocols.request_batch import HEADER, HEADER_BYTES, REQUEST_HEADER_BYTES, U32, U32s

SMALL_BATCH_BYTES = 256
"""Up to this mean size, gathering ids with array operations is faster than slicing each batch."""

_ID_BYTES = U32.itemsize


class IdBuffer:
    """The clients and sequence numbers of batches. It reuses its memory, to avoid page faults."""

    def __init__(self) -> None:
        self._clients, self._sequences = BytesIO(), BytesIO()
        self._counts: list[int] = []

    @property
    def requests(self) -> int:
        """The number of buffered requests."""
        return self._clients.tell() // _ID_BYTES

    def extend(self, batches: Sequence[bytes]) -> None:
        """Append the ids of batches. No-ops, and other values that are not batches, have none."""
        if sum(map(len, batches)) < SMALL_BATCH_BYTES * len(batches):
            self._gather(batches)
            return
        for batch in batches:
            count = HEADER.unpack_from(batch)[0] if len(batch) > HEADER_BYTES else 0
            if HEADER_BYTES + REQUEST_HEADER_BYTES * count > len(batch):
                count = 0
            view, middle = memoryview(batch), HEADER_BYTES + _ID_BYTES * count
            self._clients.write(view[HEADER_BYTES:middle])
            self._sequences.write(view[middle : middle + _ID_BYTES * count])
            self._counts.append(count)

    def take(self) -> tuple[NDArray[np.intp], U32s, U32s]:
        """Empty the buffer, and return the size of each batch, the clients and the sequences.

        These are views of the buffer, so drop them before the next `extend`.
        """
        counts, self._counts = np.fromiter(self._counts, np.intp), []
        clients = np.frombuffer(self._clients.getbuffer(), U32, self.requests)
        sequences = np.frombuffer(self._sequences.getbuffer(), U32, self.requests)
        self._clients.seek(0)
        self._sequences.seek(0)
        return counts, clients, sequences

    def _gather(self, batches: Sequence[bytes]) -> None:
        sizes = np.fromiter(map(len, batches), np.intp, len(batches))
        joined = b"".join((*batches, bytes(_ID_BYTES)))
        # Overlapping numbers: one begins at each byte.
        numbers: U32s = np.ndarray(sizes.sum() + 1, U32, joined, 0, (1,))
        starts = sizes.cumsum() - sizes
        claimed = numbers[starts].astype(np.int64)
        is_batch = HEADER_BYTES + REQUEST_HEADER_BYTES * claimed <= sizes
        counts = (claimed * is_batch).astype(np.intp)
        row_in_batch = np.arange(counts.sum()) - (counts.cumsum() - counts).repeat(counts)
        client_at = starts.repeat(counts) + HEADER_BYTES + _ID_BYTES * row_in_batch
        self._clients.write(numbers[client_at].data)
        self._sequences.write(numbers[client_at + _ID_BYTES * counts.repeat(counts)].data)
        self._counts += counts.tolist()
