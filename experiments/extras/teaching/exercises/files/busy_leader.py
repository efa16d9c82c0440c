"""Offload the leader.

The leader sends each batch to all backups. With five hosts it sends everything four times, while
the uplinks of the backups are idle. So the leader's uplink saturates first, and limits throughput.

Change the protocol so that no host sends a batch more than once. All hosts must still execute it,
the leader last. In this exercise no message is lost and no host crashes.
"""

from experiments.extras.teaching.exercises.files.primary_backup import (
    Copied,
    Copy,
    PrimaryBackupReplica,
)
from paxoscope.protocol import Message, NodeId, Protocol


class Replica(PrimaryBackupReplica):
    """The leader, which is replica 0, or a backup. `self.me` is the number of this one."""

    def replicate(self, number: int, batch: bytes) -> None:
        """Send a new batch to all backups. Only the leader calls this."""
        self.batches[number] = batch
        self.missing[number] = len(self.others)  # It waits for so many acknowledgements.
        self.out.broadcast(self.others, Copy(number, batch))

    def on_message(self, sender: NodeId, message: Message, now: float) -> None:
        """Handle a message. `self.out.send(NodeId("replica", 2), message)` would send one."""
        if isinstance(message, Copy):
            sender = NodeId("replica", 0)  # The leader gets `Copied`, whoever has sent the batch.
        super().on_message(sender, message, now)


PROTOCOL = Protocol("busy_leader", "exercise 8", Replica, messages=(Copy, Copied))
