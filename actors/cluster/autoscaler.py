"""Asks Ray's autoscaler for the nodes of a `Demand`, waits for them, and holds them.

The cluster may be shared. Only free CPUs count towards a demand, and a demand that is met waits for
no other job's nodes. It does wait for the workers of `ray up`, which returns as soon as the head
runs. Otherwise the first runs of a sweep would have fewer nodes than the others.

Requests and holds are placement groups. Unlike `request_resources`, they can ask for distinct
nodes, leave other jobs' requests alone, and end with the driver even if it is killed.
"""

import logging
import math
import time
from collections.abc import Collection, Iterable, Iterator
from contextlib import closing, suppress
from typing import NamedTuple

from ray.util.placement_group import PlacementGroup, placement_group, remove_placement_group

from actors.cluster import cluster_status, node_survey, ray_nodes
from actors.cluster.cluster_status import AutoscalerReport
from actors.cluster.demand import BusyCpus, Demand, Fit, Nodes, Request, free_part
from actors.cluster.errors import ClusterError
from actors.cluster.ray_names import ray_name
from actors.notation.formatting import counted

PENDING_S_MAX = 600.0
"""How long to wait for nodes. A cloud takes minutes to start one and to install its packages."""

SILENCE_S_MAX = 60.0
"""The autoscaler counts as dead after this long without a new report."""

QUIET_ROUNDS = 5
"""A request counts as refused after this many reports in a row that show no pending node.

Two reports may not reflect the request yet, and a node that was just ordered may miss two more.
"""

RELEASE_S = 2.0
"""How long Ray may still report the CPUs of our last run as busy."""

POLL_S = 0.5

BUNDLE = {"CPU": 0.0001}
"""What is requested on each node: Ray's smallest share, so that requests can overlap."""

HOLD_BUNDLE = {"memory": 1.0}
"""Keeps a node from counting as idle. A CPU share would crowd a host out of a 1-CPU node."""

BACKOFF_FACTOR = 10
"""A refused request is retried after this multiple of its wait, which bounds the overhead."""

_log = logging.getLogger(__name__)


class _Refusal(NamedTuple):
    retry_at_s: float
    is_repeated: bool


class NodeLease:
    """The nodes that a sweep has acquired. The autoscaler keeps them until `release`.

    `workers_min` is how many workers the cluster starts without being asked.
    """

    has_awaited_workers = False
    """Whether any lease has. A command connects once per suite, but waits for them once."""

    def __init__(self, sweep: str = "", workers_min: int = 0) -> None:
        self.busy_cpus: BusyCpus = {}
        """What other jobs used when the nodes were last seen."""
        self.ignores_labels = False
        """Whether the autoscaler chooses worker groups without regard to their labels."""
        self._sweep = sweep
        self._workers_min = workers_min
        self._has_autoscaler = False
        self._was_met = False
        self._holds: dict[str, PlacementGroup] = {}
        self._refusals: dict[Request, _Refusal] = {}

    def acquire(self, demand: Demand, fit_min: Fit = Fit.NONE) -> Nodes:
        """Request and hold the nodes of a demand. Return all nodes once it is met or refused.

        The cluster may still be too small. Refused requests back off, unless the fit is below
        `fit_min`. Without an autoscaler, only look at the nodes.
        """
        if (report := cluster_status.autoscaler_report()) is None:
            nodes = _nodes_for(demand)
            # With one node, a run cannot avoid busy CPUs.
            self.busy_cpus = self._busy_after_release(nodes) if len(nodes) > 1 else {}
            return nodes
        self._has_autoscaler = True
        self.ignores_labels = report.version == 1
        nodes = self._hold_after_release(demand)
        paused: set[Request] = set()
        if demand.fit(nodes) >= fit_min:
            paused = self._backing_off(demand.fit(free_part(nodes, self.busy_cpus)))
        if self._unmet(demand, nodes) - paused or self._lacks_workers():
            nodes = self._wait(demand, nodes, paused)
        NodeLease.has_awaited_workers = True
        self._was_met = not self._unmet(demand, nodes)
        return nodes

    def hold(self, node_ids: Iterable[str]) -> None:
        """Keep the autoscaler, if there is one, from removing these nodes."""
        if not self._has_autoscaler:
            return
        for name in set(node_ids) - self._holds.keys():
            self._holds[name] = placement_group(
                [HOLD_BUNDLE],
                name=ray_name(self._sweep, "hold"),
                bundle_label_selector=[{"ray.io/node-id": name}],
            )

    def is_crowded_out(self, demand: Demand) -> bool:
        """Return whether the last `acquire` met a demand that is no longer met."""
        return self._was_met and bool(self._unmet(demand, self._hold_after_release(demand)))

    def release(self) -> None:
        """Let the autoscaler remove the nodes once they are idle."""
        holds, self._holds = self._holds, {}
        _remove(list(holds.values()))

    def _wait(self, demand: Demand, nodes: Nodes, paused: set[Request]) -> Nodes:
        """Request what a demand lacks, which changes as nodes join, until it is met or refused."""
        is_busy = self._unmet(demand, nodes) != demand.unmet_requests(nodes, {})
        cause = ", because other jobs use the CPUs" if is_busy else ""
        _log.warning("Waiting for nodes from Ray's autoscaler%s.", cause)
        began_s = time.monotonic()
        asked: set[Request] = set()
        quiet_rounds = 0
        with closing(_ShownRequests(self._sweep)) as shown:
            for report in _reports():
                nodes = self._hold(demand, shown.cpus_per_node)
                requests = self._unmet(demand, nodes) - paused
                is_quiet = not report.pending_nodes and requests <= asked
                quiet_rounds = quiet_rounds + 1 if is_quiet else 0
                if not (requests or self._lacks_workers()) or quiet_rounds == QUIET_ROUNDS:
                    break
                asked |= requests
                shown.update(requests, nodes.keys() - free_part(nodes, self.busy_cpus).keys())
        retry_at_s = began_s + BACKOFF_FACTOR * (time.monotonic() - began_s)
        for request in self._unmet(demand, nodes) - paused:
            self._refusals[request] = _Refusal(retry_at_s, request in self._refusals)
        return nodes

    def _hold_after_release(self, demand: Demand) -> Nodes:
        self._busy_after_release(_nodes_for(demand))
        return self._hold(demand)

    def _busy_after_release(self, nodes: Nodes) -> BusyCpus:
        """Return the busy CPUs, once it is clear that new ones are not those of our last run."""
        deadline_s = time.monotonic() + RELEASE_S
        while True:
            busy = _busy_cpus(nodes)
            has_grown = any(cpus > self.busy_cpus.get(name, 0) for name, cpus in busy.items())
            if not has_grown or time.monotonic() >= deadline_s:
                return busy
            time.sleep(POLL_S)

    def _hold(self, demand: Demand, own_cpus: float = 0.0) -> Nodes:
        """Add a demand's nodes to the held ones, let draining nodes go, and return all nodes."""
        nodes = _nodes_for(demand)
        self.busy_cpus = _busy_cpus(nodes, own_cpus)
        _remove([self._holds.pop(name) for name in self._holds.keys() - nodes.keys()])
        held_first = {name: nodes[name] for name in self._holds} | nodes
        for_hosts, for_clients = demand.assign(free_part(held_first, self.busy_cpus))
        self.hold(for_hosts | for_clients)
        return nodes

    def _unmet(self, demand: Demand, nodes: Nodes) -> set[Request]:
        return demand.unmet_requests(nodes, self.busy_cpus)

    def _lacks_workers(self) -> bool:
        is_due = self._workers_min > 0 and not NodeLease.has_awaited_workers
        return is_due and ray_nodes.worker_count() < self._workers_min

    def _backing_off(self, fit: Fit) -> set[Request]:
        """Return the requests not to retry yet. A run that would fail gets a second try."""
        return {
            request
            for request, refusal in self._refusals.items()
            if time.monotonic() < refusal.retry_at_s and (fit > Fit.NONE or refusal.is_repeated)
        }


