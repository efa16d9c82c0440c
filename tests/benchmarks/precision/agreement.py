"""Measures how often two sweeps with a precision agree if only their seeds differ.

    python -m tests.benchmarks.precision.agreement [--precision 5] [--set protocol=jpaxos]

Runs each of 100 points in virtual time until it is as precise as asked, and then again. Messages
have random delays. Two results of a point agree if both their throughput and p99 intervals overlap.
Prints how many points agree, and for how many the second medians are within the first intervals.
Takes a few minutes.
"""

import argparse

import msgspec
import numpy as np
import pandas as pd
from msgspec.structs import replace

from experiments.analysis.estimates.points import medians
from experiments.analysis.estimates.precision import MEASURES
from experiments.metrics.run_metrics import run_metrics
from experiments.runner.precision_plan import PrecisionPlan
from experiments.runner.simulated.simulated_backend import simulate
from experiments.schema.rows import as_run
from experiments.suite import Suite, parse

SUITE = {
    "name": "agreement",
    "base": {
        "backend": "simulation",
        "clients": 50,
        "network_delay_ms": 20,
        "warmup_s": 0.5,
        "duration_s": 3,
    },
    "axes": {
        "protocol": ["jpaxos", "pigpaxos"],
        "jitter_ms": [0.5, 1, 1.5, 2, 3],
        "seed": [*range(0, 10_000, 1000)],  # Each repeats the question with other random delays.
    },
}

SECOND_SEED = 1_000_000


def points_of(suite: Suite) -> pd.DataFrame:
    """Run the points of a suite in this process; return their medians and intervals."""
    plan, rows = PrecisionPlan(suite, {}), []
    while run := plan.ask({"simulation"}):
        found = simulate(run.config)
        metrics = run_metrics(found.measured_config(run.config), found.tables)
        verdict = {"outcome": found.outcome, "safety": found.safety}
        row = msgspec.structs.asdict(run.config) | metrics | verdict
        of_point = {"seed": run.config.seed - run.repeat, "precision": suite.precision}
        rows.append(row | of_point)
        plan.tell(run, as_run(row))
    points = medians(pd.DataFrame(rows), suite.axes, MEASURES)
    return points.sort_values([*suite.axes], ignore_index=True)


def main() -> None:
    """Run the suite twice, and print how many points agree."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--precision", type=float, default=5.0, help="in percent")
    parser.add_argument("--set", action="append", default=[], metavar="KEY=VALUE")
    options = parser.parse_args()
    suite = parse(SUITE, [f"precision={options.precision}", *options.set])
    one = points_of(suite)
    seeds = [SECOND_SEED + int(seed) for seed in suite.axes["seed"]]
    two = points_of(replace(suite, axes=suite.axes | {"seed": seeds}))
    overlap, contain = np.ones((2, len(one)), bool)
    for measure in MEASURES:
        low, high = one[f"{measure}_low"], one[f"{measure}_high"]
        overlap &= (low <= two[f"{measure}_high"]) & (two[f"{measure}_low"] <= high)
        contain &= (low <= two[measure]) & (two[measure] <= high)
    print(f"{overlap.sum()} of {len(one)} points agree; {contain.sum()} second medians are within")
    print(f"runs: {one['repeats'].sum()} and {two['repeats'].sum()}")


if __name__ == "__main__":
    main()
