"""`paxoscope run --dry-run`: lists the points of a suite, their plans and their time."""

import shlex
import sys
from collections.abc import Iterator, Sequence
from pathlib import Path

from msgspec.structs import asdict, replace
from rich.text import Text

from actors.notation.formatting import counted, format_duration, format_value, round_significant
from experiments.runner.backends import check_runs
from experiments.runner.planning import simulation_cost
from experiments.runner.planning.windows import with_planned_windows
from experiments.runner.progress.machine_pace import slowness
from experiments.runner.progress.suite_estimate import forecast_of
from experiments.runner.progress.time_estimate import Pace, RunKind, still_progress
from experiments.runner.suite_run import simulations_at_once
from experiments.schema.peak_roles import TRIAL
from experiments.schema.rows import as_run
from experiments.suite import Suite, describe_point
from experiments.suite.expansion import DEFAULT_POINT_KEYS
from experiments.suite.run_config import RunConfig
from experiments.terminal import Terminal, numbers, titled_table
from experiments.text.windows import windows

POINTS_MAX = 200
"""Further points are only counted."""

LONG_SWEEP_S = 600
"""A sweep that is expected to take longer gets advice on how to shrink it."""


def print_plan(
    console: Terminal, suite: Suite, folder: Path, address: str | None, parallel: int | None
) -> None:
    """Print what running a suite into a folder would do, without running or writing anything.

    Raise InputError if `paxoscope run` would refuse the folder or a run.
    """
    forecast = forecast_of(suite, folder)
    runs = [entry.run for entry in forecast]
    check_runs(runs, address)
    if not suite.searches_peaks:
        _print_points(console, suite, list(suite.points()))
    elif runs:
        points = (replace(run.config, seed=run.config.seed - run.repeat) for run in runs)
        _print_points(console, suite, list(dict.fromkeys(points)))
        console.print("An unfinished peak search is listed with its next trial.")
        if suite.load and any(run.config.peak_role == TRIAL for run in runs):
            console.print("Automatic request rates are estimates until all peaks are known.")
    progress = still_progress(forecast, simulations_at_once(parallel, address))
    total = progress.summary if runs else "all runs are finished"
    console.print(Text(f"{suite.name}: {total}", "bold"), soft_wrap=True)
    if progress.remaining_s() > LONG_SWEEP_S:
        console.print("To shorten it:")
        for way in _ways_to_shrink(suite):
            console.print(Text(f"  {way}"), soft_wrap=True)


def _ways_to_shrink(suite: Suite) -> Iterator[str]:
    """Yield the changes that would make a long sweep shorter, each with its option."""
    if suite.load and not suite.p99_limit_ms and suite.chooses_rates(next(iter(suite.cases), "")):
        yield "measure latency at one low rate: --set arrival_rate_rps=100"
    if suite.p99_limit_ms:
        yield "compare the peaks, without a limit: --set p99_limit_ms=0"
    if suite.peak and suite.loads_below_peak:
        yield "measure only the peaks: --set loads_below_peak=0"
    if suite.precision:
        yield "do without a precision: --set precision=0"
    if suite.repeats > 1:
        yield "run each point once: --set repeats=1"
    axes = {key: values for key, values in suite.axes.items() if key != "protocol"}
    axes |= {"case": list(suite.cases)}
    if len(values := axes[key := max(axes, key=lambda key: len(axes[key]))]) > 1:
        yield f"start with one value: --set {shlex.quote(f'{key}={values[0]}')}"
    points = list(suite.points())
    if suite.searches_peaks and any(point.backend == "simulation" for point in points):
        larger_bytes = 4 * max(point.request_bytes for point in points)
        yield f"simulate fewer, larger requests: --set request_bytes={larger_bytes}"
    elif any(point.run_length == "fixed" and not point.faults for point in points):
        yield "shorten the runs: --set duration_s=1"


def _print_points(console: Terminal, suite: Suite, points: Sequence[RunConfig]) -> None:
    """Print a table of points, or a list if the terminal would truncate the table."""
    keys = [*(suite.varying_settings or DEFAULT_POINT_KEYS)]
    if suite.searches_peaks:
        loads = ["clients", "arrival_rate_rps"] if suite.load else ["clients"]
        keys = list(dict.fromkeys([*keys, *loads]))
    shown = [(point, [*_cells(point)]) for point in map(with_planned_windows, points[:POINTS_MAX])]
    table = titled_table("", *keys, "Initial window", *numbers("Load duration", "Wall time"))
    for point, cells in shown:
        values = [format_value(getattr(point, key)) for key in keys]
        table.add_row(*map(Text, values + cells))
    unlimited = console.options.update_width(sys.maxsize)
    if console.measure(table, options=unlimited).maximum <= console.width:
        console.print(table)
    else:
        for point, (window, load, wall) in shown:
            console.print(Text(describe_point(suite, point)))
            console.print(Text(f"  initial window {window or '-'}; load {load}; wall time {wall}"))
    if len(points) > POINTS_MAX:
        console.print(f"There are {counted(len(points) - POINTS_MAX, 'more point')}.")


def _cells(point: RunConfig) -> Iterator[str]:
    yield windows(as_run(asdict(point)))
    if point.run_length == "fixed":
        yield f"{point.load_s:g} s"
    else:
        yield f"about {round_significant(simulation_cost.virtual_s(point), 2):g} s"
    pace = Pace(slowness()).factor(RunKind(is_simulated=point.backend == "simulation"))
    yield format_duration(max(1.0, pace * simulation_cost.run_s(point)))
