"""The network ends of simulated nodes, and the bundles of messages that travel between them."""

import math
from collections.abc import Sequence

import msgspec

from actors.host_limits.actor_limits import ActorLimits
from actors.protocols.node import Send
from actors.protocols.types import neighbour_of
from actors.runtime.metrics import BIN_S, ActorMetrics
from actors.simulation.process import Process
from actors.simulation.recording import MessageRecord
from actors.transport.transport import Traffic


class Bundle(msgspec.Struct, frozen=True):
    """Messages in flight from one process to another. With none, it ends the connection."""

    port: Port
    """The port of the sender."""
    receiver: Process
    receiver_incarnation: int
    messages: Sequence[MessageRecord]
    size: int
    """In bytes, without framing."""
    frames: int
    """Frames on a real network: one, or one for each message to or from clients."""
    is_local: bool
    left_at: float
    """When it had passed the network interface of its sender, before any network delay."""
    is_urgent: bool
    late_s: float = 0.0
    """An extra delay that the recording asks for. Other bundles may overtake this one."""
    position: float = 0.0
    """Its end position in the connection, if its sender waits for a slow receiver to read it."""

    def release_sender(self) -> None:
        """Tell a sender that waits that the bundle is read, or lost."""
        if self.position and self.port.limits is not None:
            self.port.limits.backlogs.on_read(self.receiver.address, self.position)


class Port:
    """The network end of one node, from its start to its crash: its queues, limits and metrics.

    `limits` is None for a client actor.
    """

    def __init__(self, process: Process, limits: ActorLimits | None) -> None:
        self.process = process
        self.limits = limits
        self.neighbour = neighbour_of(process.address)
        """The other node of its host, to which messages are local."""
        self.metrics = ActorMetrics(BIN_S, cpu_s=lambda: 0.0, rss_bytes=lambda: 0.0)
        self.outbox: list[Send] = []
        """The messages that the node has just produced, until they are grouped into bundles."""
        self.traffic = Traffic(), Traffic()
        """Indexed by `is_local`: the traffic that leaves the host, and the local traffic."""
        self.bytes_leaving = [0, 0]
        """Indexed by `to_clients`: the bytes in flight to hosts, and to clients."""
        self.bytes_arriving = [0, 0]
        """Indexed by `from_clients`: the bytes in flight from hosts, and from clients."""
        self.frames_dropped = 0
        self.messages_cut = 0
        self.crashed_at = math.inf

    @property
    def queued_bytes(self) -> float:
        """How many bytes wait for the network or the CPU."""
        backlog_bytes = self.limits.backlogs.size if self.limits else 0
        return sum(self.bytes_leaving) + sum(self.bytes_arriving) + backlog_bytes

    def counts(self) -> dict[str, float]:
        """Return the same counts as the real transport reports."""
        network_traffic, local_traffic = self.traffic
        return {
            **network_traffic.counts("network"),
            **local_traffic.counts("local"),
            "frames_dropped": self.frames_dropped,
            "messages_cut": self.messages_cut,
            **(self.limits.counts() if self.limits else {"modelled_cpu_s": 0.0}),
        }
