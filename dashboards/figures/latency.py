"""Plots latency by clients, throughput or region, without load, and after faults.

Each section has one or two figures.
"""

import math
from collections.abc import Iterable, Sequence
from dataclasses import replace
from functools import partial
from typing import Any

import numpy as np
import pandas as pd
import plotly.graph_objects as go

from dashboards.figures.drawing import world_map
from dashboards.figures.drawing.bar_groups import group_names, measured_bars
from dashboards.figures.drawing.builders import Axis
from dashboards.figures.drawing.curves import (
    LATENCIES,
    Curve,
    has_closed_loads,
    has_curves_by_clients,
    has_latency,
    varies,
)
from dashboards.figures.drawing.facets import Shown, bars, can_share, lines, title_against
from dashboards.figures.drawing.grid import Subplot, draw_grid, facts_of, with_printed_values
from dashboards.figures.drawing.guides import halo, legend_entry
from dashboards.figures.drawing.layout import AUTOMATIC, Direction, View, place_settings
from dashboards.figures.drawing.traces import measured_line, step_line
from dashboards.figures.open_loop import has_offered_loads
from dashboards.figures.scatter import latency_axis
from dashboards.figures.style import theme
from dashboards.figures.time_series.partitions import has_partitions
from experiments.analysis import (
    LOADS,
    NO_SUITE,
    TIE_SHARE,
    SweepContext,
    Verdict,
    compare,
    leading,
    region_names,
    usual_load,
)
from experiments.errors import InputError
from experiments.schema import (
    DOWNTIME,
    MEAN_LATENCY,
    MEASURES,
    THROUGHPUT,
    at_rates,
    cell,
    has_rates,
    is_valid,
    measures_latency,
    points_in,
    with_variants,
)
from experiments.suite import PERCENTILE_COLUMNS
from experiments.text import PLACES, format_significant, measure_text, only_slows, place_name

# --- Against clients ----------------------------------------------------------------------------


@theme.plot(
    "Latency percentiles vs. clients",
    "A high percentile far above the median means a long tail. Beyond saturation, more clients "
    "only add latency.",
    caption="Latency percentiles vs. client count.",
    applies_to=has_closed_loads,
)
def latency_by_clients(
    points: pd.DataFrame, view: View = AUTOMATIC, *, context: SweepContext = NO_SUITE
) -> go.Figure:
    """Plot the latency vs. clients, with a column for each percentile or the chosen one."""
    if view.percentile:
        layout = place_settings(points, context, view, x="clients")
        measures = [Shown(replace(latency_axis(view.percentile), is_log=True))]
    else:
        layout = place_settings(points, context, view, x="clients", directions=["rows"])
        measures = [
            Shown(Axis.of(measure, "Latency (ms)", is_log=True), name)
            for name, measure in PERCENTILE_COLUMNS.items()
        ]
    title = title_against(layout, "clients", latency_by_clients.title, "Latency percentiles")
    return lines(title, layout, measures, measures_in="columns")


# --- Against throughput -------------------------------------------------------------------------


_KNEE = "knee"
_KNEE_MEANING = "A pale disc marks the knee, where throughput / median latency is highest."
_KNEE_PERCENTILE = "p50"
_KNEE_MEASURE = PERCENTILE_COLUMNS[_KNEE_PERCENTILE]


def _has_several_loads(points: pd.DataFrame) -> bool:
    """Return whether closed loops vary their clients, or `load = "auto"` has measured a curve."""
    has_curve = has_rates(points) and at_rates(points)["arrival_rate_rps"].nunique() > 1
    return has_closed_loads(points) or (has_curve and has_latency(at_rates(points)))


