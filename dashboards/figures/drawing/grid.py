"""Assembles a figure from a grid of subplots, with their titles and the printed values.

The figure is built from dicts in one step, because Plotly validates all of it at each update.

`layout.meta` of the figure is a dict with `Layout.facts` and these further keys:

- `shape`: the number of rows and of columns of the grid.
- `panels`: for each subplot its `row`, `column`, `title`, `xaxis`, `yaxis`, `x_title` and
  `y_title`. The texts are plain.
- `notes`: the lines of plain text above the panels, which are one annotation named `NOTES`.
- `marks`: sentences that explain the marks that were drawn.
- `sweeps`, with a baseline: the part of the notes that tells it from the current sweep.
- `where`, in some figures: the drawn values of settings whose other values may be left out.
"""

import textwrap
from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from typing import Any, NamedTuple
from unicodedata import east_asian_width

import plotly.graph_objects as go

from dashboards.figures.drawing import baseline
from dashboards.figures.drawing.layout import Layout
from dashboards.figures.drawing.ranges import range_for
from dashboards.figures.style import theme
from experiments.text import figure_text, plain_text

NOTES = "notes"
"""The name of the annotation with the printed values."""

PLACEHOLDER = "placeholder"
"""The `meta` of the trace in an empty panel."""

Json = dict[str, Any]

# All sizes are in pixels.
_LINE = 17
_TICKS, _X_TITLE = 26, 38
_GAP = 14
_MARGIN_BELOW = 64
_PANEL_HEIGHTS = {1: 300, 2: 210}
_LOW_PANEL_HEIGHT = 160
"""The panel height by row count, and the fallback for more rows."""

_COLUMN_GAP, _COLUMN_GAP_WITH_TICKS, _COLUMN_GAP_WITH_TITLE = 0.03, 0.06, 0.1
"""Shares of the figure's width."""
_LINE_LENGTH = 100
"""How many characters fit in a line across all panels."""

_BAR_PIXELS = 26

_NO_POINTS: Json = {
    "type": "scatter",
    "mode": "markers",
    "x": [None],
    "y": [None],
    "showlegend": False,
    "hoverinfo": "skip",
    "meta": PLACEHOLDER,
}
"""The trace of an empty panel. Plotly lays out only the panels that have a trace."""


class Subplot(NamedTuple):
    """The traces of a panel, and its axes as Plotly takes them."""

    row: int
    column: int
    labels: Sequence[str]
    """The parts of its title, as plain text."""
    traces: Sequence[Json]
    x: Json
    y: Json
    x_scale: str = ""
    y_scale: str = ""
    """Subplots with the same name here share the range of that axis. With "", it is their own."""


