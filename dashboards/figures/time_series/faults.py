"""Plots throughput and latency over time in runs with faults.

Each run has a row of two panels, with its throughput on the left and its latency on the right.
Marks show its events, such as a crash or a new leader. Only the measurement window is shown, in
bins of `BIN_S`.
"""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from typing import Any

import pandas as pd
import plotly.graph_objects as go

from dashboards.figures.drawing.builders import Axis
from dashboards.figures.drawing.grid import facts_of, with_printed_values
from dashboards.figures.drawing.guides import legend_entry
from dashboards.figures.drawing.layout import AUTOMATIC, Layout, View, place_settings
from dashboards.figures.style import setting_labels, theme
from dashboards.figures.time_series.event_marks import (
    LABEL_PIXELS,
    event_markers,
    event_shapes,
    event_texts,
    whole_panel,
)
from dashboards.figures.time_series.events import (
    MAX_RUNS,
    Event,
    FaultyRun,
    events_in_window,
    worst_repeats,
)
from dashboards.figures.time_series.panels import HEAD_PIXELS, line_with_gaps, two_columns
from experiments.analysis import NO_SUITE, SweepContext, measured_window, over_time
from experiments.schema import THROUGHPUT, Run, runs_in
from experiments.suite import AUTO, BIN_S, PERCENTILE_COLUMNS
from experiments.text import figure_text

FAULT_LABEL = "fault"

_DASHES = {"p50": "solid", "p99": "dash"}
"""The percentiles of the latency that are drawn, with their line styles."""

_LASTING = "Grey shading marks an active fault."

_FILL_OPACITY = 0.25
_GAP_PIXELS = 16 + HEAD_PIXELS
_LEGEND_PIXELS = 30


def has_any_fault(points: pd.DataFrame) -> bool:
    """Return whether there are faults."""
    return bool(points["faults"].any())


@theme.plot(
    "Runs with faults",
    "Each row is one run, in 100 ms bins from the start of the measurement window. With repeats, "
    "it is the run with the longest downtime. All rows share their axes. Latency has gaps while "
    "no client gets a reply. Hover over a triangle for details.",
    caption=f"Throughput and latency over time, in {1000 * BIN_S:g} ms bins. {{faults}} Vertical "
    f"lines mark events. {{worst_runs}}",
    applies_to=has_any_fault,
)
def runs_with_faults(
    runs: pd.DataFrame,
    timeline: pd.DataFrame,
    latency: pd.DataFrame,
    events: pd.DataFrame,
    view: View = AUTOMATIC,
    *,
    context: SweepContext = NO_SUITE,
) -> go.Figure:
    """Plot the runs with faults over their measurement window, with one row per run.

    At least one run must have faults. The other tables are those of `store`, and may contain more
    runs. The `customdata` of each trace has the row name of its run.
    """
    layout = _place_in_rows(worst_repeats(runs), context, view)
    shown_runs = list(_named_runs(layout))
    figure = two_columns(
        runs_with_faults.title, len(shown_runs), gap_pixels=_GAP_PIXELS, spacing=0.11
    )
    longest_s = max(run.row["duration_s"] for run in shown_runs)
    figure.update_xaxes(theme.linear_axis("", theme.PLAIN_TICKS) | {"range": [0, longest_s]})
    figure.update_xaxes(title_text="Time (s)", row=len(shown_runs))
    all_bins = [window_bins(run.row, timeline, latency) for run in shown_runs]
    top_rps = _share_axes(figure, pd.concat(all_bins))

    all_events: list[Event] = []
    shapes: list[dict[str, Any]] = []
    headings: list[dict[str, Any]] = []
    for row, (run, bins) in enumerate(zip(shown_runs, all_bins, strict=True), start=1):
        run_events = events_in_window(run.row, events)
        all_events += run_events
        _draw_bins(figure, row, run, bins, event_markers(run_events, top_rps))
        row_name = runs.index[runs["run_id"] == run.row["run_id"]][0]
        for trace in figure.select_traces(row=row):
            trace.update(customdata=[row_name] * len(trace.x), showlegend=False)
        left_panel = 2 * row - 1  # Panels count from 1, row by row.
        for panel in (left_panel, left_panel + 1):
            shapes += event_shapes(whole_panel(panel), run_events, theme.NEUTRAL_BACKGROUND)
        _, top = figure.get_subplot(row, 1).yaxis.domain
        headings += _heading(run, run_events, left_panel, top)

    figure.add_traces(list(_legend(all_events)))
    # Beside the panels, the legend would take the width that the labels of events need.
    figure.update_layout(legend=theme.LEGEND_BELOW, height=figure.layout.height + _LEGEND_PIXELS)
    # Added together, because Plotly takes quadratic time to add them one by one.
    figure.update_layout(shapes=shapes, annotations=headings)
    figure = with_printed_values(figure, layout.note, headings[0]["yshift"] + LABEL_PIXELS)
    marks = [_LASTING] if _has_lasting(all_events) else []
    return figure.update_layout(meta={**facts_of(figure), **layout.facts, "marks": marks})


