"""Plots the effect of partial partitions: leader changes, downtime, and throughput.

In a partial partition, only some links between hosts are cut. Each case of the experiment cuts
other links, and becomes a group of bars with one bar for each protocol.
"""

from dataclasses import replace

import pandas as pd
import plotly.graph_objects as go

from dashboards.figures.drawing import facets
from dashboards.figures.drawing.builders import Axis
from dashboards.figures.drawing.curves import points_with
from dashboards.figures.drawing.layout import AUTOMATIC, View, place_settings
from dashboards.figures.style import theme
from dashboards.figures.time_series.events import events_in_window
from experiments.analysis import NO_SUITE, SweepContext, measured_window, replies_by_bin
from experiments.schema import DOWNTIME, Run, runs_in
from experiments.suite import BIN_S

AFTER_S = 2.0
"""The last part of the measurement window, in which the throughput should have recovered."""

_RECOVERED = Axis("throughput_after", "Throughput recovered (%)", ".0%")


def has_partitions(points: pd.DataFrame) -> bool:
    """Return whether all points have broken links, and there are several kinds of them."""
    is_cut = points["faults"].str.contains("cut", regex=False)
    return bool(is_cut.all()) and points["case"].nunique() > 1


@theme.plot(
    "Effect of partial partitions",
    "Top: leader changes. Middle: downtime, the longest time that any client waited for a reply. "
    f"Bottom: throughput in the last {AFTER_S:g} s, relative to pre-fault throughput.",
    caption="Effect of partial partitions: leader changes (top), downtime (middle), and "
    f"throughput in the last {AFTER_S:g} s relative to pre-fault throughput (bottom).",
    applies_to=has_partitions,
)
def costs_of_broken_links(
    runs: pd.DataFrame,
    timeline: pd.DataFrame,
    events: pd.DataFrame,
    view: View = AUTOMATIC,
    *,
    context: SweepContext = NO_SUITE,
) -> go.Figure:
    """Plot three measures of each case as bars, one for each protocol. All runs must be valid."""
    shares = [_throughput_after(run, timeline, events) for run in runs_in(runs)]
    points = points_with(runs.assign(throughput_after=shares), _RECOVERED.column)
    points = points.assign(
        changes_label=[f"{count:g}" for count in points["leader_changes"]],
        recovered_label=[f"{share:.0%}" for share in points[_RECOVERED.column]],
    )
    layout = place_settings(points, context, view, x="case", directions=("columns",))
    changes = replace(Axis.of("leader_changes"), ticks=theme.WHOLE_TICKS)
    measures = [facets.Shown(y) for y in (changes, Axis.of(DOWNTIME), _RECOVERED)]
    numbers = {"leader_changes": "changes_label", _RECOVERED.column: "recovered_label"}
    figure = facets.bars(costs_of_broken_links.title, layout, measures, numbers=numbers)
    # Leader changes are whole numbers, so their axis has whole steps, at most about four.
    step = 1 + layout.points["leader_changes"].max() // 4
    return figure.update_yaxes(dtick=step, selector={"tickformat": theme.WHOLE_TICKS})


def _throughput_after(run: Run, timeline: pd.DataFrame, events: pd.DataFrame) -> float:
    """Return the throughput at the end of the window, relative to before the first fault."""
    run_timeline = timeline[timeline["run_id"] == run["run_id"]]
    replies = replies_by_bin(run_timeline, *measured_window(run))
    fault_times_s = [event.time_s for event in events_in_window(run, events) if event.is_fault]
    bins_before = round(min(fault_times_s, default=0.0) / BIN_S)
    bins_after = round(AFTER_S / BIN_S)
    if bins_before == 0:
        return float("nan")
    return float(replies[-bins_after:].mean() / replies[:bins_before].mean())
