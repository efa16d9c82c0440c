"""Compute the capacity of hosts with limits from the messages of each protocol.

The messages of one round of full batches are encoded, and their cost is added up host by host. The
busiest resource of the busiest host is the limit. Nothing is measured or run. `cost` of each
protocol sends the messages, see `actors.protocols.registry`.
"""

from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, contextmanager
from functools import cache
from typing import NamedTuple

import numpy as np
from msgspec.structs import replace
from numpy.typing import NDArray

from actors.host_limits.client_pieces import modelled_bytes
from actors.host_limits.overheads import carried_requests, client_bytes, cost_between_hosts
from actors.protocols.clients.keys import partition
from actors.protocols.clients.loading import loading_requests
from actors.protocols.config import Config, WorkloadConfig
from actors.protocols.execution.service import is_keyed
from actors.protocols.groups.group import groups_of
from actors.protocols.messages import Message, Replies, Requests
from actors.protocols.registry import LEADER, PROTOCOLS, Round, protocol_of
from actors.protocols.request_batch import (
    HEADER,
    HEADER_BYTES,
    REQUEST_HEADER_BYTES,
    U32,
    ByteStringArray,
    RequestBatch,
)
from actors.protocols.types import ReplicaId, describe_error
from actors.services.kv_filling import filling_requests
from actors.services.registry import SERVICES
from actors.systems.registry import SYSTEMS, find_protocol
from actors.transport.codec import encode
from actors.transport.framing import FRAME_BYTES_MIN
from experiments.errors import InputError
from experiments.results.limits import Cause, Limit, Place
from experiments.suite.run_config import RunConfig

BALANCE_TOLERANCE = 1.15
"""Hosts whose capacities differ by at most this factor count as used equally."""

LARGE_BATCH_BYTES = 1 << 20
"""Batches of this size make the cost of their messages negligible."""

SAMPLED_REQUESTS = 10_000
"""How many requests are executed to learn their mean size, after as many that fill the store."""
SAMPLED_KEYS = 200_000
"""How many keys are drawn to learn the shares of groups: for five, to within 1%."""
GROUP_BYTES = 3
"""What `InGroup` adds to a message."""
STORED_BYTES_MAX = 64 << 20
"""Fewer requests are executed if their values would need more memory than this."""
REQUESTS_AT_ONCE = 100
"""How many are executed together. A reply to a scan is much larger than a value."""
SIZE_BYTES = 4
"""What a batch needs for the size of each request, if sizes differ."""
RECORD_BYTES = 20
"""What the journal stores for a batch beside its requests: the vote, and later the decision."""


class Capacity(NamedTuple):
    """The highest throughput of a system, and the resource that limits it."""

    throughput_rps: float
    """inf if nothing is limited, or if the cost of the protocol is not known."""
    limit: Limit

    @property
    def bottleneck(self) -> str:
        """The limit as the column `bottleneck` stores it, which names links by their settings."""
        resource = _STORED_RESOURCES.get(self.limit.cause, self.limit.cause)
        host = "the follower" if self.limit.place is Place.FOLLOWER else self.limit.place
        return f"{resource} of {host}"


_STORED_RESOURCES = {Cause.UPLINK: "egress", Cause.DOWNLINK: "ingress"}


@contextmanager
def _calling(*, is_shipped: bool) -> Iterator[None]:
    """Turn any error of a user's code into an InputError. One of shipped code is our bug."""
    try:
        yield
    except Exception as error:
        if is_shipped:
            raise
        raise InputError(describe_error(error)) from error


def _calling_protocol(config: WorkloadConfig) -> AbstractContextManager[None]:
    name = config.protocol
    return _calling(is_shipped=name in PROTOCOLS.shipped() or name in SYSTEMS.shipped())


def _calling_service(config: WorkloadConfig) -> AbstractContextManager[None]:
    # A trace is a file of the user's, which may be gone.
    return _calling(is_shipped=config.service in SERVICES.shipped() and not config.kv_trace)