@theme.plot(
    "Latency vs. throughput",
    "Lower and further right is better.",
    caption="Latency vs. throughput.",
    applies_to=_has_several_loads,
)
def latency_by_throughput(
    points: pd.DataFrame,
    percentile: str = "p99",
    view: View = AUTOMATIC,
    *,
    context: SweepContext = NO_SUITE,
) -> go.Figure:
    """Plot the median latency and another `percentile` vs. throughput.

    Lines connect the points from low to high load. `percentile` is a key of `curves.LATENCIES`.
    """
    percentile = view.percentile or percentile
    further = latency_axis(percentile).column
    percentiles = list(dict.fromkeys([_KNEE_PERCENTILE, percentile]))  # They may be the same.
    layout = place_settings(
        points, context, replace(view, percentile=percentile), x=usual_load(points)
    )
    has_knees = layout.x in LOADS and layout.is_x_numeric
    meanings = {
        percentile: f"Small markers on dotted lines show the {percentile} latency.",
        _KNEE_PERCENTILE: "Large markers show the median latency.",
    }
    marks = {name: (legend_entry(name, **_look(name)), meanings[name]) for name in percentiles}
    marks[_KNEE] = halo(None, None, theme.MUTED, _KNEE), _KNEE_MEANING
    return lines(
        latency_by_throughput.title,
        layout,
        [Shown(Axis.of(_KNEE_MEASURE, "Latency (ms)", is_log=True), further=[further])],
        x=Axis.of(THROUGHPUT),
        draw=partial(_latency_lines, percentiles=percentiles, has_knee=has_knees),
        marks=marks,
    )


def knee(throughput_rps: Sequence[float], latency_ms: Sequence[float]) -> int | None:
    """Return the index of the knee of a line, where throughput divided by latency is highest.

    This ratio is Kleinrock's power (ICC 1979). Beyond the knee, the latency grows by more percent
    than the throughput. The points are ordered by load; those without a latency (nan) are ignored.
    Return None if the highest ratio is at an end of the line, because the knee may lie beyond it.
    """
    power = np.asarray(throughput_rps, np.float64) / np.asarray(latency_ms, np.float64)
    known = np.flatnonzero(np.isfinite(power))
    if len(known) == 0:
        return None
    best = int(known[power[known].argmax()])
    return None if best in (known[0], known[-1]) else best


def _latency_lines(
    curve: Curve, x: str, _: str, *, percentiles: Sequence[str], has_knee: bool
) -> list[dict[str, Any]]:
    """Return a line for each percentile of a curve, and the mark of its knee.

    The legend has an entry for each curve and for each percentile, not for each pair.
    """
    rates, medians = curve.rows[x].tolist(), curve.rows[_KNEE_MEASURE].tolist()
    index = knee(rates, medians) if has_knee else None
    traces = []
    for name in percentiles:
        trace = measured_line(curve, x, LATENCIES[name])
        trace["meta"] = name
        if name != _KNEE_PERCENTILE:
            trace["line"] |= _look(name)["line"]
            trace["marker"]["size"] = _look(name)["marker"]["size"]
            trace |= {"name": f"{curve.name}, {name}", "showlegend": False}
        if index is not None:
            trace["hovertext"][index] += f"<br><b>Knee of the {_KNEE_PERCENTILE} line</b>"
        traces.append(trace)
    if index is not None:
        disc = halo(rates[index], medians[index], theme.colour(curve.protocol))
        names = {"name": f"{curve.name}, {_KNEE}", "legendgroup": curve.name, "meta": _KNEE}
        traces.append(disc.to_plotly_json() | names | {"showlegend": False})
    return traces


def _look(percentile: str) -> dict[str, Any]:
    """Return the line and the marker that tell the median from another percentile."""
    if percentile == _KNEE_PERCENTILE:
        return {"line": {"dash": "solid"}, "marker": {"size": 8}}
    return {"line": {"dash": "dot"}, "marker": {"size": 4}}


# --- Without load -------------------------------------------------------------------------------


@theme.plot(
    "Unloaded latency",
    "No request queues at this load, so latency is only message delays and processing time. "
    "Percentages are relative to JPaxos with the same host count and phase 2b recipients.",
    caption="Mean unloaded latency by host count and phase 2b recipients. Percentages are "
    "relative to JPaxos.",
)
def latency_without_load(
    points: pd.DataFrame, view: View = AUTOMATIC, *, context: SweepContext = NO_SUITE
) -> go.Figure:
    """Plot the mean latency by n and `accept_to`. Each protocol has one point per combination."""
    numbers = list(
        map(_unloaded_label, points[MEAN_LATENCY], relative_to_jpaxos(points), strict=True)
    )
    layout = place_settings(points.assign(number=numbers), context, view, x="replicas")
    figure = bars(latency_without_load.title, layout, [Shown(Axis.of(MEAN_LATENCY))])
    return figure.update_layout(legend_title={"text": "% relative to JPaxos", "font": {"size": 13}})


