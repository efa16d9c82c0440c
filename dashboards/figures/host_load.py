"""Plots how busy the hosts were in the runs of a `ProtocolPair`.

The leader, each slow host and the other hosts show their busiest resource: the CPU, the uplink or
the downlink. The numbers come from the table of counters.
"""

import math
from collections.abc import Collection, Hashable, Mapping
from pathlib import Path
from typing import Any, NamedTuple

import numpy as np
import pandas as pd
import plotly.graph_objects as go

from dashboards.figures.compared_pair import ProtocolPair
from dashboards.figures.drawing.grid import with_printed_values
from dashboards.figures.drawing.layout import place_settings
from dashboards.figures.style import theme
from experiments.analysis import (
    RESOURCE_OF_USAGE,
    Estimate,
    SweepContext,
    follow_leader,
    lead_shares,
    letters,
    limits_of,
    matching,
    measured_window,
    medians,
    repeats_protocol,
    slow_resources,
    usage_by_host,
    utilization_by_host,
)
from experiments.schema import Point, Run, as_point, as_run, cell, is_valid, runs_in, with_variants
from experiments.storage import measurements_of
from experiments.text import format_ends, setting_phrase

_HEIGHT_PIXELS = 330

_ROLE = "protocol", "leads", "slow_host"
"""Hosts that agree in these columns share a bar."""


_ROOM_FOR_NUMBERS = 1.35


_ROOM_FOR_RESOURCES = 1.6
"""The length of the axis relative to the longest bar. Labels that name a resource need more."""


_WITHOUT_SCALE = {"showticklabels": False, "showgrid": False, "showline": False, "ticks": ""}


class HostLoad(NamedTuple):
    """How much each host used of its busiest resource, in the compared runs."""

    resource: str
    """The names of the busiest resources, joined by "or"."""
    unit: str
    """Empty if `used` is a share of the capacity, in percent."""
    hosts: pd.DataFrame
    """The median of `used` over the runs, by `protocol`, `resource`, `leads` and `slow_host`.

    `slow_host` is a number, or -1. So the ordinary followers share one row, which has their mean.
    """


def compared_runs(runs: pd.DataFrame, comparison: ProtocolPair) -> pd.DataFrame:
    """Return the valid runs of the two compared points."""
    valid = with_variants(runs[is_valid(runs)])
    points = comparison.slower, comparison.faster
    return pd.concat(matching(valid, pd.DataFrame([point])) for point in points)


def read_load(folder: Path, runs: pd.DataFrame, comparison: ProtocolPair) -> HostLoad:
    """Return the `host_load` of the compared runs of a result folder. Raises ResultsError."""
    compared = compared_runs(runs, comparison)
    return host_load(compared, measurements_of("counters", folder, compared))


def host_load(runs: pd.DataFrame, counters: pd.DataFrame) -> HostLoad:
    """Return how much the leader and the other hosts of each protocol used of their resources.

    Each shows the resource with its highest utilisation. Without limits, that is the CPU or, if
    none was counted, the busier link. `runs` are `compared_runs`, and `counters` are theirs.
    """
    capacities = limits_of(as_run(runs.iloc[0]))  # What a host has of each limited resource.
    tables = [_usage_of(run, counters, is_relative=bool(capacities)) for run in runs_in(runs)]
    hosts = pd.concat(tables, ignore_index=True)
    # A row for each host of each run, and a column for each resource.
    if capacities:
        usage, unit = 100 * hosts[list(capacities)], ""
    elif hosts["cpu_cores"].notna().any():
        usage, unit = hosts[["cpu_cores"]], "cores"
    else:
        usage, unit = hosts[["network_mbit_s_out", "network_mbit_s_in"]], "Mbit/s"
    mean_by_role = usage.groupby([hosts[key] for key in _ROLE]).transform("mean")
    bottleneck_of_host = mean_by_role.fillna(0.0).idxmax(axis=1)
    # From each row, take the column of the busiest resource of its role.
    column_numbers = usage.columns.get_indexer(pd.Index(bottleneck_of_host))
    used = usage.to_numpy()[np.arange(len(hosts)), column_numbers]
    hosts = hosts.assign(
        # Modelled usage includes work that has only begun, so it can slightly exceed the capacity.
        used=used.clip(max=100.0 if capacities else math.inf),
        resource=[RESOURCE_OF_USAGE[str(column)].name.value for column in bottleneck_of_host],
    )
    keys = [*_ROLE, "resource"]
    means_by_run = hosts.groupby([*keys, "run_id"])["used"].mean().reset_index()
    table = medians(means_by_run, keys, ["used"])
    table = table.sort_values(list(_ROLE), ascending=[True, False, True])
    names = " or ".join(table["resource"].unique())
    return HostLoad(names, unit, table)


