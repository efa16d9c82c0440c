"""Ids of S-Paxos batches: their encoding, and sets of sequences.

The log orders these ids in place of the requests.
"""

import struct
from collections.abc import Iterator

from actors.protocols.types import BatchId, RemoteProtocolError

_ID = struct.Struct("<HQ")
ID_BYTES = _ID.size


def encode_ids(batches: list[BatchId]) -> bytes:
    """Return the value that orders `batches`: 10 bytes each (u16 origin, u64 sequence)."""
    return b"".join([_ID.pack(*batch) for batch in batches])


def decode_ids(value: bytes) -> list[BatchId]:
    """Decode a value; raises RemoteProtocolError if it is not a list of ids."""
    if len(value) % ID_BYTES:
        raise RemoteProtocolError(f"{len(value)} bytes are not a list of batch ids")
    return [BatchId(*row) for row in _ID.iter_unpack(value)]


class SequenceSet:
    """A set of sequences of one origin: all up to `contiguous_up_to`, and some above."""

    def __init__(self) -> None:
        self.contiguous_up_to = 0
        self._sparse: set[int] = set()

    def copy(self) -> SequenceSet:
        """Return an independent copy."""
        other = SequenceSet()
        other.contiguous_up_to = self.contiguous_up_to
        other._sparse = set(self._sparse)
        return other

    @property
    def size(self) -> int:
        """The number of sequences."""
        return self.contiguous_up_to + len(self._sparse)

    def __contains__(self, sequence: int) -> bool:
        return sequence <= self.contiguous_up_to or sequence in self._sparse

    def add(self, sequence: int) -> bool:
        """Add a sequence; return whether it was new."""
        if sequence in self:
            return False
        self._sparse.add(sequence)
        self._close_gap()
        return True

    def _close_gap(self) -> None:
        while self.contiguous_up_to + 1 in self._sparse:
            self.contiguous_up_to += 1
            self._sparse.remove(self.contiguous_up_to)

    def update(self, other: SequenceSet) -> None:
        """Add all sequences of another set."""
        self._sparse |= other._sparse
        self.contiguous_up_to = max(self.contiguous_up_to, other.contiguous_up_to)
        self._sparse = {sequence for sequence in self._sparse if sequence > self.contiguous_up_to}
        self._close_gap()

    def to_ranges(self) -> tuple[int, list[int]]:
        """Return `contiguous_up_to`, and the sequences above it."""
        return self.contiguous_up_to, sorted(self._sparse)

    @classmethod
    def from_ranges(cls, contiguous_up_to: int, sparse: list[int]) -> SequenceSet:
        """Create a set from the result of `to_ranges`."""
        sequences = cls()
        sequences.contiguous_up_to = contiguous_up_to
        sequences._sparse = set(sparse)
        return sequences

    def missing(self, last: int) -> Iterator[int]:
        """Yield the sequences up to `last` that are not in the set."""
        return (
            sequence
            for sequence in range(self.contiguous_up_to + 1, last + 1)
            if sequence not in self._sparse
        )
