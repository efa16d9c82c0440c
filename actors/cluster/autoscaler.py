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
"""How many reports of the autoscaler in a row must be *quiet*, that is, show no pending node.

A node that was just requested may be missing from two reports.
"""

QUIET_ROUNDS_AFTER_REQUEST = QUIET_ROUNDS + 2
"""Quiet reports that are needed after our own request, which the first two may not reflect yet."""

POLL_S = 0.5

BUNDLE = {"CPU": 0.01}
"""What is requested on each node: almost nothing, so that a busy node counts, too."""

_log = logging.getLogger(__name__)

_finished_waits: set[tuple[frozenset[str], tuple[NodeSelector, ...]]] = set()
"""What earlier waits ended with: the nodes of the cluster, and the hosts still without a node.

A command connects once for each suite, but should wait only once.
"""


def wait_for_nodes(hosts: Sequence[NodeSelector]) -> None:
    """Request one node for each selector in `hosts`, and wait until no node is pending.

    The cluster may still have fewer nodes afterwards. Without an autoscaler, return at once.
    """
    nodes = ray_nodes.usable_nodes()
    matched = _count_placeable_hosts(hosts, nodes)
    missing = tuple(hosts[matched:])
    if (frozenset(nodes), missing) in _finished_waits:
        return
    if cluster_status.autoscaler_report() is None:
        return
    with _request_nodes(hosts, matched):
        _wait_until_quiet(QUIET_ROUNDS_AFTER_REQUEST if missing else QUIET_ROUNDS)
    nodes = ray_nodes.usable_nodes()
    missing = tuple(hosts[_count_placeable_hosts(hosts, nodes) :])
    _finished_waits.add((frozenset(nodes), missing))


def _count_placeable_hosts(
    hosts: Sequence[NodeSelector], nodes: dict[str, ray_nodes.RayNode]
) -> int:
    """Return how many hosts, counted from the first, get a node of their own.

    The hosts choose in order, and each takes the first free node that matches its selector.
    """
    free = list(nodes.values())
    for count, selector in enumerate(hosts):
        node = next((node for node in free if selector.matches(node.labels)), None)
        if node is None:
            return count
        free.remove(node)
    return len(hosts)


@contextmanager
def _request_nodes(hosts: Sequence[NodeSelector], matched: int) -> Iterator[None]:
    """Show the autoscaler a demand for more than `matched` nodes, up to one for each host.

    The demand lasts for the `with` block. Only placement groups can ask for distinct nodes. The
    autoscaler may ignore a group that exceeds its `max_workers`, so there is a group of each size.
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
