"""Makes the rows of the table `placement`: each actor's Ray node, and how busy that node was."""

from collections.abc import Mapping
from typing import Any

import pandas as pd

from actors.cluster.demand import Place
from actors.cluster.telemetry import TelemetryUpdate
from actors.protocols.types import NodeId, ReplicaId
from experiments.metrics.host_usage import usage_by_host
from experiments.metrics.node_usage import NodeLoad, live_load, load_by_actor
from experiments.schema.tables import VERSION_COLUMNS
from experiments.suite.run_config import RunConfig

Places = Mapping[NodeId, Place]
Rows = list[dict[str, Any]]


def measured_rows(config: RunConfig, places: Places, counters: pd.DataFrame) -> Rows:
    """Return the rows of a finished run, for its measurement window."""
    hosts = usage_by_host(counters, config.warmup_s, config.duration_s)
    leader = next(iter(hosts.loc[hosts["leads"], "host"]), None)
    return _rows(places, load_by_actor(config, counters), leader)


def live_rows(config: RunConfig, places: Places, update: TelemetryUpdate | None) -> Rows:
    """Return the rows of a run in progress. Before its first update, only the places are known."""
    if update is None:
        return _rows(places, {}, None)
    loads = {str(actor): live_load(rates, config.dilation) for actor, rates in update.nodes.items()}
    return _rows(places, loads, _live_leader(config, update))


def _live_leader(config: RunConfig, update: TelemetryUpdate) -> ReplicaId | None:
    """Return the only host that leads now, if there is one."""
    views = {
        host: gauges.get("view", 0) for host, gauges in update.hosts.items() if gauges.get("leads")
    }
    leaders = list(views)
    if config.group_count == 1:  # A deposed leader may not know it. Groups have their own views.
        leaders = [host for host in leaders if views[host] == max(views.values())]
    return leaders[0] if len(leaders) == 1 else None


def _rows(places: Places, loads: Mapping[str, NodeLoad], leader: ReplicaId | None) -> Rows:
    """Return a row per actor. `loads` has the actors that measure their nodes, by name.

    Hosts that share a node may each have a soft quota. The node then shows the busiest.
    """
    load_of_node: dict[str, NodeLoad] = {}
    for actor, place in places.items():
        if (load := loads.get(str(actor))) is not None:
            shown = load_of_node.get(place.node_id, NodeLoad())
            if not (shown.soft_quota > 0 and shown.cpu_share > load.cpu_share):
                load_of_node[place.node_id] = load
    return [
        {
            "actor": str(actor),
            "role": actor.role,
            "number": actor.number,
            "leads": actor.role == "replica" and actor.number == leader,
            "node_id": place.node_id,
            "address": place.address,
            "cpus": place.cpus,
            **load_of_node.get(place.node_id, NodeLoad())._asdict(),
            **{column: place.versions.get(name, "") for name, column in VERSION_COLUMNS.items()},
        }
        for actor, place in places.items()
    ]
