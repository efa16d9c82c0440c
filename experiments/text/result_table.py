"""Prints the first screen of a sweep in the terminal: its title, tags, answer and table."""

import textwrap
from collections.abc import Iterator, Mapping, Sequence
from itertools import groupby
from operator import attrgetter
from typing import NamedTuple

import pandas as pd
from rich.cells import cell_len
from rich.console import JustifyMethod
from rich.segment import Segment, SegmentLines
from rich.style import Style
from rich.table import Table
from rich.text import Text

from actors.notation.formatting import counted, format_value
from experiments.analysis.sweep import Sweep
from experiments.analysis.sweep_pair import SweepPair
from experiments.analysis.warnings.fixes import Fix
from experiments.schema.bottleneck_names import NOT_SATURATED
from experiments.terminal import Terminal, titled_table
from experiments.text.caveats import Footnote
from experiments.text.headline import Headline, headline_of, pair_answer
from experiments.text.tags import Tone
from experiments.text.text_table import TextRow, TextTable, text_table_of

ROWS_MAX = 100

_BAR_CELLS = 10
_GAP_CELLS = 2
_RULE = "\N{BOX DRAWINGS LIGHT HORIZONTAL}"
_NAME_CELLS_MAX = 20
_OPTIONAL = ("load", "bar", "detail")
"""The roles of the columns that a narrow terminal drops, least important first."""

_TONES: Mapping[Tone, str] = {
    "plain": "",
    "good": "green",
    "warning": "yellow",
    "error": "bold red",
}


def unstated_warnings(sweep: Sweep) -> pd.DataFrame:
    """Return the warnings that `print_result` does not state."""
    warnings = sweep.shown(sweep.all_warnings)
    if sweep.points.empty:
        return warnings
    return text_table_of(sweep, sweep.table(), ROWS_MAX).unstated(warnings)


def print_result(console: Terminal, sweep: Sweep) -> None:
    """Print the first screen of a sweep, without its figures."""
    table = None if sweep.points.empty else sweep.table()
    head = headline_of(sweep, table)
    _print_head(console, head)
    if table is None:
        return
    texts = text_table_of(sweep, table, ROWS_MAX)
    columns = list(_columns(texts))
    shown = _fitted(columns, console.width)
    widths = _widths(shown, console.width)
    top_edge, *lines = Segment.split_lines(console.render(_table(shown, widths)))
    if any(column.group for column in shown):
        lines.insert(0, [Segment(_group_line(shown, widths), Style(bold=True))])
    console.print(SegmentLines([top_edge, *lines], new_lines=True), crop=False)
    if left_out := _measures(columns) - _measures(shown):
        console.print(f"The report has {counted(left_out, 'more measure')}.")
    if texts.further_rows:
        console.print(f"The report has {counted(texts.further_rows, 'more row')}.")
    if texts.about_repeats:
        console.print(Text(texts.about_repeats, "dim"), soft_wrap=True)
    remarks = (f"{c.text}: {c.remark}." for row in texts.rows for c in row.cells if c.remark)
    for remark in dict.fromkeys(remarks):
        console.print(Text(remark, "dim"), soft_wrap=True)
    for note in _needed(texts.footnotes, shown, head.answer):
        first, *others = (each.text for each in note.caveats)
        paragraphs = [f"{note.mark} {first}".lstrip(), *(f"  {text}" for text in others)]
        _print_caveats(console, paragraphs, note.fix, "dim")
    if head.answer:
        console.print(Text(head.answer, "bold"), soft_wrap=True)


def print_change(console: Terminal, pair: SweepPair) -> None:
    """Print what a rerun's change has done, if an answer line says so."""
    if answer := pair_answer(pair):
        console.print(Text(f"\nBaseline: {format_value(pair.titles[pair.baseline.name])}"))
        console.print(Text(answer, "bold"), soft_wrap=True)


