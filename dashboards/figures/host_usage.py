"""Plots each host's CPU load and network traffic, as utilization or as cost per request.

A bar stacks the host's two *roles*: its replica and, in some protocols, its coordinator.
"""

from collections.abc import Iterator, Mapping, Sequence
from typing import NamedTuple

import pandas as pd
import plotly.graph_objects as go

from dashboards.figures.drawing.bar_groups import measured_bars
from dashboards.figures.drawing.curves import Curve, varies
from dashboards.figures.drawing.grid import Json, Subplot, draw_grid, height_for_bars
from dashboards.figures.drawing.guides import legend_entry
from dashboards.figures.drawing.highest_load import (
    has_points,
    load_notes,
    place_at_highest_load,
    with_drawn_runs,
)
from dashboards.figures.drawing.horizontal_bars import (
    end_labels,
    length_axis,
    name_axis,
    share_length_axis,
)
from dashboards.figures.drawing.layout import AUTOMATIC, Panel, View
from dashboards.figures.style import theme
from experiments.analysis import (
    TIE_SHARE,
    capacities_by_host,
    has_real_hosts,
    lead_shares_by_run,
    limits_of,
    medians,
    usage_by_run,
)
from experiments.errors import InputError
from experiments.schema import THROUGHPUT, cell, points_in, runs_in
from experiments.suite import one_of
from experiments.text import MISSING_VALUE, format_three_digits, measure_text

UTILIZATION, PER_REQUEST, ABSOLUTE = _SCALES = "utilization", "per_request", "absolute"


class _Resource(NamedTuple):
    name: str
    rate_unit: str
    cost_unit: str
    cost_per_s: float
    """What one rate unit amounts to in a second: a core supplies a million µs."""


_RESOURCES = {
    "cpu_cores": _Resource("CPU", "cores", "µs/request", 1e6),
    "network_mbit_s_in": _Resource("Inbound", "Mbit/s", "bytes/request", 1e6 / 8),
    "network_mbit_s_out": _Resource("Outbound", "Mbit/s", "bytes/request", 1e6 / 8),
}
_PERCENT = "% of capacity"
_OPACITY_BY_ROLE = {"replica": 1.0, "coordinator": 0.6}

_SEPARATE_HOSTS_MAX = 10
"""In a panel with more hosts, equally loaded followers share a bar."""


@theme.plot(
    "Load per host",
    "Equal bars mean a balanced load. Utilization is relative to the host's capacity, or absolute "
    "if the resource has no limit. The cost per request is the host's load divided by the "
    "cluster's throughput.",
    caption="Load per host. {unmodelled_cpu}",
    applies_to=has_points,
)
def usage_of_hosts(
    runs: pd.DataFrame, counters: pd.DataFrame, view: View = AUTOMATIC, scale: str = UTILIZATION
) -> go.Figure:
    """Plot each host at the highest load. `scale` is "utilization", "per_request" or "absolute"."""
    if scale not in _SCALES:
        raise InputError(f"scale {scale!r}: {one_of(scale, _SCALES)}")
    layout = place_at_highest_load(runs, view)
    runs = runs[runs["run_id"].isin(layout.points["run_id"])]
    counters = counters[counters["run_id"].isin(runs["run_id"])]
    used = _usage_by_role(runs, counters)
    resources = [key for key in _RESOURCES if used[key].notna().any()] or list(_RESOURCES)
    units = {key: _unit(runs, key, scale) for key in resources}
    if scale == PER_REQUEST:
        used = _per_request(used, runs)
    else:
        used = _in_percent(used, runs, counters, [key for key in units if units[key] == _PERCENT])
    subplots = [subplot for panel in layout.panels for subplot in _subplots(panel, used, units)]
    for unit in set(units.values()):
        share_length_axis([each for each in subplots if unit in each.x["title"]["text"]])
    figure = draw_grid(
        usage_of_hosts.title,
        layout,
        subplots,
        legend=_legend(used),
        notes=load_notes(layout),
        panel_height=height_for_bars(subplots),
        barmode="stack",
    )
    return with_drawn_runs(figure, layout)


# --- Numbers ------------------------------------------------------------------------------------


def _usage_by_role(runs: pd.DataFrame, counters: pd.DataFrame) -> pd.DataFrame:
    """Return the usage per run, host and role. `lead_share` describes the host, not the role."""
    tables = []
    for role in _OPACITY_BY_ROLE:
        used = usage_by_run(runs, counters[counters["role"] == role])
        tables.append(used.assign(role=role).drop(columns="leads"))
    leads = lead_shares_by_run(runs, counters)
    return pd.concat(tables, ignore_index=True).merge(leads, on=["run_id", "host"])


def _unit(runs: pd.DataFrame, resource: str, scale: str) -> str:
    if scale == PER_REQUEST:
        return _RESOURCES[resource].cost_unit
    is_modelled = all(resource in limits_of(run) for run in runs_in(runs))
    return _PERCENT if is_modelled and scale == UTILIZATION else _RESOURCES[resource].rate_unit


def _per_request(used: pd.DataFrame, runs: pd.DataFrame) -> pd.DataFrame:
    rates_rps = used["run_id"].map(runs.set_index("run_id")[THROUGHPUT])
    rates_rps = rates_rps.where(rates_rps > 0)
    costs = {key: used[key] * each.cost_per_s / rates_rps for key, each in _RESOURCES.items()}
    return used.assign(**costs)


