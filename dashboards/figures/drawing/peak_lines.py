"""Marks each protocol's peak throughput beside its latency curve, as a dashed vertical line."""

from collections.abc import Iterator

import plotly.graph_objects as go

from dashboards.figures.drawing.curves import Curve
from dashboards.figures.drawing.grid import Json
from dashboards.figures.drawing.guides import guide, legend_entry
from experiments.analysis import PEAK
from experiments.schema import RATE
from experiments.text import cell_text

NAME = "peak"

_LINE = {"dash": "dash", "width": 1.2}
_LABEL_STEP_SHARE = 0.085
"""The offset between the labels of successive peaks, as a share of the y axis."""


def traces(curve: Curve, colour: str, y_axis: Json, label_row: int) -> Iterator[Json]:
    """Yield the line and its label, which stands `label_row` rows below the upper edge."""
    peak = curve.rows[PEAK].iloc[0]
    if peak.point["peak_role"] == RATE:  # The run at the peak is missing.
        return
    low, high = y_axis["range"]
    heights = [low, high, high - (high - low) * _LABEL_STEP_SHARE * label_row]
    bottom, top, label_y = (
        [10**each for each in heights] if y_axis.get("type") == "log" else heights
    )
    x = peak.estimate.value
    line = guide([x, x], [bottom, top], f"{curve.name}, {NAME}", line=_LINE | {"color": colour})
    yield line.update(meta=NAME).to_plotly_json()
    if not curve.is_baseline:
        yield {
            "type": "scatter",
            "mode": "text",
            "x": [x],
            "y": [label_y],
            "text": [f"{cell_text(peak, peak.estimate.mark)} "],
            "textposition": "bottom left",
            "textfont": {"size": 11, "color": colour},
            "hoverinfo": "skip",
            "cliponaxis": False,
        }


def explanation() -> tuple[go.Scatter, str]:
    """Return the entry of the legend, and a sentence for the caption."""
    return legend_entry(NAME, line=_LINE), "Dashed lines mark the peak throughputs."
