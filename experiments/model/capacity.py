"""Computes the capacity of modelled hosts, and finds the resource that limits it.

Nothing is measured or run. A protocol may have a function `cost` (see `actors.protocols.registry`)
that lists the messages of one *round*, in which full batches are received, ordered and executed.
That function calls the methods of a `ResourceUsage`, which adds up the bytes, the CPU time and the
disk time at each host. `usage_per_host` divides the sums by the number of requests, and `capacity`
finds the resource that runs out first.

The functions at the end of this module say which settings limit the batches of a protocol.
"""

from collections import Counter
from collections.abc import Iterator, Sequence
from contextlib import AbstractContextManager, contextmanager
from functools import cache
from statistics import median_low
from typing import NamedTuple

import numpy as np
from msgspec.structs import replace
from numpy.typing import NDArray

from actors.host_limits.client_pieces import modelled_bytes
from actors.host_limits.overheads import carried_requests, client_bytes, cost_between_hosts
from actors.protocols.clients.hot_host import has_hot_host
from actors.protocols.clients.keys import partition
from actors.protocols.clients.loading import loading_requests
from actors.protocols.config import WorkloadConfig
from actors.protocols.execution.service import is_keyed
from actors.protocols.groups.group import Group, groups_of
from actors.protocols.messages import Message, Replies, Requests
from actors.protocols.registry import LEADER, PROTOCOLS, protocol_of
from actors.protocols.request_batch import (
    HEADER,
    HEADER_BYTES,
    REQUEST_HEADER_BYTES,
    U32,
    RequestBatch,
)
from actors.protocols.speeds import FULL_SPEEDS, top_speeds
from actors.protocols.types import ReplicaId, describe_error
from actors.services.registry import SERVICES
from actors.systems.registry import SYSTEMS, find_protocol
from actors.transport.codec import encode
from actors.transport.framing import FRAME_BYTES_MIN
from experiments.errors import InputError
from experiments.model.request_sizes import Sizes, sample_requests, workload_settings
from experiments.schema.bottleneck import Bottleneck, Cause, Place
from experiments.suite.run_config import RunConfig, has_peak

BALANCE_TOLERANCE = 1.15
"""Hosts whose capacities differ by at most this factor count as used equally."""

LARGE_BATCH_BYTES = 1 << 20
"""Batches of this size make the cost of their messages negligible."""

SAMPLED_KEYS = 200_000
"""How many keys are drawn to estimate each group's share of the requests: within 1% for five."""
GROUP_BYTES = 3
"""The bytes that the envelope `InGroup`, which names a group, adds to a message."""
READ_SPREADS = 11
"""How many values of the leader's share of local reads are tried, from 0 to an even share."""
RECORD_BYTES = 20
"""What the journal stores for a batch beside its requests: the vote, and later the decision."""


class Capacity(NamedTuple):
    """The highest throughput that modelled hosts allow, and the resource that limits it."""

    throughput_rps: float
    """inf if nothing is limited, or if the cost of the protocol is not known."""
    bottleneck: Bottleneck

    @property
    def stored_name(self) -> str:
        """The value of the column `bottleneck`, which names links by their settings."""
        resource = _STORED_RESOURCES.get(self.bottleneck.cause, self.bottleneck.cause)
        host = "the follower" if self.bottleneck.place is Place.FOLLOWER else self.bottleneck.where
        return f"{resource} of {host}"


SPEED_OF_RESOURCE = {
    Cause.UPLINK: "link",
    Cause.DOWNLINK: "link",
    Cause.CPU: "cpu",
    Cause.EXECUTION: "cpu",
    Cause.DISK: "disk",
}
"""The field of `Speeds` that each resource follows."""
_STORED_RESOURCES = {Cause.UPLINK: "egress", Cause.DOWNLINK: "ingress"}


