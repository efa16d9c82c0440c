"""Plots the runs with faults of all protocols over time, in common panels."""

from collections.abc import Iterator, Sequence

import numpy as np
import pandas as pd
import plotly.graph_objects as go

from dashboards.figures.drawing.curves import Curve
from dashboards.figures.drawing.grid import Json, Subplot, draw_grid
from dashboards.figures.drawing.guides import legend_entry
from dashboards.figures.drawing.layout import AUTOMATIC, View, place_settings
from dashboards.figures.drawing.measure_axes import linear_axis, log_axis
from dashboards.figures.style import theme
from dashboards.figures.time_series.events import Event, events_in_window, worst_repeats
from dashboards.figures.time_series.faults import FAULT_LABEL, window_bins
from dashboards.figures.time_series.panels import line_with_gaps
from experiments.analysis import NO_SUITE, SweepContext
from experiments.schema import MEASURES, P99, THROUGHPUT, runs_in
from experiments.suite import BIN_S
from experiments.text import figure_text, schedule_names

_PANEL_PIXELS = 115

_REPAIR_LABEL = "repair"
_REPAIRS = ("restart", "resume", "heal")
_EVENT_LINES = {
    FAULT_LABEL: {"dash": "dot", "width": 1.2, "color": theme.MUTED},
    _REPAIR_LABEL: {"dash": "dash", "width": 1.2, "color": theme.MUTED},
}


@theme.plot(
    "Throughput and latency over time",
    "With repeats, each line shows the run with the longest downtime. Latency has gaps while no "
    "client gets a reply. Vertical lines have the colour of their run.",
    caption=f"Throughput and p99 latency over time, in {1000 * BIN_S:g} ms bins. {{faults}} "
    f"Vertical lines mark these events. {{worst_runs}}",
)
def faults_over_time(
    runs: pd.DataFrame,
    timeline: pd.DataFrame,
    latency: pd.DataFrame,
    events: pd.DataFrame,
    view: View = AUTOMATIC,
    *,
    context: SweepContext = NO_SUITE,
) -> go.Figure:
    """Plot the throughput above the p99 of the runs with faults, with a line for each protocol."""
    layout = place_settings(worst_repeats(runs), context, view, x="", directions=["columns"])
    shown = runs_in(layout.points)
    bins = {run["run_id"]: window_bins(run, timeline, latency) for run in shown}
    events_by_run = {run["run_id"]: events_in_window(run, events) for run in shown}
    all_bins = pd.concat(bins.values())
    time = {"title": {"text": "Time (s)"}, "range": [0, layout.points["duration_s"].max()]}
    rates = linear_axis(MEASURES[THROUGHPUT].title, all_bins[THROUGHPUT].to_numpy(float))
    latencies = log_axis("p99 (ms)", all_bins[P99].to_numpy(float))

    subplots = []
    for row, (measure, y) in enumerate({THROUGHPUT: rates, P99: latencies}.items()):
        for column, panel in enumerate(layout.panels):
            traces = [_line(curve, bins[_run_id(curve)], measure) for curve in panel.curves]
            traces += _event_lines([(c, events_by_run[_run_id(c)]) for c in panel.curves], y)
            labels = () if row else panel.labels
            x = time | {"showgrid": False}
            subplots.append(Subplot(row, column, labels, traces, x, y, "time", measure))
    drawn = {trace["name"] for each in subplots for trace in each.traces}
    legend = [legend_entry(name, line=line) for name, line in _EVENT_LINES.items() if name in drawn]
    name, *others = schedule_names(layout.points["faults"]).values()
    notes = [] if others else [figure_text(name)]
    title = faults_over_time.title
    return draw_grid(
        title, layout, subplots, legend=legend, notes=notes, panel_height=_PANEL_PIXELS
    )


def _run_id(curve: Curve) -> str:
    return str(curve.rows["run_id"].iloc[0])


def _line(curve: Curve, bins: pd.DataFrame, measure: str) -> Json:
    return {
        "type": "scatter",
        "x": (bins["time_s"] - BIN_S / 2).tolist(),
        "y": bins[measure].tolist(),
        "line": theme.line(curve.protocol, theme.dash(curve.rank)) | {"width": 1.6},
        "name": curve.name,
        "legendgroup": curve.name,
        "hovertemplate": f"{curve.name}: %{{y:,.3~r}} at %{{x:.2f}} s<extra></extra>",
        **line_with_gaps(bins[measure]),
    }


def _event_lines(curves: Sequence[tuple[Curve, Sequence[Event]]], y: Json) -> Iterator[Json]:
    """Yield a vertical line for each fault and repair, in the colour of its curve."""
    ends = np.power(10, y["range"]) if y.get("type") == "log" else np.array(y["range"])
    for curve, events in curves:
        marked = {(each.time_s, FAULT_LABEL) for each in events if each.is_fault}
        marked |= {(each.time_s, _REPAIR_LABEL) for each in events if each.kind in _REPAIRS}
        for time_s, name in sorted(marked):
            yield {
                "type": "scatter",
                "mode": "lines",
                "x": [time_s] * 2,
                "y": ends.tolist(),
                "line": _EVENT_LINES[name] | {"color": theme.colour(curve.protocol)},
                "name": name,
                "legendgroup": curve.name,
                "hoverinfo": "skip",
                "showlegend": False,
            }
