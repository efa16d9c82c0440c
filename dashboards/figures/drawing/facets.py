"""Draws measures in the panels of a `Layout`, as `lines` or as `bars`, with error bars.

A figure of several measures repeats its panels for each, in the direction that it names.
"""

from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from operator import itemgetter
from typing import Any, NamedTuple

import numpy as np
import pandas as pd
import plotly.graph_objects as go

from dashboards.figures.drawing.bar_groups import ROOM_FOR_LABELS, bar_labels, measured_bars
from dashboards.figures.drawing.builders import CAPACITY_LABEL, Axis, are_apart
from dashboards.figures.drawing.curves import Curve, size_name
from dashboards.figures.drawing.grid import Json, Subplot, draw_grid, wrapped
from dashboards.figures.drawing.guides import legend_entry
from dashboards.figures.drawing.hover import hover_text
from dashboards.figures.drawing.layout import Direction, Layout, Panel
from dashboards.figures.drawing.marker_labels import label_markers, labels_note
from dashboards.figures.drawing.traces import measured_line
from dashboards.figures.style import theme
from experiments.analysis import AT_LEAST, LOADS, Estimate
from experiments.schema import THROUGHPUT, Point, cell
from experiments.text import figure_text

Draw = Callable[[Curve, str, str], Sequence[Json]]
"""Returns the traces of a curve, given the columns of both axes. The first one has its markers."""

_CAPACITY_STYLE = {"dash": "dot", "width": 1.2}
_CAPACITY_MARK = {"symbol": "line-ew-open", "size": 18}
_CAPACITY_TIMES_MAX = 5
"""A capacity line is omitted above this multiple of its panel's highest throughput."""

_BOUND_MEANING = (
    f"{AT_LEAST} marks a lower bound: requests were still pending when the load stopped."
)

_COVERING_SHARE = 0.02
"""A marker covers another if both of their values differ by less than this."""
_MARKER_SIZE_MAX = 16

_TICK_CHARACTERS = 110
"""How many characters of tick labels fit across all panels."""


class Shown(NamedTuple):
    """A measure on the y axis. Measures with the same axis title may share a scale."""

    y: Axis
    label: str = ""
    """Its name in panel titles, as plain text."""
    further: Sequence[str] = ()
    """Other columns that are drawn on this axis."""
    layout: Layout | None = None
    """Its own points, such as those at another load. They have the same panels."""


class _Cell(NamedTuple):
    """A measure of a panel, at its place in the figure."""

    row: int
    column: int
    panel: Panel
    shown: Shown

    @property
    def labels(self) -> list[str]:
        return [*self.panel.labels, *filter(None, [self.shown.label])]


def one_line(curve: Curve, x: str, y: str) -> list[Json]:
    """Return the usual trace of a curve."""
    return [measured_line(curve, x, y)]


