"""Mutants: deliberate bugs in the protocols that the checker must find, by subject.

Each function with `@mutant` is a bug that `paxoscope check --mutants` must find. It temporarily
replaces the method that `@mutant` names first, and calls the correct method as
`<function>.original`. The strings in the decorator are the scenarios that are most likely to reveal
the bug. The docstring describes the bug, so a function without a body leaves out all that the
method does.

A docstring that ends in "(full)" or "(epoch)" names the crash model that the bug needs.
"""

from actors.checker.mutant import Mutant
from actors.checker.mutants import (
    catching_up,
    dissemination,
    groups,
    limits,
    mencius,
    raft,
    reads,
    relays,
    restarts,
    votes,
)

_MODULES = (
    *(votes, restarts, catching_up, limits, dissemination),
    *(reads, relays, raft, mencius, groups),
)

MUTANTS = tuple(
    value for module in _MODULES for value in vars(module).values() if isinstance(value, Mutant)
)
"""All mutants."""
