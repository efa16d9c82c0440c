"""Gets the nodes for each run of a sweep: waits for missing ones, and for its turn on them."""

import logging
import math
import time
from collections import Counter
from collections.abc import Callable, Collection, Sequence
from functools import cached_property
from itertools import chain
from typing import NamedTuple

from actors.cluster import cluster_status, link_survey, node_survey, ray_nodes
from actors.cluster.autoscaler import NodeLease
from actors.cluster.demand import (
    BusyCpus,
    Demand,
    Fit,
    Nodes,
    describe_shortage,
    free_part,
    matching_nodes,
)
from actors.cluster.inventory import Node
from actors.cluster.layout import Layout, are_clients_apart, lay_out, nodes_of
from actors.cluster.links import Link
from actors.cluster.node_locks import NodeLocks
from actors.cluster.node_selector import NodeSelector, parse_for_hosts
from actors.cluster.placement import PlacementConfig
from actors.faults import schedule
from actors.notation.formatting import counted, listed
from experiments.errors import ConnectionFailed, RunFailed
from experiments.metrics.run_result import RunResult
from experiments.runner import store_memory
from experiments.runner.events import Incident
from experiments.runner.on_ray.placement_floor import PlacementFloor
from experiments.runner.on_ray.ray_address import launched_workers
from experiments.suite.run_config import RunConfig
from experiments.testbed.testbed import is_on_own_test_bed

REPLACEMENT_S = 120.0
"""How long to wait for a replacement to join or to be launched. Ray notices a loss within 60 s."""

POLL_S = 1.0

_NEEDS = {
    Fit.SHARED: "room for {hosts} and their clients",
    Fit.HOSTS_APART: "a node for each of {hosts}",
    Fit.CLIENTS_CROWDED: "separate nodes for {hosts} and their clients",
    Fit.ALL_APART: "separate nodes for {hosts} and their clients",
}

_LABELS_IGNORED = (
    "; labelled worker groups need version 2 of Ray's autoscaler (RAY_enable_autoscaler_v2=1 on "
    "the head), but this cluster has version 1"
)

_log = logging.getLogger(__name__)


class _Choice(NamedTuple):
    """Where the runs of a demand take place."""

    demand: Demand
    layouts: Sequence[Layout]
    """One per run. There are none for modelled hosts, which Ray places, or if runs do not fit."""
    node_ids: Collection[str]
    """All nodes that the runs may use."""
    busy_cpus: BusyCpus
    """The CPUs that they avoid."""


