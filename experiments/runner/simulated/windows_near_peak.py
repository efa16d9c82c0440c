"""Chooses the windows of an open loop near the peak, where short pilots cannot see an overload.

The peak's windows are known to sustain the rate. Other windows replace them only after beating them
in a simulation of the whole run. To find a rival, simulations of a part of the run move from the
peak's windows towards the previous rate's, for as long as the latency falls. If that gains nothing,
they move towards 1, since fuller batches relieve a CPU. All of them use the seed of the pilots, so
a lucky result is not the one reported.
"""

import math
from collections.abc import Iterator

from msgspec.structs import replace

from actors.simulation.pilot import PilotRun
from actors.simulation.run import SimulationError
from experiments.runner.planning import simulation_cost
from experiments.runner.simulated.window_scan import (
    SEED,
    TIE_RATIO,
    open_loop_latency_s,
    pilot_workload,
)
from experiments.suite.run_config import RunConfig

Windows = dict[str, int]

MOVES = 3
"""The number of equal factors that lead from the peak's windows to the previous rate's."""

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


def best_between(
    config: RunConfig, of_peak: Windows, of_previous: Windows, budget_s: float
) -> Windows:
    """Return the best windows for a simulated `config`. Rivals share `budget_s` of nominal time."""
    best = peak = _Simulation(config, of_peak)
    for last in of_previous, dict.fromkeys(of_peak, 1):
        for windows in _path(of_peak, last)[1:]:
            rival = _Simulation(config, windows)
            if PART * rival.nominal_s > budget_s:
                break
            budget_s -= PART * rival.nominal_s
            if TIE_RATIO * rival.latency_s(PART) >= best.latency_s(PART):
                break
            best = rival
        if best is not peak:
            break
    else:
        return of_peak
    # Queues only grow after the first part, so the peak's windows may lose without running on.
    whole_s = best.latency_s(1)
    return (
        best.windows if whole_s < peak.latency_s(PART) or whole_s < peak.latency_s(1) else of_peak
    )


def _path(first: Windows, last: Windows) -> list[Windows]:
    """Return distinct windows from `first` to `last`. A path that narrows them goes on to 1."""
    ends = [(first, last)]
    if math.prod(last.values()) < math.prod(first.values()):
        ends.append((last, dict.fromkeys(first, 1)))
    steps = (step for start, end in ends for step in _between(start, end))
    return [dict(zip(first, values, strict=True)) for values in dict.fromkeys(steps)]


def _between(start: Windows, end: Windows) -> Iterator[tuple[int, ...]]:
    for move in range(MOVES + 1):
        yield tuple(round(start[key] * (end[key] / start[key]) ** (move / MOVES)) for key in start)
