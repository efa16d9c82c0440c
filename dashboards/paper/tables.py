"""Writes tables for papers: with units in the header, aligned numbers, and intervals."""

import math
from collections.abc import Iterable, Sequence
from numbers import Real
from typing import Any, NamedTuple

import pandas as pd

from dashboards.plots.curves import SETTINGS, distinguishing_settings, size_name
from dashboards.plots.time_series.events import has_faults
from dashboards.style import setting_labels, theme
from dashboards.style.markup import latex_text, markdown_text
from experiments.results.statistics import (
    ENDS,
    Interval,
    has_own_latencies,
    interval,
    is_valid,
    medians,
)
from experiments.results.variants import with_variants

_MEASURES = {
    "throughput_rps": "Throughput (requests/s)",
    "latency_ms_p50": "Latency p50 (ms)",
    "latency_ms_p99": "Latency p99 (ms)",
    "read_ms_p50": "Reads p50 (ms)",
    "write_ms_p50": "Writes p50 (ms)",
    "leaderless_s": "Without a leader (s)",
    "unavailability_s": "Longest wait (s)",
}
_BY_OPERATION = {"read_ms_p50", "write_ms_p50"}
"""Shown instead of the median of all requests."""
_AFTER_FAULTS = {"leaderless_s", "unavailability_s"}


def result_table(runs: pd.DataFrame) -> pd.DataFrame:
    """Return the results of each point: its varied settings, then an `Interval` of each measure.

    Only valid runs count. The titles of the columns contain their units.
    """
    valid = with_variants(runs[is_valid(runs)])
    keys = ["protocol", *distinguishing_settings(valid, (*SETTINGS, "clients"))]
    hidden = {
        *(() if has_faults(valid).any() else _AFTER_FAULTS),
        *(["latency_ms_p50"] if has_own_latencies(valid) else _BY_OPERATION),
    }
    shown = [key for key in _MEASURES if key not in hidden and valid[key].notna().any()]
    points = medians(valid, keys, shown).sort_values(keys)
    points = points.assign(protocol=points["protocol"].map(theme.protocol_name))
    measures = {key: _MEASURES[key] for key in shown}
    rates = [f"throughput_rps{end}" for end in ENDS]
    if points["throughput_rps"].min() >= 1e3:  # Otherwise 392 requests/s would read 0.392.
        points[rates] /= 1e3
        measures["throughput_rps"] = "Throughput (k requests/s)"
    titles = {key: setting_labels.title(key) for key in keys}
    settings = points[keys].rename(
        columns=titles | {"request_bytes": f"{size_name(valid)} (bytes)"}
    )
    return settings.assign(**{title: intervals(points, key) for key, title in measures.items()})


def intervals(points: pd.DataFrame, measure: str) -> "pd.Series[Any]":
    """Return a measure of each point of `statistics.medians` as an `Interval`."""
    found = [interval(point, measure) for point in points.to_dict("records")]
    return pd.Series(found, points.index, dtype=object)


def to_latex(table: pd.DataFrame) -> str:
    """Return a table for LaTeX, without its index. It needs the packages booktabs and siunitx.

    Cells are texts, numbers or `Interval`s. Missing values are empty.
    """
    columns = [_read(title, table.iloc[:, at]) for at, title in enumerate(table)]
    layout = "".join(map(_latex_layout, columns))
    names, units = zip(*map(_split_title, columns), strict=True)
    rows = zip(*(_latex_cells(column) for column in columns), strict=True)
    return "\n".join(
        [
            rf"\begin{{tabular}}{{{layout}}} % Needs \usepackage{{booktabs,siunitx}}.",
            r"\toprule",
            _latex_row(map(_latex_head, columns, names)),
            *([_latex_row(map(_latex_head, columns, units))] if any(units) else []),
            r"\midrule",
            *map(_latex_row, rows),
            r"\bottomrule",
            r"\end{tabular}",
            "",
        ]
    )


def to_markdown(table: pd.DataFrame) -> str:
    """Return a table for Markdown, without its index. Cells are as for `to_latex`."""
    columns = []
    for at, title in enumerate(table):
        column = _read(title, table.iloc[:, at])
        cells = [markdown_text(column.title), *map(markdown_text, column.cells)]
        if column.is_number:
            ends = [f" {end}".rstrip() for end in column.intervals]
            cells = [cells[0], *map("".join, zip(column.cells, ends, strict=True))]
        width = max(3, *map(len, cells))
        align = str.rjust if column.is_number else str.ljust
        rule = "-" * (width - 1) + ":" if column.is_number else "-" * width
        head, *rest = (align(cell, width) for cell in cells)
        columns.append([head, rule, *rest])
    return "".join(f"| {' | '.join(row)} |\n" for row in zip(*columns, strict=True))


# --- Cells --------------------------------------------------------------------------------------


class _Column(NamedTuple):
    """A column as plain text."""

    title: str
    cells: Sequence[str]
    intervals: Sequence[str]
    """The interval of each number, in parentheses. Empty texts if there is none."""
    is_number: bool


def _read(title: object, values: "pd.Series[Any]") -> _Column:
    cells = values.tolist()
    known = [cell for cell in cells if not _is_missing(cell)]
    is_number = bool(known) and all(isinstance(cell, Interval | Real) for cell in known)
    return _Column(
        str(title),
        ["" if _is_missing(cell) else _number(cell) for cell in cells],
        [_ends(cell) if isinstance(cell, Interval) else "" for cell in cells],
        is_number,
    )


def _is_missing(cell: object) -> bool:
    value = cell.value if isinstance(cell, Interval) else cell
    return value is None or (isinstance(value, float) and not math.isfinite(value))


def _number(cell: object) -> str:
    if isinstance(cell, Interval):
        return _significant(cell.value)
    return f"{cell:.10g}" if isinstance(cell, float) else str(cell)


def _ends(cell: Interval) -> str:
    value, low, high = map(_significant, cell)
    return "" if {low, high} == {value} else f"({low}\N{EN DASH}{high})"


def _significant(value: float) -> str:
    return theme.format_significant(value).replace(",", "")


# --- LaTeX --------------------------------------------------------------------------------------


def _latex_layout(column: _Column) -> str:
    """Return the layout of a column. Its numbers are aligned at their decimal points."""
    if not column.is_number:
        return "l"
    parts = [cell.partition(".") for cell in column.cells]
    whole, decimals = (max(len(part[at]) for part in parts) for at in (0, 2))
    return f"S[table-format={whole}.{decimals}]" + ("@{ }l" if any(column.intervals) else "")


def _split_title(column: _Column) -> tuple[str, str]:
    """Return the name and the unit in the title of a column with numbers. Both need less space."""
    name, _, unit = column.title.partition(" (")
    return (name, f"({unit}") if column.is_number and unit else (column.title, "")


def _latex_head(column: _Column, text: str) -> str:
    if any(column.intervals):
        return rf"\multicolumn{{2}}{{c}}{{{latex_text(text)}}}"
    return f"{{{latex_text(text)}}}" if column.is_number else latex_text(text)


def _latex_cells(column: _Column) -> Iterable[str]:
    if not column.is_number:
        return map(latex_text, column.cells)
    if not any(column.intervals):
        return column.cells
    ends = [end.replace("\N{EN DASH}", "--") for end in column.intervals]
    return map(" & ".join, zip(column.cells, ends, strict=True))


def _latex_row(cells: Iterable[str]) -> str:
    return rf"{' & '.join(cells)} \\"