@contextmanager
def _reporting_user_errors(*, is_built_in: bool) -> Iterator[None]:
    """Turn an error in a user's code into an InputError. A bug in built-in code propagates."""
    try:
        yield
    except Exception as error:
        if is_built_in:
            raise
        raise InputError(describe_error(error)) from error


def _reporting_protocol_errors(config: WorkloadConfig) -> AbstractContextManager[None]:
    name = config.protocol
    return _reporting_user_errors(
        is_built_in=name in PROTOCOLS.built_in() or name in SYSTEMS.built_in()
    )


def _reporting_service_errors(config: WorkloadConfig) -> AbstractContextManager[None]:
    # A trace is a file of the user's, which may be gone.
    return _reporting_user_errors(
        is_built_in=config.service in SERVICES.built_in() and not config.kv_trace
    )


class UsagePerRequest(NamedTuple):
    """The cost of a request at one host, on average."""

    bytes_out: float
    bytes_in: float
    cpu_s: float
    disk_s: float = 0.0
    execution_s: float = 0.0
    """The part of `cpu_s` that the host's busiest group spends on execution."""


UsageByHost = NDArray[np.float64]
"""A row for each host, with a column for each field of `UsagePerRequest`."""

_EXECUTION = UsagePerRequest._fields.index("execution_s")


def capacity(config: WorkloadConfig) -> Capacity:
    """Return the capacity of a configuration. Raise InputError if a user's code fails."""
    # Every host gets the top speeds, and all but the fastest then count as slow.
    config = config.at_speeds(top_speeds(config.host_speeds()))
    hosts = usage_per_host(config)
    if not hosts:
        return Capacity(np.inf, Bottleneck())
    capacities = [_capacity_at_full_speed(config, hosts)]
    if config.host_speeds():
        capacities += _capacities_with_slow_hosts(config)
    return min(capacities, key=lambda candidate: candidate.throughput_rps)


def can_saturate(config: RunConfig) -> bool:
    """Like `has_peak`, but also False if the requests of a simulation use no limited resource.

    An unreplicated server, for example, pays nothing for replication. A user's code is not run.
    """
    is_built_in = config.protocol in PROTOCOLS.built_in() and config.service in SERVICES.built_in()
    if config.backend != "simulation" or not is_built_in or config.kv_trace or not has_peak(config):
        return has_peak(config)
    if config.egress_mbit_s or config.ingress_mbit_s:  # Every request and reply uses the links.
        return True
    return capacity(config.workload_config()).throughput_rps < np.inf or not usage_per_host(config)


def _capacities_with_slow_hosts(config: WorkloadConfig) -> Iterator[Capacity]:
    """Yield what each slow host allows if no replica falls behind, and what all allow together.

    The clients of a slow host send less, so at best the other hosts take over all movable work.
    `config` has the limits of a host at the `top_speeds`.
    """
    slow_hosts = config.host_speeds()
    speeds = [slow_hosts.get(host, FULL_SPEEDS) for host in range(config.replicas)]
    awaited = _awaited_disks(config, [each.disk for each in speeds])
    with_syncs = _usage_of_all_hosts(config, serves_clients=False)
    # Any other disk trails the quorum and syncs many batches at once, so only its bandwidth counts.
    config = replace(config, disk_sync_ms=0.0)
    by_host = _usage_of_all_hosts(config)
    unavoidable = _usage_of_all_hosts(config, serves_clients=False)
    total = _rates_rps(config, UsagePerRequest(*by_host.sum(axis=0).tolist()))
    for resource, name in SPEED_OF_RESOURCE.items():
        top_speed = getattr(top_speeds(slow_hosts), name)
        shares = [getattr(each, name) / top_speed for each in speeds]
        for host, share in enumerate(shares):
            if share < 1:
                own_work = with_syncs if host in awaited else unavoidable
                # A host receives each request, whether from its own client or from another host.
                usage = by_host if resource is Cause.DOWNLINK else own_work
                rates_rps = _rates_rps(config, UsagePerRequest(*usage[host].tolist()))
                bottleneck = _at_host(config, resource, host, getattr(speeds[host], name))
                yield Capacity(share * rates_rps[resource], bottleneck)
        if min(shares) < 1:
            yield Capacity(sum(shares) * total[resource], Bottleneck(resource, Place.EVERY_HOST))


