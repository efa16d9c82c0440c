"""`paxoscope run` and `paxoscope report`: run a suite, show warnings and write the report."""

from collections.abc import Iterable, Mapping, Sequence
from os import PathLike, fspath
from pathlib import Path
from typing import NamedTuple

import pandas as pd
import tomli_w
from rich.table import Table
from rich.text import Text

from actors.runtime.cores import available_cores
from experiments.analysis.result_checks import (
    Severity,
    at_percentile,
    check_results,
    group_by_rule,
)
from experiments.errors import EXIT_FAILED, InputError
from experiments.results import statistics, store
from experiments.results.store import ResultsWriter, Row
from experiments.runner.backends import announcement, run_with_progress
from experiments.runner.peak_search import at_peaks, peak_plan
from experiments.runner.progress_display import peak_settings, points_table, warn_of_other_version
from experiments.runner.signals import signals_as_exceptions
from experiments.runner.sweep import pending_runs, plan_of, rows_of
from experiments.suite import Suite, expand, load_suite
from experiments.suite.run_config import has_peak
from experiments.terminal import Terminal, visible

POINTS_MAX = 1000
"""A sweep with more points prints no table of them."""

PEAKS_MAX = 12
"""The settings of more peaks than this are only in the report."""

_SEVERITIES: Mapping[Severity, str] = {"error": "bold red", "warning": "yellow", "note": "dim"}


class Finished(NamedTuple):
    """A suite whose runs have ended."""

    suite: Suite
    folder: Path
    stored: pd.DataFrame
    """All rows of the folder, also those of other settings."""
    rows: Mapping[str, Row]
    """The row of each run of the suite, by its run_id today."""
    is_complete: bool

    @property
    def runs(self) -> pd.DataFrame:
        """The runs of the suite that count."""
        run_ids = [row["run_id"] for row in self.rows.values()]
        return store.distinct(self.stored[self.stored["run_id"].isin(run_ids)])


def run(
    path_or_name: str,
    overrides: Sequence[str],
    *,
    out: Path | None,
    address: str | None,
    parallel: int | None,
    report: bool,
) -> int:
    """Run the missing runs of a suite, then show and report all of them; return the exit code.

    The report comes with its main finding.
    """
    console = Terminal()
    ended = finish(path_or_name, overrides, console, out=out, address=address, parallel=parallel)
    suite, of_suite = ended.suite, ended.runs
    if len(of_suite) > POINTS_MAX * suite.runs_per_point:
        console.print("Too many points for a table here: see the report, or `paxoscope dashboard`.")
    else:
        console.print(points_table(suite, ended.rows, console.width))
        if 0 < len(chosen := [*peak_settings(suite)]) <= PEAKS_MAX:
            console.print(Text("\n  ".join(["Settings at the peaks:", *chosen])), soft_wrap=True)
    of_folder = store.distinct(ended.stored)
    warnings = check_results(of_folder)
    shown = at_percentile(warnings[warnings["run_id"].isin(of_suite["run_id"])])
    if len(shown):
        console.print(warnings_table("Warnings", shown))
    if report:
        # Plotly is slow to import, and not needed until here.
        from dashboards.findings import find  # noqa: PLC0415

        # As in the report.
        found = find(of_folder, statistics.aggregate_repeats(of_folder), ended.folder)
        console.print(Text(found.sentence, "bold"), soft_wrap=True)
        if found.reason:
            console.print(Text(found.reason), soft_wrap=True)
        write_report(ended.folder, warnings)
    return 0 if ended.is_complete and statistics.is_valid(of_suite).all() else EXIT_FAILED


