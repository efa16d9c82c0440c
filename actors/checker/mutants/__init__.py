"""Deliberate bugs, by subject."""

from actors.checker.mutant import Mutant
from actors.checker.mutants import (
    catching_up,
    dissemination,
    groups,
    mencius,
    raft,
    reads,
    relays,
    restarts,
    votes,
)

_MODULES = votes, restarts, catching_up, dissemination, reads, relays, raft, mencius, groups

MUTANTS = tuple(
    each for module in _MODULES for each in vars(module).values() if isinstance(each, Mutant)
)
"""All mutants."""
