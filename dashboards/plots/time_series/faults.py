"""Plots throughput and latency over time in runs with faults."""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from html import unescape
from itertools import chain, product
from typing import Any, NamedTuple

import pandas as pd
import plotly.graph_objects as go

from dashboards.plots.builders import Axis
from dashboards.plots.curves import PERCENTILES, legend_entry
from dashboards.plots.time_series.events import Event, FaultyRun, events_in_window, select_runs
from dashboards.style import setting_labels, theme
from experiments.results.measures import THROUGHPUT
from experiments.results.statistics import measured_window, over_time
from experiments.suite.run_config import BIN_S

FAULT_LABEL = "fault"

_DASHES = {"p50": "solid", "p99": "dash"}
_TINT = 0.25
_PLOT_PIXELS = 150
_PANEL_PIXELS = 345
"""Minimum width of a panel on a screen of 1,280 pixels."""
_LABEL_PIXELS = 15
_LABEL_LEVELS = 3
_LABEL_GAP_PIXELS = 8
_CHARACTER_PIXELS = 6.2
_HEAD_PIXELS = 24 + _LABEL_LEVELS * _LABEL_PIXELS
_TITLE_GAP_PIXELS = 8
_GAP_PIXELS = 16 + _HEAD_PIXELS
_FOOT_PIXELS = 64
_LEGEND_PIXELS = 30


class Label(NamedTuple):
    """Position of the text of an event above a panel."""

    event: Event
    level: int
    """0 is next to the panel."""
    is_left_of_mark: bool


def _has_any_fault(points: pd.DataFrame) -> bool:
    """Return whether there are faults."""
    return bool(points["faults"].any())


@theme.plot(
    "Runs with faults",
    "Each row is the repeat with the longest wait, in bins of 100 ms from the start of the "
    "measurement window. All rows have the same axes. The latency has gaps while no client gets a "
    "reply. The background is grey while a fault lasts. Point at a triangle for details.",
    caption=f"Throughput and latency over time, in bins of {1000 * BIN_S:g} ms. "
    "{faults} Vertical lines mark events. {worst_runs}",
    suits=_has_any_fault,
)
def runs_with_faults(
    runs: pd.DataFrame, timeline: pd.DataFrame, latency: pd.DataFrame, events: pd.DataFrame
) -> go.Figure:
    """Plot the runs with faults over their measurement window, with one row per run.

    At least one run must have faults. The other tables are those of `store`, and may contain more
    runs. The `customdata` of each trace has the row name of its run.
    """
    rows = select_runs(runs)
    figure = two_columns(runs_with_faults.title, len(rows), gap_pixels=_GAP_PIXELS, spacing=0.11)
    longest_s = max(run.row["duration_s"] for run in rows)
    figure.update_xaxes(theme.linear_axis("", theme.PLAIN_TICKS) | {"range": [0, longest_s]})
    figure.update_xaxes(title_text="Time (s)", row=len(rows))
    all_bins = [_bins(run, timeline, latency) for run in rows]
    top = _share_axes(figure, pd.concat(all_bins))
    all_events = [events_in_window(run.row, events) for run in rows]
    shapes: list[dict[str, Any]] = []
    heads: list[dict[str, Any]] = []
    for row, (run, bins, found) in enumerate(zip(rows, all_bins, all_events, strict=True), 1):
        _draw_bins(figure, row, run, bins, event_markers(found, top))
        name = runs.index[runs["run_id"] == run.row["run_id"]][0]
        for trace in figure.select_traces(row=row):
            trace.update(customdata=[name] * len(trace.x), showlegend=False)
        left, right = 2 * row - 1, 2 * row
        for number in (left, right):
            shapes += event_shapes(whole_panel(number), found, theme.NEUTRAL_BACKGROUND)
        heads += _heading(run, found, left)
    figure.add_traces([*_legend([*chain(*all_events)])])
    # Beside the panels, it would take the width that the labels of events need.
    figure.update_layout(legend=theme.LEGEND_BELOW, height=figure.layout.height + _LEGEND_PIXELS)
    # Added together, because Plotly takes quadratic time to add them one by one.
    return figure.update_layout(shapes=shapes, annotations=heads)


def _bins(run: FaultyRun, timeline: pd.DataFrame, latency: pd.DataFrame) -> pd.DataFrame:
    timeline, latency = (each[each["run_id"] == run.row["run_id"]] for each in (timeline, latency))
    return over_time(timeline, latency, *measured_window(run.row))


