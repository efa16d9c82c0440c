"""Plots each host's CPU load and network traffic, as utilization or as cost per request.

A few hosts get a bar each, which stacks its *roles*: its replica, in some protocols its
coordinator, and any clients that share its link.

More hosts become dots in one row per point, so the figure does not grow with them.
"""

from collections.abc import Iterator, Mapping, Sequence
from functools import partial
from typing import NamedTuple

import numpy as np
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
    NO_SUITE,
    CoreKind,
    StoredTable,
    SweepContext,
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


class _Usage(NamedTuple):
    curve: Curve
    hosts: pd.DataFrame
    """The medians, indexed by the point's first run. `group` names a host, and `leads` marks it."""


_WITH_CLIENTS = "with_clients"
_CAPACITY = "_capacity"
"""The suffix of the column with a host's capacity of a resource."""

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
    runs: pd.DataFrame,
    counters: pd.DataFrame | StoredTable,
    view: View = AUTOMATIC,
    scale: str = UTILIZATION,
    *,
    context: SweepContext = NO_SUITE,
) -> go.Figure:
    """Plot each host at the highest load, or in the run nearest to a chosen operating point.

    `scale` is "utilization", "per_request" or "absolute".
    """
    if scale not in _SCALES:
        raise InputError(f"scale {scale!r}: {one_of(scale, _SCALES)}")
    if (nearest := nearest_runs(runs)) is None:
        layout = place_at_highest_load(runs, context, view)
    else:
        layout = place_at_own_rates(nearest, context, view)
    runs = runs[runs["run_id"].isin(layout.points["run_id"])]
    used = StoredTable.of(counters).analysed(_usage_by_role, runs)
    # Clients load a link that they share, but are no part of a request's cost.
    used = used[used[_WITH_CLIENTS] == (scale != PER_REQUEST)]
    used = used.sort_values("role", key=lambda roles: roles != "replica", kind="stable")
    resources = [key for key in _RESOURCES if used[key].notna().any()] or list(_RESOURCES)
    units = {key: _unit(runs, key, scale) for key in resources}
    if scale == PER_REQUEST:
        used = _per_request(used, runs)
    else:
        used = _in_percent(used, runs, [key for key in units if units[key] == _PERCENT])
    hosts = sum(each.records[0]["replicas"] for panel in layout.panels for each in panel.curves)
    has_dots = hosts > _BARS_MAX
    draw_panel = _dot_panels if has_dots else _bar_panels
    by_panel = _usage_by_curve(layout.panels, used, [] if has_dots else ["role"])
    subplots = [
        subplot
        for panel, usages in zip(layout.panels, by_panel, strict=True)
        for subplot in draw_panel(panel, usages, units)
    ]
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


def _usage_by_role(runs: pd.DataFrame, counters: pd.DataFrame) -> pd.DataFrame:
    """Return the usage per run, host and role, once with and once without the clients' traffic.

    `lead_share` and each resource's `_CAPACITY` describe the host, not the role.
    """
    counters = counters.filter(regex=r"^[^.]+$")  # Most columns count one kind of message.
    shared = actor_usage_by_run(runs, counters, with_clients=True)
    has_clients = CLIENTS in shared["role"].tolist()
    own = actor_usage_by_run(runs, counters, with_clients=False) if has_clients else shared
    used = pd.concat([shared.assign(**{_WITH_CLIENTS: True}), own.assign(**{_WITH_CLIENTS: False})])
    host = ["run_id", "host"]
    used = used.merge(lead_shares_by_run(runs, counters), on=host)
    by_run = {
        run["run_id"]: capacities_by_host(run, counters[counters["run_id"] == run["run_id"]])
        for run in runs_in(runs)
        if limits_of(run)
    }
    return used.join(pd.concat(by_run).add_suffix(_CAPACITY), on=host) if by_run else used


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


def _in_percent(used: pd.DataFrame, runs: pd.DataFrame, resources: Sequence[str]) -> pd.DataFrame:
    """Return the usage with `resources` relative to each host's own capacity."""
    if not resources:
        return used
    # Modelled usage includes work that has only begun, so it can slightly exceed the capacity.
    totals = used.groupby(["run_id", "host"])[list(resources)].transform("sum")
    real_ids = [run["run_id"] for run in runs_in(runs) if has_own_resources(run)]
    totals[used["run_id"].isin(real_ids)] = 0.0  # A real excess is an error, and must show.
    capacities = {key: used[key + _CAPACITY].clip(lower=totals[key]) for key in resources}
    return used.assign(**{key: 100 * used[key] / capacities[key] for key in resources})


