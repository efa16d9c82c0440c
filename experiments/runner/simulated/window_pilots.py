"""Chooses the windows of a run by pilots: short simulations of the same hosts and load.

A narrow window makes requests wait. A wide one makes batches small, so their messages use up CPUs
and links. The search starts at the planner's guess, and moves one window at a time while that
helps. Pilots have a fixed seed, so the choice depends only on the point.
"""

import math
from collections.abc import Iterator
from functools import partial

from msgspec.structs import replace

from actors.simulation.pilot import Pilot, simulate_pilot
from actors.simulation.run import SimulationError
from actors.systems.registry import is_system
from experiments.runner.planning import margins, simulation_cost
from experiments.runner.planning.load import expected_load
from experiments.runner.planning.path import least_local_latency_s, sync_s
from experiments.runner.planning.sizing import Sizing
from experiments.runner.planning.windows import free_windows, modelled, widest, with_planned_windows
from experiments.runner.simulated.local_pool import LocalWorkerPool, map_unordered
from experiments.suite.run_config import RunConfig

STEP = 4
"""The factor between neighbouring windows."""

SPEEDUP_MIN = 1.04
"""A smaller speedup may be rounding: percentiles come from buckets that are 1.8% wide."""

SEED = 1
"""The seed of all window pilots. The first arrivals of seed 0 are 14% below the offered rate."""

WARMUP_ROUNDS = 2
"""The warm-up of a pilot. In one round, all requests that are in flight are answered."""

ROUNDS_MIN = 4
"""Every pilot measures at least this many rounds."""

CLOSED_LOOP_REQUESTS = 100
"""Few clients get more rounds, up to this many requests. A closed loop soon repeats itself."""

OPEN_LOOP_REQUESTS = 600
"""Random arrivals need more. Their rate then has a standard error of 4%."""

TAIL_WEIGHT = 1 / 3
"""The exponent of the p99 speedup, which a pilot estimates from only a few requests."""

COST_SHARE_MAX = 0.5
"""A run keeps the guess if one pilot would take more than this share of the run's time."""

KEYS_MAX = 256
"""A larger key-value store would take longer to load than to measure."""

_OCCUPANCY_GAUGES = {"window": "open_instances", "dissemination_window": "unstable_batches"}


def with_piloted_windows(config: RunConfig, round_trip_s: float = 0.0) -> RunConfig:
    """Return `config` with the best values that pilots find for the windows that are not set.

    `round_trip_s` is the measured round trip between the real hosts of a run on Ray.
    """
    config = with_planned_windows(config, round_trip_s)
    if not _deserves_pilots(config, round_trip_s):
        return config
    best = _WindowSearch(config, round_trip_s).best()
    return replace(config, **{key: getattr(best, key) for key in free_windows(config)})


def with_piloted_windows_isolated(config: RunConfig, round_trip_s: float) -> RunConfig:
    """Call `with_piloted_windows` from the driver, which a crash of a user's code must not end."""
    choose = partial(with_piloted_windows, round_trip_s=round_trip_s)
    guess = with_planned_windows(config, round_trip_s)
    if not (config.own_files and _deserves_pilots(guess, round_trip_s)):
        return choose(config)
    with LocalWorkerPool(1) as worker:
        *_, (_, chosen) = map_unordered(worker, choose, [config])
    return chosen if isinstance(chosen, RunConfig) else guess


def run_pilot(config: RunConfig, in_flight: float, requests: int, rate_rps: float) -> Pilot | None:
    """Measure `requests` requests at about this load. Return None if the simulation fails."""
    workload = replace(config.workload_config(), kv_keys=min(config.kv_keys, KEYS_MAX))
    try:
        return simulate_pilot(workload, math.ceil(WARMUP_ROUNDS * in_flight), requests, rate_rps)
    except SimulationError:
        return None


def is_better(new: Pilot, old: Pilot) -> bool:
    """Return whether a result gains more than it loses. Only a better mean excuses a clear loss."""
    gain, loss = _speedup(old, new), _speedup(new, old)
    return gain > max(SPEEDUP_MIN, loss) and (loss < SPEEDUP_MIN or new.mean_s < old.mean_s)


