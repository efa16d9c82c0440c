"""Mutants: deliberate bugs in the protocols that the checkers must find.

A mutant is a faulty method that replaces the original while `patched` is active. Each one breaks a
single rule of the protocol. The function gives its name, and the docstring its description.
The package `mutants` declares them with the decorator `mutant`.

`find_failing_seed` searches for a case in which the checkers notice the bug. It runs the cases that
are most likely to fail, always in the same order.
"""

import itertools
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from typing import Any, NamedTuple
from unittest import mock

from actors.checker.scenarios import Case, run_case
from actors.checker.violations import checker_of
from actors.protocols.log.log import Entry, Log
from actors.protocols.raft.entries import RaftEntries
from actors.protocols.types import Instance, View

SEEDS_MAX = 20_000
"""The number of cases after which the search for one mutant gives up."""
HUNT_S = 600.0
"""The CPU time after which the search for one mutant gives up."""

# Values for the argument `protocols` of `mutant`. They are tuples, so they can be joined with `+`.
JPAXOS = ("jpaxos",)
SPAXOS = ("spaxos",)
BOTH = JPAXOS + SPAXOS
"""JPaxos and S-Paxos, for a bug in code that the two share."""
MANDATOR = ("mandator",)
PIGPAXOS = ("pigpaxos",)
COMPARTMENTALIZED = ("compartmentalized",)
RAFT = ("raft",)
MENCIUS = ("mencius",)

Method = Callable[..., Any]


class Mutant(NamedTuple):
    """A deliberate bug, and the cases that are most likely to reveal it."""

    original: Method
    scenarios: tuple[str, ...]
    protocols: tuple[str, ...]
    replicas: tuple[int, ...]
    faulty: Method
    """Replaces `original`."""

    @property
    def name(self) -> str:
        """Name of the bug."""
        return self.faulty.__name__.replace("_", "-")

    @property
    def what(self) -> str:
        """Short description of the bug."""
        description = self.faulty.__doc__ or ""
        return description[:1].lower() + description[1:].rstrip(".")

    @contextmanager
    def patched(self) -> Iterator[None]:
        """Activate the bug within this context.

        Assertions of the log are disabled. The checkers must find the bug without their help.
        """
        with ExitStack() as stack:
            for original, replacement in (*_UNASSERTED, (self.original, self.faulty)):
                name = f"{original.__module__}.{original.__qualname__}"
                stack.enter_context(mock.patch(name, replacement))
            yield


def mutant(
    original: Method,
    *scenarios: str,
    protocols: tuple[str, ...] = JPAXOS,
    replicas: tuple[int, ...] = (3, 5),
) -> Callable[[Method], Mutant]:
    """Return a decorator that turns a faulty function into a `Mutant` of the method `original`.

    Without `scenarios`, the mutant runs in those that change views often.
    """
    scenarios = scenarios or ("views", "network", "plots")

    def decorate(faulty: Method) -> Mutant:
        return Mutant(original, scenarios, protocols, replicas, faulty)

    return decorate


class DetectedMutant(NamedTuple):
    """The first case that fails with a mutant."""

    case: Case
    problem: str
    """The worst violation: the name of the checker, a colon and a description."""
    seeds: int
    """The number of cases run, including this one. Cases that share a seed count separately."""

    @property
    def caught_by(self) -> str:
        """Name of the checker that found the bug."""
        return checker_of(self.problem)


def find_failing_seed(
    mutant: Mutant, seeds_max: int = SEEDS_MAX, seconds: float = HUNT_S
) -> DetectedMutant | None:
    """Return the first case that fails with the bug and passes without it, or None.

    The search ends after `seconds` of CPU time, so that other work on the machine changes nothing.
    """
    end_s = time.process_time() + seconds
    for cases_run, case in enumerate(itertools.islice(cases(mutant), seeds_max), 1):
        with mutant.patched():
            problems = run_case(case).problems
        if problems and not run_case(case).problems:
            return DetectedMutant(case, problems[0], cases_run)
        if time.process_time() >= end_s:
            break
    return None


def cases(mutant: Mutant) -> Iterator[Case]:
    """Yield the cases of a mutant without end, alternating between its settings."""
    for seed in itertools.count(1):
        for replicas, scenario, protocol in itertools.product(
            mutant.replicas, mutant.scenarios, mutant.protocols
        ):
            yield Case(seed, protocol, replicas, scenario)


# --- Methods of the log without their assertions ------------------------------------------------


def _accept_anything(self: Entry, view: View, value: bytes) -> None:
    """Accept even in a lower view, or a second value in a view or after a decision."""
    self.accepted_view = view
    self.value = value


def _decide_anything(self: Log, instance: Instance, value: bytes) -> None:
    """Record a decision, even if the instance is decided for another value."""
    entry = self.entry(instance)
    entry.value = value
    entry.decided = True
    self._advance()


def _drop_undecided(self: RaftEntries, instance: Instance) -> None:
    """Delete entries from `instance` on. Keep committed ones, where the original would assert."""
    end = max(instance, self.first_undecided)
    for dropped in range(end, self.end):
        self._entries.pop(dropped, None)
    self.end = min(self.end, end)


def _append_anywhere(self: RaftEntries, instance: Instance, view: View, value: bytes) -> None:
    """Store an entry, even if it leaves a gap after the end of the log."""
    entry = self.find(instance)
    if entry is not None and entry.accepted_view != view:
        self.delete_from(instance)
    Log.accept(self, instance, view, value)


def _contains_any_decision(self: RaftEntries, index: Instance, term: View) -> bool:
    """Return whether the entry has this term. A committed one counts, whatever its term is."""
    return index < self.first_undecided or (index < self.end and self.term_at(index) == term)


_UNASSERTED = (
    (Entry.accept, _accept_anything),
    (Log.decide, _decide_anything),
    (RaftEntries.accept, _append_anywhere),
    (RaftEntries.contains, _contains_any_decision),
    (RaftEntries.delete_from, _drop_undecided),
)
"""Each method of the log that asserts an invariant, and its replacement while a mutant runs."""
