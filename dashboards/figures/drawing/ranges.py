"""Finds the range that an axis needs for its traces. Axes and traces are dicts for Plotly."""

from collections.abc import Iterable, Mapping
from typing import Any

import numpy as np
from numpy.typing import NDArray

from experiments.text import plain_values

_PADDING_SHARE = 0.07
"""How far a range reaches beyond its values, as a share of their span."""
_PADDING_DECADES = 0.4
"""How far a logarithmic range reaches beyond a single value. That gives it three ticks."""


def range_for(
    axis: Mapping[str, Any], traces: Iterable[Mapping[str, Any]], letter: str
) -> tuple[float, float]:
    """Return the ends of a numeric "x" or "y" axis, with room for the markers of its traces.

    On a logarithmic axis they are exponents. A linear axis keeps the range that it has.
    """
    is_log = axis.get("type") == "log"
    values = np.concatenate([[], *(_extent(trace, letter) for trace in traces)])
    places = np.log10(values[values > 0]) if is_log else values
    places = places[np.isfinite(places)]
    start, end = axis.get("range") or (0, 1)
    if not places.size or ("range" in axis and not is_log):
        return start, end
    low, high = float(places.min()), float(places.max())
    if "range" in axis:  # It ends at round numbers, on which a marker may lie.
        padding = _PADDING_SHARE * (end - start)
        return min(start, low - padding), max(end, high + padding)
    if axis.get("rangemode") == "tozero" and not is_log and low >= 0:
        return 0, (1 + _PADDING_SHARE) * high or 1
    around_single_value = _PADDING_DECADES if is_log else abs(high) / 2 or 1
    padding = _PADDING_SHARE * (high - low) or around_single_value
    return low - padding, high + padding


def _extent(trace: Mapping[str, Any], letter: str) -> NDArray[np.float64]:
    """Return the coordinates of a trace on one axis, and the ends of its error bars."""
    middle = plain_values(trace[letter]).astype(float)
    bars = trace.get(f"error_{letter}") or {}
    if "array" not in bars:
        return middle
    above = middle + plain_values(bars["array"])
    below = middle - plain_values(bars.get("arrayminus", bars["array"]))
    return np.concatenate([middle, above, below])
