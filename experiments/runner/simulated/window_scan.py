"""Finds the best windows of a run by successive halving (Jamieson and Talwalkar, AISTATS 2016).

Results have plateaus and several optima, and two windows interact. So the first heat has a short
pilot for each combination of windows on a coarse ladder. In each further heat, the best few pilots
continue to twice their length. The second heat adds the powers of two next to the best windows.
"""

import math
from collections.abc import Iterable, Iterator
from itertools import product
from typing import NamedTuple

from msgspec.structs import replace

from actors.protocols.config import WorkloadConfig
from actors.simulation.pilot import Pilot, PilotRun
from actors.simulation.run import SimulationError
from experiments.runner.planning import simulation_cost
from experiments.runner.planning.load import expected_load
from experiments.runner.planning.path import least_local_latency_s, sync_s
from experiments.runner.planning.sizing import Sizing
from experiments.runner.planning.windows import free_windows, modelled, narrowest, widest
from experiments.suite.run_config import RunConfig

Windows = tuple[int, ...]
"""A value for each of a run's `free_windows`."""


class Schedule(NamedTuple):
    """The length of the first heat's pilots. In one round, all requests in flight are answered."""

    warmup_rounds: int
    rounds_min: int
    requests_min: int
    refined_count: int
    """How many of the best windows have their neighbours tried."""


CLOSED_LOOP = Schedule(warmup_rounds=2, rounds_min=2, requests_min=20, refined_count=2)
"""A closed loop soon repeats itself, but lockstep can favour one window over both neighbours."""

OPEN_LOOP = Schedule(warmup_rounds=1, rounds_min=1, requests_min=60, refined_count=1)
"""All pilots get the same arrivals, so few requests suffice to compare them."""


class Cut(NamedTuple):
    """Which pilots continue after a heat."""

    pilots_max: int
    ratio_max: float
    """The highest latency, relative to the best of that heat."""


CUTS = (Cut(4, 1.4), Cut(3, 1.15))
"""The cuts after each heat but the last."""

TIE_RATIO = 1.03
"""A smaller ratio may be rounding: percentiles come from buckets that are 1.8% wide."""

STEP = 4
"""The factor between the rungs of the ladder."""

LADDER_TOP_MIN = 64
"""The ladder reaches at least this window, except on real hosts, whose costs are only assumed."""

TAIL_WEIGHT = 0.2
"""The weight of the p99 in an open loop. A pilot estimates it from only a few requests."""

SEED = 1
"""The seed of all window pilots. The first arrivals of seed 0 are 14% below the offered rate."""

KEYS_MAX = 256
"""A larger key-value store would take longer to load than to measure."""

OCCUPANCY_GAUGES = {"window": "open_instances", "dissemination_window": "unstable_batches"}
"""The gauge that counts the batches in each window."""


def wide_windows(guess: RunConfig) -> dict[str, int]:
    """Return windows that are a rung above the guess, and rarely fill on idle hosts."""
    return {key: min(STEP * getattr(guess, key), widest(guess, key)) for key in free_windows(guess)}


def pilot_workload(config: RunConfig) -> WorkloadConfig:
    """Return the settings of a run's pilot."""
    return replace(config.workload_config(), kv_keys=min(config.kv_keys, KEYS_MAX))


def _open_loop_latency_s(result: Pilot) -> float:
    """Return the latency by which open loops are ranked: mostly the median, and partly the p99."""
    return result.median_s * math.pow(result.p99_s / result.median_s, TAIL_WEIGHT)


