"""A group and its hosts, and the translation between the numbers of members and of hosts.

A group is one of several independent logs on the same hosts, each with a share of the keys.

Group k is on the hosts k, k + 1, ... (mod n). These are its *members* 0, 1, ... Every protocol
starts with replica 0 as its leader, so the first leaders are spread over the hosts. After a fault,
the leadership returns there. The replicas of a group see only a system of its members.
"""

from itertools import combinations

from msgspec.structs import replace

from actors.protocols.clients.regions import SAME_REGION_MS, parse
from actors.protocols.config import WorkloadConfig
from actors.protocols.types import NodeId, RemoteProtocolError, ReplicaId

_SEED_STEP = 0x9E37_79B9
"""Between the seeds of groups. With equal ones, the same member would win every election."""


class Group:
    """One group of a system."""

    def __init__(self, number: int, config: WorkloadConfig) -> None:
        self.number = number
        self.hosts = tuple((number + step) % config.replicas for step in range(config.group_size))
        """The host of each member."""
        self._config = config
        self._hosts = {
            NodeId("replica", member): NodeId("replica", host)
            for member, host in enumerate(self.hosts)
        }
        self._members = {host: member for member, host in self._hosts.items()}

    def member_config(self) -> WorkloadConfig:
        """Return the settings of the group as a system of its own.

        It gets its share, rounded up, of the limits on a host's memory and journal.
        """
        config, groups_per_host = self._config, self._config.groups_per_host
        return replace(
            config,
            groups=1,
            group_replicas=0,
            replicas=len(self.hosts),
            regions=self._member_regions(),
            hosts_down="",  # These two name hosts, and not members.
            slow_hosts="",
            retained_log_bytes_max=-(-config.retained_log_bytes_max // groups_per_host),
            journal_bytes_max=-(-config.journal_bytes_max // groups_per_host),
            seed=(config.seed + self.number * _SEED_STEP) % (1 << 63),
        )

    def _member_regions(self) -> str:
        """Return a table with a region for each member, for protocols that route by distance."""
        if not self._config.regions:
            return ""
        regions = parse(self._config.regions)
        return ", ".join(
            f"{regions.name(one)}-{one} {regions.name(other)}-{other} "
            f"{2 * regions.delay_ms(one, other) or SAME_REGION_MS:f}"
            for one, other in combinations(self.hosts, 2)
        )

    def to_member(self, address: NodeId) -> NodeId:
        """Return a node's address within the group. Raise RemoteProtocolError if it has none."""
        if address.role == "client_actor":
            return address
        if address not in self._members:
            raise RemoteProtocolError(f"{address} is no member of group {self.number}")
        return self._members[address]

    def to_host(self, address: NodeId) -> NodeId:
        """Return the address in the system of a member, or of a client actor."""
        return address if address.role == "client_actor" else self._hosts[address]

    def has(self, address: NodeId) -> bool:
        """Return whether a node of the system takes part in the group, as all client actors do."""
        return address.role == "client_actor" or address in self._members


def groups_of(config: WorkloadConfig) -> list[Group]:
    """Return all groups of a system, by number."""
    return [Group(number, config) for number in range(config.group_count)]


def groups_on(host: ReplicaId, config: WorkloadConfig) -> list[Group]:
    """Return the groups that have a replica on a host."""
    return [group for group in groups_of(config) if host in group.hosts]
