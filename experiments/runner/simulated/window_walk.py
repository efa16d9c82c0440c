"""Chooses the windows of an automatic rate, by walking up its curve.

Each rate starts from the windows of the nearest measured rate below it, and keeps them unless a
pilot finds clearly better ones. So neighbouring rates have related windows, and the curve has no
cliff that comes from our choice. The peak's windows are always a rival, because they are known to
sustain the rate. From the better of the two, one window at a time is halved or doubled for as long
as the latency falls.

All pilots of a rate get the same arrivals, so a few hundred requests suffice to compare them. Their
seed is not the run's, so a lucky result is not the one reported.
"""

import math
from collections.abc import Iterable
from functools import cache, partial
from typing import NamedTuple

from msgspec.structs import replace

from actors.simulation.pilot import simulate_pilot
from actors.simulation.run import SimulationError
from experiments.runner.planning.windows import free_windows, modelled, narrowest, widest
from experiments.runner.simulated.window_scan import (
    OCCUPANCY_GAUGES,
    SEED,
    Windows,
    pilot_workload,
    wide_windows,
)
from experiments.suite.expansion import WalkStart
from experiments.suite.run_config import RunConfig

PART = 0.1
"""A pilot measures this share of the run's requests."""

GAIN_MIN = 1.1
"""Other windows must lower the latency by this factor. A smaller gain may be a pilot's noise."""


class _Result(NamedTuple):
    """What a pilot has shown about some windows."""

    windows: Windows
    latency_s: float
    """The ranked percentile; inf if the simulation has failed."""
    occupied: Windows
    """The most batches that were in each window. A window only acts as far as it fills."""

    def beats(self, other: _Result) -> bool:
        return GAIN_MIN * self.latency_s < other.latency_s


def walked_windows(guess: RunConfig, round_trip_s: float, start: WalkStart) -> dict[str, int]:
    """Return the `free_windows` of a rate. Without a lower rate, the walk starts from wide ones."""
    wide = wide_windows(guess)
    if start.is_light:
        return wide
    first = _windows_of(start.below, wide) if start.below else tuple(wide.values())
    return dict(zip(wide, _walk(guess, modelled(guess, round_trip_s), start, first), strict=True))


def _walk(guess: RunConfig, config: RunConfig, start: WalkStart, first: Windows) -> Windows:
    """Return the best windows on the way from `first`. `config` is the simulation of `guess`."""
    keys = free_windows(guess)
    pilot = cache(partial(_pilot, config, start.ranks_by_p99))
    best = pilot(first)
    if 1e3 * best.latency_s <= GAIN_MIN * start.below_latency_ms:
        return best.windows  # The added load has cost nothing, so there is nothing to gain.
    if (of_peak := pilot(_windows_of(start.peak, keys))).beats(best):
        best = of_peak
    for index, key in enumerate(keys):
        ends = narrowest(guess), widest(guess, key)
        for factor in (0.5, 2):
            before = best
            while (moved := _moved(best, index, factor, ends)) is not None:
                if not pilot(moved).beats(best):
                    break
                best = pilot(moved)
            if best is not before:
                break
    return best.windows


def _moved(result: _Result, index: int, factor: float, ends: tuple[int, int]) -> Windows | None:
    """Return the windows with one of them scaled; None if that would change nothing."""
    window, occupied = result.windows[index], result.occupied[index]
    scaled = min(max(ends[0], round(factor * occupied)), ends[1])
    if not (scaled < occupied if factor < 1 else occupied == window < scaled):
        return None
    return (*result.windows[:index], scaled, *result.windows[index + 1 :])


def _pilot(config: RunConfig, ranks_by_p99: bool, windows: Windows) -> _Result:
    """Simulate half the warm-up and a `PART` of the run with some windows."""
    by_key = dict(zip(free_windows(config), windows, strict=True))
    workload = pilot_workload(replace(config, seed=SEED, dilation=1.0, **by_key))
    rate_rps = config.arrival_rate_rps
    requests = math.ceil(PART * rate_rps * config.duration_s)
    warmup_requests = min(math.ceil(rate_rps * config.warmup_s / 2), 2 * requests)
    try:
        pilot = simulate_pilot(workload, warmup_requests, requests, rate_rps)
    except SimulationError:
        return _Result(windows, math.inf, windows)
    # A user's protocol may lack the gauges.
    seen = (int(pilot.gauges_max.get(OCCUPANCY_GAUGES[key], by_key[key])) for key in by_key)
    occupied = tuple(max(1, min(pair)) for pair in zip(seen, windows, strict=True))
    return _Result(windows, pilot.p99_s if ranks_by_p99 else pilot.median_s, occupied)


def _windows_of(config: RunConfig, keys: Iterable[str]) -> Windows:
    return tuple(getattr(config, key) for key in keys)
