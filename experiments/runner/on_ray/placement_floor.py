"""Remembers where and how well a command's runs were placed, so that later runs match them."""

from collections import defaultdict
from collections.abc import Iterable

import pandas as pd

from actors.cluster.demand import Demand, Fit, Nodes
from actors.cluster.layout import Layout
from experiments.schema.rows import runs_in
from experiments.storage.placements import CLIENT_SETTINGS, HOST_SETTINGS, are_hosts_apart
from experiments.suite.run_config import RunConfig, config_of


class PlacementFloor:
    """The node sets that a command has seen, and the placements of its own and resumed runs."""

    def __init__(self) -> None:
        self._node_sets: dict[frozenset[str], Nodes] = {}
        self._stored: set[tuple[RunConfig, bool]] = set()
        """Stored runs with a node per host, and whether their clients were apart."""
        self._layouts: defaultdict[str, list[Layout]] = defaultdict(list)
        """The distinct layouts of each `_side`, oldest first."""

    def note_nodes(self, nodes: Nodes) -> None:
        """Record the nodes that were available to a run."""
        self._node_sets[frozenset(nodes)] = nodes

    def note_layout(self, config: RunConfig, layout: Layout) -> None:
        """Record the layout of a run."""
        layouts = self._layouts[_side(config.pairing, config.protocol)]
        if layout not in layouts:
            layouts.append(layout)

    def note_runs(self, placed: pd.DataFrame) -> None:
        """Record the `placed_runs` from which a sweep resumes."""
        if placed.empty:
            return
        apart = placed[are_hosts_apart(placed)]
        for run in runs_in(apart.drop_duplicates([*CLIENT_SETTINGS, "clients_apart"])):
            self._stored.add((config_of(run), run["clients_apart"] == 1))
        # A folder's own layouts precede those of the command's other sweeps.
        for run in runs_in(placed.drop_duplicates(["pairing", "protocol", "layout"])[::-1]):
            side = _side(run["pairing"], run["protocol"])
            self._layouts[side].insert(0, Layout.parse(run["layout"]))

    def layouts(self, config: RunConfig) -> list[Layout]:
        """Return the earlier layouts that a run should keep, oldest first."""
        return self._layouts[_side(config.pairing, config.protocol)]

    def fit_min(self, config: RunConfig, demand: Demand) -> Fit:
        """Return the worst acceptable fit of a run."""
        fit = max(map(demand.fit, self._node_sets.values()), default=Fit.NONE)
        if demand.is_modelled:  # The model supplies its links and cores, on any nodes.
            return min(fit, Fit.SHARED)
        for stored, were_clients_apart in self._stored:
            if were_clients_apart and _covers(stored, config, CLIENT_SETTINGS):
                return max(fit, Fit.CLIENTS_CROWDED)
            if _covers(stored, config, HOST_SETTINGS):
                fit = max(fit, Fit.HOSTS_APART)
        return fit


def _side(pairing: str, protocol: str) -> str:
    """Return a key for the runs that share a layout: all, except that a duet's protocols cannot."""
    return protocol if pairing == "duet" else ""


def _covers(stored: RunConfig, config: RunConfig, settings: Iterable[str]) -> bool:
    """Return whether a stored run had the same labels and pairing, and no smaller counts."""
    pairs = ((getattr(stored, key), getattr(config, key)) for key in settings)
    return all(had == needs if isinstance(had, str) else had >= needs for had, needs in pairs)
