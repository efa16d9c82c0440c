"""Where a design's hosts are, which of them are down, and the minimum latency of a request.

All of this is arithmetic on round trips. It chooses the leader's region, the hosts to keep, and the
crashes that hurt most, so that only these have to be simulated. Every region has clients. Without
regions, all hosts and clients are in a single one.
"""

from collections.abc import Callable, Iterable, Iterator
from enum import Enum, auto
from itertools import combinations, islice
from statistics import fmean
from typing import NamedTuple, Self

from msgspec.structs import replace

from actors.notation.spelling import format_number
from actors.protocols.clients import regions
from experiments.extras.advice.question import Settings
from experiments.runner.planning.path import RequestPath, slowest_path
from experiments.suite.run_config import RunConfig

_CRASH_SETS_MAX = 500
"""The most sets of crashed hosts that are compared. Only very large clusters have more."""


class Route(Enum):
    """The host that a design's slowest requests go to first."""

    LEADER = auto()
    """Host 0."""
    NEAREST_HOST = auto()
    """The host that is nearest to the client."""
    EVERY_LEADER = auto()
    """Any host, such as the leader of the group that has the key."""


class HostLayout(NamedTuple):
    """The hosts of a design. If it has a single leader, that is host 0."""

    config: RunConfig
    """The settings with the user's table of regions."""
    path: RequestPath
    route: Route
    hosts: tuple[int, ...]
    """The region of each host, as its position in the table."""
    down: tuple[int, ...] = ()

    @classmethod
    def of(cls, config: RunConfig, route: Route) -> Self:
        """Return the hosts as the user has placed them."""
        region_count = len(regions.parse(config.regions).names)
        hosts = tuple(host % region_count for host in range(config.replicas))
        return cls(config, slowest_path(config), route, hosts)

    @property
    def region_names(self) -> list[str]:
        """The region of each host; empty without regions."""
        return [self._table.name(region) for region in self.hosts] if self.config.regions else []

    @property
    def mean_ms(self) -> float:
        """A lower bound of the mean latency."""
        return fmean(self._latencies_ms())

    @property
    def slowest_ms(self) -> float:
        """A lower bound of the 99th percentile: the latency in the region that waits longest."""
        return max(self._latencies_ms())

    @property
    def via_leader(self) -> HostLayout:
        """The layout of the requests that depend on host 0, even if clients use other hosts."""
        return self._replace(route=Route.LEADER)

    @property
    def settings(self) -> Settings:
        """The settings that give a run these hosts, where they differ from the user's."""
        settings: Settings = {}
        if len(self.hosts) != self.config.replicas:
            settings["replicas"] = len(self.hosts)
        if self.down:
            settings["hosts_down"] = " ".join(map(str, self.down))
        as_given = HostLayout.of(replace(self.config, replicas=len(self.hosts)), self.route)
        if self.hosts != as_given.hosts:
            settings["regions"] = self._reordered_table()
        return settings

    def with_each_leader(self) -> list[HostLayout]:
        """Return a layout for each region that could lead, host 0's region first."""
        return [self._led_by(host) for host in self._one_per_region(self._live_hosts)]

    def with_fewer_hosts(self, count: int) -> Iterator[HostLayout]:
        """Yield the ways to keep `count` hosts, in as many regions as possible."""
        spread_hosts = self.hosts[: max(count, len(self._table.names))]
        for kept in combinations(spread_hosts, count):
            yield self._replace(hosts=kept)

    def with_worst_crashes(
        self, crashes: int, recover: Callable[[HostLayout], HostLayout]
    ) -> HostLayout:
        """Return the layout after the crashes that raise the latency most.

        `recover` maps a layout with crashed hosts to the layout after the election. Among equally
        bad crashes, the last hosts are chosen.
        """
        crash_sets = combinations(reversed(range(len(self.hosts))), crashes)
        layouts = {}
        for down in islice(crash_sets, _CRASH_SETS_MAX if self.config.regions else 1):
            # For followers, only the region matters.
            effect = 0 in down, *sorted(self.hosts[host] for host in down)
            if effect not in layouts:
                layouts[effect] = recover(self._replace(down=tuple(sorted(down))))
        return max(layouts.values(), key=lambda layout: layout.slowest_ms)

    @property
    def _table(self) -> regions.Regions:
        return regions.parse(self.config.regions)

    @property
    def _live_hosts(self) -> list[int]:
        return [host for host in range(len(self.hosts)) if host not in self.down]

    def _one_per_region(self, hosts: Iterable[int]) -> list[int]:
        """Return the first of some hosts in each region."""
        first_by_region: dict[int, int] = {}
        for host in hosts:
            first_by_region.setdefault(self.hosts[host], host)
        return list(first_by_region.values())

    def _led_by(self, leader: int) -> HostLayout:
        """Renumber the hosts so that `leader` is host 0, and the first ones differ in region."""
        hosts = [leader, *(host for host in range(len(self.hosts)) if host != leader)]
        first_in_region = self._one_per_region(hosts)
        hosts.sort(key=lambda host: host not in first_in_region)
        return self._replace(
            hosts=tuple(self.hosts[host] for host in hosts),
            down=tuple(sorted(hosts.index(host) for host in self.down)),
        )

    def _latencies_ms(self) -> list[float]:
        """Return the minimum client latency in each region."""
        clients = range(min(len(self._table.names), self.config.client_actors))
        entries = [0] if self.route is Route.LEADER else self._one_per_region(self._live_hosts)
        ordering_ms = {host: self._ordering_ms(host) for host in entries}
        latencies_ms = []
        for client in clients:
            to_host_ms = {host: self._round_trip_ms(client, self.hosts[host]) for host in entries}
            used_hosts = entries
            if self.route is Route.NEAREST_HOST:
                used_hosts = [min(to_host_ms, key=to_host_ms.__getitem__)]
            latencies_ms.append(max(to_host_ms[host] + ordering_ms[host] for host in used_hosts))
        return latencies_ms

    def _ordering_ms(self, host: int) -> float:
        """Return the time from the arrival of a request at a host until that host can reply."""
        peers = [self.hosts[peer] for peer in self._live_hosts if peer != host]
        round_trips_ms = sorted(self._round_trip_ms(self.hosts[host], peer) for peer in peers)
        peers_in_quorum = (self.config.group_replicas or len(self.hosts)) // 2
        to_quorum_s = round_trips_ms[peers_in_quorum - 1] / 1e3
        return 1e3 * self.path.least_in_hosts_s(self.config, to_quorum_s)

    def _round_trip_ms(self, region: int, other: int) -> float:
        return 2 * (self._table.delay_ms(region, other) + self.config.network_delay_ms)

    def _reordered_table(self) -> str:
        """Return a table of the same regions in which host i is in region i.

        A region with several hosts is listed again for each further one. The clients are in the
        first entries, which name each region once.
        """
        table = self._table
        without_hosts = [region for region in range(len(table.names)) if region not in self.hosts]
        order = [*self.hosts, *without_hosts]
        names = [
            table.name(region) if order.index(region) == entry else f"{table.name(region)}#{entry}"
            for entry, region in enumerate(order)
        ]
        round_trips = []
        for one, other in combinations(range(len(order)), 2):
            round_trip_ms = 2 * table.delay_ms(order[one], order[other]) or regions.SAME_REGION_MS
            round_trips.append(f"{names[one]} {names[other]} {format_number(round_trip_ms)}")
        return ", ".join(round_trips)
