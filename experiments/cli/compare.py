"""`paxoscope compare`: print two result folders side by side, in 80 columns.

A is the baseline, and B is judged against it. The output lists what differs in the setup, then
each point with its verdict and its measures (the worst first), then warnings, and last a summary.
The module `regressions` computes all of it.
"""

import math
from collections.abc import Hashable, Iterator, Mapping, Sequence
from pathlib import Path
from typing import Any

import pandas as pd
from rich.console import RenderableType
from rich.padding import Padding
from rich.table import Table
from rich.text import Text

from actors.notation.formatting import MISSING_VALUE, counted, format_value
from experiments.analysis import regressions
from experiments.analysis.sweep import Sweep
from experiments.analysis.sweep_pair import SweepPair
from experiments.analysis.warnings.result_checks import (
    at_percentile,
    check_comparable,
)
from experiments.errors import EXIT_FAILED
from experiments.schema.measures import MEASURES
from experiments.storage import store
from experiments.terminal import Terminal
from experiments.text.differences import NO_DIFFERENCE, unknown_code_remark
from experiments.text.headline import pair_answer
from experiments.text.warning_table import warnings_table

_WIDTH = 80
_STYLES = {"lost": "bold red", "worse": "bold red", "unclear": "yellow", "better": "green"}
_MEANINGS = {
    "lost": "A has valid runs of the point, but all runs of B failed",
    "unclear": "the change may be noise, a number is only a bound, or a run was far from its "
    "offered rate. Follow any warning above, or add repeats",
    "not measured": "A has no valid run of the point, or no request completed",
}
_Point = Mapping[Hashable, Any]
"""A row of `experiments.analysis.regressions.compare`."""


def run(folder_a: Path, folder_b: Path, threshold_percent: float) -> int:
    """Print the comparison of two folders; return 1 if B is worse, or that cannot be ruled out."""
    folders = {"A": store.result_folder(folder_a), "B": store.result_folder(folder_b)}
    unfinished = [name for name, folder in folders.items() if not store.is_finished(folder)]
    a, b = map(Sweep.read, folders.values())
    pair = SweepPair.of(a, b)
    judged_a, judged_b = pair.sweeps_to_judge
    runs_a, runs_b = judged_a.all_runs, judged_b.all_runs
    compared = regressions.Comparison.of(judged_a, judged_b, threshold_percent, unfinished)
    console = Terminal(width=_WIDTH)
    for section in (
        _render_header({"A": (a, runs_a), "B": (b, runs_b)}),
        *_render_changes(compared.changes, unknown_code_remark(runs_a, runs_b)),
        *_render_answer(pair),
        *_render_points(compared.points.to_dict("records")),
        *_render_warnings({"A": judged_a, "B": judged_b}),
        _render_summary(compared),
    ):
        console.print(section)
    return 0 if compared else EXIT_FAILED


def _render_header(sides: Mapping[str, tuple[Sweep, pd.DataFrame]]) -> RenderableType:
    table = Table.grid(padding=(0, 2, 0, 0))
    for name, (sweep, runs) in sides.items():
        suites = ", ".join(map(format_value, runs["suite"].unique()))
        about = f"{format_value(sweep.folder)}: suite {suites}, {counted(len(runs), 'run')}"
        if earlier := len(sweep.all_runs) - len(runs):
            about += f", without {counted(earlier, 'earlier run')}"
        title, _ = sweep.description
        lines = [about] if title in set(runs["suite"]) else [format_value(title), about]
        table.add_row(Text(name, "bold"), Text("\n".join(lines), overflow="fold"))
    return table


def _render_changes(changes: pd.DataFrame, remark: str) -> Iterator[RenderableType]:
    changed = changes[changes["a"] != changes["b"]]
    if len(changed):
        yield _changes_table(changed)
    if remark or changed.empty:
        yield Text(f"\n{remark or NO_DIFFERENCE}")


def _changes_table(changed: pd.DataFrame) -> RenderableType:
    table = Table.grid(padding=(0, 2, 0, 0))
    for width in (13, 20, None, None):  # The kind of a change, its name, and the values in A and B.
        table.add_column(width=width, overflow="fold")
    table.add_row("", *(Text(head, "bold") for head in ("what changed", "A", "B")))
    kinds = changed["kind"].mask(changed["kind"].duplicated(), "")  # Each is named only once.
    for kind, row in zip(kinds, changed.to_dict("records"), strict=True):
        table.add_row(kind, *(Text(row[key]) for key in ("what", "a", "b")))
    return Padding(table, (1, 0, 0, 0))


