"""Measures the links of the Ray nodes that a run will use, one direction of one link at a time.

A flow between two nodes shows only the slower of their links. So a node sends to several peers at
once to fill its uplink, and then they all send to it to fill its downlink.
"""

import ipaddress
import secrets
from collections.abc import Mapping, Sequence
from typing import Any, NamedTuple

import ray
from ray.exceptions import GetTimeoutError, RayError

from actors.cluster import link_probe, node_survey, ray_nodes
from actors.cluster.actor_group import failure_reason
from actors.cluster.actor_pool import ActorKind
from actors.cluster.errors import ClusterError
from actors.cluster.layout import Layout
from actors.cluster.link_probe import Endpoint, LinkProbe, Transfer
from actors.cluster.links import Link, Rate
from actors.cluster.round_trip import median_connect_s
from actors.notation.formatting import round_significant

PEERS_MAX = 3
"""More flows into one link would lose more packets, and measure it no better."""

BUSY_SHARE = 0.7
"""A probe that is busy for this share of a transfer may have limited it."""

PEERS_FULL_SHARE = 0.9
"""A rate that reaches this share of the peers' total rate may be theirs."""

SLOW_START_ROUND_TRIPS = 12
"""TCP needs about this many round trips to fill a fast link."""

_CALL_TIMEOUT_S = 4 * link_probe.TIMEOUT_S


class _ProbeActor(LinkProbe):
    """A probe at the address of its Ray node."""

    def __init__(self, number: int, secret: bytes) -> None:
        super().__init__(number, secret, ray.util.get_node_ip_address())

    def where(self) -> Endpoint:
        return self.endpoint

    def round_trip_s(self, peers: Sequence[Endpoint]) -> float:
        return median_connect_s(peers)


class _Measured(NamedTuple):
    up: Rate
    down: Rate
    round_trip_s: float


def measure_links(layout: Layout, ray_ports: Mapping[str, Endpoint], sweep: str = "") -> list[Link]:
    """Return the link at each address of a layout; none if no traffic crosses a network.

    `ray_ports` has the address and the port of Ray on each node, by id. Raise ClusterError.
    """
    if layout.nodes - ray_ports.keys():
        raise ClusterError("a Ray node was lost")
    address_of = {node: ray_ports[node][0] for node in (*layout.hosts, *layout.clients)}
    node_at = {address: node for node, address in address_of.items()}
    if len(node_at) < 2 or any(map(_is_loopback, node_at)):
        return []
    measured = _measure({node: ray_ports[node] for node in node_at.values()}, sweep)
    return [
        Link(
            address,
            tuple(host for host, node in enumerate(layout.hosts) if address_of[node] == address),
            address in map(address_of.get, layout.clients),
            *_rates(number, measured),
            round_significant(1e3 * measured[number].round_trip_s, 2),
        )
        for number, address in enumerate(node_at)
    ]


def _is_loopback(address: str) -> bool:
    try:
        return ipaddress.ip_address(address).is_loopback
    except ValueError:  # Ray also accepts a host name.
        return address == "localhost"


def _peers_of(number: int, count: int) -> list[int]:
    return [(number + step) % count for step in range(1, min(count, 1 + PEERS_MAX))]


def _measure(ray_ports: Mapping[str, Endpoint], sweep: str) -> list[_Measured]:
    """Start a probe on each node, and measure their links in turn."""
    secret, probe_class = secrets.token_bytes(32), ray.remote(_ProbeActor)
    probes = [
        ActorKind(probe_class, node, sweep, f"link_probe-{number}", 1).create(number, secret)
        for number, node in enumerate(ray_ports)
    ]
    of_ray = list(ray_ports.values())
    try:
        endpoints = ray.get([each.where.remote() for each in probes], timeout=node_survey.TIMEOUT_S)
        measured = []
        for number, probe in enumerate(probes):
            peers = _peers_of(number, len(probes))
            call = probe.round_trip_s.remote([of_ray[peer] for peer in peers])
            round_trip_s = ray.get(call, timeout=_CALL_TIMEOUT_S)
            up = _rate(probes, number, endpoints[number], is_uplink=True)
            down = _rate(probes, number, endpoints[number], is_uplink=False)
            measured.append(_Measured(up, down, round_trip_s))
    except GetTimeoutError as error:
        raise ClusterError("a node did not answer in time") from error
    except RayError as error:
        raise ClusterError(str(getattr(error, "cause", "") or failure_reason(error))) from error
    finally:
        if not ray_nodes.is_ray_gone():  # Otherwise calls would end this process.
            for probe in probes:
                ray.kill(probe)
    return measured


def _rate(
    probes: Sequence[Any],  # Ray types its handles as Any.
    number: int,
    endpoint: Endpoint,
    *,
    is_uplink: bool,
) -> Rate:
    """Return the rate of one direction of a probe's link."""
    peers = _peers_of(number, len(probes))
    calls = [probes[number].measure.remote(peers, is_uplink=is_uplink)]
    calls += [probes[peer].assist.remote(number, endpoint) for peer in peers]
    return rate_of(ray.get(calls, timeout=_CALL_TIMEOUT_S), endpoint[0])


def rate_of(transfers: Sequence[Transfer], address: str) -> Rate:
    """Return the rate that the first of a transfer's probes has measured. Raise ClusterError."""
    own, *_ = transfers
    # Two addresses of one machine talk over its loopback interface, and not over a link.
    has_bypassed_link = own.interface_mbit_s < own.socket_mbit_s / 10
    if not (mbit_s := own.socket_mbit_s if has_bypassed_link else own.interface_mbit_s):
        raise ClusterError(f"the link of {address} has carried no data")
    is_busy = any(each.busy_share >= BUSY_SHARE for each in transfers)
    return Rate(round_significant(mbit_s), is_busy or has_bypassed_link)


def _rates(number: int, measured: Sequence[_Measured]) -> tuple[Rate, Rate]:
    """Return a node's two rates, as lower bounds if its peers or their distance may limit them."""
    own, peers = measured[number], [measured[peer] for peer in _peers_of(number, len(measured))]
    is_distant = SLOW_START_ROUND_TRIPS * own.round_trip_s > link_probe.WARMUP_S

    def bounded(rate: Rate, of_peers: Sequence[Rate]) -> Rate:
        fills_peers = rate.mbit_s >= PEERS_FULL_SHARE * sum(each.mbit_s for each in of_peers)
        return Rate(rate.mbit_s, rate.is_lower_bound or fills_peers or is_distant)

    up = bounded(own.up, [peer.down for peer in peers])
    return up, bounded(own.down, [peer.up for peer in peers])
