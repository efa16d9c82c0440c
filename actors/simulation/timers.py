"""Timers in simulated time, for the limits of hosts."""

from collections.abc import Callable

from actors.simulation.process import Process
from actors.simulation.simulator import Simulator


class WorldTimer:
    """The time of a simulation, for the limits of its hosts."""

    resolution_s = 0.0

    def __init__(self, world: Simulator) -> None:
        self._world = world

    def now(self) -> float:
        """Return the simulated time."""
        return self._world.now

    def call_at(self, at: float, act: Callable[[], None]) -> None:
        """Call `act` at this time."""
        self._world.schedule(at, act)


class ProcessTimer(WorldTimer):
    """A timer whose calls wait while a node is paused."""

    def __init__(self, world: Simulator, process: Process) -> None:
        super().__init__(world)
        self._process = process

    def call_at(self, at: float, act: Callable[[], None]) -> None:
        """Call `act` at this time, or when the node resumes."""
        self._world.schedule(at, act, self._process)