def lines(
    title: str,
    layout: Layout,
    measures: Sequence[Shown],
    *,
    x: Axis | None = None,
    measures_in: Direction = "rows",
    draw: Draw = one_line,
    has_capacity: bool = False,
    marks: Mapping[str, tuple[go.Scatter, str]] = {},
    notes: Iterable[str] = (),
    **options: Any,
) -> go.Figure:
    """Plot measures vs. setting `layout.x`, or against the measure `x`.

    Against a measure, numbers beside the markers give the value of the setting. Markers are not
    joined if the setting has no scale. With `has_capacity`, throughputs get a capacity line.

    `marks` has an entry of the legend and a sentence for each kind of mark that `draw` may add. A
    trace names its kind in `meta`, and only the kinds that were drawn are explained.
    """
    x = _x_with_scale(layout, x or setting_axis(layout))
    measures = [each._replace(y=_y_with_scale(layout, each, measures)) for each in measures]
    cells = _cells(layout, measures, measures_in)
    is_against_setting = x.column == layout.x
    has_names = is_against_setting and not layout.is_x_numeric
    ticks = _ticks(layout, cells) if has_names else {}

    y_axes = _y_axes(cells, lambda each: _y_values(each, has_capacity=has_capacity))
    steps = _even_steps(layout) if is_against_setting and not has_names else {}
    x_axes = _x_axes(layout, x, cells, ticks or steps)

    subplots = []
    has_distant_limits = False
    for each, (x_axis, x_scale), (y_axis, y_scale) in zip(cells, x_axes, y_axes, strict=True):
        y = each.shown.y.column
        curves = [c for c in each.panel.curves if len(_numbers(c.rows, [y]))]
        drawn = [draw(curve, x.column, y) for curve in curves]
        markers = [traces[0] for traces in drawn]
        if not has_names:
            _uncover(markers)
        if not is_against_setting:
            label_markers(layout, curves, markers, x_axis, y_axis)
        if has_capacity and y == THROUGHPUT:
            limited, distant = _by_capacity(each.panel)
            has_distant_limits |= bool(distant)
            drawn += [[_capacity_line(curve, x.column)] for curve in limited]
            curves += limited
        if not layout.is_x_numeric:
            for curve, traces in zip(curves, drawn, strict=True):
                _separate_markers(curve, traces, ticks)
        traces = sorted((trace for traces in drawn for trace in traces), key=_is_opaque)
        for trace in traces:
            trace["x"] = [steps[value] for value in trace["x"]] if steps else trace["x"]
            _leave_out_zeros(trace, x_axis, y_axis)
        place = each.row, each.column, each.labels
        subplots.append(Subplot(*place, traces, x_axis, y_axis, x_scale, y_scale))

    kinds = {trace.get("meta") for subplot in subplots for trace in subplot.traces}
    known = {CAPACITY_LABEL: _capacity_mark(layout), **marks}
    explained = [mark for kind, mark in known.items() if kind in kinds]
    notes = [*notes, *_gaps(layout, x, measures)]
    if has_distant_limits:
        times = f"{_CAPACITY_TIMES_MAX} times the panel's highest throughput"
        notes.append(f"Not drawn: computed limits that exceed {times}.")
    if not is_against_setting:
        notes.insert(0, labels_note(layout))
    if has_names:
        options |= {"scattermode": "group", "scattergap": 0.6}
    legend = [entry for entry, _ in explained]
    sentences = [sentence for _, sentence in explained]
    return draw_grid(
        title, layout, subplots, legend=legend, notes=notes, marks=sentences, **options
    )


def bars(
    title: str,
    layout: Layout,
    measures: Sequence[Shown],
    *,
    measures_in: Direction = "rows",
    numbers: Mapping[str, str] = {},
    number_of: Callable[[Point], str] | None = None,
    **options: Any,
) -> go.Figure:
    """Plot measures as a group of bars for each value of `layout.x`, with a number above each.

    `numbers` names the column with these texts for a measure. Otherwise `number_of` writes them,
    and by default they are the medians.
    """
    cells = _cells(layout, measures, measures_in)
    bounds = sum(
        Estimate.of(point, each.shown.y.column).may_be_higher
        for each in cells
        for curve in each.panel.curves
        for point in curve.records
    )
    if layout.view.log_y:
        # Bars need a zero, which a logarithmic axis lacks.
        if bounds:
            options["notes"] = [*options.get("notes", ()), f"Lower bounds: {bounds} of the values."]
        without_scale = replace(layout, is_x_numeric=False)
        return lines(title, without_scale, measures, measures_in=measures_in, **options)
    ticks = _ticks(layout, cells)
    y_axes = _y_axes(cells, lambda each: _y_values(each, has_capacity=False))
    tops: defaultdict[str, float] = defaultdict(float)
    for each, (_, y_scale) in zip(cells, y_axes, strict=True):
        tops[y_scale] = _y_values(each, has_capacity=False).max(initial=tops[y_scale])
    subplots = []
    for each, (y_axis, y_scale) in zip(cells, y_axes, strict=True):
        y = each.shown.y
        texts = itemgetter(numbers[y.column]) if y.column in numbers else number_of
        traces = [
            trace
            for curve in each.panel.curves
            for trace in _curve_bars(curve, y.column, ticks, texts)
        ]
        axis = y_axis | {"range": [0, ROOM_FOR_LABELS * (tops[y_scale] or 1.0)]}
        place = each.row, each.column, each.labels
        subplots.append(Subplot(*place, traces, _axis_of_names(ticks), axis, "x", y_scale))
    options |= {"barmode": "group", "scattermode": "group"}
    marks = [_BOUND_MEANING] if bounds else []
    return draw_grid(title, layout, subplots, marks=marks, **options)


