"""Runs a node on an event loop: pass it an event, drain it, perform its effects.

All messages of one read are passed to the node before it is drained, so that they are answered
together. Messages of one drain to one peer share a frame, except between clients and hosts, where
`requests_per_frame_max` applies. With a journal, messages wait until the records that were stored
before them are durable (`group_commit`).
"""

import asyncio
import logging
from collections import defaultdict
from collections.abc import Callable, Sequence
from functools import partial

from actors.protocols.clients.client_pool import ARRIVAL
from actors.protocols.messages import Message, kind_of
from actors.protocols.node import ConnectionObserver, Effect, Node, Send, SetTimer, Throttle
from actors.protocols.types import NodeId, RemoteProtocolError, neighbour_of
from actors.runtime.group_commit import DiskModel, GroupCommit
from actors.runtime.journal import RecordFile
from actors.runtime.sampled_runner import SampledRunner
from actors.runtime.soft_quota import SoftQuota
from actors.transport.alarm import Alarm
from actors.transport.clock import Clock
from actors.transport.codec import encode
from actors.transport.transport import Receiver, Transport

_log = logging.getLogger(__name__)


class NodeRunner(SampledRunner):
    """One node on its event loop, with its metrics and its transport.

    A node without a `journal` must not store records. All times come from `clock`, by default
    the machine's. With a `quota`, each drain ends by paying for the CPU time of the event loop.
    """

    def __init__(
        self,
        me: NodeId,
        node: Node,
        connect: Callable[[Receiver], Transport],
        journal: RecordFile | None = None,
        clock: Clock | None = None,
        *,
        disk: DiskModel | None = None,
        quota: SoftQuota | None = None,
    ) -> None:
        super().__init__(me, clock)
        self.transport = connect(self)
        self._node = node
        self._neighbour = neighbour_of(me)
        self._journal = journal
        self._quota = quota
        self._group_commit: GroupCommit | None = None
        if journal is not None:
            self._group_commit = GroupCommit(journal, self._release, self.fail, disk, quota)
        self._has_started = False
        self._timers: dict[str, asyncio.TimerHandle] = {}
        self._arrival: Alarm | None = None

    # --- Start and end ---

    def start(self) -> None:
        """Start the node."""
        self._has_started = True
        self._node.start(self._clock.now())
        self._drain()

    async def close(self) -> None:
        """Ignore all further events, and leave no connection, timer or thread."""
        if not self.failed.done():
            self.failed.set_result(None)
        await self.transport.close()
        self._clock.cancel_timers()
        if self._arrival is not None:
            self._arrival.close()
        if self._group_commit is not None:
            self._group_commit.close()

    def step(self, act: Callable[[float], None]) -> None:
        """Call `act`, a method of the node, with the time; then drain the node."""
        if self.failed.done():
            return
        try:
            act(self._clock.now())
        except Exception as error:
            self.fail(error)
        self._drain()

    # --- Calls of the transport ---

    def received(self, sender: NodeId, messages: list[Message], sizes: list[int]) -> None:
        """Pass messages to the node; raise RemoteProtocolError if `sender` may not send them.

        Messages that arrive before the node starts are dropped, because a restarted node must first
        store that it has restarted.
        """
        try:
            self._pass_to_node(sender, messages, sizes)
        finally:
            self._drain()

    def _pass_to_node(self, sender: NodeId, messages: list[Message], sizes: list[int]) -> None:
        if self.failed.done() or not self._has_started:
            return
        now = self._clock.now()
        local = sender == self._neighbour
        try:
            for message, size in zip(messages, sizes, strict=True):
                self.metrics.received(kind_of(message), size, local)
                self._node.on_message(sender, message, now)
        except RemoteProtocolError:
            raise
        except Exception as error:  # A bug in a node must stop the run, not the loop.
            self.fail(error)

    def connected(self, peer: NodeId) -> None:
        """Log a connection."""
        _log.info("%s is connected to %s", self.me, peer)

    def disconnected(self, peer: NodeId) -> None:
        """Notify the node of a lost connection, if it handles that."""
        _log.info("%s is disconnected from %s", self.me, peer)
        if self._has_started and isinstance(self._node, ConnectionObserver):
            self.step(partial(self._node.on_disconnect, peer))

    # --- Steps ---

    def _drain(self) -> None:
        if self.failed.done() or not self._has_started:
            return
        try:
            while effects := self._node.drain():
                if self._group_commit is not None:
                    effects = self._group_commit.process(effects)
                self._perform(effects)
            if self._quota is not None:
                self._quota.pay()
        except Exception as error:
            self.fail(error)

    def _release(self, sends: Sequence[Send]) -> None:
        """Send messages that were held back."""
        self.step(lambda _: self._perform(sends))

    def _perform(self, effects: Sequence[Effect]) -> None:
        by_receiver: defaultdict[NodeId, list[bytes]] = defaultdict(list)
        for effect in effects:
            if isinstance(effect, Send):
                self._encode(effect, by_receiver)
            elif isinstance(effect, SetTimer):
                self._set_timer(effect)
            elif isinstance(effect, Throttle):
                self.transport.throttle(effect.on)
            else:
                raise AssertionError(f"{self.me} has no journal for {effect!r:.80}")
        for to, encoded in by_receiver.items():
            apart = "client_actor" in (to.role, self.me.role)
            self.send(to, encoded, apart)

    def send(self, to: NodeId, encoded: Sequence[bytes], apart: bool) -> None:
        """Send encoded messages to one peer. With `apart`, each has a frame of its own."""
        self.transport.send(to, encoded, apart=apart)

    def _encode(self, effect: Send, by_receiver: defaultdict[NodeId, list[bytes]]) -> None:
        """Encode a message once, and append it to the list of each receiver in `by_receiver`."""
        message = effect.message
        self.transport.decoder.check(message)
        encoded = encode(message)
        message_type, size = kind_of(message), len(encoded)
        for to in effect.to:
            self.metrics.sent(message_type, size, to == self._neighbour)
            by_receiver[to].append(encoded)

    def _set_timer(self, timer: SetTimer) -> None:
        if timer.name == ARRIVAL and self.me.role == "client_actor":
            self._arrival = self._arrival or Alarm(self._clock, partial(self._expire, ARRIVAL))
            self._arrival.set(timer.at)
            return
        if timer.name in self._timers:
            self._timers[timer.name].cancel()
        self._timers[timer.name] = self._clock.call_at(timer.at, self._expire, timer.name)

    def _expire(self, name: str) -> None:
        self._timers.pop(name, None)
        self.step(lambda now: self._node.on_timer(name, now))

    def queued_bytes(self) -> float:
        """Return how many bytes wait for the network."""
        return self.transport.queued_bytes()

    def gauges(self) -> dict[str, float]:
        """Return the gauges of the node and its transport, and the bytes that wait to be sent."""
        return {
            **self._node.gauges(),
            **self.transport.gauges(),
            "queued_bytes": self.queued_bytes(),
        }

    def counts(self) -> dict[str, float]:
        """Return the counts of the node, its transport, its journal and its quota."""
        return {
            **self._node.counts(),
            **self.transport.counts(),
            **(self._journal.counts() if self._journal else {}),
            **({"charged_s": self._quota.charged_s} if self._quota else {}),
            **super().counts(),
        }
