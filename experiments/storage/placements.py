"""Finds the stored runs whose placement differs from the rest of their sweep.

Unmodelled hosts use the cores and links of their nodes, so placement is part of what they measure.
A run is *misplaced* if its hosts shared nodes, with each other or with clients, while the hosts of
a comparable run did not.
"""

from collections.abc import Hashable, Iterable, Iterator
from operator import itemgetter

import pandas as pd

from experiments.schema.points import POINT, varying
from experiments.schema.real_hosts import on_real_hosts
from experiments.schema.rows import Run, runs_in
from experiments.schema.validity import is_valid, is_valid_run
from experiments.suite.run_config import config_of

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


class BestPlacements:
    """The best placement that any of some attempts had, for each demand on the cluster."""

    def __init__(self, rows: Iterable[Run] = ()) -> None:
        self._apart: set[Hashable] = set()
        self._spans_nodes = False
        for row in rows:
            self.add(row)

    def add(self, row: Run) -> None:
        """Add an attempt."""
        self._spans_nodes |= row["nodes"] > 1
        self._apart.update(demand for demand, is_apart in _demands(row) if is_apart == 1)

    def is_misplaced(self, row: Run) -> bool:
        """Return whether an attempt shared nodes where another one did not."""
        demands = _demands(row) if self._spans_nodes else ()
        return any(is_apart == 0 and demand in self._apart for demand, is_apart in demands)


def misplaced_ids(placed: pd.DataFrame) -> set[str]:
    """Return the ids of the misplaced runs among the `placed_runs` of one sweep."""
    rows = runs_in(placed)
    return {row["run_id"] for row in filter(BestPlacements(rows).is_misplaced, rows)}


def invalidate_misplaced(runs: pd.DataFrame) -> pd.DataFrame:
    """Return runs in which misplaced repeats count as failed, so that no point pools them."""
    placed = placed_runs(runs)
    if not misplaced_ids(placed):
        return runs
    by_point = placed.groupby(point_numbers(placed))
    run_ids = set().union(*(misplaced_ids(repeats) for _, repeats in by_point))
    return runs.assign(outcome=runs["outcome"].mask(runs["run_id"].isin(run_ids), MISPLACED))


def _demands(row: Run) -> Iterator[tuple[Hashable, float]]:
    """Yield what a placed run needed for its hosts and its clients, each with 1 if it got it."""
    if row["nodes"] > 0 and is_valid_run(row) and config_of(row).has_real_hosts:
        yield itemgetter(*HOST_SETTINGS)(row), float(row["nodes"] >= row["replicas"])
        yield itemgetter(*CLIENT_SETTINGS)(row), row["clients_apart"]  # It is nan if unknown.