class WindowScan:
    """The pilots for one run. Together they take at most `budget_s` of nominal time."""

    def __init__(self, guess: RunConfig, round_trip_s: float, budget_s: float) -> None:
        self._config = replace(modelled(guess, round_trip_s), seed=SEED, dilation=1.0)
        self._rate_rps, latency_s, _ = expected_load(self._config)
        self._is_open_loop = self._rate_rps == guess.arrival_rate_rps
        if not self._is_open_loop:  # An overloaded open loop becomes closed.
            self._config = replace(self._config, arrival_rate_rps=0.0)
        self._schedule = schedule = OPEN_LOOP if self._is_open_loop else CLOSED_LOOP
        in_flight = self._rate_rps * latency_s
        self._warmup_requests = math.ceil(schedule.warmup_rounds * in_flight)
        self._requests = max(schedule.requests_min, round(schedule.rounds_min * in_flight))
        self._keys = free_windows(guess)
        self._guess: Windows = tuple(getattr(guess, key) for key in self._keys)
        self._ladders = [_ladder(guess, key) for key in self._keys]
        self._budget_s = budget_s
        self._running: dict[Windows, PilotRun] = {}
        self._results: dict[Windows, list[Pilot]] = {}
        """The results of each pilot, by heat."""

    def first_pilot_s(self) -> float:
        """Return the nominal time of the shortest pilot with the guessed windows."""
        return self._nominal_s(self._guess, self._warmup_requests + self._requests)

    def best_windows(self) -> dict[str, int]:
        """Return the best windows. If the first pilot fails, return the guess."""
        return dict(zip(self._keys, self._best(), strict=True))

    def _best(self) -> Windows:
        # Random bursts may fill a window late, so the widest pilot stands for all that never fill.
        first = tuple(map(max, self._ladders)) if self._is_open_loop else self._guess
        if not self._reaches(first, 0) or self._is_unbeatable(first):
            return self._guess
        # The budget may not pay for all rungs, so the most promising come first.
        rungs = sorted(product(*self._ladders), key=lambda each: _distance(each, first))
        field = self._ranked([first, *rungs], 0)
        for heat, cut in enumerate(CUTS, 1):
            if not self._reaches(field[0], heat):  # A cheaper pilot must not win by default.
                break
            field = self._ranked(field[: cut.pilots_max], heat)
            if heat == 1:
                field = self._refined(field, heat)
        return field[0]

    def _refined(self, ranked: list[Windows], heat: int) -> list[Windows]:
        """Add the neighbours of the best windows to a ranking, until those stay the same."""
        refined: set[Windows] = set()
        while new := [w for w in ranked[: self._schedule.refined_count] if w not in refined]:
            refined.add(new[0])
            ranked = self._ranked([*ranked, *self._neighbours(new[0])], heat)
        return ranked

    def _neighbours(self, windows: Windows) -> Iterator[Windows]:
        """Yield the next powers of two for each window. A window only acts as far as it fills."""
        for index, (key, window) in enumerate(zip(self._keys, windows, strict=True)):
            used = min(window, self._occupied(windows, key))
            values = [2 ** ((used - 1).bit_length() - 1)] if used > self._ladders[index][0] else []
            if used == window:
                values.append(min(2 ** window.bit_length(), widest(self._config, key)))
            yield from ((*windows[:index], value, *windows[index + 1 :]) for value in values)

    def _ranked(self, field: Iterable[Windows], heat: int) -> list[Windows]:
        """Run a heat. Return the windows that finish it, best first. On a tie, the wider win."""
        finished = [each for each in dict.fromkeys(field) if self._reaches(each, heat)]
        finished.sort(key=lambda each: self._latency_s(each, heat))
        tie_s = TIE_RATIO * self._latency_s(finished[0], heat)
        tied = (each for each in finished if self._latency_s(each, heat) <= tie_s)
        return list(dict.fromkeys([max(tied, key=math.prod), *finished]))

    def _reaches(self, windows: Windows, heat: int) -> bool:
        """Continue a pilot to the end of a heat. Return False if it drops out before."""
        if windows not in self._results and self._is_redundant(windows):
            return False
        while (done := len(self._results.get(windows, ()))) <= heat:
            if (done and self._has_lost(windows, done - 1)) or not self._continue(windows, done):
                return False
        return True

    def _continue(self, windows: Windows, heat: int) -> bool:
        """Simulate one heat of a pilot. Return False if it fails or exceeds the budget."""
        requests = self._requests * 2**heat
        added = requests // 2 if heat else requests + self._warmup_requests
        cost_s = self._nominal_s(windows, added)
        if cost_s > self._budget_s or (heat and windows not in self._running):
            return False
        self._budget_s -= cost_s
        try:
            if not heat:
                workload = pilot_workload(self._with(windows))
                pilot = PilotRun(workload, self._warmup_requests, requests, self._rate_rps)
                self._running[windows] = pilot
            result = self._running[windows].measure(requests)
        except SimulationError:
            self._running.pop(windows, None)
            return False
        self._results.setdefault(windows, []).append(result)
        return True

    def _has_lost(self, windows: Windows, heat: int) -> bool:
        """Return whether a pilot was too far behind in a heat to continue."""
        rivals = (each for each, results in self._results.items() if len(results) > heat)
        best_s = min(self._latency_s(each, heat) for each in rivals)
        return self._latency_s(windows, heat) > CUTS[heat].ratio_max * best_s

    def _is_redundant(self, windows: Windows) -> bool:
        """Return whether a pilot differs from an earlier one only in windows that never fill."""
        return any(
            all(
                new == old or min(new, old) > self._occupied(earlier, key)
                for key, new, old in zip(self._keys, windows, earlier, strict=True)
            )
            for earlier in self._results
        )

    def _is_unbeatable(self, windows: Windows) -> bool:
        """Return whether a closed loop ties with what its path and its capacity allow."""
        if self._is_open_loop:
            return False
        config = self._config
        queued_s = config.clients / Sizing(config, free=()).capacity_rps(config)  # Little's law.
        tie_s = TIE_RATIO * max(least_local_latency_s(config), queued_s)
        return all(
            self._reaches(windows, heat) and self._latency_s(windows, heat) <= tie_s
            for heat in (0, 1)
        )

    def _latency_s(self, windows: Windows, heat: int) -> float:
        """Return the latency by which pilots are ranked.

        In a closed loop, the mean stands for the throughput, and is less sensitive to bursts.
        """
        result = self._results[windows][heat]
        return _open_loop_latency_s(result) if self._is_open_loop else result.mean_s

    def _occupied(self, windows: Windows, key: str) -> int:
        """Return the most batches seen in a window. A user's protocol may lack the gauge."""
        window = windows[self._keys.index(key)]
        return int(self._results[windows][-1].gauges_max.get(OCCUPANCY_GAUGES[key], window))

    def _nominal_s(self, windows: Windows, requests: int) -> float:
        """Return the nominal time of simulating these requests, without a run's fixed cost."""
        config = replace(self._with(windows), kv_keys=min(self._config.kv_keys, KEYS_MAX))
        config = replace(config, planned="", run_length="fixed", warmup_s=0, cooldown_s=0)
        duration_s = requests / expected_load(config).rate_rps
        pilot_s = simulation_cost.cpu_s(replace(config, duration_s=duration_s))
        return pilot_s - simulation_cost.FIXED_S

    def _with(self, windows: Windows) -> RunConfig:
        return replace(self._config, **dict(zip(self._keys, windows, strict=True)))


def _ladder(guess: RunConfig, key: str) -> list[int]:
    """Return the values of a window for the first heat, in ascending order."""
    bottom, top = narrowest(guess), wide_windows(guess)[key]
    is_simulated = guess.backend == "simulation"
    if guess.has_costs or (is_simulated and sync_s(guess)):
        top = min(max(top, LADDER_TOP_MIN), widest(guess, key))
    elif is_simulated:  # Larger batches would save no work.
        bottom = getattr(guess, key)
    rungs = (bottom * STEP**power for power in range(top.bit_length()))
    return [*(rung for rung in rungs if rung < top), top]


def _distance(windows: Windows, other: Windows) -> float:
    return sum(abs(math.log2(one / another)) for one, another in zip(windows, other, strict=True))