def _place_in_rows(runs: pd.DataFrame, context: SweepContext, view: View) -> Layout:
    """Return a layout whose runs can be stacked in rows.

    A printed setting takes its value from the run with the most downtime.
    """
    layout = place_settings(runs, context, view, x="")
    is_too_long = len(layout.points) > MAX_RUNS and layout.rows and layout.columns
    if not is_too_long:
        return layout
    layout = place_settings(runs, context, view, x="", directions=("rows",))
    if view.where:
        return layout
    longest = runs.sort_values("unavailability_s", ascending=False).to_dict("records")[0]
    where = {
        each.setting: longest[each.setting] for each in layout.printed if AUTO not in each.values
    }
    return place_settings(runs, context, replace(view, where=where), x="", directions=("rows",))


def _named_runs(layout: Layout) -> Iterator[FaultyRun]:
    """Yield the runs panel by panel, named by their curve, their panel and their repeat."""
    names_repeats = layout.points["repeat"].nunique() > 1
    for panel in layout.panels:
        for curve in panel.curves:
            for run in runs_in(curve.rows):
                repeat = [setting_labels.repeat_name(run["repeat"])] if names_repeats else []
                parts = [curve.name, *map(figure_text, panel.labels), *repeat]
                yield FaultyRun(", ".join(parts), run)


def _has_lasting(events: Sequence[Event]) -> bool:
    return any(event.ended_s > event.time_s for event in events)


def window_bins(run: Run, timeline: pd.DataFrame, latency: pd.DataFrame) -> pd.DataFrame:
    """Return the throughput and the latency in each bin of the measurement window of a run."""
    run_timeline = timeline[timeline["run_id"] == run["run_id"]]
    run_latency = latency[latency["run_id"] == run["run_id"]]
    return over_time(run_timeline, run_latency, *measured_window(run))


def _share_axes(figure: go.Figure, bins: pd.DataFrame) -> float:
    """Give all rows the same axes, which fit the bins of all runs. Return the top throughput."""
    top = 1.1 * max(1.0, float(bins["throughput_rps"].max()))
    latencies = bins[[PERCENTILE_COLUMNS[name] for name in _DASHES]]
    figure.update_yaxes(Axis.of(THROUGHPUT).in_two_lines.layout(bins), range=[0, top], col=1)
    figure.update_yaxes(theme.padded_log_axis("Latency (ms)", latencies, theme.PLAIN_TICKS), col=2)
    return top


def _legend(events: Sequence[Event]) -> Iterator[go.Scatter]:
    """Yield the entries that explain the lines of the latency and the marks of events."""
    for name, dash in _DASHES.items():
        yield legend_entry(name, line={"dash": dash, "width": 1.5})
    if _has_lasting(events):
        yield legend_entry(FAULT_LABEL, marker={"symbol": "square", "size": 12, "opacity": 0.25})
    consequences = [event for event in events if not event.is_fault]
    kinds = {"new leader" if event.kind == "view" else "recovery" for event in consequences}
    if kinds:
        yield legend_entry(" or ".join(sorted(kinds)), line={"dash": "dot", "width": 1})


def _draw_bins(
    figure: go.Figure, row: int, run: FaultyRun, bins: pd.DataFrame, marks: go.Scatter
) -> None:
    """Draw a row: the throughput and the `marks` of events on the left, the latency beside it."""
    throughput_line = _line(bins, run, "throughput_rps", {"Throughput": "%{y:.3s} requests/s"})
    tint = theme.with_opacity(run.row["protocol"], _FILL_OPACITY)
    throughput_line.update(line_shape="hvh", fill="tozeroy", fillcolor=tint)
    figure.add_traces([throughput_line, marks], rows=row, cols=1)
    for name, dash in _DASHES.items():
        latency_line = _line(
            bins, run, PERCENTILE_COLUMNS[name], {f"Latency {name}": "%{y:.3~f} ms"}
        )
        figure.add_trace(latency_line.update(line_dash=dash), row=row, col=2)


def _line(bins: pd.DataFrame, run: FaultyRun, column: str, values: Mapping[str, str]) -> go.Scatter:
    """Return a column over time. Its hover label has `values`."""
    label = theme.hover(run.name, {}, {"Time": "%{x:.2f} s", **values})
    return go.Scatter(
        x=bins["time_s"] - BIN_S / 2,
        y=bins[column],
        line=theme.line(run.row["protocol"]) | {"width": 1.5},
        hovertemplate=f"{label}<extra></extra>",
        **line_with_gaps(bins[column]),
    )


def _heading(
    run: FaultyRun, events: Sequence[Event], panel: int, top: float
) -> Iterator[dict[str, Any]]:
    """Yield the texts above a panel: the name of the run, and below it the events that fit.

    `top` is the upper edge of the panel, as a share of the figure.
    """
    texts = list(event_texts(events, run.row["duration_s"], panel, gap_pixels=4))
    top_of_texts = max((text["yshift"] + LABEL_PIXELS for text in texts), default=4)
    place = {"x": 0, "xref": "paper", "xanchor": "left", "y": top, "yref": "paper"}
    look = {"yanchor": "bottom", "yshift": 2 + top_of_texts, "showarrow": False}
    yield {"text": f"<b>{run.name}</b>", **place, **look}
    yield from texts
