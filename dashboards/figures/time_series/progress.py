"""Plots a run while it goes on, from the samples in its progress file.

The left column has the throughput and the latency, and the right column the CPU and network usage
of each host. A narrow figure has them in one column. `run_in_progress` draws the *moments* so far.
The dashboard then appends the `new_data` of later ones, without drawing the figure again.
"""

from collections.abc import Iterator, Mapping, Sequence
from itertools import product
from typing import Any, NamedTuple

import pandas as pd
import plotly.graph_objects as go

from dashboards.figures.drawing.builders import Axis
from dashboards.figures.style import theme
from dashboards.figures.time_series.event_marks import event_texts, phase_shapes
from dashboards.figures.time_series.events import Event, events_in_window
from dashboards.figures.time_series.panels import legend_above, line_over_time
from experiments.analysis import batch_settings
from experiments.schema import EVENTS_COLUMNS, THROUGHPUT, as_run
from experiments.storage import CurrentRun, ProgressSample

MAX_EVENTS = 40
"""Maximum number of marked events, the latest ones. More would hide the lines."""


class _Panel(NamedTuple):
    """A panel: its y axis, and Plotly's name for the legend above it, if it has one."""

    y: Axis
    legend: str | None = None


class _Cell(NamedTuple):
    """The place of a panel in the grid, and how many rows it takes."""

    row: int
    column: int
    rows: int = 1


_THROUGHPUT = _Panel(Axis.of(THROUGHPUT))
# A fault can increase latency a thousandfold. A linear axis would make all other values flat.
_LATENCY = _Panel(Axis.of("latency_ms_p50", "Latency (ms)", is_log=True), legend="legend2")
_HOST_PANELS = (  # They share the legend of the first.
    _Panel(Axis.of("cpu_cores", "CPU per host (cores)"), legend="legend"),
    _Panel(Axis.of("network_mbit_s_out", "Network out (Mbit/s)")),
    _Panel(Axis.of("network_mbit_s_in", "Network in (Mbit/s)")),
)
_WIDE = {
    _THROUGHPUT: _Cell(1, 1, rows=3),
    _LATENCY: _Cell(4, 1, rows=3),
    **{panel: _Cell(1 + 2 * index, 2, rows=2) for index, panel in enumerate(_HOST_PANELS)},
}
_NARROW = {panel: _Cell(row, 1) for row, panel in enumerate(_WIDE, start=1)}
_WIDE_HEIGHT_PIXELS = 560
_NARROW_HEIGHT_PIXELS = 860
_GAP_PIXELS = 32
_FAULT_MARK = "\N{BLACK DOWN-POINTING SMALL TRIANGLE}"
_OTHER_MARK = "\N{BLACK UP-POINTING SMALL TRIANGLE}"


class _Line(NamedTuple):
    """A line of the figure, with one value for each sample."""

    name: str
    panel: _Panel
    look: dict[str, Any]
    values: list[float | None]


@theme.plot(
    "Current run",
    "The figure updates live. Grey areas are the warm-up and cool-down, which are not measured. A "
    "coloured area marks an active fault, and dotted lines mark its effects. Hover over a "
    "triangle for details.",
)
def run_in_progress(run: CurrentRun, *, is_narrow: bool = False) -> go.Figure:
    """Plot a run so far. `new_data` returns the updates of the figure."""
    cells = _NARROW if is_narrow else _WIDE
    figure = _empty_figure(cells, _NARROW_HEIGHT_PIXELS if is_narrow else _WIDE_HEIGHT_PIXELS)
    if is_narrow:  # Above its panel, the legend of the hosts would wrap into the panel before.
        figure.update_layout(legend=theme.LEGEND_BELOW)
    times_s = [moment.time_s for moment in run.moments]
    for name, panel, look, values in _lines(run, run.moments):
        # Plotly cannot extend lines without points.
        line = line_over_time([0.0, *times_s], [None, *values], name, look)
        line.update(legendgroup=name, showlegend=bool(panel.legend), legend=panel.legend)
        figure.add_trace(line, cells[panel].row, cells[panel].column)
    figure.update_xaxes(range=[0, run.config.load_s])
    events = fault_events(run)[-MAX_EVENTS:]
    # Each shape spans a whole column of panels.
    top_axes = ["x"] if is_narrow else ["x", "x2"]
    columns = [{"xref": axis, "yref": "paper", "y0": 0, "y1": 1} for axis in top_axes]
    window_s = run.config.warmup_s, run.config.warmup_s + run.config.duration_s
    return figure.update_layout(
        shapes=list(phase_shapes(columns, window_s, run.config.load_s, events)),
        annotations=[*map(_event_triangle, events), *event_texts(events, run.config.load_s)],
        uirevision=run.run_id,  # Keeps the zoom until the next run.
    )