def _share_axes(figure: go.Figure, bins: pd.DataFrame) -> float:
    """Give all rows the same axes, which fit the bins of all runs. Return the top throughput."""
    top = 1.1 * max(1.0, float(bins["throughput_rps"].max()))
    latencies = bins[[PERCENTILES[each] for each in _DASHES]]
    figure.update_yaxes(Axis.of(THROUGHPUT).in_two_lines.layout(bins), range=[0, top], col=1)
    figure.update_yaxes(theme.padded_log_axis("Latency (ms)", latencies, theme.PLAIN_TICKS), col=2)
    return top


def _legend(events: Sequence[Event]) -> Iterator[go.Scatter]:
    """Yield the entries that explain the lines of the latency and the marks of events."""
    for name, dash in _DASHES.items():
        yield legend_entry(name, line={"dash": dash, "width": 1.5})
    if any(event.ended_s > event.time_s for event in events):
        yield legend_entry(FAULT_LABEL, marker={"symbol": "square", "size": 12, "opacity": 0.25})
    others = [event.text for event in events if not event.is_fault]
    if name := " or ".join(
        sorted({"new leader" if " leads" in each else "recovery" for each in others})
    ):
        yield legend_entry(name, line={"dash": "dot", "width": 1})


def two_columns(title: str, rows: int, *, gap_pixels: int, spacing: float) -> go.Figure:
    """Return a figure with two columns of panels that share their time axis."""
    pixels = rows * (_PLOT_PIXELS + gap_pixels) - gap_pixels
    figure = theme.panels(
        title,
        rows=rows,
        cols=2,
        shared_xaxes="all",
        horizontal_spacing=spacing,
        vertical_spacing=gap_pixels / pixels,
    )
    top = _HEAD_PIXELS + theme.TITLE_PIXELS + _TITLE_GAP_PIXELS
    margin = {"t": top, "b": _FOOT_PIXELS}
    return figure.update_layout(height=pixels + top + _FOOT_PIXELS, margin=margin)


def legend_above(figure: go.Figure, row: int, column: int) -> dict[str, Any]:
    """Return a horizontal legend above a panel. It extends to the middle of the two columns."""
    side = next(figure.select_xaxes(row=row, col=column)).domain[column - 1]
    top = next(figure.select_yaxes(row=row, col=column)).domain[1]
    place = {"x": side, "xanchor": ("left", "right")[column - 1], "y": top, "yanchor": "bottom"}
    return {**place, "orientation": "h", "font": {"size": 11}, "bgcolor": theme.CLEAR}


def _axes(panel: int) -> str:
    """Return the suffix of the axis names of a panel in Plotly. Panels count from 1."""
    return str(panel) if panel > 1 else ""


def _draw_bins(
    figure: go.Figure, row: int, run: FaultyRun, bins: pd.DataFrame, marks: go.Scatter
) -> None:
    replies = _line(bins, run, "throughput_rps", {"Throughput": "%{y:.3s} requests/s"})
    tint = theme.with_opacity(run.row["protocol"], _TINT)
    replies.update(line_shape="hvh", fill="tozeroy", fillcolor=tint)
    figure.add_traces([replies, marks], rows=row, cols=1)
    for name, dash in _DASHES.items():
        waits = _line(bins, run, PERCENTILES[name], {f"Latency {name}": "%{y:.3~f} ms"})
        figure.add_trace(waits.update(line_dash=dash), row=row, col=2)


def _line(bins: pd.DataFrame, run: FaultyRun, column: str, values: Mapping[str, str]) -> go.Scatter:
    """Return a column over time. Its hover label has `values` and the settings of the run."""
    label = theme.hover(
        run.name, setting_labels.hover_lines(run.row), {"Time": "%{x:.2f} s", **values}
    )
    return go.Scatter(
        x=bins["time_s"] - BIN_S / 2,
        y=bins[column],
        mode="lines",
        line=theme.line(run.row["protocol"]) | {"width": 1.5},
        hovertemplate=f"{label}<extra></extra>",
    )


def line_over_time(x: Any, y: Any, name: str, look: Mapping[str, Any]) -> go.Scatter:
    """Return a line whose hover label has its name, the time and the value."""
    hover = f"{name}, %{{x:.2f}} s: %{{y:.3~s}}<extra></extra>"
    return go.Scatter(x=x, y=y, mode="lines", name=name, line=look, hovertemplate=hover)


