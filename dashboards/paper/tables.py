"""Writes tables for papers, with units in the header, aligned numbers, and confidence intervals.

`result_table` makes a DataFrame with a row for each point. Its measured cells are `Estimate`s: the
median over the runs of the point, with an interval. `to_latex` and `to_markdown` format such a
table, after each column has become a `_Column` of texts. In these texts, the sign `AT_LEAST` (≥)
precedes a number that is only a lower bound.
"""

import math
from collections.abc import Iterable, Sequence
from numbers import Real
from typing import Any, NamedTuple

import pandas as pd

from dashboards.plots.curves import size_name
from dashboards.style import setting_labels, theme
from dashboards.style.markup import latex_text, markdown_text
from experiments.results.comparison.variation import SETTINGS, swept_settings
from experiments.results.estimates.estimate import AT_LEAST, MISSING_VALUE, Estimate
from experiments.results.estimates.intervals import Interval
from experiments.results.estimates.points import is_valid, medians
from experiments.results.estimates.variants import with_variants
from experiments.results.measures import MEASURES, THROUGHPUT, has_own_latencies, in_tables
from experiments.results.rows import points_in
from experiments.results.suite_order import in_order

_LEFT_OUT = ("cpu_us_per_request", "read_ms_p99", "write_ms_p99")
"""Measures for which a paper has no room."""


def result_table(runs: pd.DataFrame) -> pd.DataFrame:
    """Return the results of each point: its varied settings, then an `Estimate` of each measure.

    Only valid runs count. The titles of the columns contain their units.
    """
    valid = with_variants(runs[is_valid(runs)])
    keys = ["protocol", *swept_settings(valid, (*SETTINGS, "clients"))]
    measure_titles = _measure_titles(valid)
    points = in_order(medians(valid, keys, measure_titles), keys)
    points = points.assign(protocol=points["protocol"].map(theme.protocol_name))
    estimates = {title: intervals(points, column) for column, title in measure_titles.items()}
    # If all throughputs reach 1,000 requests/s, show them in thousands, as the first measure.
    # Smaller ones keep their unit, because 392 requests/s would read 0.392.
    if points[THROUGHPUT].min() >= 1e3:
        throughputs = estimates.pop(measure_titles[THROUGHPUT])
        in_thousands = throughputs.map(lambda estimate: estimate.per(1e3))
        estimates = {"Throughput (k requests/s)": in_thousands, **estimates}
    setting_titles = {key: setting_labels.title(key) for key in keys}
    setting_titles["request_bytes"] = f"{size_name(valid)} (bytes)"
    return points[keys].rename(columns=setting_titles).assign(**estimates)


def _measure_titles(runs: pd.DataFrame) -> dict[str, str]:
    """Return the title of each measure that the table shows, by the name of its column."""
    hidden = set(_LEFT_OUT)
    # If reads and writes were measured separately, their medians replace that of all requests.
    if has_own_latencies(runs):
        hidden.add("latency_ms_p50")
    titles = {}
    for measure in in_tables(runs):
        if measure.column not in hidden:
            prefix = "Latency " if measure.column.startswith("latency") else ""
            titles[measure.column] = prefix + measure.heading
    titles[THROUGHPUT] = MEASURES[THROUGHPUT].title
    return titles


def intervals(points: pd.DataFrame, measure: str) -> "pd.Series[Any]":
    """Return the median and the interval of a `measure` for each point, as an `Estimate`.

    `measure` is the name of a column, such as that of the throughput.
    """
    estimates = [Estimate.of(point, measure) for point in points_in(points)]
    return pd.Series(estimates, points.index, dtype=object)


def to_latex(table: pd.DataFrame) -> str:
    """Return a table for LaTeX, without its index. It needs the packages booktabs and siunitx.

    Cells are texts, numbers or `Estimate`s. Missing values are empty.
    """
    columns = [_format_column(title, values) for title, values in table.items()]
    layout = "".join(map(_latex_layout, columns))
    names, units = zip(*map(_split_title, columns), strict=True)
    rows = zip(*(_latex_cells(column) for column in columns), strict=True)
    header = [_latex_row(map(_latex_head, columns, names))]
    if any(units):
        header.append(_latex_row(map(_latex_head, columns, units)))
    return "\n".join(
        [
            rf"\begin{{tabular}}{{{layout}}} % Needs \usepackage{{booktabs,siunitx}}.",
            r"\toprule",
            *header,
            r"\midrule",
            *map(_latex_row, rows),
            r"\bottomrule",
            r"\end{tabular}",
            "",
        ]
    )


