"""Quorums that do not meet.

From here on, replicas elect their leader by Paxos. A batch counts once a quorum of replicas has
accepted it. A new leader asks a quorum what they have accepted. So any two quorums must have a
replica in common. Otherwise a new leader may not learn of a batch, and its clients lose it.

Return whether so many replicas are a quorum. The number of all replicas is odd.
"""

from actors.protocols.registry import Protocol
from experiments.teaching.exercises.paxos import CRASH_MODELS, Paxos


class Replica(Paxos):
    """A replica that knows when it has enough votes."""

    def is_quorum(self, replicas: int) -> bool:
        """Return whether so many replicas are enough. There are `len(self.others) + 1` of them."""
        return replicas >= len(self.others) / 2


PROTOCOL = Protocol("small_quorum", "exercise 3", Replica, crash_models=CRASH_MODELS)
