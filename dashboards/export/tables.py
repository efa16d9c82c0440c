"""Writes tables for papers, with units in the header, aligned numbers, and confidence intervals.

`result_table` makes a DataFrame of the comparison table, whose measured cells are `Marked`.
`to_latex` and `to_markdown` format such a table, after each column has become a `_Column` of texts.
"""

import math
from collections.abc import Iterable, Sequence
from itertools import groupby
from numbers import Real
from operator import attrgetter
from typing import Any, NamedTuple, Self

import pandas as pd

from experiments.analysis import (
    AT_LEAST,
    AT_MOST,
    INTERPOLATED,
    LOADS,
    TIE,
    WARNED,
    Cell,
    ColumnMarks,
    ComparisonTable,
    Estimate,
    Marking,
    Row,
    Sweep,
    is_quantity,
    swept_settings,
)
from experiments.schema import (
    MEASURES,
    MEDIAN,
    THROUGHPUT,
    cell,
    has_own_latencies,
    has_rates,
    in_tables,
    named_by_suite,
    points_in,
)
from experiments.suite import PERCENTILE_COLUMNS, SHOWN_CHOICES
from experiments.text import (
    MISSING_VALUE,
    Caveat,
    Names,
    ends_text,
    footnotes,
    format_significant,
    group_headings,
    latex_text,
    markdown_text,
    marked_caveats,
    marked_heading,
    measure_heading,
    queueing_caveats,
    safely_rounded,
    setting_heading,
    sweep_caveats,
    unit_label,
    unused_lengths,
    value_texts,
)

_LEFT_OUT = ("cpu_us_per_request", "read_ms_p99", "write_ms_p99")
"""Measures for which a paper has no room."""

_RELATIONS = {AT_LEAST: r"\geq ", AT_MOST: r"\leq ", TIE: r"\approx ", INTERPOLATED: r"\sim "}
"""The marks that stand before a number, as siunitx takes them."""

_IN_SIUNITX = str.maketrans({**_RELATIONS, MISSING_VALUE: "{--}"})
_IN_REMARKS = str.maketrans({"\N{EN DASH}": "--", WARNED: r"\dag{}", INTERPOLATED: r"$\sim$"})


class Marked(NamedTuple):
    """A number with the marks that the comparison table gives it."""

    estimate: Estimate
    marks: str

    @classmethod
    def of(cls, column: ColumnMarks, row: Row) -> Self | None:
        """Return a row's measure with its interval, or its ratio without one."""
        number = column.number_of(row)
        if isinstance(number, Cell):
            return cls(number.shown, column.mark(number))
        if number is None or not number.has_number:
            return None
        times = safely_rounded(number.times.value, number.times.bound)
        estimate = Estimate.single(times)._replace(is_interpolated=number.times.is_interpolated)
        return cls(estimate, column.mark(number))


def latex_with_notes(sweep: Sweep, table: ComparisonTable, percentile: str = "") -> str:
    """Return the `result_table` as LaTeX with short footnotes. Their details follow as comments."""
    caveats = table_caveats(sweep, table, percentile)
    notes = [f"{note.mark} {note.labels}".strip() for note in footnotes(caveats)]
    comments = "".join(f"% {' '.join(each.detail.split())}\n" for each in caveats)
    return to_latex(result_table(table, percentile), notes) + comments


def table_caveats(sweep: Sweep, table: ComparisonTable, percentile: str = "") -> list[Caveat]:
    """Return the caveats of the whole sweep, and then the footnotes of the `result_table`."""
    columns = [column.marks for column in _number_columns(table, percentile)]
    marked = marked_caveats(sweep, table, shown_rows(table), columns)
    return [*sweep_caveats(sweep, table), *marked, *queueing_caveats(table)]


def shown_rows(table: ComparisonTable) -> Sequence[Row]:
    """Return a row for each point or, with `load = "auto"`, for each peak and reference rate."""
    return table.folded if has_rates(table.points) else table.unfolded


def result_table(table: ComparisonTable, percentile: str = "") -> pd.DataFrame:
    """Return the `shown_rows` of a comparison table: their settings, measures and ratios.

    Column titles contain their units. If rows have two loads, each title is a pair that begins with
    the heading of its group. `percentile`, such as "p95", defaults to the suite's.
    """
    rows, question = shown_rows(table), table.question
    names = Names(table)
    columns: dict[tuple[str, str], Sequence[object]] = {
        ("", "Protocol"): [names.contender(row.contender) for row in rows]
    }
    chosen = [key for key in swept_settings(table.points) if key in (*LOADS, *SHOWN_CHOICES)]
    if has_rates(table.points):  # They differ between the two loads of a row.
        chosen = []
    varied = [each for key in table.keys for each in (key, *question.companions(key))]
    for key in dict.fromkeys([*varied, *question.contender.companions, *chosen]):
        title, values = _setting_column(key, [cell(row.highest, key) for row in rows], table)
        columns["", title] = values
    for group, title, marks in _number_columns(table, percentile):
        name, _, unit = title.partition(" (")
        cells = [Marked.of(marks, row) for row in rows]
        # Smaller throughputs keep their unit, because 392 requests/s would read 0.392.
        if title == MEASURES[THROUGHPUT].title and min(r.highest[THROUGHPUT] for r in rows) >= 1e3:
            unit = f"k {unit}"
            cells = [each and each._replace(estimate=each.estimate.per(1e3)) for each in cells]
        heading = marked_heading(name, marks.heading)
        columns[group, f"{heading} ({unit}" if unit else heading] = cells
    frame = pd.DataFrame(columns, dtype=object)
    return frame if has_rates(table.points) else frame.droplevel(0, axis=1)


