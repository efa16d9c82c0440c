"""Plots each host's CPU load and network traffic, as utilization or as cost per request.

A few hosts get a bar each, which stacks its *roles*: its replica, in some protocols its
coordinator, and any clients that share its link.

More hosts become dots in one row per point, so the figure does not grow with them.
"""

from collections.abc import Iterator, Mapping, Sequence
from typing import NamedTuple

import pandas as pd
import plotly.graph_objects as go

from dashboards.figures.drawing.bar_groups import measured_bars
from dashboards.figures.drawing.curves import Curve, varies
from dashboards.figures.drawing.dot_rows import DIAMOND, DOT, dot_row
from dashboards.figures.drawing.grid import Json, Subplot, draw_grid, height_for_bars
from dashboards.figures.drawing.guides import legend_entry
from dashboards.figures.drawing.highest_load import (
    has_points,
    load_notes,
    place_at_highest_load,
    place_at_own_rates,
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
    CLIENTS,
    CoreKind,
    actor_usage_by_run,
    capacities_by_host,
    cores_by_kind,
    has_own_resources,
    lead_shares_by_run,
    limits_of,
    medians,
    nearest_runs,
)
from experiments.errors import InputError
from experiments.schema import THROUGHPUT, Point, cell, points_in, runs_in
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
_QUOTAS = {CoreKind.QUOTA: "cgroup", CoreKind.SOFT_QUOTA: "soft"}
_OPACITY_BY_ROLE = {"replica": 1.0, "coordinator": 0.6, CLIENTS: 0.3}

_BARS_MAX = 10
"""A figure with more hosts, in all its points together, draws them as dots."""

_DOTS_MEANING = "Each dot is a host, and the numbers give the lowest and the highest load."
_CLEAR_OF_DOT = 2 * "\N{NO-BREAK SPACE}"
_ROOM_FOR_RANGES = 1.1
"""A range needs a longer axis than one number does."""


@theme.plot(
    "Load per host",
    "The load is balanced if all hosts have similar values. Utilization is relative to the host's "
    "capacity, or absolute if the resource has no limit. The cost per request is the host's load "
    "divided by the cluster's throughput. A real host's traffic includes headers and "
    "acknowledgements, which are split between its roles in proportion to their bytes.",
    caption="Load per host. {unmodelled_cpu}",
    applies_to=has_points,
)
def usage_of_hosts(
    runs: pd.DataFrame, counters: pd.DataFrame, view: View = AUTOMATIC, scale: str = UTILIZATION
) -> go.Figure:
    """Plot each host at the highest load, or in the run nearest to a chosen operating point.

    `scale` is "utilization", "per_request" or "absolute".
    """
    if scale not in _SCALES:
        raise InputError(f"scale {scale!r}: {one_of(scale, _SCALES)}")
    if (nearest := nearest_runs(runs)) is None:
        layout = place_at_highest_load(runs, view)
    else:
        layout = place_at_own_rates(nearest, view)
    runs = runs[runs["run_id"].isin(layout.points["run_id"])]
    counters = counters[counters["run_id"].isin(runs["run_id"])]
    used = _usage_by_role(runs, counters, scale)
    resources = [key for key in _RESOURCES if used[key].notna().any()] or list(_RESOURCES)
    units = {key: _unit(runs, key, scale) for key in resources}
    if scale == PER_REQUEST:
        used = _per_request(used, runs)
    else:
        used = _in_percent(used, runs, counters, [key for key in units if units[key] == _PERCENT])
    hosts = sum(each.records[0]["replicas"] for panel in layout.panels for each in panel.curves)
    has_dots = hosts > _BARS_MAX
    draw_panel = _dot_panels if has_dots else _bar_panels
    subplots = [subplot for panel in layout.panels for subplot in draw_panel(panel, used, units)]
    for unit in set(units.values()):
        share_length_axis([each for each in subplots if unit in each.x["title"]["text"]])
    figure = draw_grid(
        usage_of_hosts.title,
        layout,
        subplots,
        legend=_dot_legend(used) if has_dots else _bar_legend(used),
        notes=load_notes(layout),
        marks=[*([_DOTS_MEANING] if has_dots else []), *_quota_notes(runs, units)],
        panel_height=height_for_bars(subplots),
        barmode="stack",
    )
    return with_drawn_runs(figure, layout)


