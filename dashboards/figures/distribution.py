"""Plots the distribution of the latency: of several protocols, or of one run.

The table `timeline` has the times of a run's bins, and the table `latency` has a histogram for
each. Only the bins of the measurement window count. `distribution` adds histograms up to one row
for each bucket, with its `count` and the cumulative `share` of the requests.
"""

from collections.abc import Sequence
from itertools import chain
from typing import Any

import numpy as np
import pandas as pd
import plotly.graph_objects as go

from dashboards.figures.drawing.curves import Curve, varies
from dashboards.figures.drawing.grid import Json, Subplot, draw_grid
from dashboards.figures.drawing.highest_load import (
    has_points,
    load_notes,
    place_at_highest_load,
    with_drawn_runs,
)
from dashboards.figures.drawing.layout import AUTOMATIC, View
from dashboards.figures.drawing.traces import step_line
from dashboards.figures.style import theme
from experiments.analysis import (
    NO_SUITE,
    SweepContext,
    distribution,
    histogram,
    in_window,
    measured_window,
    waiting_at,
)
from experiments.schema import Run, as_run

FEW_REQUESTS = 10
"""Minimum number of requests above a percentile for it to be meaningful."""

_CDF_AXIS = {"title": {"text": "CDF"}, "tickformat": ".0%", "range": [0, 1.02]}


def _window_histograms(run: Run, timeline: pd.DataFrame, latency: pd.DataFrame) -> pd.DataFrame:
    """Return the measurement window's histograms, including requests still pending at its end.

    The tables contain only that run.
    """
    start_s, length_s = measured_window(run)
    bins = in_window(timeline, start_s, length_s)["bin"]
    answered = latency[latency["bin"].isin(bins)]
    return pd.concat([answered, waiting_at(latency, start_s + length_s)])


def _cumulative_steps(buckets: pd.DataFrame) -> pd.DataFrame:
    """Prepare the result of `distribution` for a cumulative line.

    This adds a first row at share 0, and the column `beyond`: how many requests took longer.
    """
    start = buckets.head(1).assign(share=0.0, count=0)
    steps = pd.concat([start, buckets], ignore_index=True)
    return steps.assign(beyond=steps["count"].sum() - steps["count"].cumsum())


# --- Several protocols --------------------------------------------------------------------------


@theme.plot(
    "Latency distribution by protocol",
    "All repeats are pooled. Left (CDF): the fraction of requests that finished within a given "
    "time. Right (CCDF): the fraction that took longer. The tail is cut off where fewer than "
    f"{FEW_REQUESTS} samples remain.",
    caption=f"Latency CDF {{drawn_load}}, and CCDF on a log scale, cut off where fewer than "
    f"{FEW_REQUESTS} samples remain. {{pooled}}",
    applies_to=has_points,
)
def latency_cdf(
    runs: pd.DataFrame,
    timeline: pd.DataFrame,
    latency: pd.DataFrame,
    view: View = AUTOMATIC,
    *,
    context: SweepContext = NO_SUITE,
) -> go.Figure:
    """Plot the CDF and the CCDF of the latency at the highest load. All runs must be valid."""
    layout = place_at_highest_load(runs, context, view)
    latency = latency[latency["run_id"].isin(layout.points["run_id"])]
    pairs = [
        [_share_lines(curve, _pool_repeats(curve, timeline, latency)) for curve in panel.curves]
        for panel in layout.panels
    ]
    shown_ms = [latency_ms for cdf, _ in chain(*pairs) for latency_ms in cdf["x"]]
    x = theme.padded_log_axis("Latency (ms)", shown_ms, theme.PLAIN_TICKS)
    tail_axis = _tail_axis([tail for _, tail in chain(*pairs)])
    subplots = []
    for panel, own in zip(layout.panels, pairs, strict=True):
        cdfs, tails = [cdf for cdf, _ in own], [tail for _, tail in own]
        left = 2 * panel.column
        subplots += [
            Subplot(panel.row, left, panel.labels, cdfs, x, _CDF_AXIS, "latency"),
            Subplot(panel.row, left + 1, panel.labels, tails, x, tail_axis, "latency"),
        ]
    title = latency_cdf.title if varies(layout.points["protocol"]) else latency_distribution.title
    figure = draw_grid(title, layout, subplots, notes=load_notes(layout))
    return with_drawn_runs(figure, layout)


def _tail_axis(tails: Sequence[Json]) -> Json:
    # It reaches at least 1%, so that it has three ticks.
    lowest_share = min([0.01, *(share for tail in tails for share in tail["y"])])
    exponents = [np.floor(np.log10(lowest_share)), 0.05]  # It ends a little above 100%.
    scale = {"type": "log", "dtick": 1, "tickformat": ".4~%", "range": exponents}
    return {"title": {"text": "CCDF"}, **scale}


