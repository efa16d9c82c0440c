"""The comparison table as texts: its columns, its rows with their bars, and its footnotes.

Pages and the terminal only arrange these texts. A row with several loads has its throughput at one
and its latency at another, so its columns form two *groups*, each headed by its load. The
rows that it unfolds to belong to neither group, so each begins with its own load.
"""

import math
from collections.abc import Callable, Iterator, Mapping, Sequence
from itertools import groupby
from operator import attrgetter
from typing import Literal, NamedTuple

import pandas as pd

from experiments.analysis.comparison_table.marks import ColumnMarks, Marking
from experiments.analysis.comparison_table.table import REGION, ComparisonTable, Row, is_latency
from experiments.analysis.estimates.guarantees import Loss, guarantees
from experiments.analysis.estimates.spread import Spread
from experiments.analysis.sweep import Sweep
from experiments.metrics.bottlenecks.detection import better_options
from experiments.schema.bottleneck import LOAD_CAUSES, Bound, CauseKind, busiest_resource, is_peak
from experiments.schema.bottleneck_names import short_name
from experiments.schema.measures import DOWNTIME, DOWNTIME_PARTS, MEASURES, MEDIAN, THROUGHPUT
from experiments.schema.peak_roles import BEST, RATE
from experiments.schema.points import FOLDER
from experiments.schema.rows import Point
from experiments.suite.definition import PERCENTILE_COLUMNS
from experiments.suite.run_config import KINDS
from experiments.text import numbers, setting_names
from experiments.text.caveats import (
    Caveat,
    Footnote,
    footnotes,
    marked_caveats,
    queueing_caveats,
    sweep_caveats,
)
from experiments.text.curve_sentences import limit_phrase
from experiments.text.missing_values import missing_caveats
from experiments.text.names import Names, RatioOf
from experiments.text.setting_names import load_phrase
from experiments.text.two_limits import own_limit_phrases

Role = Literal["setting", "protocol", "main", "ratio", "part", "number", "detail", "load", "limit"]

_AFTER_FAULTS = (*DOWNTIME_PARTS, "recovery_s", "catch_up_s")


class Text(NamedTuple):
    """A cell or a heading."""

    text: str = ""
    note: str = ""
    """Smaller text beside or below the main text."""
    is_clear: bool = False
    """Whether it is a ratio whose direction is known."""
    remark: str = ""
    """A caveat about a protocol. Unlike the note, it does not identify the row."""
    point: Point | None = None
    """The point that a cell describes, unless it describes its whole row."""


class Column(NamedTuple):
    """A column, and how it writes the cell of a row."""

    heading: Text
    role: Role
    write: Callable[[Row], Text]
    measure: str = ""
    marks: ColumnMarks | None = None
    """None unless the column holds numbers."""
    group: str = ""
    """The heading of its group, if it has one."""


class TextRow(NamedTuple):
    """A row, with a text for each column."""

    cells: Sequence[Text]
    protocol: str
    bar_share: float
    """The length of its bar, from 0 to 1."""
    bound: Bound
    begins_group: bool
    """Whether it is the first row with its settings."""
    loads: Sequence[TextRow]
    point: Point
    """The point behind its main measure."""
    key: str
    """Identifies the row while a search replaces its points."""


class TextTable(NamedTuple):
    """The first rows of a comparison table."""

    columns: Sequence[Column]
    rows: Sequence[TextRow]
    further_rows: int
    footnotes: Sequence[Footnote]
    footnotes_of_loads: Sequence[Footnote]
    """The footnotes that appear only when a row is unfolded."""
    caveats: Sequence[Caveat]
    """The caveats in the `footnotes`, and in the tags above the table."""
    about_repeats: str
    """What the intervals are, if the runs were repeated."""

    @property
    def groups(self) -> list[tuple[str, Sequence[Column]]]:
        """The heading and the columns of each group. Settings form a group without a heading."""
        return [(name, [*columns]) for name, columns in groupby(self.columns, attrgetter("group"))]

    @property
    def with_notes(self) -> list[Column]:
        """The columns of numbers in which some row has a note, such as an interval."""
        rows = [each for row in self.rows for each in (row, *row.loads)]
        return [
            column
            for index, column in enumerate(self.columns)
            if column.marks and any(row.cells[index].note for row in rows)
        ]

    def unstated(self, warnings: pd.DataFrame) -> pd.DataFrame:
        """Return the warnings that neither a tag nor a footnote states."""
        stated = [rule for each in self.caveats for rule in each.rules]
        return warnings[~warnings["rule"].isin(stated)]


