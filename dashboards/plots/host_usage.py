"""Plots the CPU and network usage of each host, as stacked horizontal bars.

The two parts of a bar are the two *roles* on a host: its replica and, in some protocols, its
coordinator. The usage comes from the table `counters`.
"""

from collections.abc import Hashable, Iterator, Mapping, Sequence
from itertools import product
from typing import Any

import numpy as np
import pandas as pd
import plotly.graph_objects as go

from dashboards.plots.bar_groups import measured_bars
from dashboards.plots.curves import Curve, varies
from dashboards.plots.facets import can_share
from dashboards.plots.grid import Json, Subplot, draw_grid, height_for_bars
from dashboards.plots.guides import legend_entry
from dashboards.plots.highest_load import (
    has_points,
    load_notes,
    place_at_highest_load,
    with_drawn_runs,
)
from dashboards.plots.layout import AUTOMATIC, Panel, View
from dashboards.plots.time_series.event_marks import above_panel, whole_panel
from dashboards.style import setting_labels, theme
from experiments.results.bottlenecks.host_resources import own_capacities
from experiments.results.estimates.points import medians
from experiments.results.metrics.host_usage import usage_by_run
from experiments.results.rows import as_point, runs_in

PANELS = {
    "cpu_cores": "CPU (cores)",
    "network_mbit_s_in": "Network in (Mbit/s)",
    "network_mbit_s_out": "Network out (Mbit/s)",
}
NEAR_SHARE = 0.4
"""The capacity of a host is shown if a host uses at least this share of it."""

_OPACITY_BY_ROLE = {"replica": 1.0, "coordinator": 0.5}
"""The opacity of the part of a bar that the actors with each role use."""


@theme.plot(
    "Resource usage of each host",
    "Equal bars mean that the load is balanced.",
    caption="Resource usage of each host. {hatched} {unmodelled_cpu}",
    suits=has_points,
)
def usage_of_hosts(runs: pd.DataFrame, counters: pd.DataFrame, view: View = AUTOMATIC) -> go.Figure:
    """Plot the usage with the most clients, with a column for each resource that was measured."""
    layout = place_at_highest_load(runs, view, ["clients"])
    used = _usage_by_role(runs[runs["run_id"].isin(layout.points["run_id"])], counters)
    resources = [key for key in PANELS if used[key].notna().any()]
    subplots: list[Subplot] = []
    limits = []
    for panel in layout.panels:
        bars = _bars_of(panel.curves, used)
        for index, resource in enumerate(resources):
            limit = _near_limit(panel, bars, resource)
            column = len(resources) * panel.column + index
            subplots.append(_subplot(panel, column, bars, resource, limit))
            limits.append(limit)
    for index in range(len(resources)):
        _share_range(subplots[index :: len(resources)])
    figure = draw_grid(
        usage_of_hosts.title,
        layout,
        subplots,
        legend=_legend(used),
        notes=load_notes(layout),
        panel_height=height_for_bars(subplots),
        barmode="stack",
    )
    for number, (subplot, limit) in enumerate(zip(subplots, limits, strict=True), start=1):
        if limit is not None:
            _add_limit(figure, limit, number)
        if subplot.traces and all(pd.isna(bars["x"]).all() for bars in subplot.traces):
            middle = above_panel(number) | {"x": 0.5, "y": 0.5}  # The axis ends at 1.
            figure.add_annotation(text=theme.NOT_MODELLED, font={"color": theme.MUTED}, **middle)
    return with_drawn_runs(figure, layout)


def _bars_of(curves: Sequence[Curve], used: pd.DataFrame) -> pd.DataFrame:
    """Return a row for each curve, host and role, in drawing order, with the `medians` of `PANELS`.

    Further columns: `protocol`, `leads` (whether the host led in most repeats), `run` (the row name
    of the first repeat), and the `label` and the `hover` text of the bar, as HTML.
    """
    tables = []
    for curve in curves:
        rows = used.merge(curve.rows.assign(run=curve.rows.index), on="run_id")
        rows = rows.sort_values(["host", "role"], kind="stable")
        repeats = rows.groupby(["host", "role"])
        table = medians(rows, ["host", "role"], PANELS).assign(
            leads=(repeats["leads"].mean() > 0.5).to_numpy(),
            run=repeats["run"].first().to_numpy(),
            clients=curve.records[0]["clients"],
            protocol=curve.protocol,
            curve=curve.name,
        )
        settings = setting_labels.hover_lines(curve.records[0])
        records = table.to_dict("records")
        hovers = [_usage_hover_text(row, settings) for row in records]
        tables.append(table.assign(label=[*map(_host_label, records)], hover=hovers))
    return pd.concat(tables, ignore_index=True) if tables else pd.DataFrame({"label": []})


