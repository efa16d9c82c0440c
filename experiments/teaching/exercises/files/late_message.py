"""The late message.

A leader was silent, and the others have elected a new one. Now an old message arrives: the old
leader proposes a batch. This replica accepts it, although the new leader relies on its promise to
ignore older ones.

Accept only what the leader of the highest view proposes.
"""

from actors.protocols.registry import Protocol
from actors.protocols.types import NodeId
from experiments.teaching.exercises.paxos import CRASH_MODELS, Paxos


class Replica(Paxos):
    """A replica that votes for the batches of a leader."""

    def on_propose(self, leader: NodeId, view: int, number: int, batch: bytes) -> None:
        """Handle a proposal of the leader of `view`. This replica follows that of `self.view`."""
        self.vote(leader, view, number, batch)


PROTOCOL = Protocol("late_message", "exercise 6", Replica, crash_models=CRASH_MODELS)
