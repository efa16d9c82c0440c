"""Deliberate bugs, by subject."""

from itertools import chain

from actors.checker.mutant import Mutant
from actors.checker.mutants import (
    dissemination,
    groups,
    mencius,
    raft,
    reads,
    relays,
    restarts,
    votes,
)

MUTANTS = tuple(
    each
    for each in chain.from_iterable(
        vars(module).values()
        for module in (votes, restarts, dissemination, reads, relays, raft, mencius, groups)
    )
    if isinstance(each, Mutant)
)
"""All mutants."""
