"""The size of a loaded key-value store, in keys and in bytes of memory."""

from functools import lru_cache
from typing import NamedTuple

from actors.plugins.user_code import file_version
from actors.protocols.config import WorkloadConfig
from actors.services.kv_filling import preloaded_keys
from actors.services.kv_trace import KvTrace

_ENTRY_BYTES = 130
"""A key's memory beyond its value: two objects and a dictionary slot. Measured: 131 to 161."""

_SNAPSHOT_ENTRY_BYTES = 100
"""A key's further memory during a snapshot, beyond the copy of its value. Measured: 96 to 114."""


class StoreSize(NamedTuple):
    """The keys that a workload inserts before its other requests."""

    keys: int
    value_bytes: float
    """The mean size of their values."""

    @property
    def resident_bytes(self) -> float:
        """The memory of one replica's copy."""
        return self.keys * (self.value_bytes + _ENTRY_BYTES)

    @property
    def snapshot_bytes(self) -> float:
        """The further memory of a snapshot, which each replica takes for the final safety check."""
        return self.keys * (self.value_bytes + _SNAPSHOT_ENTRY_BYTES)


def store_size(config: WorkloadConfig) -> StoreSize:
    """Return the size of the store once it is loaded. Without loading, it has no keys."""
    if config.service == "kv" and config.kv_trace:
        return _size_for_trace(config.kv_trace, file_version(config.kv_trace), config.request_bytes)
    return StoreSize(preloaded_keys(config), config.request_bytes)


@lru_cache(maxsize=1024)  # The version is an argument, so that the cache notices a changed file.
def _size_for_trace(path: str, _version: tuple[int, int], request_bytes: int) -> StoreSize:
    sizes = KvTrace(WorkloadConfig(kv_trace=path, request_bytes=request_bytes)).loaded_bytes
    return StoreSize(len(sizes), float(sizes.mean()) if len(sizes) else 0.0)
