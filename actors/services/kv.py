"""A key-value store on byte strings, as a state machine to replicate.

`kv_commands` describes the bytes of commands and replies. A command is an operation, a key and a
`rest`, which depends on the operation. `KvService` has one method for each operation. It gets the
key and the rest, and returns the reply: a status byte, perhaps followed by a value.
"""

from collections.abc import Callable
from typing import Annotated

import msgspec
from msgspec import Meta

from actors.protocols.config import WorkloadConfig
from actors.protocols.request_batch import ByteStringArray
from actors.protocols.types import RemoteProtocolError
from actors.services.kv_commands import (
    ABSENT,
    EXPECTED_BYTES,
    HEAD,
    KEY_BYTES_MAX,
    Operation,
    Status,
    read_only,
)
from actors.services.kv_trace import KvTrace
from actors.services.kv_workload import FilledKvWorkload, KvWorkload, LoadedKvWorkload
from actors.services.registry import ServiceDefinition
from actors.services.trace_file import Trace, read_trace

__all__ = [
    "ABSENT",
    "KEY_BYTES_MAX",
    "SERVICE",
    "KvService",
    "KvWorkload",
    "Operation",
    "Status",
    "Trace",
    "read_trace",
]

_OK = bytes([Status.OK])
_NOT_FOUND = bytes([Status.NOT_FOUND])
_COMPARE_FAILED = bytes([Status.COMPARE_FAILED])
_MALFORMED = bytes([Status.MALFORMED])

_Key = Annotated[bytes, Meta(max_length=KEY_BYTES_MAX)]
_SNAPSHOT = msgspec.msgpack.Decoder(list[tuple[_Key, bytes]])


class KvService:
    """The state machine of one replica, empty at first."""

    has_canonical_snapshots = True

    def __init__(self) -> None:
        self._values: dict[bytes, bytes] = {}
        self._operations: dict[int, Callable[[bytes, bytes], bytes]] = {
            Operation.GET: self._get,
            Operation.PUT: self._put,
            Operation.COMPARE_AND_SET: self._compare_and_set,
            Operation.DELETE: self._delete,
            Operation.EXCHANGE: self._exchange,
            Operation.SCAN: self._scan,
            Operation.UPDATE: self._update,
            Operation.READ_AND_UPDATE: self._read_and_update,
        }

    def execute(self, commands: ByteStringArray) -> ByteStringArray:
        """Execute commands in order and return their replies."""
        return ByteStringArray.from_bytes_list(
            [self._execute(command) for command in commands.values()]
        )

    def read(self, commands: ByteStringArray) -> ByteStringArray:
        """Execute gets and scans. All other commands count as malformed."""
        rows = zip(commands.values(), read_only(commands).tolist(), strict=True)
        return ByteStringArray.from_bytes_list(
            [self._execute(command) if is_read else _MALFORMED for command, is_read in rows]
        )

    def snapshot(self) -> bytes:
        """Return all pairs as msgpack, sorted by key, so that equal states have equal snapshots."""
        return msgspec.msgpack.encode(sorted(self._values.items()))

    def restore(self, snapshot: bytes) -> None:
        """Replace the state; raise RemoteProtocolError if the snapshot is invalid."""
        try:
            pairs = _SNAPSHOT.decode(snapshot)
        except msgspec.MsgspecError as error:
            raise RemoteProtocolError(f"not a snapshot of the kv service: {error}") from error
        values = dict(pairs)
        if sorted(values.items()) != pairs:
            raise RemoteProtocolError("snapshot of the kv service is not in order of unique keys")
        self._values = values

    def _execute(self, command: bytes) -> bytes:
        if len(command) < HEAD.size:
            return _MALFORMED
        operation, key_bytes = HEAD.unpack_from(command)
        rest_start = HEAD.size + key_bytes
        if len(command) < rest_start or operation not in self._operations:
            return _MALFORMED
        return self._operations[operation](command[HEAD.size : rest_start], command[rest_start:])

    def _get(self, key: bytes, rest: bytes) -> bytes:
        if rest:
            return _MALFORMED
        value = self._values.get(key)
        return _NOT_FOUND if value is None else _OK + value

    def _put(self, key: bytes, value: bytes) -> bytes:
        self._values[key] = value
        return _OK

    def _compare_and_set(self, key: bytes, rest: bytes) -> bytes:
        """Set a key if it has the expected value.

        `rest` is the size of the expected value, that value, and the new value. The size `ABSENT`
        means that the key must not exist.
        """
        if len(rest) < EXPECTED_BYTES.size:
            return _MALFORMED
        (expected_bytes,) = EXPECTED_BYTES.unpack_from(rest)
        value_start = EXPECTED_BYTES.size + (0 if expected_bytes == ABSENT else expected_bytes)
        if len(rest) < value_start:
            return _MALFORMED
        expected = None if expected_bytes == ABSENT else rest[EXPECTED_BYTES.size : value_start]
        current = self._values.get(key)
        if current == expected:
            return self._put(key, rest[value_start:])
        return _NOT_FOUND if current is None else _COMPARE_FAILED + current

    def _delete(self, key: bytes, rest: bytes) -> bytes:
        if rest:
            return _MALFORMED
        return _NOT_FOUND if self._values.pop(key, None) is None else _OK

    def _exchange(self, key: bytes, value: bytes) -> bytes:
        former = self._get(key, b"")
        self._values[key] = value
        return former

    def _update(self, key: bytes, prefix: bytes) -> bytes:
        """Overwrite the first bytes of a value, and keep the rest."""
        self._values[key] = prefix + self._values.get(key, b"")[len(prefix) :]
        return _OK

    def _read_and_update(self, key: bytes, prefix: bytes) -> bytes:
        former = self._get(key, b"")
        self._update(key, prefix)
        return former

    def _scan(self, key: bytes, rest: bytes) -> bytes:
        """Return the values of a range of keys, read as numbers, from `key` downwards."""
        if len(rest) != 1:
            return _MALFORMED
        highest_key = int.from_bytes(key, "little")
        count = rest[0]
        stop = max(highest_key - count, -1)  # No key is below 0.
        numbers = range(highest_key, stop, -1)
        values = (self._values.get(number.to_bytes(len(key), "little")) for number in numbers)
        return _OK + msgspec.msgpack.encode([value for value in values if value is not None])


def _workload(config: WorkloadConfig) -> KvWorkload | KvTrace:
    if config.kv_trace:
        return KvTrace(config)
    if config.kv_writes != "mixed":
        return LoadedKvWorkload(config)
    return FilledKvWorkload(config) if config.kv_start == "filled" else KvWorkload(config)


SERVICE = ServiceDefinition(
    name="kv",
    description="key-value store: get, put, compare-and-set, delete, exchange, scan",
    service=KvService,
    workload=_workload,
)