def relative_to_jpaxos(points: pd.DataFrame) -> pd.Series[float]:
    """Return each point's relative latency increase over JPaxos.

    Compares points with equal `replicas` and `accept_to`. The result is nan for JPaxos itself, and
    if JPaxos has no such point.
    """
    is_jpaxos = points["protocol"] == "jpaxos"
    keys = ["replicas", "accept_to"]
    jpaxos_ms = points[is_jpaxos].set_index(keys)[MEAN_LATENCY]
    baseline_ms = points[keys].join(jpaxos_ms, on=keys)[MEAN_LATENCY]
    return (points[MEAN_LATENCY] / baseline_ms - 1).mask(is_jpaxos)


def _unloaded_label(latency_ms: float, share_above_jpaxos: float) -> str:
    label = format_significant(latency_ms)
    if math.isfinite(share_above_jpaxos):
        label += f"<br><b>{share_above_jpaxos:+.0%}</b>"
    return label


# --- Side by side -------------------------------------------------------------------------------


_BARS_MAX = 24


def delay_measure_for(faults: str) -> str:
    """Return the measure that shows what clients notice of a schedule of faults.

    That is the downtime, or the mean latency if the schedule is empty or only slows something down.
    """
    return DOWNTIME if faults and not only_slows(faults) else MEAN_LATENCY


def delay_measures(schedules: Iterable[str]) -> list[str]:
    """Return the measures for some fault schedules. An empty schedule uses the others' measures."""
    return sorted({delay_measure_for(faults) for faults in schedules if faults} or {MEAN_LATENCY})


def is_about_latency(points: pd.DataFrame) -> bool:
    """Return whether the load of all points is meant to stay below their peaks."""
    return all(map(measures_latency, points_in(points)))


def _has_few_delays(points: pd.DataFrame) -> bool:
    """Return whether no other figure compares 3 to 24 faults, or 2 to 24 points of light load."""
    faulty_count = int((points["faults"] != "").sum())
    if faulty_count:
        return 3 <= faulty_count <= _BARS_MAX and not has_partitions(points)
    has_other_figure = has_regions(points) or has_offered_loads(points)
    return 2 <= len(points) <= _BARS_MAX and is_about_latency(points) and not has_other_figure


@theme.plot(
    "Client wait time",
    "Bars show how long clients waited. Lower is better.",
    caption="{delays}.",
    applies_to=_has_few_delays,
)
def delays(
    points: pd.DataFrame, view: View = AUTOMATIC, *, context: SweepContext = NO_SUITE
) -> go.Figure:
    """Plot a bar per point. Fault-free points are dropped if they would displace others."""
    schedules = points["faults"][view.is_shown(points)]
    has_one_measure = len(delay_measures(schedules)) == 1
    directions: list[Direction] = ["columns", "rows"] if has_one_measure else ["columns"]
    layout = place_settings(points, context, view, directions=directions)
    if faults := sorted(set(schedules) - {""}):
        only_faults = replace(view, where={"faults": faults, **view.where})
        of_faults = place_settings(points, context, only_faults, directions=directions)
        has_faults = layout.points["faults"] != ""
        if has_faults.all() or has_faults.sum() < len(of_faults.points):
            layout = of_faults
    drawn = sorted(set(layout.points["faults"]))
    measures = [Shown(Axis.of(measure)) for measure in delay_measures(drawn)]
    figure = bars(delays.title, layout, measures)
    return figure.update_layout(meta={**facts_of(figure), "where": {"faults": drawn}})


# --- Over many trials ---------------------------------------------------------------------------


TRIALS_MIN = 20
"""Minimum number of trials for a meaningful distribution."""

_FAILOVER_TIMES = "leaderless_s", DOWNTIME
"""The measures of a failover: the time without a leader, and the downtime."""


def has_trials(points: pd.DataFrame) -> bool:
    """Return whether a point with faults has at least 20 repeats, enough for a distribution."""
    return bool(((points["faults"] != "") & (points["repeats"] >= TRIALS_MIN)).any())


