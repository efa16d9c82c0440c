"""`paxoscope run --dry-run`: lists the points of a suite, their plans and their time."""

from collections.abc import Iterator, Sequence
from contextlib import suppress
from pathlib import Path

from msgspec.structs import asdict
from rich.table import Column
from rich.text import Text

from actors.plugins.spelling import counted
from experiments.form.size import expected_time_s, is_open_ended, missing_runs
from experiments.overview.window_words import windows
from experiments.planning import simulation_cost
from experiments.planning.windows import with_planned_windows
from experiments.results.rows import as_run
from experiments.results.storage import store
from experiments.results.storage.tables import OK
from experiments.runner.progress.time_estimate import Corrections, Kind, format_duration, run_s
from experiments.runner.search.peak_search import PeakPlan
from experiments.suite import Suite
from experiments.suite.expansion import DEFAULT_POINT_KEYS
from experiments.suite.run_config import RunConfig, format_value
from experiments.terminal import Terminal, titled_table

POINTS_MAX = 200
"""Further points are only counted."""


def print_plan(console: Terminal, suite: Suite, folder: Path, at_once: int | None) -> None:
    """Print what running a suite into a folder would do. Nothing is run or written."""
    points = list(_first_trials(suite) if suite.peak else suite.points())
    keys = [*(suite.varying_settings or DEFAULT_POINT_KEYS)]
    if suite.peak:
        keys = list(dict.fromkeys([*keys, "clients"]))
    headings = *map(Column, keys), Column("Window"), Column("Load lasts", justify="right")
    table = titled_table("", *headings, Column("Time of a run", justify="right"))
    for point in points[:POINTS_MAX]:
        table.add_row(*map(Text, _cells(with_planned_windows(point), keys)))
    console.print(table)
    if len(points) > POINTS_MAX:
        console.print(f"There are {counted(len(points) - POINTS_MAX, 'more point')}.")
    if suite.peak:
        console.print("Each row is the first trial of a search for the peak.")
    console.print(Text(f"{suite.name}: {_total(suite, folder, at_once)}", "bold"), soft_wrap=True)


def _first_trials(suite: Suite) -> Iterator[RunConfig]:
    searches = PeakPlan(suite, {})
    yield from (trial.config for trial in searches.expected)
    yield from searches.suite_at_peaks().points()


def _cells(point: RunConfig, keys: Sequence[str]) -> Iterator[str]:
    yield from (format_value(getattr(point, key)) for key in keys)
    yield windows(as_run(asdict(point)))
    if point.run_length == "fixed":
        yield f"{point.load_s:g} s"
    else:
        yield f"about {float(f'{simulation_cost.virtual_s(point):.2g}'):g} s"
    pace = Corrections.of_this_machine().factor(Kind(is_simulated=point.backend == "simulation"))
    yield format_duration(max(1.0, pace * run_s(point)))


def _total(suite: Suite, folder: Path, at_once: int | None) -> str:
    """Return how many runs a folder lacks, and how long they take."""
    finished = _finished_ids(folder)
    duration = f"about {format_duration(expected_time_s(suite, finished, at_once))}"
    if is_open_ended(suite):
        return f"the results decide the number of runs, {duration}"
    runs = missing_runs(suite, finished)
    return f"{counted(len(runs), 'run')} to do, {duration}" if runs else "all runs are finished"


def _finished_ids(folder: Path) -> frozenset[str]:
    with suppress(store.ResultsError):  # Then the folder has no runs yet.
        runs = store.all_runs(folder)
        return frozenset(runs["run_id"][runs["outcome"] == OK])
    return frozenset()
