"""`paxoscope run` and `paxoscope report`: run a suite, print its results, and write the report.

The output has the warnings about doubtful results, and ends with the comparison table.
"""

import sys
from collections.abc import Mapping, Sequence
from contextlib import suppress
from pathlib import Path

import pandas as pd
from rich.table import Column, Table
from rich.text import Text

from actors.notation.formatting import joined
from experiments.analysis.sweep import Sweep
from experiments.analysis.sweep_pair import SweepPair
from experiments.analysis.warnings.result_checks import group_by_rule
from experiments.analysis.warnings.rule import Severity
from experiments.cli import options
from experiments.cli.dry_run import print_plan
from experiments.cli.result_table import print_change, print_result, unstated_warnings
from experiments.errors import EXIT_FAILED, InputError
from experiments.runner.former_defaults import with_defaults_of_folder
from experiments.runner.precision_plan import PrecisionPlan
from experiments.runner.progress.progress_display import peak_settings
from experiments.runner.rerun import record_parent, warn_of_other_hardware
from experiments.runner.suite_run import FinishedSuite, load_runnable, run_suite
from experiments.storage import store
from experiments.suite import Suite, describe_point, run_of
from experiments.suite.definition import split_description
from experiments.suite.overrides import Overrides
from experiments.terminal import Terminal, titled_table, visible

PEAKS_MAX = 12
"""With more peaks than this, their settings appear only in the report."""

_NOTES_WITH_MARKS = ("few-repeats", "client-bound")

_SEVERITY_STYLES: Mapping[Severity, str] = {"error": "bold red", "warning": "yellow", "note": "dim"}


def run(
    path_or_name: str,
    overrides: Overrides,
    *,
    out: Path | None,
    address: str | None,
    parallel: int | None,
    report: bool,
) -> int:
    """Run a suite, and print its warnings and its result; return the exit code."""
    console = Terminal()
    suite = load_runnable(path_or_name, overrides, console)
    options.note_unused(suite, overrides, parallel)
    warn_of_other_hardware(
        console, suite, sys.argv[1:], source=path_or_name, out=out, address=address
    )
    _, introduction = split_description(suite.description)
    if introduction:
        console.print(Text(f"{introduction}\n"))
    finished = run_suite(suite, out, console, address=address, parallel=parallel)
    parent = record_parent(path_or_name, finished.folder)
    sweep = print_outcome(console, finished) if len(finished.stored) else None
    if sweep and parent:
        with suppress(InputError):  # A damaged baseline must not cost the report.
            print_change(console, SweepPair.of(Sweep(store.read_runs(parent), parent), sweep))
    if report:
        _write_report(finished.folder, sweep)
    return 0 if finished.has_succeeded else EXIT_FAILED


def dry_run(
    path_or_name: str,
    overrides: Overrides,
    *,
    out: Path | None,
    address: str | None,
    parallel: int | None,
) -> int:
    """Print what `run` would do; return the exit code."""
    console = Terminal()
    suite = load_runnable(path_or_name, overrides, console)
    options.note_unused(suite, overrides, parallel)
    warn_of_other_hardware(
        console, suite, sys.argv[1:], source=path_or_name, out=out, address=address
    )
    folder = out or suite.default_folder
    print_plan(console, with_defaults_of_folder(suite, folder), folder, address, parallel)
    return 0


def print_outcome(console: Terminal, finished: FinishedSuite) -> Sweep:
    """Print the warnings and the result of a suite that has stored runs; return its sweep."""
    # The folder may also hold runs with earlier settings, which its report lists, too.
    sweep = Sweep(store.read_runs(finished.folder), finished.folder)
    _print_peaks(console, finished.suite)
    _print_shortfalls(console, finished)
    _print_warnings(console, unstated_warnings(sweep), finished.runs)
    print_result(console, sweep)
    return sweep


def _print_peaks(console: Terminal, suite: Suite) -> None:
    """Print the settings that were chosen for peak throughputs."""
    peaks = list(peak_settings(suite))
    if 0 < len(peaks) <= PEAKS_MAX:
        console.print(Text("\n  ".join(["Settings at the peaks:", *peaks])), "", soft_wrap=True)


def _print_shortfalls(console: Terminal, finished: FinishedSuite) -> None:
    """Print why points fall short of the suite's precision."""
    suite = finished.suite
    if not suite.precision:
        return
    plan = PrecisionPlan(suite, finished.rows)
    for point in suite.points():
        if shortfall := plan.point_of(run_of(suite, point)).shortfall:
            line = Text(f"{describe_point(suite, point)}: {shortfall}", "yellow")
            console.print(line, soft_wrap=True)


def _print_warnings(console: Terminal, warnings: pd.DataFrame, runs: pd.DataFrame) -> None:
    """Print the warnings about `runs`, except notes that the table's marks already show."""
    about_runs = warnings[warnings["run_id"].isin(runs["run_id"])]
    relevant = about_runs[~about_runs["rule"].isin(_NOTES_WITH_MARKS)]
    if len(relevant):
        title = "Notes" if (relevant["severity"] == "note").all() else "Warnings"
        console.print(warnings_table(title, relevant, runs), "")


def conclude(console: Terminal, sentence: str, details: Sequence[str]) -> None:
    """Print a finding, and below it the non-empty details."""
    console.print(Text(sentence, "bold"), soft_wrap=True)
    for detail in filter(None, details):
        console.print(Text(detail), soft_wrap=True)


def warnings_table(title: str, warnings: pd.DataFrame, runs: pd.DataFrame | None = None) -> Table:
    """Return a table of warnings, with a line for each rule that names its points among `runs`."""
    table = titled_table(title, Column(no_wrap=True), "", show_header=False, box=None)
    for summary in group_by_rule(warnings, runs):
        severity = Text(summary.rule.severity, _SEVERITY_STYLES[summary.rule.severity])
        text = joined(
            f"{summary.name}: {summary.message}.", summary.affected, summary.rule.manual_fix
        )
        table.add_row(severity, Text(f"{text}\n{summary.fix.text}" if summary.fix else text))
    return table


def _write_report(folder: Path, sweep: Sweep | None) -> None:
    """Write a folder's report, reusing `sweep` if given, and print its path."""
    # Plotly is slow to import, and not needed until here.
    from dashboards.report import suite_report  # noqa: PLC0415

    print(visible(f"report: {suite_report.write(folder, sweep)}"))
