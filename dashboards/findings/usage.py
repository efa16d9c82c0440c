"""Finds how busy the hosts of the compared runs were."""

import math
from typing import NamedTuple

import numpy as np
import pandas as pd

from dashboards.findings.bottleneck import RESOURCES, capacities
from dashboards.findings.comparison import Comparison
from experiments.results.statistics import (
    POINT,
    is_valid,
    medians,
    usage_by_run,
)
from experiments.results.variants import with_variants


class HostLoad(NamedTuple):
    """How much of one resource each host used, in the compared runs."""

    resource: str
    unit: str
    """Empty if `used` is a share of the capacity, in percent."""
    hosts: pd.DataFrame
    """`statistics.medians` of `used`, by protocol and leads. Other hosts share a row."""


def compared_runs(runs: pd.DataFrame, comparison: Comparison) -> pd.DataFrame:
    """Return the valid runs of the two compared points."""
    valid = with_variants(runs[is_valid(runs)])
    settings = valid[[*POINT]].to_numpy(object)  # Much faster than column by column.
    wanted = [[point[key] for key in POINT] for point in (comparison.slower, comparison.faster)]
    found: list[pd.DataFrame] = [
        valid[(settings == each).all(axis=1)] for each in np.array(wanted, object)
    ]
    return pd.concat(found)


def host_load(runs: pd.DataFrame, counters: pd.DataFrame) -> HostLoad:
    """Return how much each host used of the bottleneck resource.

    This is the resource with the highest utilisation in the first run, or the CPU without limits.
    `runs` are `compared_runs`, and `counters` are their counters.
    """
    has = capacities(runs.iloc[0].to_dict())
    hosts = usage_by_run(runs, counters).merge(runs[["run_id", "protocol"]], on="run_id")
    first = hosts[hosts["run_id"] == runs["run_id"].iloc[0]]
    limited = [key for key, most in has.items() if math.isfinite(most)]
    measure = max(limited, key=lambda key: first[key].max() / has[key], default="cpu_cores")
    used = hosts[measure]
    if limited:
        # Modelled usage includes work that has only begun, so it can slightly exceed the capacity.
        used = (100 * used / has[measure]).clip(upper=100.0)
    keys = ["protocol", "leads"]
    means = hosts.assign(used=used).groupby([*keys, "run_id"])["used"].mean().reset_index()
    table = medians(means, keys, ["used"]).sort_values(keys, ascending=[True, False])
    return HostLoad(RESOURCES[measure].name, "" if limited else "cores", table)
