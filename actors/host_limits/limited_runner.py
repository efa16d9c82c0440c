"""Runs a protocol node in real time, on a host whose network, CPU and disk are modelled.

`ActorLimits` computes when the host could have sent or received a message. `LimitedNodeRunner`
keeps the message in a `DelayQueue` until then, and only then passes it to the real transport or to
the node. Heartbeats are urgent: except after a pause of their receiver, they overtake other
messages and are never dropped for lack of room. What the transport would drop at once is free.

The base class `NodeRunner` connects the node to a transport, and calls `send`, `received` and
`disconnected`. The requests of a client actor take no network delay in the model, and replies take
it twice, which gives the same latency. Pairs of counters are indexed by a bool: 0 for hosts, and 1
for clients.
"""

import asyncio
import logging
from collections.abc import Callable, Collection, Sequence
from functools import partial

import msgspec

from actors.host_limits.actor_limits import ActorLimits, Chunk
from actors.host_limits.overheads import carried_requests
from actors.protocols.messages import (
    URGENT_MESSAGES,
    Alive,
    Heartbeats,
    InGroup,
    Message,
    ReadMark,
    Redirect,
    Replies,
)
from actors.protocols.node import Node
from actors.protocols.speeds import HostSpeeds
from actors.protocols.types import LocalProtocolError, NodeId, RemoteProtocolError, is_host_local
from actors.runtime.group_commit import DiskModel
from actors.runtime.journal import RecordFile
from actors.runtime.node_runner import NodeRunner
from actors.runtime.soft_quota import SoftQuota
from actors.transport.clock import Clock, DelayQueue
from actors.transport.codec import encode
from actors.transport.transport import Receiver, Transport

_HEARTBEAT_PREFIXES = encode(Alive(0, 0, 0))[:2], encode(Heartbeats([]))[:2]
"""How each of `URGENT_MESSAGES` begins when encoded: with its number of fields, and its tag."""

_REPLY_DECODER: msgspec.msgpack.Decoder[Message] = msgspec.msgpack.Decoder(
    Replies | Redirect | InGroup[Replies | Redirect]
)

_log = logging.getLogger(__name__)


