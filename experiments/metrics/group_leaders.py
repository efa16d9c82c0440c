"""Measures how many groups each host leads, and what an imbalance costs.

After faults, one host may lead more groups than the others, and become the bottleneck.
"""

import math
from typing import Any

import pandas as pd

from experiments.metrics.bottlenecks.unequal_hosts import capacities_by_host
from experiments.metrics.failover import RECOVERED_SHARE
from experiments.metrics.health import FAULTS, Tables
from experiments.metrics.host_usage import USAGE, usage_by_host
from experiments.metrics.measurement_window import replies_by_bin
from experiments.schema.bottleneck import SATURATED_SHARE
from experiments.schema.rows import Run
from experiments.suite.run_config import BIN_S, RunConfig


def groups_led(counters: pd.DataFrame) -> pd.DataFrame:
    """Return how many groups each host leads: a row for each bin, and a column for each host."""
    leads = counters.pivot_table("leads", "bin", "host", "max")
    # Samples of a busy host can be up to two bins late. One that is down or paused has none.
    return leads.ffill(limit=2).fillna(0.0)


def imbalance(config: RunConfig, tables: Tables, run: Run) -> dict[str, Any]:
    """Return the columns `uneven_leaders` and `imbalance_loss_share` of a run.

    They are set only if leaders changed, every group has one at the end, and one host then leads at
    least two groups more than another. `uneven_leaders` lists the groups per host, as "3, 1 and 1".
    """
    balanced = {"uneven_leaders": "", "imbalance_loss_share": math.nan}
    if config.group_count == 1 or not run["leader_changes"] > 0:
        return balanced
    last_bin = round((config.warmup_s + config.duration_s) / BIN_S)
    groups_by_bin = groups_led(tables["counters"]).loc[:last_bin]
    groups_at_end = groups_by_bin.iloc[-1]
    if groups_at_end.sum() != config.group_count or groups_at_end.max() - groups_at_end.min() < 2:
        return balanced
    *counts, last_count = (f"{groups:.0f}" for groups in groups_at_end)
    return {
        "uneven_leaders": f"{', '.join(counts)} and {last_count}",
        "imbalance_loss_share": _loss_share(config, tables, run, groups_by_bin),
    }


def _loss_share(config: RunConfig, tables: Tables, run: Run, groups_by_bin: pd.DataFrame) -> float:
    """Return how much lower the throughput is with the final leaders than before the first fault.

    A loss counts only if the host with most groups was saturated since the leaders last changed.
    Otherwise, or if either stretch is shorter than a second, the result is nan.
    """
    has_changed = groups_by_bin.diff().ne(0).any(axis=1)
    last_change_bin = groups_by_bin.index[has_changed][-1]
    settled_s = max(config.warmup_s, BIN_S * last_change_bin)
    events = tables["events"]
    fault_s = min([*events.loc[events["event"].isin(FAULTS), "time_s"], settled_s])
    before_s = fault_s - config.warmup_s
    after_s = config.warmup_s + config.duration_s - settled_s
    if min(before_s, after_s) < 1:
        return math.nan
    replies_before = replies_by_bin(tables["timeline"], config.warmup_s, before_s).mean()
    replies_after = replies_by_bin(tables["timeline"], settled_s, after_s).mean()
    hosts = usage_by_host(tables["counters"], settled_s, after_s)
    host_with_most_groups = groups_by_bin.iloc[-1].idxmax()
    usage = hosts[hosts["host"] == host_with_most_groups].iloc[0]
    limits = capacities_by_host(run, tables["counters"]).to_dict("index")[host_with_most_groups]
    is_saturated = any(usage[column] >= SATURATED_SHARE * limits[column] for column in USAGE)
    if is_saturated and replies_after < RECOVERED_SHARE * replies_before:
        return float(1 - replies_after / replies_before)
    return math.nan
