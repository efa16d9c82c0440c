"""Says which real cores the hosts of some runs had, unless their CPU was modelled."""

from enum import Enum, auto

import pandas as pd

from experiments.schema.real_hosts import on_real_hosts


class CoreKind(Enum):
    """How a host got its cores."""

    QUOTA = auto()
    """Its node had a cgroup quota."""
    SOFT_QUOTA = auto()
    """Its own actors enforced `soft_quota_cores`, and no cgroup quota was tighter."""
    PINNED = auto()
    """It was pinned by `cores_per_host`, and no quota was tighter."""
    UNPINNED = auto()
    """It could use all cores of its node."""
    SHARED = auto()
    """All hosts competed for one machine, or more cores were pinned than it has."""


def has_soft_quota(runs: pd.DataFrame) -> pd.Series[bool]:
    """Return whether a soft quota limited each run's hosts. Only they have `lost_quota_share`."""
    return runs["lost_quota_share"].notna()


def has_lifted_quota(runs: pd.DataFrame) -> pd.Series[bool]:
    """Return which runs measured a light load without the quota that Paxoscope chose."""
    return runs["fitted"].str.contains("soft_quota_cores=", regex=False)


def cores_by_kind(runs: pd.DataFrame) -> dict[CoreKind, pd.Series[float]]:
    """Return the cores of the runs of each kind that occurs: per host, or in all if `SHARED`."""
    is_soft = has_soft_quota(runs)
    soft_cores = runs.loc[is_soft, "soft_quota_cores"]
    runs = runs[runs["host_cores"].notna() & on_real_hosts(runs) & ~is_soft]
    cores = runs["host_cores"]
    is_pinned = runs["cores_per_host"].between(1, cores)
    has_own_quota = runs["throttled_share"].notna() & (runs["own_node"] > 0)
    has_quota = ~is_pinned & (has_own_quota | runs["ray_cores"].notna())
    is_unlimited = ~(is_pinned | has_quota)
    is_one_machine = (runs["machines"] == 1) | (runs["nodes"] == 1) & runs["machines"].isna()
    is_overbooked = is_pinned & (runs["replicas"] * cores > runs["cores"])
    is_shared = is_one_machine & (is_unlimited | is_overbooked)
    by_kind = {
        CoreKind.QUOTA: cores[has_quota],
        CoreKind.SOFT_QUOTA: soft_cores,
        CoreKind.PINNED: cores[is_pinned],
        CoreKind.UNPINNED: cores[is_unlimited & ~is_one_machine],
        CoreKind.SHARED: cores.where(is_unlimited, runs["cores"])[is_shared],
    }
    return {kind: amounts for kind, amounts in by_kind.items() if len(amounts)}
