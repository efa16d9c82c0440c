"""Plots the speedup from offloading the leader, and its latency cost.

Each speedup compares a protocol with the baseline, which has no offloading. Both have the same
network, request size and number of hosts.

The figure has a heat map of speedups per protocol and network, with latency bars below.
"""

import math
from collections import defaultdict
from collections.abc import Hashable, Iterable, Mapping, Sequence
from typing import Any

import numpy as np
import pandas as pd
import plotly.graph_objects as go

from dashboards.figures.drawing.bar_groups import grouped_bars, groups_layout, measure_axis
from dashboards.figures.drawing.curves import size_name, varies
from dashboards.figures.drawing.grid import with_printed_values
from dashboards.figures.drawing.hover import hover_text
from dashboards.figures.drawing.layout import Layout, View, place_settings
from dashboards.figures.drawing.traces import CELLS_AXIS, heat_map
from dashboards.figures.style import theme
from experiments.analysis import (
    KEYS,
    NO_SUITE,
    Ratio,
    SweepContext,
    Variation,
    Verdict,
    best_of,
    speedup,
)
from experiments.schema import (
    THROUGHPUT,
    Point,
    as_asked,
    cell,
    has_groups,
    has_peaks,
    points_in,
    with_most_clients,
)
from experiments.storage import built_in_protocols, find_presentation, protocol_name
from experiments.text import figure_text, format_ratio, with_bound

_BUILT_IN = built_in_protocols()
"""The descriptions of the built-in protocols, by name."""

_BASELINES = {protocol.baseline for protocol in _BUILT_IN.values()}

WITHOUT_OFFLOADING = tuple(name for name in reversed(_BUILT_IN) if name in _BASELINES)
"""The baselines in order of preference, which is the reverse of their order in `_BUILT_IN`.

The leader of a baseline sends all requests to all other hosts.
"""

_OFFLOADING_ORDER = {"relays": 0, "proxies": 1, "shared dissemination": 2, "rotating owners": 3}
"""The order of the values of `offloading`: by how much of the leader's work they move."""

SPEEDUP = "gain"
"""The column that `speedups` adds. Its cells are values of the class `Ratio`."""

_NETWORK = "egress_mbit_s"
_CELL_SETTINGS = [_NETWORK, "request_bytes", "replicas"]
"""The settings that select a cell in the heat maps of one protocol."""

_MAY_VARY = {
    "clients",
    *_CELL_SETTINGS,
    "ingress_mbit_s",
    "case",
    "warmup_s",
    "duration_s",
    "tuned",
}
"""If the user has varied any other setting, the figure does not apply."""

_SPEEDUP_MAX = 8
"""The speedup with the strongest colour. Higher speedups look the same."""
_ROW_PIXELS = 220
_ROW_GAP_SHARE = 0.4
_LATENCY = "latency_ms_p50"


def has_offloading(points: pd.DataFrame) -> bool:
    """Return whether protocols with and without offloading are compared, at high and low load."""
    varying = set(Variation(as_asked(points), KEYS).keys) - {"protocol"}
    must_vary = {"clients", "request_bytes", "replicas"}
    has_suitable_settings = must_vary <= varying <= _MAY_VARY
    if not has_suitable_settings or has_groups(points):  # Groups are shards, each with a leader.
        return False
    if points.duplicated(["protocol", *_CELL_SETTINGS, "clients", "peak_role"]).any():
        return False  # Cases differ in something that the figure has no place for.
    return has_speedups(points)


def _has_offloading_at_peaks(points: pd.DataFrame) -> bool:
    """Return whether protocols with and without offloading are compared, at peaks and low load."""
    # Without a search, a cell may show as exact what the headline calls a bound.
    return has_peaks(points) and has_offloading(points)


def has_speedups(points: pd.DataFrame) -> bool:
    """Return whether some protocol can be compared with one without offloading."""
    return any(points["protocol"] == baseline_protocol(points)) and not speedups(points).empty


def baseline_protocol(points: pd.DataFrame) -> str:
    """Return the first baseline that occurs among the points, or "" if none does."""
    return next((name for name in WITHOUT_OFFLOADING if any(points["protocol"] == name)), "")


