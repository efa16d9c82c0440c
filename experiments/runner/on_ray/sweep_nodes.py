"""Gets the nodes for each run of a sweep, and waits for the replacement of a lost node."""

import logging
import math
import time
from collections.abc import Sequence
from functools import cached_property

from actors.cluster import cluster_status, ray_nodes
from actors.cluster.autoscaler import NodeLease
from actors.cluster.demand import Demand, Fit, Nodes, free_part, matching_nodes
from actors.cluster.node_selector import NodeSelector, parse_for_hosts
from actors.cluster.placement import PlacementConfig
from actors.faults import schedule
from actors.notation.formatting import counted
from experiments.errors import ConnectionFailed
from experiments.runner.on_ray.duet_partners import apart
from experiments.runner.on_ray.placement_floor import PlacementFloor
from experiments.runner.on_ray.ray_address import launched_workers
from experiments.suite.run_config import RunConfig

REPLACEMENT_S = 120.0
"""How long to wait for a replacement to join or to be launched. Ray notices a loss within 60 s."""

POLL_S = 1.0

_NEEDS = {
    Fit.SHARED: "room for {hosts} and their clients",
    Fit.HOSTS_APART: "a node for each of {hosts}",
    Fit.ALL_APART: "separate nodes for {hosts} and their clients",
}

_LABELS_IGNORED = (
    "; labelled worker groups need version 2 of Ray's autoscaler (RAY_enable_autoscaler_v2=1 on "
    "the head), but this cluster has version 1"
)

_log = logging.getLogger(__name__)


class SweepNodes:
    """The nodes of a sweep on Ray. `configs` are always one run, or the runs of a duet."""

    def __init__(self, floor: PlacementFloor, sweep: str = "") -> None:
        self._floor = floor
        self._sweep = sweep
        self._nodes: Nodes = {}
        """The nodes at the end of the last `prepare`."""

    def prepare(self, configs: Sequence[RunConfig], *, can_grow: bool) -> None:
        """Wait until runs can be placed as well as before; else raise ConnectionFailed."""
        demand = _demand_of(configs)
        fit_min = self._floor.fit_min(configs[0], demand)
        deadline_s = time.monotonic() + REPLACEMENT_S
        has_announced = False
        while self._acquire(configs, fit_min) < fit_min:
            need = _NEEDS[fit_min].format(hosts=counted(len(demand.hosts), "host"))
            if not can_grow or time.monotonic() >= deadline_s:
                remedy = "add the missing nodes" if can_grow else "pass the cluster's --address"
                raise ConnectionFailed(
                    f"this sweep had {need}, but Ray now has {counted(len(self._nodes), 'node')} "
                    f"for hosts and clients; {remedy}, or start over with another --out"
                    f"{self._label_advice(demand)}"
                )
            if not has_announced:
                has_announced = True
                left_s = deadline_s - time.monotonic()
                _log.warning("A node is missing. Waiting up to %.0f s for a replacement.", left_s)
            time.sleep(POLL_S)
            if ray_nodes.is_ray_gone():
                raise ConnectionFailed("Ray has stopped answering")
        self._floor.note_nodes(self._nodes)

    def placements(self, configs: Sequence[RunConfig]) -> list[PlacementConfig]:
        """Return the placement of each run. Raise RunFailed if a duet lacks nodes."""
        first, *partners = configs
        demand = _demand_of(configs)
        fit_min = self._floor.fit_min(first, demand)
        placement = placement_of(first)._replace(fit_min=fit_min, sweep=self._sweep)
        nodes = free_part(self._nodes, self._lease.busy_cpus)
        if demand.fit(nodes) >= max(fit_min, Fit.SHARED):
            placement = placement._replace(busy_cpus=self._lease.busy_cpus)
        else:  # The run waits for the busy CPUs, as on a cluster that cannot grow.
            nodes = self._nodes
        are_clients_apart = placement.fit_min is Fit.ALL_APART
        if are_clients_apart:  # Ray might give a host the only node that fits the clients.
            _, for_clients = demand.assign(nodes)
            hosts = [selector.excluding(for_clients) for selector in placement.host_selectors]
            placement = placement._replace(host_selectors=hosts)
        if not partners:
            return [placement]
        duet = apart(placement, first.replicas, len(configs), nodes)
        if not are_clients_apart:
            return duet
        taken = matching_nodes(nodes, *(host for run in duet for host in run.host_selectors))
        clients = placement.client_selector.excluding(taken)
        return [run._replace(client_selector=clients) for run in duet]

    def clients_apart(self, configs: Sequence[RunConfig]) -> float:
        """Return the column `clients_apart` of runs with these `placements`."""
        demand = _demand_of(configs)
        if demand.is_modelled:
            return math.nan
        return float(self._floor.fit_min(configs[0], demand) is Fit.ALL_APART)

    def retry_reason(self, configs: Sequence[RunConfig]) -> str:
        """Return what accident has befallen the nodes of failed runs; "" if a retry cannot help.

        Unmodelled hosts that already shared nodes would have even fewer nodes in the retry.
        """
        demand = _demand_of(configs)
        if not demand.is_modelled and demand.fit(self._nodes) < Fit.HOSTS_APART:
            return ""
        if _kills_node(configs[0]):
            return ""
        if self._nodes.keys() - ray_nodes.answering_nodes().keys():
            return "a Ray node was lost"
        return "another job took its CPUs" if self._lease.is_crowded_out(demand) else ""

    def advice(self, configs: Sequence[RunConfig]) -> str:
        """Return a clause for the error of runs that did not fit, or "" if there is none."""
        demand = _demand_of(configs)
        return self._label_advice(demand) if demand.fit(self._nodes) is Fit.NONE else ""

    def has_draining_node(self) -> bool:
        """Return whether a node has begun to drain since the last `prepare`."""
        return bool(self._nodes and self._nodes.keys() & cluster_status.draining_nodes())

    def release(self) -> None:
        """Let an autoscaled cluster shrink again."""
        self._lease.release()

    @cached_property
    def _lease(self) -> NodeLease:
        return NodeLease(self._sweep, launched_workers())

    def _acquire(self, configs: Sequence[RunConfig], fit_min: Fit) -> Fit:
        demand = _demand_of(configs)
        # A modelled host, too, needs a node of its own if that node is to be killed.
        wanted = demand._replace(is_modelled=False) if _kills_node(configs[0]) else demand
        self._nodes = self._lease.acquire(wanted, fit_min)
        return demand.fit(self._nodes)

    def _label_advice(self, demand: Demand) -> str:
        nodes = self._nodes
        labels_matter = any(matching_nodes(nodes, each) != nodes.keys() for each in demand.actors)
        return _LABELS_IGNORED if labels_matter and self._lease.ignores_labels else ""


def placement_of(config: RunConfig) -> PlacementConfig:
    """Return the nodes that a run asks for."""
    hosts = parse_for_hosts(config.host_labels)
    return PlacementConfig(config.placement, hosts, NodeSelector.parse(config.client_labels))


def _demand_of(configs: Sequence[RunConfig]) -> Demand:
    return placement_of(configs[0]).demand(configs[0], len(configs))


def _kills_node(config: RunConfig) -> bool:
    actions = (event.action for event in schedule.parse(config.faults))
    return any(action.verb == "kill" and action.targets[0].part == "node" for action in actions)