def _at_host(config: WorkloadConfig, resource: Cause, host: ReplicaId, speed: float) -> Bottleneck:
    """Return a host's resource as a bottleneck. A host that is not slowed is named by its role."""
    if speed < 1:
        return Bottleneck(resource, Place.SLOW_HOST, host=host)
    if config.group_count > 1:
        return Bottleneck(resource, Place.BUSIEST_HOST)
    return Bottleneck(resource, Place.LEADER if host == LEADER else Place.FOLLOWER)


def _awaited_disks(config: WorkloadConfig, speeds: Sequence[float]) -> list[ReplicaId]:
    """Return the hosts whose syncs hold up a group: its fastest majority, and a serving leader."""
    leader_serves = find_protocol(config.protocol).clients_go_to != "nearest"
    awaited = []
    for group in groups_of(config):
        majority_speed = median_low(speeds[host] for host in group.hosts)
        awaited += [host for host in group.hosts if speeds[host] >= majority_speed]
        if leader_serves:
            awaited.append(group.hosts[0])
    return awaited


def _usage_of_all_hosts(config: WorkloadConfig, *, serves_clients: bool = True) -> UsageByHost:
    usage = _usage_with_groups if config.group_count > 1 else _usage_of_one_log
    return usage(config, between_hosts=True, serves_clients=serves_clients)


def _capacity_at_full_speed(
    config: WorkloadConfig, hosts: dict[Place, UsagePerRequest]
) -> Capacity:
    capacities = [
        Capacity(rate_rps, Bottleneck(resource, place))
        for place, usage in hosts.items()
        for resource, rate_rps in _rates_rps(config, usage).items()
    ]
    lowest = min(capacities, key=lambda candidate: candidate.throughput_rps)
    resource = lowest.bottleneck.cause
    rates_of_resource = [rate_rps for rate_rps, limit in capacities if limit.cause is resource]
    is_balanced = max(rates_of_resource) <= BALANCE_TOLERANCE * lowest.throughput_rps
    if config.replicas > 1 and is_balanced:
        return Capacity(lowest.throughput_rps, Bottleneck(resource, Place.EVERY_HOST))
    return lowest


def _rates_rps(config: WorkloadConfig, usage: UsagePerRequest) -> dict[Cause, float]:
    """Return the throughput that each resource of a host allows."""
    supply_and_demand = {
        Cause.UPLINK: (_bytes_per_s(config.egress_mbit_s), usage.bytes_out),
        Cause.DOWNLINK: (_bytes_per_s(config.ingress_mbit_s), usage.bytes_in),
        Cause.CPU: (config.modelled_cores, usage.cpu_s),
        Cause.EXECUTION: (config.execution_threads, usage.execution_s),
        Cause.DISK: (1.0, usage.disk_s),
    }
    return {
        resource: per_second / per_request if per_request else np.inf
        for resource, (per_second, per_request) in supply_and_demand.items()
    }


def usage_per_host(
    config: WorkloadConfig, *, between_hosts: bool = True
) -> dict[Place, UsagePerRequest]:
    """Return the cost of a request at the leader's host and at a follower's, if they are known.

    These are the costs at full speed. With groups there is no single leader. Then the result has
    the highest usage of any host as `BUSIEST_HOST`, and the lowest as `EVERY_HOST`. Without
    `between_hosts`, the messages between hosts cost nothing. Raise InputError if a user's code
    fails.
    """
    with _reporting_protocol_errors(config):
        if find_protocol(config.protocol).cost is None:
            return {}
    if config.group_count > 1:
        by_host = _usage_with_groups(config, between_hosts=between_hosts)
        return {
            Place.BUSIEST_HOST: UsagePerRequest(*by_host.max(axis=0).tolist()),
            Place.EVERY_HOST: UsagePerRequest(*by_host.min(axis=0).tolist()),
        }
    # At best, hosts that are down cost the others nothing.
    live_hosts = replace(config, replicas=config.replicas - len(config.down_hosts), hosts_down="")
    by_host = _usage_of_one_log(live_hosts, between_hosts=between_hosts)
    places = Place.LEADER, Place.FOLLOWER
    return {
        place: UsagePerRequest(*usage)
        for place, usage in zip(places, by_host.tolist(), strict=False)
    }