class _ShownRequests:
    """The requests that the autoscaler sees, until `close`."""

    def __init__(self, sweep: str) -> None:
        self._sweep = sweep
        self._groups: dict[Request, PlacementGroup] = {}

    @property
    def cpus_per_node(self) -> float:
        """The most CPU that they can have reserved on a node."""
        return len(self._groups) * BUNDLE["CPU"]

    def update(self, requests: Iterable[Request], busy_nodes: Collection[str]) -> None:
        """Show exactly these requests. The busy nodes must not satisfy them."""
        busy = sorted(busy_nodes)
        wanted = {tuple(selector.excluding(busy) for selector in request) for request in requests}
        _remove([self._groups.pop(request) for request in self._groups.keys() - wanted])
        for request in wanted - self._groups.keys():
            self._groups[request] = placement_group(
                [BUNDLE] * len(request),
                "STRICT_SPREAD",
                name=ray_name(self._sweep, "request"),
                bundle_label_selector=[selector.for_ray() for selector in request],
            )

    def close(self) -> None:
        """Withdraw all requests."""
        self.update((), ())


def _nodes_for(demand: Demand) -> Nodes:
    """Return the answering nodes in a stable order, with their cores if the run is pinned."""
    nodes = dict(sorted(ray_nodes.answering_nodes().items()))
    if demand.is_pinned and len(nodes) > 1:
        with suppress(ClusterError):  # The run reports a node that does not answer.
            described = node_survey.describe(nodes)
            return {
                name: node._replace(cores=math.ceil(described[name].cores))
                for name, node in nodes.items()
            }
    return nodes


def _busy_cpus(nodes: Nodes, own_cpus: float = 0.0) -> BusyCpus:
    """Return the CPUs of which others use any part. We use up to `own_cpus` on each node."""
    free = cluster_status.free_cpus()
    busy = {
        name: nodes[name].cpus - math.floor(round(free[name] + own_cpus, 6))
        for name in nodes.keys() & free.keys()
    }
    return {name: cpus for name, cpus in busy.items() if cpus > 0}


def _remove(groups: list[PlacementGroup]) -> None:
    if groups and not ray_nodes.is_ray_gone():  # Otherwise calls would end this process.
        for group in groups:
            remove_placement_group(group)


def _reports() -> Iterator[AutoscalerReport]:
    """Yield each new report of the autoscaler, for a limited time, and tell the user about them."""
    began_s = reported_s = time.monotonic()
    latest_round = None
    has_announced = False
    while report := cluster_status.autoscaler_report():
        now_s = time.monotonic()
        pending = counted(report.pending_nodes, "node")
        if now_s - began_s > PENDING_S_MAX:
            _log.warning("Continuing without %s that did not join. See `ray status`.", pending)
            return
        if report.round_id not in (None, latest_round):
            latest_round, reported_s = report.round_id, now_s
            yield report
        elif now_s - reported_s > SILENCE_S_MAX:
            _log.warning("Continuing without the autoscaler, which is silent. See `ray status`.")
            return
        if report.pending_nodes and not has_announced:
            has_announced = True
            _log.warning("Waiting for %s that Ray is starting.", pending)
        time.sleep(POLL_S)
