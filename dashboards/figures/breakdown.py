"""Plots the latency breakdown: one stacked bar per protocol, with a segment per phase.

Means add up and medians do not, so a bar pools the sampled requests of all repeats.
"""

from collections import defaultdict
from collections.abc import Hashable, Iterator, Mapping, Sequence
from dataclasses import replace
from typing import NamedTuple

import numpy as np
import pandas as pd
import plotly.graph_objects as go

from dashboards.figures.drawing.curves import Curve, split_into_curves
from dashboards.figures.drawing.grid import Json, Subplot, draw_grid, height_for_bars, wrapped
from dashboards.figures.drawing.highest_load import (
    has_one_load,
    load_notes,
    with_drawn_runs,
    with_loads_in_labels,
)
from dashboards.figures.drawing.horizontal_bars import (
    end_labels,
    length_axis,
    name_axis,
    share_length_axis,
)
from dashboards.figures.drawing.layout import AUTOMATIC, Layout, Panel, View, place_settings
from dashboards.figures.serving_hosts import Split, host_groups, needed_split
from dashboards.figures.style import theme
from experiments.analysis import (
    LOADS,
    NO_SUITE,
    StoredTable,
    SweepContext,
    is_at_reference_rate,
    nearest_runs,
    usual_load,
)
from experiments.errors import InputError
from experiments.schema import (
    ALL,
    PHASE_COLUMNS,
    PHASES,
    RATE,
    SLOWEST,
    Phase,
    design_numbers,
    has_peaks,
    has_rates,
    mean_phases,
)
from experiments.suite import one_of
from experiments.text import OVERLOADED, format_three_digits, setting_phrase

REQUESTS = {ALL: "All requests", SLOWEST: "Slowest 1%"}
"""The values of the option `requests`, with their labels."""

_AXIS_TITLES = {ALL: "Mean latency (ms)", SLOWEST: "Mean of the slowest 1% (ms)"}

_DARK, _LIGHT = theme.SCHEMES["light"].ink, theme.SCHEMES["light"].paper
_COLOURS = {
    "phase_ms_client": ("#d9bfa3", _DARK),
    "phase_ms_to_host": ("#c5ccd6", _DARK),
    "phase_ms_batching": ("#f0c05a", _DARK),
    "phase_ms_dissemination": ("#6cc9ae", _DARK),
    "phase_ms_ordering": ("#6c5bd0", _LIGHT),
    "phase_ms_execution": ("#f4a3b8", _DARK),
    "phase_ms_to_client": ("#5f6b7a", _LIGHT),
}
"""Each phase's fill and text colour. The network legs are grey. No protocol has these fills."""

_BAR_PIXELS = 32
_HOVER_LINE_LENGTH = 44
_RATE = "arrival_rate_rps"


class _Bar(NamedTuple):
    curve: Curve
    hosts: str
    """The label of its serving hosts, or "" for all of them."""
    phases_ms: pd.Series[float]
    samples: int

    @property
    def name(self) -> str:
        return f"{self.curve.name}: {self.hosts}" if self.hosts else f"<b>{self.curve.name}</b>"

    @property
    def total_ms(self) -> float:
        return float(self.phases_ms.sum())


def has_breakdown(points: pd.DataFrame) -> bool:
    """Return whether the runs have recorded a latency breakdown."""
    return not traced_runs(points).empty


def traced_runs(runs: pd.DataFrame) -> pd.DataFrame:
    """Return the runs or points that have a breakdown."""
    return runs[runs.reindex(columns=PHASE_COLUMNS).notna().all(axis=1)]