def setting_axis(layout: Layout) -> Axis:
    """Return the axis of the setting `layout.x`."""
    title = f"{size_name(layout.points)} (bytes)" if layout.x == "request_bytes" else ""
    if not layout.is_x_numeric:
        return Axis(layout.x, layout.x) if layout.x == "folder" else Axis.of(layout.x, title)
    values = np.unique(layout.points[layout.x].to_numpy(float))
    if values[0] <= 0:
        return replace(Axis.of(layout.x, title), is_log=False)
    # Values that grow by factors, such as 1, 2, 4, 8 and 16, crowd the start of a linear axis.
    is_crowded = not are_apart(values) or _least_gap(np.log(values)) >= 2 * _least_gap(values)
    grows_by_factors = are_apart(np.log(values)) and is_crowded
    return Axis.of(layout.x, title, is_log=grows_by_factors or theme.spans_widely(values))


def _least_gap(places: Any) -> float:
    """Return the smallest gap between ascending positions, as a share of their span."""
    return float(np.diff(places).min() / np.ptp(places)) if len(places) > 1 else 1.0


def title_against(layout: Layout, usual_x: str, usual_title: str, measure: str) -> str:
    """Return the usual title of a figure, or another if the user has changed its x axis."""
    if layout.x == usual_x:
        return usual_title
    name = setting_axis(layout).name
    return f"{measure} vs. {name[0].lower()}{name[1:]}"


# --- Places and axes ----------------------------------------------------------------------------


def _cells(layout: Layout, measures: Sequence[Shown], direction: Direction) -> list[_Cell]:
    """Return each measure of each panel, row by row."""
    count = len(measures)
    cells = []
    for index, shown in enumerate(measures):
        for panel in (shown.layout or layout).panels:
            if len(layout.panels) == 1 and count == 4:
                row, column = divmod(index, 2)
            elif direction == "rows":
                row, column = panel.row * count + index, panel.column
            else:
                row, column = panel.row, panel.column * count + index
            cells.append(_Cell(row, column, panel, shown))
    return sorted(cells, key=lambda each: (each.row, each.column))


def _x_with_scale(layout: Layout, x: Axis) -> Axis:
    """Return the x axis with the scale that the view asks for, or else that its values need."""
    if layout.view.log_x is not None:
        return replace(x, is_log=layout.view.log_x)
    is_wide = x.column != layout.x and theme.spans_widely(_telling_values(layout, x.column))
    return replace(x, is_log=x.is_log or is_wide)


def _y_with_scale(layout: Layout, shown: Shown, measures: Sequence[Shown]) -> Axis:
    """Return the axis of a measure, with one kind of scale for all that have its title."""
    if layout.view.log_y is not None:
        return replace(shown.y, is_log=layout.view.log_y)
    alike = (each for each in measures if each.y.title == shown.y.title)
    values = [_telling_values(each.layout or layout, each.y.column) for each in alike]
    return replace(shown.y, is_log=shown.y.is_log or theme.spans_widely(np.concatenate(values)))


def _telling_values(layout: Layout, column: str) -> Any:
    """Return the values of a measure that decide its scale.

    Along the load, every throughput rises from almost nothing. So only its highest value counts.
    """
    if column != THROUGHPUT or layout.x not in LOADS:
        return _numbers(layout.points, [column])
    return np.array([c.rows[column].max() for panel in layout.panels for c in panel.curves], float)


def _even_steps(layout: Layout) -> dict[float, str]:
    """Return a tick per value of `layout.x` if the values must be evenly spaced, or else none.

    That happens if 0 occurs with values that need a logarithmic axis: no scale shows them all.
    """
    values = np.unique(_numbers(layout.points, [layout.x]))
    if layout.view.log_x is None and values[0] == 0 and theme.spans_widely(values[1:]):
        return {value: f"{value:,.12g}" for value in values}
    return {}


def _numbers(points: pd.DataFrame, columns: Iterable[str]) -> Any:
    """Return the finite values of the columns, skipping any that the points lack."""
    values = np.concatenate([points[key].to_numpy(float) for key in columns if key in points])
    return values[np.isfinite(values)]


def _y_values(each: _Cell, *, has_capacity: bool) -> Any:
    columns = [each.shown.y.column, *each.shown.further]
    columns += [f"{column}{end}" for column in columns for end in ("_low", "_high")]
    limited = _by_capacity(each.panel)[0] if has_capacity and columns[0] == THROUGHPUT else []
    limits = [_numbers(curve.rows, ["capacity_rps"]) for curve in limited]
    return np.concatenate([_numbers(each.panel.points, columns), *limits])