def _in_percent(
    used: pd.DataFrame, runs: pd.DataFrame, counters: pd.DataFrame, resources: Sequence[str]
) -> pd.DataFrame:
    """Return the usage with `resources` relative to each host's own capacity."""
    if not resources:
        return used
    by_run = {
        run["run_id"]: capacities_by_host(run, counters[counters["run_id"] == run["run_id"]])
        for run in runs_in(runs)
    }
    host = ["run_id", "host"]
    capacities = used[host].join(pd.concat(by_run), on=host)
    # Modelled usage includes work that has only begun, so it can slightly exceed the capacity.
    totals = used.groupby(host)[list(resources)].transform("sum")
    real_ids = [run["run_id"] for run in runs_in(runs) if has_real_hosts(run)]
    totals[used["run_id"].isin(real_ids)] = 0.0  # A real host may truly exceed its estimate.
    shares = {key: 100 * used[key] / capacities[key].clip(lower=totals[key]) for key in resources}
    return used.assign(**shares)


def _bars_of(curve: Curve, used: pd.DataFrame, *, may_pool: bool) -> pd.DataFrame:
    """Return the `medians` per bar and role, indexed by the first run. `group` names the bar."""
    rows = used[used["run_id"].isin(curve.rows["run_id"])].sort_values("host", kind="stable")
    shares = rows.groupby("host")["lead_share"].transform("median")  # Over repeats, like the bars.
    leads = shares > 0
    names = f"{curve.name}: host " + rows["host"].astype(str)
    names = names.mask(leads, "<b>" + names + shares.map(_leader_note) + "</b>")
    if may_pool and _are_balanced(rows, rows.loc[~leads, "host"]):
        names = names.where(leads, f"{curve.name}: {'other hosts' if leads.any() else 'each host'}")
    keys = ["group", "role"]
    by_run = rows.assign(group=names).groupby([*keys, "run_id"], sort=False)[list(_RESOURCES)]
    bars = medians(by_run.mean().reset_index(), keys, _RESOURCES)
    return bars.assign(protocol=curve.protocol).set_axis(curve.rows.index[:1].repeat(len(bars)))


def _leader_note(share: float) -> str:
    if share == 1:
        return " (leader)"
    return f" (led {min(max(share, 0.01), 0.99):.0%} of the time)"


def _are_balanced(rows: pd.DataFrame, hosts: "pd.Series[int]") -> bool:
    """Return whether `hosts` differ little in every resource, relative to the busiest host."""
    totals = rows.groupby("host")[list(_RESOURCES)].sum()
    chosen = totals[totals.index.isin(hosts)]
    return bool((chosen.max() - chosen.min() <= TIE_SHARE * totals.max()).all())


# --- Drawing ------------------------------------------------------------------------------------


def _subplots(panel: Panel, used: pd.DataFrame, units: Mapping[str, str]) -> Iterator[Subplot]:
    curves = [each for each in panel.curves if each.rows["run_id"].isin(used["run_id"]).any()]
    is_crowded = sum(each.records[0]["replicas"] for each in curves) > _SEPARATE_HOSTS_MAX
    tables = [_bars_of(each, used, may_pool=is_crowded) for each in curves]
    y = name_axis(name for bars in tables for name in bars["group"])
    for index, (resource, unit) in enumerate(units.items()):
        labels = [_totals(bars, resource, unit) for bars in tables]
        title = f"{_RESOURCES[resource].name} ({unit})"
        longest = max((end for each in labels for end in each["x"]), default=0)
        if unit == _PERCENT:
            x = length_axis(title, max(longest, 100)) | {"tickvals": [0, 25, 50, 75, 100]}
        else:
            x = length_axis(title, longest)
        traces = [trace for bars in tables for trace in _role_bars(bars, resource, units)]
        column, y_scale = len(units) * panel.column + index, f"{panel.row} {panel.column}"
        yield Subplot(panel.row, column, panel.labels, traces + labels, x, y, "", y_scale)


def _totals(bars: pd.DataFrame, resource: str, unit: str) -> Json:
    """Return each bar's total as a label, placed beyond its error bars."""
    by_bar = bars.groupby("group", sort=False)
    totals = by_bar[resource].sum(min_count=1)
    texts = totals.map("{:.0f}%".format if unit == _PERCENT else format_three_digits)
    ends = by_bar[f"{resource}_high"].sum()
    return end_labels(totals.index, ends, texts.where(totals.notna(), MISSING_VALUE))


def _role_bars(bars: pd.DataFrame, resource: str, units: Mapping[str, str]) -> Iterator[Json]:
    protocol = bars["protocol"].iloc[0]
    for role, rows in bars.groupby("role", sort=False):
        hovers = [
            theme.hover(
                f"{cell(row, 'group')}, {role}",
                {_RESOURCES[key].name: measure_text(row, key, units[key]) for key in units},
            )
            for row in points_in(rows)
        ]
        colour = theme.with_opacity(protocol, _OPACITY_BY_ROLE[str(role)])
        yield measured_bars(rows, resource, hovers, is_horizontal=True).to_plotly_json() | {
            "name": f"{theme.label(protocol)} {role}",
            "marker": {"color": colour},
            "width": 0.7,
            "showlegend": False,
        }


def _legend(used: pd.DataFrame) -> Iterator[go.Scatter]:
    """Yield an entry per role. The bars' names identify the protocols."""
    if len(used) and varies(used["role"]):
        for role, opacity in _OPACITY_BY_ROLE.items():
            yield legend_entry(role, marker={"symbol": "square", "size": 12, "opacity": opacity})