def _deserves_pilots(guess: RunConfig, round_trip_s: float) -> bool:
    if not free_windows(guess) or is_system(guess.protocol) or guess.clients == 1:
        return False
    pilot_s = _WindowSearch(guess, round_trip_s).pilot_cpu_s()
    setup_s = simulation_cost.FIXED_S  # Both estimates include it, but a pilot makes no tables.
    return pilot_s - setup_s <= COST_SHARE_MAX * (simulation_cost.run_s(guess) - setup_s)


class _WindowSearch:
    """Hill climbing over the free windows of one run, with pilots of equal length."""

    def __init__(self, config: RunConfig, round_trip_s: float) -> None:
        has_real_hosts = config.backend != "simulation" and not config.has_costs
        self._narrowest = margins.REAL_WINDOW_MIN if has_real_hosts else 1
        self._guess = replace(modelled(config, round_trip_s), seed=SEED, dilation=1.0)
        self._rate_rps, latency_s, _ = expected_load(self._guess)
        self._in_flight = self._rate_rps * latency_s
        requests = OPEN_LOOP_REQUESTS
        if self._rate_rps != config.arrival_rate_rps:  # An overloaded open loop becomes closed.
            self._guess = replace(self._guess, arrival_rate_rps=0.0)
            requests = CLOSED_LOOP_REQUESTS
        self._requests = max(requests, round(ROUNDS_MIN * self._in_flight))

    def pilot_cpu_s(self) -> float:
        """Return the expected CPU time of one pilot."""
        load_s = (WARMUP_ROUNDS * self._in_flight + self._requests) / self._rate_rps
        pilot = replace(self._guess, run_length="fixed", kv_keys=min(self._guess.kv_keys, KEYS_MAX))
        return simulation_cost.cpu_s(replace(pilot, warmup_s=0, duration_s=load_s, cooldown_s=0))

    def best(self) -> RunConfig:
        """Return settings that no neighbour beats. If the guess fails, its run will report why."""
        best, result = self._guess, self._measure(self._guess)
        tried = {best}
        while result and _speedup(result, self._ideal()) >= SPEEDUP_MIN:
            untried = (each for each in self._neighbours(best, result) if each not in tried)
            if (candidate := next(untried, None)) is None:
                break
            tried.add(candidate)
            other = self._measure(candidate)
            if other and is_better(other, result):
                best, result = candidate, other
        return best

    def _measure(self, config: RunConfig) -> Pilot | None:
        return run_pilot(config, self._in_flight, self._requests, self._rate_rps)

    def _ideal(self) -> Pilot:
        """Return the result that the request path and, by Little's law, the capacity allow."""
        config = self._guess
        capacity_rps = Sizing(config, free=()).capacity_rps(config)
        queued_s = 0.0 if config.arrival_rate_rps else config.clients / capacity_rps
        latency_s = max(least_local_latency_s(config), queued_s)
        return Pilot(capacity_rps, latency_s, latency_s, latency_s, {})

    def _neighbours(self, config: RunConfig, result: Pilot) -> Iterator[RunConfig]:
        """Yield the changes of one window that could help. No window turns back to its guess."""
        for key in free_windows(config):
            window, guess = getattr(config, key), getattr(self._guess, key)
            # A user's protocol may lack the gauge.
            occupied = int(result.gauges_max.get(_OCCUPANCY_GAUGES[key], window))
            if occupied >= window >= guess:
                yield replace(config, **{key: min(STEP * window, widest(config, key))})
            # Larger batches only help if they save work, and a window only acts if it fills.
            saves_work = config.has_costs or sync_s(config)
            if saves_work and window <= guess and min(window, occupied) > self._narrowest:
                narrower = min(window // STEP, occupied // 2)
                yield replace(config, **{key: max(self._narrowest, narrower)})
                # An open loop has a sharp optimum, just before small batches saturate a host.
                if config.arrival_rate_rps:
                    yield replace(config, **{key: max(self._narrowest, min(window, occupied) // 2)})


def _speedup(old: Pilot, new: Pilot) -> float:
    """Return the largest factor by which the mean, the median or the weighted p99 improves.

    In a closed loop, the mean stands for the throughput, and is less sensitive to bursts.
    """
    tail_speedup = math.pow(old.p99_s / new.p99_s, TAIL_WEIGHT)
    return max(old.mean_s / new.mean_s, old.median_s / new.median_s, tail_speedup)
