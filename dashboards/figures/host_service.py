"""Plots the throughput and the latency of clients by the host that serves them.

The numbers come from the table `counters`.
"""

from collections.abc import Iterator, Sequence

import pandas as pd
import plotly.graph_objects as go

from dashboards.figures.drawing.bar_groups import ROOM_FOR_LABELS, measured_bars
from dashboards.figures.drawing.curves import Curve
from dashboards.figures.drawing.grid import Json, Subplot, draw_grid, height_for_bars
from dashboards.figures.drawing.highest_load import (
    load_notes,
    place_at_highest_load,
    with_drawn_runs,
)
from dashboards.figures.drawing.horizontal_bars import end_labels
from dashboards.figures.drawing.layout import AUTOMATIC, Panel, View
from dashboards.figures.style import theme
from experiments.analysis import NO_SUITE, StoredTable, SweepContext, measured_window, medians
from experiments.analysis import service_by_host as service_of_run
from experiments.errors import InputError
from experiments.schema import DOWNTIME, points_in, runs_in
from experiments.text import measure_text

_LATENCY = "latency_ms_mean"
PANELS = {"throughput_rps": "Throughput (requests/s)", _LATENCY: "Mean latency (ms)"}


def has_unequal_hosts(points: pd.DataFrame) -> bool:
    """Return whether the settings of any point make a host slower or faster."""
    return bool(points["slow_hosts"].any())


@theme.plot(
    "Throughput and latency per serving host",
    "Clients are grouped by the host that serves them. Latency includes pending requests.",
    caption="Throughput and mean latency per serving host.",
    applies_to=has_unequal_hosts,
)
def service_by_host(
    runs: pd.DataFrame,
    counters: pd.DataFrame | StoredTable,
    view: View = AUTOMATIC,
    *,
    context: SweepContext = NO_SUITE,
) -> go.Figure:
    """Plot each serving host's throughput and latency at the highest client count."""
    layout = place_at_highest_load(runs, context, view, ["clients"])
    served = StoredTable.of(counters).analysed(served_by_run, layout.points)
    if served.empty:
        raise InputError("figure 'service_by_host': these runs have no per-host client metrics")
    subplots = [
        subplot
        for panel in layout.panels
        for subplot in _subplots(panel, _bars_of(panel.curves, served))
    ]
    figure = draw_grid(
        service_by_host.title,
        layout,
        subplots,
        notes=load_notes(layout),
        panel_height=height_for_bars(subplots),
        barmode="overlay",
    )
    return with_drawn_runs(figure, layout)


def served_by_run(runs: pd.DataFrame, counters: pd.DataFrame) -> pd.DataFrame:
    """Return the `PANELS` for each run_id, and for each host that has served clients."""
    tables = []
    for run in runs_in(runs):
        samples = counters[counters["run_id"] == run["run_id"]]
        served = service_of_run(samples, *measured_window(run))
        if run["faults"]:
            # Little's law overshoots for a host whose clients gave up and were answered by another.
            served[_LATENCY] = served[_LATENCY].mask(served[_LATENCY] > 1e3 * run[DOWNTIME])
        tables.append(served.assign(run_id=run["run_id"]))
    return pd.concat(tables, ignore_index=True)


def _bars_of(curves: Sequence[Curve], served: pd.DataFrame) -> pd.DataFrame:
    """Return a row for each curve and host, with its `medians`, by the name of the first run."""
    tables = []
    for curve in curves:
        rows = served[served["run_id"].isin(curve.rows["run_id"])]
        if len(rows):
            table = medians(rows, ["host"], PANELS).sort_values("host")
            groups = [f"{curve.name}: host {host}" for host in table["host"]]
            table = table.assign(group=groups, protocol=curve.protocol)
            tables.append(table.set_axis(curve.rows.index[:1].repeat(len(table))))
    return pd.concat(tables) if tables else pd.DataFrame(columns=["group", "protocol", *PANELS])


def _subplots(panel: Panel, bars: pd.DataFrame) -> Iterator[Subplot]:
    for index, (measure, title) in enumerate(PANELS.items()):
        highest = float(bars[f"{measure}_high"].max()) if bars[measure].notna().any() else 1.0
        x = theme.linear_axis(title, theme.PLAIN_TICKS) | {"range": [0, ROOM_FOR_LABELS * highest]}
        y = theme.categories(bars["group"]) | {"range": [len(bars) - 0.5, -0.5]}
        column, name = len(PANELS) * panel.column + index, f"{panel.row} {panel.column}"
        yield Subplot(panel.row, column, panel.labels, [*_traces(bars, measure)], x, y, "", name)


def _traces(bars: pd.DataFrame, measure: str) -> Iterator[Json]:
    for protocol, rows in bars.groupby("protocol", sort=False):
        hovers = [
            theme.hover(group, {title: measure_text(row, key) for key, title in PANELS.items()})
            for group, row in zip(rows["group"], points_in(rows), strict=True)
        ]
        trace = measured_bars(rows, measure, hovers, is_horizontal=True)
        marker = {"color": theme.colour(str(protocol))}
        name = theme.label(str(protocol))
        yield trace.update(width=0.8, name=name, showlegend=False, marker=marker).to_plotly_json()
    if len(missing := bars[bars[measure].isna()]):
        reasons = ("too few replies" if rps else "no replies" for rps in missing["throughput_rps"])
        yield end_labels(missing["group"], [0.0] * len(missing), reasons)
