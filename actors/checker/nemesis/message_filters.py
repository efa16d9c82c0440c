"""Filters of the simulated network that watch, lose or hold back messages by their type."""

from collections import Counter
from collections.abc import Collection, Sequence
from dataclasses import dataclass

from actors.checker.attacks.steps import rises
from actors.checker.faults import Condition
from actors.protocols import messages
from actors.protocols.config import WorkloadConfig
from actors.protocols.messages import Message, kind_of
from actors.protocols.registry import PROTOCOLS
from actors.simulation.network import Pair
from actors.simulation.simulator import Simulator

MessageType = type[Message]

_OF_PAXOS = messages.Prepare, messages.PrepareOk, messages.Propose
_OF_VOTES = messages.Accept, messages.Votes, messages.Decide
"""Variants of Raft use them, too."""
_OF_ANY_LOG = (
    *(messages.Alive, messages.Requests, messages.Replies),
    *(messages.CatchUpQuery, messages.CatchUpResponse),
    *(messages.LogTruncated, messages.SnapshotQuery, messages.SnapshotChunk),
)
_OF_RECOVERY = messages.RecoveryQuery, messages.RecoveryResponse
_OF_READS = {
    "log": (),
    "leader": (messages.Reads, messages.Lease),
    "any_replica": (messages.Reads, messages.ReadIndexQuery, messages.ReadIndex),
}


def types_in_use(config: WorkloadConfig) -> list[MessageType]:
    """Return the types of messages that a system with these settings probably sends."""
    protocol = PROTOCOLS.find(config.protocol)
    types = [*_OF_ANY_LOG, *_OF_READS[config.reads_from], *protocol.messages]
    if messages.AppendEntries in protocol.messages:
        types += messages.RAFT_MESSAGES
    elif protocol.specification != "mencius":
        types += _OF_PAXOS
    if protocol.specification != "mencius":
        types += _OF_VOTES
    if config.crash_model == "epoch":
        types += _OF_RECOVERY
    if config.group_count > 1:
        types += messages.Heartbeats, messages.TimeoutNow
    return list(dict.fromkeys(types))


class LastLinks:
    """A filter that changes nothing, but notes on which link each type was last sent."""

    def __init__(self) -> None:
        self._links: dict[MessageType, Pair] = {}
        self._counts: Counter[MessageType] = Counter()

    def __call__(self, link: Pair, message: Message, delays_s: Sequence[float]) -> Sequence[float]:
        """Note a message, unless it is lost."""
        if delays_s:
            kind = kind_of(message)
            self._links[kind] = link
            self._counts[kind] += 1
        return delays_s

    def of(self, kind: MessageType) -> Pair | None:
        """Return the sender and the receiver of the last message of a type."""
        return self._links.get(kind)

    def is_sent(self, kind: MessageType) -> Condition:
        """Wait until a message of this type is sent."""
        return rises(lambda: self._counts[kind])


@dataclass(frozen=True)
class MessageFault:
    """A filter that loses messages until a time, or else holds them back until then."""

    world: Simulator
    links: Collection[Pair]
    types: Collection[MessageType]
    """Empty for all types."""
    is_hit: Condition
    """Decides for each message whose link and type match."""
    until_s: float
    loses: bool

    def __call__(self, link: Pair, message: Message, delays_s: Sequence[float]) -> Sequence[float]:
        """Return the delays of the copies of a message that remain."""
        left_s = self.until_s - self.world.now
        if left_s <= 0 or link not in self.links:
            return delays_s
        if (self.types and kind_of(message) not in self.types) or not self.is_hit():
            return delays_s
        return () if self.loses else [left_s + delay_s for delay_s in delays_s]
