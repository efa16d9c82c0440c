"""Paxos without its rule of the highest ballot, so that a lesson can show the harm.

It is a protocol of its own, and no mutant: those patch classes that other threads of a server use.
"""

from collections.abc import Iterable

from actors.protocols.registry import Protocol
from experiments.teaching.exercises.paxos import CRASH_MODELS, Batches, Paxos


class CarelessPaxos(Paxos):
    """JPaxos, whose new leader ignores the ballots in the promises."""

    def choose(self, promises: Iterable[Batches]) -> dict[int, bytes]:
        """Return for each instance the value of the promise that has arrived last."""
        return {number: batch for promise in promises for number, (_, batch) in promise.items()}


PROTOCOL = Protocol(
    "careless_paxos", "unsafe", CarelessPaxos, crash_models=CRASH_MODELS, label="Careless Paxos"
)
