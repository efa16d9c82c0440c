"""`paxoscope run` and `paxoscope report`: run a suite, print its results, and write the report.

The output has the warnings about doubtful results, and ends with the comparison table.
"""

import sys
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path

from rich.text import Text

from experiments.analysis.sweep import Sweep
from experiments.analysis.sweep_pair import SweepPair
from experiments.cli import options
from experiments.cli.dry_run import print_plan
from experiments.errors import EXIT_FAILED, InputError, exporting
from experiments.runner.precision_plan import PrecisionPlan
from experiments.runner.preparation import prepare_sweep
from experiments.runner.progress.progress_display import peak_settings
from experiments.runner.rerun import warn_of_other_hardware
from experiments.runner.suite_run import FinishedSuite, run_suite
from experiments.storage import store
from experiments.suite import Suite, describe_point, run_of
from experiments.suite.definition import split_description
from experiments.suite.overrides import Overrides
from experiments.terminal import Terminal, visible
from experiments.text.result_table import print_change, print_result
from experiments.text.warning_table import print_warnings

PEAKS_MAX = 12
"""With more peaks than this, their settings appear only in the report."""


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
        print_plan(console, prepared.suite, prepared.folder, address, parallel)
        return 0
    _, introduction = split_description(prepared.suite.description)
    if introduction:
        console.print(Text(f"{introduction}\n"))
    finished = run_suite(prepared, console, address=address, parallel=parallel)
    sweep = print_outcome(console, finished) if len(finished.stored) else None
    if sweep and prepared.origin and prepared.parent:
        parent = prepared.origin.resolve()
        with suppress(InputError):  # A damaged baseline must not cost the report.
            print_change(console, SweepPair.of(Sweep(store.read_runs(parent), parent), sweep))
    if report:
        _write_report(finished.folder, sweep)
    return 0 if finished.has_succeeded else EXIT_FAILED


@exporting("the table")
def print_outcome(console: Terminal, finished: FinishedSuite) -> Sweep:
    """Print the warnings and the result of a suite that has stored runs; return its sweep."""
    # The folder may also hold runs with earlier settings, which its report lists, too.
    sweep = Sweep(store.read_runs(finished.folder), finished.folder)
    _print_peaks(console, finished.suite)
    _print_shortfalls(console, finished)
    print_warnings(console, sweep, finished.runs)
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