class _NumberColumn(NamedTuple):
    group: str
    title: str
    marks: ColumnMarks


def _number_columns(table: ComparisonTable, percentile: str) -> list[_NumberColumn]:
    """Return the columns of measures and then of ratios, in two groups if rows have two loads."""
    rows, main = shown_rows(table), table.question.measure
    marking, titles = Marking(table, rows), _measure_titles(table, percentile)
    groups = group_headings(rows) if has_rates(table.points) else ("", "")
    columns = [
        _NumberColumn(groups[table.needs_equal_load(measure)], title, marking.of_measure(measure))
        for measure, title in titles.items()
    ]
    other = THROUGHPUT if table.needs_equal_load(main) else MEDIAN
    for measure in [main, other] if any(groups) else [main]:
        for base, ratio_of in Names(table).ratios(rows, measure):
            title = f"{measure_heading(measure)} ratio (vs. {base})"
            marks = marking.of_ratios(ratio_of, measure)
            columns.append(_NumberColumn(groups[table.needs_equal_load(measure)], title, marks))
    return sorted(columns, key=lambda column: groups.index(column.group))


def _setting_column(
    key: str, values: Sequence[Any], table: ComparisonTable
) -> tuple[str, Sequence[object]]:
    """Return a setting's title and cells: plain numbers if all have a scale, or else text."""
    heading = setting_heading(key, table.points["service"], table.points)
    unused = unused_lengths(key, table.points)
    if not unused and all(is_quantity(key, value) for value in values):
        unit = unit_label(key)
        return f"{heading} ({unit})" if unit else heading, values
    texts = value_texts(key, set(values), table.points)
    return heading, [texts[value] for value in values]


def _measure_titles(table: ComparisonTable, percentile: str) -> dict[str, str]:
    """Return the title of each measure that a paper shows, by the name of its column."""
    runs, main = table.points, table.question.measure
    hidden = set(_LEFT_OUT)
    # If reads and writes were measured separately, their medians replace the overall median.
    if has_own_latencies(runs):
        hidden.add("latency_ms_p50")
    titles = {}
    tail = PERCENTILE_COLUMNS.get(percentile) or PERCENTILE_COLUMNS[named_by_suite(runs).percentile]
    for measure in in_tables(runs, tail):
        if measure.column not in hidden:
            prefix = "Latency " if measure.column.startswith("latency") else ""
            titles[measure.column] = prefix + measure.heading
    titles[THROUGHPUT] = MEASURES[THROUGHPUT].title
    return titles | {main: titles.get(main, MEASURES[main].title)}


def intervals(points: pd.DataFrame, measure: str) -> "pd.Series[Any]":
    """Return the median and the interval of a `measure` for each point, as an `Estimate`.

    `measure` is a column name, such as `throughput_rps`.
    """
    estimates = [Estimate.of(point, measure) for point in points_in(points)]
    return pd.Series(estimates, points.index, dtype=object)


def to_latex(table: pd.DataFrame, notes: Sequence[str] = ()) -> str:
    """Return a table for LaTeX, without its index. It needs the packages booktabs and siunitx.

    Cells are texts, numbers or `Estimate`s. Missing values are empty. `notes` go below the table.
    """
    columns = [_format_column(title, values) for title, values in table.items()]
    layout = "".join(map(_latex_layout, columns))
    names, units = zip(*map(_split_title, columns), strict=True)
    rows = zip(*(_latex_cells(column) for column in columns), strict=True)
    span = _latex_span(columns)
    header = [*_latex_groups(columns), _latex_row(map(_latex_head, columns, names))]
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
            *(rf"\multicolumn{{{span}}}{{l}}{{\footnotesize {latex_text(n)}}} \\" for n in notes),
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
    """A number may follow one of the `_RELATIONS`."""
    remarks: Sequence[str]
    """What follows each number: its other marks, and its interval in parentheses."""
    is_number: bool
    group: str


