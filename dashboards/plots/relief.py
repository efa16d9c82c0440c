"""Plots the throughput that offloading the leader gains, and the latency that it costs."""

import math
from collections.abc import Iterable, Mapping, Sequence
from typing import Any

import numpy as np
import pandas as pd
import plotly.graph_objects as go

from dashboards.plots.bar_groups import grouped_bars, groups_layout, measure_axis
from dashboards.plots.curves import size_name, swept_settings
from dashboards.plots.hover import hover_text
from dashboards.plots.traces import CELLS_AXIS, heat_map
from dashboards.style import theme
from experiments.results import presentations
from experiments.results.estimate import format_ratio, is_ahead
from experiments.results.limits import RESOURCES, is_peak
from experiments.results.peaks import with_most_clients
from experiments.results.variants import has_groups

_SHIPPED = presentations.shipped()

UNRELIEVED = tuple(
    name for name in reversed(_SHIPPED) if any(name == each.baseline for each in _SHIPPED.values())
)
"""Protocols whose leader sends all requests to all other hosts, the latest first."""

_WAYS = {"relays": 0, "proxies": 1, "shared dissemination": 2, "rotating owners": 3}
"""The order of the values of `offloading`: by how much of the leader's work they move."""

GAIN, HELPS, OF_PEAK = "gain", "helps", "is_gain_over_peak"

_NETWORK = "egress_mbit_s"
_KEYS = [_NETWORK, "request_bytes", "replicas"]
_VARIED = {"clients", *_KEYS, "ingress_mbit_s", "case", "warmup_s", "duration_s", "tuned"}
_GAIN_MAX = 8
"""From here on, colours are as strong as possible."""
_ROW_PIXELS = 190
_LATENCY = "latency_ms_p50"
_HOSTS = "{} hosts".format


def has_relief(points: pd.DataFrame) -> bool:
    """Return whether protocols with and without offloading are compared, at high and low load."""
    varying = swept_settings(points) - {"protocol"}
    if not {"clients", "request_bytes", "replicas"} <= varying <= _VARIED or has_groups(points):
        return False
    return any(points["protocol"] == unrelieved(points)) and not gains(points).empty


def unrelieved(points: pd.DataFrame) -> str:
    """Return the protocol without offloading, or an empty text."""
    return next((each for each in UNRELIEVED if any(points["protocol"] == each)), "")


def gains(points: pd.DataFrame) -> pd.DataFrame:
    """Return the points with offloading and the most clients, in order.

    The column `GAIN` is their throughput divided by that of the protocol without, `HELPS` says
    whether they are clearly ahead of it, and `OF_PEAK` whether it was at its peak.
    """
    busy = with_most_clients(points).drop_duplicates(["protocol", *_KEYS]).sort_values(_KEYS)
    is_plain = busy["protocol"] == unrelieved(points)
    plain = busy[is_plain].set_index(_KEYS)
    relieved = busy[~is_plain]
    same = plain.reindex(pd.MultiIndex.from_frame(relieved[_KEYS]))
    pairs = zip(relieved.to_dict("records"), same.to_dict("records"), strict=True)
    columns = {
        HELPS: np.array([is_ahead(*each, "throughput_rps") for each in pairs], bool),
        GAIN: relieved["throughput_rps"] / same["throughput_rps"].to_numpy(),
        OF_PEAK: same["limited_by"].isin(RESOURCES).to_numpy(),
    }
    found: pd.DataFrame = relieved.assign(**columns).dropna(subset=GAIN)
    return found


def unloaded(points: pd.DataFrame) -> pd.DataFrame:
    """Return a point with the fewest clients for each protocol and number of hosts, in order.

    It is the one with the slowest network and the smallest requests.
    """
    idle = points[points["clients"] == points["clients"].min()].sort_values(_KEYS)
    found: pd.DataFrame = idle.drop_duplicates(["protocol", "replicas"]).sort_values("replicas")
    return found


def network_name(mbit_s: float) -> str:
    """Return the bandwidth of hosts, such as "10 Gbit/s"."""
    if not mbit_s:
        return "unlimited network"
    return f"{mbit_s / 1e3:g} Gbit/s" if mbit_s >= 1e3 else f"{mbit_s:g} Mbit/s"


def way(protocol: str) -> str:
    """Return how a protocol offloads its leader, as plain text."""
    return presentations.find(protocol).offloading or theme.protocol_name(protocol)