def _by_capacity(panel: Panel) -> tuple[list[Curve], list[Curve]]:
    """Split the curves by whether their capacity is drawn or would flatten the panel."""
    highest_rps = _numbers(panel.points, [THROUGHPUT]).max(initial=0.0)
    near: list[Curve] = []
    distant: list[Curve] = []
    for curve in panel.curves:
        if len(limits := _numbers(curve.rows, ["capacity_rps"])):
            (near if limits.max() <= _CAPACITY_TIMES_MAX * highest_rps else distant).append(curve)
    return near, distant


def _x_axes(
    layout: Layout, x: Axis, cells: Sequence[_Cell], ticks: Mapping[Any, str]
) -> list[tuple[Json, str]]:
    """Return each cell's x axis and the name of its scale. `ticks` are evenly spaced."""
    if x.column != layout.x:
        return _scales(x, cells, [_numbers(each.panel.points, [x.column]) for each in cells])
    if not layout.is_x_numeric:
        axis = _axis_of_names(ticks)
    elif ticks:
        ends = {"range": [-0.25, len(ticks) - 0.75], "title": {"text": x.title}}
        axis = theme.categories(pd.Series(list(ticks.values()))) | ends
    else:
        axis = x.fitted(_numbers(layout.points, [x.column]), is_setting=True)
    return [(axis, "x")] * len(cells)


def _y_axes(cells: Sequence[_Cell], values_of: Callable[[_Cell], Any]) -> list[tuple[Json, str]]:
    """Return the y axis of each cell, and the name of its scale."""
    axes: dict[int, tuple[Json, str]] = {}
    for y in {each.shown.y.title: each.shown.y for each in cells}.values():
        indices = [index for index, each in enumerate(cells) if each.shown.y.title == y.title]
        values = [values_of(cells[index]) for index in indices]
        axes |= dict(
            zip(
                indices,
                _scales(y, [cells[index] for index in indices], values),
                strict=True,
            )
        )
    return [axes[index] for index in range(len(cells))]


def _scales(axis: Axis, cells: Sequence[_Cell], values: Sequence[Any]) -> list[tuple[Json, str]]:
    """Return an axis for the values of each cell, and the name of its scale.

    It is shared as widely as readability allows: by all cells, per column, per row, or not at all.
    """
    groupings = (
        [""] * len(cells),
        [f", column {each.column}" for each in cells],
        [f", row {each.row}" for each in cells],
        [f", panel {index}" for index in range(len(cells))],
    )
    for names in groupings:
        groups = defaultdict(list)
        for name, numbers in zip(names, values, strict=True):
            groups[name].append(numbers)
        if all(can_share(group, is_log=axis.is_log) for group in groups.values()):
            break
    fitted = {name: axis.fitted(np.concatenate(group)) for name, group in groups.items()}
    return [(fitted[name], axis.title + name) for name in names]


def can_share(values: Sequence[Any], *, is_log: bool = False) -> bool:
    """Return whether panels with these arrays of values all stay readable on one axis."""
    highest = [numbers[numbers > 0].max() for numbers in values if (numbers > 0).any()]
    return is_log or not theme.spans_widely(highest)


