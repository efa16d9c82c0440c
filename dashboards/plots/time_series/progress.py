"""Plots the current run."""

from collections.abc import Iterator, Sequence
from typing import Any, NamedTuple

import pandas as pd
import plotly.graph_objects as go

from dashboards.plots.time_series.events import Event, events_in_window
from dashboards.plots.time_series.faults import event_texts, legend_above, phase_shapes
from dashboards.style import theme
from experiments.results.capacity import batch_settings
from experiments.results.progress_file import CurrentRun, ProgressSample
from experiments.results.store import EVENTS_COLUMNS

MAX_EVENTS = 40
"""Maximum number of marked events, the latest ones. More would hide the lines."""


class _Panel(NamedTuple):
    """A panel in the grid, with its y axis."""

    title: str
    """Ends with the unit in parentheses."""
    ticks: str
    row: int
    column: int
    rows: int
    """Height of the panel, in rows of the grid."""
    is_log: bool = False


_THROUGHPUT, _LATENCY, _CPU, _OUT, _IN = range(5)
_PANELS = (
    _Panel("Throughput<br>(requests/s)", theme.SI_TICKS, 1, 1, 3),
    # A fault can increase latency a thousandfold. A linear axis would make all other values flat.
    _Panel("Latency<br>(ms)", theme.PLAIN_TICKS, 4, 1, 3, is_log=True),
    _Panel("CPU by host<br>(cores)", theme.PLAIN_TICKS, 1, 2, 2),
    _Panel("Network out<br>(Mbit/s)", theme.PLAIN_TICKS, 3, 2, 2),
    _Panel("Network in<br>(Mbit/s)", theme.PLAIN_TICKS, 5, 2, 2),
)
_ROWS, _COLUMNS = 6, 2
_HEIGHT_PIXELS = 560
_FAULT_MARK = "\N{BLACK DOWN-POINTING SMALL TRIANGLE}"
_OTHER_MARK = "\N{WHITE DOWN-POINTING SMALL TRIANGLE}"
_LEGENDS = {_CPU: "legend", _LATENCY: "legend2"}
"""Panels with a legend. The legend of the CPU panel also applies to the network panels."""


class _Line(NamedTuple):
    name: str
    panel: int
    look: dict[str, Any]


@theme.plot(
    "Current run",
    "The figure is updated about twice a second. Grey areas are the warm-up and the cool-down, "
    "which are not measured. A coloured area lasts as long as a fault, and dotted lines mark its "
    "consequences. Point at a triangle for details.",
)
def run_in_progress(run: CurrentRun) -> go.Figure:
    """Plot a run so far. `new_data` returns the updates of the figure."""
    figure = _grid()
    so_far = new_data(run, run.moments)
    for line, x, y in zip(_lines(run), so_far["x"], so_far["y"], strict=True):
        place = _PANELS[line.panel]
        figure.add_trace(_trace(line, x, y), place.row, place.column)
    figure.update_xaxes(range=[0, run.config.load_s])
    events = fault_events(run)[-MAX_EVENTS:]
    columns = [{"xref": axis, "yref": "paper", "y0": 0, "y1": 1} for axis in ("x", "x2")]
    window_s = run.config.warmup_s, run.config.warmup_s + run.config.duration_s
    return figure.update_layout(
        shapes=list(phase_shapes(columns, window_s, run.config.load_s, events)),
        annotations=[*map(_mark, events), *event_texts(events, run.config.load_s)],
        uirevision=run.run_id,  # Keeps the zoom until the next run.
    )


def new_data(run: CurrentRun, moments: Sequence[ProgressSample]) -> dict[str, list[list[Any]]]:
    """Return the new points of each line of the figure, in the format of Dash's `extendData`."""
    times_s = [moment.time_s for moment in moments]
    by_host = [[moment.hosts.get(host) for moment in moments] for host in _hosts(run)]
    y: list[list[Any]] = [
        [moment.throughput_rps for moment in moments],
        [moment.latency_ms_p50 for moment in moments],
        [moment.latency_ms_p99 for moment in moments],
        *([used and used.cpu_cores for used in host] for host in by_host),
        *([used and used.network_mbit_s_out for used in host] for host in by_host),
        *([used and used.network_mbit_s_in for used in host] for host in by_host),
    ]
    return {"x": [times_s] * len(y), "y": y}


