"""Plots the ways to offload a leader side by side: their peaks, and what each of them costs.

Each `DesignPanel` shows one measure of all designs under one condition. The first panels show the
peak throughput for each request size. The others show the *price* of a design: how it does
under a condition such as a fault or a wide-area network. The settings of a point say to which panel
it belongs.
"""

import math
from enum import IntEnum
from typing import NamedTuple

import pandas as pd
import plotly.graph_objects as go

from dashboards.figures.drawing import bound_marks
from dashboards.figures.drawing.bar_groups import bar_labels, bar_number, measured_bars
from dashboards.figures.drawing.builders import Axis, Place, place_in_grid
from dashboards.figures.drawing.curves import Curve, varies
from dashboards.figures.drawing.grid import wrapped
from dashboards.figures.drawing.hover import hover_text
from dashboards.figures.drawing.layout import place_settings
from dashboards.figures.drawing.traces import measured_line
from dashboards.figures.latency import delay_measure_for
from dashboards.figures.offloading import in_order
from dashboards.figures.style import theme
from experiments.analysis import NO_SUITE
from experiments.schema import (
    DOWNTIME,
    MEAN_LATENCY,
    THROUGHPUT,
    Bottleneck,
    Point,
    Variant,
    has_groups,
    points_in,
    variant_of,
    without_lower_loads,
)
from experiments.storage import find_presentation, protocol_name
from experiments.text import figure_text, name_faults, setting_phrase, shorten

_SETUP = ("replicas", "request_bytes", "arrival_rate_rps", "profile", "disk")
"""The settings that the title of a panel names, unless all panels share them."""

_COLUMNS = 3
_ROW_PIXELS = 280
_LEGEND_PIXELS = 48
_MARGIN_PIXELS = 48
"""The space for the headings above the panels, and for the axes below them."""
_LEGEND_GAP_PIXELS = 30
"""The distance from the panels up to the legend."""
_TITLE_CHARACTERS_MAX = 44
_SETUP_CHARACTERS_MAX = 30
_ROOM_FOR_LABELS = 1.3
"""The length of an axis relative to its longest bar."""
_ROW_GAP = 0.48
"""The gap between two rows of panels, relative to a row's share of the height."""


class Condition(IntEnum):
    """The kinds of panels, in the order of the figure."""

    REQUEST_SIZE = 0
    OFFERED_LOAD = 1
    REGIONS = 2
    SLOW_HOST = 3
    HOT_KEY = 4
    OUTAGE = 5


class DesignPanel(NamedTuple):
    """A condition, and the measure that shows its effect. Panels sort as the figure has them."""

    condition: Condition
    request_bytes: int
    """Orders the panels of `Condition.REQUEST_SIZE`. It is 0 for all others."""
    title: str
    measure: str

    @property
    def axis(self) -> Axis:
        """The axis of the panel's measure."""
        if self.measure == THROUGHPUT:
            return Axis.of(THROUGHPUT, "Peak throughput (requests/s)")
        return Axis.of(self.measure)

    @property
    def is_price(self) -> bool:
        """Whether the panel shows what designs give up, and not their plain peak throughput."""
        return self.condition != Condition.REQUEST_SIZE


def panel_of(point: Point) -> DesignPanel:
    """Return the panel that shows a point."""
    if point["faults"]:
        measure = delay_measure_for(point["faults"])
        # `DOWNTIME` measures faults that interrupt the service.
        condition = Condition.OUTAGE if measure == DOWNTIME else Condition.SLOW_HOST
        return DesignPanel(condition, 0, name_faults(point["faults"]), measure)
    if point["regions"]:
        return DesignPanel(Condition.REGIONS, 0, "Hosts in several regions", MEAN_LATENCY)
    if point["arrival_rate_rps"]:
        title = f"Offered load: {point['arrival_rate_rps']:,.0f} requests/s"
        return DesignPanel(Condition.OFFERED_LOAD, 0, title, MEAN_LATENCY)
    if point["kv_conflict_fraction"]:
        title = f"{point['kv_conflict_fraction']:.0%} of requests on one hot key"
        return DesignPanel(Condition.HOT_KEY, 0, title, THROUGHPUT)
    size = point["request_bytes"]
    return DesignPanel(Condition.REQUEST_SIZE, size, f"{size:,}-byte requests", THROUGHPUT)


def design_name(point: Point) -> str:
    """Return the protocol of a point and its way of offloading, as plain text."""
    variant = Variant.named(variant_of(point))
    way = variant.groups_text or find_presentation(variant.protocol).offloading
    return f"{protocol_name(variant.protocol)} ({way or 'one leader'})"


class _DesignOrder(NamedTuple):
    """Sorts designs: a plain leader first, then offloaded leaders, then designs with groups."""

    has_groups: bool
    replicas_per_group: int
    is_offloaded: bool
    protocol_position: int
    hosts: int


