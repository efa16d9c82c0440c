"""Finds how busy the hosts were in the runs that the headline compares, for a bar chart.

The leader and the other hosts each show their busiest resource: the CPU, the uplink or the
downlink. The numbers come from the table of counters.
"""

import math
from pathlib import Path
from typing import NamedTuple

import numpy as np
import pandas as pd

from dashboards.findings.comparison import Comparison, limits_of
from experiments.results.bottlenecks.host_resources import RESOURCE_OF_USAGE
from experiments.results.comparison.variation import matching
from experiments.results.estimates.points import is_valid, medians
from experiments.results.estimates.variants import with_variants
from experiments.results.metrics.host_usage import usage_by_run
from experiments.results.rows import as_run
from experiments.results.storage import store


class HostLoad(NamedTuple):
    """How much each host used of its busiest resource, in the compared runs."""

    resource: str
    """The names of the busiest resources, joined by "or"."""
    unit: str
    """Empty if `used` is a share of the capacity, in percent."""
    hosts: pd.DataFrame
    """The median of `used` over the runs, by `protocol`, `resource` and whether a host `leads`.

    So the hosts that do not lead share one row, which has their mean.
    """


def compared_runs(runs: pd.DataFrame, comparison: Comparison) -> pd.DataFrame:
    """Return the valid runs of the two compared points."""
    valid = with_variants(runs[is_valid(runs)])
    points = comparison.slower, comparison.faster
    return pd.concat(matching(valid, pd.DataFrame([point])) for point in points)


def read_load(folder: Path, runs: pd.DataFrame, comparison: Comparison) -> HostLoad:
    """Return the `host_load` of the compared runs of a result folder. Raises ResultsError."""
    compared = compared_runs(runs, comparison)
    return host_load(compared, store.counters(folder, compared["run_id"]))


def host_load(runs: pd.DataFrame, counters: pd.DataFrame) -> HostLoad:
    """Return how much the leader and the other hosts of each protocol used of their resources.

    Each shows the resource with its highest utilisation. Without limits, that is the CPU or, if
    none was counted, the busier link. `runs` are `compared_runs`, and `counters` are theirs.
    """
    capacities = limits_of(as_run(runs.iloc[0]))  # What a host has of each limited resource.
    hosts = usage_by_run(runs, counters).merge(runs[["run_id", "protocol"]], on="run_id")
    # A row for each host of each run, and a column for each resource.
    if capacities:
        usage, unit = 100 * hosts[list(capacities)] / pd.Series(capacities), ""
    elif hosts["cpu_cores"].notna().any():
        usage, unit = hosts[["cpu_cores"]], "cores"
    else:
        usage, unit = hosts[["network_mbit_s_out", "network_mbit_s_in"]], "Mbit/s"
    mean_by_role = usage.groupby([hosts["protocol"], hosts["leads"]]).transform("mean")
    bottleneck_of_host = mean_by_role.fillna(0.0).idxmax(axis=1)
    # From each row, take the column of the busiest resource of its role.
    column_numbers = usage.columns.get_indexer(pd.Index(bottleneck_of_host))
    used = usage.to_numpy()[np.arange(len(hosts)), column_numbers]
    hosts = hosts.assign(
        # Modelled usage includes work that has only begun, so it can slightly exceed the capacity.
        used=used.clip(max=100.0 if capacities else math.inf),
        resource=[RESOURCE_OF_USAGE[str(column)].name.value for column in bottleneck_of_host],
    )
    keys = ["protocol", "resource", "leads"]
    means_by_run = hosts.groupby([*keys, "run_id"])["used"].mean().reset_index()
    table = medians(means_by_run, keys, ["used"])
    table = table.sort_values(["protocol", "leads"], ascending=[True, False])
    names = " or ".join(table["resource"].unique())
    return HostLoad(names, unit, table)
