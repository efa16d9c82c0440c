"""Offload the leader.

The leader sends each batch to all backups. With five hosts it sends everything four times, while
the uplinks of the backups are idle. So the leader's uplink saturates first, and limits throughput.

Change the protocol so that no host sends a batch more than once. All hosts must still execute it,
the leader last. In this exercise no message is lost and no host crashes.
"""

from typing import Any

from paxoscope.protocol import FixedLeaderReplica, Message, NodeId, Protocol


class Copy(Message, frozen=True, tag=90):
    """A host sends a batch of requests to a backup."""

    number: int
    batch: bytes


class Copied(Message, frozen=True, tag=91):
    """A backup has received a batch."""

    number: int


class Replica(FixedLeaderReplica):
    """The leader, which is replica 0, or a backup. `self.me` is the number of this one."""

    def __init__(self, *arguments: Any) -> None:
        super().__init__(*arguments)
        self.batches: dict[int, bytes] = {}  # Those that some backups have not received.
        self.missing: dict[int, int] = {}  # How many backups have not received each of them.

    def replicate(self, number: int, batch: bytes) -> None:
        """Send a new batch to all backups. Only the leader calls this."""
        self.batches[number] = batch
        self.missing[number] = len(self.others)
        self.out.broadcast(self.others, Copy(number, batch))

    def on_message(self, sender: NodeId, message: Message, now: float) -> None:
        """Handle a message from another replica."""
        match message:
            case Copy(number, batch):
                self.execute(number, batch)
                self.out.send(NodeId("replica", 0), Copied(number))
            case Copied(number):
                self.missing[number] -= 1
                if self.missing[number] == 0:
                    self.execute(number, self.batches.pop(number))
            case _:
                super().on_message(sender, message, now)


PROTOCOL = Protocol("busy_leader", "exercise 8", Replica, messages=(Copy, Copied))