# --- Numbers ------------------------------------------------------------------------------------


def _usage_by_role(
    runs: pd.DataFrame, counters: pd.DataFrame, scale: str = UTILIZATION
) -> pd.DataFrame:
    """Return the usage per run, host and role. `lead_share` describes the host, not the role."""
    # Clients load a link that they share, but are no part of a request's cost.
    used = actor_usage_by_run(runs, counters, with_clients=scale != PER_REQUEST)
    used = used.sort_values("role", key=lambda roles: roles != "replica", kind="stable")
    return used.merge(lead_shares_by_run(runs, counters), on=["run_id", "host"])


def _unit(runs: pd.DataFrame, resource: str, scale: str) -> str:
    if scale == PER_REQUEST:
        return _RESOURCES[resource].cost_unit
    is_modelled = all(resource in limits_of(run) for run in runs_in(runs))
    return _PERCENT if is_modelled and scale == UTILIZATION else _RESOURCES[resource].rate_unit


def _quota_notes(runs: pd.DataFrame, units: Mapping[str, str]) -> list[str]:
    """Return a sentence that says which kind of quota the CPU's capacity is, if any."""
    kinds = [_QUOTAS[kind] for kind in cores_by_kind(runs) if kind in _QUOTAS]
    if not kinds or units.get("cpu_cores") != _PERCENT:
        return []
    return [f"The CPU's capacity is the host's {' or '.join(kinds)} quota."]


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
    real_ids = [run["run_id"] for run in runs_in(runs) if has_own_resources(run)]
    totals[used["run_id"].isin(real_ids)] = 0.0  # A real excess is an error, and must show.
    shares = {key: 100 * used[key] / capacities[key].clip(lower=totals[key]) for key in resources}
    return used.assign(**shares)


def _usage_of(curve: Curve, used: pd.DataFrame, parts: Sequence[str] = ()) -> pd.DataFrame:
    """Return a point's `medians` per host and `parts`, indexed by its first run.

    `group` names the host, and `leads` says whether it has led.
    """
    rows = used[used["run_id"].isin(curve.rows["run_id"])].sort_values("host", kind="stable")
    shares = rows.groupby("host")["lead_share"].transform("median")  # Over repeats, like the usage.
    leads = shares > 0
    names = f"{curve.name}: host " + rows["host"].astype(str)
    names = names.mask(leads, "<b>" + names + shares.map(_leader_note) + "</b>")
    keys = ["group", "leads", *parts]
    by_run = rows.assign(group=names, leads=leads).groupby([*keys, "run_id"], sort=False)
    hosts = medians(by_run[list(_RESOURCES)].sum(min_count=1).reset_index(), keys, _RESOURCES)
    return hosts.assign(protocol=curve.protocol).set_axis(curve.rows.index[:1].repeat(len(hosts)))


def _leader_note(share: float) -> str:
    if share == 1:
        return " (leader)"
    return f" (led {min(max(share, 0.01), 0.99):.0%} of the time)"


# --- Drawing ------------------------------------------------------------------------------------


def _measured_curves(panel: Panel, used: pd.DataFrame) -> list[Curve]:
    return [each for each in panel.curves if each.rows["run_id"].isin(used["run_id"]).any()]


def _subplot(
    panel: Panel,
    resource: str,
    units: Mapping[str, str],
    traces: Sequence[Json],
    y: Json,
    *,
    room: float = 1,
) -> Subplot:
    """Return a resource's subplot. Its axis has `room` times the usual length."""
    unit = units[resource]
    title = f"{_RESOURCES[resource].name} ({unit})"
    ends = (end for each in traces if each.get("mode") == "text" for end in each["x"])
    longest = max(ends, default=0)
    if unit == _PERCENT:
        x = length_axis(title, room * max(longest, 100)) | {"tickvals": [0, 25, 50, 75, 100]}
    else:
        x = length_axis(title, room * longest)
    column = len(units) * panel.column + list(units).index(resource)
    return Subplot(panel.row, column, panel.labels, traces, x, y, "", f"{panel.row} {panel.column}")


def _number(value: float, unit: str) -> str:
    return f"{value:.0f}%" if unit == _PERCENT else format_three_digits(value)