def new_data(run: CurrentRun, moments: Sequence[ProgressSample]) -> dict[str, list[list[Any]]]:
    """Return the new points of each line of the figure, in the format of Dash's `extendData`."""
    y = [line.values for line in _lines(run, moments)]
    return {"x": [[moment.time_s for moment in moments]] * len(y), "y": y}


def fault_events(run: CurrentRun) -> list[Event]:
    """Return the events so far, in order. Times are relative to the start of the clients."""
    events = pd.DataFrame(run.events, columns=[*EVENTS_COLUMNS]).assign(run_id=run.run_id)
    whole_run = {"run_id": run.run_id, "warmup_s": 0.0, "duration_s": run.config.load_s}
    # Nothing is measured yet, so the settings must tell whether there is a single leader. There is
    # if one host makes all batches, or if the hosts disseminate them and one orders their ids.
    batches = batch_settings(run.config)
    has_single_leader = batches.hosts == 1 or batches.disseminates
    return events_in_window(as_run(whole_run), events, names_leader=has_single_leader)


def _lines(run: CurrentRun, moments: Sequence[ProgressSample]) -> Iterator[_Line]:
    """Yield each line, with its values at some moments."""
    solid = theme.line(run.config.protocol, "solid")
    dashed = theme.line(run.config.protocol, "dash")
    yield _Line("throughput", _THROUGHPUT, solid, [moment.throughput_rps for moment in moments])
    yield _Line("p50", _LATENCY, solid, [moment.latency_ms_p50 for moment in moments])
    yield _Line("p99", _LATENCY, dashed, [moment.latency_ms_p99 for moment in moments])
    for panel, host in product(_HOST_PANELS, range(run.config.replicas)):
        samples = [moment.hosts.get(host) for moment in moments]  # A host may have sent none.
        used = [None if sample is None else getattr(sample, panel.y.column) for sample in samples]
        yield _Line(f"host {host}", panel, theme.host_line(host), used)


# --- Drawing ------------------------------------------------------------------------------------


def _empty_figure(cells: Mapping[_Panel, _Cell], height_pixels: int) -> go.Figure:
    """Return the empty figure, with its panels, axes and legends."""
    all_rows = max(cell.row + cell.rows - 1 for cell in cells.values())
    columns = max(cell.column for cell in cells.values())
    specs: list[list[dict[str, int] | None]] = [[None] * columns for _ in range(all_rows)]
    for row, column, rows in cells.values():
        specs[row - 1][column - 1] = {"rowspan": rows}
    margin = {"t": 64, "b": 48}
    figure = theme.panels(
        "",
        rows=all_rows,
        cols=columns,
        specs=specs,
        vertical_spacing=_GAP_PIXELS / (height_pixels - sum(margin.values())),
        horizontal_spacing=0.14,
    )
    figure.update_xaxes(matches="x", showticklabels=False)
    for (y, legend), (row, column, rows) in cells.items():
        axis = theme.linear_axis(y.in_two_lines.title, y.ticks)
        figure.update_yaxes(axis, type="log" if y.is_log else None, row=row, col=column)
        is_lowest = row + rows > all_rows
        if is_lowest:
            time = "Time since load start (s)"
            figure.update_xaxes(title_text=time, showticklabels=True, row=row, col=column)
        if legend:
            figure.update_layout({legend: legend_above(figure, row, column)})
    return figure.update_layout(height=height_pixels, margin=margin)


def _event_triangle(event: Event) -> dict[str, Any]:
    """Return a triangle with a hover label above the first panel."""
    above = {"xref": "x", "yref": "paper", "y": 1, "yanchor": "bottom", "showarrow": False}
    return {
        **above,
        "x": event.time_s,
        "text": _FAULT_MARK if event.is_fault else _OTHER_MARK,
        "yshift": -6,
        "hovertext": theme.hover(event.text, {"Time": f"{event.time_s:.2f} s"}),
    }