@theme.plot(
    "Failover time distribution",
    "Each step is one trial with a randomly timed fault. The time without a leader runs from the "
    "fault until another replica takes over. Downtime is the longest time that any client waited "
    "for a reply. A line ends below 100% if trials failed.",
    caption="Failover time CDF, over {trials} per line. {faults}",
    applies_to=has_trials,
)
def waits_after_faults(
    trials: pd.DataFrame, view: View = AUTOMATIC, *, context: SweepContext = NO_SUITE
) -> go.Figure:
    """Plot the distributions of election time and downtime over runs.

    `trials` are all runs with faults, including those that failed.
    """
    # A failed trial has no times, but counts towards the total. So its line ends below 100%.
    times_of_valid_trials = {key: trials[key].where(is_valid(trials)) for key in _FAILOVER_TIMES}
    trials = trials.assign(**times_of_valid_trials)
    measures = [key for key in _FAILOVER_TIMES if trials[key].notna().any()]
    # Runs without faults are not among the trials, so the faults are printed even if all are equal.
    view = replace(view, where={"faults": trials["faults"].unique(), **view.where})
    layout = place_settings(trials, context, view, x="", directions=["rows"])
    share_axis = {"title": {"text": "Trials (cumulative %)"}, "tickformat": ".0%"}
    times = {
        key: [panel.points[key].dropna().to_numpy(float) for panel in layout.panels]
        for key in measures
    }
    subplots = []
    for panel in layout.panels:
        for index, measure in enumerate(measures):
            traces = [_trials_line(curve, measure) for curve in panel.curves]
            time_axis = theme.linear_axis(MEASURES[measure].title, theme.PLAIN_TICKS)
            all_times = np.concatenate(times[measure])
            is_log = theme.spans_widely(all_times) if view.log_x is None else view.log_x
            if is_log:
                time_axis = theme.log_axis(MEASURES[measure].title, all_times, theme.PLAIN_TICKS)
            scale = measure if can_share(times[measure], is_log=is_log) else ""
            place = panel.row, panel.column * len(measures) + index, panel.labels
            subplots.append(Subplot(*place, traces, time_axis, share_axis, scale, "share"))
    return draw_grid(waits_after_faults.title, layout, subplots)


def _trials_line(curve: Curve, measure: str) -> dict[str, Any]:
    """Return the distribution of a measure over the trials of one point."""
    rows = curve.rows.dropna(subset=measure).sort_values(measure)
    rows = pd.concat([rows.head(1), rows])  # The line rises from 0 at the shortest time.
    hover = "%{y:.0%} of trials: at most %{x:.3~g} s<extra></extra>"
    shares = np.arange(len(rows)) / len(curve.rows)
    line = step_line(curve, rows[measure], shares, hover, is_first=True)
    return dict(line.update(customdata=list(rows.index), cliponaxis=False).to_plotly_json())


# --- By region ----------------------------------------------------------------------------------


_MARKS = {"p50": {"type": "bar"}, "p99": {"type": "scatter", "mode": "markers"}}
"""How each percentile is drawn. These attributes replace those of a bar."""

_REGION_PANEL_PIXELS = 220


def are_in_regions(points: pd.DataFrame) -> bool:
    """Return whether all points have regions."""
    return bool((points["regions"] != "").all())


def has_regions(points: pd.DataFrame) -> bool:
    """Return whether all points have regions, and the load does not vary."""
    return are_in_regions(points) and not (
        has_curves_by_clients(points) or has_offered_loads(points)
    )


def has_map(points: pd.DataFrame) -> bool:
    """Return whether only protocols and hosts vary, and the places of all regions are known."""
    is_repeated = with_variants(points).duplicated(["protocol", "replicas"]).any()
    return are_in_regions(points) and not is_repeated and region_names(points) <= PLACES.keys()


