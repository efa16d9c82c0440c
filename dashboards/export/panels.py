"""Reads the panels of any Plotly figure: their places, their texts, and what their axes show.

Plotly calls the axes of the second panel "xaxis2" and "yaxis2" in the layout, but "x2" and "y2"
where a trace or an annotation refers to them. The *domain* of an axis is its extent, as shares of
the figure.
"""

from collections import defaultdict
from collections.abc import Hashable, Sequence
from dataclasses import dataclass, replace
from typing import Any, NamedTuple

import plotly.graph_objects as go

from dashboards.export.names import AxisNames
from dashboards.export.text_size import in_one_line
from dashboards.export.ticks import Scale
from dashboards.figures.drawing.grid import facts_of
from experiments.text import figure_text


class PrintSubplot(NamedTuple):
    """The parts of a figure that belong to one pair of axes, as Plotly's objects."""

    x: Any
    y: Any
    traces: Sequence[Any]
    notes: Sequence[Any]
    """The annotations that refer to these axes."""

    def notes_at(self, edge: int) -> list[Any]:
        """Return the notes outside the upper edge, which is 1, or the lower one, which is 0."""
        place = edge, "bottom" if edge else "top"
        return [n for n in self.notes if "domain" in (n.yref or "") and (n.y, n.yanchor) == place]


@dataclass(frozen=True)
class PrintPanel:
    """A subplot at its place in a grid. Equal scales need labels only once. Texts are HTML."""

    row: int
    column: int
    span: int
    """The number of columns that it covers."""
    labels: Sequence[str]
    """The parts of its heading."""
    x: Scale | AxisNames
    y: Scale | AxisNames
    subplot: PrintSubplot


class _Texts(NamedTuple):
    labels: Sequence[str]
    x_title: str
    y_title: str


def panels_of(figure: go.Figure) -> list[PrintPanel]:
    """Return the panels of a figure that show something, row by row."""
    subplots = [_subplot(figure, x) for x in figure.select_xaxes()]
    subplots = [each for each in subplots if each.traces or each.notes] or subplots
    subplots.sort(key=lambda each: (-_domain(each.y)[1], _domain(each.x)))
    lefts = sorted({_domain(each.x)[0] for each in subplots})
    tops = sorted({_domain(each.y)[1] for each in subplots}, reverse=True)
    texts = _recorded_texts(figure, subplots) or _drawn_texts(figure, subplots)
    x_scales = _scales(subplots, [each.x_title for each in texts], "x")
    y_scales = _scales(subplots, [each.y_title for each in texts], "y")
    panels = []
    for subplot, own, x, y in zip(subplots, texts, x_scales, y_scales, strict=True):
        start, end = _domain(subplot.x)
        row = tops.index(_domain(subplot.y)[1])
        span = sum(start <= left < end for left in lefts)
        panels.append(PrintPanel(row, lefts.index(start), span, own.labels, x, y, subplot))
    return panels


def in_columns(panels: Sequence[PrintPanel], count: int) -> list[PrintPanel]:
    """Return the panels in rows of this length."""
    return [
        replace(panel, row=index // count, column=index % count, span=1)
        for index, panel in enumerate(panels)
    ]


def _subplot(figure: go.Figure, x: Any) -> PrintSubplot:
    name = _short_name(x)
    y = figure.layout[(x.anchor or "y").replace("y", "yaxis")]
    traces = [trace for trace in figure.data if (trace.xaxis or "x") == name]
    with_points = [trace for trace in traces if list(trace.x) != [None]]
    notes = [note for note in figure.layout.annotations if (note.xref or "x").split()[0] == name]
    return PrintSubplot(x, y, with_points, notes)


def _short_name(axis: Any) -> str:
    return str(axis.plotly_name).replace("axis", "")


def _domain(axis: Any) -> tuple[float, float]:
    """Return the domain of an axis, rounded so that equal positions compare equal."""
    start, end = axis.domain or (0, 1)
    return round(start, 3), round(end, 3)


def _recorded_texts(figure: go.Figure, subplots: Sequence[PrintSubplot]) -> list[_Texts]:
    """Return the texts that `draw_grid` has recorded, or none for another figure."""
    recorded = {
        facts["xaxis"]: _Texts(
            [figure_text(label) for label in facts["title"].split(", ") if label],
            figure_text(facts["x_title"]),
            figure_text(facts["y_title"]),
        )
        for facts in facts_of(figure).get("panels", ())
    }
    return [recorded[_short_name(each.x)] for each in subplots] if recorded else []


def _drawn_texts(figure: go.Figure, subplots: Sequence[PrintSubplot]) -> list[_Texts]:
    """Return the on-screen texts, where a row or a shared x axis may have its text only once."""
    headings = [*figure.select_annotations({"xref": "paper", "yanchor": "bottom"})]
    texts = []
    for subplot in subplots:
        start, end = _domain(subplot.x)
        _, top = _domain(subplot.y)
        in_row = [note for note in headings if round(note.y, 3) == top]
        own = [note for note in in_row if start <= note.x <= end] or in_row
        shared = (each.x for each in subplots if _source(each.x) == _source(subplot.x))
        before = (each.y for each in subplots if _domain(each.y) == _domain(subplot.y))
        labels = [note.text for note in own[:1]]
        texts.append(_Texts(labels, _title(subplot.x, *shared), _title(subplot.y, *before)))
    return texts


def _title(*axes: Any) -> str:
    """Return the first title that one of the axes has, in one line."""
    return next((in_one_line(axis.title.text) for axis in axes if axis.title.text), "")


def _source(axis: Any) -> str:
    """Return the short name of the axis from which an axis takes its range."""
    return axis.matches or _short_name(axis)


def _scales(
    subplots: Sequence[PrintSubplot], titles: Sequence[str], letter: str
) -> list[Scale | AxisNames]:
    """Return each subplot's "x" or "y" axis, fitted to all subplots that share its range."""
    keys: list[Hashable] = []
    sharing = defaultdict(list)
    for subplot, title in zip(subplots, titles, strict=True):
        axis = getattr(subplot, letter)
        is_named = axis.type == "category"
        keys.append((title, _source(axis) if is_named else axis.range or _source(axis)))
        sharing[keys[-1]].append(subplot)
    scales: dict[Hashable, Scale | AxisNames] = {}
    for key, title in dict(zip(keys, titles, strict=True)).items():
        axes = [getattr(subplot, letter) for subplot in sharing[key]]
        axis = next((each for each in axes if each.showticklabels is not False), axes[0])
        traces = [trace for subplot in sharing[key] for trace in subplot.traces]
        notes = [note for subplot in sharing[key] for note in subplot.notes]
        if axis.type == "category":
            scales[key] = AxisNames.of(axis, title, traces)
        else:
            scales[key] = Scale.of(axis, title, traces, notes)
    return [scales[key] for key in keys]
