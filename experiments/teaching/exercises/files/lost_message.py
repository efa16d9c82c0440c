"""A lost message.

The leader sends each batch to its backups once. If the network loses one message, the leader waits
forever.

Retransmit each batch to the backups that have not acknowledged it, until all of them have. Messages
may also be duplicated or delayed.
"""

from typing import Any

from paxoscope.protocol import FixedLeaderReplica, Message, NodeId, Protocol


class Copy(Message, frozen=True, tag=90):
    """The leader sends a batch of requests to a backup."""

    number: int
    batch: bytes


class Copied(Message, frozen=True, tag=91):
    """A backup has received a batch."""

    number: int


class Replica(FixedLeaderReplica):
    """The leader or a backup."""

    def __init__(self, *arguments: Any) -> None:
        super().__init__(*arguments)
        self.batches: dict[int, bytes] = {}  # Those that some backups have not acknowledged.
        self.missing: dict[int, set[NodeId]] = {}  # The backups that have not acknowledged them.

    def start(self, now: float) -> None:
        """Start the timer."""
        self.out.set_timer("repeat", now + 0.05)

    def on_timer(self, name: str, now: float) -> None:
        """Do something every 50 milliseconds."""
        self.out.set_timer("repeat", now + 0.05)

    def replicate(self, number: int, batch: bytes) -> None:
        """Send a new batch to all backups. Only the leader calls this."""
        self.batches[number] = batch
        self.missing[number] = set(self.others)
        self.out.broadcast(self.others, Copy(number, batch))

    def on_message(self, sender: NodeId, message: Message, now: float) -> None:
        """Handle a message from another replica."""
        match message:
            case Copy(number, batch):
                self.execute(number, batch)
                self.out.send(sender, Copied(number))
            case Copied(number) if number in self.batches:
                self.missing[number].discard(sender)
                if not self.missing[number]:
                    self.execute(number, self.batches.pop(number))
            case Copied():
                pass  # All backups have already acknowledged it.
            case _:
                super().on_message(sender, message, now)


PROTOCOL = Protocol("lost_message", "exercise 2", Replica, messages=(Copy, Copied))
