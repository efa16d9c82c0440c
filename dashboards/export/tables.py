"""Writes tables for papers, with units in the header, aligned numbers, and confidence intervals.

`result_table` makes a DataFrame of the comparison table, whose measured cells are `Marked`.
`to_latex` and `to_markdown` format such a table, after each column has become a `_Column` of texts.
`shown_as_latex` formats the texts of a page's table instead, cell for cell.
"""

import math
import re
from collections.abc import Iterable, Iterator, Sequence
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
    points_in,
)
from experiments.suite import PERCENTILE_COLUMNS, SHOWN_CHOICES
from experiments.text import (
    MISSING_VALUE,
    Caveat,
    Headline,
    Names,
    TextTable,
    ends_text,
    footnotes,
    format_significant,
    group_headings,
    latex_text,
    markdown_text,
    marked_caveats,
    marked_heading,
    measure_heading,
    missing_caveats,
    queueing_caveats,
    safely_rounded,
    setting_heading,
    sweep_caveats,
    unit_label,
    unused_lengths,
    value_texts_among,
)

_LEFT_OUT = ("cpu_us_per_request", "read_ms_p99", "write_ms_p99")
"""Measures for which a paper has no room."""

_RELATIONS = {AT_LEAST: r"\geq ", AT_MOST: r"\leq ", TIE: r"\approx ", INTERPOLATED: r"\sim "}
"""The marks that stand before a number, as siunitx takes them."""

_IN_SIUNITX = str.maketrans({**_RELATIONS, MISSING_VALUE: "{--}"})
_IN_REMARKS = str.maketrans(
    {
        "\N{EN DASH}": "--",
        "\N{INFINITY}": r"$\infty$",
        "\N{MULTIPLICATION SIGN}": r"$\!\!\times$",
        INTERPOLATED: r"$\sim$",
    }
)
"""Spellings that a table prefers to those of `latex_text`."""

_PHRASE_LENGTH_MAX = 19
"""The characters that fit in one line of a wrapped cell."""

_SHOWN_NUMBER = re.compile(
    rf"(?P<signs>[{''.join(_RELATIONS)}\s]*)(?P<digits>[\d,.]+|{MISSING_VALUE})(?P<rest>.*)"
)
"""A number in a page's table, split for siunitx."""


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


def shown_as_latex(head: Headline, texts: TextTable) -> str:
    """Return a page's table as LaTeX, with its headline as comments before it."""
    about = [head.title, head.conditions, head.answer]
    notes = [texts.about_repeats] if texts.about_repeats else []
    table = _latex_table(list(_shown_columns(texts)), [*notes, *_footnotes(texts.caveats)])
    return _comments(about) + table + _comments(each.detail for each in texts.caveats)


def latex_with_notes(sweep: Sweep, table: ComparisonTable) -> str:
    """Return the `result_table` as LaTeX with short footnotes. Their details follow as comments."""
    caveats = table_caveats(sweep, table)
    latex = to_latex(result_table(table), _footnotes(caveats))
    return latex + _comments(each.detail for each in caveats)


def table_caveats(sweep: Sweep, table: ComparisonTable) -> list[Caveat]:
    """Return the caveats of the whole sweep, and then the footnotes of the `result_table`."""
    rows, columns = shown_rows(table), [column.marks for column in _number_columns(table)]
    marked = [*marked_caveats(sweep, table, rows, columns), *missing_caveats(table, rows)]
    return [*sweep_caveats(sweep, table), *marked, *queueing_caveats(table)]


def _footnotes(caveats: Sequence[Caveat]) -> list[str]:
    return [f"{note.mark} {note.labels}".strip() for note in footnotes(caveats)]


def _comments(texts: Iterable[str]) -> str:
    return "".join(f"% {' '.join(text.split())}\n" for text in texts if text)


def shown_rows(table: ComparisonTable) -> Sequence[Row]:
    """Return a row for each point or, with `load = "auto"`, for each peak and reference rate."""
    return table.folded if has_rates(table.points) else table.unfolded