def finish(
    path_or_name: str,
    overrides: Sequence[str],
    console: Terminal,
    *,
    out: Path | None = None,
    address: str | None = None,
    parallel: int | None = None,
    command: str | None = None,
) -> Finished:
    """Run the missing runs of a suite, and show the progress.

    `command` resumes it after an interruption, by default that of this process.
    """
    suite = load_possible(path_or_name, overrides, console)
    if suite.peak and not all(map(has_peak, suite.points())):
        why = "Runs with faults, and simulated hosts without a profile, have no peak"
        console.print(
            f"{why}. What the suite does not set has its default, such as window = 2.",
            style="yellow",
            soft_wrap=True,
        )
    folder = out or suite.default_folder
    with ResultsWriter(folder, suite) as results:
        if runs := pending_runs(suite, results):
            # The cores of a cluster are not known before it is connected.
            at_once = parallel if address else min(parallel or available_cores(), available_cores())
            console.print_progress(announcement(suite, runs, at_once))
            run_with_progress(
                suite, runs, results, console, address=address, parallel=parallel, command=command
            )
        else:
            console.print_progress(f"{suite.name}: all runs are finished")
        is_searching = suite.peak and bool(peak_plan(suite, results, again=False).expected)
        suite = at_peaks(suite, results)
        rows = rows_of(planned := expand(suite), results)
        # Some are missing if the user's files changed during the sweep.
        has_all = len(rows) == len(planned)
        is_complete = not plan_of(suite, results).expected if suite.precision else has_all
        ended = Finished(suite, folder, results.table(), rows, is_complete and not is_searching)
    if not runs:
        warn_of_other_version(console, ended.runs)
    return ended


def from_program(
    suite: str | PathLike[str],
    settings: Mapping[str, object],
    *,
    out: str | PathLike[str] | None,
    address: str | None,
    parallel: int | None,
) -> Finished:
    """Do what `finish` does, for a call of `paxoscope.run` with these arguments."""
    if parallel is not None and not (isinstance(parallel, int) and parallel > 0):
        raise InputError(f"parallel = {parallel!r}: must be a whole number from 1")
    given = {**settings, "out": out, "address": address, "parallel": parallel}
    call = [f"{key}={value!r}" for key, value in given.items() if value is not None]
    with signals_as_exceptions():
        return finish(
            fspath(suite),
            [override(key, value) for key, value in settings.items()],
            Terminal(stderr=True, highlight=False),
            out=None if out is None else Path(out),
            command=f"paxoscope.run({', '.join([repr(suite), *call])})",
            address=address,
            parallel=parallel,
        )


def load_possible(path_or_name: str, overrides: Sequence[str], console: Terminal) -> Suite:
    """Load a suite without the cases that the overrides make impossible, and print why.

    Raises InputError if no case is left.
    """
    try:
        return load_suite(path_or_name, overrides)
    except InputError:
        possible, reasons = [], []
        for case in load_suite(path_or_name).cases:
            try:
                load_suite(path_or_name, [*overrides, override("case", case)])
                possible.append(case)
            except InputError as error:
                reasons.append(str(error))
        if not possible:
            raise
        for reason in dict.fromkeys(reasons):  # Some cases may have become equal.
            console.print(f"left out: {reason}", style="yellow", soft_wrap=True)
        return load_suite(path_or_name, [*overrides, override("case", possible)])


def override(key: str, value: object) -> str:
    """Return what `--set` takes for a value, or for several in a list, an array or a range.

    Raises InputError for anything but texts and numbers.
    """
    if isinstance(value, PathLike):
        value = fspath(value)
    elif hasattr(value, "tolist"):  # Of numpy and pandas.
        value = value.tolist()
    elif isinstance(value, Iterable) and not isinstance(value, str | bytes | Mapping):
        value = [*value]
    each = value if isinstance(value, list) else [value]
    if not all(isinstance(part, str | int | float) for part in each):
        raise InputError(f"{key} = {value!r}: must be a text, a number, or a list of these")
    return tomli_w.dumps({key: value})


def warnings_table(title: str, warnings: pd.DataFrame) -> Table:
    """Return a table of the warnings of `check_results`, a line for each rule."""
    table = Table(title=title, title_justify="left", box=None, show_header=False, padding=(0, 1))
    table.add_column(no_wrap=True)
    table.add_column()
    for each in group_by_rule(warnings):
        severity = Text(each.rule.severity, _SEVERITIES[each.rule.severity])
        table.add_row(severity, Text(f"{each.name}: {each.words}. {each.rule.advice}"))
    return table


def write_report(folder: Path, warnings: pd.DataFrame | None = None) -> None:
    """Write the report of a folder, with these `warnings` if they are known; print its path."""
    # Plotly is slow to import, and not needed until here.
    from dashboards.report import suite_report  # noqa: PLC0415

    print(visible(f"report: {suite_report.write(folder, warnings)}"))