class UsagePerRequest(NamedTuple):
    """The cost of a request at one host, on average."""

    bytes_out: float
    bytes_in: float
    cpu_s: float
    disk_s: float = 0.0


def capacity(config: WorkloadConfig) -> Capacity:
    """Return the capacity of a configuration. Raise InputError if a user's code fails."""
    hosts = usage_per_host(config)
    if not hosts:
        return Capacity(np.inf, Limit())
    capacities = [
        Capacity(rate_rps, Limit(resource, place))
        for place, usage in hosts.items()
        for resource, rate_rps in _rates_rps(config, usage).items()
    ]
    least = min(capacities, key=lambda found: found.throughput_rps)
    resource = least.limit.cause
    most_rps = max(found.throughput_rps for found in capacities if found.limit.cause is resource)
    if config.replicas > 1 and most_rps <= BALANCE_TOLERANCE * least.throughput_rps:
        return Capacity(least.throughput_rps, Limit(resource, Place.EVERY_HOST))
    return least


def _rates_rps(config: WorkloadConfig, usage: UsagePerRequest) -> dict[Cause, float]:
    """Return the throughput that each resource of a host allows."""
    supply_and_demand = {
        Cause.UPLINK: (_bytes_per_s(config.egress_mbit_s), usage.bytes_out),
        Cause.DOWNLINK: (_bytes_per_s(config.ingress_mbit_s), usage.bytes_in),
        Cause.CPU: (config.modelled_cores, usage.cpu_s),
        Cause.DISK: (1.0, usage.disk_s),
    }
    return {
        resource: per_second / per_request if per_request else np.inf
        for resource, (per_second, per_request) in supply_and_demand.items()
    }


def usage_per_host(config: WorkloadConfig) -> dict[Place, UsagePerRequest]:
    """Return the cost of a request at the leader's host and at a follower's, if they are known.

    With groups, these are the most that any host uses, and the least, which `EVERY_HOST` uses.
    Raise InputError if a user's code fails.
    """
    with _calling_protocol(config):
        send_round = find_protocol(config.protocol).cost
    if send_round is None or config.reads_from != "log":
        return {}
    if config.group_count > 1:
        return _usage_with_groups(config, send_round)
    usage = ResourceUsage(config)
    with _calling_protocol(config):
        send_round(usage, config)
        by_place = {Place.LEADER: usage.use(LEADER)}  # It fails if the round served no request.
    if config.replicas > 1:
        by_place[Place.FOLLOWER] = usage.use(1)
    return by_place


def _usage_with_groups(
    config: WorkloadConfig, send_round: Callable[[Round, WorkloadConfig], None]
) -> dict[Place, UsagePerRequest]:
    """Return the most and the least that a host uses. Each group has its share of the requests."""
    groups = groups_of(config)
    member = groups[0].member_config()
    usage = ResourceUsage(
        replace(
            member,
            window=member.window * config.groups_per_host,  # Their batches share a sync.
            overhead_bytes_per_message=member.overhead_bytes_per_message + GROUP_BYTES,
        )
    )
    with _calling_protocol(config):
        send_round(usage, member)
        of_members = np.array([usage.use(host) for host in range(member.replicas)])
    with _calling_service(config):
        shares = _shares(_workload_of(config), len(groups))
    used = np.zeros((config.replicas, len(UsagePerRequest._fields)))
    for group, share in zip(groups, shares, strict=True):
        used[list(group.hosts)] += share * of_members
    return {
        Place.BUSIEST_HOST: UsagePerRequest(*used.max(axis=0).tolist()),
        Place.EVERY_HOST: UsagePerRequest(*used.min(axis=0).tolist()),
    }