def _usage_by_curve(
    panels: Sequence[Panel], used: pd.DataFrame, parts: Sequence[str]
) -> list[list[_Usage]]:
    """Return for each panel the usage of its measured points, as `medians` per host and `parts`."""
    measured_ids = set(used["run_id"])
    curves = [
        (position, curve)
        for position, panel in enumerate(panels)
        for curve in panel.curves
        if not measured_ids.isdisjoint(curve.rows["run_id"])
    ]
    by_panel: list[list[_Usage]] = [[] for _ in panels]
    if not curves:
        return by_panel
    numbers = {each: n for n, (_, curve) in enumerate(curves) for each in curve.rows["run_id"]}
    rows = used.assign(curve=used["run_id"].map(numbers)).sort_values("host", kind="stable")
    # The lead share is a median over repeats, like the usage.
    rows["lead_share"] = rows.groupby(["curve", "host"])["lead_share"].transform("median")
    keys = ["curve", "host", "lead_share", *parts]
    by_run = rows.groupby([*keys, "run_id"], sort=False)[list(_RESOURCES)].sum(min_count=1)
    hosts = medians(by_run.reset_index(), keys, _RESOURCES)
    for number, (position, curve) in enumerate(curves):
        own = hosts[hosts["curve"] == number]
        names = list(map(partial(_host_name, curve), own["host"], own["lead_share"], strict=True))
        own = own.assign(group=names, leads=own["lead_share"] > 0)
        by_panel[position].append(_Usage(curve, own.set_axis(curve.rows.index[[0] * len(own)])))
    return by_panel


def _host_name(curve: Curve, host: int, lead_share: float) -> str:
    name = f"{curve.name}: host {host}"
    return f"<b>{name}{_leader_note(lead_share)}</b>" if lead_share > 0 else name


def _leader_note(share: float) -> str:
    if share == 1:
        return " (leader)"
    return f" (led {min(max(share, 0.01), 0.99):.0%} of the time)"


# --- Drawing ------------------------------------------------------------------------------------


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


def _dot_panels(
    panel: Panel, usages: Sequence[_Usage], units: Mapping[str, str]
) -> Iterator[Subplot]:
    curves = [each.curve for each in usages]
    # Leaders come last, so that the other hosts do not cover them.
    tables = [each.hosts.sort_values("leads", kind="stable") for each in usages]
    hovers = [[_hover(cell(row, "group"), row, units) for row in points_in(t)] for t in tables]
    y = name_axis(each.name for each in curves)
    for resource, unit in units.items():
        traces = []
        for curve, hosts, texts in zip(curves, tables, hovers, strict=True):
            traces.append(dot_row(curve, hosts, resource, texts, hosts["leads"].tolist()))
            traces.append(_range(curve.name, hosts[resource].dropna(), unit))
        subplot = _subplot(panel, resource, units, traces, y, room=_ROOM_FOR_RANGES)
        yield subplot._replace(x=subplot.x | {"showgrid": True})


def _range(name: str, loads: pd.Series[float], unit: str) -> Json:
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


def _bar_panels(
    panel: Panel, usages: Sequence[_Usage], units: Mapping[str, str]
) -> Iterator[Subplot]:
    y = name_axis(name for each in usages for name in each.hosts["group"])
    bars = [by_resource for each in usages for by_resource in _role_bars(each, units)]
    for resource, unit in units.items():
        labels = [_totals(each.hosts, resource, unit) for each in usages]
        yield _subplot(panel, resource, units, [each[resource] for each in bars] + labels, y)


def _totals(bars: pd.DataFrame, resource: str, unit: str) -> Json:
    """Return each bar's total as a label, placed beyond its error bars."""
    codes, names = pd.factorize(bars["group"].to_numpy())
    values, highs = bars[resource].to_numpy(), bars[f"{resource}_high"].to_numpy()
    totals, ends = (np.bincount(codes, np.nan_to_num(each)) for each in (values, highs))
    are_known = np.bincount(codes, ~np.isnan(values)) > 0
    texts = (
        _number(total, unit) if is_known else MISSING_VALUE
        for total, is_known in zip(totals, are_known, strict=True)
    )
    return end_labels(names, ends.tolist(), texts)


def _role_bars(usage: _Usage, units: Mapping[str, str]) -> Iterator[dict[str, Json]]:
    """Yield for each role its trace of each resource."""
    protocol = usage.curve.protocol
    for role, rows in usage.hosts.groupby("role", sort=False):
        hovers = [_hover(f"{cell(row, 'group')}, {role}", row, units) for row in points_in(rows)]
        look = {
            "name": f"{theme.label(protocol)} {role}",
            "marker": {"color": theme.with_opacity(protocol, _OPACITY_BY_ROLE[str(role)])},
            "width": 0.7,
            "showlegend": False,
        }
        yield {
            key: measured_bars(rows, key, hovers, is_horizontal=True).to_plotly_json() | look
            for key in units
        }


def _bar_legend(used: pd.DataFrame) -> Iterator[go.Scatter]:
    """Yield an entry per role. The bars' names identify the protocols."""
    if len(used) and varies(used["role"]):
        for role, opacity in _OPACITY_BY_ROLE.items():
            if (used["role"] == role).any():
                marker = {"symbol": "square", "size": 12, "opacity": opacity}
                yield legend_entry(role, marker=marker)