def event_markers(events: Sequence[Event], top: float) -> go.Scatter:
    """Return a mark for each event at the height `top`, with a hover label."""
    return go.Scatter(
        x=[event.time_s for event in events],
        y=[top] * len(events),
        mode="markers",
        meta=theme.SCREEN_ONLY,
        cliponaxis=False,
        marker={
            "color": theme.MUTED,
            "symbol": [f"triangle-down{'' if event.is_fault else '-open'}" for event in events],
            "size": 9,
        },
        hovertext=[theme.hover(event.text, {"Time": f"{event.time_s:.2f} s"}) for event in events],
        hoverinfo="text",
        showlegend=False,
    )


def whole_panel(number: int) -> dict[str, Any]:
    """Return the place of a shape that is as high as a panel. Panels count from 1."""
    axes = _axes(number)
    return {"xref": f"x{axes}", "yref": f"y{axes} domain", "y0": 0, "y1": 1}


def phase_shapes(
    panels: Iterable[Mapping[str, Any]],
    window_s: tuple[float, float],
    end_s: float,
    events: Sequence[Event],
) -> Iterator[dict[str, Any]]:
    """Yield the backgrounds of warm-up, cool-down and faults, and event lines, for all panels."""
    for panel in panels:
        yield _background(panel, 0.0, window_s[0], theme.NEUTRAL_BACKGROUND)
        yield _background(panel, window_s[1], end_s, theme.NEUTRAL_BACKGROUND)
        yield from event_shapes(panel, events, theme.FAULT_BACKGROUND)


def event_shapes(
    panel: Mapping[str, Any], events: Iterable[Event], colour: str
) -> Iterator[dict[str, Any]]:
    """Yield the line of each event in a panel, after a background if the event lasts."""
    shaded_until_s = 0.0
    for event in events:
        start_s = max(event.time_s, shaded_until_s)  # Overlapping backgrounds would be darker.
        if event.ended_s > start_s:
            yield _background(panel, start_s, event.ended_s, colour)
            shaded_until_s = event.ended_s
        line = {"color": theme.MUTED, "width": 1, "dash": "solid" if event.is_fault else "dot"}
        yield {**panel, "type": "line", "x0": event.time_s, "x1": event.time_s, "line": line}


def _background(
    panel: Mapping[str, Any], start_s: float, stop_s: float, colour: str
) -> dict[str, Any]:
    bounds = {"x0": start_s, "x1": stop_s, "fillcolor": colour, "line": {"width": 0}}
    return {**panel, **bounds, "type": "rect", "layer": "below"}


def _heading(run: FaultyRun, events: Sequence[Event], number: int) -> Iterator[dict[str, Any]]:
    """Yield the texts above a panel: the name of the run, and events if there is space."""
    texts = list(event_texts(events, run.row["duration_s"], number, gap_pixels=4))
    yield {
        **_above(number),
        "text": f"<b>{run.name}</b>",
        "xref": f"x{_axes(number)} domain",
        "x": 0,
        "xanchor": "left",
        "yshift": 2 + max((each["yshift"] + _LABEL_PIXELS for each in texts), default=4),
    }
    yield from texts


def event_texts(
    events: Sequence[Event], duration_s: float, number: int = 1, gap_pixels: int = 8
) -> Iterator[dict[str, Any]]:
    """Yield the texts of events above a panel, if there is space."""
    for label in labels(events, duration_s):
        yield {
            **_above(number),
            "text": label.event.text,
            "name": theme.SCREEN_ONLY,
            "font": {"size": 11},
            "x": label.event.time_s,
            "xanchor": "right" if label.is_left_of_mark else "left",
            "yshift": gap_pixels + label.level * _LABEL_PIXELS,
        }


def _above(number: int) -> dict[str, Any]:
    place = {"xref": f"x{_axes(number)}", "yref": f"y{_axes(number)} domain", "y": 1}
    return {**place, "yanchor": "bottom", "showarrow": False}


def labels(events: Sequence[Event], duration_s: float) -> list[Label]:
    """Return the labels that fit above a panel. Labels of faults have priority."""
    placed: list[Label] = []
    taken: list[tuple[int, float, float]] = []  # Level, start and end, in pixels.
    for event in sorted(events, key=lambda event: not event.is_fault):
        for level, is_left in product(range(_LABEL_LEVELS), (False, True)):
            width = _CHARACTER_PIXELS * len(unescape(event.text))
            start = event.time_s / duration_s * _PANEL_PIXELS - is_left * width
            is_inside = 0 <= start <= _PANEL_PIXELS - width
            if is_inside and not any(
                level == other and start < end and begin < start + width
                for other, begin, end in taken
            ):
                placed.append(Label(event, level, is_left))
                taken.append((level, start - _LABEL_GAP_PIXELS, start + width + _LABEL_GAP_PIXELS))
                break
    return placed
