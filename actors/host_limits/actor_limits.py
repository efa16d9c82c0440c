"""Computes when an actor's messages leave and arrive, on a host with a modelled network and CPU.

Nothing is sent here. `ActorLimits` reserves time on the host's network interface and cores
(`HostResources`), and its caller delays each message until the resulting time. The rules are:

- Messages between hosts, and between hosts and clients, pass the network interfaces and take
  `network_delay_ms`. Messages between the actors of one host only wait for the CPU.
- Machines of clients have no limits. Replies take the delay of both directions, and requests none:
  clients see no difference, and a request does not reserve the interface before it arrives.
- A frame for another host passes in *chunks*.
- Requests and replies travel in pieces, each made of `Part`s for different client actors
  (`client_pieces`). They yield to messages between hosts (`client_queue`).
- Heartbeats are urgent: they overtake all other messages in the network interfaces. Otherwise a
  leader seems to be dead while its proposals leave.
- Frames for a host that is slow or has fallen behind may wait for the uplink in `backlogs`. After
  a pause, even heartbeats do.
- CPU is used for each client request when it arrives, including its reply, for each message to or
  from another host, for each byte of all these, and for each executed request. If all cores
  execute, they do so before the next message. Otherwise see `execution_threads`.
- Headers and the costs of an external system are added if the host has any (`overheads`).
"""

import math
from collections.abc import Callable, Iterator, Sequence
from functools import lru_cache, partial

import msgspec

from actors.host_limits.backlogs import Backlogs, SlowPath
from actors.host_limits.client_pieces import Part, Passed, Pieces, finish
from actors.host_limits.client_queue import ClientQueue, Timer
from actors.host_limits.execution_threads import ExecutionThreads
from actors.host_limits.overheads import client_bytes, cost_between_hosts
from actors.host_limits.resource_budget import CHUNK_BYTES, HostResources
from actors.protocols.clients.regions import parse
from actors.protocols.config import Config
from actors.protocols.execution.executor import Executor
from actors.protocols.messages import InGroup, Message
from actors.protocols.speeds import FULL_SPEEDS, HostSpeeds
from actors.protocols.types import NodeId, ReplicaId
from actors.transport.framing import FRAME_BYTES_MIN

REPLY_BYTES = 65_536
"""How many bytes of replies may have reserved the network interface in advance.

The interface may be busy with proposals for seconds, and a reply waits behind all of them. With a
smaller allowance, hardly any replies would get through.
"""

CLIENT_CPU_REQUESTS = 40
CLIENT_CPU_BYTES = 65_536
"""For how many requests, or bytes, of clients the CPU may be reserved in advance.

A real server reads about this much at once. The allowance is not a fixed time, which on a slow CPU
would be less than one request: votes would overtake every request, and no batch would ever fill.
"""

_FIRST_MESSAGE = slice(0, 1)


class Chunk(msgspec.Struct, frozen=True):
    """Some messages of a frame."""

    part: slice
    """The positions of these messages in the frame."""
    at: float
    """When they have left the host, or when they have arrived."""
    cpu_s: float
    """CPU time that they take once they have arrived."""


