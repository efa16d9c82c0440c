"""Times ten ordinary suites with defaults, and compares their results with long runs.

    python -m tests.benchmarks.first_sweeps.measure FOLDER [--against CHECKOUT] [--long] [SUITE ...]

The CPU time covers `paxoscope run`, from the command to the report, with its worker.
`--against` runs each suite in turn with another checkout, such as a release. `--long` also
simulates each point for `LONGER` times its warm-up and its measurement. `--half SEED` draws half of
the suites.
"""

import argparse
import os
import random
import subprocess
import sys
from pathlib import Path

from msgspec.structs import replace

from experiments.metrics.measurement_window import measured_window
from experiments.metrics.run_metrics import run_metrics
from experiments.runner.simulated.simulated_backend import run_parallel
from experiments.schema.rows import Run, cell, runs_in
from experiments.storage import store
from experiments.suite.run_config import RunConfig, config_of

SUITES = Path(__file__).with_name("suites")
CHECKOUT = Path(__file__).parents[3]

LONGER = 4
MEASURES = ("throughput_rps", "latency_ms_p50", "latency_ms_p99")
ERROR_MAX = 0.05


def main() -> None:
    """Print a line for each suite, and the totals."""
    parser = argparse.ArgumentParser()
    parser.add_argument("folder", type=Path)
    parser.add_argument("suites", nargs="*")
    parser.add_argument("--against", type=Path)
    parser.add_argument("--long", action="store_true")
    parser.add_argument("--half", type=int, metavar="SEED")
    given = parser.parse_intermixed_args()
    names = given.suites or sorted(path.stem for path in SUITES.glob("*.toml"))
    if given.half is not None:
        names = random.Random(given.half).sample(names, (len(names) + 1) // 2)
    checkouts = {"this": CHECKOUT, **({"other": given.against} if given.against else {})}
    totals_s = dict.fromkeys(checkouts, 0.0)
    for name in names:
        for label, checkout in checkouts.items():
            taken_s = cpu_s(checkout, name, given.folder / label / name)
            totals_s[label] += taken_s
            print(f"{name}, {label} checkout: {taken_s:.1f} s", flush=True)
    print("in all:", ", ".join(f"{label} {total_s:.0f} s" for label, total_s in totals_s.items()))
    if given.against:
        print(f"CPU ratio: {totals_s['this'] / totals_s['other']:.2f}")
    if given.long:
        runs = [
            run for name in names for run in runs_in(store.read_runs(given.folder / "this" / name))
        ]
        _print_errors(runs)


def cpu_s(checkout: Path, name: str, out: Path) -> float:
    """Run a suite with the code of a checkout, and return the CPU time of all its processes."""
    suite = SUITES / f"{name}.toml"
    command = [sys.executable, "-m", "experiments", "run", str(suite), f"--out={out.absolute()}"]
    command.append("--parallel=1")  # Each further worker adds the time of its imports.
    environment = os.environ | {
        "PYTHONPATH": str(checkout.absolute()),
        "PYTHONDONTWRITEBYTECODE": "",
    }
    before = os.times()
    subprocess.run(command, cwd=checkout, env=environment, check=True, stdout=subprocess.DEVNULL)
    after = os.times()
    return after.children_user + after.children_system - sum(before[2:4])


def long_run(run: Run) -> RunConfig:
    """Return the settings of a run, with a fixed length of `LONGER` times what it has taken."""
    warmup_s, duration_s = (round(LONGER * each_s, 1) for each_s in measured_window(run))
    return replace(config_of(run), run_length="fixed", warmup_s=warmup_s, duration_s=duration_s)


def _print_errors(runs: list[Run]) -> None:
    configs = [long_run(run) for run in runs]
    close = 0
    for run, config, result in zip(runs, configs, run_parallel(configs), strict=True):
        metrics = run_metrics(result.measured_config(config), result.tables)
        errors = [cell(run, measure) / metrics[measure] - 1 for measure in MEASURES]
        close += max(map(abs, errors)) <= ERROR_MAX
        print(run["suite"], run["protocol"], run["run_id"], *(f"{error:+.1%}" for error in errors))
    print(f"{close} of {len(runs)} points are within {ERROR_MAX:.0%} in {', '.join(MEASURES)}")


if __name__ == "__main__":
    main()
