"""Decides whether a run was at light load, so that its latency is the protocol's and not a queue's.

Half of a peak is no light load: a peak relies on batches, and unbatched requests can keep a host
busy at a small share of it. So the run's own utilization decides.
"""

from experiments.schema.bottleneck import Cause, busiest_resource
from experiments.schema.rows import RunOrPoint

BUSY_SHARE = 1 / 3
"""Up to this utilization, queueing changes a price by only a few percent."""

_IDLE_ACTORS_CORES = 0.03
"""What the Ray actors of a host use without requests (`python -m tests.benchmarks.idle_host`)."""

_IDLE_LOOPS_CORES = 0.01
"""The part of that which a soft quota charges: the heartbeats and samples of two event loops."""


def is_busy(row: RunOrPoint) -> bool:
    """Return whether a resource of a run or a point was over a third busy, above its idle load."""
    return busy_share(row) > BUSY_SHARE


def busy_share(row: RunOrPoint) -> float:
    """Return the utilization of what the idle load leaves of the busiest resource; maybe nan."""
    idle_share = min(_idle_share(row), 1 - BUSY_SHARE)  # A saturated host is always busy.
    return (row["busiest_share"] - idle_share) / (1 - idle_share)


def _idle_share(row: RunOrPoint) -> float:
    """Return the share of the busiest resource that no lower rate would free.

    Only real CPUs have one that matters: under a small quota, Ray alone can take a third.
    """
    if busiest_resource(row).cause is not Cause.CPU or not row.get("host_cores", 0) > 0:
        return 0.0
    if row.get("soft_quota_cores"):
        return _IDLE_LOOPS_CORES / row["host_cores"]
    ray_cores = row["ray_cores"] if row.get("ray_cores", 0) > 0 else 0.0
    return (_IDLE_ACTORS_CORES + ray_cores) / row["host_cores"]
