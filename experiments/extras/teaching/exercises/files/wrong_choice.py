"""Two batches, one instance.

A new leader has the promises of a quorum. Two of them may report different batches for the same
instance, accepted in different views (ballots). One of these may be chosen, and its clients may
have their replies. The leader must propose that one again in phase 2.

Pick the right batch for each instance. In the code, `number` is the instance.
"""

from collections.abc import Iterable

from experiments.extras.teaching.exercises.paxos import CRASH_MODELS, Batches, Paxos
from paxoscope.protocol import Protocol


class Replica(Paxos):
    """A replica that learns from the promises of phase 1."""

    def choose(self, promises: Iterable[Batches]) -> dict[int, bytes]:
        """Return the batch to propose again in each instance.

        There is one promise from each replica of a quorum. For each instance, it holds the last
        batch that the replica has accepted, and the view in which it did.
        """
        chosen: dict[int, bytes] = {}
        for accepted in promises:
            for number, (view, batch) in accepted.items():
                chosen.setdefault(number, batch)
        return chosen


PROTOCOL = Protocol("wrong_choice", "exercise 5", Replica, crash_models=CRASH_MODELS)
