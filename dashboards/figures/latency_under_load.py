"""Plots one percentile of the latency against throughput: the first figure of the dashboard.

The table of runs has no 90th percentile. It is computed here from the stored histograms, by the
same rules as the others, so that results of every release have it.
"""

import math
from dataclasses import replace
from typing import Any

import pandas as pd
import plotly.graph_objects as go

from dashboards.figures.drawing.builders import Axis
from dashboards.figures.drawing.curves import Curve, points_with
from dashboards.figures.drawing.facets import Shown, lines
from dashboards.figures.drawing.hover import hover_text
from dashboards.figures.drawing.layout import AUTOMATIC, View, place_settings
from dashboards.figures.drawing.traces import measured_line
from dashboards.figures.style import theme
from experiments.analysis import (
    NO_SUITE,
    Estimate,
    SweepContext,
    is_lower_bound,
    measured_window,
    percentiles_ms,
    usual_load,
    waiting_at,
    window_bins,
)
from experiments.errors import InputError
from experiments.schema import THROUGHPUT, Bound, Point, runs_in
from experiments.suite import one_of
from experiments.text import estimate_text

PERCENTILES = ("p50", "p90", "p99")
"""The percentiles that the figure can show."""

DEFAULT_PERCENTILE = "p99"

_P90 = "latency_ms_p90"
_SINGLE_PANEL_PIXELS = 220


@theme.plot(
    "Latency vs. throughput",
    "Lower and further right is better. A line turns upwards at saturation, where more load only "
    "adds latency.",
    caption="One latency percentile vs. throughput.",
)
def latency_under_load(
    runs: pd.DataFrame,
    latency: pd.DataFrame,
    percentile: str = DEFAULT_PERCENTILE,
    view: View = AUTOMATIC,
    *,
    context: SweepContext = NO_SUITE,
) -> go.Figure:
    """Plot p50, p90 or p99 of the latency vs. throughput, with a line for each curve.

    Raises InputError for another `percentile`.
    """
    percentile = view.percentile or percentile
    if percentile not in PERCENTILES:
        raise InputError(f"percentile {percentile!r}: {one_of(percentile, PERCENTILES)}")
    measure = f"latency_ms_{percentile}"
    if percentile == "p90":
        points = points_with(runs.assign(**{_P90: percentile_of_runs(runs, latency, 90.0)}), _P90)
    else:  # This saves going through the histograms of all runs.
        points = points_with(runs.assign(**{_P90: math.nan}), _P90)
    layout = place_settings(
        points, context, replace(view, percentile=percentile), x=usual_load(points)
    )
    return lines(
        f"{latency_under_load.title}, {percentile}",
        layout,
        [Shown(Axis(measure, f"Latency, {percentile} (ms)", theme.PLAIN_TICKS, is_log=True))],
        x=Axis.of(THROUGHPUT),
        draw=_line,
        panel_height=_SINGLE_PANEL_PIXELS if len(layout.panels) == 1 else 0,
    )


def percentile_of_runs(runs: pd.DataFrame, latency: pd.DataFrame, percent: float) -> list[float]:
    """Return a percentile of the latency of each run, in ms; nan if it has no histograms."""
    histograms = dict(list(latency.groupby("run_id")))
    latencies_ms = []
    for run in runs_in(runs):
        run_histograms = histograms.get(run["run_id"], latency.head(0))
        start_s, length_s = measured_window(run)
        answered = run_histograms[run_histograms["bin"].isin(window_bins(start_s, length_s))]
        waiting = waiting_at(run_histograms, start_s + length_s)
        latencies_ms.append(percentiles_ms(answered, waiting, {"wanted": percent})["wanted"])
    return latencies_ms


def _line(curve: Curve, x: str, y: str) -> list[dict[str, Any]]:
    trace = measured_line(curve, x, y)
    if y == _P90:
        trace["hovertext"] = [_hover_text(curve.name, point) for point in curve.records]
    return [trace]


def _hover_text(name: str, point: Point) -> str:
    # Runs record only whether the next higher percentile is a lower bound.
    bound: Bound = "at least" if is_lower_bound(point, "latency_ms_p95") else "exact"
    p90 = Estimate.of(point, _P90)._replace(bound=bound)
    return hover_text(name, point, {"Latency p90": estimate_text(p90, "ms")}, percentile="p90")
