"""The path of a request: the round trips and the syncs that it waits for, and how long each takes.

The numbers come from the declaration of the protocol. They have no margins, and no queues.
"""

from functools import cache
from itertools import combinations
from statistics import fmean
from typing import NamedTuple

from actors.protocols.clients import regions
from actors.protocols.config import WorkloadConfig
from actors.protocols.registry import LEADER
from actors.simulation.host_simulator import DISK_SYNC_MAX_S
from actors.systems.registry import find_protocol
from experiments.model.capacity import read_share

_READ_ONLY_SHARE = 0.99
"""If a larger share of the requests are reads, writes do not reach the 99th percentile."""


class Waits(NamedTuple):
    """Round trips and syncs that follow one another."""

    round_trips: int = 0
    syncs: int = 0

    def plus(self, other: Waits) -> Waits:
        """Return these waits followed by others."""
        return Waits(self.round_trips + other.round_trips, self.syncs + other.syncs)

    def seconds(self, round_trip_s: float, sync_s: float) -> float:
        """Return how long they take, given the time of one round trip and of one sync."""
        return self.round_trips * round_trip_s + self.syncs * sync_s


class RequestPath(NamedTuple):
    """The stages of a request, between its arrival at a host and the reply."""

    ordering: Waits
    """Until the log has decided its batch. Each round trip goes to a quorum."""
    relaying: Waits = Waits()
    """What relays add to the ordering."""
    dissemination: Waits = Waits()
    """Until its batch is stable, if the log orders only ids."""

    @property
    def in_log(self) -> Waits:
        """How long an instance is open."""
        return self.ordering.plus(self.relaying)

    @property
    def in_window(self) -> Waits:
        """How long a batch of requests occupies the window of the host that has made it."""
        return self.dissemination if self.dissemination.round_trips else self.in_log

    @property
    def in_hosts(self) -> Waits:
        """All stages."""
        return self.dissemination.plus(self.in_log)

    @property
    def total(self) -> Waits:
        """All stages, and the round trip between the client and its host."""
        return self.in_hosts.plus(Waits(round_trips=1))

    def least_in_hosts_s(self, config: WorkloadConfig, to_quorum_s: float) -> float:
        """Return a lower bound of the time in hosts, given the round trip to the nearest quorum.

        A disseminated batch may be on its way to the leader meanwhile, so it adds no distance.
        Relays add nothing, because their own votes decide if few hosts are up.
        """
        ordering_s = self.ordering.seconds(to_quorum_s, sync_s(config))
        return ordering_s + self.dissemination.seconds(local_round_trip_s(config), sync_s(config))


def request_path(config: WorkloadConfig) -> RequestPath:
    """Return the path of a request that the log orders."""
    protocol = find_protocol(config.protocol)
    syncs_before_log = protocol.syncs_of_a_request - protocol.syncs
    return RequestPath(
        ordering=Waits(protocol.round_trips, protocol.syncs),
        relaying=Waits(round_trips=1) if protocol.relays(config) else Waits(),
        dissemination=Waits(1, syncs_before_log) if protocol.orders_ids else Waits(),
    )


def slowest_path(config: WorkloadConfig) -> RequestPath:
    """Return the path of the requests at the 99th percentile. Raise InputError."""
    if not bypasses_log(config):
        return request_path(config)
    if config.reads_from == "leader":  # It has a lease.
        return RequestPath(ordering=Waits())
    return RequestPath(ordering=Waits(round_trips=1))  # A quorum says how far the log goes.


def bypasses_log(config: WorkloadConfig) -> bool:
    """Return whether even the slowest requests are reads that are not ordered in the log."""
    return config.reads_from != "log" and read_share(config) > _READ_ONLY_SHARE


def least_local_latency_s(config: WorkloadConfig) -> float:
    """Return a lower bound of the 99th percentile, without the distance between regions."""
    round_trip_s = local_round_trip_s(config)
    return round_trip_s + slowest_path(config).least_in_hosts_s(config, round_trip_s)


# --- Round trips ---


def local_round_trip_s(config: WorkloadConfig) -> float:
    """Return the shortest round trip: within a region, and without jitter."""
    return 2e-3 * config.network_delay_ms


def longest_round_trip_s(config: WorkloadConfig) -> float:
    """Return the mean round trip between the two regions that are farthest apart."""
    region_table = regions.parse(config.regions)
    region_pairs = combinations(range(len(region_table.names)), 2)
    farthest_ms = max((region_table.delay_ms(*pair) for pair in region_pairs), default=0.0)
    return _mean_round_trip_s(config, farthest_ms)


def leader_round_trips_s(config: WorkloadConfig) -> tuple[float, float]:
    """Return the mean round trips from the leader to its clients, and to its nearest quorum."""
    to_clients_ms, to_quorum_ms = _leader_distances_ms(config.regions, config.replicas)
    return _mean_round_trip_s(config, to_clients_ms), _mean_round_trip_s(config, to_quorum_ms)


def _mean_round_trip_s(config: WorkloadConfig, distance_ms: float) -> float:
    """Return the round trip between two regions, given the one-way delay of their distance."""
    return 2e-3 * (config.network_delay_ms + config.jitter_ms + distance_ms)


@cache
def _leader_distances_ms(regions_text: str, replicas: int) -> tuple[float, float]:
    region_table = regions.parse(regions_text)
    to_hosts = sorted(region_table.delay_ms(LEADER, host) for host in range(replicas))
    to_clients = (
        region_table.delay_ms(LEADER, region) for region in range(len(region_table.names))
    )
    return fmean(to_clients), to_hosts[replicas // 2]


# --- Syncs ---


def sync_s(config: WorkloadConfig) -> float:
    """Return the mean time of a sync that writes little; 0 if replicas keep no log on disk."""
    if config.crash_model != "full":
        return 0.0
    if config.models_disk:
        return config.disk_sync_ms / 1e3
    return DISK_SYNC_MAX_S / 2  # The simulator draws each time uniformly.


def saturated_sync_s(config: WorkloadConfig) -> float:
    """Return the time of a sync that writes `sync_bytes_max`."""
    if config.crash_model != "full":
        return 0.0
    return sync_s(config) + config.write_s(config.sync_bytes_max)
