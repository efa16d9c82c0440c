"""Marks the operating point on latency curves, and the values that are interpolated.

A pale disc marks each curve's reading. An interpolated value has the sign "~", in any figure.
"""

from collections.abc import Iterator, Sequence
from typing import Any

import plotly.graph_objects as go

from dashboards.figures.drawing.curves import Curve
from dashboards.figures.drawing.grid import Json
from dashboards.figures.drawing.guides import guide, halo, legend_entry
from experiments.analysis import INTERPOLATED, READING, Cell, Estimate
from experiments.schema import THROUGHPUT
from experiments.text import measure_name

RATE_LINE = "rate"
SIGN = "interpolated"
"""The names of the two kinds of traces that need an explanation."""

_LINE = {"dash": "longdashdot", "width": 1.2}
_RATE = "arrival_rate_rps"


def discs(curve: Curve, measure: str, colour: str) -> Iterator[Json]:
    """Yield a disc on a curve's line of a measure, if it has a reading there."""
    for reading in filter(None, curve.rows[READING]):
        rate, latency = Estimate.of(reading, THROUGHPUT), Estimate.of(reading, measure)
        if not (rate.value > 0 and latency.value > 0):
            continue
        x, y = reading[_RATE], latency.value
        if not (rate.is_interpolated or latency.is_interpolated):
            yield halo(x, y, colour).to_plotly_json()
            continue
        disc = halo(x, y, colour, f"{curve.name}, {measure_name(measure)}, {SIGN}")
        yield disc.to_plotly_json() | {"meta": (INTERPOLATED,)}  # For the figure's CSV.
        yield _labels([x], [y], [f"{INTERPOLATED}<br> "], "top center", colour)  # Above the disc.


def signs(places: Sequence[Any], cells: Sequence[Cell], colour: str) -> Iterator[Json]:
    """Yield the sign beside each interpolated value of a curve whose numbers are not printed."""
    texts = [f" {INTERPOLATED}" if each.estimate.is_interpolated else "" for each in cells]
    if any(texts):
        yield _labels(places, [each.estimate.value for each in cells], texts, "top right", colour)


def rate_line(rate_rps: float, y_axis: Json) -> Json:
    """Return a vertical line across a panel."""
    ends = [10**end if y_axis.get("type") == "log" else end for end in y_axis["range"]]
    trace = guide([rate_rps] * 2, ends, _rate_text(rate_rps), line=_LINE)
    return dict(trace.update(meta=RATE_LINE, showlegend=False).to_plotly_json())


def rate_explanation(rate_rps: float) -> tuple[go.Scatter, str]:
    """Return the rate line's entry of the legend, and a sentence for the caption."""
    sentence = "The grey vertical line is the compared rate, and a pale disc the latency there."
    return legend_entry(_rate_text(rate_rps), line=_LINE), sentence


def sign_explanation() -> tuple[go.Scatter, str]:
    """Return the sign's entry of the legend, and a sentence for the caption."""
    entry = legend_entry(f"{INTERPOLATED} {SIGN}", marker={"color": "rgba(0, 0, 0, 0)"})
    return entry, f"{INTERPOLATED} marks a value that is interpolated between measured rates."


def _rate_text(rate_rps: float) -> str:
    return f"{rate_rps:,g} requests/s"


def _labels(
    x: Sequence[Any], y: Sequence[float], texts: Sequence[str], position: str, colour: str
) -> Json:
    look = {"textposition": position, "textfont": {"size": 16, "color": colour}}
    inert = {"hoverinfo": "skip", "showlegend": False, "cliponaxis": False}
    places = {"type": "scatter", "mode": "text", "x": x, "y": y}
    return {**places, "text": texts, "meta": SIGN, **look, **inert}
