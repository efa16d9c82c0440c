"""Quorums that do not intersect.

From here on, the replicas run Multi-Paxos. A batch is chosen once a quorum has accepted it in phase
2. In phase 1, a new leader asks a quorum what they have accepted. So any two quorums must
intersect. Otherwise a new leader may miss a chosen batch, and acknowledged requests are lost.

Make `is_quorum` return whether that many replicas are a quorum. The number of replicas is odd.
"""

from experiments.extras.teaching.exercises.paxos import CRASH_MODELS, Paxos
from paxoscope.protocol import Protocol


class Replica(Paxos):
    """A replica that knows when it has enough votes."""

    def is_quorum(self, replicas: int) -> bool:
        """Return whether that many replicas are a quorum, out of `len(self.others) + 1`."""
        return replicas >= len(self.others) / 2


PROTOCOL = Protocol("small_quorum", "exercise 3", Replica, crash_models=CRASH_MODELS)
