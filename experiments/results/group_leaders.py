"""Measures how many groups each host leads, and what it costs if they end up unevenly."""

import math
from collections.abc import Mapping
from typing import Any

import pandas as pd

from experiments.results.health import FAULTS, Tables
from experiments.results.limits import SATURATED_SHARE, capacities
from experiments.results.statistics import RECOVERED_SHARE, replies_by_bin, usage_by_host
from experiments.suite.run_config import BIN_S, RunConfig


def groups_led(counters: pd.DataFrame) -> pd.DataFrame:
    """Return how many groups each host leads: a row for each bin, and a column for each host."""
    leads = counters.pivot_table("leads", "bin", "host", "max")
    # Samples of a busy host can be up to two bins late. One that is down or paused has none.
    return leads.ffill(limit=2).fillna(0.0)


def imbalance(config: RunConfig, tables: Tables, run: Mapping[str, Any]) -> dict[str, Any]:
    """Return the columns `uneven_leaders` and `imbalance_loss_share` of a run.

    A loss counts only if the host with most groups was saturated since the leaders last changed.
    """
    found = {"uneven_leaders": "", "imbalance_loss_share": math.nan}
    if config.group_count == 1 or not run["leader_changes"] > 0:
        return found
    counters, events = tables["counters"], tables["events"]
    end_s = config.warmup_s + config.duration_s
    led = groups_led(counters).loc[: round(end_s / BIN_S)]
    last = led.iloc[-1]
    if last.sum() != config.group_count or last.max() - last.min() < 2:
        return found
    since_s = max(config.warmup_s, BIN_S * led.index[led.diff().ne(0).any(axis=1)][-1])
    fault_s = min([*events.loc[events["event"].isin(FAULTS), "time_s"], since_s])
    if min(fault_s - config.warmup_s, end_s - since_s) >= 1:
        spans = (config.warmup_s, fault_s - config.warmup_s), (since_s, end_s - since_s)
        before, after = (replies_by_bin(tables["timeline"], *span).mean() for span in spans)
        hosts = usage_by_host(counters, *spans[1])
        used = hosts[hosts["host"] == last.idxmax()].iloc[0]
        is_saturated = any(used[key] >= SATURATED_SHARE * at for key, at in capacities(run).items())
        if is_saturated and after < RECOVERED_SHARE * before:
            found["imbalance_loss_share"] = 1 - after / before
    *others, final = (f"{groups:.0f}" for groups in last)
    return found | {"uneven_leaders": f"{', '.join(others)} and {final}"}
