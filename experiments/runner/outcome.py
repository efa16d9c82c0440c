"""Prints how a sweep has ended: the last output of `paxoscope run`, and the text of `Results`."""

import os
from collections.abc import Iterator, Mapping
from contextlib import suppress
from pathlib import Path

import msgspec
from rich.text import Text

from experiments.analysis.sweep import Sweep
from experiments.analysis.sweep_pair import SweepPair
from experiments.errors import InputError, exporting
from experiments.runner.precision_plan import PrecisionPlan
from experiments.runner.suite_plan import at_peaks, rows_of
from experiments.runner.suite_run import FinishedSuite
from experiments.schema.peak_roles import AT
from experiments.schema.rows import Run
from experiments.schema.suite_order import baseline_name
from experiments.storage import read_notes, store
from experiments.suite import Suite, describe_point, expand, run_of
from experiments.suite.self_contained import check_settings
from experiments.terminal import Terminal
from experiments.text.result_table import print_change, print_result
from experiments.text.warning_table import print_warnings

PEAKS_MAX = 12
"""With more peaks than this, their settings appear only in the report."""


@exporting("the table")
def print_outcome(console: Terminal, sweep: Sweep, finished: FinishedSuite | None = None) -> None:
    """Print a sweep's peaks, shortfalls, warnings and result, and the change from its parent.

    Pass `finished` if this process has run the suite. Otherwise it is read from the folder.
    """
    for remark in _remarks(finished.suite, finished.rows) if finished else _stored_remarks(sweep):
        console.print(remark, soft_wrap=True)
    print_warnings(console, sweep, finished.runs if finished else sweep.all_runs)
    print_result(console, sweep)
    with suppress(InputError):  # A damaged baseline must not cost the report.
        if parent := _parent_of(sweep):
            print_change(console, SweepPair.of(parent, sweep))


def _remarks(suite: Suite, rows: Mapping[str, Run]) -> Iterator[Text]:
    """Yield the settings at the measured peaks, and why points fall short of the precision."""
    points = [point for point in suite.points() if run_of(suite, point).run_id in rows]
    peaks = [describe_point(suite, at, with_choices=True) for at in points if at.peak_role == AT]
    if 0 < len(peaks) <= PEAKS_MAX:
        yield Text("\n  ".join(["Settings at the peaks:", *peaks]) + "\n")
    if suite.precision:
        plan = PrecisionPlan(suite, rows)
        for point in points:
            if shortfall := plan.point_of(run_of(suite, point)).shortfall:
                yield Text(f"{describe_point(suite, point)}: {shortfall}", "yellow")


def _stored_remarks(sweep: Sweep) -> list[Text]:
    """Return the `_remarks` on a folder's last suite, unless it names a user's files.

    Expanding such a suite would run their code, and a folder may come from anyone.
    """
    assert sweep.folder is not None
    with suppress(ValueError):  # The runs can be read without their suite.
        suite = msgspec.convert(store.read_suite(sweep.folder), Suite)
        if suite.searches_peaks or suite.precision:
            on_axes = [{key: value} for key, values in suite.axes.items() for value in values]
            for settings in (suite.base, *on_axes, *suite.cases.values()):
                check_settings(settings)
            stored = store.StoredRuns(sweep.folder, suite).load()
            suite, shown = at_peaks(suite, stored), set(sweep.all_runs["run_id"])
            rows = rows_of(expand(suite), stored).items()
            return list(_remarks(suite, {key: row for key, row in rows if row["run_id"] in shown}))
    return []


def _parent_of(sweep: Sweep) -> Sweep | None:
    """Return the sweep that this one reruns, unless it has a baseline already. Raise InputError."""
    if not sweep.folder or baseline_name(sweep.all_runs):
        return None
    if not (name := read_notes(sweep.folder).parent):
        return None
    folder = (Path(os.path.abspath(sweep.folder)).parent / name).resolve()
    runs = store.read_runs(folder)
    has_reused_name = runs["started_at"].min() > sweep.all_runs["started_at"].max()
    return None if has_reused_name else Sweep(runs, folder)
