"""Plots the effect of partial partitions: leader changes, waits of clients, and throughput."""

from collections.abc import Mapping
from typing import Any

import pandas as pd
import plotly.graph_objects as go

from dashboards.plots.curves import group_names
from dashboards.plots.time_series.events import events_in_window
from dashboards.style import theme
from experiments.results import statistics
from experiments.results.variants import with_variants
from experiments.suite.run_config import BIN_S

AFTER_S = 2.0
"""The last part of the measured window, in which the throughput should have recovered."""

_ROWS = {
    "leader_changes": ("Leader changes<br>(count)", theme.PLAIN_TICKS),
    "unavailability_s": ("Longest wait<br>of a client (s)", theme.PLAIN_TICKS),
    "throughput_after": ("Throughput<br>recovered (%)", ".0%"),
}
"""The measure of each row, with the title and tick format of its axis."""


def has_partitions(points: pd.DataFrame) -> bool:
    """Return whether all points have broken links, and there are several kinds of them."""
    is_cut = points["faults"].str.contains("cut", regex=False)
    return bool(is_cut.all()) and points["case"].nunique() > 1


@theme.plot(
    "Effect of partial partitions",
    "A leader that is still connected to a majority should stay, and clients should hardly "
    "notice. Top: how often the leader changed. Middle: the longest time that a client waited for "
    f"a reply. Bottom: the throughput in the last {AFTER_S:g} s, relative to that before the "
    "first fault. Bars are medians of the repeats.",
    caption="Effect of partial partitions: leader changes (top), the longest wait of a client "
    f"(middle), and the throughput in the last {AFTER_S:g} s relative to that before the "
    "first fault (bottom). {medians}",
)
def costs_of_broken_links(
    runs: pd.DataFrame, timeline: pd.DataFrame, events: pd.DataFrame
) -> go.Figure:
    """Plot three measures of each case as bars, one for each protocol. All runs must be valid."""
    shares = [_throughput_after(run, timeline, events) for run in runs.to_dict("records")]
    measured = runs.assign(throughput_after=shares, group=group_names(runs["case"]))
    measured = with_variants(measured).sort_values(["case", "protocol"])
    repeats = measured.assign(run=measured.index).groupby(["protocol", "group"], sort=False)
    bars = repeats.agg({**dict.fromkeys(_ROWS, "median"), "run": "first"}).reset_index()
    figure = theme.panels(
        costs_of_broken_links.title,
        rows=len(_ROWS),
        cols=1,
        shared_xaxes=True,
        vertical_spacing=0.06,
    )
    for row, (measure, (title, ticks)) in enumerate(_ROWS.items(), 1):
        for protocol, own in bars.groupby("protocol"):
            name = theme.label(str(protocol))
            figure.add_bar(
                x=own["group"],
                y=own[measure],
                name=name,
                legendgroup=name,
                offsetgroup=name,
                showlegend=row == 1,
                marker={"color": theme.colour(str(protocol))},
                hovertemplate=f"{name}: %{{y}}<extra></extra>",
                customdata=own["run"].tolist(),
                row=row,
                col=1,
            )
        figure.update_yaxes(theme.linear_axis(title, ticks), row=row)
    figure.update_yaxes(dtick=1 + bars["leader_changes"].max() // 4, row=1)  # Whole numbers.
    figure.update_xaxes({**theme.categories(measured["group"]), "showgrid": False})
    return figure.update_layout(height=640, barmode="group")


def _throughput_after(
    run: Mapping[Any, Any], timeline: pd.DataFrame, events: pd.DataFrame
) -> float:
    """Return the throughput at the end of the window, as a share of that before the first fault."""
    of_run = timeline[timeline["run_id"] == run["run_id"]]
    replies = statistics.replies_by_bin(of_run, *statistics.measured_window(run))
    faults_s = [event.time_s for event in events_in_window(run, events) if event.is_fault]
    before = replies[: round(min(faults_s, default=0.0) / BIN_S)]
    usual = before.mean() if len(before) else float("nan")
    return float(replies[-round(AFTER_S / BIN_S) :].mean() / usual)
