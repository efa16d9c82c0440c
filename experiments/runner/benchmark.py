"""Runs a suite on Ray without keeping its results, and measures the memory of the actors, too."""

from pathlib import Path
from tempfile import TemporaryDirectory

import pandas as pd

from experiments.results import store
from experiments.results.store import ResultsWriter, Row
from experiments.runner.progress_display import ProgressDisplay
from experiments.runner.ray_backend import RayBackend
from experiments.runner.sweep import run_all
from experiments.suite import Suite, repeats
from experiments.terminal import Terminal

MEMORY_BASELINE_S = 10.0
"""Memory is compared with what it was after this time, or after a shorter run's warm-up."""

ROLES = ("replica", "coordinator", "client_actor")


def benchmark(suite: Suite, *, address: str | None, console: Terminal, into: list[Row]) -> None:
    """Run the points of a suite in order. Add their rows to `into`, also after an interruption."""
    runs = [run for point in suite.points() for run in repeats(suite, point)]
    with TemporaryDirectory() as folder, ResultsWriter(Path(folder), suite) as results:
        try:
            with RayBackend(address) as backend, ProgressDisplay(console, suite, runs) as display:
                run_all(suite, runs, backend=backend, results=results, observers=[display])
        finally:
            for run_id, row in results.rows().items():
                into.append(row | _memory(row, store.counters(results.folder, [run_id])))


def _memory(row: Row, counters: pd.DataFrame) -> dict[str, float]:
    """Return the MB of each role's largest actor, if any, after `settled_s` and at the end."""
    load_s = row["warmup_s"] + row["duration_s"] + row["cooldown_s"]
    settled_s = MEMORY_BASELINE_S if load_s > MEMORY_BASELINE_S else row["warmup_s"]
    settled = counters[counters["time_s"] >= settled_s].sort_values("time_s")
    by_actor = settled.reindex(columns=["role", "actor", "rss_bytes"]).groupby(["role", "actor"])
    largest = by_actor["rss_bytes"].agg(["first", "last"]).groupby("role").max() / 1e6
    memory = {"settled_s": settled_s}
    for role, (first, last) in largest.reindex(ROLES).iterrows():
        memory |= {f"rss_mb_{role}_settled": first, f"rss_mb_{role}": last}
    return memory