def text_table_of(
    sweep: Sweep, table: ComparisonTable, rows_max: int, *, percentile: str = ""
) -> TextTable:
    """Return up to `rows_max` rows of a sweep's table, with the median and a `percentile`.

    `percentile` is a name such as "p95", by default the sweep's.
    """
    rows = table.rows[:rows_max]
    columns = list(_Columns(table, rows, PERCENTILE_COLUMNS[percentile or sweep.percentile]))
    measure = table.question.measure
    values = (each.cell(measure).estimate.value for row in rows for each in (row, *row.loads))
    longest = max(filter(math.isfinite, values), default=0.0)

    def text_row(row: Row, above: Row | None, *, is_load: bool = False) -> TextRow:
        repeated = _repeated_columns(table.keys, row, above)
        cells = [Text()] * repeated
        for column in columns[repeated:]:
            cells.append(_unfolded_cell(column, row) if is_load else column.write(row))
        main_cell = row.cell(measure)
        main = main_cell.estimate
        share = main.value / longest if main.value > 0 else 0.0
        loads = [text_row(each, row, is_load=True) for each in row.loads]
        begins_group = above is None or repeated < len(table.keys)
        key = " ".join(map(str, (*row.contender, *row.settings.values())))
        return TextRow(
            cells, row.protocol, share, main.bound, begins_group, loads, main_cell.point, key
        )

    marks = [column.marks for column in columns if column.marks]
    marked = [*marked_caveats(sweep, table, rows, marks), *queueing_caveats(table)]
    marked += missing_caveats(table, rows)
    loads = [each for row in rows for each in row.loads]
    of_loads = marked_caveats(sweep, table, loads, marks, stated=marked)
    texts = [text_row(row, above) for row, above in zip(rows, [None, *rows], strict=False)]
    spread = Spread.of([row.cell(measure) for row in rows])
    return TextTable(
        columns,
        texts,
        further_rows=len(table.rows) - len(rows),
        footnotes=footnotes(marked),
        footnotes_of_loads=footnotes(of_loads),
        caveats=[*sweep_caveats(sweep, table), *marked],
        about_repeats=numbers.spread_text(spread, measure) if spread else "",
    )


def marks_shown(table: ComparisonTable, rows: Sequence[Row], percentile: str) -> list[ColumnMarks]:
    """Return the marks of each column of numbers that `text_table_of` gives some rows."""
    return [
        each.marks for each in _Columns(table, rows, PERCENTILE_COLUMNS[percentile]) if each.marks
    ]


def _unfolded_cell(column: Column, row: Row) -> Text:
    """Return a cell of an unfolded row, whose load takes the place of its protocol."""
    if column.role == "protocol":
        is_at_peak = row.has_rates and not row.highest["arrival_rate_rps"]
        return Text("at the peak" if is_at_peak else f"at {load_phrase(row.highest)}")
    return Text() if column.role == "load" else column.write(row)


def _repeated_columns(keys: Sequence[str], row: Row, above: Row | None) -> int:
    """Return how many of a row's leading settings repeat the row above."""
    if above is None:
        return 0
    differing = (i for i, key in enumerate(keys) if row.settings[key] != above.settings[key])
    return next(differing, len(keys))


