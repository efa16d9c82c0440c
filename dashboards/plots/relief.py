"""Plots the throughput that offloading the leader gains, and the latency that it costs."""

import math
from collections.abc import Iterable, Sequence

import numpy as np
import pandas as pd
import plotly.graph_objects as go

from dashboards.plots.bar_groups import grouped_bars, groups_layout, measure_axis
from dashboards.plots.curves import size_name, swept_settings
from dashboards.plots.hover import hover_text
from dashboards.plots.traces import CELLS_AXIS, heat_map
from dashboards.style import theme
from experiments.results import presentations
from experiments.results.estimate import format_ratio, marked
from experiments.results.gains import Gain, gain_over
from experiments.results.peaks import with_most_clients
from experiments.results.rows import Point, points_in
from experiments.results.variants import has_groups

_SHIPPED = presentations.shipped()

UNRELIEVED = tuple(
    name for name in reversed(_SHIPPED) if any(name == each.baseline for each in _SHIPPED.values())
)
"""Protocols whose leader sends all requests to all other hosts, the latest first."""

_WAYS = {"relays": 0, "proxies": 1, "shared dissemination": 2, "rotating owners": 3}
"""The order of the values of `offloading`: by how much of the leader's work they move."""

GAIN = "gain"
"""The column that `gains` adds. Its cells are values of the class `Gain`."""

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

    The column `GAIN` compares each with the protocol without offloading, on the same hosts.
    """
    busy = with_most_clients(points).drop_duplicates(["protocol", *_KEYS]).sort_values(_KEYS)
    busy = busy.dropna(subset="throughput_rps")
    is_plain = busy["protocol"] == unrelieved(points)
    baselines = {_cell_of(point): point for point in points_in(busy[is_plain])}
    relieved = busy[~is_plain]
    by_row = {}
    for name, point in zip(relieved.index, points_in(relieved), strict=True):
        baseline = baselines.get(_cell_of(point))
        if baseline and baseline["throughput_rps"] > 0:
            by_row[name] = gain_over(point, baseline)
    # The names of the rows stay, because a click on a mark opens its point by them.
    found: pd.DataFrame = relieved.loc[list(by_row)].assign(
        **{GAIN: pd.Series(by_row, dtype=object)}
    )
    return found


def _cell_of(point: Point) -> tuple[float, int, int]:
    """Return the settings that a point shares with its baseline."""
    return point["egress_mbit_s"], point["request_bytes"], point["replicas"]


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
    """Return each of the protocols once, by how much of the leader's work it offloads.

    Protocols that offload alike are in the order of their baselines. Users' own come last.
    """
    names = set(protocols)
    shipped = [
        presentation
        for baseline in UNRELIEVED
        for presentation in _SHIPPED.values()
        if presentation.baseline == baseline and presentation.name in names
    ]
    shipped.sort(key=lambda presentation: _WAYS.get(presentation.offloading, len(_WAYS)))
    first = [presentation.name for presentation in shipped]
    return first + sorted(names.difference(first))


@theme.plot(
    "Throughput gain from offloading the leader",
    "Each cell divides the peak throughput with offloading by that of a leader that sends every "
    "request to all followers, on equal hosts. A bold number means that offloading helps. A "
    "number is a lower bound (\u2265) if the first peak was not reached, an upper bound (\u2264) "
    "if the second was not, and in parentheses if neither was. The bars show the cost: the latency "
    "at low load.",
    caption="Throughput relative to {baseline} {high_load} (cells), and median latency with "
    "{low_load} (bars).",
    suits=has_relief,
)
def relief(points: pd.DataFrame) -> go.Figure:
    """Plot the gains as heat maps by protocol and network, and the latency without load."""
    found = gains(points)
    protocols = in_order(found["protocol"])
    networks = sorted(found[_NETWORK].unique())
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
    name = theme.label(protocol)
    hovers = [
        hover_text(name, point, {"Gain from offloading": _marked_ratio(gain)})
        for point, gain in zip(points_in(cells), cells[GAIN], strict=True)
    ]
    labelled = cells.assign(
        text=[_gain_text(gain) for gain in cells[GAIN]],
        hover=hovers,
        shade=np.log2([gain.times.value for gain in cells[GAIN]]),
    )
    most = math.log2(_GAIN_MAX)
    return heat_map(protocol, labelled, "replicas", "request_bytes", zmax=most, showscale=False)


def _marked_ratio(gain: Gain, unit: str = "") -> str:
    return marked(f"{format_ratio(gain.times.value)}{unit}", gain.bound)


def _gain_text(gain: Gain) -> str:
    """Return the text of a cell. It is bold if offloading is known to help."""
    text = _marked_ratio(gain, "\N{MULTIPLICATION SIGN}")
    return f"<b>{text}</b>" if gain.is_ahead and gain.is_over_a_peak else text