@theme.plot(
    "Latency breakdown",
    "Each bar follows a request from left to right. A segment is the mean time in one phase, and "
    "the number after the bar is the total. Every phase includes queueing: hover over a segment "
    "to see for what. Thin bars split a protocol by serving host.",
    caption="Mean latency by phase. {pooled}",
    applies_to=has_breakdown,
)
def latency_breakdown(
    runs: pd.DataFrame,
    phases: pd.DataFrame | StoredTable,
    view: View = AUTOMATIC,
    requests: str = ALL,
    *,
    by_host: bool | None = None,
    context: SweepContext = NO_SUITE,
) -> go.Figure:
    """Plot the phases of "all" `requests`, or of the "slowest" 1%.

    `by_host` adds a bar per serving host. By default, hosts get bars only if they differ.
    """
    if requests not in REQUESTS:
        raise InputError(f"requests {requests!r}: {one_of(requests, REQUESTS)}")
    if isinstance(phases, pd.DataFrame):
        runs = runs[runs["run_id"].isin(phases["run_id"])]
    if runs.empty:
        raise InputError("figure 'latency_breakdown': these runs have no breakdown")
    layout = with_loads_in_labels(_place(runs, context, view))
    phases = StoredTable.of(phases).rows(layout.points)
    splits = _splits(layout, phases[phases["subset"] == ALL], by_host=by_host)
    bars = [
        [bar for each in panel.curves for bar in _bars(each, phases, requests, splits[each.name])]
        for panel in layout.panels
    ]
    subplots = _subplots(layout.panels, bars, _AXIS_TITLES[requests])
    printed = replace(layout, tuning="")
    figure = draw_grid(
        latency_breakdown.title,
        printed,
        subplots,
        notes=load_notes(printed) if has_one_load(layout) else (),
        marks=_remarks(layout, phases),
        prints_scales=False,
        panel_height=height_for_bars(subplots, _BAR_PIXELS),
        barmode="stack",
        uniformtext={"mode": "hide", "minsize": 10},
    )
    # Hiding a phase would leave the totals wrong.
    figure.layout.legend = {"traceorder": "normal", "itemclick": False, "itemdoubleclick": False}
    return with_drawn_runs(figure, layout)


# --- Numbers ------------------------------------------------------------------------------------


