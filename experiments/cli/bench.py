"""`paxoscope bench`: measure the protocols on this machine, and show the memory of their actors.

It runs the suite `bench` in a temporary folder. It keeps nothing but a JSON file with the numbers,
on request. Memory is read twice, after it has settled and at the end, so that a leak shows.
"""

import math
import os
from collections.abc import Sequence
from pathlib import Path
from tempfile import TemporaryDirectory

import msgspec
import numpy as np
from rich.table import Table

from actors.notation.formatting import counted
from experiments.analysis.sweep import Sweep
from experiments.cli import options
from experiments.errors import EXIT_FAILED, InputError
from experiments.runner.on_ray.ray_address import describe_place, find_cluster
from experiments.runner.on_ray.ray_backend import RayBackend
from experiments.runner.plan import GridPlan
from experiments.runner.progress.progress_display import ProgressDisplay, brief
from experiments.runner.progress.state import CommandProgress
from experiments.runner.sweep import drive
from experiments.schema.rows import Run, as_run, cell
from experiments.schema.validity import is_valid_run
from experiments.storage import store
from experiments.storage.counting import kept_attempts
from experiments.storage.store import ResultsWriter
from experiments.suite import load_suite, repeats
from experiments.suite.overrides import Overrides
from experiments.terminal import Terminal, numbers, titled_table
from experiments.text.result_table import print_result

MEMORY_BASELINE_S = 10.0
"""When memory is first measured, to see if it grows. A shorter run uses the end of its warm-up."""

ROLES = ("replica", "coordinator", "client_actor")


def run(overrides: Overrides, *, address: str | None, json_file: Path | None) -> int:
    """Run the benchmark and print it; return the exit code."""
    suite = load_suite("bench", overrides)
    unplanned = options.given(
        peak=suite.peak, load=bool(suite.load), precision=bool(suite.precision)
    )
    options.refuse_settings(overrides, [*unplanned, "p99_ms_max"], "does not apply to bench")
    options.note_unused(suite, overrides)
    if json_file is not None:
        _prepare_to_write(json_file)  # Before the runs, which take minutes.
    console = Terminal()
    runs = [spec for point in suite.points() for spec in repeats(suite, point)]
    if any(spec.config.backend == "simulation" for spec in runs):
        raise InputError("backend = simulation: bench measures real actors; use paxoscope run")
    console.print_progress(f"{suite.name}: {counted(len(runs), 'run')}, {describe_place(address)}")
    backend = RayBackend(find_cluster(address))
    progress = CommandProgress()
    plan = GridPlan(suite, runs)
    progress.follow(plan)
    with TemporaryDirectory() as folder, ResultsWriter(Path(folder), suite) as results:
        try:
            with backend, ProgressDisplay(console, suite.name, progress) as display:
                drive(plan, lambda ready: (backend, ready), results, [progress, display])
        finally:  # The JSON file gets the finished runs even after an interruption.
            rows = [
                as_run({**row, **_memory_columns(row, results.folder)})
                for row in kept_attempts(results.history.rows.values())
            ]
            if json_file is not None and rows:
                _write_json(json_file, rows)
        print_result(console, Sweep.read(results.folder))
    console.print(_usage_table(rows))
    return 0 if all(map(is_valid_run, rows)) else EXIT_FAILED


def _prepare_to_write(file: Path) -> None:
    """Create the folder of a file. Raise InputError if the file cannot be written."""
    file.parent.mkdir(parents=True, exist_ok=True)
    must_be_writable = file if file.exists() else file.parent
    if not os.access(must_be_writable, os.W_OK):
        raise InputError(f"{file}: cannot be written")


def _write_json(file: Path, rows: Sequence[Run]) -> None:
    """Write rows as JSON. NumPy numbers become plain numbers, and NaN becomes null."""
    content = msgspec.json.encode(rows, enc_hook=np.generic.item)
    file.write_bytes(msgspec.json.format(content, indent=1) + b"\n")


def _memory_columns(row: Run, folder: Path) -> dict[str, float]:
    """Return further columns for a run, with the memory of the largest actor of each role.

    `rss_mb_<role>_settled` is measured at the time `settled_s`, and `rss_mb_<role>` at the end.
    Both are NaN if the run has no actor with this role.
    """
    load_s = row["warmup_s"] + row["duration_s"] + row["cooldown_s"]
    settled_s = MEMORY_BASELINE_S if load_s > MEMORY_BASELINE_S else row["warmup_s"]
    counters = store.counters(folder, [row["run_id"]])
    samples = counters[counters["time_s"] >= settled_s].sort_values("time_s")
    # `reindex` selects columns or rows, and fills in NaN for those that are missing.
    samples = samples.reindex(columns=["role", "actor", "rss_bytes"])
    bytes_by_actor = samples.groupby(["role", "actor"])["rss_bytes"].agg(["first", "last"])
    largest_bytes_by_role = bytes_by_actor.groupby("role").max()
    mb_by_role = largest_bytes_by_role.reindex(ROLES) / 1e6
    columns = {"settled_s": settled_s}
    for role, (settled_mb, final_mb) in mb_by_role.iterrows():
        columns[f"rss_mb_{role}_settled"] = settled_mb
        columns[f"rss_mb_{role}"] = final_mb
    return columns


def _usage_table(rows: Sequence[Run]) -> Table:
    title = "CPU: all hosts. MB: largest actor, after warm-up -> at the end"
    headings = numbers("clients", "CPU µs/req", "warm-up s", *ROLES)
    table = titled_table(title, "protocol", *headings)
    for row in rows:
        cells = [row["protocol"], f"{row['clients']:,}", brief(row, "cpu_us_per_request")]
        growths = [_describe_growth(row, role) for role in ROLES]
        table.add_row(*cells, f"{cell(row, 'settled_s'):g}", *growths)
    return table


def _describe_growth(row: Run, role: str) -> str:
    """Return the memory of a role in MB, such as "80 -> 95", or "-" if no actor has this role."""
    settled_mb = cell(row, f"rss_mb_{role}_settled")
    final_mb = cell(row, f"rss_mb_{role}")
    if math.isnan(final_mb):
        return "-"
    return f"{settled_mb:,.0f} -> {final_mb:,.0f}"
