"""Finds the stored runs whose placement differs from the rest of their sweep.

Unmodelled hosts use the cores and links of their nodes, so placement is part of what they measure.
A run is *misplaced* if its hosts shared nodes, with each other or with clients, while the hosts of
a comparable run did not.
"""

import pandas as pd

from experiments.schema.points import POINT, varying
from experiments.schema.real_hosts import on_real_hosts
from experiments.schema.rows import Run
from experiments.schema.validity import is_valid

MISPLACED = "its hosts shared Ray nodes, while the hosts of another repeat did not"
"""The outcome that readers see for a misplaced repeat. Its stored row is unchanged."""

HOST_SETTINGS = ("replicas", "host_labels", "pairing")
CLIENT_SETTINGS = (*HOST_SETTINGS, "client_actors", "client_labels", "cores_per_host")
"""The settings that decide whether a cluster can keep hosts apart, and their clients too."""


def placed_runs(runs: pd.DataFrame) -> pd.DataFrame:
    """Return the valid runs with unmodelled hosts on Ray; none unless a run used several nodes."""
    if not (runs["nodes"] > 1).any():
        return runs.iloc[:0]
    return runs[is_valid(runs) & (runs["nodes"] > 0) & on_real_hosts(runs)]


def are_hosts_apart(runs: pd.DataFrame) -> pd.Series[bool]:
    """Return whether each run had a node per host."""
    return runs["nodes"] >= runs["replicas"]


def point_numbers(runs: pd.DataFrame) -> pd.Series[int]:
    """Return a number for each run, which its repeats share."""
    return runs.groupby(varying(runs, POINT), dropna=False).ngroup()


def misplaced_ids(placed: pd.DataFrame) -> set[str]:
    """Return the ids of the misplaced runs among the `placed_runs` of one sweep."""
    if placed.empty:
        return set()
    run_ids: set[str] = set()
    for is_apart, settings in (
        (are_hosts_apart(placed), HOST_SETTINGS),
        (placed["clients_apart"], CLIENT_SETTINGS),  # It is nan for earlier releases.
    ):
        best = is_apart.groupby([placed[key] for key in settings]).transform("max")
        run_ids.update(placed.loc[is_apart < best, "run_id"])
    return run_ids


def is_better_placed(new: Run, old: Run) -> bool:
    """Return whether a valid attempt on unmodelled hosts had the nodes that another one lacked."""
    has_more = new["nodes"] > old["nodes"] or new["clients_apart"] > old["clients_apart"]
    is_apart = new["nodes"] >= new["replicas"]
    return has_more and is_apart and not placed_runs(pd.DataFrame([new])).empty


def invalidate_misplaced(runs: pd.DataFrame) -> pd.DataFrame:
    """Return runs in which misplaced repeats count as failed, so that no point pools them."""
    placed = placed_runs(runs)
    if not misplaced_ids(placed):
        return runs
    by_point = placed.groupby(point_numbers(placed))
    run_ids = set().union(*(misplaced_ids(repeats) for _, repeats in by_point))
    return runs.assign(outcome=runs["outcome"].mask(runs["run_id"].isin(run_ids), MISPLACED))
