"""The leader copies each batch to all backups, and replies when all of them have it."""

from typing import Any

from actors.protocols.log.replica import FixedLeaderReplica
from actors.protocols.messages import Message
from actors.protocols.registry import Protocol
from actors.protocols.types import NodeId


class Copy(Message, frozen=True, tag=90):
    """The leader sends a batch of requests to its backups."""

    number: int
    batch: bytes


class Copied(Message, frozen=True, tag=91):
    """A backup has received a batch."""

    number: int


class PrimaryBackupReplica(FixedLeaderReplica):
    """The leader or a backup."""

    def __init__(self, *arguments: Any) -> None:
        super().__init__(*arguments)
        self.batches: dict[int, bytes] = {}  # Those that some backups have not received.
        self.missing: dict[int, int] = {}  # How many backups have not received each of them.

    def replicate(self, number: int, batch: bytes) -> None:
        """Start to order a batch. Only the leader calls this."""
        self.batches[number] = batch
        self.missing[number] = len(self.others)
        self.out.broadcast(self.others, Copy(number, batch))

    def on_message(self, sender: NodeId, message: Message, now: float) -> None:
        """Handle a message from another replica."""
        match message:
            case Copy(number, batch):
                self.execute(number, batch)
                self.out.send(sender, Copied(number))
            case Copied(number):
                self.missing[number] -= 1
                if self.missing[number] == 0:
                    self.execute(number, self.batches.pop(number))
            case _:
                super().on_message(sender, message, now)


PROTOCOL = Protocol(
    "primary_backup",
    "the leader copies all requests to its backups",
    PrimaryBackupReplica,
    messages=(Copy, Copied),
)
