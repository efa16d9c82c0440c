"""Plots one run over time: its clients in the left column, its hosts in the right, and its faults.

The section Panels computes the lines of each `TimePanel`, and the section Drawing adds them to the
figure. The data comes from the tables `timeline`, `latency`, `counters` and `events`.
"""

from collections import defaultdict
from collections.abc import Iterator, Sequence
from typing import Any, Literal, NamedTuple

import numpy as np
import pandas as pd
import plotly.graph_objects as go
from numpy.typing import NDArray

from dashboards.figures.drawing.builders import Axis
from dashboards.figures.drawing.guides import guide
from dashboards.figures.style import theme
from dashboards.figures.time_series.event_marks import (
    event_markers,
    event_texts,
    phase_shapes,
    whole_panel,
)
from dashboards.figures.time_series.events import events_in_window
from dashboards.figures.time_series.panels import legend_above, line_over_time, two_columns
from experiments.analysis import (
    groups_led,
    has_own_resources,
    has_single_leader,
    measured_window,
    own_capacities,
    percentiles_by_bin,
    replies_by_bin,
    usage_by_host,
    with_interface_traffic,
)
from experiments.schema import THROUGHPUT, as_run
from experiments.suite import BIN_S
from experiments.text import format_three_digits

PERCENTILES = {"p50": 50.0, "p99": 99.0, "p99.9": 99.9}

_LEGEND_PIXELS = 22
"""Height of the legend above a panel."""

_MBIT_PER_BYTE = 8e-6

_NEAR_SHARE = 0.4
"""A host's capacity is drawn if some host uses at least this share of it."""

_HEADROOM = 1.18
"""The end of a linear axis, relative to the highest value of its panel."""

_Floats = NDArray[np.float64]


class TimePanel(NamedTuple):
    """The lines and the y axis of a panel."""

    title: str
    """Title of the axis. Ends with the unit in parentheses."""
    ticks: str
    lines: Sequence[go.Scatter]
    capacity: float = np.inf
    """Upper limit of the values, or inf."""
    is_log: bool = False
    placeholder: str = ""
    """Text that is shown if there are no lines."""
    capacity_name: str = "limit"


@theme.plot(
    "Over time",
    "Bins are 100 ms. Grey areas are the warm-up and cool-down, which are not measured. If the "
    "lines still drift between them, the run is too short. A coloured area marks an active fault, "
    "and dotted lines mark its effects. Click a legend entry to show or hide its lines.",
)
def run_over_time(
    run: pd.Series[Any],
    timeline: pd.DataFrame,
    latency: pd.DataFrame,
    counters: pd.DataFrame,
    events: pd.DataFrame,
) -> go.Figure:
    """Plot one run over time.

    `run` is a row of the table of runs. The other tables contain only that run, and `timeline` is
    not empty.
    """
    end_s = float(timeline["time_s"].max())
    start_s, _ = measured_window(as_run(run))
    span_s = -start_s, end_s - start_s  # As in all figures and tables, the window begins at 0.
    client_panels = _client_panels(run, timeline, latency, counters)
    host_panels = _host_panels(run, counters, end_s)
    panel_rows = [*zip(client_panels, host_panels, strict=True), *_group_panels(run, counters)]
    figure = two_columns(run_over_time.title, len(panel_rows), gap_pixels=44, spacing=0.14)
    for row, panel_row in enumerate(panel_rows, start=1):
        for column, panel in enumerate(panel_row, start=1):
            _add_panel(figure, panel, row, column, span_s)
    _mark_events_and_phases(figure, run, events, end_s, panel_count=2 * len(panel_rows))
    figure.update_xaxes(range=span_s)
    return figure.update_xaxes(title_text="Time in the measurement window (s)", row=len(panel_rows))