def in_order(protocols: Iterable[str]) -> list[str]:
    """Return different protocols by their `offloading`, their baseline and their rank."""
    names = {*protocols}
    known = [each for base in UNRELIEVED for each in _SHIPPED.values() if each.baseline == base]
    known.sort(key=lambda each: _WAYS.get(each.offloading, len(_WAYS)))
    first = [each.name for each in known if each.name in names]
    return [*first, *sorted(names - {*first})]


@theme.plot(
    "Throughput gain from offloading the leader",
    "Each cell divides the peak throughput with offloading by that of a leader that sends every "
    "request to all followers, on equal hosts. A bold number means that offloading helps. A "
    "number is a lower bound (\u2265) if the first peak was not reached, and is in parentheses if "
    "the second was not. The bars show the cost: the latency at low load.",
    caption="Throughput relative to {baseline} {high_load} (cells), and median latency with "
    "{low_load} (bars).",
    suits=has_relief,
)
def relief(points: pd.DataFrame) -> go.Figure:
    """Plot the gains as heat maps by protocol and network, and the latency without load."""
    found = gains(points)
    protocols, networks = in_order(found["protocol"]), sorted(found[_NETWORK].unique())
    bottom = len(protocols) + 1
    figure = theme.panels(
        relief.title,
        rows=bottom,
        cols=len(networks),
        specs=[
            *([{}] * len(networks) for _ in protocols),
            [{"colspan": len(networks)}, *[None] * (len(networks) - 1)],
        ],
        subplot_titles=[
            *(
                f"{theme.label(protocol)} ({way(protocol)}), {network_name(network)}"
                for protocol in protocols
                for network in networks
            ),
            "Latency at low load",
        ],
        horizontal_spacing=0.02,
        vertical_spacing=0.12,
    )
    for row, protocol in enumerate(protocols, 1):
        for column, network in enumerate(networks, 1):
            cells = found[(found["protocol"] == protocol) & (found[_NETWORK] == network)]
            figure.add_trace(_gain_map(protocol, cells), row, column)
        figure.update_yaxes(title_text=f"{size_name(found)}<br>(bytes)", row=row, col=1)
    figure.update_xaxes(CELLS_AXIS).update_yaxes(CELLS_AXIS)
    # Protocols that were not measured with some hosts have empty columns.
    hosts = [*map(_HOSTS, sorted(found["replicas"].unique()))]
    figure.update_xaxes(categoryarray=hosts, range=[-0.5, len(hosts) - 0.5])
    for column in range(2, len(networks) + 1):
        figure.update_yaxes(showticklabels=False, col=column)
    _add_latencies(figure, unloaded(points), [unrelieved(points), *protocols], bottom)
    top = figure.get_subplot(bottom, 1).yaxis.domain[1]
    height = _ROW_PIXELS * bottom + theme.TITLE_PIXELS
    return figure.update_layout(height=height, margin_t=48 + theme.TITLE_PIXELS, legend_y=top)


def _add_latencies(
    figure: go.Figure, idle: pd.DataFrame, protocols: Sequence[str], row: int
) -> None:
    """Add the bars of the protocols, in this order."""
    bars = idle.assign(group=idle["replicas"].map(_HOSTS))
    for protocol in protocols:
        own = bars[bars["protocol"] == protocol]
        figure.add_traces([*grouped_bars(own, _LATENCY)], rows=row, cols=1)
    layout = groups_layout(bars)
    figure.update_xaxes(layout.pop("xaxis"), row=row)
    axis = measure_axis(bars, _LATENCY, "Median (ms)", theme.PLAIN_TICKS)
    figure.update_yaxes({**axis, "type": "linear", "showgrid": True}, row=row)
    figure.update_layout(layout)


def _gain_map(protocol: str, cells: pd.DataFrame) -> go.Heatmap:
    name, rows = theme.label(protocol), cells.to_dict("records")
    labelled = cells.assign(
        text=[*map(_gain_text, rows)],
        hover=[hover_text(name, e, {"Gain from offloading": format_ratio(e[GAIN])}) for e in rows],
        shade=np.log2(cells[GAIN]),
    )
    most = math.log2(_GAIN_MAX)
    return heat_map(protocol, labelled, "replicas", "request_bytes", zmax=most, showscale=False)


def _gain_text(cell: Mapping[Any, Any]) -> str:
    text = f"{format_ratio(cell[GAIN])}\N{MULTIPLICATION SIGN}"
    if not cell[OF_PEAK]:
        return f"({text})"
    if not is_peak(cell):
        text = f"\N{GREATER-THAN OR EQUAL TO}{text}"
    return f"<b>{text}</b>" if cell[HELPS] else text
