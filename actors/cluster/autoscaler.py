"""Asks Ray's autoscaler for the nodes of a `Demand`, waits for them, and holds them.

`ray up` returns as soon as the head runs, and workers may join minutes later. Without waiting, the
first runs of a sweep would have fewer nodes than the others.

Requests and holds are placement groups. Unlike `request_resources`, they can ask for distinct
nodes, leave other jobs' requests alone, and end with the driver even if it is killed.
"""

import logging
import math
import time
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager, suppress
from functools import partial
from typing import NamedTuple

from ray.util.placement_group import PlacementGroup, placement_group, remove_placement_group

from actors.cluster import cluster_status, node_survey, ray_nodes
from actors.cluster.demand import Demand, Fit, Nodes, distinct_nodes
from actors.cluster.errors import ClusterError
from actors.cluster.node_selector import NodeSelector
from actors.cluster.ray_names import ray_name
from actors.notation.formatting import counted

PENDING_S_MAX = 600.0
"""How long to wait for nodes. A cloud takes minutes to start one and to install its packages."""

SILENCE_S_MAX = 60.0
"""The autoscaler counts as dead after this long without a new report."""

QUIET_ROUNDS = 3
"""How many reports of the autoscaler in a row must be *quiet*, that is, show no pending node.

A node that was just requested may be missing from two reports.
"""

QUIET_ROUNDS_AFTER_REQUEST = QUIET_ROUNDS + 2
"""Quiet reports that are needed after our own request, which the first two may not reflect yet."""

POLL_S = 0.5

BUNDLE = {"CPU": 0.01}
"""What is requested on each node: almost nothing, so that a busy node counts, too."""

HOLD_BUNDLE = {"memory": 1.0}
"""Keeps a node from counting as idle. A CPU share would crowd a host out of a 1-CPU node."""

BACKOFF_FACTOR = 10
"""A refused request is retried after this multiple of its wait, which bounds the overhead."""

Request = tuple[NodeSelector, ...]
"""A distinct node for each selector."""

_log = logging.getLogger(__name__)

_settled_nodes: set[str] = set()
"""The nodes that earlier waits ended with. A command connects once per suite, but waits once."""


class _Refusal(NamedTuple):
    retry_at_s: float
    is_repeated: bool


class NodeLease:
    """The nodes that a sweep has acquired. The autoscaler keeps them until `release`."""

    def __init__(self, sweep: str = "") -> None:
        self._sweep = sweep
        self._holds: dict[str, PlacementGroup] = {}
        self._refusals: dict[Request, _Refusal] = {}

    def acquire(self, demand: Demand, fit_min: Fit = Fit.NONE) -> Nodes:
        """Request and hold the nodes of a demand. Return all nodes once none is pending.

        The cluster may still be too small. Refused requests back off, unless the fit is below
        `fit_min`. Without an autoscaler, return at once.
        """
        if cluster_status.autoscaler_report() is None:
            return _nodes_for(demand)
        nodes = self._hold(demand)
        fit = demand.fit(nodes)
        asked = self._backing_off(fit) if fit >= fit_min else set()
        # The size of a client node is known only once it has joined, so this may take more rounds.
        while not asked.issuperset(requests := _unmet_requests(demand, nodes)):
            asked.update(requests)
            began_s = time.monotonic()
            with _pending(requests, self._sweep):
                nodes = self._wait(demand, QUIET_ROUNDS_AFTER_REQUEST)
            retry_at_s = began_s + BACKOFF_FACTOR * (time.monotonic() - began_s)
            for request in set(requests) & set(_unmet_requests(demand, nodes)):
                self._refusals[request] = _Refusal(retry_at_s, request in self._refusals)
        return nodes if _settled_nodes.issuperset(nodes) else self._wait(demand, QUIET_ROUNDS)

    def release(self) -> None:
        """Let the autoscaler remove the nodes once they are idle."""
        holds, self._holds = self._holds, {}
        _remove(list(holds.values()))

    def _wait(self, demand: Demand, rounds: int) -> Nodes:
        _wait_until_quiet(rounds, on_report=partial(self._hold, demand))
        nodes = self._hold(demand)
        _settled_nodes.update(nodes)
        return nodes

    def _hold(self, demand: Demand) -> Nodes:
        """Add a demand's nodes to the held ones, let draining nodes go, and return all nodes."""
        nodes = _nodes_for(demand)
        _remove([self._holds.pop(name) for name in self._holds.keys() - nodes.keys()])
        held_first = {name: nodes[name] for name in self._holds} | nodes
        for_hosts, for_clients = demand.assign(held_first)
        for name in (for_hosts | for_clients).keys() - self._holds.keys():
            on_node = [{"ray.io/node-id": name}]
            self._holds[name] = placement_group(
                [HOLD_BUNDLE], name=ray_name(self._sweep, "hold"), bundle_label_selector=on_node
            )
        return nodes

    def _backing_off(self, fit: Fit) -> set[Request]:
        """Return the requests not to retry yet. A run that would fail gets a second try."""
        return {
            request
            for request, refusal in self._refusals.items()
            if time.monotonic() < refusal.retry_at_s and (fit > Fit.NONE or refusal.is_repeated)
        }


def _unmet_requests(demand: Demand, nodes: Nodes) -> list[Request]:
    """Return the requests for a demand that these nodes do not satisfy, the largest first.

    The autoscaler ignores a request that exceeds a `max_workers`, so there is one of each size.
    The first client node comes early, because no run can start without it.
    """
    hosts = demand.hosts
    clients = (demand.clients,) * demand.client_node_count(nodes)
    everyone = hosts[:1] + clients[:1] + hosts[1:] + clients[1:]
    requests = [whole[:size] for whole in (everyone, clients) for size in range(len(whole), 0, -1)]
    return [request for request in requests if len(distinct_nodes(request, nodes)) < len(request)]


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


@contextmanager
def _pending(requests: Iterable[Request], sweep: str) -> Iterator[None]:
    """Show requests to the autoscaler during a `with` block."""
    groups = []
    try:
        for request in requests:
            labels = [selector.for_ray() for selector in request]
            bundles = [BUNDLE] * len(request)
            groups.append(
                placement_group(
                    bundles,
                    "STRICT_SPREAD",
                    name=ray_name(sweep, "request"),
                    bundle_label_selector=labels,
                )
            )
        yield
    finally:
        _remove(groups)


def _remove(groups: list[PlacementGroup]) -> None:
    if groups and not ray_nodes.is_ray_gone():  # Otherwise calls would end this process.
        for group in groups:
            remove_placement_group(group)


def _wait_until_quiet(rounds: int, on_report: Callable[[], object]) -> None:
    """Wait until `rounds` reports in a row show no pending node, for a limited time."""
    began_s = reported_s = time.monotonic()
    latest_round = None
    quiet_rounds = 0
    has_announced = False
    while report := cluster_status.autoscaler_report():
        now_s = time.monotonic()
        if report.round_id not in (None, latest_round):
            latest_round = report.round_id
            reported_s = now_s
            quiet_rounds = 0 if report.pending_nodes else quiet_rounds + 1
            on_report()
        if quiet_rounds >= rounds or now_s - reported_s > SILENCE_S_MAX:
            return
        pending = counted(report.pending_nodes, "node")
        if now_s - began_s > PENDING_S_MAX:
            _log.warning("Continuing without %s that did not join. See `ray status`.", pending)
            return
        if report.pending_nodes and not has_announced:
            has_announced = True
            _log.warning("Waiting for %s that Ray is starting.", pending)
        time.sleep(POLL_S)
