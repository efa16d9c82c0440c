"""A lost message.

The leader sends each batch to its backups once. If the network loses one message, the leader waits
forever.

Retransmit each batch to the backups that have not acknowledged it, until all of them have. Messages
may also be duplicated or delayed.
"""

from typing import Any

from experiments.extras.teaching.exercises.files.primary_backup import (
    Copied,
    Copy,
    PrimaryBackupReplica,
)
from paxoscope.protocol import Message, NodeId, Protocol


class Replica(PrimaryBackupReplica):
    """The leader or a backup. A backup answers each `Copy(number, batch)` with `Copied(number)`."""

    def __init__(self, *arguments: Any) -> None:
        super().__init__(*arguments)
        self.silent: dict[int, set[NodeId]] = {}  # The backups that have not acknowledged a batch.

    def start(self, now: float) -> None:
        """Start the timer."""
        self.out.set_timer("repeat", now + 0.05)

    def on_timer(self, name: str, now: float) -> None:
        """Do something every 50 milliseconds."""
        self.out.set_timer("repeat", now + 0.05)

    def replicate(self, number: int, batch: bytes) -> None:
        """Send a new batch to all backups. It is in `self.batches` until all have answered."""
        self.silent[number] = set(self.others)
        super().replicate(number, batch)

    def on_message(self, sender: NodeId, message: Message, now: float) -> None:
        """Handle a message. Each backup's acknowledgement counts only once."""
        if isinstance(message, Copied):
            if sender not in self.silent[message.number]:
                return
            self.silent[message.number].remove(sender)
        super().on_message(sender, message, now)


PROTOCOL = Protocol("lost_message", "exercise 2", Replica, messages=(Copy, Copied))