def _hover(title: str, row: Point, units: Mapping[str, str]) -> str:
    facts = {_RESOURCES[key].name: measure_text(row, key, units[key]) for key in units}
    return theme.hover(title, facts)


# --- Dots ---------------------------------------------------------------------------------------


def _dot_panels(panel: Panel, used: pd.DataFrame, units: Mapping[str, str]) -> Iterator[Subplot]:
    curves = _measured_curves(panel, used)
    # Leaders come last, so that the other hosts do not cover them.
    tables = [_usage_of(each, used).sort_values("leads", kind="stable") for each in curves]
    hovers = [[_hover(cell(row, "group"), row, units) for row in points_in(t)] for t in tables]
    y = name_axis(each.name for each in curves)
    for resource, unit in units.items():
        traces = []
        for curve, hosts, texts in zip(curves, tables, hovers, strict=True):
            traces.append(dot_row(curve, hosts, resource, texts, hosts["leads"].tolist()))
            traces.append(_range(curve.name, hosts[resource].dropna(), unit))
        subplot = _subplot(panel, resource, units, traces, y, room=_ROOM_FOR_RANGES)
        yield subplot._replace(x=subplot.x | {"showgrid": True})


def _range(name: str, loads: "pd.Series[float]", unit: str) -> Json:
    """Return the lowest and the highest of the loads as a label, placed beyond their dots."""
    if loads.empty:
        return end_labels([name], [0.0], [MISSING_VALUE])
    ends = dict.fromkeys(_number(each, unit) for each in (loads.min(), loads.max()))
    text = "\N{EN DASH}".join(ends).replace("%\N{EN DASH}", "\N{EN DASH}")
    return end_labels([name], [loads.max()], [_CLEAR_OF_DOT + text])


def _dot_legend(used: pd.DataFrame) -> Iterator[go.Scatter]:
    if has_leaders := (used["lead_share"] > 0).any():
        yield legend_entry("leader's host", marker=DIAMOND)
    yield legend_entry("other host" if has_leaders else "host", marker=DOT)


# --- Bars ---------------------------------------------------------------------------------------


def _bar_panels(panel: Panel, used: pd.DataFrame, units: Mapping[str, str]) -> Iterator[Subplot]:
    tables = [_usage_of(each, used, ["role"]) for each in _measured_curves(panel, used)]
    y = name_axis(name for bars in tables for name in bars["group"])
    for resource, unit in units.items():
        traces = [trace for bars in tables for trace in _role_bars(bars, resource, units)]
        labels = [_totals(bars, resource, unit) for bars in tables]
        yield _subplot(panel, resource, units, traces + labels, y)


def _totals(bars: pd.DataFrame, resource: str, unit: str) -> Json:
    """Return each bar's total as a label, placed beyond its error bars."""
    by_bar = bars.groupby("group", sort=False)
    totals = by_bar[resource].sum(min_count=1)
    texts = totals.map(lambda total: _number(total, unit))
    ends = by_bar[f"{resource}_high"].sum()
    return end_labels(totals.index, ends, texts.where(totals.notna(), MISSING_VALUE))


def _role_bars(bars: pd.DataFrame, resource: str, units: Mapping[str, str]) -> Iterator[Json]:
    protocol = bars["protocol"].iloc[0]
    for role, rows in bars.groupby("role", sort=False):
        hovers = [_hover(f"{cell(row, 'group')}, {role}", row, units) for row in points_in(rows)]
        colour = theme.with_opacity(protocol, _OPACITY_BY_ROLE[str(role)])
        yield measured_bars(rows, resource, hovers, is_horizontal=True).to_plotly_json() | {
            "name": f"{theme.label(protocol)} {role}",
            "marker": {"color": colour},
            "width": 0.7,
            "showlegend": False,
        }


def _bar_legend(used: pd.DataFrame) -> Iterator[go.Scatter]:
    """Yield an entry per role. The bars' names identify the protocols."""
    if len(used) and varies(used["role"]):
        for role, opacity in _OPACITY_BY_ROLE.items():
            if (used["role"] == role).any():
                marker = {"symbol": "square", "size": 12, "opacity": opacity}
                yield legend_entry(role, marker=marker)