def busiest_cpu_s(config: WorkloadConfig) -> float:
    """Return the CPU time per request at the busiest host."""
    return max(usage.cpu_s for usage in usage_per_host(config).values())


def _usage_of_one_log(
    config: WorkloadConfig, *, between_hosts: bool, serves_clients: bool = True
) -> UsageByHost:
    """Return the cost of a request at each replica of one log. The leader comes first.

    Without `serves_clients`, a replica's cost omits the work that another could take over.
    """
    with _reporting_service_errors(config):
        sample = sample_requests(workload_settings(config))
    has_local_reads = config.reads_from != "log" and sample.read_share > 0
    ordered = ResourceUsage(
        config, sample.writes if has_local_reads else sample.all, between_hosts=between_hosts
    )
    with _reporting_protocol_errors(config):
        protocol = find_protocol(config.protocol)
        ordered.counts_own_requests = serves_clients or protocol.clients_go_to != "nearest"
        send_round = protocol.cost
        assert send_round is not None
        send_round(ordered, config)
        # This fails if the round has served no request.
        by_host = np.array([ordered.use(host) for host in range(config.replicas)])
    if not has_local_reads:
        return by_host
    reader = ResourceUsage(replace(config, hot_host_fraction=0.0), sample.reads)
    reader.read(LEADER, reader.batch(LARGE_BATCH_BYTES))
    of_writes = (1 - sample.read_share) * by_host
    if config.reads_from == "any_replica" and not serves_clients:
        return of_writes
    of_reads = sample.read_share * np.array(reader.use(LEADER))
    spreads = [of_writes + np.outer(shares, of_reads) for shares in _read_shares(config)]
    best: UsageByHost = max(spreads, key=lambda usage: _lowest_rate_rps(config, usage))
    return best


def _read_shares(config: WorkloadConfig) -> Iterator[list[float]]:
    """Yield the ways in which the hosts may share the local reads. The leader comes first.

    If any replica reads, a busy leader's closed-loop clients fall behind the other clients.
    So the leader serves at most an even share. The queries for the read index are not counted.
    """
    followers = config.replicas - 1
    if config.reads_from == "leader" or not followers:
        yield [1.0] + [0.0] * followers
        return
    if has_hot_host(config):
        yield _hot_shares(config)
        return
    for leader_share in np.linspace(0, 1 / config.replicas, READ_SPREADS).tolist():
        yield [leader_share] + [(1 - leader_share) / followers] * followers


def _hot_shares(config: WorkloadConfig) -> list[float]:
    """Return the share of the requests that each host serves, if the first is a hot host."""
    others = config.replicas - 1
    return [config.hot_host_fraction] + [(1 - config.hot_host_fraction) / others] * others


def _lowest_rate_rps(config: WorkloadConfig, by_host: UsageByHost) -> float:
    """Return the throughput at which the first resource of any host is saturated."""
    return min(_rates_rps(config, UsagePerRequest(*by_host.max(axis=0).tolist())).values())


