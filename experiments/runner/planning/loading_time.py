"""Estimates how long clients on Ray take to load a key-value store. No result depends on it.

The constants are fitted to the runs in docs/reference/sweeps.md#loading.
"""

from msgspec.structs import replace

from actors.services.kv_size import store_size
from experiments.runner.planning.load import capacity_of, typical_latency_s
from experiments.suite.run_config import RunConfig

_LATENCY_S = 1.5e-3
"""The latency of a lone request on real hosts, without any modelled delay."""

_CPU_S_PER_KEY = 6e-6
_CPU_S_PER_BYTE = 40e-9


def loading_s(config: RunConfig) -> float:
    """Return the time to load a run's store, before any dilation; 0 if it loads none."""
    keys, value_bytes = store_size(config)
    if not keys:
        return 0.0
    # Loading writes whole values through the log, in a closed loop, whatever the later requests.
    writes = replace(config, service="null", reads_from="log", request_bytes=round(value_bytes))
    waiting_s = typical_latency_s(writes) / config.clients
    real_s = _LATENCY_S / config.clients + _CPU_S_PER_KEY + _CPU_S_PER_BYTE * value_bytes
    real_s /= config.dilation * (config.soft_quota_cores or 1)
    return keys * max(waiting_s + real_s, 1 / capacity_of(writes).throughput_rps)
