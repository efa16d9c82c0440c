"""Writes the labels that appear when the mouse hovers over a point of a figure."""

import math
from collections.abc import Mapping, Sequence
from typing import Any

import pandas as pd

from dashboards.figures.drawing.curves import LATENCIES, Curve
from dashboards.figures.style import setting_labels, theme
from experiments.schema import (
    MEASURES,
    MEDIAN,
    THROUGHPUT,
    Bottleneck,
    Point,
    RunOrPoint,
    short_name,
)
from experiments.text import measure_with_unit


def marker_attributes(points: pd.DataFrame, texts: Sequence[str]) -> dict[str, Any]:
    """Return the attributes of a trace that give each point its hover label and its row name.

    A click on a point reports the row name, which is its entry in the index of `points`.
    """
    # A list, because Plotly does not return the elements of an array in click events.
    return {"hovertext": texts, "hoverinfo": "text", "customdata": points.index.tolist()}


def hover_text(
    name: str,
    row: Point,
    further: Mapping[str, str] = {},
    measure: str = "",
    percentile: str = "p99",
) -> str:
    """Return a point's hover label: its name, throughput, median, `percentile` and bottleneck.

    The plotted `measure` gets a line if it is none of these. The lines in `further` come last.
    """
    latencies = {MEDIAN: "median"}
    if percentile in LATENCIES:  # Points have no p90.
        latencies.setdefault(LATENCIES[percentile], percentile)
    facts = {
        "Throughput": measure_with_unit(row, THROUGHPUT),
        "Latency": ", ".join(
            f"{label} {measure_with_unit(row, key)}" for key, label in latencies.items()
        ),
    }
    if measure in MEASURES and measure not in (THROUGHPUT, *latencies):
        facts[MEASURES[measure].label] = measure_with_unit(row, measure)
    if row["limited_by"]:
        facts["Bottleneck"] = short_name(Bottleneck.of(row))
    parts = dict.fromkeys([*name.split(", "), *setting_labels.hosts_and_load(row)])
    return theme.hover(", ".join(parts), {**facts, **further})


def curve_hovers(curve: Curve, measure: str) -> list[str]:
    """Return the hover label of each point of a curve."""
    return [hover_text(curve.name, point, {}, measure, curve.percentile) for point in curve.records]


def has_unmodelled_cpu(row: RunOrPoint) -> bool:
    """Return whether a run or a point has served requests without any CPU time."""
    return row["throughput_rps"] > 0 and math.isnan(row["cpu_us_per_request"])