def _usage_with_groups(
    config: WorkloadConfig, *, between_hosts: bool, serves_clients: bool = True
) -> UsageByHost:
    """Return the cost of a request at each host that is up. Groups share the requests."""
    groups = groups_of(config)
    group_config = groups[0].member_config()  # The settings of one group, as if it ran alone.
    group_config = replace(
        group_config,
        # The open batches of all groups on a host can share one sync to disk.
        window=group_config.window * config.groups_per_host,
        hot_host_fraction=0.0,  # It does not apply to groups.
        overhead_bytes_per_message=group_config.overhead_bytes_per_message + GROUP_BYTES,
    )
    members_by_group = _live_members(config, groups)
    usage_by_size = {
        size: _usage_of_one_log(
            replace(group_config, replicas=size),
            between_hosts=between_hosts,
            serves_clients=serves_clients,
        )
        for size in set(map(len, members_by_group))
    }
    with _reporting_service_errors(config):
        shares = _group_shares(workload_settings(config), len(groups))
    usage_by_host = np.zeros((config.replicas, len(UsagePerRequest._fields)))
    for members, share in zip(members_by_group, shares, strict=True):
        usage = share * usage_by_size[len(members)]
        # Groups share a host's resources, but each has its own execution threads.
        busiest_s = np.maximum(usage_by_host[members, _EXECUTION], usage[:, _EXECUTION])
        usage_by_host[members] += usage
        usage_by_host[members, _EXECUTION] = busiest_s
    return np.delete(usage_by_host, config.down_hosts, axis=0)


def _live_members(config: WorkloadConfig, groups: Sequence[Group]) -> list[list[ReplicaId]]:
    """Return the hosts of each group that are up, its leader first.

    If the first host of a group is down, then at best the member that leads least takes over.
    """
    led_groups = Counter(group.hosts[0] for group in groups)
    members_by_group = []
    for group in groups:
        members = [host for host in group.hosts if host not in config.down_hosts]
        if group.hosts[0] not in members:
            members.sort(key=led_groups.__getitem__)
            led_groups[members[0]] += 1
        members_by_group.append(members)
    return members_by_group


@cache
def _group_shares(config: WorkloadConfig, groups: int) -> list[float]:
    """Return the share of the requests that each group gets, once the store is loaded."""
    workload = SERVICES.find(config.service).workload(config)
    if not is_keyed(workload):
        return [1 / groups] * groups
    # The clients take turns, so request i is sent by client i % clients in round i // clients.
    rounds, clients = np.divmod(
        loading_requests(workload) + np.arange(SAMPLED_KEYS), config.clients
    )
    group_of_request = partition(workload, clients.astype(U32), (rounds + 1).astype(U32), groups)
    return [
        count / SAMPLED_KEYS for count in np.bincount(group_of_request, minlength=groups).tolist()
    ]


def _bytes_per_s(mbit_s: float) -> float:
    return mbit_s * 1e6 / 8 if mbit_s else np.inf


