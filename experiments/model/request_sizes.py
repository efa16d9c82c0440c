"""Estimates a workload's request and reply sizes by executing a sample.

The sizes depend on the state of the service: a read of a missing key has a short reply. So the
sample is taken once the service has some state.
"""

from collections.abc import Iterator
from functools import cache
from typing import NamedTuple, cast

import numpy as np
from msgspec.structs import replace
from numpy.typing import NDArray

from actors.protocols.config import Config, WorkloadConfig
from actors.protocols.execution.service import ReadableService, ReadableWorkload
from actors.protocols.request_batch import U32, ByteStringArray
from actors.services.kv_filling import filling_requests
from actors.services.registry import SERVICES

SAMPLED_REQUESTS = 10_000
"""How many requests are executed to learn their mean size. As many before them fill the store."""
STORED_BYTES_MAX = 64 << 20
"""Fewer requests are sampled if their values would need more memory than this."""
REQUESTS_AT_ONCE = 100
"""How many sampled requests are executed together: few, because replies to scans are large."""
SIZE_BYTES = 4
"""The bytes in which a batch stores the size of each request, if their sizes differ."""


class Sizes(NamedTuple):
    """The mean size of some requests, and of their replies."""

    request_bytes: int
    reply_bytes: int


class Sample(NamedTuple):
    """The sizes of all requests of a workload, of its reads, and of its other requests."""

    all: Sizes
    reads: Sizes
    writes: Sizes
    read_share: float
    """0 if the service does not tell reads from writes."""


class _Executed(NamedTuple):
    """Some requests that were executed together."""

    request_bytes: NDArray[np.int64]
    reply_bytes: NDArray[np.int64]
    is_read: NDArray[np.bool_]


def workload_settings(config: WorkloadConfig) -> WorkloadConfig:
    """Return the settings without those that cannot change the size of a request.

    The result serves as the key of caches, so that similar runs share their samples.
    """
    keys = [key for key in WorkloadConfig.__struct_fields__ if key not in Config.__struct_fields__]
    settings = {key: getattr(config, key) for key in keys}
    # Repeats differ in their seed, and have the same sizes.
    settings |= {"seed": 0, "client_timeout_ms": 10, "hosts_down": ""}
    settings |= {"arrival_rate_rps": 0.0, "arrival_tick_ms": 1.0}
    return WorkloadConfig(**settings, service=config.service, clients=REQUESTS_AT_ONCE)


@cache
def sample_requests(config: WorkloadConfig) -> Sample:
    """Return the mean sizes of requests and replies, given the `workload_settings` of a run."""
    executed = list(_execute_requests(config))
    with_full_store = executed[len(executed) // 2 :]
    is_read = np.concatenate([requests.is_read for requests in with_full_store])
    request_bytes = np.concatenate([requests.request_bytes for requests in with_full_store])
    reply_bytes = np.concatenate([requests.reply_bytes for requests in with_full_store])

    def mean_sizes(is_counted: NDArray[np.bool_]) -> Sizes:
        if not is_counted.any():
            return Sizes(0, 0)
        return Sizes(round(request_bytes[is_counted].mean()), round(reply_bytes[is_counted].mean()))

    return Sample(
        all=mean_sizes(np.ones_like(is_read)),
        reads=mean_sizes(is_read),
        writes=mean_sizes(~is_read),
        read_share=float(is_read.mean()),
    )


def _execute_requests(config: WorkloadConfig) -> Iterator[_Executed]:
    """Execute requests on a new service. The first half of them fills its store."""
    sampled = min(SAMPLED_REQUESTS, STORED_BYTES_MAX // max(1, config.request_bytes) + 1)
    # Shrink the store until `sampled` requests fill it.
    config = replace(config, kv_keys=min(config.kv_keys, sampled))
    while config.kv_keys > 1 and filling_requests(config) > sampled:
        config = replace(config, kv_keys=config.kv_keys // 2)
    definition = SERVICES.find(config.service)
    workload, service = definition.workload(config), definition.service()
    has_reads = isinstance(service, ReadableService) and hasattr(workload, "reads")
    for first in range(0, 2 * sampled, REQUESTS_AT_ONCE):
        numbers = np.arange(first, first + REQUESTS_AT_ONCE)
        clients, rounds = numbers % config.clients, numbers // config.clients
        commands = workload.commands(clients.astype(U32), rounds.astype(U32) + U32.type(1))
        is_read = np.zeros(REQUESTS_AT_ONCE, np.bool_)
        if has_reads:
            is_read = cast(ReadableWorkload, workload).reads(commands)
        yield _Executed(_sizes(commands), _sizes(service.execute(commands)), is_read)


def _sizes(payloads: ByteStringArray) -> NDArray[np.int64]:
    """Return the bytes that each request or reply takes in a batch."""
    sizes = np.asarray(payloads.lengths, np.int64)
    return sizes if payloads.sizes is None else sizes + SIZE_BYTES
