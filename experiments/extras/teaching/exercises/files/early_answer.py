"""Acknowledged before it was stored.

Now hosts crash and recover. A restarted replica knows only what is in stable storage, on its disk.
This one sends `Accepted` to the leader (phase 2b), and only then writes its vote to disk. If it
crashes in between, the leader counts a vote that no longer exists.

Make every vote durable before the leader can count it.
"""

from experiments.extras.teaching.exercises.paxos import CRASH_MODELS, Accepted, Paxos
from paxoscope.protocol import NodeId, Protocol


class Replica(Paxos):
    """A replica that survives crashes."""

    def vote(self, leader: NodeId, view: int, number: int, batch: bytes) -> None:
        """Vote for a batch that the leader of `view` proposes."""
        self.send(leader, Accepted(view, number))
        self.accept(view, number, batch)  # Writes to disk.


PROTOCOL = Protocol("early_answer", "exercise 7", Replica, crash_models=CRASH_MODELS)