def result_table(table: ComparisonTable) -> pd.DataFrame:
    """Return the `shown_rows` of a comparison table: their settings, measures and ratios.

    Column titles contain their units. If rows have two loads, each title is a pair that begins with
    the heading of its group.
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
    for group, title, marks in _number_columns(table):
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


def _number_columns(table: ComparisonTable) -> list[_NumberColumn]:
    """Return the columns of measures and then of ratios, in two groups if rows have two loads."""
    rows, main = shown_rows(table), table.question.measure
    marking, titles = Marking(table, rows), _measure_titles(table)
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
    texts = value_texts_among(key, set(values), table.points, table.context.baseline)
    return heading, [texts[value] for value in values]


def _measure_titles(table: ComparisonTable) -> dict[str, str]:
    """Return the title of each measure that a paper shows, by the name of its column."""
    runs, main = table.points, table.question.measure
    hidden = set(_LEFT_OUT)
    # If reads and writes were measured separately, their medians replace the overall median.
    if has_own_latencies(runs):
        hidden.add("latency_ms_p50")
    titles = {}
    tail = PERCENTILE_COLUMNS[table.context.suite.percentile]
    for measure in in_tables(runs, tail):
        if measure.column not in hidden:
            prefix = "Latency " if measure.column.startswith("latency") else ""
            titles[measure.column] = prefix + measure.heading
    titles[THROUGHPUT] = MEASURES[THROUGHPUT].title
    return titles | {main: titles.get(main, MEASURES[main].title)}


def intervals(points: pd.DataFrame, measure: str) -> pd.Series[Any]:
    """Return the median and the interval of a `measure` for each point, as an `Estimate`.

    `measure` is a column name, such as `throughput_rps`.
    """
    estimates = [Estimate.of(point, measure) for point in points_in(points)]
    return pd.Series(estimates, points.index, dtype=object)


def to_latex(table: pd.DataFrame, notes: Sequence[str] = ()) -> str:
    """Return a table for LaTeX, without its index. It needs the packages booktabs and siunitx.

    Cells are texts, numbers or `Estimate`s. Missing values are empty. `notes` go below the table.
    """
    return _latex_table([_format_column(title, values) for title, values in table.items()], notes)


def _latex_table(columns: Sequence[_Column], notes: Sequence[str]) -> str:
    layout = "".join(map(_latex_layout, columns))
    names, units = zip(*map(_split_title, columns), strict=True)
    rows = zip(*(_latex_cells(column) for column in columns), strict=True)
    span = _latex_span(columns)
    header = [*_latex_groups(columns), _latex_row(map(_latex_head, columns, names, strict=True))]
    if any(units):
        header.append(_latex_row(map(_latex_head, columns, units, strict=True)))
    return "\n".join(
        [
            rf"\begin{{tabular}}{{{layout}}} % Needs \usepackage{{booktabs,siunitx}}.",
            r"\toprule",
            *header,
            r"\midrule",
            *map(_latex_row, rows),
            r"\bottomrule",
            *(_latex_note(span, note) for note in notes),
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
    is_wrapped: bool = False
    """Whether its texts may be phrases, of which LaTeX breaks the long ones."""


def _format_column(title: object, values: pd.Series[Any]) -> _Column:
    """Return a column as texts, without thousands separators."""
    cells = [_as_marked(value) for value in values.tolist()]
    present = [cell for cell in cells if not _is_missing(cell)]
    is_number = bool(present) and all(isinstance(cell, Marked | Real) for cell in present)
    texts = ["" if _is_missing(cell) else _format_cell(cell) for cell in cells]
    remarks = [_remarks(cell) if isinstance(cell, Marked) else "" for cell in cells]
    group, name = title if isinstance(title, tuple) else ("", title)
    return _Column(str(name), texts, remarks, is_number, group)


def _shown_columns(texts: TextTable) -> Iterator[_Column]:
    """Yield the columns of a page's table. Its small type follows in parentheses."""
    for index, column in enumerate(texts.columns):
        cells = [row.cells[index] for row in texts.rows]
        title = _with_aside(column.heading.text, column.heading.note)
        if column.marks is None:
            words = [_with_aside(each.text, each.note, each.remark) for each in cells]
            empty = [""] * len(cells)
            yield _Column(title, words, empty, is_number=False, group=column.group, is_wrapped=True)
            continue
        numbers, rests = zip(*(_split_number(each.text) for each in cells), strict=True)
        notes = (re.sub(r"(?<=\d),(?=\d)", "", each.note) for each in cells)  # As in numbers.
        remarks = list(map(_with_aside, rests, notes, strict=True))
        yield _Column(title, numbers, remarks, is_number=True, group=column.group)


def _with_aside(text: str, *asides: str) -> str:
    aside = "; ".join(filter(None, asides)).replace(" (", ", ").replace(")", "")
    if aside and text.endswith(")"):
        return f"{text[:-1]}, {aside})"
    return f"{text} ({aside})".strip() if aside else text


def _split_number(text: str) -> tuple[str, str]:
    """Split a shown cell into the number with its first sign, and all else, such as a word."""
    if not (match := _SHOWN_NUMBER.fullmatch(text)):
        return "", text
    signs = "".join(match["signs"].split())
    return signs[:1] + match["digits"].replace(",", ""), match["rest"] + signs[1:]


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
    """Split the title of a column of numbers into two header rows: its name, and its unit."""
    name, _, unit = column.title.partition(" (")
    if column.is_number and unit:
        return name, f"({unit}"  # `unit` still has its closing parenthesis.
    if column.is_number and column.title.startswith("vs. "):
        return "vs.", column.title.removeprefix("vs. ")
    return column.title, ""


def _latex_head(column: _Column, text: str) -> str:
    """Return a cell of the header. Braces keep siunitx from reading its text as a number."""
    if any(column.remarks):
        return rf"\multicolumn{{2}}{{c}}{{{latex_text(text)}}}"
    return f"{{{latex_text(text)}}}" if column.is_number else latex_text(text)


def _latex_cells(column: _Column) -> Iterable[str]:
    """Return the cells of a column. With remarks, each text spans two columns of the table."""
    if not column.is_number:
        return map(_latex_phrase if column.is_wrapped else latex_text, column.cells)
    cells = [cell.translate(_IN_SIUNITX) for cell in column.cells]
    if not any(column.remarks):
        return cells
    interval_texts = map(_latex_remark, column.remarks)
    return map(" & ".join, zip(cells, interval_texts, strict=True))


def _latex_remark(text: str) -> str:
    special = "".join(map(chr, _IN_REMARKS))
    parts = re.split(f"( ?[{special}] ?)", text)  # `latex_text` would trim the spaces.
    return "".join(
        part.translate(_IN_REMARKS) if index % 2 else latex_text(part)
        for index, part in enumerate(parts)
    )


def _latex_phrase(text: str) -> str:
    if len(text) <= _PHRASE_LENGTH_MAX:
        return _latex_remark(text)
    return rf"\parbox[t]{{8.5em}}{{\raggedright {_latex_remark(text)}\strut}}"


def _latex_note(span: int, note: str) -> str:
    return rf"\multicolumn{{{span}}}{{l}}{{\footnotesize {_latex_remark(note)}}} \\"


def _latex_row(cells: Iterable[str]) -> str:
    return rf"{' & '.join(cells)} \\"
