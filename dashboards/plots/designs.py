"""Plots the ways to offload a leader side by side: their peaks, and the price of each.

A *design* is a protocol with its groups. A *panel* shows one measure of all designs under one
condition. The settings of a point say to which panel it belongs.
"""

import math
from typing import NamedTuple

import pandas as pd
import plotly.graph_objects as go

from dashboards.plots.builders import Axis, Place
from dashboards.plots.curves import (
    Curve,
    bar_labels,
    bar_number,
    hover_text,
    measured_bars,
    measured_line,
)
from dashboards.plots.latency import felt_after
from dashboards.plots.relief import in_order
from dashboards.style import theme
from dashboards.style.markup import figure_text, shorten
from experiments.analysis.fault_words import name_faults
from experiments.results import presentations
from experiments.results.limits import Row, is_peak
from experiments.results.measures import MEAN_LATENCY, THROUGHPUT, WAIT
from experiments.results.peaks import without_lower_loads
from experiments.results.variants import Variant, has_groups, variant_of

_COLUMNS = 3
_ROW_PIXELS = 250
_LEGEND_PIXELS = 48
_ROOM_FOR_LABELS = 1.3


class Panel(NamedTuple):
    """A condition, and the measure that shows its effect. Panels sort as the figure has them."""

    place: tuple[int, int]
    title: str
    measure: str

    @property
    def axis(self) -> Axis:
        """The axis of its measure."""
        return Axis.of(self.measure, "Peak throughput (requests/s)" * (self.measure == THROUGHPUT))

    @property
    def is_price(self) -> bool:
        """Whether it has a bar for each design, and not a line against the number of hosts."""
        return self.place[0] > 0


def panel_of(point: Row) -> Panel:
    """Return the panel that shows a point."""
    if point["faults"]:
        measure = felt_after(point["faults"])
        return Panel((5 if measure == WAIT else 3, 0), name_faults(point["faults"]), measure)
    if point["regions"]:
        return Panel((2, 0), "Hosts in several regions", MEAN_LATENCY)
    if point["arrival_rate_rps"]:
        return Panel((1, 0), f"A load of {point['arrival_rate_rps']:,.0f} requests/s", MEAN_LATENCY)
    if hot := point["kv_conflict_fraction"]:
        return Panel((4, 0), f"{hot:.0%} of the requests for one key", THROUGHPUT)
    size = point["request_bytes"]
    return Panel((0, size), f"Requests of {size:,} bytes", THROUGHPUT)


def design_name(point: Row) -> str:
    """Return the protocol of a point and its way of offloading, as plain text."""
    variant = Variant.named(variant_of(point))
    way = variant.groups_in_words or presentations.find(variant.protocol).offloading
    return f"{theme.protocol_name(variant.protocol)} ({way or 'one leader'})"


def classified(points: pd.DataFrame) -> pd.DataFrame:
    """Return the points with the columns `design` and `panel`, in the order of the designs."""
    points = without_lower_loads(points)
    rows = points.to_dict("records")
    protocols = in_order(points["protocol"])
    order = [
        (
            row["groups"] != 1,
            row["group_replicas"],
            bool(presentations.find(row["protocol"]).offloading),
            protocols.index(row["protocol"]),
            row["replicas"],
        )
        for row in rows
    ]
    panels = pd.Series([*map(panel_of, rows)], points.index, object)
    named = points.assign(design=[*map(design_name, rows)], panel=panels)
    return named.iloc[sorted(range(len(rows)), key=order.__getitem__)]


def has_designs(points: pd.DataFrame) -> bool:
    """Return whether groups meet other protocols under several conditions, once under each."""
    if not has_groups(points) or points["protocol"].nunique() < 2:
        return False
    found = classified(points)
    is_price = found["panel"].map(lambda panel: panel.is_price)
    places = found[["design", "panel"]].assign(hosts=found["replicas"].mask(is_price, 0))
    loaded = found[is_price & (found["faults"] == "")]  # Timeouts decide a wait, not the load.
    is_of_designs = {*found["suite"]} == {"designs"}  # Also with one size and one number of hosts.
    rates = {*loaded["arrival_rate_rps"]} - {0}
    return bool(
        (places[["panel", "hosts"]].drop_duplicates().shape[0] > 1 or is_of_designs)
        and not places.duplicated().any()
        and found.loc[is_price, "replicas"].nunique() <= 1
        and loaded["request_bytes"].nunique() <= 1
        and len(rates) <= 1  # A sweep of the load has figures of its own.
        and (is_price | (found["tuned"] != "")).all()
    )