def speedups(points: pd.DataFrame) -> pd.DataFrame:
    """Return the point with the highest throughput of each cell, sorted by `_CELL_SETTINGS`.

    The column `SPEEDUP` compares each with the protocol without offloading, on the same hosts.
    """
    at_peaks = with_most_clients(points) if has_peaks(points) else points
    ordered = at_peaks.dropna(subset=THROUGHPUT).sort_values([*_CELL_SETTINGS, "clients"])
    curves: defaultdict[tuple[Any, ...], dict[Hashable, Point]] = defaultdict(dict)
    for name, point in zip(ordered.index, points_in(ordered), strict=True):
        curves[point["protocol"], *(cell(point, key) for key in _CELL_SETTINGS)][name] = point
    baseline = baseline_protocol(points)
    speedup_by_row = {}
    for (protocol, *settings), curve in curves.items():
        baseline_curve = curves.get((baseline, *settings))
        if protocol != baseline and baseline_curve:
            name, peak = _peak(curve)
            _, baseline_peak = _peak(baseline_curve)
            if baseline_peak[THROUGHPUT] > 0:
                speedup_by_row[name] = speedup(peak, baseline_peak)
    # The index is kept, because a click on a cell finds its point by the label of its row.
    with_speedups: pd.DataFrame = points.loc[list(speedup_by_row)].assign(
        **{SPEEDUP: pd.Series(speedup_by_row, dtype=object)}
    )
    return with_speedups


def _peak(curve: Mapping[Hashable, Point]) -> tuple[Hashable, Point]:
    """Return the index and the point of the highest throughput."""
    best = best_of(list(curve.values()))
    return next(name for name, point in curve.items() if point is best), best


def low_load_layout(points: pd.DataFrame, context: SweepContext) -> Layout:
    """Return the layout of the bars of the latency, which have only one panel."""
    fewest_clients = points[points["clients"] == points["clients"].min()]
    first = fewest_clients.sort_values(_CELL_SETTINGS).iloc[0]
    where = {
        key: first[key] for key in ("clients", "request_bytes", _NETWORK) if varies(points[key])
    }
    # The load is stated even if a search has chosen it. Its other choices tell no bars apart.
    tuned = fewest_clients["tuned"].str.removeprefix("clients").str.lstrip()
    return place_settings(
        fewest_clients.assign(peak_role="", tuned=tuned),
        context,
        View(where=where),
        x="replicas",
        directions=[],
    )


def low_load_points(points: pd.DataFrame, context: SweepContext) -> pd.DataFrame:
    """Return the points of the bars: with the fewest clients, and the smallest other settings."""
    return low_load_layout(points, context).points


def network_name(mbit_s: float) -> str:
    """Return the bandwidth of hosts, such as "10 Gbit/s"."""
    if not mbit_s:
        return "unlimited network"
    return f"{mbit_s / 1e3:g} Gbit/s" if mbit_s >= 1e3 else f"{mbit_s:g} Mbit/s"


def way(protocol: str) -> str:
    """Return the way in which a protocol offloads its leader, such as "relays", as plain text."""
    return find_presentation(protocol).offloading or protocol_name(protocol)


def in_order(protocols: Iterable[str]) -> list[str]:
    """Return each of the protocols once, by how much of the leader's work it offloads.

    Protocols that offload alike follow the order of their baselines. User protocols come last.
    """
    names = set(protocols)
    built_in = [
        presentation
        for baseline in WITHOUT_OFFLOADING
        for presentation in _BUILT_IN.values()
        if presentation.baseline == baseline and presentation.name in names
    ]
    last_rank = len(_OFFLOADING_ORDER)
    built_in.sort(
        key=lambda presentation: _OFFLOADING_ORDER.get(presentation.offloading, last_rank)
    )
    built_in_names = [presentation.name for presentation in built_in]
    return built_in_names + sorted(names.difference(built_in_names))


@theme.plot(
    "Throughput gain from offloading the leader",
    "Each cell is the peak throughput with offloading, relative to a leader that sends every "
    "request to all followers on the same hosts. Bold means that offloading helps. A ratio is a "
    "lower bound (\N{GREATER-THAN OR EQUAL TO}) if the offloading design did not reach its peak, "
    "an upper bound (\N{LESS-THAN OR EQUAL TO}) if the plain leader did not, and in parentheses "
    "if neither did. Bars show the latency at low load.",
    caption="Highest throughput relative to {baseline} (cells), and median latency with "
    "{low_load} (bars).",
    applies_to=_has_offloading_at_peaks,
)
def relief(points: pd.DataFrame, *, context: SweepContext = NO_SUITE) -> go.Figure:
    """Plot the speedups as heat maps by protocol and network, and the latency without load."""
    all_speedups = speedups(points)
    protocols = in_order(all_speedups["protocol"])
    networks = sorted(all_speedups[_NETWORK].unique())
    latency_row = len(protocols) + 1
    idle = low_load_layout(points, context)
    idle_settings = "; ".join(each.text for each in idle.printed)
    figure = _empty_grid(relief.title, protocols, networks, idle_settings)
    for row, protocol in enumerate(protocols, 1):
        for column, network in enumerate(networks, 1):
            is_in_map = (all_speedups["protocol"] == protocol) & (all_speedups[_NETWORK] == network)
            figure.add_trace(_speedup_map(protocol, all_speedups[is_in_map]), row, column)
        figure.update_yaxes(title_text=f"{size_name(all_speedups)}<br>(bytes)", row=row, col=1)
    figure.update_xaxes(CELLS_AXIS).update_yaxes(CELLS_AXIS)
    # Protocols that were not measured with some hosts have empty columns.
    hosts = [*map(_format_hosts, sorted(all_speedups["replicas"].unique()))]
    figure.update_xaxes(categoryarray=hosts, range=[-0.5, len(hosts) - 0.5])
    for column in range(2, len(networks) + 1):
        figure.update_yaxes(showticklabels=False, col=column)
    _add_latencies(figure, idle.points, [baseline_protocol(points), *protocols], latency_row)
    latency_top = figure.get_subplot(latency_row, 1).yaxis.domain[1]
    height = _ROW_PIXELS * latency_row + theme.TITLE_PIXELS
    figure.update_layout(height=height, margin_t=48 + theme.TITLE_PIXELS, legend_y=latency_top)
    baseline = theme.short_name(baseline_protocol(points))
    return with_printed_values(figure, f"Cells: highest throughput relative to {baseline}.")