def _place(runs: pd.DataFrame, context: SweepContext, view: View) -> Layout:
    """Give the lowest, middle and highest load a column each, unless the view places the load."""
    load = usual_load(runs)
    if view.columns or load in (view.rows, *view.where):
        return place_settings(runs, context, view, x="")
    if has_rates(runs):
        return _place_rates(runs, context, view)
    if has_peaks(runs):
        return _place_search(runs, context, view)
    curves = split_into_curves(runs, load)
    shared = set.intersection(*(set(curve.rows[load]) for curve in curves))
    run_ids: list[str] = []
    for curve in curves:
        loads = sorted(shared if len(shared) > 1 else set(curve.rows[load]))
        is_kept = curve.rows[load].isin([loads[0], loads[len(loads) // 2], loads[-1]])
        run_ids.extend(curve.rows.loc[is_kept, "run_id"])
        if len(loads) > 1:
            view = replace(view, columns=load)
    return place_settings(runs[runs["run_id"].isin(run_ids)], context, view, x="")


def _place_search(runs: pd.DataFrame, context: SweepContext, view: View) -> Layout:
    """Put a peak search's lowest load beside its peak. Each protocol has its own client counts."""
    peak = place_settings(runs, context, view, x="", directions=["rows"])
    lowest = place_settings(runs, context, view, x="", directions=["rows"], at_load="lowest")
    have_same_rows = [row.labels for row in peak.panels] == [row.labels for row in lowest.panels]
    has_lower_loads = set(lowest.points["run_id"]) != set(peak.points["run_id"])
    if not (peak.tuning and has_lower_loads and have_same_rows and peak.printed == lowest.printed):
        return place_settings(runs, context, view, x="")
    tuning = "with the client counts and settings from the peak search"
    return replace(_side_by_side("clients", {"lowest load": lowest, "peak": peak}), tuning=tuning)


def _place_rates(runs: pd.DataFrame, context: SweepContext, view: View) -> Layout:
    """Put the reference rate beside each protocol's highest steady rate, if that differs.

    At a chosen operating point, the nearest measured rate takes the place of the highest.
    """
    rates, is_reference = runs[_RATE], is_at_reference_rate(runs, context)
    designs = design_numbers(runs)
    is_overloaded = runs["overloaded"].groupby([designs, rates]).transform("max") > 0
    highest_rps = rates.mask(is_overloaded & ~is_reference).groupby(designs).transform("max")
    is_highest = (runs["peak_role"] == RATE) & (rates == highest_rps)
    name = "highest steady rate"
    if (nearest := nearest_runs(runs)) is not None:
        is_highest, name = runs["run_id"].isin(nearest["run_id"]), "nearest measured rate"
    if is_reference.equals(is_highest):
        return place_settings(runs[is_reference], context, view, x="", pooled=[_RATE])
    reference, highest = (
        place_settings(runs[is_chosen], context, view, x="", directions=["rows"], pooled=[_RATE])
        for is_chosen in (is_reference, is_highest)
    )
    if [row.labels for row in reference.panels] != [row.labels for row in highest.panels]:
        return reference
    rate, *others = set(rates[is_reference])
    label = "reference rate" if others else setting_phrase(_RATE, rate)
    return _side_by_side(_RATE, {label: reference, name: highest})


def _side_by_side(load: str, layouts: Mapping[str, Layout]) -> Layout:
    """Join single-column layouts that have the same rows. Their names label the columns."""
    panels = [
        panel._replace(column=column, settings={load: label}, labels=[*panel.labels, label])
        for row in zip(*(layout.panels for layout in layouts.values()), strict=True)
        for column, (label, panel) in enumerate(zip(layouts, row, strict=True))
    ]
    *_, last = layouts.values()
    return replace(last, panels=panels, points=pd.concat(each.points for each in layouts.values()))


def _splits(layout: Layout, phases: pd.DataFrame, *, by_host: bool | None) -> Mapping[str, Split]:
    """Return the split per curve name. It is the same in all panels, so that their bars line up."""
    splits: defaultdict[str, Split] = defaultdict(lambda: Split.NONE)
    for curve in (curve for panel in layout.panels for curve in panel.curves):
        if by_host:
            splits[curve.name] = Split.EACH_HOST
        elif by_host is None:
            splits[curve.name] = max(splits[curve.name], needed_split(_rows_of(curve, phases)))
    return splits


def _rows_of(curve: Curve, phases: pd.DataFrame) -> pd.DataFrame:
    """Return a point's phases. An overloaded point has none: they grow with the run length."""
    return phases[phases["run_id"].isin([] if _is_overloaded(curve) else curve.rows["run_id"])]


def _is_overloaded(curve: Curve) -> bool:
    return bool(curve.rows["overloaded"].median() > 0)


def _bars(curve: Curve, phases: pd.DataFrame, requests: str, split: Split) -> Iterator[_Bar]:
    """Yield a point's overall bar, followed by the bars of its serving hosts."""
    rows = _rows_of(curve, phases)
    groups = {"": rows["host"].tolist(), **host_groups(rows[rows["subset"] == ALL], split)}
    for label, hosts in groups.items():
        served = rows[(rows["subset"] == requests) & rows["host"].isin(hosts)]
        yield _Bar(curve, label, mean_phases(served).fillna(0.0), int(served["samples"].sum()))


def _remarks(layout: Layout, phases: pd.DataFrame) -> Iterator[str]:
    """Yield the sentences that the figure's help and its caption add."""
    runs = layout.points
    if layout.tuning:
        yield f"The bars show runs {layout.tuning}."
    for clients, own in runs[runs["clients"] < runs["replicas"]].groupby("clients"):
        if phases.loc[phases["run_id"].isin(own["run_id"]), "leads"].all():
            load = setting_phrase("clients", clients)
            yield f"With {load}, only the leader's host serves requests."
    if (error_ms := np.max(runs.get("clock_error_ms", 0.0))) > 0:
        error = format_three_digits(error_ms)
        yield f"Clock skew may shift up to {error} ms between To host and To client."


# --- Drawing ------------------------------------------------------------------------------------


def _subplots(panels: Sequence[Panel], bars: Sequence[Sequence[_Bar]], title: str) -> list[Subplot]:
    """Return a subplot per panel. A row shares its bar names, and equal loads share a scale."""
    every_bar = [bar for own in bars for bar in own]
    phases = [each for each in PHASES if any(bar.phases_ms[each.column] for bar in every_bar)]
    curve_names = [bar.curve.name for bar in every_bar]
    bars_by_row: defaultdict[int, list[_Bar]] = defaultdict(list)
    for panel, own in zip(panels, bars, strict=True):
        bars_by_row[panel.row] += own

    subplots = []
    by_load: defaultdict[Hashable, list[Subplot]] = defaultdict(list)
    for panel, own in zip(panels, bars, strict=True):
        in_row = sorted(bars_by_row[panel.row], key=lambda bar: curve_names.index(bar.curve.name))
        x = length_axis(title, max((bar.total_ms for bar in own), default=0.0))
        ticks = {bar.name: bar.hosts or bar.name for bar in in_row}
        y = name_axis(ticks) | {"tickvals": list(ticks), "ticktext": list(ticks.values())}
        traces = [*(_segments(own, each) for each in phases), _totals(own)] if own else []
        subplot = Subplot(panel.row, panel.column, panel.labels, traces, x, y, "", f"{panel.row}")
        subplots.append(subplot)
        by_load[tuple(map(panel.settings.get, LOADS))].append(subplot)
    for alike in by_load.values():
        share_length_axis(alike)
    return subplots


def _segments(bars: Sequence[_Bar], phase: Phase) -> Json:
    fill, ink = _COLOURS[phase.column]
    bars = [bar for bar in bars if bar.total_ms]
    lengths_ms = [float(bar.phases_ms[phase.column]) for bar in bars]
    return {
        "type": "bar",
        "orientation": "h",
        "name": phase.full_label,
        "legendgroup": phase.label,
        "x": lengths_ms,
        "y": [bar.name for bar in bars],
        "width": [0.52 if bar.hosts else 0.8 for bar in bars],
        "marker": {"color": fill, "line": {"width": 0}},
        "text": [format_three_digits(length_ms) if length_ms else "" for length_ms in lengths_ms],
        "textposition": "inside",
        "insidetextanchor": "middle",
        "textangle": 0,
        "textfont": {"color": ink, "size": 11},
        "hoverinfo": "text",
        "hovertext": [_hover_text(bar, phase) for bar in bars],
        "customdata": [bar.curve.rows.index.tolist()[0] for bar in bars],
    }


def _totals(bars: Sequence[_Bar]) -> Json:
    names = [bar.name for bar in bars]
    return end_labels(names, [bar.total_ms for bar in bars], map(_total_text, bars))


def _total_text(bar: _Bar) -> str:
    if _is_overloaded(bar.curve):
        return OVERLOADED
    if not bar.samples:
        return "none sampled" if bar.hosts else "too few samples"
    return (
        format_three_digits(bar.total_ms)
        if bar.hosts
        else f"<b>{format_three_digits(bar.total_ms)}</b>"
    )


def _hover_text(bar: _Bar, phase: Phase) -> str:
    length_ms = bar.phases_ms[phase.column]
    facts = {
        phase.label: f"{format_three_digits(length_ms)} ms ({length_ms / bar.total_ms:.0%})",
        "Total": f"{format_three_digits(bar.total_ms)} ms",
        "Sampled requests": f"{bar.samples:,}",
    }
    meaning = wrapped(f"{phase.label} is the time {phase.meaning}.", _HOVER_LINE_LENGTH)
    return f"{theme.hover(bar.name, facts)}<br><br>{meaning}"