def _mark_events_and_phases(
    figure: go.Figure, run: pd.Series[Any], events: pd.DataFrame, end_s: float, panel_count: int
) -> None:
    """Label the events above the first panel, and shade warm-up, cool-down and faults in all."""
    # With a measurement window from 0 to the end, no event is left out, and times count from 0.
    whole_run = {"run_id": run["run_id"], "warmup_s": 0.0, "duration_s": end_s}
    run_events = events_in_window(
        as_run(whole_run), events, names_leader=has_single_leader(as_run(run))
    )
    _, top_of_first_panel = figure.layout.yaxis.range
    start_s, length_s = measured_window(as_run(run))
    in_window = [event._replace(time_s=event.time_s - start_s) for event in run_events]
    figure.add_trace(event_markers(in_window, top_of_first_panel), row=1, col=1)
    for text in event_texts(run_events, end_s, gap_pixels=_LEGEND_PIXELS):
        figure.add_annotation(text | {"x": text["x"] - start_s})
    all_panels = [whole_panel(number) for number in range(1, panel_count + 1)]
    shapes = phase_shapes(all_panels, (start_s, start_s + length_s), end_s, run_events)
    # Added together, because Plotly takes quadratic time to add them one by one.
    figure.layout.shapes = [
        shape | {"x0": shape["x0"] - start_s, "x1": shape["x1"] - start_s} for shape in shapes
    ]


# --- Panels -------------------------------------------------------------------------------------


def _client_panels(
    run: pd.Series[Any], timeline: pd.DataFrame, latency: pd.DataFrame, counters: pd.DataFrame
) -> list[TimePanel]:
    """Return the left column: throughput, latency, unanswered requests, and the backlog."""
    replies = replies_by_bin(timeline, 0.0, float(timeline["time_s"].max()))
    middles_s = (np.arange(len(replies)) + 0.5) * BIN_S
    protocol = run["protocol"]
    throughput = _line(middles_s, replies / BIN_S, protocol, "throughput")
    by_bin = percentiles_by_bin(latency, PERCENTILES).reindex(range(len(replies)))
    latencies = [
        _line(middles_s, by_bin[name], protocol, name, theme.dash(rank))
        for rank, name in enumerate(PERCENTILES)
    ]
    return [
        TimePanel(
            Axis.of(THROUGHPUT).in_two_lines.title,
            theme.SI_TICKS,
            [throughput.update(showlegend=False)],
            run["capacity_rps"],
        ),
        TimePanel("Latency<br>(ms)", theme.PLAIN_TICKS, latencies, is_log=True),
        TimePanel(
            "Pending<br>(requests)", theme.SI_TICKS, _unanswered_lines(run, timeline, counters)
        ),
        TimePanel("Ordering<br>backlog", theme.PLAIN_TICKS, _backlog_lines(run, counters)),
    ]


def _unanswered_lines(
    run: pd.Series[Any], timeline: pd.DataFrame, counters: pd.DataFrame
) -> list[go.Scatter]:
    """Return lines with the number of unanswered requests, by where they wait."""
    by_bin = timeline.groupby("time_s")[["outstanding", "waiting"]].sum()
    counts_by_name = {"in flight": by_bin.sum(axis=1)}
    if run["arrival_rate_rps"]:  # In an open loop, a request waits if all clients are busy.
        counts_by_name["waiting for a client"] = by_bin["waiting"]
    counts_by_name["admitted by hosts"] = _gauge(counters, "pending_requests", "sum")
    counts_by_name["waiting for a batch"] = _gauge(counters, "batcher_requests", "sum")
    return _dashed_lines(run, counts_by_name)


def _backlog_lines(run: pd.Series[Any], counters: pd.DataFrame) -> list[go.Scatter]:
    """Return lines for the ordering and execution backlogs, as the maximum over hosts."""
    names = {
        "open_instances": "open instances",
        "unstable_batches": "batches not yet stable",
        "execution_backlog": "decided, not executed",
    }
    return _dashed_lines(run, {name: _gauge(counters, key, "max") for key, name in names.items()})


def _gauge(
    counters: pd.DataFrame, column: str, over_actors: Literal["sum", "max"]
) -> pd.Series[float]:
    """Return the sum or maximum of a gauge over the actors of all hosts, at the end of each bin."""
    # Unlike a look-up, `reindex` allows for a column that these counters lack.
    samples = _host_counters(counters.reindex(columns=["host", "actor", "bin", column])).dropna()
    last_samples = samples.drop_duplicates(["bin", "actor"], keep="last")
    by_actor = last_samples.pivot(index="bin", columns="actor", values=column)
    # A busy actor can report up to two bins late, so its last value fills such a gap. The limit
    # keeps the last value of a crashed actor from counting forever.
    combined: pd.Series[float] = by_actor.ffill(limit=2).agg(over_actors, axis=1)
    return combined.rename(_bin_to_time_s)