class ActorLimits:
    """One actor's use of its host, whose `resources` it shares with other actors.

    `executor` is the actor's executor if it is a replica. `send` and `receive` return the times of
    messages between hosts at once. Messages of clients wait in queues, so `to_clients` and
    `from_clients` pass their times to a callback later.

    Pass an `own_timer` that waits while the actor is paused, if `timer` does not.
    """

    def __init__(
        self,
        config: Config,
        resources: HostResources,
        executor: Executor | None,
        timer: Timer,
        own_timer: Timer | None = None,
    ) -> None:
        self.backlogs = Backlogs(config, resources, own_timer or timer, self._reserve_send)
        self.cpu_s = 0.0
        """CPU time used so far."""
        self._bytes_out = self._bytes_in = self._sync_s = self._write_s = 0.0
        self._at_full_speed = config
        self._fast_links: dict[ReplicaId, float] = {}
        self._resources = resources
        self._timer = timer
        self._reply_uplink_queue = ClientQueue(
            timer, self._reserve_send, REPLY_BYTES, timer.resolution_s
        )
        self._request_downlink_queue = ClientQueue(
            timer, self._reserve_receive, CHUNK_BYTES, timer.resolution_s
        )
        cpu_ahead_s = client_cpu_s(config)
        self._request_cpu_queue = ClientQueue(
            timer,
            resources.reserve_cpu,
            ahead_max=cpu_ahead_s,
            early_s=cpu_ahead_s,
            servers=config.modelled_cores,
        )
        self._replies = Pieces(config, timer, self._send_replies)
        self.from_clients = Pieces(config, timer, self._receive_requests)
        """Takes requests, and calls back with the time at which the node can read them."""
        self._executor = executor
        self._executed_before = 0
        self._last_processed_at = self._last_local_at = -math.inf
        self.threads: ExecutionThreads | None = None
        self._cores = config.modelled_cores
        if executor is not None and config.has_execution_threads:
            self.threads = ExecutionThreads(config, resources, executor, own_timer or timer)
        self.delay_s = config.network_delay_ms / 1e3
        """How long messages take between hosts."""
        self.is_unlimited = not (config.egress_mbit_s or config.ingress_mbit_s or config.models_cpu)
        """Whether messages take neither CPU nor bandwidth, so that they never wait."""
        self._has_overheads = config.has_overheads
        self.counts_requests = bool(
            config.overhead_bytes_per_replicated_request
            or config.ack_bytes_per_replicated_request
            or config.cpu_us_per_replicated_request
        )
        """Whether `send` and `receive` need the number of requests in each message."""
        self.models_disk = config.models_disk
        self.sync_bytes_max = config.sync_bytes_max
        self._set_limits(config)

    def set_speeds(self, host: ReplicaId, speeds: HostSpeeds) -> None:
        """Apply the limits of this actor's `host`, and pace what it sends to slower hosts."""
        config = self._at_full_speed
        own = speeds.get(host, FULL_SPEEDS)
        self._set_limits(config.at_speeds(own))
        self._fast_links = {peer: each.link for peer, each in speeds.items() if each.link > 1}
        regions = parse(config.regions)
        paths = {}
        for peer in range(config.replicas):
            of_peer = speeds.get(peer, FULL_SPEEDS)
            if peer == host or not (of_peer.lags(FULL_SPEEDS) or of_peer.lags(own)):
                continue
            limits = config.at_speeds(of_peer)
            rate_mbit_s = limits.ingress_mbit_s or limits.egress_mbit_s
            round_trip_s = 2 * (self.delay_s + regions.delay_ms(host, peer) / 1e3)
            # Between hosts, only replicas receive.
            paths[NodeId("replica", peer)] = SlowPath(rate_mbit_s * 1e6 / 8, round_trip_s)
        self.backlogs.pace(paths)

    def _set_limits(self, config: Config) -> None:
        self._config = config
        self._resources.set_rates(config)
        # Most messages have one of a few sizes.
        self._cost_between_hosts = lru_cache(maxsize=1024)(partial(cost_between_hosts, config))
        self._cpu_s_per_request = config.cpu_us_per_client_request * 1e-6
        self._cpu_s_per_execution = config.cpu_us_per_executed_request * 1e-6
        self._cpu_s_per_message = config.cpu_us_per_message * 1e-6
        self._cpu_s_per_byte = config.cpu_ns_per_byte * 1e-9

    def counts(self) -> dict[str, float]:
        """Return what this actor has used of its host so far."""
        counts = {"modelled_cpu_s": self.cpu_s}
        if not self.is_unlimited:
            counts |= {"modelled_bytes_out": self._bytes_out, "modelled_bytes_in": self._bytes_in}
        if self.threads is not None:
            counts["modelled_execution_s"] = self.threads.busiest_s
        if self.models_disk:
            counts |= {"modelled_sync_s": self._sync_s, "modelled_write_s": self._write_s}
        return counts

    # --- Messages between hosts ---

    def send_locally(self, now: float, on_ready: Callable[[float], None]) -> None:
        """Pass to `on_ready` when a message to an actor of the same host may leave.

        The message itself costs nothing. It waits for the CPU time of the requests just executed,
        and for the messages before it.
        """
        ready_at = self._resources.reserve_cpu(now, self._charge_cpu(0.0))

        def on_executed(executed_at: float) -> None:
            self._last_local_at = max(self._last_local_at, ready_at, executed_at)
            on_ready(self._last_local_at)

        if self.threads is None:
            on_executed(now)
        else:
            self.threads.when_finished(now, on_executed)

    def send(
        self,
        now: float,
        to: NodeId,
        sizes: Sequence[int],
        requests: Sequence[int] = (),
        *,
        is_urgent: bool = False,
    ) -> Iterator[Chunk]:
        """Yield the chunks in which messages leave for another host.

        `sizes` has the bytes of each message, and `requests` the number of requests in each.
        """
        for positions, message_count, framed_bytes in _split_into_chunks(sizes):
            wire_bytes, ack_bytes, cpu_s = self._frame_cost(
                framed_bytes, message_count, requests[positions]
            )
            if ack_bytes:
                self._reserve_receive(now, ack_bytes)
            self._bytes_out += wire_bytes
            self.backlogs.count(to, wire_bytes)
            left_at = self._resources.reserve_send(
                now, self._charge_cpu(cpu_s), wire_bytes, is_urgent=is_urgent
            )
            yield Chunk(positions, left_at, 0.0)

    def send_through_backlog(
        self,
        now: float,
        to: NodeId,
        sizes: Sequence[int],
        requests: Sequence[int],
        on_left: Callable[[slice, float], None],
    ) -> None:
        """Like `send`, but pass each chunk's `part` and time to `on_left` when they are known.

        The CPU is paid at once, as a real sender writes its frames before the kernel takes them.
        """
        for positions, message_count, framed_bytes in _split_into_chunks(sizes):
            wire_bytes, ack_bytes, cpu_s = self._frame_cost(
                framed_bytes, message_count, requests[positions]
            )
            if ack_bytes:
                self._reserve_receive(now, ack_bytes)
            ready_at = self._resources.reserve_cpu(now, self._charge_cpu(cpu_s))
            self.backlogs.put(to, ready_at, wire_bytes, partial(on_left, positions))

    def receive(
        self,
        now: float,
        sender: ReplicaId,
        sizes: Sequence[int],
        requests: Sequence[int] = (),
        *,
        is_urgent: bool = False,
    ) -> Iterator[Chunk]:
        """Yield the chunks in which messages of another host arrive.

        The other arguments are as for `send`. Pass each chunk to `process` at its time of arrival.
        """
        total_wire_bytes, _, _ = self._frame_cost(sum(sizes), len(sizes), requests)
        # Receiving overlaps sending, so it began one transmission time ago.
        speedup = self._fast_links.get(sender, 1.0)
        began_at = now - self._resources.transmission_s(total_wire_bytes) / speedup
        for positions, message_count, framed_bytes in _split_into_chunks(sizes):
            wire_bytes, ack_bytes, cpu_s = self._frame_cost(
                framed_bytes, message_count, requests[positions]
            )
            if ack_bytes:
                self._reserve_send(now, ack_bytes)
            self._bytes_in += wire_bytes
            arrived_at = self._resources.reserve_receive(began_at, wire_bytes, is_urgent=is_urgent)
            yield Chunk(positions, arrived_at, self._charge_cpu(cpu_s))

    def _frame_cost(self, size: int, messages: int, requests: Sequence[int]) -> tuple[float, ...]:
        """Return a frame's `Cost`: bytes on the wire, bytes of acknowledgements, and CPU time."""
        if self._has_overheads:
            return self._cost_between_hosts(size, messages, sum(requests))
        return size, 0.0, messages * self._cpu_s_per_message + size * self._cpu_s_per_byte

    def process(self, chunk: Chunk) -> float:
        """Return when the node can read a chunk that has arrived now.

        A second core may finish a small chunk before an earlier, large one. The small one then
        waits: a node has one inbox for all peers, which keeps the order of each connection.
        """
        processed_at = self._resources.reserve_cpu(chunk.at, chunk.cpu_s)
        if self.threads is not None:
            processed_at = max(processed_at, self.threads.has_room_at)
        self._last_processed_at = max(self._last_processed_at, processed_at)
        return self._last_processed_at

    # --- Messages of clients ---

    def to_clients(
        self, now: float, messages: Sequence[Message], sizes: Sequence[int], passed: Passed
    ) -> None:
        """Send replies once they are executed. `passed` gets the time at which they have left."""
        if self.threads is None:
            self._replies.add(now, messages, sizes, passed)
            return
        self._charge_cpu(0.0)
        groups = (message.group if type(message) is InGroup else 0 for message in messages)
        self.threads.when_finished(
            now, lambda at: self._replies.add(at, messages, sizes, passed), groups
        )

    def _send_replies(self, now: float, piece: list[Part]) -> None:
        """Reserve the CPU for a piece of replies, and then queue it for the network interface."""
        size = sum(part.size for part in piece)
        if self._has_overheads:
            size = self._piece_wire_bytes(size, piece, is_reply=True)
        ready_at = self._resources.reserve_cpu(now, self._charge_cpu(size * self._cpu_s_per_byte))
        self._reply_uplink_queue.put(ready_at, size, partial(finish, piece))

    def _receive_requests(self, now: float, piece: list[Part]) -> None:
        """Queue a piece of requests for the network interface, and after that for the CPU."""
        size = sum(part.size for part in piece)
        if self._has_overheads:
            size = self._piece_wire_bytes(size, piece, is_reply=False)
        requests = sum(part.requests for part in piece)
        cpu_s = requests * self._cpu_s_per_request + size * self._cpu_s_per_byte

        def queue_for_cpu(arrives_at: float) -> None:
            self._request_cpu_queue.put(arrives_at, self._charge_cpu(cpu_s), partial(finish, piece))

        def on_downlink_reserved(arrives_at: float) -> None:
            # The CPU is reserved only on arrival. Until then it is free for other work.
            if cpu_s and arrives_at > self._timer.now():
                self._timer.call_at(arrives_at, partial(queue_for_cpu, arrives_at))
            else:
                queue_for_cpu(arrives_at)

        self._request_downlink_queue.put(now, size, on_downlink_reserved)

    def _piece_wire_bytes(self, size: float, piece: list[Part], *, is_reply: bool) -> float:
        """Return the bytes of a piece, with the headers that an external system would add."""
        requests = sum(part.requests for part in piece)
        per_frame = self._config.requests_per_frame_max
        return client_bytes(self._config, size, requests, per_frame, is_reply=is_reply)

    def _reserve_send(self, ready_at: float, size: float) -> float:
        self._bytes_out += size
        return self._resources.reserve_send(ready_at, 0.0, size)

    def _reserve_receive(self, starts_at: float, size: float) -> float:
        self._bytes_in += size
        return self._resources.reserve_receive(starts_at, size)

    # --- The disk and the CPU ---

    def sync_s(self, size: int) -> float:
        """Count and return the time that the disk takes to write and sync `size` bytes."""
        sync_s = self._config.disk_sync_ms / 1e3
        write_s = self._config.write_s(size)
        self._sync_s += sync_s
        self._write_s += write_s
        return sync_s + write_s

    def start_execution(self) -> None:
        """Give the execution threads, if any, what the node has executed. Call it after a drain."""
        if self.threads is not None:
            self._charge_cpu(0.0)
            # Snapshots and batches of duplicates take no time, but count in their turn.
            self.threads.reserve(self._timer.now(), self._cpu_s_per_execution)

    def pending_execution_s(self) -> float:
        """Return how long it takes until the requests just executed have had their CPU time."""
        if self.threads is not None:
            return self.threads.pending_s(self._timer.now(), self._cpu_s_per_execution)
        if self._executor is None:
            return 0.0
        requests = self._executor.executed_here - self._executed_before
        return self._cpu_s_per_execution * max(requests / self._cores, 1) if requests else 0.0

    def _charge_cpu(self, cpu_s: float) -> float:
        """Count CPU time, and the requests executed since the last call. Return what to reserve."""
        if self._executor is not None:
            executed = self._executor.executed_here
            requests = executed - self._executed_before
            self._executed_before = executed
            if requests:
                cpu_s += self._execute(requests)
        self.cpu_s += cpu_s
        return cpu_s

    def _execute(self, requests: int) -> float:
        """Reserve the execution of requests. Return the share that the next message takes over."""
        execution_s = requests * self._cpu_s_per_execution
        if self.threads is not None:
            self.threads.reserve(self._timer.now(), self._cpu_s_per_execution)
            self.cpu_s += execution_s
            return 0.0
        shares = min(requests, self._cores)
        for _ in range(shares - 1):
            self._resources.reserve_cpu(self._timer.now(), execution_s / shares)
            self.cpu_s += execution_s / shares
        return execution_s / shares


