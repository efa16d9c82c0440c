"""The journal of a host, which its groups share. So one sync covers the votes of all of them.

A replica that writes a checkpoint replaces its journal. Here it must replace only its own records.
So the checkpoint is appended as one entry that cancels the earlier ones of its group, and the file
is rewritten once most of it is cancelled. For that, the entries that count stay in memory.
"""

from collections import defaultdict
from collections.abc import Iterable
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
    """Turns the writes of groups into those of their host, which has stored `entries` before."""

    def __init__(self, entries: Iterable[bytes]) -> None:
        self._entries: defaultdict[int, list[bytes]] = defaultdict(list)
        self._cancelled_bytes = 0
        for encoded in entries:
            self._keep(decode_entry(encoded), encoded)

    def records_of(self, group: int) -> list[bytes]:
        """Return the records of a group, as if it had a journal of its own."""
        return [record for each in self._entries[group] for record in decode_entry(each).records]

    def store(self, group: int, effect: Store) -> Store:
        """Return the write that appends a record of a group."""
        return Store(self._add(Entry(group, (effect.record,), replace=False)), effect.lazy)

    def replace(self, group: int, effect: ReplaceRecords) -> Store | ReplaceRecords:
        """Return the write that replaces the records of a group."""
        write = Store(self._add(Entry(group, effect.records, replace=True)))
        valid = tuple(chain.from_iterable(self._entries.values()))
        if self._cancelled_bytes <= sum(map(len, valid)):
            return write
        self._cancelled_bytes = 0
        return ReplaceRecords(valid)

    def _add(self, entry: Entry) -> bytes:
        encoded = _encoder.encode(entry)
        self._keep(entry, encoded)
        return encoded

    def _keep(self, entry: Entry, encoded: bytes) -> None:
        if entry.replace:
            self._cancelled_bytes += sum(map(len, self._entries.pop(entry.group, ())))
        self._entries[entry.group].append(encoded)
