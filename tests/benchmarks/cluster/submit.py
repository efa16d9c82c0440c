"""Measure the time from `paxoscope submit` to the results, on a local cluster.

    python -m tests.benchmarks.cluster.submit [SUITE] [--nodes 3]

The overhead of a run is the time to start and stop its actors and to collect their measurements.
Writing the results takes place between two runs, and is printed separately. For realistic numbers,
the machine needs a core for each node.
"""

import argparse
import math
import subprocess
import tempfile
import time
from contextlib import ExitStack
from pathlib import Path

import pandas as pd

from experiments.storage import store
from tests.support.ray_head import BIN, Head, environment, further_node, head

TOTAL_TARGET_S = 75
"""For the suite `demo` on three nodes."""

OVERHEAD_TARGET_S = 1
"""For each run after the first."""


def main() -> None:
    """Start a cluster, submit the suite, and print the times."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("suite", nargs="?", default="demo")
    parser.add_argument("--nodes", type=int, default=3)
    arguments = parser.parse_args()
    with head() as first, ExitStack() as others, tempfile.TemporaryDirectory() as out:
        for _ in range(arguments.nodes - 1):
            others.enter_context(further_node(first))
        began_s = time.monotonic()
        _submit(first, arguments.suite, Path(out))
        took_s = time.monotonic() - began_s
        print(f"from submit to results: {took_s:.1f} s; target for demo: {TOTAL_TARGET_S} s")
        _print_overhead(Path(out))


def _submit(first: Head, suite: str, out: Path) -> None:
    where = ("--address", first.address, "--out", str(out), "--remote-dir", str(first.folder))
    command = [str(BIN / "paxoscope"), "submit", suite, *where, "--follow"]
    subprocess.run(command, env=environment(), check=False)


def _print_overhead(folder: Path) -> None:
    runs = store.read_runs(folder).sort_values("started_at")
    runs = runs[runs["backend"] != "simulation"]  # Simulations overlap, and start no actors.
    if runs.empty:
        print("no runs on Ray, so there is no overhead to measure")
        return
    model_s = runs["warmup_s"] + runs["duration_s"] + runs["cooldown_s"]
    overhead_s = runs["wall_s"] - model_s * runs["dilation"]
    overhead_s = overhead_s.iloc[1:] if len(runs) > 1 else overhead_s
    print(
        f"{len(runs)} runs on Ray; overhead after the first: median {overhead_s.median():.1f} s, "
        f"maximum {overhead_s.max():.1f} s; target: {OVERHEAD_TARGET_S} s"
    )
    print(f"between two runs: {_between_s(runs):.1f} s on average")


def _between_s(runs: pd.DataFrame) -> float:
    """Return the mean time from the end of a run to the start of the next, or nan for one run."""
    began = pd.to_datetime(runs["started_at"])
    in_order = runs.loc[began.sort_values().index]
    from_first_to_last_s = (began.max() - began.min()).total_seconds()
    others = len(runs) - 1
    return float(from_first_to_last_s - in_order["wall_s"][:others].sum()) / (others or math.nan)


if __name__ == "__main__":
    main()
