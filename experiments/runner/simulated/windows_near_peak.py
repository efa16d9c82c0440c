"""Chooses the windows of an open loop near the peak, where short pilots cannot see an overload.

The peak's windows are known to sustain the rate. Other windows replace them only after beating them
in a simulation of the whole run. To find a rival, simulations of a part of the run move one window
at a time from the peak's value towards the previous rate's, for as long as the latency falls. If
that gains nothing, they move it towards 1, since fuller batches relieve a CPU. All of them use the
seed of the pilots, so a lucky result is not the one reported.
"""

import math
from collections.abc import Iterator

from msgspec.structs import replace

from actors.simulation.pilot import PilotRun
from actors.simulation.run import SimulationError
from experiments.model.capacity import batch_settings
from experiments.runner.planning import simulation_cost
from experiments.runner.simulated.window_scan import (
    SEED,
    TIE_RATIO,
    open_loop_latency_s,
    pilot_workload,
)
from experiments.suite.run_config import RunConfig

Windows = dict[str, int]

MOVES_MAX = 3
"""The most equal factors that lead from the peak's window to the previous rate's."""

PART = 0.2
"""The share of the run's requests by which a rival is chosen."""


class _Simulation:
    """A run with some windows, which can be measured in part and then continued."""

    def __init__(self, config: RunConfig, windows: Windows) -> None:
        self.windows = windows
        self._config = replace(config, planned="", run_length="fixed", seed=SEED, **windows)
        self._pilot: PilotRun | None = None

    @property
    def nominal_s(self) -> float:
        """The nominal time of the whole run."""
        return simulation_cost.cpu_s(self._config)

    def latency_s(self, share: float) -> float:
        """Return the latency of the first `share` of the requests; inf if the simulation fails."""
        rate_rps = self._config.arrival_rate_rps
        requests = math.ceil(share * rate_rps * self._config.duration_s)
        try:
            if self._pilot is None:
                warmup_requests = min(math.ceil(rate_rps * self._config.warmup_s), requests)
                workload = pilot_workload(self._config)
                self._pilot = PilotRun(workload, warmup_requests, requests, rate_rps)
            return open_loop_latency_s(self._pilot.measure(requests))
        except SimulationError:
            return math.inf


class _Contest:
    """Simulates a part of the run for each rival, within a budget of nominal time."""

    def __init__(self, config: RunConfig, budget_s: float) -> None:
        self._config = config
        self._budget_s = budget_s

    def walk(self, start: _Simulation, key: str, path: list[int]) -> _Simulation | None:
        """Move a window along a path while the latency falls. Return None if it never does."""
        best = None
        for window in path:
            rival = _Simulation(self._config, start.windows | {key: window})
            if PART * rival.nominal_s > self._budget_s:
                break
            self._budget_s -= PART * rival.nominal_s
            if TIE_RATIO * rival.latency_s(PART) >= (best or start).latency_s(PART):
                break
            best = rival
        return best


def best_between(
    config: RunConfig, of_peak: Windows, of_previous: Windows, budget_s: float
) -> Windows:
    """Return the best windows for a simulated `config`. Rivals share `budget_s` of nominal time."""
    best = peak = _Simulation(config, of_peak)
    contest = _Contest(config, budget_s)
    # The window that batches requests has a narrow optimum. One for ids only has to be wide enough.
    for key in sorted(of_peak, key=lambda key: key != batch_settings(config).window):
        winners = (contest.walk(best, key, path) for path in _paths(of_peak[key], of_previous[key]))
        best = next(filter(None, winners), best)
    if best is peak:
        return of_peak
    # Queues only grow after the first part, so the peak's windows may lose without running on.
    whole_s = best.latency_s(1)
    return (
        best.windows if whole_s < peak.latency_s(PART) or whole_s < peak.latency_s(1) else of_peak
    )


def _paths(of_peak: int, of_previous: int) -> Iterator[list[int]]:
    """Yield the values to try for one window. The last path narrows it down to 1."""
    to_previous = _steps(of_peak, of_previous)
    if to_previous and of_previous < of_peak:
        yield to_previous + _steps(of_previous, 1)
    else:
        yield to_previous
        yield _steps(of_peak, 1)


def _steps(start: int, end: int) -> list[int]:
    """Return the values after `start`, up to `end`: factors of about 2, or larger if it is far.

    An `end` within a factor of 1.4 is skipped. It would tie with `start`, and so end the path.
    """
    moves = min(MOVES_MAX, round(abs(math.log2(end / start))))
    return [round(start * (end / start) ** (move / moves)) for move in range(1, moves + 1)]
