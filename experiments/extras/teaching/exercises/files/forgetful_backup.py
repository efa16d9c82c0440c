"""The backup forgets.

In primary-backup replication, the leader sends each batch of requests to all backups, and replies
once all of them have acknowledged it. But these backups discard the batches. If the leader crashes,
the state is lost.

Make the backups execute the requests, too.
"""

from typing import Any

from paxoscope.protocol import FixedLeaderReplica, Message, NodeId, Protocol


class Store(Message, frozen=True, tag=90):
    """The leader sends a batch of requests to its backups."""

    number: int
    requests: bytes


class Stored(Message, frozen=True, tag=91):
    """A backup has received a batch."""

    number: int


class Replica(FixedLeaderReplica):
    """The leader or a backup."""

    def __init__(self, *arguments: Any) -> None:
        super().__init__(*arguments)
        self.batches: dict[int, bytes] = {}  # Those that some backups have not received.
        self.missing: dict[int, int] = {}  # How many backups have not received each of them.

    def replicate(self, number: int, batch: bytes) -> None:
        """Send a new batch to all backups. Only the leader calls this."""
        self.batches[number] = batch
        self.missing[number] = len(self.others)
        self.out.broadcast(self.others, Store(number, batch))

    def on_message(self, sender: NodeId, message: Message, now: float) -> None:
        """Handle a message from another replica."""
        match message:
            case Store(number, requests):
                self.out.send(sender, Stored(number))
            case Stored(number):
                self.missing[number] -= 1
                if self.missing[number] == 0:
                    self.execute(number, self.batches.pop(number))
            case _:
                super().on_message(sender, message, now)


PROTOCOL = Protocol("forgetful_backup", "exercise 1", Replica, messages=(Store, Stored))