def _pool_repeats(curve: Curve, timeline: pd.DataFrame, latency: pd.DataFrame) -> pd.DataFrame:
    """Return the histograms of the measurement windows of all runs of a curve."""
    histograms = []
    for run in map(as_run, curve.records):
        run_timeline = timeline[timeline["run_id"] == run["run_id"]]
        run_latency = latency[latency["run_id"] == run["run_id"]]
        histograms.append(_window_histograms(run, run_timeline, run_latency))
    return pd.concat(histograms)


def _share_lines(curve: Curve, histograms: pd.DataFrame) -> tuple[Json, Json]:
    """Return the CDF of a curve, and its tail (the CCDF)."""

    def line(steps: pd.DataFrame, shares: pd.Series[float], relation: str) -> Json:
        hover = f"%{{y:.3~%}} took {relation} %{{x:.3~f}} ms"
        drawn = step_line(curve, steps["latency_ms"], shares, hover, is_first=True)
        first_run = curve.rows.index[0]  # A click on the line opens it.
        return dict(drawn.to_plotly_json(), customdata=[first_run] * len(steps))

    steps = _cumulative_steps(distribution(histograms))
    # The tail ends with the first step that has too few requests beyond it.
    tail = steps[steps["beyond"].shift(fill_value=FEW_REQUESTS) >= FEW_REQUESTS]
    count_beyond = tail["beyond"].clip(lower=FEW_REQUESTS)
    share_beyond = (count_beyond / steps["count"].sum()).clip(upper=1)
    return line(steps, steps["share"], "at most"), line(tail, share_beyond, "more than")


# --- One run ------------------------------------------------------------------------------------


_LABELLED_SHARES = (0.5, 0.9, 0.99, 0.999, 0.9999)
"""The percentiles on the axis. A share is drawn at its rarity, 1 / (1 - share): 100 for 99%."""

_RARITY_MAX = 1.2 / (1 - _LABELLED_SHARES[-1])
"""The end of the axis. The line ends there, although the slowest request has an infinite rarity."""


@theme.plot(
    "Latency distribution",
    "Left: latency by percentile, dotted where fewer than 10 slower samples make it noisy. Right: "
    "the latency histogram. Both cover the measurement window.",
)
def latency_distribution(
    run: pd.Series[Any], latency: pd.DataFrame, timeline: pd.DataFrame
) -> go.Figure:
    """Plot the latencies of one run. The tables contain only that run."""
    measured = _window_histograms(as_run(run), timeline, latency)
    buckets = distribution(measured)
    figure = theme.panels(latency_distribution.title, cols=2, horizontal_spacing=0.1)
    line = theme.line(run["protocol"])
    figure.add_traces(_percentile_curve(buckets, line), rows=1, cols=1)
    figure.add_trace(_histogram_line(histogram(measured), line), 1, 2)
    figure.update_xaxes(
        title={"text": "Percentile (%)"},
        type="log",
        tickvals=[1 / (1 - share) for share in _LABELLED_SHARES],
        ticktext=[f"{100 * share:g}" for share in _LABELLED_SHARES],
        range=[0, np.log10(_RARITY_MAX)],
        fixedrange=True,  # Zooming could not label the values between these ticks.
        col=1,
    )
    latency_axis = theme.padded_log_axis("Latency (ms)", buckets["latency_ms"], theme.PLAIN_TICKS)
    figure.update_yaxes(latency_axis, col=1)
    figure.update_xaxes(latency_axis, col=2)
    figure.update_yaxes(theme.linear_axis("Requests"), col=2)
    return figure.update_layout(showlegend=False)


def _percentile_curve(buckets: pd.DataFrame, line: dict[str, Any]) -> list[go.Scatter]:
    """Return the latency by share of requests, dotted if fewer than `FEW_REQUESTS` took longer."""
    steps = _cumulative_steps(buckets)
    steps = steps[steps["share"].shift(fill_value=0.0) < 1 - 1 / _RARITY_MAX]
    rarity = 1 / np.maximum(1 - steps["share"], 1 / _RARITY_MAX)
    # Each part reaches one step into the other, so that the line has no gap.
    is_few = steps["beyond"] < FEW_REQUESTS
    is_solid = ~is_few.shift(fill_value=False)
    is_dotted = is_few | is_few.shift(-1)
    hover = "%{text}% took at most %{y:.3~f} ms<extra></extra>"
    return [
        go.Scatter(
            x=rarity[is_in_part],
            y=steps["latency_ms"][is_in_part],
            text=[f"{100 * share:.6g}" for share in steps["share"][is_in_part]],
            mode="lines",
            line={**line, "dash": dash, "shape": "vh"},
            hovertemplate=hover,
        )
        for dash, is_in_part in (("solid", is_solid), ("dot", is_dotted))
    ]


def _histogram_line(buckets: pd.DataFrame, line: dict[str, Any]) -> go.Scatter:
    return go.Scatter(
        x=buckets["latency_ms"],
        y=buckets["count"],
        # If all requests had the same latency, there is only one point and no line.
        mode="lines" if len(buckets) > 1 else "markers",
        fill="tozeroy",
        line={**line, "shape": "hvh"},
        hovertemplate="%{y:,} took about %{x:.3~f} ms<extra></extra>",
    )