def _usage_of(run: Run, counters: pd.DataFrame, *, is_relative: bool) -> pd.DataFrame:
    """Return the usage per role. A slow host shows its own, and `leads` only as the sole leader."""
    samples, window = counters[counters["run_id"] == run["run_id"]], measured_window(run)
    if is_relative:
        by_host = utilization_by_host(run, samples)
    else:
        by_host = usage_by_host(samples, *window).set_index("host")
    is_slow = by_host.index.isin([resource.host for resource in slow_resources(run, samples)])
    slow = by_host.assign(slow_host=by_host.index, leads=lead_shares(samples, *window) == 1)
    by_role = follow_leader(by_host, samples, *window).assign(slow_host=-1)
    rows = [by_role[~is_slow | (by_role["leads"] & ~slow["leads"])], slow[is_slow]]
    return pd.concat(rows).assign(run_id=run["run_id"], protocol=run["protocol"])


@theme.plot(
    "Busiest resource per host",
    "Each bar shows the most heavily used resource of the leader or of the other hosts.",
)
def host_usage(load: HostLoad, settings: str = "") -> go.Figure:
    """Plot the usage of the leader's host and of the others in the compared runs.

    `settings` is printed, and says which runs of the sweep these are: see `compared_settings`.
    """
    hosts = load.hosts
    rows = hosts.to_dict("records")
    with_several = {*hosts.loc[hosts["leads"] | hosts["protocol"].duplicated(), "protocol"]}
    names = [_bar_name(row, with_several) for row in rows]
    if load.unit:
        unit = load.unit
        texts = [theme.measured_in_lines(as_point(row), "used", unit) for row in rows]
        longest_bar = max(0.0, hosts["used"].max())
    else:
        unit = "% of capacity"
        texts = [_bar_label(row) for row in rows]
        longest_bar = max(100.0, hosts["used"].max())
    room = _ROOM_FOR_NUMBERS
    if hosts["resource"].nunique() > 1:
        texts = [f"{text} of {row['resource']}" for text, row in zip(texts, rows, strict=True)]
        room = _ROOM_FOR_RESOURCES
    title = f"{load.resource[:1].upper()}{load.resource[1:]} ({unit})"
    figure = theme.figure(
        host_usage.title,
        height=_HEIGHT_PIXELS,
        showlegend=False,
        margin={"l": 10, "r": 10, "b": 48},
        xaxis={"title": {"text": title}, "range": [0, room * longest_bar], **_WITHOUT_SCALE},
        yaxis={**theme.categories(pd.Series(names)), "autorange": "reversed", "ticksuffix": "  "},
    )
    return (
        with_printed_values(figure, settings)
        .update_yaxes(showline=False)
        .add_bar(
            x=hosts["used"],
            y=names,
            orientation="h",
            text=texts,
            textposition="outside",
            constraintext="none",
            cliponaxis=False,
            marker={"color": [theme.colour(protocol) for protocol in hosts["protocol"]]},
            hoverinfo="skip",
        )
    )


def compared_settings(comparison: ProtocolPair, points: pd.DataFrame, context: SweepContext) -> str:
    """Return the values that the two compared points have of each setting that varies."""
    layout = place_settings(points, context, x="", directions=[])
    pair = comparison.slower, comparison.faster
    phrases = []
    for key in (*layout.in_legend, *(each.setting for each in layout.printed)):
        texts = [setting_phrase(key, cell(p, key), [p["service"]]) for p in pair]
        if texts[0] == texts[1]:
            phrases.append(texts[0])
        else:
            phrases += map(_of_protocol, pair, texts, strict=True)
    return "; ".join(filter(None, [*phrases, layout.tuning]))


def _of_protocol(point: Point, setting: str) -> str:
    """Describe a setting together with its point's protocol, or return "" if it adds nothing."""
    name = theme.short_name(point["protocol"])
    if repeats_protocol(setting, point["protocol"]):
        return ""
    return setting if letters(name) in letters(setting) else f"{name} with {setting}"


def _bar_label(row: Mapping[Any, Any]) -> str:
    """Return how much of a host is used, in whole percent, with its interval over repeats."""
    used = Estimate.stored(as_point(row), "used")
    ends = format_ends(used.low, used.high, "{:.0f}".format, "\N{EN DASH}")
    return f"{used.value:.0f}%<br>({ends})" if ends else f"{used.value:.0f}%"


def _bar_name(row: Mapping[Hashable, Any], with_several: Collection[str]) -> str:
    """Name the protocol and the hosts of a bar. `with_several` are protocols with other bars."""
    protocol = theme.label(str(row["protocol"]))
    if (host := row.get("slow_host", -1)) >= 0:
        return f"{protocol}, <b>slow host {host:.0f}{' (leader)' if row['leads'] else ''}</b>"
    if row["leads"]:
        return f"{protocol}, <b>leader</b>"
    if row["protocol"] in with_several:
        return f"{protocol}, other hosts"
    return f"{protocol}, all hosts"
