"""Compares the announced time of simulated runs with the CPU time that they take. Run it by hand.

    python -m tests.benchmarks.time_estimate [SUITE ...] [--runs 3] [--seconds 2] [--set KEY=VALUE]

It simulates a sample of the points of each suite, by default of all shipped suites that virtual
time can run. A point without faults that would take more than `--seconds` gets a shorter window.
"""

import argparse
import random
import time
from collections.abc import Sequence
from contextlib import suppress

from msgspec.structs import replace

from experiments.errors import InputError, RunFailed
from experiments.runner.simulated_backend import simulate
from experiments.runner.time_estimate import run_s
from experiments.suite import load_suite, shipped_suites
from experiments.suite.run_config import BIN_S, RunConfig

FACTOR_MAX = 3
"""The target: by how much the announced time of a suite may be too long or too short."""


def main() -> None:
    """Print the announced and the measured time of each suite."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("suites", nargs="*", default=[*shipped_suites()])
    parser.add_argument("--runs", type=int, default=3)
    parser.add_argument("--seconds", type=float, default=2.0)
    parser.add_argument("--set", action="append", default=[])
    options = parser.parse_args()
    measure([RunConfig(network_delay_ms=10.0, backend="simulation")])  # The first run imports.
    ratios = []
    for name in options.suites:
        with suppress(InputError):  # It needs Ray.
            suite = load_suite(name, ["backend=simulation", *options.set])
            points = [*suite.points()]
            sample = random.Random(1).sample(points, min(options.runs, len(points)))
            announced_s, measured_s = measure([_shortened(p, options.seconds) for p in sample])
            ratios.append(announced_s / measured_s)
            print(
                f"{suite.name:28} announced {announced_s:6.2f} s, measured {measured_s:6.2f} s, "
                f"ratio {ratios[-1]:.2f}",
                flush=True,
            )
    within = sum(1 / FACTOR_MAX <= ratio <= FACTOR_MAX for ratio in ratios)
    print(f"{within} of {len(ratios)} suites are within a factor of {FACTOR_MAX}")


def measure(points: Sequence[RunConfig]) -> tuple[float, float]:
    """Return the announced time of a run of each point, and their CPU time, in seconds."""
    announced_s = sum(map(run_s, points))
    began_s = time.process_time()
    for point in points:
        with suppress(RunFailed):  # A sweep spends this time, too.
            simulate(point)
    return announced_s, time.process_time() - began_s


def _shortened(point: RunConfig, seconds: float) -> RunConfig:
    share = seconds / run_s(point)
    if share >= 1 or point.faults or point.run_length != "fixed":
        return point
    bins = max(1, round(share * point.load_s / BIN_S))
    return replace(point, warmup_s=0.0, duration_s=bins * BIN_S, cooldown_s=0.0)


if __name__ == "__main__":
    main()