class ResourceUsage:
    """Adds up the cost of a round at each host. It implements `registry.Round` of the protocols."""

    def __init__(self, config: WorkloadConfig, sizes: Sizes, *, between_hosts: bool = True) -> None:
        self.counts_own_requests = True
        """Whether it costs a host anything to serve clients, and to pass their requests on."""
        self._config = config
        self._request_bytes, self._reply_bytes = sizes
        self._counts_messages = between_hosts
        self._hosts = np.arange(config.replicas)
        self._used = np.zeros((len(UsagePerRequest._fields), config.replicas))
        # These are views of the rows of `_used`, each with an entry for every host.
        self._bytes_out, self._bytes_in, self._cpu_s, self._disk_s, self._execution_s = self._used
        self._requests = 0
        self._weights = [1.0] * config.replicas
        """The requests that each host serves, relative to what the protocol's round gives it."""
        if has_hot_host(config) and find_protocol(config.protocol).clients_go_to == "nearest":
            self._weights = [config.replicas * share for share in _hot_shares(config)]
        self._batches_per_sync: float = 0  # A host without replication stores nothing.
        if find_protocol(config.protocol).is_replicated:
            names = batch_settings(config)
            # At best, all open batches share a sync.
            self._batches_per_sync = getattr(config, names.window) * names.hosts

    def use(self, host: ReplicaId) -> UsagePerRequest:
        """Return the cost of each request at a host."""
        return UsagePerRequest(*(float(total) / self._requests for total in self._used[:, host]))

    def batch(self, bytes_max: int) -> bytes:
        """Return a batch with as many requests as fit, at least one."""
        requests = (bytes_max - HEADER_BYTES) // (REQUEST_HEADER_BYTES + self._request_bytes)
        return _zero_batch(max(1, requests), self._request_bytes)

    def serve(self, host: ReplicaId, batch: bytes, replier: ReplicaId | None = None) -> None:
        """Send the requests of a batch from clients to a host. It replies, or `replier` does."""
        requests, _ = RequestBatch.header(batch)
        self._requests += requests
        if not self.counts_own_requests:
            return
        served = requests * self._weights[host]
        frame_limit = self._config.requests_per_frame_max  # 0 means no limit.
        per_frame = min(requests, frame_limit or requests)
        replying_host = host if replier is None else replier
        # A frame is the requests, or the replies, that travel together. Count the size of one full
        # frame in each direction, times the number of frames that the batch needs.
        for byte_counts, counted_host, frame in (
            (self._bytes_in, host, Requests(_zero_batch(per_frame, self._request_bytes))),
            (self._bytes_out, replying_host, Replies(_zero_batch(per_frame, self._reply_bytes))),
        ):
            _, size = modelled_bytes(frame, len(encode(frame)), frame_limit)
            is_reply = type(frame) is Replies
            size = client_bytes(self._config, size, per_frame, frame_limit, is_reply=is_reply)
            self._count_client_bytes(byte_counts, counted_host, size * served / per_frame)
        self._cpu_s[host] += served * self._config.cpu_us_per_client_request * 1e-6

    def read(self, host: ReplicaId, batch: bytes) -> None:
        """Let one host serve and execute a batch of reads that bypass the log."""
        self.serve(host, batch)
        self._count_execution(batch, host)

    def execute(self, batch: bytes) -> None:
        """Store and execute a batch on every host."""
        self._count_execution(batch, slice(None))
        if self._config.crash_model == "full" and self._batches_per_sync:
            size = len(batch) + RECORD_BYTES
            # The batches that are written together share the time of one sync.
            batches_per_sync = min(self._batches_per_sync, self._config.sync_bytes_max / size + 1)
            sync_s = self._config.disk_sync_ms / 1e3 / batches_per_sync
            self._disk_s += sync_s + self._config.write_s(size)

    def send(self, sender: ReplicaId, message: Message, receiver: ReplicaId | None = None) -> None:
        """Send a message from a host to another, or to all others."""
        if not self._counts_messages:
            return
        requests = carried_requests(message)
        size, ack_bytes, cpu_s = cost_between_hosts(
            self._config, _frame_bytes(message), 1, requests
        )
        if requests:
            size, ack_bytes, cpu_s = (
                self._weights[sender] * each for each in (size, ack_bytes, cpu_s)
            )
        # The arrays below have an entry for each host. Each receiver gets `size` bytes and returns
        # `ack_bytes`, and each copy of the message takes `cpu_s` at both of its ends.
        is_peer = self._hosts != sender
        is_receiver = is_peer if receiver is None else is_peer & (self._hosts == receiver)
        copies = int(np.count_nonzero(is_receiver))
        copies_sent = copies * (self._hosts == sender)  # 0 at all hosts but the sender.
        if requests and not self.counts_own_requests:
            copies_sent *= 0
        self._bytes_out += size * copies_sent + ack_bytes * is_receiver
        self._bytes_in += size * is_receiver + ack_bytes * copies_sent
        self._cpu_s += cpu_s * (copies_sent + is_receiver)

    def _count_execution(self, batch: bytes, hosts: ReplicaId | slice) -> None:
        requests, _ = RequestBatch.header(batch)
        execution_s = requests * self._config.cpu_us_per_executed_request * 1e-6
        self._cpu_s[hosts] += execution_s
        self._execution_s[hosts] += execution_s

    def _count_client_bytes(
        self, byte_counts: NDArray[np.float64], host: ReplicaId, size: float
    ) -> None:
        byte_counts[host] += size
        self._cpu_s[host] += size * self._config.cpu_ns_per_byte * 1e-9


