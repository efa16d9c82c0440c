"""Predicts how often log compaction stalls a run, which a shorter run cannot observe."""

import math

from experiments.model.capacity import journal_bytes_per_request
from experiments.suite.run_config import RunConfig

CYCLES_MIN = 3
"""The compaction cycles to measure: one per third of the window, because thirds are compared."""

_NEGLIGIBLE_SHARE = 0.001
"""Stalls that take less of the time delay too few requests to reach even the 99.9th percentile."""

_REAL_DISK_BYTES_PER_S = 500e6
"""The assumed write rate of a real disk: a SATA SSD."""


def compaction_cycle_s(config: RunConfig, rate_rps: float) -> float:
    """Return the time between compactions; nan if there are none, or they are negligible.

    A replica stalls while it writes its snapshot. Only the key-value store has a known, large one.
    """
    if config.crash_model != "full" or config.service != "kv":
        return math.nan
    snapshot_bytes = config.kv_keys * config.request_bytes * config.group_size / config.replicas
    is_modelled = config.models_disk or config.backend == "simulation"
    stall_s = (
        config.write_s(snapshot_bytes) if is_modelled else snapshot_bytes / _REAL_DISK_BYTES_PER_S
    )
    cycles_per_s = rate_rps * journal_bytes_per_request(config) / config.journal_bytes_max
    return 1 / cycles_per_s if stall_s * cycles_per_s > _NEGLIGIBLE_SHARE else math.nan