def _bin_to_time_s(number: int) -> float:
    return number * BIN_S


def _host_counters(counters: pd.DataFrame) -> pd.DataFrame:
    """Return the counters of the actors on hosts. Client counters have a negative `host`."""
    return counters[counters["host"] >= 0]


def _host_panels(run: pd.Series[Any], counters: pd.DataFrame, end_s: float) -> list[TimePanel]:
    """Return the right column: the CPU, the network and the send queues of each host."""
    counters = with_interface_traffic(counters)
    used = usage_by_host(counters, *measured_window(as_run(run)))
    leads = dict(zip(used["host"], used["leads"], strict=True))  # Whether each host is a leader.
    capacities = own_capacities(as_run(run))  # They are inf for resources without a limit.

    def rate_panel(title: str, counter: str, factor: float, capacity: float) -> TimePanel:
        lines = _host_lines(run, leads, _rates_by_host(counters, counter, factor, end_s))
        name = "limit at 100%" if run["slow_hosts"] else "limit"
        return TimePanel(title, theme.PLAIN_TICKS, lines, capacity, capacity_name=name)

    cores = capacities["cpu_cores"]
    is_modelled = np.isfinite(cores) and not has_own_resources(as_run(run))
    cpu_counter = "modelled_cpu_s" if is_modelled else "cpu_s"
    if run["soft_quota_cores"]:
        cpu_counter = "charged_s"
    cpu = rate_panel("CPU per host<br>(cores)", cpu_counter, 1.0, cores)
    if used["cpu_cores"].isna().any():
        cpu = cpu._replace(lines=[], placeholder=theme.NOT_MODELLED)
    panels = [cpu]
    for direction in ("out", "in"):
        title = f"Network {direction}<br>(Mbit/s)"
        capacity = capacities[f"network_mbit_s_{direction}"]
        panels.append(rate_panel(title, f"network_bytes_{direction}", _MBIT_PER_BYTE, capacity))
    queued = {
        host: _gauge(counters[counters["host"] == host], "queued_bytes", "sum") for host in leads
    }
    panels.append(
        TimePanel("Send queue<br>(bytes)", theme.SI_TICKS, _host_lines(run, leads, queued))
    )

    with_lines = [panel for panel in panels if panel.lines]
    for panel in with_lines[1:]:  # The first of them has the legend for all.
        for line in panel.lines:
            line.showlegend = False
    return panels


def _group_panels(
    run: pd.Series[Any], counters: pd.DataFrame
) -> Iterator[tuple[TimePanel, TimePanel]]:
    """Yield a row of panels if the run has several groups.

    The left panel shows how many groups have a leader, and the right one how many each host leads.
    """
    if run["groups"] != 1 and "leads" in counters:
        led = groups_led(counters).rename(_bin_to_time_s)
        total = _dashed_lines(run, {"all hosts": led.sum(axis=1)})
        by_host = _dashed_lines(run, {f"host {host}": led[host] for host in led})
        yield (
            TimePanel("Groups with<br>a leader", theme.WHOLE_TICKS, total),
            TimePanel("Groups led", theme.WHOLE_TICKS, by_host),
        )


def _rates_by_host(
    counters: pd.DataFrame, column: str, factor: float, end_s: float
) -> dict[int, pd.Series[float]]:
    """Return each host's counter rate per second in each bin, times `factor`."""
    edges_s: _Floats = np.arange(round(end_s / BIN_S) + 1) * np.float64(BIN_S)
    middles_s = edges_s[1:] - BIN_S / 2
    samples = _host_counters(counters.reindex(columns=["host", "actor", "time_s", column]))
    totals: defaultdict[int, _Floats] = defaultdict(lambda: np.zeros(len(edges_s)))
    for (host, _), rows in samples.sort_values("time_s").fillna(0.0).groupby(["host", "actor"]):
        totals[int(str(host))] += _cumulative_counter(rows, column, edges_s)
    return {
        host: pd.Series(np.diff(total) * factor / BIN_S, index=middles_s)
        for host, total in totals.items()
    }