@theme.plot(
    "Ways to offload a leader, and their costs",
    "The first panels show the peak throughput for each size of requests, if possible against the "
    "number of hosts. A hollow marker is only a lower bound. The other panels show what each "
    f"design gives up. {theme.ERROR_BARS}",
    caption="Peak throughput against the number of hosts (lines), or the effect of one condition "
    "(bars), for each way to offload a leader.",
    suits=has_designs,
)
def designs(points: pd.DataFrame) -> go.Figure:
    """Plot a panel of lines for each size of requests, and one of bars for each price."""
    found = classified(points)
    panels: list[Panel] = sorted({*found["panel"]})
    # Peaks of a single number of hosts are bars, too.
    peaks = [each for each in panels if not each.is_price and found["replicas"].nunique() > 1]
    grid = [*peaks, *[None] * (-len(peaks) % _COLUMNS), *panels[len(peaks) :]]
    columns = 2 if len(grid) == 4 and not peaks else min(len(grid), _COLUMNS)
    rows = math.ceil(len(grid) / columns)
    figure = theme.panels(
        designs.title,
        rows=rows,
        cols=columns,
        subplot_titles=[figure_text(shorten(each.title, 44)) if each else " " for each in grid],
        horizontal_spacing=0.05,
        vertical_spacing=0.42 / rows,
    )
    for panel in panels:
        own = found[[each == panel for each in found["panel"]]]
        row, column = divmod(grid.index(panel), columns)
        place = {"row": row + 1, "col": column + 1}
        if panel in peaks:
            _add_lines(figure, panel, own, place)
        else:
            _add_bars(figure, panel, own, [*found["design"].unique()], place)
    theme.deduplicate_legend(figure)
    figure.update_annotations(font_size=14)
    # The names of the bars already take the width that a legend on the right would need.
    top = theme.TITLE_PIXELS + 48 + _LEGEND_PIXELS * bool(peaks)
    height = _ROW_PIXELS * rows + top + 48
    legend = {"orientation": "h", "x": 0, "yanchor": "bottom", "y": 1 + 30 / (height - top)}
    return figure.update_layout(height=height, margin_t=top, legend=legend)


def _add_lines(figure: go.Figure, panel: Panel, points: pd.DataFrame, place: Place) -> None:
    for rank, (design, own) in enumerate(points.groupby("design", sort=False)):
        rows = own.to_dict("records")
        # Several designs reach the same ceiling, so their lines must differ in more than colour.
        curve = Curve.of(variant_of(rows[0]), own, figure_text(str(design)), rank)
        line = measured_line(curve, "replicas", panel.measure)
        marker = line["marker"]
        marker["symbol"] = [marker["symbol"] + ("" if is_peak(row) else "-open") for row in rows]
        figure.add_trace(line, **place)
    title = panel.axis.in_two_lines.title if place["col"] == 1 else ""
    figure.update_yaxes(theme.linear_axis(title), **place)
    hosts = sorted({*points["replicas"]})
    figure.update_xaxes(title_text="Hosts (count)", tickvals=hosts, **place)


def _add_bars(
    figure: go.Figure, panel: Panel, points: pd.DataFrame, order: list[str], place: Place
) -> None:
    rows, names = points.to_dict("records"), [*map(figure_text, points["design"])]
    ends = points[f"{panel.measure}_high"].fillna(points[panel.measure])
    named, hovers = points.assign(group=names), [*map(hover_text, names, rows)]
    bars = measured_bars(named, panel.measure, hovers, is_horizontal=True)
    bars.update(marker_color=[theme.colour(variant_of(row)) for row in rows], showlegend=False)
    numbers = [f" {bar_number(row, panel.measure)}" for row in rows]
    labels = bar_labels(named.assign(number=numbers), panel.measure)
    labels.update(x=ends.tolist(), y=names, textposition="middle right")
    figure.add_trace(bars, **place).add_trace(labels, **place)
    figure.update_xaxes(
        panel.axis.layout(points), range=[0, _ROOM_FOR_LABELS * ends.max()], **place
    )
    figure.update_yaxes(
        theme.categories(pd.Series([*map(figure_text, order)])),
        range=[len(order) - 0.5, -0.5],
        showticklabels=place["col"] == 1,
        **place,
    )