def _usage_by_role(runs: pd.DataFrame, counters: pd.DataFrame) -> pd.DataFrame:
    """Return the usage for each run, host and role. `leads` is about the host, not the role."""
    tables = []
    for role in _OPACITY_BY_ROLE:
        used = usage_by_run(runs, counters[counters["role"] == role])
        tables.append(used.assign(role=role).drop(columns="leads"))
    leads = usage_by_run(runs, counters)[["run_id", "host", "leads"]]
    return pd.concat(tables, ignore_index=True).merge(leads, on=["run_id", "host"])


def _longest(bars: pd.DataFrame, resource: str) -> float:
    return float(bars.groupby("label")[f"{resource}_high"].sum().max()) if len(bars) else 0.0


def _near_limit(panel: Panel, bars: pd.DataFrame, resource: str) -> float | None:
    """Return the capacity of a resource if all hosts have the same, and one comes near it."""
    limits = {own_capacities(run)[resource] for run in runs_in(panel.points)}
    are_equal = len(limits) == 1 and not panel.points["slow_hosts"].any()
    is_near = are_equal and _longest(bars, resource) >= NEAR_SHARE * max(limits)
    return max(limits) if is_near else None


def _subplot(
    panel: Panel, column: int, bars: pd.DataFrame, resource: str, limit: float | None
) -> Subplot:
    highest = max(_longest(bars, resource), limit or 0.0)
    x = theme.linear_axis(PANELS[resource], theme.PLAIN_TICKS) | {"range": [0, 1.05 * highest or 1]}
    # The first place stays empty, for the label of a limit.
    y = theme.categories(bars["label"]) | {"range": [bars["label"].nunique() - 0.5, -1.5]}
    traces = list(_usage_bars(bars, resource)) if len(bars) else []
    return Subplot(panel.row, column, panel.labels, traces, x, y, "", f"{panel.row} {panel.column}")


def _share_range(subplots: Sequence[Subplot]) -> None:
    """Give the panels of one resource the same range, if all stay readable."""
    ends = [subplot.x["range"][1] for subplot in subplots]
    if can_share([np.array([end]) for end in ends]):
        for subplot in subplots:
            subplot.x["range"] = [0, max(ends)]


def _legend(used: pd.DataFrame) -> Iterator[go.Scatter]:
    """Yield the entries of the roles. The names of the bars have the protocols."""
    if len(used) and varies(used["role"]):
        for role, opacity in _OPACITY_BY_ROLE.items():
            yield legend_entry(role, marker={"symbol": "square", "size": 12, "opacity": opacity})


def _add_limit(figure: go.Figure, limit: float, number: int) -> None:
    """Mark a capacity in a panel. Panels count from 1."""
    line = {"color": theme.MUTED, "dash": "dash", "width": 1}
    figure.add_shape(type="line", x0=limit, x1=limit, line=line, **whole_panel(number))
    place = above_panel(number) | {"x": limit, "xanchor": "right", "yanchor": "top"}
    figure.add_annotation(text=f"limit: {limit:g}", font={"size": 11}, **place)


def _usage_bars(rows: pd.DataFrame, measure: str) -> Iterator[Json]:
    """Yield a trace for each look of bars, which the role, the leader and the protocol decide."""
    rows = rows.assign(group=rows["label"]).set_index("run")
    protocols = rows["protocol"].unique()
    # Replicas come first, because the bottom of a stack is easiest to compare.
    for role, leads, protocol in product(_OPACITY_BY_ROLE, (False, True), protocols):
        has_this_look = (
            (rows["role"] == role) & (rows["leads"] == leads) & (rows["protocol"] == protocol)
        )
        bars = rows[has_this_look]
        if bars.empty:
            continue
        name = f"{theme.label(protocol)} {role}"
        marker = {
            "color": theme.with_opacity(protocol, _OPACITY_BY_ROLE[role]),
            "pattern": theme.hatching([leads] * len(bars)),
        }
        trace = measured_bars(bars, measure, list(bars["hover"]), is_horizontal=True)
        yield trace.update(width=0.8, name=name, showlegend=False, marker=marker).to_plotly_json()


def _host_label(row: dict[Hashable, Any]) -> str:
    text = f"{row['curve']}: host {row['host']}"
    return f"<b>{text} (leader)</b>" if row["leads"] else text


def _usage_hover_text(row: dict[Hashable, Any], settings: Mapping[str, str]) -> str:
    facts = {"Clients": f"{row['clients']:,}", "Role": row["role"]}
    facts |= {title: theme.measured(as_point(row), measure) for measure, title in PANELS.items()}
    return theme.hover(_host_label(row), {**facts, **settings})