def _format_column(title: object, values: "pd.Series[Any]") -> _Column:
    """Return a column as texts, without thousands separators."""
    cells = [_as_marked(value) for value in values.tolist()]
    present = [cell for cell in cells if not _is_missing(cell)]
    is_number = bool(present) and all(isinstance(cell, Marked | Real) for cell in present)
    texts = ["" if _is_missing(cell) else _format_cell(cell) for cell in cells]
    remarks = [_remarks(cell) if isinstance(cell, Marked) else "" for cell in cells]
    group, name = title if isinstance(title, tuple) else ("", title)
    return _Column(str(name), texts, remarks, is_number, group)


def _as_marked(value: object) -> object:
    """Return an `Estimate` as `Marked`, and anything else as it is."""
    if isinstance(value, Estimate):
        return Marked(value, value.mark)
    return value


def _is_missing(cell: object) -> bool:
    if isinstance(cell, Marked):
        # An overloaded system has no finite latency, but its cell shows a dash and is not empty.
        return not (cell.estimate.is_overloaded or math.isfinite(cell.estimate.value))
    return cell is None or (isinstance(cell, float) and not math.isfinite(cell))


def _format_cell(cell: object) -> str:
    if isinstance(cell, Marked):
        return _relation(cell) + format_significant(cell.estimate.value).replace(",", "")
    return f"{cell:.10g}" if isinstance(cell, float) else str(cell)


def _relation(cell: Marked) -> str:
    """Return the sign before a number. siunitx takes one, so a tilde may have to follow instead."""
    return "".join(mark for mark in cell.marks if mark in _RELATIONS) or cell.estimate.tilde


def _remarks(cell: Marked) -> str:
    marks = "".join(mark for mark in cell.marks if mark not in _RELATIONS)
    if _relation(cell) != cell.estimate.tilde:
        marks = cell.estimate.tilde + marks
    return f"{marks} {ends_text(cell.estimate).replace(',', '')}".strip()


# --- Markdown -----------------------------------------------------------------------------------


def _markdown_column(column: _Column) -> list[str]:
    """Return the title, the rule below it and the cells of a column, padded to one width."""
    title = markdown_text(f"{column.group}: {column.title}" if column.group else column.title)
    if column.is_number:
        cells = [
            f"{number} {interval}" if interval else number
            for number, interval in zip(column.cells, column.remarks, strict=True)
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
    their digits. Their remarks go into a second column, one space to the right.
    """
    if not column.is_number:
        return "l"
    numbers = [cell.lstrip("".join(_RELATIONS)).partition(".") for cell in column.cells]
    whole_digits = max(len(whole) for whole, _, _ in numbers)
    decimal_digits = max(len(decimals) for _, _, decimals in numbers)
    bound_sign = r"\geq" if any(cell[:1] in _RELATIONS for cell in column.cells) else ""
    interval_column = "@{ }l" if any(column.remarks) else ""
    return f"S[table-format={bound_sign}{whole_digits}.{decimal_digits}]{interval_column}"


def _latex_span(columns: Iterable[_Column]) -> int:
    return sum(2 if any(column.remarks) else 1 for column in columns)


def _latex_groups(columns: Sequence[_Column]) -> list[str]:
    """Return the row with the headings of the column groups, and the rules below it, if any."""
    headings, rules, end = [], [], 0
    for name, group in groupby(columns, attrgetter("group")):
        span = _latex_span(group)
        headings.append(rf"\multicolumn{{{span}}}{{c}}{{{latex_text(name)}}}")
        rules += [rf"\cmidrule(lr){{{end + 1}-{end + span}}}"] if name else []
        end += span
    return [_latex_row(headings), " ".join(rules)] if rules else []


def _split_title(column: _Column) -> tuple[str, str]:
    """Split the title of a column of numbers into name and unit, for a header of two rows."""
    name, _, unit = column.title.partition(" (")
    if column.is_number and unit:
        return name, f"({unit}"  # `unit` still has its closing parenthesis.
    return column.title, ""


def _latex_head(column: _Column, text: str) -> str:
    """Return a cell of the header. Braces keep siunitx from reading its text as a number."""
    if any(column.remarks):
        return rf"\multicolumn{{2}}{{c}}{{{latex_text(text)}}}"
    return f"{{{latex_text(text)}}}" if column.is_number else latex_text(text)


def _latex_cells(column: _Column) -> Iterable[str]:
    """Return the cells of a column. With remarks, each text spans two columns of the table."""
    if not column.is_number:
        return map(latex_text, column.cells)
    cells = [cell.translate(_IN_SIUNITX) for cell in column.cells]
    if not any(column.remarks):
        return cells
    interval_texts = [remark.translate(_IN_REMARKS) for remark in column.remarks]
    return map(" & ".join, zip(cells, interval_texts, strict=True))


def _latex_row(cells: Iterable[str]) -> str:
    return rf"{' & '.join(cells)} \\"