class SweepNodes:
    """The nodes of a sweep on Ray. `configs` are always one run, or the runs of a duet.

    `on_wait` gets the names of the sweeps that this one waits for, and "" when the wait ends.
    """

    def __init__(
        self,
        floor: PlacementFloor,
        sweep: str = "",
        on_wait: Callable[[str], None] = lambda _: None,
    ) -> None:
        self._floor = floor
        self._sweep = sweep
        self._on_wait = on_wait
        self._locks = NodeLocks(sweep)
        self._choice: _Choice | None = None
        self._nodes: Nodes = {}
        """The nodes at the end of the last `prepare`."""

    def prepare(self, configs: Sequence[RunConfig], *, is_private: bool = False) -> None:
        """Choose the nodes of runs, and lock them until `release`. Raise ConnectionFailed.

        A private Ray cannot grow. Neither it nor a command's own test bed is locked, because no
        other sweep uses them, and locks take CPU time from the measurement.
        """
        is_shared = not (is_private or is_on_own_test_bed())
        taken: set[str] = set()  # It only grows, because Ray reports released CPUs late.
        while True:
            self._wait_for_nodes(configs, can_grow=not is_private)
            if is_shared:
                taken.update(self._locks.rivals(self._nodes))
            self._choice = choice = self._choose(configs, taken)
            if not is_shared or self._locks.try_take(choice.node_ids):
                break
            self._wait_for_rivals(choice.node_ids)
        for config, layout in zip(configs, choice.layouts, strict=False):
            self._floor.note_layout(config, layout)
            self._lease.hold(layout.nodes)

    def check_memory(self, configs: Sequence[RunConfig]) -> None:
        """Raise InputError if a run's stores cannot fit on the nodes that `prepare` chose."""
        if not any(map(store_memory.needed_bytes, configs)):
            return
        choice, memory_bytes = self._choice_for(configs), ray_nodes.memory_bytes()
        for config, layout in zip(configs, choice.layouts, strict=False):
            for node, hosts in Counter(layout.hosts).items():
                place = f"the Ray node {self._nodes[node].address}"
                store_memory.check_fits(config, hosts, memory_bytes.get(node, math.inf), place)
        if not choice.layouts:
            for_hosts = matching_nodes(self._nodes, *choice.demand.hosts) & memory_bytes.keys()
            store_memory.check_fits_on_any(configs[0], [memory_bytes[node] for node in for_hosts])

    def placements(self, configs: Sequence[RunConfig]) -> list[PlacementConfig]:
        """Return the placement of each run. Raise RunFailed if a duet does not fit."""
        choice = self._choice_for(configs)
        placement = placement_of(configs[0])._replace(sweep=self._sweep)
        if choice.layouts:
            return [placement._replace(layout=layout) for layout in choice.layouts]
        if len(configs) > 1:
            lacks_cpus = describe_shortage(choice.demand.actors, self._nodes, "CPUs")
            has_nodes = not describe_shortage(choice.demand.hosts, self._nodes, "nodes")
            nodes = f"{len(choice.demand.hosts)} Ray nodes for hosts"
            raise RunFailed(f"pairing = duet needs {(has_nodes and lacks_cpus) or nodes}")
        fit_min = self._floor.fit_min(configs[0], choice.demand)
        return [placement._replace(fit_min=fit_min, busy_cpus=choice.busy_cpus)]

    def with_layouts(
        self, configs: Sequence[RunConfig], results: Sequence[RunResult]
    ) -> list[RunResult]:
        """Return the results of runs, with their columns `layout` and `clients_apart`."""
        if configs[0].is_modelled:
            return list(results)
        if not (layouts := self._choice_for(configs).layouts):
            return [result._replace(clients_apart=0.0) for result in results]
        clients_apart = float(are_clients_apart(layouts))
        return [
            result._replace(layout=str(layout), clients_apart=clients_apart)
            for result, layout in zip(results, layouts, strict=True)
        ]

    def accident(self, configs: Sequence[RunConfig]) -> Incident | None:
        """Return what has befallen the nodes of failed runs, unless their own faults did it.

        Unmodelled hosts that already shared nodes get no replacement, so their loss is final.
        """
        demand = _demand_of(configs)
        is_final = not demand.is_modelled and demand.fit(self._nodes) < Fit.HOSTS_APART
        if is_final or _killed_nodes(configs[0]):
            return None
        if self._nodes.keys() - ray_nodes.answering_nodes().keys():
            return Incident.LOST_NODE
        return Incident.LOST_CPUS if self._lease.is_crowded_out(demand) else None

    def advice(self, configs: Sequence[RunConfig]) -> str:
        """Return a clause for the error of runs that did not fit, or "" if there is none."""
        demand = _demand_of(configs)
        return self._label_advice(demand) if demand.fit(self._nodes) is Fit.NONE else ""

    def has_draining_node(self) -> bool:
        """Return whether a node has begun to drain since the last `prepare`."""
        return bool(self._nodes and self._nodes.keys() & cluster_status.draining_nodes())

    def survey(self, config: RunConfig) -> list[Node]:
        """Describe the nodes that `prepare` chose, and any that further client actors would get.

        Return none if the run does not fit. Raise ClusterError.
        """
        choice = self._choice_for([config])
        if not choice.layouts:
            return []
        (layout,) = choice.layouts
        free = free_part(self._nodes, choice.busy_cpus)
        for_clients = {*layout.clients} | matching_nodes(free, choice.demand.clients) - layout.nodes
        used = {name: free[name] for name in sorted(layout.nodes | for_clients)}
        return [
            node._replace(takes_hosts=name in layout.hosts, takes_clients=name in for_clients)
            for name, node in node_survey.describe(used).items()
        ]

    def measure_links(self, config: RunConfig) -> list[Link]:
        """Measure the links of the nodes that `prepare` has locked. Raise ClusterError."""
        choice = self._choice_for([config])
        if not choice.layouts:
            return []
        ray_ports = ray_nodes.ports([NodeSelector()])
        return link_survey.measure_links(choice.layouts[0], ray_ports, self._sweep)

    def release(self) -> None:
        """Let other sweeps use the nodes, and an autoscaled cluster shrink again."""
        self._locks.release()
        self._lease.release()

    @cached_property
    def _lease(self) -> NodeLease:
        return NodeLease(self._sweep, launched_workers())

    def _wait_for_nodes(self, configs: Sequence[RunConfig], *, can_grow: bool) -> None:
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
            _pause()
        self._floor.note_nodes(self._nodes)

    def _wait_for_rivals(self, node_ids: Collection[str]) -> None:
        """Wait, for any length of time, until the other sweeps on these nodes change."""
        rivals = set(self._locks.rivals(node_ids).values())
        if not rivals:  # They have just left, and Ray is still freeing the names.
            _pause()
            return
        names = listed(sorted(rivals))
        _log.warning("Waiting for %s to finish measuring on the same nodes.", names)
        try:
            self._on_wait(names)
            while set(self._locks.rivals(node_ids).values()) == rivals:
                _pause()
        finally:
            self._on_wait("")

    def _choice_for(self, configs: Sequence[RunConfig]) -> _Choice:
        """Return the choice of `prepare`. Outside a sweep, Ray places a run."""
        demand = _demand_of(configs)
        if self._choice is not None and self._choice.demand == demand:
            return self._choice
        return _Choice(demand, (), frozenset(), {})

    def _choose(self, configs: Sequence[RunConfig], taken: Collection[str]) -> _Choice:
        """Choose the nodes of runs, while other sweeps have the `taken` ones."""
        demand = _demand_of(configs)
        busy = self._cpus_to_avoid(configs, taken)
        nodes = free_part(self._nodes, busy)
        if demand.fit(nodes) is Fit.NONE:  # The run fails at once, so it needs no turn.
            return _Choice(demand, (), frozenset(), busy)
        if not demand.is_modelled:
            earlier = [self._floor.layouts(config) for config in configs]
            victims = [who for who in _killed_nodes(configs[0]) if isinstance(who, int)]
            if layouts := lay_out(demand, nodes, earlier, victims):
                return _Choice(demand, layouts, nodes_of(layouts, nodes), busy)
        return _Choice(demand, (), matching_nodes(nodes, *demand.actors), busy)

    def _cpus_to_avoid(self, configs: Sequence[RunConfig], taken: Collection[str]) -> BusyCpus:
        """Return what others use, unless runs must wait for it to keep their fit or their nodes."""
        demand, nodes = _demand_of(configs), self._nodes
        own = nodes_of(chain(*map(self._floor.layouts, configs)), nodes)
        of_sweeps = {name: nodes[name].cpus for name in nodes.keys() - own if name in taken}
        of_jobs = {name: cpus for name, cpus in self._lease.busy_cpus.items() if name not in taken}
        fit_min = max(self._floor.fit_min(configs[0], demand), Fit.SHARED)
        for busy in (of_jobs | of_sweeps, of_jobs):
            if demand.fit(free_part(nodes, busy)) >= fit_min:
                return busy
        return {}

    def _acquire(self, configs: Sequence[RunConfig], fit_min: Fit) -> Fit:
        demand = _demand_of(configs)
        # A modelled host, too, needs a node of its own if that node is to be killed.
        wanted = demand._replace(is_modelled=False) if _killed_nodes(configs[0]) else demand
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


def _killed_nodes(config: RunConfig) -> list[int | str]:
    """Return the hosts whose nodes a fault kills, each by its number or its role."""
    actions = (event.action for event in schedule.parse(config.faults))
    targets = (action.targets[0] for action in actions if action.verb == "kill")
    return [target.who for target in targets if target.part == "node"]


def _pause() -> None:
    """Sleep between two polls. Raise ConnectionFailed if Ray is gone."""
    time.sleep(POLL_S)
    if ray_nodes.is_ray_gone():
        raise ConnectionFailed("Ray has stopped answering")
