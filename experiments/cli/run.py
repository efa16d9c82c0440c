"""`paxoscope run` and `paxoscope report`: run a suite, show warnings and write the report."""

from collections.abc import Mapping, Sequence
from pathlib import Path

import pandas as pd
from rich.table import Column, Table
from rich.text import Text

from experiments.analysis.result_checks import Severity, at_percentile, check_results, group_by_rule
from experiments.errors import EXIT_FAILED
from experiments.results import store
from experiments.results.points import aggregate_repeats
from experiments.runner.points_table import points_table
from experiments.runner.progress_display import peak_settings
from experiments.runner.suite_run import load_runnable, run_suite
from experiments.suite.definition import split_description
from experiments.suite.overrides import Overrides
from experiments.terminal import Terminal, titled_table, visible

POINTS_MAX = 1000
"""A sweep with more points prints no table of them."""

PEAKS_MAX = 12
"""The settings of more peaks than this are only in the report."""

_SEVERITIES: Mapping[Severity, str] = {"error": "bold red", "warning": "yellow", "note": "dim"}


def run(
    path_or_name: str,
    overrides: Overrides,
    *,
    out: Path | None,
    address: str | None,
    parallel: int | None,
    report: bool,
) -> int:
    """Run a suite, and print its points, warnings and main finding; return the exit code."""
    console = Terminal()
    suite = load_runnable(path_or_name, overrides, console)
    _, introduction = split_description(suite.description)
    if introduction:
        console.print(Text(f"{introduction}\n"))
    ended = run_suite(suite, out, console, address=address, parallel=parallel)
    of_suite = ended.runs
    if len(of_suite) > POINTS_MAX * ended.suite.runs_per_point:
        console.print("There are too many points for a table. See the report or the dashboard.")
    else:
        console.print(points_table(ended.suite, ended.rows, console.width))
        peaks = list(peak_settings(ended.suite))
        if 0 < len(peaks) <= PEAKS_MAX:
            console.print(Text("\n  ".join(["Settings at the peaks:", *peaks])), soft_wrap=True)
    # The folder may also hold runs with earlier settings. Warnings and findings need those, too.
    of_folder = store.distinct(ended.stored)
    warnings = check_results(of_folder)
    shown = at_percentile(warnings[warnings["run_id"].isin(of_suite["run_id"])])
    if len(shown):
        title = "Notes" if (shown["severity"] == "note").all() else "Warnings"
        console.print(warnings_table(title, shown, of_suite), "")
    if report:
        # Plotly is slow to import, and not needed until here.
        from dashboards.findings import find  # noqa: PLC0415

        found = find(of_folder, aggregate_repeats(of_folder), ended.folder)
        conclude(console, found.sentence, [found.reason, found.conditions])
        write_report(ended.folder, warnings)
    return 0 if ended.has_succeeded else EXIT_FAILED


def conclude(console: Terminal, sentence: str, details: Sequence[str]) -> None:
    """Print a finding, and below it those details that are not empty."""
    console.print(Text(sentence, "bold"), soft_wrap=True)
    for detail in filter(None, details):
        console.print(Text(detail), soft_wrap=True)


def warnings_table(title: str, warnings: pd.DataFrame, runs: pd.DataFrame | None = None) -> Table:
    """Return a table of warnings, with a line for each rule that names its points among `runs`."""
    table = titled_table(title, Column(no_wrap=True), "", show_header=False, box=None)
    for summary in group_by_rule(warnings, runs):
        severity = Text(summary.rule.severity, _SEVERITIES[summary.rule.severity])
        table.add_row(severity, Text(f"{summary.name}: {summary.text}"))
    return table


def write_report(folder: Path, warnings: pd.DataFrame | None = None) -> None:
    """Write the report of a folder, with these `warnings` if they are known; print its path."""
    # Plotly is slow to import, and not needed until here.
    from dashboards.report import folder_report  # noqa: PLC0415

    print(visible(f"report: {folder_report.write(folder, warnings)}"))