@cache
def _shares(config: WorkloadConfig, groups: int) -> list[float]:
    """Return the share of the requests that each group gets, once the store is loaded."""
    workload = SERVICES.find(config.service).workload(config)
    if not is_keyed(workload):
        return [1 / groups] * groups
    rounds, clients = np.divmod(
        loading_requests(workload) + np.arange(SAMPLED_KEYS), config.clients
    )
    chosen = partition(workload, clients.astype(U32), (rounds + 1).astype(U32), groups)
    return [count / SAMPLED_KEYS for count in np.bincount(chosen, minlength=groups).tolist()]


def _bytes_per_s(mbit_s: float) -> float:
    return mbit_s * 1e6 / 8 if mbit_s else np.inf


class ResourceUsage:
    """Adds up the cost of messages at each host: an `actors.protocols.registry.Round`."""

    def __init__(self, config: WorkloadConfig) -> None:
        self._config = config
        self._hosts = np.arange(config.replicas)
        self._used = np.zeros((len(UsagePerRequest._fields), config.replicas))
        self._bytes_out, self._bytes_in, self._cpu_s, self._disk_s = self._used
        self._requests = 0
        self._batches_per_sync: float = 0  # A host without replication stores nothing.
        if find_protocol(config.protocol).is_replicated:
            names = batch_settings(config)
            # At best, all open batches share a sync.
            self._batches_per_sync = getattr(config, names.window) * names.hosts
        with _calling_service(config):
            self._request_bytes, self._reply_bytes = _mean_bytes(_workload_of(config))

    def use(self, host: ReplicaId) -> UsagePerRequest:
        """Return the cost of each request at a host."""
        return UsagePerRequest(*(float(each) / self._requests for each in self._used[:, host]))

    def batch(self, bytes_max: int) -> bytes:
        """Return a batch with as many requests as fit, at least one."""
        rows = (bytes_max - HEADER_BYTES) // (REQUEST_HEADER_BYTES + self._request_bytes)
        return _columns(max(1, rows), self._request_bytes)

    def serve(self, host: ReplicaId, batch: bytes, replier: ReplicaId | None = None) -> None:
        """Send the requests of a batch from clients to a host. It replies, or `replier` does."""
        rows, _ = RequestBatch.header(batch)
        shared = self._config.requests_per_frame_max
        in_frame = min(rows, shared or rows)
        for direction, at, frame in (
            (self._bytes_in, host, Requests(_columns(in_frame, self._request_bytes))),
            (self._bytes_out, replier, Replies(_columns(in_frame, self._reply_bytes))),
        ):
            _, size = modelled_bytes(frame, len(encode(frame)), shared)
            is_reply = type(frame) is Replies
            size = client_bytes(self._config, size, in_frame, shared, is_reply=is_reply)
            self._pass(direction, host if at is None else at, size * rows / in_frame)
        self._cpu_s[host] += rows * self._config.cpu_us_per_client_request * 1e-6
        self._requests += rows

    def execute(self, batch: bytes) -> None:
        """Store and execute a batch on every host."""
        rows, _ = RequestBatch.header(batch)
        self._cpu_s += rows * self._config.cpu_us_per_executed_request * 1e-6
        if self._config.crash_model == "full" and (sharing := self._batches_per_sync):
            size = len(batch) + RECORD_BYTES
            sharing = min(sharing, self._config.sync_bytes_max / size + 1)
            self._disk_s += self._config.disk_sync_ms / 1e3 / sharing + self._config.write_s(size)

    def send(self, sender: ReplicaId, message: Message, receiver: ReplicaId | None = None) -> None:
        """Send a message from a host to another, or to all others."""
        requests, others = carried_requests(message), self._hosts != sender
        size, ack_bytes, cpu_s = cost_between_hosts(self._config, _size(message), 1, requests)
        receivers = others if receiver is None else others & (self._hosts == receiver)
        count = int(np.count_nonzero(receivers))
        sends = count * (self._hosts == sender)
        self._bytes_out += size * sends + ack_bytes * receivers
        self._bytes_in += size * receivers + ack_bytes * sends
        self._cpu_s += cpu_s * (sends + receivers)

    def _pass(self, direction: NDArray[np.float64], host: ReplicaId, size: float) -> None:
        direction[host] += size
        self._cpu_s[host] += size * self._config.cpu_ns_per_byte * 1e-9


