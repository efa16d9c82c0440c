"""Prints the warnings about a sweep's runs in the terminal."""

from collections.abc import Mapping

import pandas as pd
from rich.table import Column, Table
from rich.text import Text

from actors.notation.formatting import joined
from experiments.analysis.sweep import Sweep
from experiments.analysis.warnings.result_checks import group_by_rule, group_by_rule_among
from experiments.analysis.warnings.rule import Severity
from experiments.terminal import Terminal, titled_table
from experiments.text.result_table import unstated_warnings

_NOTES_WITH_MARKS = ("few-repeats", "client-bound")

_SEVERITY_STYLES: Mapping[Severity, str] = {"error": "bold red", "warning": "yellow", "note": "dim"}


def print_warnings(console: Terminal, sweep: Sweep, runs: pd.DataFrame) -> None:
    """Print the warnings about `runs`, except those that `print_result` states or marks."""
    warnings = unstated_warnings(sweep)
    about_runs = warnings[warnings["run_id"].isin(runs["run_id"])]
    relevant = about_runs[~about_runs["rule"].isin(_NOTES_WITH_MARKS)]
    if len(relevant):
        title = "Notes" if (relevant["severity"] == "note").all() else "Warnings"
        console.print(warnings_table(title, relevant, sweep.narrowed(runs)), "")


def warnings_table(title: str, warnings: pd.DataFrame, sweep: Sweep | None) -> Table:
    """Return a table of warnings, with a line for each rule that names its points in a `sweep`."""
    table = titled_table(title, Column(no_wrap=True), "", show_header=False, box=None)
    if sweep:
        summaries = group_by_rule_among(warnings, sweep.all_runs, sweep.context.suite)
    else:
        summaries = group_by_rule(warnings)
    for summary in summaries:
        severity = Text(summary.rule.severity, _SEVERITY_STYLES[summary.rule.severity])
        text = joined(
            f"{summary.name}: {summary.message}.", summary.affected, summary.rule.manual_fix
        )
        table.add_row(severity, Text(f"{text}\n{summary.fix.text}" if summary.fix else text))
    return table
