"""Paxos without the highest-ballot rule, so that a lesson can show what goes wrong.

A correct leader proposes, in each instance, the reported value with the highest ballot. The bug is
a subclass, and not one of the checker's mutants, because a mutant patches classes that other
threads of the playground's server use at the same time.
"""

from collections.abc import Iterable

from actors.protocols.registry import Protocol
from experiments.extras.teaching.exercises.paxos import CRASH_MODELS, Batches, Paxos


class CarelessPaxos(Paxos):
    """JPaxos, whose new leader ignores the ballots in the promises."""

    def choose(self, promises: Iterable[Batches]) -> dict[int, bytes]:
        """Return for each instance the value of the promise that has arrived last."""
        values: dict[int, bytes] = {}
        for promise in promises:
            for number, (_ballot, batch) in promise.items():
                values[number] = batch
        return values


PROTOCOL = Protocol(
    "careless_paxos", "unsafe", CarelessPaxos, crash_models=CRASH_MODELS, label="Careless Paxos"
)