def fault_events(run: CurrentRun) -> list[Event]:
    """Return the events so far, in order. Times are relative to the start of the clients."""
    events = pd.DataFrame(run.events, columns=[*EVENTS_COLUMNS]).assign(run_id=run.run_id)
    whole = {"run_id": run.run_id, "warmup_s": 0.0, "duration_s": run.config.load_s}
    # Nothing is measured yet. A leader orders all batches if it makes them, or if they have ids.
    batches = batch_settings(run.config)
    return events_in_window(whole, events, names_leader=batches.hosts == 1 or batches.disseminates)


def _lines(run: CurrentRun) -> Iterator[_Line]:
    """Yield each line, in the order of `new_data`."""
    yield _Line("throughput", _THROUGHPUT, theme.line(run.config.protocol))
    yield _Line("p50", _LATENCY, theme.line(run.config.protocol))
    yield _Line("p99", _LATENCY, theme.line(run.config.protocol, "dash"))
    for panel in (_CPU, _OUT, _IN):
        yield from (_Line(f"host {host}", panel, theme.host_line(host)) for host in _hosts(run))


def _hosts(run: CurrentRun) -> range:
    return range(run.config.replicas)


# --- Drawing ------------------------------------------------------------------------------------


def _grid() -> go.Figure:
    specs: list[list[dict[str, int] | None]] = [[None] * _COLUMNS for _ in range(_ROWS)]
    for panel in _PANELS:
        specs[panel.row - 1][panel.column - 1] = {"rowspan": panel.rows}
    figure = theme.panels(
        "", rows=_ROWS, cols=_COLUMNS, specs=specs, vertical_spacing=0.07, horizontal_spacing=0.09
    )
    for panel in _PANELS:
        axis = theme.linear_axis(panel.title, panel.ticks)
        if panel.is_log:
            axis |= {"type": "log"}
        figure.update_yaxes(axis, row=panel.row, col=panel.column)
    figure.update_xaxes(matches="x", showticklabels=False)
    for panel in _PANELS:
        if panel.row + panel.rows > _ROWS:
            time = "Time since the clients started (s)"
            figure.update_xaxes(
                title_text=time, showticklabels=True, row=panel.row, col=panel.column
            )
    return figure.update_layout(
        height=_HEIGHT_PIXELS,
        margin={"t": 64, "b": 48},
        **{
            legend: legend_above(figure, _PANELS[panel].row, _PANELS[panel].column)
            for panel, legend in _LEGENDS.items()
        },
    )


def _trace(line: _Line, x: Sequence[float], y: Sequence[float | None]) -> go.Scatter:
    return go.Scatter(
        x=[0.0, *x],  # Plotly cannot extend lines without points.
        y=[None, *y],
        mode="lines",
        name=line.name,
        line=line.look,
        legendgroup=line.name,
        showlegend=line.panel in _LEGENDS,
        legend=_LEGENDS.get(line.panel),
        hovertemplate=f"{line.name}, %{{x:.1f}} s: %{{y:.3~s}}<extra></extra>",
    )


def _mark(event: Event) -> dict[str, Any]:
    """Return a triangle with a hover label above the first panel."""
    above = {"xref": "x", "yref": "paper", "y": 1, "yanchor": "bottom", "showarrow": False}
    return {
        **above,
        "x": event.time_s,
        "text": _FAULT_MARK if event.is_fault else _OTHER_MARK,
        "yshift": -6,
        "hovertext": theme.hover(event.text, {"Time": f"{event.time_s:.2f} s"}),
    }