class _Columns:
    """Yields the columns that some rows of a table need."""

    def __init__(self, table: ComparisonTable, rows: Sequence[Row], percentile: str) -> None:
        self._table = table
        self._rows = rows
        self._percentile = percentile
        self._names = Names(table)
        self._marking = Marking(table, rows)
        self._has_loads = any(row.loads for row in rows)
        self._is_main_at_reference = table.needs_equal_load(table.question.measure)

    def __iter__(self) -> Iterator[Column]:
        table, rows = self._table, self._rows
        main = table.question.measure
        yield from map(self._setting, table.keys)
        yield Column(Text("Protocol"), "protocol", self._protocol)
        of_main = [self._measure(main, "main"), *self._ratios(main)]
        for measure in _AFTER_FAULTS if main == DOWNTIME else ():
            cells = (row.cell(measure) for row in rows)
            if any(each.has_number or each.repeats_without_value for each in cells):
                role: Role = "part" if measure in DOWNTIME_PARTS else "detail"
                of_main.append(self._measure(measure, role))
        at_peak, at_reference = [*self._peak_columns()], [*self._latency_columns()]
        peak, reference = group_headings(rows)
        if not self._has_loads:
            yield from (*of_main, *at_peak, *at_reference)
        elif self._is_main_at_reference:
            yield from _grouped({reference: of_main + at_reference, peak: at_peak})
        else:
            yield from _grouped({peak: of_main + at_peak, reference: at_reference})

    def _peak_columns(self) -> Iterator[Column]:
        """Yield the columns about each row's highest throughput, except for the main measure."""
        table, rows = self._table, self._rows
        main = table.question.measure
        if main != THROUGHPUT:
            yield self._measure(THROUGHPUT)
        if self._has_loads and self._is_main_at_reference:
            yield from self._ratios(THROUGHPUT)
        has_own_loads = table.is_folded and len({self._load(row).text for row in rows}) > 1
        if self._has_loads or has_own_loads or any(row.highest["tuned"] for row in rows):
            yield Column(Text("Load"), "load", self._load)
        if main != DOWNTIME and any(row.bottleneck.cause for row in rows):
            yield Column(Text("Bottleneck"), "limit", bottleneck_text)

    def _latency_columns(self) -> Iterator[Column]:
        """Yield the median and the percentile, except for the main measure."""
        main = self._table.question.measure
        for measure in dict.fromkeys([MEDIAN, self._percentile]):
            if measure != main:
                yield self._measure(measure)
            if measure == MEDIAN and self._has_loads and not self._is_main_at_reference:
                yield from self._ratios(MEDIAN)

    def _ratios(self, measure: str) -> Iterator[Column]:
        """Yield a measure's ratios. Only the first has intervals, to keep the table narrow."""
        is_first = True
        for base, ratio_of in self._names.ratios(self._rows, measure):
            ratios = (ratio_of(each) for row in self._rows for each in (row, *row.loads))
            if any(ratio and ratio.has_number for ratio in ratios):
                yield self._ratio(base, ratio_of, measure, has_intervals=is_first)
                is_first = False

    def _setting(self, key: str) -> Column:
        limits = own_limit_phrases(self._table.context) if key == FOLDER else {}

        def write(row: Row) -> Text:
            notes = [self._names.companions(row, key), limits.get(row.settings[key])]
            return Text(self._names.value(row, key), ", ".join(filter(None, notes)))

        return Column(Text(self._names.heading(key)), "setting", write)

    def _protocol(self, row: Row) -> Text:
        name, own_settings = self._names.protocol_and_settings(row.contender)
        notes = [own_settings, self._names.tuned(row) if row.highest["peak_role"] == BEST else ""]
        remarks = []
        if row.baseline and (row.highest["groups"] != 1 or row.baseline.highest["groups"] != 1):
            remarks.append(Loss(guarantees(row.highest), guarantees(row.baseline.highest)).text)
        if is_peak(row.highest) and (options := better_options(row.highest)):
            remarks.append(f"{options} may be faster")
        return Text(name, "; ".join(filter(None, notes)), remark="; ".join(filter(None, remarks)))

    def _load(self, row: Row) -> Text:
        tilde = row.cell(THROUGHPUT).estimate.tilde
        return Text(tilde + load_phrase(row.highest), point=row.highest)

    def _measure(self, measure: str, role: Role = "number") -> Column:
        name, unit = numbers.measure_heading(measure), MEASURES[measure].unit
        if any(row.cell(measure).has_wide_run_interval for row in self._rows):
            unit += " (95% CI)"
        main = self._table.question.measure
        is_first_at_reference = measure == (main if self._is_main_at_reference else MEDIAN)
        names_loads = is_first_at_reference and len(_reference_loads(self._rows)) > 1
        if measure == MEDIAN and role != "main":
            name = "Median"
        if REGION in self._table.keys and not is_latency(measure):
            unit += ", all regions"
        marks = self._marking.of_measure(measure)

        def write(row: Row) -> Text:
            cell = row.cell(measure)
            has_interval = (
                role == "main" or cell.has_wide_run_interval or cell.estimate.is_interpolated
            )
            notes = [numbers.interval_text(cell) if has_interval else ""]
            if names_loads and self._has_loads and row in self._rows and row.reference:
                notes.append(f"at {load_phrase(row.reference)}")
            return Text(
                numbers.cell_text(cell, self._marks_at(row, marks).mark(cell)),
                ", ".join(filter(None, notes)),
                point=cell.point,
            )

        heading = Text(numbers.marked_heading(name, marks.heading), unit)
        return Column(heading, role, write, measure, marks)

    def _marks_at(self, row: Row, marks: ColumnMarks) -> ColumnMarks:
        """Return a column's marks for a row. A heading's marks do not cover unfolded loads."""
        return marks if row in self._rows else marks._replace(shared=())

    def _ratio(self, base: str, ratio_of: RatioOf, measure: str, *, has_intervals: bool) -> Column:
        marks = self._marking.of_ratios(ratio_of, measure)

        def write(row: Row) -> Text:
            ratio = ratio_of(row)
            has_interval = has_intervals and row in self._rows
            return Text(
                numbers.ratio_text(ratio, self._marks_at(row, marks).mark(ratio)),
                numbers.ratio_spread_text(ratio) if ratio and has_interval else "",
                is_clear=ratio is not None and ratio.verdict.is_clear,
                point=row.cell(measure).point,
            )

        heading = Text(numbers.marked_heading(f"vs. {base}", marks.heading))
        return Column(heading, "ratio", write, marks=marks)


