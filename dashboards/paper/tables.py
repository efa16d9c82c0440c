"""Writes tables for papers: with units in the header, aligned numbers, and intervals."""

import math
from collections.abc import Iterable, Sequence
from itertools import starmap
from numbers import Real
from typing import Any, NamedTuple

import pandas as pd

from dashboards.plots.curves import SETTINGS, distinguishing_settings, size_name
from dashboards.style import setting_labels, theme
from dashboards.style.markup import latex_text, markdown_text
from experiments.results.estimate import AT_LEAST, MISSING_VALUE, Estimate
from experiments.results.intervals import Interval
from experiments.results.measures import MEASURES, THROUGHPUT, has_own_latencies, in_tables
from experiments.results.points import is_valid, medians
from experiments.results.rows import points_in
from experiments.results.variants import with_variants

_LEFT_OUT = ("cpu_us_per_request", "read_ms_p99", "write_ms_p99")
"""Measures for which a paper has no room."""


def result_table(runs: pd.DataFrame) -> pd.DataFrame:
    """Return the results of each point: its varied settings, then an `Estimate` of each measure.

    Only valid runs count. The titles of the columns contain their units.
    """
    valid = with_variants(runs[is_valid(runs)])
    keys = ["protocol", *distinguishing_settings(valid, (*SETTINGS, "clients"))]
    hidden = {*_LEFT_OUT, *["latency_ms_p50"] * has_own_latencies(valid)}  # Each kind has its own.
    shown = {
        each.column: "Latency " * each.column.startswith("latency") + each.heading
        for each in in_tables(valid)
        if each.column not in hidden
    } | {THROUGHPUT: MEASURES[THROUGHPUT].title}
    points = medians(valid, keys, shown).sort_values(keys)
    points = points.assign(protocol=points["protocol"].map(theme.protocol_name))
    measures = {title: intervals(points, key) for key, title in shown.items()}
    if points[THROUGHPUT].min() >= 1e3:  # Otherwise 392 requests/s would read 0.392.
        rates = measures.pop(shown[THROUGHPUT]).map(lambda each: each.per(1e3))
        measures = {"Throughput (k requests/s)": rates, **measures}
    titles = {key: setting_labels.title(key) for key in keys}
    settings = points[keys].rename(
        columns=titles | {"request_bytes": f"{size_name(valid)} (bytes)"}
    )
    return settings.assign(**measures)


def intervals(points: pd.DataFrame, measure: str) -> "pd.Series[Any]":
    """Return a measure of each point of `points.medians` as an `Estimate`."""
    found = [Estimate.of(point, measure) for point in points_in(points)]
    return pd.Series(found, points.index, dtype=object)


def to_latex(table: pd.DataFrame) -> str:
    """Return a table for LaTeX, without its index. It needs the packages booktabs and siunitx.

    Cells are texts, numbers or `Estimate`s. Missing values are empty.
    """
    columns = [*starmap(_read, table.items())]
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
    for column in starmap(_read, table.items()):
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
    cells = [Estimate(*each) if isinstance(each, Interval) else each for each in values.tolist()]
    known = [cell for cell in cells if not _is_missing(cell)]
    is_number = bool(known) and all(isinstance(cell, Estimate | Real) for cell in known)
    texts = ["" if _is_missing(cell) else _number(cell) for cell in cells]
    ends = [cell.ends.replace(",", "") if isinstance(cell, Estimate) else "" for cell in cells]
    return _Column(str(title), texts, ends, is_number)


def _is_missing(cell: object) -> bool:
    if isinstance(cell, Estimate):
        return not (cell.is_overloaded or math.isfinite(cell.value))
    return cell is None or (isinstance(cell, float) and not math.isfinite(cell))


def _number(cell: object) -> str:
    if isinstance(cell, Estimate):
        return cell.number.replace(",", "")
    return f"{cell:.10g}" if isinstance(cell, float) else str(cell)


# --- LaTeX --------------------------------------------------------------------------------------


def _latex_layout(column: _Column) -> str:
    """Return the layout of a column. Its numbers are aligned at their decimal points."""
    if not column.is_number:
        return "l"
    parts = [cell.removeprefix(AT_LEAST).partition(".") for cell in column.cells]
    bound = r"\geq" * any(AT_LEAST in cell for cell in column.cells)
    whole, decimals = (max(len(part[at]) for part in parts) for at in (0, 2))
    return f"S[table-format={bound}{whole}.{decimals}]" + ("@{ }l" if any(column.intervals) else "")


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
    cells = [
        each.replace(AT_LEAST, r"\geq ").replace(MISSING_VALUE, "{--}") for each in column.cells
    ]
    if not any(column.intervals):
        return cells
    ends = [end.replace("\N{EN DASH}", "--") for end in column.intervals]
    return map(" & ".join, zip(cells, ends, strict=True))


def _latex_row(cells: Iterable[str]) -> str:
    return rf"{' & '.join(cells)} \\"
