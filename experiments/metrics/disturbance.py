"""Rates how much other programs disturbed a run in real time.

The rating uses the run's conditions and never its throughput or latency, so a choice between
attempts cannot favour an outcome. The runner, the warnings and the verdicts all use it.
"""

import math

import pandas as pd

from actors.protocols.config import CPU_COSTS
from experiments.metrics.bottlenecks.detection import LOST_QUOTA_SHARE_MAX
from experiments.schema.bottleneck import SATURATED_SHARE, Cause
from experiments.schema.rows import Run, cell, runs_in

BACKGROUND_SHARE_MAX = 0.1
"""The share of a machine's CPU that other programs may use without slowing a run noticeably."""

IDLE_BACKGROUND_SHARE = 0.05
"""What an idle machine shows: the kernel takes a few percent, and so does Ray on remote nodes."""

_COLUMNS = (
    *("background_cpu_share", "machine_share", "lost_quota_share", "usual_probe_ms", "limited_by"),
    *("nodes", *CPU_COSTS),
)


def disturbance(run: Run) -> float:
    """Return a run's disturbance as a multiple of the tolerated one, so 1 is the limit.

    It is 0 in virtual time and with a modelled CPU. A starved host counts only beside other
    programs: on an idle machine, the quotas are too large, and no further attempt would help.
    """
    background_share = run.get("background_cpu_share", math.nan)
    if not background_share > 0 or any(cell(run, key) for key in CPU_COSTS):
        return 0.0
    busy = background_share / BACKGROUND_SHARE_MAX
    lost_share = run.get("lost_quota_share", math.nan)
    if math.isnan(lost_share):  # No soft quota limited the hosts.
        return busy
    starved = min(lost_share / LOST_QUOTA_SHARE_MAX, background_share / IDLE_BACKGROUND_SHARE)
    if _needs_its_quota_of_work(run):
        busy = background_share / _spare_share(run)
    return max(busy, starved)


def is_disturbed(run: Run) -> bool:
    """Return whether other programs may have lowered a run's throughput or raised its latency."""
    return disturbance(run) > 1


def are_disturbed(runs: pd.DataFrame) -> pd.Series[bool]:
    """Return `is_disturbed` for each run of a table."""
    conditions = runs_in(runs.reindex(columns=list(_COLUMNS)))
    return pd.Series(list(map(is_disturbed, conditions)), runs.index, bool)


def _needs_its_quota_of_work(run: Run) -> bool:
    """Return whether a host had work for all of a quota that does not shrink on a slow core.

    Such a quota absorbs other programs' load while the machine has room for both, except for the
    share that the host loses. It does not help a run that waits for anything else.
    """
    if not run.get("usual_probe_ms", math.nan) > 0:
        return False
    is_starved = run["lost_quota_share"] > LOST_QUOTA_SHARE_MAX
    return is_starved or run["limited_by"] in (Cause.CPU, Cause.LAGGING_FOLLOWER)


def _spare_share(run: Run) -> float:
    """Return the share of the machine that other programs could use without saturating it.

    On a saturated machine, clients and followers wait for cores. Batches then leave half full, so
    a host can use up its quota and still serve far fewer requests.
    """
    if run["nodes"] != 1:  # `machine_share` then lacks the machines of hosts with a soft quota.
        return SATURATED_SHARE
    own_share = run["machine_share"] - run["background_cpu_share"]
    return max(IDLE_BACKGROUND_SHARE, SATURATED_SHARE - own_share)