class LimitedNodeRunner(NodeRunner):
    """A node runner whose actor has `limits`. Its messages wait in queues until they are due."""

    def __init__(
        self,
        me: NodeId,
        node: Node,
        connect: Callable[[Receiver], Transport],
        journal: RecordFile | None,
        clock: Clock,
        *,
        limits: ActorLimits,
        quota: SoftQuota | None = None,
    ) -> None:
        disk = DiskModel(self._sync, limits.sync_bytes_max) if limits.models_disk else None
        super().__init__(me, node, connect, journal, clock, disk=disk, quota=quota)
        self.limits = limits
        if limits.threads is not None:
            limits.threads.drain_node = self._drain
        self._dropped = 0
        self._refused = 0
        self._paused_peers: Collection[NodeId] = ()
        # Each queue keeps its order, so messages that may overtake others have their own queue.
        # All entries have the size 0, because `_leaving_bytes` and `_arriving_bytes` count instead.
        self._leaving_for_hosts = DelayQueue(clock)
        self._urgent_leaving = DelayQueue(clock)
        self._leaving_for_clients = DelayQueue(clock)
        self._local = DelayQueue(clock)
        self._arriving = DelayQueue(clock)  # Until they have passed the network interface.
        self._urgent_arriving = DelayQueue(clock)
        self._inbox = DelayQueue(clock)  # Until the CPU has processed them.
        self._synced = DelayQueue(clock)
        self._leaving_bytes = [0, 0]
        """Indexed by `is_reply`: the bytes on their way out to hosts, and to clients."""
        self._arriving_bytes = [0, 0]
        """Indexed by `is_request`: the bytes on their way in from hosts, and from clients."""

    def send(self, to: NodeId, encoded: Sequence[bytes], apart: bool) -> None:
        """Send messages when the host could, unless its queue is full."""
        sizes = list(map(len, encoded))
        if max(sizes) >= self.transport.frame_bytes_max:
            allowed = self.transport.frame_bytes_max - 1
            raise LocalProtocolError(f"message of {max(sizes)} bytes, {allowed} allowed")
        now = self._clock.now()
        send = super().send
        backlogs = self.limits.backlogs
        if is_host_local(self.me, to):
            send_now = partial(send, to, encoded, apart)
            self.limits.send_locally(now, lambda ready_at: self._local.put(ready_at, 0, send_now))
            return
        if not self.transport.reaches(to):
            backlogs.on_behind(to)
            send(to, encoded, apart)  # The transport drops and counts them.
            return
        ordinary = [message for message in encoded if not message.startswith(_HEARTBEAT_PREFIXES)]
        if 0 < len(ordinary) < len(encoded):  # Heartbeats overtake the other messages.
            self.send(
                to,
                [message for message in encoded if message.startswith(_HEARTBEAT_PREFIXES)],
                apart,
            )
            self.send(to, ordinary, apart)
            return
        is_reply = to.role == "client_actor"
        is_urgent = not ordinary
        if backlogs.applies_to(to, is_urgent=is_urgent):
            self._send_through_backlog(to, encoded, apart)
            return
        if not is_urgent and self._leaving_bytes[is_reply] > self.transport.queue_bytes_max:
            self._dropped += len(encoded)
            return
        self._leaving_bytes[is_reply] += sum(sizes)

        def pass_to_transport(part: slice) -> None:
            self._leaving_bytes[is_reply] -= sum(sizes[part])
            send(to, encoded[part], apart)

        def on_replies_left(part: slice, left_at: float, _: bool) -> None:
            """Queue `encoded[part]`, which have left the host, for the delay of both directions."""
            due_at = left_at + 2 * self.limits.delay_s
            self._leaving_for_clients.put(due_at, 0, partial(pass_to_transport, part))

        if is_reply:  # The model queues replies, and calls back when it knows their time.
            backlogs.count(to, sum(sizes))
            replies = list(map(_REPLY_DECODER.decode, encoded))
            self.limits.to_clients(now, replies, sizes, on_replies_left)
            return
        queue = self._urgent_leaving if is_urgent else self._leaving_for_hosts
        requests = self._requests_in(encoded)
        for chunk in self.limits.send(now, to, sizes, requests, is_urgent=is_urgent):
            queue.put(chunk.at + self.limits.delay_s, 0, partial(pass_to_transport, chunk.part))

    def _send_through_backlog(self, to: NodeId, encoded: Sequence[bytes], apart: bool) -> None:
        if self.limits.backlogs.is_full(to):
            self._dropped += len(encoded)
            return
        send = super().send
        sizes = list(map(len, encoded))

        def pass_to_transport(part: slice, position: float) -> None:
            self._leaving_bytes[False] -= sum(sizes[part])
            mark = [encode(ReadMark(position))] if position else []
            send(to, [*encoded[part], *mark], apart)

        def on_left(part: slice, left_at: float) -> None:
            self._leaving_bytes[False] += sum(sizes[part])
            due_at = left_at + self.limits.delay_s
            position = self.limits.backlogs.awaited_position(to)
            self._leaving_for_hosts.put(due_at, 0, partial(pass_to_transport, part, position))

        requests = self._requests_in(encoded)
        self.limits.send_through_backlog(self._clock.now(), to, sizes, requests, on_left)

    def _requests_in(self, encoded: Sequence[bytes]) -> Sequence[int]:
        """Return the number of requests in each message, if the model needs that."""
        if not self.limits.counts_requests:
            return ()
        return [carried_requests(msgspec.msgpack.decode(message)) for message in encoded]

    def set_paused_peers(self, paused: Collection[NodeId]) -> None:
        """Note which actors of the hosts do not read.

        The real sockets would show a pause too late, depending on this machine's buffers.
        """
        for peer in self._paused_peers:
            if peer not in paused:
                self.limits.backlogs.resume(peer)
        for peer in paused:
            if not is_host_local(self.me, peer):
                self.limits.backlogs.pause(peer)
        self._paused_peers = paused

    def received(self, sender: NodeId, messages: list[Message], sizes: list[int]) -> None:
        """Pass the messages of one read to the node when the host could have received them."""
        if is_host_local(self.me, sender):
            super().received(sender, messages, sizes)
            return
        if ReadMark in map(type, messages):
            self._receive_with_marks(sender, messages, sizes)
            return
        ordinary = [i for i, message in enumerate(messages) if type(message) not in URGENT_MESSAGES]
        if 0 < len(ordinary) < len(messages):  # Heartbeats overtake the other messages.
            urgent = [i for i, message in enumerate(messages) if type(message) in URGENT_MESSAGES]
            for positions in (urgent, ordinary):
                self.received(
                    sender, [messages[i] for i in positions], [sizes[i] for i in positions]
                )
            return
        is_request = sender.role == "client_actor"
        is_urgent = not ordinary
        if not is_urgent and self._arriving_bytes[is_request] > self.transport.queue_bytes_max:
            self._dropped += len(messages)
            return

        def queue_for_node(part: slice, readable_at: float, is_last: bool = True) -> None:
            deliver = partial(self._deliver, sender, messages[part], sizes[part], is_last)
            self._inbox.put(readable_at, 0, deliver)

        def on_chunk_arrived(chunk: Chunk) -> None:
            queue_for_node(chunk.part, self.limits.process(chunk))

        now = self._clock.now()
        if is_request:
            self.limits.from_clients.add(now, messages, sizes, queue_for_node)
        else:
            queue = self._urgent_arriving if is_urgent else self._arriving
            requests = list(map(carried_requests, messages)) if self.limits.counts_requests else ()
            for chunk in self.limits.receive(
                now, sender.number, sizes, requests, is_urgent=is_urgent
            ):
                queue.put(chunk.at, 0, partial(on_chunk_arrived, chunk))
        # Last, because malformed messages raise an exception above, and must not count.
        self._arriving_bytes[is_request] += sum(sizes)

    def _receive_with_marks(
        self, sender: NodeId, messages: list[Message], sizes: list[int]
    ) -> None:
        """Handle each `ReadMark` after the messages before it."""
        start = 0
        for index, message in enumerate(messages):
            if type(message) is not ReadMark:
                continue
            if start < index:
                self.received(sender, messages[start:index], sizes[start:index])
            start = index + 1
            if message.is_returned:
                self.limits.backlogs.on_read(sender, message.position)
            else:
                returned = [encode(ReadMark(message.position, is_returned=True))]
                self._after_messages(
                    self._clock.now(), partial(self.transport.send, sender, returned)
                )
        if start < len(messages):
            self.received(sender, messages[start:], sizes[start:])

    def _after_messages(self, at: float, act: Callable[[], object]) -> None:
        """Call `act` behind the messages that have come so far, by passing the same queues."""
        self._arriving.put(at, 0, partial(self._inbox.put, at, 0, act))

    def set_speeds(self, speeds: HostSpeeds) -> None:
        """Apply the speeds of this host and of the others."""
        self.limits.set_speeds(self.me.number, speeds)

    def connected(self, peer: NodeId) -> None:
        """Log a connection, on which nothing is unread yet."""
        super().connected(peer)
        self.limits.backlogs.on_read(peer)

    def disconnected(self, peer: NodeId) -> None:
        """Notify the node of a lost connection behind all messages that came before."""
        if is_host_local(self.me, peer):
            super().disconnected(peer)
            return
        self.limits.backlogs.discard(peer)
        arrives_at = self._clock.now() + self.limits.delay_s
        notify_node = partial(super().disconnected, peer)
        self._clock.call_at(arrives_at, self._after_messages, arrives_at, notify_node)

    def _deliver(
        self, sender: NodeId, messages: list[Message], sizes: list[int], is_last: bool
    ) -> None:
        """Pass messages to the node. Perform its effects only after the last ones of a piece.

        A piece is a group of client requests that the host handles as a whole.
        """
        self._arriving_bytes[sender.role == "client_actor"] -= sum(sizes)
        try:
            self._pass_to_node(sender, messages, sizes)
        except RemoteProtocolError as error:  # It is too late to disconnect the sender.
            self._refused += len(messages)
            _log.warning("%s refuses messages of %s: %s", self.me, sender, error)
        if is_last:
            self._drain()

    def _drain(self) -> None:
        super()._drain()
        self.limits.start_execution()

    def _sync(self, size: int) -> asyncio.Future[None]:
        """Return a future that ends when the modelled disk has synced `size` bytes."""
        synced: asyncio.Future[None] = self._loop.create_future()
        ends_at = self._clock.now() + self.limits.sync_s(size)
        self._synced.put(ends_at, 0, partial(synced.set_result, None))
        return synced

    def queued_bytes(self) -> float:
        """Return how many bytes wait for the modelled or for the real network."""
        in_model = sum(self._leaving_bytes) + sum(self._arriving_bytes) + self.limits.backlogs.size
        return super().queued_bytes() + in_model

    def counts(self) -> dict[str, float]:
        """Return the counts of the node, of its transport and of the model.

        `late_s` / `handed_over` is the mean delay beyond the modelled one.
        """
        # The two queues of arriving messages are left out. Their messages go on to `_inbox`, where
        # they are due at the model's time, so they and their lateness would count twice.
        leaving = self._leaving_for_hosts, self._leaving_for_clients, self._urgent_leaving
        queues = *leaving, self._local, self._inbox, self._synced
        return {
            **super().counts(),
            **self.limits.counts(),
            "modelled_messages_dropped": self._dropped,
            "modelled_messages_refused": self._refused,
            "handed_over": sum(queue.delivered for queue in queues),
            "late_s": sum(queue.total_lateness_s for queue in queues),
        }
