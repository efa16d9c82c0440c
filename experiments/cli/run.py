"""`paxoscope run`: run a suite, print its outcome, and write the report."""

import sys
from collections.abc import Sequence
from pathlib import Path

from rich.text import Text

from experiments.analysis.sweep import Sweep
from experiments.cli import options
from experiments.cli.dry_run import print_plan
from experiments.errors import EXIT_FAILED
from experiments.runner.outcome import print_outcome
from experiments.runner.preparation import prepare_sweep
from experiments.runner.rerun import warn_of_other_hardware
from experiments.runner.suite_run import run_suite
from experiments.storage import store
from experiments.suite.definition import split_description
from experiments.suite.overrides import Overrides
from experiments.terminal import Terminal, visible


def run(
    path_or_name: str,
    overrides: Overrides,
    *,
    out: Path | None,
    address: str | None,
    parallel: int | None,
    report: bool,
    dry_run: bool = False,
) -> int:
    """Run a suite and print its result, or only print its plan; return the exit code."""
    console = Terminal()
    prepared = prepare_sweep(path_or_name, out, console, overrides)
    options.note_unused(prepared.suite, overrides, parallel)
    warn_of_other_hardware(console, prepared, sys.argv[1:], address)
    if dry_run:
        if other := prepared.other_program():
            other.describe(console)
        if not (other and other.has_answer):
            print_plan(console, prepared.suite, prepared.folder, address, parallel)
        return 0
    _, introduction = split_description(prepared.suite.description)
    if introduction:
        console.print(Text(f"{introduction}\n"))
    finished = run_suite(prepared, console, address=address, parallel=parallel)
    sweep = None
    if (finished.folder / store.RUNS_FILE).is_file():
        sweep = Sweep.read(finished.folder)
        print_outcome(console, sweep, finished.runs)
    if report:
        _write_report(finished.folder, sweep)
    return 0 if finished.has_succeeded else EXIT_FAILED


def conclude(console: Terminal, sentence: str, details: Sequence[str]) -> None:
    """Print a finding, and below it the non-empty details."""
    console.print(Text(sentence, "bold"), soft_wrap=True)
    for detail in filter(None, details):
        console.print(Text(detail), soft_wrap=True)


def _write_report(folder: Path, sweep: Sweep | None) -> None:
    """Write a folder's report, reusing `sweep` if given, and print its path."""
    # Plotly is slow to import, and not needed until here.
    from dashboards.report import suite_report  # noqa: PLC0415

    print(visible(f"report: {suite_report.write(folder, sweep)}"))
