"""Runs one node on a host with limits, in virtual time."""

import asyncio
from collections.abc import Sequence
from types import SimpleNamespace

from actors.host_limits.actor_limits import ActorLimits
from actors.host_limits.limited_runner import LimitedNodeRunner
from actors.host_limits.resource_budget import HostResources
from actors.protocols.config import Config
from actors.protocols.messages import Accept, Message, Replies
from actors.protocols.node import Effect
from actors.protocols.types import NodeId, RemoteProtocolError
from actors.transport.codec import encode
from tests.actors.protocols.manual_network import columns
from tests.support.virtual_clock import VirtualClock

ME, PEER, OTHER = (NodeId("replica", number) for number in range(3))
LOCAL, CLIENT_ACTOR = NodeId("coordinator", 0), NodeId("client_actor", 0)
ACCEPT = Accept(0, 1)
REPLY = encode(Replies(columns((0, 1, b"")).encode()))
ALONE = {"requests_per_frame_max": 1}


class Recorder:
    """A transport that only records messages."""

    def __init__(self, config: Config) -> None:
        self.frame_bytes_max = config.frame_bytes_max
        self.queue_bytes_max = config.queue_bytes_max
        self.sent: list[tuple[NodeId, bytes]] = []
        self.apart: list[bool] = []
        self.unreached: set[NodeId] = set()

    def reaches(self, peer: NodeId) -> bool:
        return peer not in self.unreached

    def send(self, to: NodeId, encoded: Sequence[bytes], *, apart: bool = False) -> None:
        self.sent += [(to, each) for each in encoded]
        self.apart.append(apart)

    def queued_bytes(self) -> int:
        return 7

    def gauges(self) -> dict[str, float]:
        return {}

    def counts(self) -> dict[str, float]:
        return {"frames_dropped": 3}


class Rig:
    """A node on a host with limits. It records the messages that it receives and sends."""

    def __init__(self, clock: VirtualClock | None = None, **settings: float) -> None:
        config = Config(**{"egress_mbit_s": 8.0, "ingress_mbit_s": 8.0, **ALONE, **settings})
        self.clock = clock or VirtualClock()
        self.network = Recorder(config)
        self.delivered: list[tuple[float, NodeId, list[Message]]] = []
        self.refused: Message | None = None
        self.executor = SimpleNamespace(executed_here=0, batches=0, requests=0)
        limits = ActorLimits(config, HostResources(config), self.executor, self.clock)

        async def make() -> LimitedNodeRunner:
            connect = lambda _: self.network  # noqa: E731
            return LimitedNodeRunner(ME, self, connect, None, self.clock, limits=limits)

        self.limited = asyncio.run(make())
        self.limited.start()

    # --- Interface of the node ---

    def start(self, now: float) -> None:
        self._read: list[tuple[NodeId, Message]] = []

    def on_message(self, sender: NodeId, message: Message, now: float) -> None:
        if message == self.refused:
            raise RemoteProtocolError("no correct peer would say that")
        self._read.append((sender, message))

    def drain(self) -> list[Effect]:
        """Record the messages of one read."""
        if self._read:
            sender, _ = self._read[0]
            messages = [message for _, message in self._read]
            self.delivered.append((self.clock.now(), sender, messages))
            self._read = []
        return []

    def counts(self) -> dict[str, float]:
        return {}

    # --- Actions of a test ---

    def send(self, to: NodeId, *encoded: bytes, apart: bool = False) -> None:
        self.limited.send(to, encoded or [REPLY if to == CLIENT_ACTOR else encode(ACCEPT)], apart)

    def receive(self, sender: NodeId, *messages: Message) -> None:
        read = list(messages or [ACCEPT])
        self.limited.received(sender, read, [len(encode(each)) for each in read])

    def sent_at(self) -> float:
        """Run until a message is sent, and return the time."""
        before = len(self.network.sent)
        assert self.clock.run(10.0, lambda: len(self.network.sent) > before)
        return self.clock.now()

    def delivered_at(self) -> float:
        """Run until a message is delivered, and return the time."""
        before = len(self.delivered)
        assert self.clock.run(10.0, lambda: len(self.delivered) > before)
        return self.clock.now()

    def cpu_us(self) -> float:
        return self.limited.counts()["modelled_cpu_s"] * 1e6