def _cumulative_counter(rows: pd.DataFrame, column: str, edges_s: _Floats) -> _Floats:
    """Return the cumulative counter of one actor at the times `edges_s`, given its rows in order.

    Each row covers the time since the previous row, and the first row covers one bin. The count is
    spread evenly over this time.
    """
    ends_s, counted = rows["time_s"].to_numpy(np.float64), rows[column].to_numpy(np.float64)
    so_far: _Floats = np.interp(edges_s, [ends_s[0] - BIN_S, *ends_s], [0.0, *counted.cumsum()])
    return so_far


# --- Drawing ------------------------------------------------------------------------------------


def _add_panel(
    figure: go.Figure, panel: TimePanel, row: int, column: int, span_s: tuple[float, float]
) -> None:
    """Draw a panel with a legend of its own, and with its capacity if its lines come near that.

    The panel's lines count from the start of the load, which the axis has at `span_s[0]`.
    """
    number = 2 * (row - 1) + column
    legend = f"legend{number}" if number > 1 else "legend"
    for line in panel.lines:
        line.legend = legend
        line.x = np.round(np.asarray(line.x, np.float64) + span_s[0], 6)
    figure.add_traces(list(panel.lines), rows=row, cols=column)
    if not panel.lines and panel.placeholder:
        theme.add_placeholder_text(figure, panel.placeholder, row, column)
    values = np.concatenate([[0.0], *(np.asarray(line.y, np.float64) for line in panel.lines)])
    highest = float(np.nanmax(values))
    if highest >= _NEAR_SHARE * panel.capacity:
        name = f"{panel.capacity_name}: {format_three_digits(panel.capacity)}"
        limit = guide(span_s, [panel.capacity] * 2, name, line={"dash": "dash", "width": 1})
        figure.add_trace(limit.update(legend=legend, showlegend=True), row=row, col=column)
        highest = max(highest, panel.capacity)
    figure.get_subplot(row, column).yaxis.update(_axis(panel, values[values > 0], highest))
    figure.layout[legend] = legend_above(figure, row, column)


def _axis(panel: TimePanel, positive_values: _Floats, highest: float) -> dict[str, Any]:
    if panel.is_log:
        return theme.padded_log_axis(panel.title, positive_values, panel.ticks)
    axis = theme.linear_axis(panel.title, panel.ticks)
    if not highest:
        return axis | {"range": [0, 1], "tickvals": [0]}
    return axis | {"range": [0, _HEADROOM * highest]}


def _host_lines(
    run: pd.Series[Any], leads: dict[int, bool], by_host: dict[int, pd.Series[float]]
) -> list[go.Scatter]:
    """Return one line per host. The leader's line is highlighted, and all others look the same."""
    leaders = [host for host in by_host if leads.get(host)]
    other_hosts = [host for host in by_host if not leads.get(host)]
    name_of_others = "other hosts" if any(leads.values()) else "each host"
    lines = []
    for host in [*other_hosts, *leaders]:  # The last line is drawn on top.
        name = f"host {host}"
        line = _line(by_host[host].index, by_host[host], run["protocol"], name)
        if host in leaders:
            line.update(name=f"{name} (leader)", legendgroup=name, showlegend=True)
        else:
            is_first = host == other_hosts[0]
            line.update(name=name_of_others, legendgroup=name_of_others, showlegend=is_first)
            line.line.update(color=theme.MUTED, width=1)
        lines.append(line)
    return lines


def _dashed_lines(run: pd.Series[Any], by_name: dict[str, pd.Series[float]]) -> list[go.Scatter]:
    """Return a line for each series that has values, each in another line style."""
    nonempty = {name: values for name, values in by_name.items() if len(values)}
    return [
        _line(values.index, values, run["protocol"], name, theme.dash(rank))
        for rank, (name, values) in enumerate(nonempty.items())
    ]


def _line(x: Any, y: Any, protocol: str, name: str, dash: str = "solid") -> go.Scatter:
    return line_over_time(x, y, name, theme.line(protocol, dash) | {"width": 1.5})