def classified(points: pd.DataFrame) -> pd.DataFrame:
    """Return the points with the columns `design` and `panel`, in the order of the designs."""
    points = without_lower_loads(points)
    rows = points_in(points)
    protocols = in_order(points["protocol"])
    sort_keys = [
        _DesignOrder(
            has_groups=row["groups"] != 1,
            replicas_per_group=row["group_replicas"],
            is_offloaded=bool(find_presentation(row["protocol"]).offloading),
            protocol_position=protocols.index(row["protocol"]),
            hosts=row["replicas"],
        )
        for row in rows
    ]
    panels = pd.Series([*map(panel_of, rows)], points.index, object)
    named = points.assign(design=[*map(design_name, rows)], panel=panels)
    order = sorted(range(len(rows)), key=lambda position: sort_keys[position])
    return named.iloc[order]


def has_designs(points: pd.DataFrame) -> bool:
    """Return whether the points compare designs, with and without groups.

    They must have several protocols, and a design with groups. A *position* is a place in a panel
    where designs are compared, and each design may have only one point there. The throughputs must
    come from a peak search, and the prices from one setup.
    """
    if not has_groups(points) or points["protocol"].nunique() < 2:
        return False
    design_points = classified(points)
    is_price = design_points["panel"].map(lambda panel: panel.is_price)
    # A panel of peaks has a position for each number of hosts. A panel of a price has only one.
    hosts = design_points["replicas"].mask(is_price, 0)
    positions = design_points[["design", "panel"]].assign(hosts=hosts)
    has_several_positions = len(positions[["panel", "hosts"]].drop_duplicates()) > 1
    # The built-in suite "designs" counts even with a single position.
    is_built_in_suite = set(design_points["suite"]) == {"designs"}
    has_one_point_per_position = not positions.duplicated().any()
    # `tuned` lists the settings that a peak search has chosen.
    are_peaks_searched = bool((design_points.loc[~is_price, "tuned"] != "").all())
    return (
        (has_several_positions or is_built_in_suite)
        and has_one_point_per_position
        and are_peaks_searched
        and _share_one_setup(design_points[is_price])
        and all(map(_varies_only_hosts, _by_panel(design_points).values()))
    )


def _by_panel(design_points: pd.DataFrame) -> dict[DesignPanel, pd.DataFrame]:
    """Return the `classified` points of each panel, in the order of the figure."""
    panels = design_points["panel"]
    return {
        panel: design_points[[other == panel for other in panels]] for panel in sorted(set(panels))
    }


def _varies_only_hosts(points: pd.DataFrame) -> bool:
    """Return whether a panel's points differ only in design and host count."""
    # A suite could only change which values are printed, and not whether any is.
    layout = place_settings(points, NO_SUITE, x="replicas", directions=())
    return not layout.printed and layout.is_x_numeric


def _share_one_setup(prices: pd.DataFrame) -> bool:
    """Return whether the price points share one host count, request size and load."""
    without_faults = prices[prices["faults"] == ""]  # After a fault, the load hardly matters.
    offered_loads = set(without_faults["arrival_rate_rps"]) - {0}
    return (
        prices["replicas"].nunique() <= 1
        and without_faults["request_bytes"].nunique() <= 1
        and len(offered_loads) <= 1  # A sweep of the load has figures of its own.
    )


@theme.plot(
    "Leader offloading: gains and costs",
    "The first panels show peak throughput per request size, vs. host count if that varies. Each "
    "other panel compares the designs on one more metric.",
    caption="Peak throughput vs. host count (lines), and the effect of one condition (bars), for "
    "each leader-offloading design.",
    applies_to=has_designs,
)
def designs(points: pd.DataFrame) -> go.Figure:
    """Plot a line panel per request size, and a bar panel per price."""
    design_points = classified(points)
    by_panel = _by_panel(design_points)
    panels = list(by_panel)
    line_panels = []
    if design_points["replicas"].nunique() > 1:  # Otherwise the peaks are bars, too.
        line_panels = [panel for panel in panels if not panel.is_price]
    bar_panels = [panel for panel in panels if panel not in line_panels]
    cells, columns = _arrange(line_panels, bar_panels)
    rows = math.ceil(len(cells) / columns)
    titles = [_title(panel, by_panel[panel], design_points) if panel else " " for panel in cells]
    figure = theme.panels(
        designs.title,
        rows=rows,
        cols=columns,
        subplot_titles=titles,
        horizontal_spacing=0.05,
        vertical_spacing=_ROW_GAP / rows,  # Plotly takes it as a share of the whole height.
    )
    all_designs = list(design_points["design"].unique())
    for panel, panel_points in by_panel.items():
        place = place_in_grid(cells.index(panel), columns)
        if panel in line_panels:
            _add_lines(figure, panel, panel_points, place)
        else:
            _add_bars(figure, panel, panel_points, all_designs, place)
    theme.deduplicate_legend(figure)
    figure.update_annotations(font_size=14)
    bounds = {
        Bottleneck.of(row).bound for panel in line_panels for row in points_in(by_panel[panel])
    }
    if marks := [sentence for _, sentence in bound_marks.explanations(bounds, has_bars=False)]:
        figure.update_layout(meta={"marks": marks})
    return _set_height_and_legend(figure, rows, has_legend=bool(line_panels))


