"""The journal of a host, which its groups share. So one sync covers the votes of all of them.

A replica that writes a checkpoint replaces its journal. Here it must replace only its own records.
So the checkpoint is appended as one entry that cancels the earlier ones of its group, and the file
is rewritten once most of it is cancelled. The host only counts bytes: it is the runtime that reads
the file back for that.
"""

from collections import Counter, defaultdict
from collections.abc import Iterable, Sequence
from itertools import chain

import msgspec

from actors.protocols.node import ReplaceRecords, Store
from actors.protocols.types import RestartError


class Entry(msgspec.Struct, frozen=True, array_like=True, forbid_unknown_fields=True, gc=False):
    """Records of a group. If they `replace` its earlier ones, these no longer count."""

    group: int
    records: tuple[bytes, ...]
    replace: bool


_encoder = msgspec.msgpack.Encoder()
_decoder = msgspec.msgpack.Decoder(Entry)


def decode_entry(encoded: bytes) -> Entry:
    """Decode a record of a host's journal. Raise RestartError if it is invalid."""
    try:
        return _decoder.decode(encoded)
    except msgspec.DecodeError as error:
        raise RestartError(f"the journal holds a record of no group: {error}") from error


class SharedJournal:
    """Turns group writes into host writes. `entries` is what the host has stored before."""

    def __init__(self, entries: Sequence[bytes]) -> None:
        self._recovered = _valid_by_group(entries)
        self._valid_bytes = Counter(
            {group: sum(map(len, valid)) for group, valid in self._recovered.items()}
        )
        self._cancelled_bytes = sum(map(len, entries)) - self._valid_bytes.total()

    def records_of(self, group: int) -> list[bytes]:
        """Return the former records of a group. They are released at the first write."""
        return [
            record for encoded in self._recovered[group] for record in decode_entry(encoded).records
        ]

    def store(self, group: int, effect: Store) -> Store:
        """Return the write that appends a record of a group."""
        return Store(self._add(Entry(group, (effect.record,), replace=False)), effect.lazy)

    def replace(self, group: int, effect: ReplaceRecords) -> Store | ReplaceRecords:
        """Return the write that replaces the records of a group.

        That is an append, or a compaction of the file once most of its bytes are cancelled.
        """
        self._cancelled_bytes += self._valid_bytes.pop(group, 0)
        kept_bytes = self._valid_bytes.total()
        encoded = self._add(Entry(group, effect.records, replace=True))
        if self._cancelled_bytes <= self._valid_bytes.total():
            return Store(encoded)
        self._cancelled_bytes = 0
        return ReplaceRecords((encoded,), _compact, kept_bytes)

    def _add(self, entry: Entry) -> bytes:
        self._recovered.clear()
        encoded = _encoder.encode(entry)
        self._valid_bytes[entry.group] += len(encoded)
        return encoded


def _compact(entries: Iterable[bytes]) -> list[bytes]:
    return [*chain.from_iterable(_valid_by_group(entries).values())]


def _valid_by_group(entries: Iterable[bytes]) -> defaultdict[int, list[bytes]]:
    """Return the entries that no later one cancels."""
    valid: defaultdict[int, list[bytes]] = defaultdict(list)
    for encoded in entries:
        entry = decode_entry(encoded)
        if entry.replace:
            valid[entry.group].clear()
        valid[entry.group].append(encoded)
    return valid