def client_cpu_s(config: Config) -> float:
    """Return how much CPU time the requests of clients may have reserved in advance.

    A heartbeat waits for a few such reservations, so each is at most a quarter of its interval.
    """
    requests_cpu_s = CLIENT_CPU_REQUESTS * config.cpu_us_per_client_request * 1e-6
    bytes_cpu_s = CLIENT_CPU_BYTES * config.cpu_ns_per_byte * 1e-9
    reserved_s = max(requests_cpu_s, bytes_cpu_s)
    limit_s = config.heartbeat_interval_ms / 4e3  # A quarter of the interval, in seconds.
    return min(reserved_s, limit_s) if reserved_s else limit_s


def _split_into_chunks(sizes: Sequence[int]) -> list[tuple[slice, int, int]]:
    """Split a frame into chunks, so that its first messages need not wait for its last.

    Return for each chunk the positions of its messages, their number, and their bytes with framing.
    """
    if len(sizes) == 1:  # The common case.
        return [(_FIRST_MESSAGE, 1, sizes[0] + FRAME_BYTES_MIN)]
    chunks = []
    start, chunk_bytes = 0, 0
    for stop, size in enumerate(sizes, 1):
        chunk_bytes += size
        if chunk_bytes >= CHUNK_BYTES or stop == len(sizes):
            chunks.append((slice(start, stop), stop - start, chunk_bytes + FRAME_BYTES_MIN))
            start, chunk_bytes = stop, 0
    return chunks
