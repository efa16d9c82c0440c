"""Measures how much faster a simulated sweep is with more cores. Run it by hand, on idle cores.

    python -m tests.benchmarks.parallel [--pairs 3] [--runs 12] [--cores 2] [--ray]

Each pair sweeps the same runs once with one core and once with several. Their order alternates.
Prints the time of each sweep, from an empty folder to the last row, then the median ratio. All
results of the two sweeps must be equal.

With `--ray` the runs are tasks on a local Ray, which starts before the measurement. Otherwise they
run in processes, whose start is part of the time.
"""

import argparse
import statistics
import tempfile
import time
from contextlib import nullcontext
from pathlib import Path

from experiments.runner.on_ray.ray_connection import RayConnection
from experiments.runner.on_ray.ray_pool import RayWorkerPool
from experiments.runner.simulated.simulated_backend import SimulatedBackend
from experiments.storage import store
from experiments.storage.store import ResultsWriter
from experiments.suite import Suite, expand, load_suite
from tests.support.fixed_runs import run_all

MACHINE_COLUMNS = ["started_at", "wall_s", "commit"]


def suite_with(runs: int) -> Suite:
    """Return a suite of `runs` runs, rounded up to an even number. Each takes under a minute."""
    settings = ("backend=simulation", "clients=4000", "duration_s=3", "replicas=5")
    chosen = ("protocol=['jpaxos', 'spaxos']", f"repeats={(runs + 1) // 2}")
    overrides = [f"{each}" for each in (*settings, *chosen, "profile=srds12")]
    return load_suite("throughput", overrides)


def sweep_s(suite: Suite, folder: Path, cores: int, on_ray: bool) -> float:
    """Sweep a suite into a new folder and return the duration."""
    backend = SimulatedBackend(RayWorkerPool(None) if on_ray else None, at_once=cores)
    began_s = time.perf_counter()
    with ResultsWriter(folder, suite) as writer, backend:
        run_all(suite, expand(suite), backend=backend, results=writer)
    return time.perf_counter() - began_s


def main() -> None:
    """Sweep all pairs and print their ratios."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--pairs", type=int, default=3)
    parser.add_argument("--runs", type=int, default=12)
    parser.add_argument("--cores", type=int, default=2)
    parser.add_argument("--ray", action="store_true", help="as Ray tasks")
    options = parser.parse_args()
    suite = suite_with(options.runs)
    ratios = []
    with tempfile.TemporaryDirectory() as name, RayConnection() if options.ray else nullcontext():
        if options.ray:  # Ray starts its workers with the first tasks.
            sweep_s(suite_with(2 * options.cores), Path(name) / "warm", options.cores, True)
        for pair in range(options.pairs):
            took_s, found = {}, []
            for cores in (1, options.cores) if pair % 2 else (options.cores, 1):
                folder = Path(name) / f"{pair}-{cores}"
                took_s[cores] = sweep_s(suite, folder, cores, options.ray)
                runs = store.read_runs(folder).set_index("run_id").sort_index()
                assert set(runs["outcome"]) == {"ok"}
                found.append(runs.drop(columns=MACHINE_COLUMNS))
            assert found[0].equals(found[1]), "several at once measure something else"
            ratios.append(took_s[1] / took_s[options.cores])
            print(
                f"{pair + 1:3}: {len(runs)} runs, 1 core {took_s[1]:6.1f} s, "
                f"{options.cores} cores {took_s[options.cores]:6.1f} s, "
                f"ratio {ratios[-1]:.2f}",
                flush=True,
            )
    print(f"median ratio {statistics.median(ratios):.2f} with {options.cores} cores")


if __name__ == "__main__":
    main()
