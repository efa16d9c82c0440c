"""The late message.

The replicas have suspected their leader and elected a new one. Now a delayed proposal from the old
leader arrives. This replica accepts it, although it has promised in phase 1 to ignore all lower
views (ballots), and the new leader relies on that promise.

Keep the promise: accept no proposal from a lower view.
"""

from experiments.extras.teaching.exercises.paxos import CRASH_MODELS, Paxos
from paxoscope.protocol import NodeId, Protocol


class Replica(Paxos):
    """A replica that votes for the batches of a leader."""

    def on_propose(self, leader: NodeId, view: int, number: int, batch: bytes) -> None:
        """Handle a proposal in `view` (phase 2a). This replica has promised `self.view`."""
        self.vote(leader, view, number, batch)


PROTOCOL = Protocol("late_message", "exercise 6", Replica, crash_models=CRASH_MODELS)
