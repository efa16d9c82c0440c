"""Surveys how close the windows that pilots choose are to the best, on generated settings.

    python -m tests.benchmarks.windows FIRST_SEED [--count 40]

Each setting runs with its chosen windows, and with all combinations of windows of 1, 2, 4, … 64.
These runs have another seed than the pilots. A setting passes if no combination is more than 10%
better: in throughput for a closed loop, and in median latency for an open loop. A p99 that could be
more than 10% lower at a passing median is reported too.
"""

import argparse
import time
from collections.abc import Iterator
from typing import NamedTuple

from msgspec.structs import replace

from actors.runtime.metrics import end_of_bin_s
from experiments.runner.planning.load import expected_load
from experiments.runner.planning.windows import free_windows, with_planned_windows
from experiments.runner.simulated.window_pilots import with_piloted_windows
from experiments.suite.run_config import RunConfig, conflicts
from tests.properties.drawn import PATIENT, REGIONS, Draw, row, system
from tests.support.simulated import point

WINDOWS = (1, 2, 4, 8, 16, 32, 64)
GAIN_MAX = 1.1

LATENCIES = 15
CLOSED_LOOP_REQUESTS = 200
OPEN_LOOP_REQUESTS = 800
"""The least that a run measures."""

CLIENTS_MAX = 100
"""The most closed-loop clients. An open loop offers 30% to 90% of their expected throughput."""


class Measured(NamedTuple):
    """The result of a run."""

    throughput_rps: float
    latency_ms_mean: float
    latency_ms_p50: float
    latency_ms_p99: float


Scan = dict[RunConfig, Measured]


def main() -> None:
    """Print a line per setting, and how many have passed."""
    parser = argparse.ArgumentParser()
    parser.add_argument("first_seed", type=int)
    parser.add_argument("--count", type=int, default=40)
    given = parser.parse_args()
    passed = 0
    for seed in range(given.first_seed, given.first_seed + given.count):
        config = generated(Draw(seed))
        began_s = time.process_time()
        config = with_piloted_windows(config)
        pilots_s = time.process_time() - began_s
        chosen = measure(config)
        run_s = time.process_time() - began_s - pilots_s
        others = full_scan(config)
        found = miss(chosen, others)
        passed += not found
        verdict = "; ".join(filter(None, [found or "ok", tail_miss(chosen, others)]))
        times = f"pilots {pilots_s:.1f} s, run {run_s:.1f} s"
        print(f"{seed}: {describe(config)} ({times}): {verdict}", flush=True)
    print(f"{passed} of {given.count} settings pass")


def generated(draw: Draw) -> RunConfig:
    """Return a protocol on slow hosts. About a quarter each have a WAN, a disk or an open loop."""
    settings = system(draw) | PATIENT | {"clients": int(draw.between(3, CLIENTS_MAX)), "seed": 2}
    if len(free_windows(point(**settings))) > 1:
        settings["replicas"] = 3  # The scan of two windows takes up to 49 runs.
    if draw.chance(0.2):
        settings |= {"regions": REGIONS, "client_actors": 3}
    if draw.chance(0.25):
        peak = with_planned_windows(point(**settings | {"clients": CLIENTS_MAX}))
        rate_rps = draw.uniform(0.3, 0.9) * expected_load(peak).rate_rps
        settings |= {"arrival_rate_rps": rate_rps, "clients": 1000}
    return with_fixed_length(point(**settings))


def with_fixed_length(config: RunConfig) -> RunConfig:
    """Return a run that is long enough to compare windows."""
    load = expected_load(with_planned_windows(config))
    requests = OPEN_LOOP_REQUESTS if config.arrival_rate_rps else CLOSED_LOOP_REQUESTS
    duration_s = end_of_bin_s(max(LATENCIES * load.latency_s, requests / load.rate_rps))
    warmup_s = end_of_bin_s(LATENCIES / 3 * load.latency_s)
    return replace(config, run_length="fixed", warmup_s=warmup_s, duration_s=duration_s)


def measure(config: RunConfig) -> Measured:
    """Simulate a run."""
    run = row(config)
    assert run["outcome"] == "ok", run["outcome"]
    return Measured(*(run[column] for column in Measured._fields))


def full_scan(config: RunConfig, keys: list[str] | None = None) -> Scan:
    """Measure all combinations of `WINDOWS`, until doubling a window changes no digit."""
    keys = free_windows(config) if keys is None else keys
    if not keys:
        return {config: measure(config)}
    scan: Scan = {}
    previous: list[Measured] = []
    for each in _with_each_window(config, keys[0]):
        part = full_scan(each, keys[1:])
        if list(part.values()) == previous:
            break
        scan |= part
        previous = list(part.values())
    return scan


def miss(chosen: Measured, others: Scan) -> str | None:
    """Describe the best windows, if they gain more than `GAIN_MAX`."""
    gains = {
        config: chosen.latency_ms_p50 / other.latency_ms_p50
        if config.arrival_rate_rps
        else other.throughput_rps / chosen.throughput_rps
        for config, other in others.items()
    }
    return _largest(gains, "MISS: {} is {:.0%} better")


def tail_miss(chosen: Measured, others: Scan) -> str | None:
    """Describe the open-loop windows with a passing median that lower the p99 most, if by much."""
    median_ms = min(other.latency_ms_p50 for other in others.values())
    gains = {
        config: chosen.latency_ms_p99 / other.latency_ms_p99
        for config, other in others.items()
        if config.arrival_rate_rps and other.latency_ms_p50 <= GAIN_MAX * median_ms
    }
    return _largest(gains, "{} has a {:.0%} better p99")


def describe(config: RunConfig) -> str:
    """Return the protocol, the load, the kind of hosts and the windows."""
    rate_rps = config.arrival_rate_rps
    facts = [config.protocol, f"{rate_rps:.0f} req/s" if rate_rps else f"{config.clients} clients"]
    traits = {"WAN": config.regions, "disk": config.models_disk, "groups": config.group_count > 1}
    return ", ".join([*facts, *filter(traits.get, traits), _windows(config)])


def _with_each_window(config: RunConfig, key: str) -> Iterator[RunConfig]:
    configs = (replace(config, **{key: window}) for window in WINDOWS)
    return (each for each in configs if not any(conflicts(each)))


def _largest(gains: dict[RunConfig, float], template: str) -> str | None:
    best = max(gains, key=gains.__getitem__, default=None)
    if best is None or gains[best] <= GAIN_MAX:
        return None
    return template.format(_windows(best), gains[best] - 1)


def _windows(config: RunConfig) -> str:
    return " ".join(f"{key}={getattr(config, key)}" for key in free_windows(config))


if __name__ == "__main__":
    main()
