"""Computes the throughput that surveyed links allow: their rates, over the bytes per request."""

import math
from collections.abc import Sequence
from contextlib import suppress

import numpy as np

from actors.cluster.links import Link
from actors.protocols.config import WorkloadConfig
from experiments.errors import InputError
from experiments.model.capacity import UsageByHost, usage_per_host
from experiments.schema.bottleneck import Place


def link_capacity_rps(config: WorkloadConfig, links: Sequence[Link]) -> float:
    """Return the throughput at which the first link is full; inf if that is not known.

    Host 0 leads. Messages between the actors of one node count as if they crossed its link, and a
    rate that is only a lower bound counts as it is.
    """
    with suppress(InputError):  # A user's code has failed, which its run will report.
        if links and len(of_hosts := _bytes_by_host(config, between_hosts=True)):
            # The clients send what the hosts receive from them, and the other way round.
            of_clients = _bytes_by_host(config, between_hosts=False).sum(axis=0)[::-1]
            client_links = sum(link.has_clients for link in links)
            return min(
                _capacity_rps(link, of_hosts, of_clients / max(1, client_links)) for link in links
            )
    return math.inf


def _bytes_by_host(config: WorkloadConfig, *, between_hosts: bool) -> UsageByHost:
    """Return the bytes out and in per request, with a row for each host; none if unknown."""
    usage = usage_per_host(config, between_hosts=between_hosts)
    if Place.LEADER not in usage:
        return np.empty((0, 2))
    places = [Place.LEADER, *[Place.FOLLOWER] * (config.replicas - 1)]
    return np.array([(usage[place].bytes_out, usage[place].bytes_in) for place in places])


def _capacity_rps(link: Link, of_hosts: UsageByHost, of_clients: UsageByHost) -> float:
    hosts = [host for host in link.hosts if host < len(of_hosts)]
    used_bytes = of_hosts[hosts].sum(axis=0) + link.has_clients * of_clients
    pairs = zip((link.up, link.down), used_bytes.tolist(), strict=True)
    return min((rate.mbit_s * 1e6 / 8 / used for rate, used in pairs if used), default=math.inf)
