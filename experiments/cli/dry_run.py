"""`paxoscope run --dry-run`: lists the points of a suite, their plans, capacities and time."""

import shlex
import sys
from collections.abc import Iterator, Sequence
from contextlib import suppress
from itertools import islice
from pathlib import Path

import msgspec
from msgspec.structs import asdict, replace
from rich.text import Text

from actors.notation.formatting import counted, format_duration, format_value, round_significant
from actors.services.kv_filling import preloaded_keys
from experiments.errors import InputError
from experiments.runner import store_memory
from experiments.runner.backends import check_runs
from experiments.runner.defaults.corrections import Corrections
from experiments.runner.defaults.given_loads import points_with_given_load
from experiments.runner.defaults.suite_defaults import with_defaults
from experiments.runner.on_ray.ray_address import find_cluster
from experiments.runner.planning import simulation_cost
from experiments.runner.planning.windows import with_planned_windows
from experiments.runner.progress.machine_pace import slowness
from experiments.runner.progress.suite_estimate import forecast_of
from experiments.runner.progress.time_estimate import Pace, RunKind, still_progress
from experiments.runner.suite_run import simulations_at_once
from experiments.schema.peak_roles import RATE, TRIAL
from experiments.schema.rows import as_run
from experiments.storage.history import History
from experiments.suite import RunSpec, Suite, describe_point, parse
from experiments.suite.expansion import DEFAULT_POINT_KEYS
from experiments.suite.run_config import RunConfig
from experiments.terminal import Terminal, numbers, titled_table
from experiments.text.capacities import CAPACITIES_TITLE, computed_capacities
from experiments.text.chosen_text import chosen_lines
from experiments.text.windows import windows

POINTS_MAX = 200
"""Further points are only counted."""

LONG_SWEEP_S = 600
"""A sweep that is expected to take longer gets advice on how to shrink it."""

LARGE_STORE_BYTES = 1e9
"""A key-value store that needs this much memory of a node is mentioned."""


def print_plan(
    console: Terminal, suite: Suite, folder: Path, address: str | None, parallel: int | None
) -> None:
    """Print what running a suite into a folder would do, without running or writing anything.

    Raise InputError if `paxoscope run` would refuse the folder or a run.
    """
    forecast = forecast_of(suite, folder)
    runs = [entry.run for entry in forecast]
    check_runs(runs, address)
    fitted = list(points_with_given_load(suite, Corrections(suite, History())))
    if lines := list(chosen_lines(suite.chosen, fitted)):
        console.print(Text("\n  ".join(["Chosen for you, unless you set it:", *lines])))
    if not suite.searches_peaks:
        _print_points(console, suite, fitted)
    elif runs:
        points = (replace(run.config, seed=run.config.seed - run.repeat) for run in runs)
        _print_points(console, suite, list(dict.fromkeys(points)))
        console.print("An unfinished peak search is listed with its next trial.")
        if suite.load and any(run.config.peak_role == TRIAL for run in runs):
            console.print("Automatic request rates are estimates until all peaks are known.")
    _print_capacities(console, suite, runs)
    progress = still_progress(forecast, simulations_at_once(parallel, address))
    total = progress.summary if runs else "all runs are finished"
    console.print(Text(f"{suite.name}: {total}", "bold"), soft_wrap=True)
    if find_cluster(address):
        _print_memory_per_node(console, runs)
    if progress.remaining_s() > LONG_SWEEP_S:
        _print_shorter_sweeps(console, suite, runs, simulations_at_once(parallel, address))


def _print_capacities(console: Terminal, suite: Suite, runs: Sequence[RunSpec]) -> None:
    """Print the computed capacity and bottleneck of each modelled point."""
    points = (run.config for run in runs) if suite.searches_peaks else suite.points()
    if capacities := list(islice(computed_capacities(suite, points), POINTS_MAX)):
        console.print(Text(f"{CAPACITIES_TITLE}:"))
        table = titled_table("", "Point", *numbers("Requests/s"), "Bottleneck")
        for texts in capacities:
            table.add_row(*map(Text, texts))
        console.print(table)


def _print_memory_per_node(console: Terminal, runs: Sequence[RunSpec]) -> None:
    """Print what a large store needs of a cluster, to which a dry run does not connect."""
    needs_bytes = (
        store_memory.needed_bytes(config, config.replicas if config.backend == "simulation" else 1)
        for config in (run.config for run in runs)
    )
    if (size_bytes := max(needs_bytes, default=0.0)) >= LARGE_STORE_BYTES:
        size = store_memory.format_bytes(size_bytes)
        console.print(f"The store needs at least {size} of memory per node, or the run is refused.")


def _print_shorter_sweeps(
    console: Terminal, suite: Suite, runs: Sequence[RunSpec], at_once: int
) -> None:
    """Print the options that would save at least a third of a new folder's time."""

    def expected_s(each: Suite) -> float:
        return still_progress(forecast_of(each), at_once).remaining_s()

    whole_s, lines = expected_s(suite), []
    for what, setting in _ways_to_shrink(suite, runs):
        with suppress(InputError):  # Such as a run that is too short for its faults.
            shorter_s = expected_s(with_defaults(parse(msgspec.to_builtins(suite), [setting])))
            if shorter_s < 2 / 3 * whole_s:
                time = format_duration(shorter_s)
                lines.append(f"  {what}, about {time}: --set {shlex.quote(setting)}")
    if lines:
        console.print(Text("\n".join(["To shorten it:", *lines])), soft_wrap=True)


def _ways_to_shrink(suite: Suite, runs: Sequence[RunSpec]) -> Iterator[tuple[str, str]]:
    """Yield changes that may make a sweep shorter, each with its `--set`."""
    rates_rps = [run.config.arrival_rate_rps for run in runs if run.config.peak_role == RATE]
    if rates_rps:
        yield "only one request rate", f"arrival_rate_rps={min(rates_rps):g}"
    if suite.p99_limit_ms:
        yield "no latency limit", "p99_limit_ms=0"
    if suite.peak:
        yield "only the peaks", "loads_below_peak=0"
    if suite.precision:
        yield "no precision", "precision=0"
    if suite.repeats_min > 1:
        yield "one run per point", "repeats=1"
    axes: dict[str, Sequence[object]] = {**suite.axes, "case": list(suite.cases)}
    for key, values in axes.items():
        if len(values) > 1 and key != "protocol":
            yield "one value", f"{key}={values[0]}"
    if keys := max(preloaded_keys(run.config) for run in runs):
        yield "a smaller store", f"kv_keys={max(1, min(keys // 10, RunConfig().kv_keys))}"
    if not suite.searches_peaks:
        yield "shorter runs", "duration_s=1"
    elif "request_bytes" not in suite.axes:
        yield "fewer, larger requests", f"request_bytes={4 * runs[0].config.request_bytes}"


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