def _print_head(console: Terminal, head: Headline) -> None:
    """Print the title and the tags. A terminal cannot fold a caveat, so each gets its own line."""
    console.print(Text(head.title, "bold"), soft_wrap=True)
    tags = [Text(tag.text, _TONES[tag.tone]) for tag in head.tags if not tag.detail]
    tags += map(Text, head.further_conditions)
    console.print(Text(" | ").join(tags), soft_wrap=True)
    for tag in head.tags:
        if tag.detail:
            _print_caveats(console, [f"[{tag.text}] {tag.detail}"], tag.fix, _TONES[tag.tone])


def _print_caveats(console: Terminal, texts: Sequence[str], fix: Fix | None, style: str) -> None:
    """Print caveats with a hanging indent. Their fix is never broken, so it can be pasted."""
    wrapper = textwrap.TextWrapper(console.width, subsequent_indent="  ", break_on_hyphens=False)
    lines = [line for text in texts for line in wrapper.wrap(text)]
    if fix and len(texts) == 1 and cell_len(f"{lines[-1]} {fix.text}") <= console.width:
        lines[-1] += f" {fix.text}"
    elif fix:
        lines.append(f"  {fix.text}")
    console.print(Text("\n".join(lines), style), soft_wrap=True)


class _Column(NamedTuple):
    role: str
    heading: str
    cells: Sequence[Text]
    group: str = ""
    is_wrapped: bool = False
    """Whether each word of a cell may need a line of its own."""
    padding: int = 0
    """The cells that it adds to its width, so that the heading of its group fits."""

    @property
    def is_number(self) -> bool:
        return self.role in ("main", "ratio", "part", "number", "detail")

    @property
    def width(self) -> int:
        """The width in terminal cells. Long names are wrapped, but never numbers."""
        texts = [each.plain for each in self.cells]
        of_cells = max(
            map(cell_len, " ".join(texts).split() if self.is_wrapped else texts), default=0
        )
        of_words = min(max(map(cell_len, self.heading.split()), default=0), _NAME_CELLS_MAX)
        needed = max(of_words, of_cells if self.is_number else min(of_cells, _NAME_CELLS_MAX))
        return needed + self.padding

    @property
    def unbroken_width(self) -> int:
        """The width if neither the heading nor a name is wrapped."""
        return max(map(cell_len, [*self.heading.splitlines(), *map(str, self.cells)]))


def _needed(notes: Sequence[Footnote], shown: list[_Column], answer: str) -> list[Footnote]:
    """Return the footnotes without those that only explain a mark in a dropped column."""
    marked = answer + "".join(str(text) for each in shown for text in (each.heading, *each.cells))
    return [
        note for note in notes if note.mark in marked or any(each.rules for each in note.caveats)
    ]


def _fitted(columns: list[_Column], width: int) -> list[_Column]:
    """Return as many of the columns as fit, or else the narrowest layout."""
    choices = [_with_room_for_groups(each) for each in _ever_narrower(columns)]
    fitting = (each for each in choices if sum(c.width + _GAP_CELLS for c in each) <= width)
    return next(fitting, choices[-1])


def _ever_narrower(columns: list[_Column]) -> Iterator[list[_Column]]:
    """Yield the columns, and then successively narrower layouts.

    Wrapping is tried before dropping the intervals of ratios, the bottlenecks, or further measures.
    """
    for kept in (columns, [column for column in columns if column.role != "interval"]):
        columns = kept
        yield columns
        for role in _OPTIONAL:
            columns = [column for column in columns if column.role != role]
            yield columns
        columns = [_abbreviated(column) if column.role == "limit" else column for column in columns]
        yield columns
        yield _wrapped(columns)
    ratios = [column for column in columns if column.role == "ratio" and column.group]
    if len(ratios) > 2:  # The gain and the price matter more than the trend along the subject.
        columns = [column for column in columns if column is not ratios[1]]
        yield columns
        yield _wrapped(columns)
    columns = [column for column in columns if column.role != "limit"]
    yield columns
    yield _wrapped(columns)
    main_group = next(column.group for column in columns if column.role == "main")
    while columns[-1].role in ("number", "part") or columns[-1].group != main_group:
        columns = columns[:-1]
        yield _wrapped(columns)


