"""Helpers for tests of external systems."""

import shutil
from collections.abc import Iterable

import pytest

from actors.protocols.config import WorkloadConfig
from actors.services.registry import SERVICES
from actors.systems.operations import kv_reply, operations_of
from actors.systems.system import Operation

needs_etcd = pytest.mark.skipif(not shutil.which("etcd"), reason="etcd is not installed")

KV_MIXES = ("mixed", "put", "exchange")
"""The values of `kv_writes` whose operations have the same replies in an external system."""


def perform_on(values: dict[bytes, bytes], operation: Operation) -> bytes | None:
    """Perform an operation on a dictionary, as the interface of a connection says."""
    found = values.get(operation.key)
    if operation.kind == "delete":
        values.pop(operation.key, None)
    elif operation.kind in ("put", "exchange") or (
        operation.kind == "compare_and_set" and found == operation.expected
    ):
        values[operation.key] = operation.value
    return found


def first_operations(config: WorkloadConfig, count: int) -> list[Operation]:
    """Return the first operations of client 0."""
    numbered = operations_of(0, SERVICES.find(config.service).workload(config), config)
    return [next(numbered)[1] for _ in range(count)]


def replies_of_a_dictionary(operations: Iterable[Operation]) -> list[bytes]:
    """Return the replies to operations on an empty store."""
    values: dict[bytes, bytes] = {}
    return [kv_reply(each, perform_on(values, each)) for each in operations]
