"""Two batches, one number.

A new leader has asked a majority what they have accepted. Two replicas may name different batches
for the same number, from leaders of different views. One of them may be decided, and clients may
have their replies. The new leader must propose that one again.

Choose the right batch for each number.
"""

from collections.abc import Iterable

from actors.protocols.registry import Protocol
from experiments.teaching.exercises.paxos import CRASH_MODELS, Batches, Paxos


class Replica(Paxos):
    """A replica that learns from the answers to its `Prepare`."""

    def choose(self, promises: Iterable[Batches]) -> dict[int, bytes]:
        """Return the batch to propose again for each number.

        There is one answer from each replica of a majority. It has the last batch that the replica
        has accepted for each number, with the view of the leader that proposed it.
        """
        chosen: dict[int, bytes] = {}
        for accepted in promises:
            for number, (view, batch) in accepted.items():
                chosen.setdefault(number, batch)
        return chosen


PROTOCOL = Protocol("wrong_choice", "exercise 5", Replica, crash_models=CRASH_MODELS)
