"""Plots the distribution of the latency: of several protocols, or of one run."""

from collections.abc import Mapping
from typing import Any

import numpy as np
import pandas as pd
import plotly.graph_objects as go

from dashboards.plots.curves import busiest, has_few_settings, split_into_curves, step_line
from dashboards.style import theme
from experiments.results.statistics import distribution, in_window, measured_window
from experiments.results.window_latency import waiting_at

FEW_REQUESTS = 10
"""Minimum number of requests above a percentile for it to be meaningful."""


def _in_window(
    run: Mapping[Any, Any], timeline: pd.DataFrame, latency: pd.DataFrame
) -> pd.DataFrame:
    """Return the histograms of the measurement window, with the requests that wait at its end.

    The tables contain only that run.
    """
    span = measured_window(run)
    answered = latency[latency["bin"].isin(in_window(timeline, *span)["bin"])]
    return pd.concat([answered, waiting_at(latency, sum(span))])


def _from_zero(found: pd.DataFrame) -> pd.DataFrame:
    """Return a `distribution` that starts at share 0, with the number of requests `beyond`."""
    found = pd.concat([found.head(1).assign(share=0.0, count=0), found], ignore_index=True)
    return found.assign(beyond=found["count"].sum() - found["count"].cumsum())


# --- Several protocols --------------------------------------------------------------------------


def at_highest_load(runs: pd.DataFrame) -> pd.DataFrame:
    """Return the runs with the highest offered load, and with the most clients of each curve."""
    rates = runs["arrival_rate_rps"]
    return busiest(runs[rates.isin([0, rates.max()])])


@theme.plot(
    "Latency distribution by protocol",
    "Each protocol is shown at its highest load, with all repeats pooled. Left: the share of "
    "requests that took at most the given time. Right: the share that took longer, which shows the "
    f"tail. A tail ends where fewer than {FEW_REQUESTS} samples remain.",
    caption="Cumulative distribution of the latency {high_load}, and its complement on a "
    f"logarithmic scale, which ends where fewer than {FEW_REQUESTS} samples remain. {{pooled}}",
    suits=has_few_settings,
)
def latency_cdf(runs: pd.DataFrame, timeline: pd.DataFrame, latency: pd.DataFrame) -> go.Figure:
    """Plot the CDF and the CCDF of the latency, one line per curve. All runs must be valid."""
    figure = theme.panels(latency_cdf.title, cols=2, shared_xaxes="all", horizontal_spacing=0.1)
    shown_ms, rarest = [], 0.1
    for curve in split_into_curves(at_highest_load(runs)):
        repeats = (
            _in_window(
                run, *(each[each["run_id"] == run["run_id"]] for each in (timeline, latency))
            )
            for run in curve.records
        )
        found = _from_zero(distribution(pd.concat(repeats)))
        # The last step ends at the smallest share that has enough samples.
        tail = found[found["beyond"].shift(fill_value=FEW_REQUESTS) >= FEW_REQUESTS]
        longer = (tail["beyond"].clip(lower=FEW_REQUESTS) / found["count"].sum()).clip(upper=1)
        parts = {"at most": (found, found["share"]), "more than": (tail, longer)}
        for column, (relation, (rows, shares)) in enumerate(parts.items(), 1):
            hover = f"%{{y:.3~%}} took {relation} %{{x:.3~f}} ms"
            line = step_line(curve, rows["latency_ms"], shares, hover, is_first=column == 1)
            figure.add_trace(line.update(customdata=[curve.rows.index[0]] * len(rows)), 1, column)
        shown_ms += found["latency_ms"].tolist()
        rarest = min([rarest, *longer])
    figure.update_xaxes(theme.padded_log_axis("Latency (ms)", shown_ms, theme.PLAIN_TICKS))
    figure.update_yaxes(title_text="CDF", tickformat=".0%", range=[0, 1.02], col=1)
    powers = [np.floor(np.log10(rarest)), 0.05]
    tail_axis = {"type": "log", "dtick": 1, "tickformat": ".4~%", "range": powers}
    return figure.update_yaxes(tail_axis, title_text="CCDF", col=2)


# --- One run ------------------------------------------------------------------------------------


_LABELLED_SHARES = (0.5, 0.9, 0.99, 0.999, 0.9999)
_RAREST = 10 * 1 / (1 - _LABELLED_SHARES[-1])
"""Largest x of a point, beyond the end of the axis. The last request would be at infinity."""


@theme.plot(
    "Latency distribution",
    "Left: the latency by percentile. The line is dotted where fewer than 10 samples lie above "
    "it, because such values are noisy. Right: the number of requests by latency. Both show the "
    "measurement window.",
)
def latency_distribution(
    run: "pd.Series[Any]", latency: pd.DataFrame, timeline: pd.DataFrame
) -> go.Figure:
    """Plot the latencies of one run. The tables contain only that run."""
    found = distribution(_in_window(run.to_dict(), timeline, latency))
    figure = theme.panels(latency_distribution.title, cols=2, horizontal_spacing=0.1)
    line = theme.line(run["protocol"])
    figure.add_traces(_percentile_curve(found, line), rows=1, cols=1)
    figure.add_trace(_histogram(found, line), 1, 2)
    figure.update_xaxes(
        title={"text": "Percentile (%)"},
        type="log",
        tickvals=[1 / (1 - mark) for mark in _LABELLED_SHARES],
        ticktext=[f"{100 * mark:g}" for mark in _LABELLED_SHARES],
        range=[0, np.log10(1.2 / (1 - _LABELLED_SHARES[-1]))],
        col=1,
    )
    latency_axis = theme.padded_log_axis("Latency (ms)", found["latency_ms"], theme.PLAIN_TICKS)
    figure.update_yaxes(latency_axis, col=1)
    figure.update_xaxes(latency_axis, col=2)
    figure.update_yaxes(theme.linear_axis("Requests (count)"), col=2)
    return figure.update_layout(showlegend=False)


def _percentile_curve(found: pd.DataFrame, line: dict[str, Any]) -> list[go.Scatter]:
    """Return the latency by share of requests, dotted if fewer than `FEW_REQUESTS` took longer."""
    found = _from_zero(found)
    rarity = 1 / np.maximum(1 - found["share"], 1 / _RAREST)
    # The dotted part begins at the last point of the solid part.
    is_few = found["beyond"] < FEW_REQUESTS
    parts = {"solid": ~is_few.shift(fill_value=False), "dot": is_few | is_few.shift(-1)}
    hover = "%{text}% took at most %{y:.3~f} ms<extra></extra>"
    return [
        go.Scatter(
            x=rarity[part],
            y=found["latency_ms"][part],
            text=[f"{100 * share:.6g}" for share in found["share"][part]],
            mode="lines",
            line={**line, "dash": dash, "shape": "vh"},
            hovertemplate=hover,
        )
        for dash, part in parts.items()
    ]


def _histogram(found: pd.DataFrame, line: dict[str, Any]) -> go.Scatter:
    return go.Scatter(
        x=found["latency_ms"],
        y=found["count"],
        # If all requests had the same latency, there is only one point and no line.
        mode="lines" if len(found) > 1 else "markers",
        fill="tozeroy",
        line={**line, "shape": "hvh"},
        hovertemplate="%{y:,} took about %{x:.3~f} ms<extra></extra>",
    )