def _render_answer(pair: SweepPair) -> Iterator[RenderableType]:
    """Yield the answer line that the dashboard shows for the two sweeps, if there is one."""
    if answer := pair_answer(pair):
        yield Text(f"\n{answer}\n", "bold")


def _render_points(points: Sequence[_Point]) -> Iterator[RenderableType]:
    """Yield the header, some lines for each common point, and a line for each unmatched one."""
    yield _measure_grid([[Text(head) for head in ("", "A", "B", "change", "95% interval", "")]])
    for point in points:
        verdict, name = point["verdict"], point["point"]
        if verdict in regressions.UNMATCHED:  # These come last.
            yield Text(f"{verdict}: {name}", overflow="fold")
            continue
        yield Text.assemble((f"{verdict}: ", _STYLES.get(verdict, "")), (name, "bold"))
        if point["failures_b"]:
            yield Text(f"  invalid in B: {point['failures_b']}", "red")
        yield _measure_grid([_measure_row(point, measure) for measure in point["compared"].split()])


def _measure_row(point: _Point, measure: str) -> Sequence[Text]:
    """Return the cells of one measure: its name, A, B, the change, its interval and a verdict."""
    verdict = point[f"{measure}_verdict"] if measure in regressions.DECIDING_METRICS else ""
    notable_verdict = verdict if verdict in _STYLES else ""
    return [
        Text(f"  {MEASURES[measure].brief}"),
        Text(point[f"{measure}_a_text"].replace(MISSING_VALUE, "-")),
        Text(point[f"{measure}_b_text"].replace(MISSING_VALUE, "-")),
        Text(_change_text(point[f"{measure}_change"])),
        Text(_format_interval(point, measure)),
        Text(notable_verdict, _STYLES.get(notable_verdict, "")),
    ]


def _measure_grid(rows: Sequence[Sequence[Text]]) -> Table:
    """Return rows in columns that are the same for each point, 80 characters in all."""
    grid = Table.grid(padding=(0, 1, 0, 0))
    grid.add_column(width=18)  # The name of the measure.
    for width in (11, 11, 8, 20):  # A, B, the change, and its interval.
        grid.add_column(width=width, justify="right", no_wrap=True)
    grid.add_column(width=7)  # The verdict.
    for row in rows:
        grid.add_row(*row)
    return grid


def _format_interval(point: _Point, measure: str) -> str:
    """Return the 95% confidence interval of a measure's change, or a note that it has none."""
    low = point[f"{measure}_change_low"]
    high = point[f"{measure}_change_high"]
    if math.isnan(low):
        return "none"
    if low == high:
        return "no noise"
    if math.isinf(high):
        return f"from {_change_text(low)}"
    return f"{_change_text(low)} to {_change_text(high)}"


def _render_warnings(sides: Mapping[str, Sweep]) -> Iterator[RenderableType]:
    """Yield the warnings about each side, and about both together."""
    labelled_runs = [side.all_runs.assign(folder=name) for name, side in sides.items()]
    warnings_by_side = {name: at_percentile(side.all_warnings) for name, side in sides.items()}
    warnings_by_side["A and B"] = check_comparable(pd.concat(labelled_runs, ignore_index=True))
    for name, warnings in warnings_by_side.items():
        if len(warnings):
            table = warnings_table(f"Warnings about {name}", warnings, sides.get(name))
            yield Padding(table, (1, 0, 0, 0))


def _render_summary(compared: regressions.Comparison) -> RenderableType:
    """Return the summary, and the meaning of each verdict that needs an explanation."""
    verdicts = set(compared.points["verdict"])
    meanings = [f"\n{word}: {meaning}." for word, meaning in _MEANINGS.items() if word in verdicts]
    return Text.assemble((f"\n{compared.summary}", "bold" if compared else "bold red"), *meanings)


def _change_text(share: float) -> str:
    if math.isnan(share):
        return "-"
    if math.isinf(share):
        return "from 0"
    return f"{share:+,.1%}" if abs(share) < 1 else f"{share:+,.0%}"