def draw_grid(
    title: str,
    layout: Layout,
    subplots: Sequence[Subplot],
    *,
    legend: Iterable[go.Scatter] = (),
    notes: Iterable[str] = (),
    marks: Iterable[str] = (),
    panel_height: int = 0,
    prints_scales: bool = True,
    **options: Any,
) -> go.Figure:
    """Return a figure of subplots, which are given row by row.

    `legend` has traces that only add entries to the legend. `notes` are printed after the values of
    the layout. Without `prints_scales`, the note on unequal scales joins the `marks`. `options` are
    further attributes of Plotly's layout.
    """
    rows = subplots[-1].row + 1
    columns = max(subplot.column for subplot in subplots) + 1
    headings = [_heading(subplot.labels, _LINE_LENGTH // columns) for subplot in subplots]
    heading_height = _LINE * max(map(len, headings))
    axes = _axes(subplots)
    lines, marks = [line for line in (layout.note, *notes) if line], list(marks)
    if scales := _scales_note(subplots):
        (lines if prints_scales else marks).append(scales)
    note_lines = _note_lines(lines)

    panel_height = panel_height or _PANEL_HEIGHTS.get(rows, _LOW_PANEL_HEIGHT)
    upper_axes = [x for (x, _), each in zip(axes, subplots, strict=True) if each.row < rows - 1]
    row_gap = _GAP + heading_height + max(map(_height_below, upper_axes), default=0)
    inner_height = rows * panel_height + (rows - 1) * row_gap
    inner_axes = [y for (_, y), each in zip(axes, subplots, strict=True) if each.column]
    column_gap = min(max(map(_gap_before, inner_axes), default=0.0), 0.5 / columns)
    width = (1 - (columns - 1) * column_gap) / columns

    traces, annotations, panels = [], [], []
    for index, (subplot, (x, y), heading) in enumerate(zip(subplots, axes, headings, strict=True)):
        suffix = _suffix(index)
        left = subplot.column * (width + column_gap)
        top = 1 - subplot.row * (panel_height + row_gap) / inner_height
        if panel_height <= _LOW_PANEL_HEIGHT and "<br>" not in _title_of(y):
            y["title"] = {"text": _title_of(y).replace(" (", "<br>(")}
        x |= {"anchor": f"y{suffix}", "domain": [left, min(1, left + width)]}
        y |= {"anchor": f"x{suffix}", "domain": [max(0, top - panel_height / inner_height), top]}
        options |= {f"xaxis{suffix}": x, f"yaxis{suffix}": y}
        on_axes = {"xaxis": f"x{suffix}", "yaxis": f"y{suffix}"}
        traces += [trace | on_axes for trace in subplot.traces]
        if heading:
            place = {"x": left + width / 2, "y": top, "xanchor": "center"}
            annotations.append(_text_above(heading) | place)
        if not subplot.traces:
            annotations.append(_placeholder(subplot, suffix))
            traces += [_NO_POINTS | on_axes] if len(subplots) > 1 else []
        panels.append(_facts(subplot) | on_axes)
    if note_lines:
        place = {"x": 0, "y": 1, "xanchor": "left", "yshift": heading_height + 6, "align": "left"}
        annotations.append(_text_above(note_lines) | place | {"name": NOTES})

    traces = [*_named_once(traces), *(entry.to_plotly_json() for entry in legend)]
    if faded := _with_pale_baseline(traces, layout):
        traces, marks = faded, [*marks, baseline.MEANING]

    margin_above = theme.TITLE_PIXELS + 26 + heading_height + _LINE * len(note_lines)
    facts = {"shape": [rows, columns], "panels": panels, "notes": lines, "marks": list(marks)}
    return theme.figure(
        title,
        traces,
        annotations=annotations,
        height=margin_above + inner_height + _MARGIN_BELOW,
        margin={"t": margin_above, "b": _MARGIN_BELOW},
        meta=layout.facts | facts,
        **options,
    )


def height_for_bars(subplots: Sequence[Subplot], bar_pixels: int = _BAR_PIXELS) -> int:
    """Return a panel height that fits the subplot with the most horizontal bars."""
    most_bars = max(len(subplot.y["categoryarray"]) for subplot in subplots)
    return bar_pixels * (most_bars + 1)


def with_printed_values(figure: go.Figure, note: str, heading_pixels: float = 0) -> go.Figure:
    """Print the values of some settings, as plain text, in a figure that is not a grid.

    They stay above any heading that takes `heading_pixels` of the top margin.
    """
    if not note:
        return figure
    margin = figure.layout.margin.t or figure.layout.template.layout.margin.t
    lines = textwrap.wrap(note, _LINE_LENGTH // 2)
    below_title = margin - theme.TITLE_PIXELS - 20
    lift = max(0, heading_pixels - below_title)
    place = {"x": 0, "y": 1, "xanchor": "left", "yshift": below_title + lift}
    figure.add_annotation(_text_above(lines) | place | {"name": NOTES, "align": "left"})
    added = lift + _LINE * len(lines)
    facts = {**facts_of(figure), "notes": [note, *facts_of(figure).get("notes", ())]}
    return figure.update_layout(
        height=figure.layout.height + added, margin_t=margin + added, meta=facts
    )


def remove_note(figure: go.Figure, text: str) -> None:
    """Remove a text from the notes of a grid, and shrink the figure by the saved lines."""
    notes = facts_of(figure)["notes"]
    kept = [rest for note in notes if (rest := note.replace(text, "").removesuffix("; "))]
    before, after = _note_lines(notes), _note_lines(kept)
    figure.update_annotations(text="<br>".join(map(figure_text, after)), selector={"name": NOTES})
    if not after:
        figure.layout.annotations = [
            each for each in figure.layout.annotations if each.name != NOTES
        ]
    saved = _LINE * (len(before) - len(after))
    figure.layout.meta = {**facts_of(figure), "notes": kept}
    figure.update_layout(
        height=figure.layout.height - saved, margin_t=figure.layout.margin.t - saved
    )


def facts_of(figure: go.Figure) -> Mapping[str, Any]:
    """Return what a figure records about its layout. Only a grid has all keys."""
    return figure.layout.meta or {}


def wrapped(text: str, length: int) -> str:
    """Return plain text as HTML, in lines of about `length` characters."""
    return "<br>".join(map(figure_text, _lines(text, length)))


def _note_lines(notes: Iterable[str]) -> list[str]:
    return [line for note in notes for line in _lines(note, _LINE_LENGTH)]


def _lines(text: str, length: int) -> list[str]:
    if _length(text) > len(text):  # CJK scripts have no spaces, and break anywhere.
        return textwrap.wrap(text, max(length * len(text) // _length(text), 1))
    return textwrap.wrap(text, length, break_long_words=False, break_on_hyphens=False)


def _length(text: str) -> int:
    """Return the length of a text. A Chinese, Japanese or Korean character counts twice."""
    return sum(2 if east_asian_width(character) in ("W", "F") else 1 for character in text)


def _heading(labels: Sequence[str], length: int) -> list[str]:
    """Return the lines of a panel's title. If it needs several, each label begins a new one."""
    in_one_line = ", ".join(labels)
    if _length(in_one_line) <= length:
        return [in_one_line] if labels else []
    return [line for label in labels for line in _lines(label, length)]


def _suffix(index: int) -> str:
    """Return what follows "x" and "y" in the names of the axes of a subplot."""
    return str(index + 1) if index else ""


def _axes(subplots: Sequence[Subplot]) -> list[tuple[Json, Json]]:
    """Return the axes of each subplot, without the titles and ticks that its neighbours show."""
    at = {(subplot.row, subplot.column): subplot for subplot in subplots}
    first_with: dict[tuple[str, str], int] = {}
    axes = []
    for index, subplot in enumerate(subplots):
        x, y = dict(subplot.x), dict(subplot.y)
        for letter, axis, scale in (("x", x, subplot.x_scale), ("y", y, subplot.y_scale)):
            first = first_with.setdefault((letter, scale), index)
            if scale and first != index:
                axis["matches"] = letter + _suffix(first)
        below = at.get((subplot.row + 1, subplot.column))
        if below and _title_of(below.x) == _title_of(x):
            x["title"] = {"text": ""}
            if subplot.x_scale and subplot.x_scale == below.x_scale:
                x["showticklabels"] = False
        before = at.get((subplot.row, subplot.column - 1))
        if before and _title_of(before.y) == _title_of(y):
            y["title"] = {"text": ""}
            if subplot.y_scale and subplot.y_scale == before.y_scale:
                y["showticklabels"] = False
        axes.append((x, y))
    _fix_shared_ranges([x for x, _ in axes], subplots, "x")
    _fix_shared_ranges([y for _, y in axes], subplots, "y")
    return axes


def _fix_shared_ranges(axes: Sequence[Json], subplots: Sequence[Subplot], letter: str) -> None:
    """Give a range to the numeric "x" or "y" axes that are shared and have none.

    Plotly computes no range for them if another shared axis has one, and draws empty panels.
    """
    sharing = defaultdict(list)
    for index, axis in enumerate(axes):
        sharing[axis.get("matches", letter + _suffix(index))].append(index)
    for indices in sharing.values():
        first = axes[indices[0]]
        if len(indices) > 1 and "range" not in first and first.get("type") != "category":
            traces = [trace for index in indices for trace in subplots[index].traces]
            ends = range_for(first, traces, letter)
            for index in indices:
                axes[index]["range"] = ends


def _scales_note(subplots: Sequence[Subplot]) -> str:
    """Return a warning if axes with the same title differ in their ranges, or else ""."""
    scales: defaultdict[tuple[str, str], set[object]] = defaultdict(set)
    for index, each in enumerate(subplots):
        scales["x", _title_of(each.x)].add(each.x_scale or tuple(each.x.get("range", [index])))
        scales["y", _title_of(each.y)].add(each.y_scale or tuple(each.y.get("range", [index])))
    differs = any(title and len(names) > 1 for (_, title), names in scales.items())
    return "The panels have different scales." if differs else ""


def _title_of(axis: Json) -> str:
    return str(axis.get("title", {}).get("text", ""))


def _height_below(x: Json) -> int:
    if x.get("showticklabels") is False:
        return 0
    further_lines = max((str(name).count("<br>") for name in x.get("categoryarray", ())), default=0)
    return _TICKS + _LINE * further_lines + (_X_TITLE if _title_of(x) else 0)


def _gap_before(y: Json) -> float:
    if _title_of(y):
        return _COLUMN_GAP_WITH_TITLE
    return _COLUMN_GAP if y.get("showticklabels") is False else _COLUMN_GAP_WITH_TICKS


def _text_above(lines: Sequence[str]) -> Json:
    text = "<br>".join(map(figure_text, lines))
    return {"text": text, "xref": "paper", "yref": "paper", "yanchor": "bottom", "showarrow": False}


def _placeholder(subplot: Subplot, suffix: str) -> Json:
    text = "not measured" if subplot.labels else f"not measured: {_title_of(subplot.y)}"
    middle = {"x": 0.5, "y": 0.5, "xref": f"x{suffix} domain", "yref": f"y{suffix} domain"}
    return {"text": text, "font": {"color": theme.MUTED}, "showarrow": False, **middle}


def _facts(subplot: Subplot) -> Json:
    return {
        "row": subplot.row,
        "column": subplot.column,
        "title": ", ".join(subplot.labels),
        "x_title": plain_text(_title_of(subplot.x)),
        "y_title": plain_text(_title_of(subplot.y)),
    }


def _with_pale_baseline(traces: Sequence[Json], layout: Layout) -> list[Json] | None:
    """Return all traces with the baseline's faded, or None if it has none of its own."""
    curves = (curve for panel in layout.panels for curve in panel.curves)
    protocols = {curve.name: curve.protocol for curve in curves if curve.is_baseline}
    groups = [trace.get("legendgroup", "") for trace in traces]
    if protocols.keys().isdisjoint(groups):
        return None
    return [
        baseline.fade(trace, protocols[group]) if group in protocols else trace
        for trace, group in zip(traces, groups, strict=True)
    ]


def _named_once(traces: Sequence[Json]) -> Sequence[Json]:
    """Show each name in the legend once, although each panel has a trace with it."""
    named: set[str] = set()
    for trace in traces:
        if trace.get("showlegend") is not False:
            trace["showlegend"] = trace.get("name", "") not in named
            named.add(trace.get("name", ""))
    return traces