def group_headings(rows: Sequence[Row]) -> tuple[str, str]:
    """Return the headings of the two column groups: of the throughput, and of the latency."""
    has_faults = any(row.highest["faults"] for row in rows)  # Then there is no peak.
    load, *others = _reference_loads(rows) or ["the lowest load"]
    if others:
        is_auto = any(row.reference and row.reference["peak_role"] == RATE for row in rows)
        load = "the reference rate" if is_auto else "the lowest load"
    limit_ms, *other_limits = sorted({row.p99_limit_ms for row in rows}) or [0.0]
    if other_limits:
        return "At each p99 limit" if limit_ms else "At the limit or peak", f"At {load}"
    if limit_ms:
        return f"At {limit_phrase(limit_ms)}", f"At {load}"
    return "At the highest throughput" if has_faults else "At the peak", f"At {load}"


def _reference_loads(rows: Sequence[Row]) -> set[str]:
    return {load_phrase(row.reference) for row in rows if row.reference}


def _grouped(groups: Mapping[str, Sequence[Column]]) -> Iterator[Column]:
    return (column._replace(group=name) for name, columns in groups.items() for column in columns)


def bottleneck_text(row: Row) -> Text:
    """Return a row's bottleneck and, unless that is a resource, the highest utilization."""
    if row.misses_limit:
        return Text("p99 above the limit", point=row.highest)
    cause, share = row.bottleneck.cause, row.highest["busiest_share"]
    is_setting = cause.kind is CauseKind.SETTING and cause in KINDS and cause not in LOAD_CAUSES
    name = setting_names.setting_noun(cause) if is_setting else short_name(row.bottleneck)
    note = ""
    if row.bottleneck.busy_resource:
        note = f"{min(share, 1):.0%}"
    elif share > 0 and cause.kind is not CauseKind.RESOURCE:
        note = f"{short_name(busiest_resource(row.highest))} at {share:.0%}"
    return Text(name, note, point=row.highest)
