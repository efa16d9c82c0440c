"""Translates between the workloads of Paxoscope and external systems such as etcd.

A workload produces *commands*, the bytes that our own services execute (`kv_commands`). An
external system performs `Operation`s instead. `kv_reply` turns a result back into the reply that
our key-value store would give, so that the same linearizability check applies.
"""

from collections.abc import Iterator
from itertools import count

import numpy as np

from actors.protocols.config import WorkloadConfig
from actors.protocols.execution.service import REPLY_PREFIX_BYTES, Workload
from actors.protocols.request_batch import U32
from actors.services.kv_commands import EXPECTED_BYTES, HEAD, Status
from actors.services.kv_commands import Operation as Code
from actors.systems.system import Operation

AHEAD_MAX = 128
"""How many commands of a client are drawn at once. A draw costs as much as an operation."""

AHEAD_BYTES_MAX = 32 << 20
"""The memory that the drawn commands of all clients may take."""

_OK = bytes([Status.OK])
_NOT_FOUND = bytes([Status.NOT_FOUND])
_COMPARE_FAILED = bytes([Status.COMPARE_FAILED])


def operations_of(
    client: int, workload: Workload, config: WorkloadConfig
) -> Iterator[tuple[int, Operation]]:
    """Yield the operations of a client, each with its sequence number."""
    command_bytes = config.request_bytes + 64  # An allowance for the head and Python's object.
    fit_in_memory = AHEAD_BYTES_MAX // (config.clients * command_bytes)
    draw_count = min(max(1, fit_in_memory), AHEAD_MAX)
    client_key = client.to_bytes(4)
    for first in count(1, draw_count):
        sequences = np.arange(first, first + draw_count, dtype=U32)
        commands = workload.commands(np.full(draw_count, client, U32), sequences)
        for sequence, command in enumerate(commands.values(), first):
            if config.service == "kv":
                yield sequence, kv_operation(command, config.request_bytes)
            else:
                yield sequence, Operation("put", client_key, command)


def kv_operation(command: bytes, record_bytes: int) -> Operation:  # noqa: PLR0911 - one for each.
    """Return a command of the key-value store as an operation.

    Keys become big-endian, so that stores sort them as numbers. An update of one field writes a
    whole record, because few stores can change a part of a value.
    """
    code, key_bytes = HEAD.unpack_from(command)
    rest_start = HEAD.size + key_bytes
    key = command[HEAD.size : rest_start][::-1]
    rest = command[rest_start:]
    match code:
        case Code.GET:
            return Operation("get", key)
        case Code.PUT:
            return Operation("put", key, rest)
        case Code.DELETE:
            return Operation("delete", key)
        case Code.EXCHANGE:
            return Operation("exchange", key, rest)
        case Code.UPDATE:
            return Operation("put", key, rest.ljust(record_bytes, b"\0"))
        case Code.READ_AND_UPDATE:
            return Operation("exchange", key, rest.ljust(record_bytes, b"\0"))
        case Code.SCAN:  # It reads `rest[0]` consecutive keys, of which `key` is the last.
            first = max(0, int.from_bytes(key) + 1 - rest[0])
            return Operation("scan", first.to_bytes(key_bytes), end=key + b"\0")
    assert code == Code.COMPARE_AND_SET, code
    (expected_bytes,) = EXPECTED_BYTES.unpack_from(rest)
    value_start = EXPECTED_BYTES.size + expected_bytes
    expected = rest[EXPECTED_BYTES.size : value_start]
    return Operation("compare_and_set", key, rest[value_start:], expected)


def kv_reply(operation: Operation, found: bytes | None) -> bytes:
    """Return how the key-value store's reply begins if an operation finds this value."""
    if operation.kind in ("put", "scan"):
        return _OK
    if found is None:
        return _NOT_FOUND
    if operation.kind == "compare_and_set" and found != operation.expected:
        return _COMPARE_FAILED + found[: REPLY_PREFIX_BYTES - 1]
    if operation.kind in ("get", "exchange"):
        return _OK + found[: REPLY_PREFIX_BYTES - 1]
    return _OK