def _empty_grid(
    title: str, protocols: Sequence[str], networks: Sequence[float], idle_settings: str
) -> go.Figure:
    """Return a row of panels for each protocol, one for each network, above one wide panel."""
    heat_map_rows: list[list[dict[str, int]]] = [[{}] * len(networks) for _ in protocols]
    # Plotly expects None for the cells of the grid that a wide panel covers.
    covered_cells: list[None] = [None] * (len(networks) - 1)
    full_width_row: list[dict[str, int] | None] = [{"colspan": len(networks)}, *covered_cells]
    heat_map_titles = [
        f"{theme.label(protocol)} ({way(protocol)}), {network_name(network)}"
        for protocol in protocols
        for network in networks
    ]
    return theme.panels(
        title,
        rows=len(protocols) + 1,
        cols=len(networks),
        specs=[*heat_map_rows, full_width_row],
        subplot_titles=[*heat_map_titles, f"Latency with {figure_text(idle_settings)}"],
        horizontal_spacing=0.02,
        vertical_spacing=_ROW_GAP_SHARE / (len(protocols) + 1),
    ).update_annotations(font_size=13)


def _format_hosts(replicas: object) -> str:
    return f"{replicas} hosts"


def _add_latencies(
    figure: go.Figure, idle: pd.DataFrame, protocols: Sequence[str], row: int
) -> None:
    """Add the bars of the protocols, in this order."""
    bars = idle.assign(group=idle["replicas"].map(_format_hosts))
    for protocol in protocols:
        protocol_bars = bars[bars["protocol"] == protocol]
        figure.add_traces([*grouped_bars(protocol_bars, _LATENCY)], rows=row, cols=1)
    layout = groups_layout(bars)
    figure.update_xaxes(layout.pop("xaxis"), row=row)
    axis = measure_axis(bars, _LATENCY, "Median (ms)", theme.PLAIN_TICKS)
    figure.update_yaxes({**axis, "type": "linear", "showgrid": True}, row=row)
    figure.update_layout(layout)


def _speedup_map(protocol: str, cells: pd.DataFrame) -> go.Heatmap:
    """Return the heat map of one protocol and network. Its colours are on a logarithmic scale."""
    name = theme.label(protocol)
    hovers = [
        hover_text(name, point, {"Gain from offloading": _marked_ratio(ratio)})
        for point, ratio in zip(points_in(cells), cells[SPEEDUP], strict=True)
    ]
    labelled = cells.assign(
        text=[_speedup_text(ratio) for ratio in cells[SPEEDUP]],
        hover=hovers,
        shade=np.log2([ratio.times.value for ratio in cells[SPEEDUP]]),
    )
    shade_max = math.log2(_SPEEDUP_MAX)
    return heat_map(
        protocol, labelled, "replicas", "request_bytes", zmax=shade_max, showscale=False
    )


def _marked_ratio(ratio: Ratio, unit: str = "") -> str:
    """Format a speedup, with a sign such as \u2265 if it is only a bound."""
    return with_bound(f"{format_ratio(ratio.times.value)}{unit}", ratio.times.bound)


def _speedup_text(ratio: Ratio) -> str:
    """Return the text of a cell. It is bold if offloading is known to help."""
    text = _marked_ratio(ratio, "\N{MULTIPLICATION SIGN}")
    # A lead over a baseline that stayed below its peak would prove nothing.
    return f"<b>{text}</b>" if ratio.verdict is Verdict.BETTER else text
