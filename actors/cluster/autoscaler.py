"""Asks Ray's autoscaler for a node for each host, and waits for the nodes that it is starting.

`ray up` returns as soon as the head runs, and workers may join minutes later. Without waiting, the
first runs of a sweep would have fewer nodes than the others.
"""

import logging
import time
from collections.abc import Iterator, Sequence
from contextlib import contextmanager

from ray.util.placement_group import placement_group, remove_placement_group

from actors.cluster import cluster_status, ray_nodes
from actors.cluster.node_selector import NodeSelector
from actors.plugins.spelling import counted

PENDING_S_MAX = 600.0
"""How long to wait for nodes. A cloud takes minutes to start one and to install its packages."""

SILENCE_S_MAX = 60.0
"""After so long without a new report, the autoscaler is taken to have ended."""

QUIET_ROUNDS = 3
"""Reports in a row that must show no pending node. Two may lack a node that was just requested."""

QUIET_ROUNDS_AFTER_REQUEST = QUIET_ROUNDS + 2
"""Quiet reports after a request for nodes. The first two may not know of the request yet."""

POLL_S = 0.5

BUNDLE = {"CPU": 0.01}
"""What is requested on each node: almost nothing, so that a busy node counts, too."""

_log = logging.getLogger(__name__)

_settled: set[tuple[frozenset[str], tuple[NodeSelector, ...]]] = set()
"""What earlier waits ended with: the nodes of the cluster, and the hosts still without a node.

A command connects once for each suite, but should wait only once.
"""


def wait_for_nodes(hosts: Sequence[NodeSelector]) -> None:
    """Return once no more nodes are coming, after asking for one for each of these selectors.

    The cluster may have fewer then. Without an autoscaler, this returns at once.
    """
    nodes = ray_nodes.usable_nodes()
    matched = _count_with_own_node(hosts, nodes)
    missing = tuple(hosts[matched:])
    if (frozenset(nodes), missing) in _settled:
        return
    if cluster_status.autoscaler_report() is None:
        return
    with _requesting(hosts, matched):
        _wait_until_quiet(QUIET_ROUNDS_AFTER_REQUEST if missing else QUIET_ROUNDS)
    nodes = ray_nodes.usable_nodes()
    missing = tuple(hosts[_count_with_own_node(hosts, nodes) :])
    _settled.add((frozenset(nodes), missing))


def _count_with_own_node(hosts: Sequence[NodeSelector], nodes: dict[str, ray_nodes.RayNode]) -> int:
    """Return how many of the first hosts find a node each, if each takes the first that matches."""
    free = list(nodes.values())
    for count, selector in enumerate(hosts):
        node = next((node for node in free if selector.matches(node.labels)), None)
        if node is None:
            return count
        free.remove(node)
    return len(hosts)


@contextmanager
def _requesting(hosts: Sequence[NodeSelector], matched: int) -> Iterator[None]:
    """Show the autoscaler a demand for more than `matched` nodes, up to one for each host.

    Only placement groups can ask for distinct nodes. The autoscaler may ignore a group that exceeds
    its `max_workers`, so there is one of each size.
    """
    groups = []
    try:
        for size in range(matched + 1, len(hosts) + 1):
            labels = [selector.for_ray() for selector in hosts[:size]]
            bundles = [BUNDLE] * size
            groups.append(placement_group(bundles, "STRICT_SPREAD", bundle_label_selector=labels))
        yield
    finally:
        for group in groups:
            remove_placement_group(group)


def _wait_until_quiet(rounds: int) -> None:
    """Wait until so many reports in a row show no pending node, for a limited time."""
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
