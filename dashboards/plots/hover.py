"""Writes the labels that appear when the mouse hovers over a point of a figure."""

import math
from collections.abc import Mapping, Sequence
from typing import Any

import pandas as pd

from dashboards.plots.curves import PERCENTILES
from dashboards.style import setting_labels, theme
from experiments.results.bottlenecks.limit_words import limit_name
from experiments.results.rows import Point, RunOrPoint

_MBIT_PER_BYTE = 8e-6


def marker_attributes(points: pd.DataFrame, texts: Sequence[str]) -> dict[str, Any]:
    """Return the attributes of a trace that give each point its hover label and its row name.

    A click on a point reports the row name, which is its entry in the index of `points`.
    """
    # A list, because Plotly does not return the elements of an array in click events.
    return {"hovertext": texts, "hoverinfo": "text", "customdata": points.index.tolist()}


def hover_text(name: str, row: Point, further: Mapping[str, str] = {}) -> str:
    """Return the hover label of a point.

    It lists the results, then the lines in `further`, then the settings that are not default.
    """
    facts = {
        "Hosts": f"{row['replicas']}",
        "Clients": f"{row['clients']:,.0f}",
        "Throughput": theme.measured(row, "throughput_rps", "requests/s"),
        **_size_facts(row),
    }
    if row["limited_by"]:
        facts["Limited by"] = limit_name(row)
    if math.isfinite(row["capacity_rps"]):
        capacity = theme.format_si(row["capacity_rps"], "requests/s")
        facts["Computed limit"] = f"{capacity} ({row['bottleneck']})"
    for percentile, measure in PERCENTILES.items():
        facts[f"Latency {percentile}"] = theme.measured(row, measure, "ms")
    facts["CPU of all hosts"] = cpu_per_request(row)
    facts["Repeats"] = f"{row['repeats']:.0f}"
    return theme.hover(name, {**facts, **further, **setting_labels.hover_lines(row)})


def cpu_per_request(row: RunOrPoint) -> str:
    """Return the CPU time per request on all hosts, given the row of a run or point."""
    if row["throughput_rps"] > 0 and math.isnan(row["cpu_us_per_request"]):
        return theme.NOT_MODELLED
    return theme.measured(row, "cpu_us_per_request", "µs/request")


def _size_facts(row: Point) -> dict[str, str]:
    """Return the size of a point's requests and their goodput, or the size of its records."""
    size = f"{row['request_bytes']:,.0f} bytes"
    if row["service"] == "kv":
        return {} if row["kv_trace"] else {"Record size": size}
    goodput_mbit_s = row["throughput_rps"] * row["request_bytes"] * _MBIT_PER_BYTE
    return {"Request size": size, "Goodput": f"{theme.format_significant(goodput_mbit_s)} Mbit/s"}
