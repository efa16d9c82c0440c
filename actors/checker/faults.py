"""The faults that are planned for a simulated run, and the scheduler that injects them.

An independent fault has a time that counts from the start of the run. In an attack, each time after
the first counts from the previous fault. Any fault may also wait for a condition, such as that a
certain replica leads.
"""

from collections.abc import Callable, Collection, Iterator, Sequence
from functools import partial
from typing import NamedTuple

from actors.protocols.types import ReplicaId
from actors.simulation.simulator import Simulator

FAULTS_S = 0.2
"""For how long faults usually happen, in simulated seconds from the start of a run."""
WAIT_MAX_S = 0.1
"""How long a fault usually waits for its condition before it happens anyway."""
POLL_S = 0.000_5
"""How often to check the condition."""

Action = Callable[[], None]
Condition = Callable[[], bool]
Hosts = Sequence[ReplicaId]


def always() -> bool:
    """Return True. This is the condition of a fault that does not wait."""
    return True


class Fault(NamedTuple):
    """A planned fault."""

    at_s: float
    description: str
    act: Action
    condition: Condition = always
    """State that the fault waits for once its time has come."""
    follows: bool = False
    """Whether `at_s` counts from the previous fault, as within an attack."""
    wait_max_s: float = WAIT_MAX_S
    """How long the fault waits for its condition."""


Draw = Callable[[], Iterator[Fault]]
"""Draws faults of one kind."""


class FaultScheduler:
    """Injects faults into a simulator. The number of a fault is its index in `faults`.

    The list has at most one chain of faults that follow each other, which may hold several attacks.
    """

    def __init__(self, world: Simulator, faults: Sequence[Fault]) -> None:
        self.faults = faults
        self.attacks_finished = False
        self.went_as_planned = True
        """Whether each fault so far found the state that it waits for."""
        self._world = world
        self._skipped: Collection[int] = ()
        self._is_over = False

    def begin(self, without: Collection[int] = ()) -> None:
        """Schedule the faults, except those whose numbers are in `without`."""
        self._skipped = without
        for number, fault in enumerate(self.faults):
            if not fault.follows:
                self._plan(number, fault.at_s)

    @property
    def has_attacks_left(self) -> bool:
        """Whether a sequence of attacks has not ended yet."""
        return not self.attacks_finished and any(fault.follows for fault in self.faults)

    def end(self) -> None:
        """Cancel all further faults."""
        self._is_over = True

    def _plan(self, number: int, due_s: float) -> None:
        until_s = due_s + self.faults[number].wait_max_s
        self._world.schedule(due_s, partial(self._inject, number, until_s))

    def _inject(self, number: int, until_s: float) -> None:
        """Inject a fault once its condition holds, or at `until_s`. Then plan its successor."""
        fault, now = self.faults[number], self._world.now
        if self._is_over:
            return
        is_met = fault.condition()
        if now < until_s and not is_met:
            self._world.schedule(now + POLL_S, partial(self._inject, number, until_s))
            return
        self.went_as_planned &= is_met
        if number not in self._skipped:
            fault.act()
        successor = number + 1
        if successor < len(self.faults) and self.faults[successor].follows:
            self._plan(successor, now + self.faults[successor].at_s)
        elif fault.follows:
            self.attacks_finished = True
