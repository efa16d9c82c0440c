"""Writes the comparison table as a DataFrame, for programs and for CSV."""

import math
from collections.abc import Sequence
from typing import Any

import pandas as pd

from experiments.analysis.comparison_table.table import ComparisonTable, Row
from experiments.analysis.estimates.cell import Cell
from experiments.analysis.estimates.estimate import ENDS
from experiments.analysis.estimates.ratio import Ratio, Verdict
from experiments.schema.measures import MEASURES, MEDIAN, P99, USUAL
from experiments.schema.rows import cell


def as_frame(table: ComparisonTable, *, by_load: bool = False) -> pd.DataFrame:
    """Return a table's rows, or with `by_load` one row per point.

    `Results.table` describes the columns.
    """
    question = table.question
    is_measured = table.points[list(MEASURES)].notna().any()
    further = [measure for measure in MEASURES if is_measured[measure]]
    measures = list(dict.fromkeys([question.measure, *USUAL, *further]))
    rows = table.unfolded if by_load else table.rows
    frame = pd.DataFrame([_columns(table, row, measures) for row in rows])
    frame.attrs = {"subject": question.subject, "measure": question.measure}
    return frame


def _columns(table: ComparisonTable, row: Row, measures: Sequence[str]) -> dict[str, Any]:
    question = table.question
    load = question.load
    varied = [
        key for each in row.settings if each != load for key in (each, *question.companions(each))
    ]
    # The points have the values that a search has chosen, in place of their placeholders.
    columns = {key: cell(row.highest, key) for key in (*varied, *question.contender.keys, load)}
    columns[f"latency_at_{load}"] = cell(row.cell(MEDIAN).point, load)
    columns["limited_by"] = row.bottleneck.name
    columns |= _ratio_columns("vs_protocol", table.against_protocol(row))
    columns |= _ratio_columns("vs_first", table.against_first(row))
    cells = [row.cell(measure) for measure in measures]
    for each in cells:
        columns |= _cell_columns(each)
    columns["warnings"] = " ".join(dict.fromkeys(name for each in cells for name in each.warnings))
    columns["repeats"] = row.highest["repeats"]
    columns["overloaded"] = any(each.point["overloaded"] > 0 for each in cells)
    for key in ("p99_interval_share", "p99_interval_low_ms", "p99_interval_high_ms"):
        columns[key] = row.cell(P99).point.get(key, math.nan)
    return columns


def _cell_columns(number: Cell) -> dict[str, Any]:
    return _number_columns(number.measure, number.estimate.interval, number.marks)


def _ratio_columns(name: str, ratio: Ratio | None) -> dict[str, Any]:
    if ratio is None:
        return _number_columns(name, [math.nan] * len(ENDS), "") | {f"{name}_direction": ""}
    direction = "open" if ratio.verdict is Verdict.INCONCLUSIVE else ratio.verdict.name.lower()
    return _number_columns(name, ratio.times.interval, ratio.marks) | {
        f"{name}_direction": direction
    }


def _number_columns(name: str, interval: Sequence[float], marks: str) -> dict[str, Any]:
    columns = {f"{name}{end}": value for end, value in zip(ENDS, interval, strict=True)}
    return {**columns, f"{name}_marks": marks}
