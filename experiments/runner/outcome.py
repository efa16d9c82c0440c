"""Prints how a sweep has ended: the last output of `paxoscope run`, and the text of `Results`."""

import os
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path

import msgspec
import pandas as pd
from msgspec.structs import replace
from rich.text import Text

from experiments.analysis.last_suite import LastSuite
from experiments.analysis.sweep import Sweep
from experiments.analysis.sweep_pair import SweepPair
from experiments.errors import InputError, exporting
from experiments.runner.precision_plan import PrecisionPlan
from experiments.runner.search.peak_search import with_points
from experiments.schema.peak_roles import AT, TRIAL
from experiments.schema.questions import reset_settings
from experiments.schema.rows import IN_LAST_SUITE, Run, runs_in
from experiments.schema.run_annotations import IMPLIED_OPTIONS, annotation_of
from experiments.storage import read_notes
from experiments.storage.joined_runs import BASELINE_PREFIX
from experiments.suite import RunConfig, Suite, config_of, describe_point, run_of
from experiments.terminal import Terminal
from experiments.text.result_table import print_change, print_result
from experiments.text.warning_table import print_warnings

PEAKS_MAX = 12
"""With more peaks than this, their settings appear only in the report."""


@exporting("the table")
def print_outcome(console: Terminal, sweep: Sweep, runs: pd.DataFrame | None = None) -> None:
    """Print a sweep's peaks, shortfalls, warnings and result, and the change from its parent.

    The warnings cover `runs`, by default all runs of the sweep.
    """
    runs = sweep.all_runs if runs is None else runs
    for remark in _remarks(sweep.context.suite, runs):
        console.print(remark, soft_wrap=True)
    print_warnings(console, sweep, runs)
    print_result(console, sweep)
    with suppress(InputError):  # A damaged baseline must not cost the report.
        if parent := _parent_of(sweep):
            print_change(console, SweepPair.of(parent, sweep))


def _remarks(stored: LastSuite, runs: pd.DataFrame) -> Iterator[Text]:
    """Yield the settings at the last suite's peaks, and why points fall short of the precision."""
    try:
        suite = msgspec.convert(stored.document, Suite)
    except ValueError:  # The runs can be read without their suite.
        return
    if not (suite.searches_peaks or suite.precision):
        return
    is_of_baseline = runs["run_id"].str.startswith(BASELINE_PREFIX)
    runs = runs[
        runs.get(IN_LAST_SUITE, default=True) & (runs["peak_role"] != TRIAL) & ~is_of_baseline
    ]
    keys = [key for key in suite.varying_settings if key in runs]
    rows = runs_in(stored.order.sort(runs, [*keys, "arrival_rate_rps", "clients"]))
    rows_by_id = {run_of(suite, _point_of(row), row["repeat"]).run_id: row for row in rows}
    points = list(dict.fromkeys(map(_point_of, rows)))
    peaks = [describe_point(suite, at, with_choices=True) for at in points if at.peak_role == AT]
    if 0 < len(peaks := list(dict.fromkeys(peaks))) <= PEAKS_MAX:
        yield Text("\n  ".join(["Settings at the peaks:", *peaks]) + "\n")
    if suite.precision:
        plan = PrecisionPlan(with_points(suite, points), rows_by_id)
        for point in points:
            if shortfall := plan.point_of(run_of(suite, point)).shortfall:
                yield Text(f"{describe_point(suite, point)}: {shortfall}", "yellow")


def _point_of(row: Run) -> RunConfig:
    """Return the settings that a run shares with its repeats."""
    config = reset_settings(config_of(row), ["dilation", "run_length", *row["planned"].split()])
    options = annotation_of(row, IMPLIED_OPTIONS) or config.protocol_options
    return replace(config, seed=row["seed"] - row["repeat"], protocol_options=options)


def _parent_of(sweep: Sweep) -> Sweep | None:
    """Return the sweep that this one reruns, unless it has a baseline already. Raise InputError."""
    if not sweep.folder or sweep.context.baseline.name:
        return None
    if not (name := read_notes(sweep.folder).parent):
        return None
    folder = (Path(os.path.abspath(sweep.folder)).parent / name).resolve()
    parent = Sweep.read(folder)
    has_reused_name = parent.all_runs["started_at"].min() > sweep.all_runs["started_at"].max()
    return None if has_reused_name else parent
