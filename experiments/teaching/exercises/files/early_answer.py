"""Acknowledged before it was stored.

Now hosts crash and restart. A restarted replica knows only what is on its disk. This one tells the
leader that it has accepted a batch, and then writes it to disk. If it crashes in between, the
leader counts a vote that no longer exists.

Let every vote survive a crash.
"""

from actors.protocols.registry import Protocol
from actors.protocols.types import NodeId
from experiments.teaching.exercises.paxos import CRASH_MODELS, Accepted, Paxos


class Replica(Paxos):
    """A replica that survives crashes."""

    def vote(self, leader: NodeId, view: int, number: int, batch: bytes) -> None:
        """Vote for a batch that the leader of `view` proposes."""
        self.send(leader, Accepted(view, number))
        self.accept(view, number, batch)  # Writes to disk.


PROTOCOL = Protocol("early_answer", "exercise 7", Replica, crash_models=CRASH_MODELS)