def to_markdown(table: pd.DataFrame) -> str:
    """Return a table for Markdown, without its index. Cells are as for `to_latex`."""
    columns = [_markdown_column(_format_column(title, values)) for title, values in table.items()]
    return "".join(f"| {' | '.join(row)} |\n" for row in zip(*columns, strict=True))


# --- Cells --------------------------------------------------------------------------------------


class _Column(NamedTuple):
    """A column as plain text."""

    title: str
    cells: Sequence[str]
    intervals: Sequence[str]
    """The interval of each number, in parentheses. Empty texts if there is none."""
    is_number: bool


def _format_column(title: object, values: "pd.Series[Any]") -> _Column:
    """Return a column as texts. Numbers get no commas between their thousands."""
    # An `Interval` is a bare median with its two ends. As an `Estimate`, it can be formatted.
    cells = [
        Estimate(*value) if isinstance(value, Interval) else value for value in values.tolist()
    ]
    present = [cell for cell in cells if not _is_missing(cell)]
    is_number = bool(present) and all(isinstance(cell, Estimate | Real) for cell in present)
    texts = ["" if _is_missing(cell) else _format_cell(cell) for cell in cells]
    interval_texts = [
        cell.ends.replace(",", "") if isinstance(cell, Estimate) else "" for cell in cells
    ]
    return _Column(str(title), texts, interval_texts, is_number)


def _is_missing(cell: object) -> bool:
    if isinstance(cell, Estimate):
        # An overloaded system has no finite latency, but its cell shows a dash and is not empty.
        return not (cell.is_overloaded or math.isfinite(cell.value))
    return cell is None or (isinstance(cell, float) and not math.isfinite(cell))


def _format_cell(cell: object) -> str:
    if isinstance(cell, Estimate):
        return cell.number.replace(",", "")
    return f"{cell:.10g}" if isinstance(cell, float) else str(cell)


# --- Markdown -----------------------------------------------------------------------------------


def _markdown_column(column: _Column) -> list[str]:
    """Return the title, the rule below it and the cells of a column, padded to one width."""
    title = markdown_text(column.title)
    if column.is_number:
        cells = [
            f"{number} {interval}" if interval else number
            for number, interval in zip(column.cells, column.intervals, strict=True)
        ]
    else:
        cells = [markdown_text(cell) for cell in column.cells]
    width = max(len("---"), len(title), *map(len, cells))
    if column.is_number:
        right_aligning_rule = "-" * (width - 1) + ":"
        return [title.rjust(width), right_aligning_rule, *(cell.rjust(width) for cell in cells)]
    return [title.ljust(width), "-" * width, *(cell.ljust(width) for cell in cells)]


# --- LaTeX --------------------------------------------------------------------------------------


def _latex_layout(column: _Column) -> str:
    """Return the specifier of a column for `tabular`.

    Numbers go into siunitx's column type S, which aligns their decimal points and must be told
    their digits. Their intervals go into a second column, one space to the right.
    """
    if not column.is_number:
        return "l"
    numbers = [cell.removeprefix(AT_LEAST).partition(".") for cell in column.cells]
    whole_digits = max(len(whole) for whole, _, _ in numbers)
    decimal_digits = max(len(decimals) for _, _, decimals in numbers)
    bound_sign = r"\geq" if any(AT_LEAST in cell for cell in column.cells) else ""
    interval_column = "@{ }l" if any(column.intervals) else ""
    return f"S[table-format={bound_sign}{whole_digits}.{decimal_digits}]{interval_column}"


def _split_title(column: _Column) -> tuple[str, str]:
    """Split the title of a column of numbers into name and unit, for a header of two rows."""
    name, _, unit = column.title.partition(" (")
    if column.is_number and unit:
        return name, f"({unit}"  # `unit` still has its closing parenthesis.
    return column.title, ""


def _latex_head(column: _Column, text: str) -> str:
    """Return a cell of the header. Braces keep siunitx from reading its text as a number."""
    if any(column.intervals):
        return rf"\multicolumn{{2}}{{c}}{{{latex_text(text)}}}"
    return f"{{{latex_text(text)}}}" if column.is_number else latex_text(text)


def _latex_cells(column: _Column) -> Iterable[str]:
    """Return the cells of a column. With intervals, each text spans two columns of the table."""
    if not column.is_number:
        return map(latex_text, column.cells)
    cells = [
        cell.replace(AT_LEAST, r"\geq ").replace(MISSING_VALUE, "{--}") for cell in column.cells
    ]
    if not any(column.intervals):
        return cells
    interval_texts = [interval.replace("\N{EN DASH}", "--") for interval in column.intervals]
    return map(" & ".join, zip(cells, interval_texts, strict=True))


def _latex_row(cells: Iterable[str]) -> str:
    return rf"{' & '.join(cells)} \\"
