"""Decides which serving hosts get their own bar in a latency breakdown.

Throughout, `rows` are the rows of the table `phases` for one point, over all its requests.
"""

from enum import IntEnum

import pandas as pd

from experiments.schema import PHASE_COLUMNS

_DIFFERENT_TIMES = 1.2
"""Hosts differ if their mean latencies differ by more than this factor.

It catches one extra message delay on top of the usual four.
"""


class Split(IntEnum):
    """How finely a protocol's bar is split by serving host, from coarse to fine."""

    NONE = 0
    LEADER_AND_OTHERS = 1
    EACH_HOST = 2


def needed_split(rows: pd.DataFrame) -> Split:
    """Return the coarsest split that pools only hosts with similar latency."""
    if not _hosts_differ(rows):
        return Split.NONE
    return Split.EACH_HOST if _hosts_differ(rows[~_leads(rows)]) else Split.LEADER_AND_OTHERS


def host_groups(rows: pd.DataFrame, split: Split) -> dict[str, list[int]]:
    """Return the hosts of each bar, by its label."""
    leaders = sorted(set(rows.loc[_leads(rows), "host"]))
    others = sorted(set(rows["host"]) - set(leaders))
    match split:
        case Split.NONE:
            return {}
        case Split.LEADER_AND_OTHERS:
            return {"leader's host": leaders, "other hosts": others}
        case Split.EACH_HOST:
            groups = {f"host {host} (leader)": [host] for host in leaders}
            return groups | {f"host {host}": [host] for host in others}


def _leads(rows: pd.DataFrame) -> pd.Series[bool]:
    """Return whether each row's host led in most repeats."""
    return rows.groupby("host")["leads"].transform("mean") > 0.5


def _hosts_differ(rows: pd.DataFrame) -> bool:
    latencies_ms = rows[list(PHASE_COLUMNS)].sum(axis=1).groupby(rows["host"]).mean()
    return bool(latencies_ms.max() > _DIFFERENT_TIMES * latencies_ms.min())
