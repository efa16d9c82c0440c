"""Finds the stored runs whose placement differs from the rest of their sweep.

Unmodelled hosts use the cores and links of their nodes, so placement is part of what they measure.
A run is *misplaced* if its hosts shared nodes, with each other or with clients, while the hosts of
a comparable run did not.
"""

import pandas as pd

from experiments.schema.points import POINT, varying
from experiments.schema.real_hosts import on_real_hosts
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


def superseded_ids(old: pd.DataFrame, new: pd.DataFrame) -> set[str]:
    """Return the ids of the valid `old` runs that `new` has retried with a better placement."""
    if old.empty:
        return set()
    better = placed_runs(new)
    pairs = better[are_hosts_apart(better)].merge(
        old.loc[is_valid(old), ["run_id", "nodes", "clients_apart"]],
        on="run_id",
        suffixes=("", "_old"),
    )
    has_more_nodes = pairs["nodes"] > pairs["nodes_old"]
    has_moved_clients = pairs["clients_apart"] > pairs["clients_apart_old"]
    return set(pairs.loc[has_more_nodes | has_moved_clients, "run_id"])


def invalidate_misplaced(runs: pd.DataFrame) -> pd.DataFrame:
    """Return runs in which misplaced repeats count as failed, so that no point pools them."""
    placed = placed_runs(runs)
    if not misplaced_ids(placed):
        return runs
    by_point = placed.groupby(point_numbers(placed))
    run_ids = set().union(*(misplaced_ids(repeats) for _, repeats in by_point))
    return runs.assign(outcome=runs["outcome"].mask(runs["run_id"].isin(run_ids), MISPLACED))