def _ticks(layout: Layout, cells: Sequence[_Cell]) -> dict[str, str]:
    """Return the text below each value of `layout.x`, as HTML, by its label."""
    columns = max(each.column for each in cells) + 1
    length = max(12, _TICK_CHARACTERS // (columns * len(layout.x_labels)))
    labels = [*layout.x_labels, *(x for each in cells for x in each.panel.points["x_label"])]
    return {label: wrapped(label, length) or " " for label in labels}


def _axis_of_names(ticks: Mapping[str, str]) -> Json:
    """Return an axis with the `ticks`. They name their setting, so its title is empty."""
    axis = theme.categories(pd.Series(list(ticks.values())))
    return axis | {"range": [-0.5, len(ticks) - 0.5], "title": {"text": ""}}


def _gaps(layout: Layout, x: Axis, measures: Sequence[Shown]) -> Iterator[str]:
    """Yield a note on the points that have no marker, with the reason."""
    points = layout.points
    axes = [each.y for each in measures] + ([] if x.column == layout.x else [x])
    values = points[[axis.column for axis in axes]].to_numpy(float)
    is_missing = ~np.isfinite(values).all(axis=1) & np.isfinite(values).any()
    if is_missing.any():
        is_overloaded = "overloaded" in points and (points["overloaded"][is_missing] > 0).all()
        reason = "overloaded" if is_overloaded else "without a value"
        yield f"Not drawn: {is_missing.sum():,} of {len(points):,} points, {reason}."
    for axis in [*axes, x] if layout.is_x_numeric else axes:
        numbers = _numbers(points, [axis.column])
        if axis.is_log and (numbers <= 0).any() and (numbers > 0).any():
            yield "Not drawn: zeros on a logarithmic axis."
            return


# --- Traces -------------------------------------------------------------------------------------


def _uncover(traces: Sequence[Json]) -> None:
    """Enlarge the markers of each trace that a later one covers, so that they show around it."""
    places = [np.array([trace["x"], trace["y"]], float).T for trace in traces]
    for index in reversed(range(len(traces))):
        own, marker = places[index], traces[index]["marker"]
        for later, trace in zip(places[index + 1 :], traces[index + 1 :], strict=True):
            is_covered = (
                np.isclose(own[:, None], later, rtol=_COVERING_SHARE).all(axis=2).any(axis=1)
            )
            if is_covered.all():
                marker["size"] = min(
                    max(marker["size"], trace["marker"]["size"] + 4), _MARKER_SIZE_MAX
                )


def _leave_out_zeros(trace: Json, x_axis: Json, y_axis: Json) -> None:
    """Remove values that a logarithmic axis cannot show. A line would run off towards them."""
    for letter, axis in (("x", x_axis), ("y", y_axis)):
        if axis.get("type") == "log":
            trace[letter] = [np.nan if each == 0 else each for each in trace[letter]]


def _is_opaque(trace: Json) -> bool:
    """Return a sort key that puts pale marks behind the others."""
    return "opacity" not in trace.get("marker", {})


def _separate_markers(curve: Curve, traces: Sequence[Json], ticks: Mapping[str, str]) -> None:
    """Remove the lines between the markers of a curve, and put them at any named `ticks`."""
    for trace in traces:
        trace["mode"] = "markers+text" if "text" in trace["mode"] else "markers"
        if trace.get("meta") == CAPACITY_LABEL:
            trace["marker"] = _CAPACITY_MARK | {"color": trace["line"]["color"]}
        if ticks:
            trace["x"] = [ticks[label] for label in curve.rows["x_label"]]
            trace["offsetgroup"] = curve.name


def _capacity_line(curve: Curve, x: str) -> Json:
    """Return a curve's capacity line. The legend toggles both together."""
    return {
        "type": "scatter",
        "x": curve.rows[x].tolist(),
        "y": curve.rows["capacity_rps"].tolist(),
        "mode": "lines" if len(curve.records) > 1 else "markers",
        "line": _CAPACITY_STYLE | {"color": theme.colour(curve.protocol)},
        "marker": _CAPACITY_MARK | {"color": theme.colour(curve.protocol)},
        "name": f"{curve.name}, {CAPACITY_LABEL}",
        "meta": CAPACITY_LABEL,
        "legendgroup": curve.name,
        "showlegend": False,
        "hoverinfo": "skip",
    }


def _capacity_mark(layout: Layout) -> tuple[go.Scatter, str]:
    if layout.is_x_numeric and layout.has_lines:
        entry = legend_entry(CAPACITY_LABEL, line=_CAPACITY_STYLE)
        return entry, "Dotted lines show the computed limit of the modelled hosts."
    entry = legend_entry(CAPACITY_LABEL, marker=_CAPACITY_MARK)
    return entry, "Short lines show the computed limit of the modelled hosts."


def _curve_bars(
    curve: Curve, measure: str, ticks: Mapping[str, str], number_of: Callable[[Any], str] | None
) -> list[Json]:
    """Return the bars of a curve, and the numbers above them."""
    rows = curve.rows.assign(group=curve.rows["x_label"].map(ticks))
    if number_of:
        rows = rows.assign(number=[*map(number_of, curve.records)])
    hovers = [
        hover_text(
            f"{curve.name}, {figure_text(cell(point, 'x_label'))}",
            point,
            {},
            measure,
            curve.percentile,
        )
        for point in curve.records
    ]
    names = {"name": curve.name, "legendgroup": curve.name, "offsetgroup": curve.name}
    # Bars have no dashes, so further contenders with the same protocol are paler.
    marker = {"color": theme.with_opacity(curve.protocol, 0.6**curve.rank)}
    return [
        measured_bars(rows, measure, hovers).update(marker=marker).to_plotly_json() | names,
        bar_labels(rows, measure).to_plotly_json() | names,
    ]
