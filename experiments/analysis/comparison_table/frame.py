"""Writes the comparison table as a DataFrame, for programs and for CSV."""

import math
from collections.abc import Sequence
from typing import Any

import pandas as pd

from experiments.analysis.comparison_table.table import ComparisonTable, Row
from experiments.analysis.estimates.cell import Cell
from experiments.analysis.estimates.estimate import ENDS
from experiments.analysis.estimates.ratio import Ratio, Verdict
from experiments.analysis.variation import LOADS
from experiments.schema.measures import MEASURES, MEDIAN, THROUGHPUT, USUAL
from experiments.schema.peak_roles import has_rates
from experiments.schema.rows import cell

_COMPARED = {"throughput": THROUGHPUT, "latency": MEDIAN}
"""The measures that have their own ratios, whatever the main measure."""


def as_frame(table: ComparisonTable, *, by_load: bool = False) -> pd.DataFrame:
    """Return a table's rows, or with `by_load` one row per point.

    `Results.table` describes the columns.
    """
    question = table.question
    is_measured = table.points[list(MEASURES)].notna().any()
    further = [measure for measure in MEASURES if is_measured[measure]]
    measures = list(dict.fromkeys([question.measure, *USUAL, *further]))
    rows = table.unfolded if by_load else table.rows
    loads = LOADS if has_rates(table.points) else [question.load]
    return pd.DataFrame([_columns(table, row, loads, measures) for row in rows])


def _columns(
    table: ComparisonTable, row: Row, loads: Sequence[str], measures: Sequence[str]
) -> dict[str, Any]:
    question = table.question
    load = question.load
    varied = [
        key for each in row.settings if each != load for key in (each, *question.companions(each))
    ]
    # The points have the values that a search has chosen, in place of their placeholders.
    columns = {key: cell(row.highest, key) for key in (*varied, *question.contender.keys, *loads)}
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
        columns[key] = row.reference.get(key, math.nan) if row.reference else math.nan
    for name, measure in _COMPARED.items():
        columns |= _ratio_columns(f"{name}_vs_protocol", table.against_protocol(row, measure))
        columns |= _ratio_columns(f"{name}_vs_first", table.against_first(row, measure))
    if row.p99_limit_ms:
        columns |= {"p99_limit_ms": row.p99_limit_ms, "peak_rps": row.peak.estimate.value}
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
