"""Chooses the windows of a run by pilots: short simulations of the same hosts and load.

A narrow window makes requests wait. A wide one makes batches small, so their messages use up CPUs
and links. This module decides whether a run needs pilots, and `window_scan` compares the windows.
Pilots have a fixed seed, so the choice depends only on the point. The rates of `load = "auto"` get
`window_walk` instead.
"""

import math
from functools import partial

from msgspec.structs import replace

from actors.protocols.registry import PROTOCOLS
from actors.simulation.pilot import Pilot, simulate_pilot
from actors.simulation.run import SimulationError
from actors.systems.registry import is_system
from experiments.runner.planning import simulation_cost
from experiments.runner.planning.windows import (
    free_windows,
    modelled,
    unbatched_capacity_rps,
    with_planned_windows,
)
from experiments.runner.simulated.local_pool import LocalWorkerPool, map_unordered
from experiments.runner.simulated.window_scan import (
    CLOSED_LOOP,
    WindowScan,
    pilot_workload,
    wide_windows,
)
from experiments.runner.simulated.window_walk import walked_windows
from experiments.suite.expansion import WalkStart
from experiments.suite.run_config import RunConfig

IDLE_SHARE_MAX = 0.5
"""Below this utilization, most random arrivals find no queue, so batches cannot help the median."""

BUDGET_SHARE = 1.5
"""The pilots of a run may take this multiple of its nominal time."""

BUDGET_S_MIN = 3.0
"""The pilots of a cheap run may take this much nominal time."""

PILOTS_MIN = 3
"""A run keeps the guess if its budget pays for fewer pilots."""


def with_piloted_windows(
    config: RunConfig, round_trip_s: float = 0.0, walk: WalkStart | None = None
) -> RunConfig:
    """Return `config` with the best values that pilots find for the windows that are not set.

    `round_trip_s` is the measured round trip between the real hosts of a run on Ray.
    """
    guess = with_planned_windows(config, round_trip_s)
    if not free_windows(guess) or is_system(guess.protocol) or guess.clients == 1:
        return guess
    if walk:
        return replace(guess, **walked_windows(guess, round_trip_s, walk))
    if _is_mostly_idle(modelled(guess, round_trip_s)):
        return replace(guess, **wide_windows(guess))
    run_s = simulation_cost.run_s(guess) - simulation_cost.FIXED_S  # A pilot makes no tables.
    budget_s = max(BUDGET_S_MIN, BUDGET_SHARE * run_s)
    scan = WindowScan(guess, round_trip_s, budget_s)
    if scan.first_pilot_s() > min(run_s, budget_s / PILOTS_MIN):
        return guess
    return replace(guess, **scan.best_windows())


def with_piloted_windows_isolated(
    config: RunConfig, round_trip_s: float, walk: WalkStart | None = None
) -> RunConfig:
    """Call `with_piloted_windows` from the driver, which a crash of a user's code must not end."""
    choose = partial(with_piloted_windows, round_trip_s=round_trip_s, walk=walk)
    if not (config.own_files and free_windows(config)):
        return choose(config)
    with LocalWorkerPool(1) as worker:
        *_, (_, chosen) = map_unordered(worker, choose, [config])
    return chosen if isinstance(chosen, RunConfig) else with_planned_windows(config, round_trip_s)


def run_pilot(config: RunConfig, in_flight: float, requests: int, rate_rps: float) -> Pilot | None:
    """Measure `requests` requests at about this load. Return None if the simulation fails."""
    warmup_requests = math.ceil(CLOSED_LOOP.warmup_rounds * in_flight)
    try:
        return simulate_pilot(pilot_workload(config), warmup_requests, requests, rate_rps)
    except SimulationError:
        return None


def _is_mostly_idle(config: RunConfig) -> bool:
    """Return whether an open loop leaves every resource mostly idle, even without batching.

    The costs of a user's protocol are unknown until it runs.
    """
    rate_rps = config.arrival_rate_rps
    if not rate_rps or config.protocol not in PROTOCOLS.built_in():
        return False
    return rate_rps < IDLE_SHARE_MAX * unbatched_capacity_rps(config)