@theme.plot(
    "Latency by region",
    "Bars show the median latency per client region, and dots the p99.",
    caption="Median (bars) and p99 (dots) latency per client region.",
    applies_to=has_regions,
)
def latency_by_region(regions: pd.DataFrame, view: View = AUTOMATIC) -> go.Figure:
    """Plot the latency by region. `regions` comes from `analysis.regions.latency_by_region`."""
    regions = regions.assign(group=group_names(regions["region"].map(place_name)))
    layout = place_settings(regions.set_index("run"), NO_SUITE, view, x="", directions=["rows"])
    x_axis = theme.categories(layout.points["group"])
    y = Axis("latency_ms_p99", "Latency (ms)", theme.PLAIN_TICKS, is_log=bool(view.log_y))
    highest = [panel.points[y.column].dropna().to_numpy(float) for panel in layout.panels]
    y_axis, y_scale = y.layout(layout.points), "latency" if can_share(highest) else ""
    subplots = []
    for panel in layout.panels:
        traces = [_region_trace(curve, name) for curve in panel.curves for name in _MARKS]
        place = panel.row, panel.column, panel.labels
        subplots.append(Subplot(*place, traces, x_axis, y_axis, "region", y_scale))
    return draw_grid(
        latency_by_region.title,
        layout,
        subplots,
        legend=[legend_entry("p99", marker={"size": 6})],
        notes=["Bars: median."],
        panel_height=_REGION_PANEL_PIXELS,
        barmode="group",
        scattermode="group",
    )


def _region_trace(curve: Curve, percentile: str) -> dict[str, Any]:
    """Return the bars or the dots of one protocol in all regions."""
    protocol, name, rows = curve.protocol, curve.name, curve.rows
    measure = PERCENTILE_COLUMNS[percentile]
    hovers = [
        f"{name}, {percentile}: {measure_text(row, measure, 'ms')}" for row in points_in(rows)
    ]
    trace = measured_bars(rows, measure, hovers)
    trace.update(name=name, legendgroup=name, offsetgroup=name, marker_color=theme.colour(protocol))
    drawn = {**trace.to_plotly_json(), **_MARKS[percentile]}
    if drawn["type"] == "scatter":  # A dot may lie on its bar, which has the same colour.
        drawn["marker"] = {**drawn["marker"], "size": 8, "line": {"color": "white", "width": 1.5}}
    return drawn


def with_most_hosts(table: pd.DataFrame) -> pd.DataFrame:
    """Return the runs, or the rows of regions, with the most hosts."""
    largest_systems: pd.DataFrame = table[table["replicas"] == table["replicas"].max()]
    return largest_systems


@theme.plot(
    "Fastest protocol by region",
    "Each label names the protocol with the lowest median latency in a region. Grey means a tie "
    f"(within {TIE_SHARE:.0%}) or an inconclusive comparison. Squares mark regions with a host.",
    caption="The protocol with the lowest median latency per client region. Grey means a tie "
    f"(within {TIE_SHARE:.0%}) or an inconclusive comparison. Squares mark regions with a host. "
    f"{{numbers}}",
    applies_to=has_map,
)
def latency_map(regions: pd.DataFrame, view: View = AUTOMATIC) -> go.Figure:
    """Plot a map, by default for the most hosts. `regions` is as for `latency_by_region`."""
    if view.rows or view.columns:
        raise InputError("figure 'latency_map' has one panel; its only option is where")
    if varies(regions["replicas"]):
        hosts = regions["replicas"][view.is_shown(regions)].max()
        view = replace(view, where={**view.where, "replicas": hosts})
    layout = place_settings(regions, NO_SUITE, view, x="", directions=[])
    labels = {}
    colours = []
    winners = []
    for region, rows in layout.points.groupby("region"):
        # `leading` returns the best point, and then all that are not clearly behind it.
        best, *tied = leading(points_in(rows), "latency_ms_p50")
        protocols = sorted(point["protocol"] for point in (best, *tied))
        names = ", ".join(theme.label(protocol) for protocol in protocols)
        if tied:
            verdicts = {compare(best, other, "latency_ms_p50").as_measured for other in tied}
            names = f"{'tie' if verdicts == {Verdict.TIE} else 'inconclusive'}: {names}"
        labels[str(region)] = f"{names}<br>{measure_text(best, 'latency_ms_p50', 'ms')}"
        colours.append(theme.MUTED if tied else theme.colour(best["protocol"]))
        winners.append(best)
    figure = with_printed_values(world_map.labelled_map(latency_map.title, labels), layout.note)
    return figure.add_scatter(
        x=[PLACES[region].longitude for region in labels],
        y=[PLACES[region].latitude for region in labels],
        mode="markers",
        marker={
            "color": colours,
            "size": 12,
            "symbol": ["square" if cell(point, "has_host") else "circle" for point in winners],
        },
        hovertext=[place_name(region) for region in labels],
        hoverinfo="text",
        customdata=[cell(point, "run") for point in winners],
    )