def _title(panel: DesignPanel, points: pd.DataFrame, all_points: pd.DataFrame) -> str:
    """Return a panel's condition, above the settings that set it apart, as HTML."""
    stated = {Condition.REQUEST_SIZE: "request_bytes", Condition.OFFERED_LOAD: "arrival_rate_rps"}
    phrases = []
    for key in _SETUP:
        value, *others = points[key].unique().tolist()
        is_own = not others and varies(all_points[key])
        if value and is_own and key != stated.get(panel.condition):
            phrases.append(setting_phrase(key, value, points["service"]))
    title = figure_text(shorten(panel.title, _TITLE_CHARACTERS_MAX))
    setup = wrapped(", ".join(phrases), _SETUP_CHARACTERS_MAX)
    return f'{title}<br><span style="font-size: 11px">{setup}</span>' if phrases else title


def _set_height_and_legend(figure: go.Figure, rows: int, *, has_legend: bool) -> go.Figure:
    """Size a figure for its rows. The legend goes on top, as the names of bars need the width."""
    top_margin = theme.TITLE_PIXELS + _MARGIN_PIXELS
    if has_legend:
        top_margin += _LEGEND_PIXELS
    height = _ROW_PIXELS * rows + top_margin + _MARGIN_PIXELS
    legend_y = 1 + _LEGEND_GAP_PIXELS / (height - top_margin)  # 1 is the top of the panels.
    legend = {"orientation": "h", "x": 0, "yanchor": "bottom", "y": legend_y}
    return figure.update_layout(height=height, margin_t=top_margin, legend=legend)


def _arrange(
    line_panels: list[DesignPanel], bar_panels: list[DesignPanel]
) -> tuple[list[DesignPanel | None], int]:
    """Return the cells of the grid row by row, with None for empty ones, and its columns."""
    cells: list[DesignPanel | None] = list(line_panels)
    while len(cells) % _COLUMNS:  # The bars begin in a new row.
        cells.append(None)
    cells += bar_panels
    if not line_panels and len(bar_panels) == 4:  # Two rows of two leave no cell empty.
        return cells, 2
    return cells, min(len(cells), _COLUMNS)


def _add_lines(figure: go.Figure, panel: DesignPanel, points: pd.DataFrame, place: Place) -> None:
    """Add a line for each design against the number of hosts. Only peaks have filled markers."""
    for rank, (design, design_points) in enumerate(points.groupby("design", sort=False)):
        rows = points_in(design_points)
        # Several designs reach the same ceiling, so their lines must differ in more than colour.
        curve = Curve.of(variant_of(rows[0]), design_points, figure_text(str(design)), rank)
        line = measured_line(curve, "replicas", panel.measure)
        marker = line["marker"]
        marker["symbol"] = [
            bound_marks.symbol(marker["symbol"], Bottleneck.of(row).bound) for row in rows
        ]
        figure.add_trace(line, **place)
    title = panel.axis.in_two_lines.title if place["col"] == 1 else ""
    figure.update_yaxes(theme.linear_axis(title), **place)
    figure.update_xaxes(Axis.of("replicas", "Hosts").layout(points), **place)


def _add_bars(
    figure: go.Figure,
    panel: DesignPanel,
    points: pd.DataFrame,
    all_designs: list[str],
    place: Place,
) -> None:
    """Add a horizontal bar for each point. The axis lists `all_designs` from the top."""
    rows = points_in(points)
    names = [figure_text(design) for design in points["design"]]
    named = points.assign(group=names)

    hovers = [hover_text(*each, measure=panel.measure) for each in zip(names, rows, strict=True)]
    bars = measured_bars(named, panel.measure, hovers, is_horizontal=True)
    bars.update(marker_color=[theme.colour(variant_of(row)) for row in rows], showlegend=False)
    figure.add_trace(bars, **place)

    bar_ends = points[f"{panel.measure}_high"].fillna(points[panel.measure])
    numbers = [f" {bar_number(row, panel.measure)}" for row in rows]
    labels = bar_labels(named.assign(number=numbers), panel.measure)
    labels.update(x=bar_ends.tolist(), y=names, textposition="middle right")
    figure.add_trace(labels, **place)

    figure.update_xaxes(
        panel.axis.layout(points), range=[0, _ROOM_FOR_LABELS * bar_ends.max()], **place
    )
    figure.update_yaxes(
        theme.categories(pd.Series([figure_text(design) for design in all_designs])),
        range=[len(all_designs) - 0.5, -0.5],
        showticklabels=place["col"] == 1,
        **place,
    )