def _workload_of(config: WorkloadConfig) -> WorkloadConfig:
    """Return the settings without those that cannot change the size of a request."""
    kept = [key for key in WorkloadConfig.__struct_fields__ if key not in Config.__struct_fields__]
    # Repeats differ in their seed, and have the same capacity.
    settings = {key: getattr(config, key) for key in kept} | {"seed": 0, "client_timeout_ms": 10}
    return WorkloadConfig(**settings, service=config.service, clients=REQUESTS_AT_ONCE)


@cache
def _mean_bytes(config: WorkloadConfig) -> tuple[int, int]:
    """Return the mean size of a request and of its reply, once the service has some state."""
    sampled = min(SAMPLED_REQUESTS, STORED_BYTES_MAX // max(1, config.request_bytes) + 1)
    config = replace(config, kv_keys=min(config.kv_keys, sampled))
    while config.kv_keys > 1 and filling_requests(config) > sampled:
        config = replace(config, kv_keys=config.kv_keys // 2)
    definition = SERVICES.find(config.service)
    workload, service = definition.workload(config), definition.service()
    sizes = []
    for first in range(0, 2 * sampled, REQUESTS_AT_ONCE):
        numbers = np.arange(first, first + REQUESTS_AT_ONCE)
        clients, rounds = numbers % config.clients, numbers // config.clients
        commands = workload.commands(clients.astype(U32), rounds.astype(U32) + U32.type(1))
        sizes.append([_mean_size(commands), _mean_size(service.execute(commands))])
    request_bytes, reply_bytes = np.mean(sizes[len(sizes) // 2 :], axis=0)
    return round(request_bytes), round(reply_bytes)


def _mean_size(cells: ByteStringArray) -> float:
    """Return the mean size of requests or replies in a batch."""
    mean_bytes = float(np.mean(cells.lengths))
    return mean_bytes if cells.sizes is None else mean_bytes + SIZE_BYTES


def _columns(rows: int, cell_bytes: int) -> bytes:
    """Return encoded columns, all zeros."""
    return HEADER.pack(rows, cell_bytes) + bytes(rows * (REQUEST_HEADER_BYTES + cell_bytes))


def _size(message: Message) -> int:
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
    protocol = protocol_of(config)  # The file of a user's protocol may be gone.
    hosts = (
        config.replicas if protocol and protocol.clients_go_to != "leader" else config.group_count
    )
    own = "dissemination_" if protocol and protocol.orders_ids else ""
    return BatchSettings(f"{own}window", f"{own}batch_bytes_max", f"{own}batch_delay_ms", hosts)


def request_bytes_in_batch(config: WorkloadConfig) -> int:
    """Return how many bytes of a batch a request takes on average."""
    try:
        with _calling_service(config):
            request_bytes, _ = _mean_bytes(_workload_of(config))
    except InputError:  # The runs of that service report it.
        request_bytes = config.request_bytes
    return REQUEST_HEADER_BYTES + request_bytes


def open_batches(config: RunConfig) -> tuple[int, int]:
    """Return about how many requests fit into a batch, and how many batches may be open at once.

    The first is -1 if the protocol orders nothing.
    """
    if config.protocol in SYSTEMS.known():  # Its batches are its own.
        return -1, 1
    protocol = PROTOCOLS.shipped().get(config.protocol)
    if config.backend == "null_actor" or (protocol and not protocol.is_replicated):
        return -1, 1
    names = batch_settings(config)
    batches = getattr(config, names.window) * names.hosts
    if protocol and not protocol.batches_requests:
        return 1, batches
    space = getattr(config, names.size) - HEADER_BYTES
    return max(1, space // (REQUEST_HEADER_BYTES + config.request_bytes)), batches