def _with_room_for_groups(columns: list[_Column]) -> list[_Column]:
    padded = []
    for name, (first, *others) in groupby(columns, attrgetter("group")):
        missing = cell_len(name) - _span([each.width for each in (first, *others)])
        padded += [first._replace(padding=max(missing, 0)), *others]
    return padded


def _span(widths: Sequence[int]) -> int:
    return sum(widths) + _GAP_CELLS * (len(widths) - 1)


def _group_line(columns: list[_Column], widths: Sequence[int]) -> str:
    """Return the headings of the groups, each in a rule that spans its columns."""
    parts = []
    for name, group in groupby(zip(columns, widths, strict=True), lambda pair: pair[0].group):
        span = _span([width for _, width in group])
        has_rule = name and span >= cell_len(name) + 4
        parts.append(f" {name} ".center(span, _RULE) if has_rule else name.center(span))
    return " " + (" " * _GAP_CELLS).join(parts).rstrip()


def _abbreviated(bottlenecks: _Column) -> _Column:
    cells = [Text("none") if each.plain == NOT_SATURATED else each for each in bottlenecks.cells]
    return bottlenecks._replace(cells=cells)


def _wrapped(columns: list[_Column]) -> list[_Column]:
    return [column._replace(is_wrapped=not column.is_number) for column in columns]


def _measures(columns: list[_Column]) -> int:
    return sum(column.role in ("number", "part") for column in columns)


def _widths(columns: list[_Column], width: int) -> list[int]:
    """Return each column's width. Spare room unwraps the columns that need the least of it."""
    widths = [column.width for column in columns]
    spare = width - sum(widths) - _GAP_CELLS * len(columns)
    needs = [max(column.unbroken_width - column.width, 0) for column in columns]
    for index in sorted(range(len(columns)), key=needs.__getitem__):
        extra = max(min(needs[index], spare), 0)
        widths[index] += extra
        spare -= extra
    return widths


def _table(columns: list[_Column], widths: Sequence[int]) -> Table:
    table = titled_table("", padding=(0, 1, 0, 0), pad_edge=False)
    for column, width in zip(columns, widths, strict=True):
        justify: JustifyMethod = "right" if column.is_number else "left"
        least = width if column.is_number or column.group else None
        table.add_column(
            Text(column.heading), justify=justify, overflow="fold", min_width=least, max_width=width
        )
    for cells in zip(*(column.cells for column in columns), strict=True):
        table.add_row(*cells)
    return table


def _columns(texts: TextTable) -> Iterator[_Column]:
    for index, column in enumerate(texts.columns):
        heading = "\n".join(filter(None, [column.heading.text, column.heading.note]))
        if column.role == "ratio":
            heading = heading.replace(" ", "\n", 1)  # Keeps the baseline on one line if it fits.
        # With notes, the bottleneck column would rarely fit. A ratio's are an optional column.
        has_notes = column.role not in ("limit", "ratio")
        own = [row.cells[index] for row in texts.rows]
        notes = [f" ({each.note})" if has_notes and each.note else "" for each in own]
        cells = [Text.assemble(c.text, (note, "dim")) for c, note in zip(own, notes, strict=True)]
        if column.marks and any(notes):
            _align_numbers(cells, [each.text for each in own])
        yield _Column(column.role, heading, cells, column.group)
        if column.role == "ratio" and any(each.note for each in own):
            intervals = [Text(each.note and f"({each.note})", "dim") for each in own]
            yield _Column("interval", "", intervals, column.group)
        if column.role == "main":
            yield _Column("bar", "", [_bar(row) for row in texts.rows], column.group)


def _align_numbers(cells: Sequence[Text], numbers: Sequence[str]) -> None:
    """Make the numbers that begin some cells end in one place, whatever follows them."""
    width = max(map(cell_len, numbers))
    for cell, number in zip(cells, numbers, strict=True):
        cell.pad_left(width - cell_len(number))
        cell.justify = "left"


def _bar(row: TextRow) -> Text:
    block = {"exact": "\N{FULL BLOCK}", "at most": "/"}.get(row.bound, "\N{LIGHT SHADE}")
    return Text(block * round(_BAR_CELLS * row.bar_share))