def _zero_batch(count: int, payload_bytes: int) -> bytes:
    """Return an encoded batch of `count` requests or replies, whose bytes are all zero."""
    return HEADER.pack(count, payload_bytes) + bytes(count * (REQUEST_HEADER_BYTES + payload_bytes))


def _frame_bytes(message: Message) -> int:
    """Return the size of a message on the network, in a frame of its own."""
    return len(encode(message)) + FRAME_BYTES_MIN


class BatchSettings(NamedTuple):
    """The names of the settings that limit the batches of requests in a protocol."""

    window: str
    size: str
    delay: str
    hosts: int
    """How many hosts, or leaders of groups, make batches."""

    @property
    def disseminates(self) -> bool:
        """Whether several hosts disseminate batches, whose ids a leader then orders."""
        return self.hosts > 1 and self.window == "dissemination_window"


def batch_settings(config: WorkloadConfig) -> BatchSettings:
    """Return which settings apply. Each host that has clients makes batches of its own."""
    protocol = protocol_of(config)  # None if a user's protocol has not been imported.
    every_host_has_clients = protocol and protocol.clients_go_to != "leader"
    hosts = config.replicas if every_host_has_clients else config.group_count
    # A protocol such as S-Paxos batches requests when it disseminates them, and orders only ids.
    prefix = "dissemination_" if protocol and protocol.orders_ids else ""
    return BatchSettings(
        window=f"{prefix}window",
        size=f"{prefix}batch_bytes_max",
        delay=f"{prefix}batch_delay_ms",
        hosts=hosts,
    )


def read_share(config: WorkloadConfig) -> float:
    """Return the share of the requests that could bypass the log. Raise InputError."""
    with _reporting_service_errors(config):
        return sample_requests(workload_settings(config)).read_share


def request_bytes_in_batch(config: WorkloadConfig) -> int:
    """Return how many bytes of a batch a request takes on average."""
    try:
        with _reporting_service_errors(config):
            request_bytes = sample_requests(workload_settings(config)).all.request_bytes
    except InputError:  # The user's service has failed, which its runs will report.
        request_bytes = config.request_bytes
    return REQUEST_HEADER_BYTES + request_bytes


def journal_bytes_per_request(config: RunConfig) -> float:
    """Return by how many bytes a request grows a host's journal, on average; 0 if unknown."""
    if open_batches(config)[0] < 0:
        return 0.0
    try:
        with _reporting_service_errors(config):
            sample = sample_requests(workload_settings(config))
    except InputError:  # The user's trace is invalid, which its runs will report.
        return 0.0
    logged_share, sizes = 1.0, sample.all
    if config.reads_from != "log":
        logged_share, sizes = 1 - sample.read_share, sample.writes
    host_share = config.group_size / config.replicas
    return host_share * logged_share * (REQUEST_HEADER_BYTES + sizes.request_bytes)


def open_batches(config: RunConfig) -> tuple[int, int]:
    """Return about how many requests fit into a batch, and how many batches may be open at once.

    The number of requests is -1 for an external system, and if the protocol orders nothing.
    """
    if config.protocol in SYSTEMS.known():  # An external system's batches are unknown.
        return -1, 1
    protocol = PROTOCOLS.built_in().get(config.protocol)
    if config.backend == "null_actor" or (protocol and not protocol.is_replicated):
        return -1, 1
    names = batch_settings(config)
    batches = getattr(config, names.window) * names.hosts
    if protocol and not protocol.batches_requests:
        return 1, batches
    space = getattr(config, names.size) - HEADER_BYTES
    return max(1, space // (REQUEST_HEADER_BYTES + config.request_bytes)), batches
