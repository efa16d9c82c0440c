"""Chooses the range and the labels of a numeric axis in print, so that they fit a known length.

Plotly would choose them only when it renders, which is too late to divide a page among panels.
Lengths are in pixels.
"""

import math
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from itertools import count, pairwise
from typing import Any, Self

import numpy as np
from numpy.typing import ArrayLike, NDArray

from dashboards.paper.print_style import SMALL_TEXT
from dashboards.paper.text_size import width_of
from dashboards.style import theme

_PADDING_SHARE = 0.07
"""How far a range reaches beyond its values, as a share of their span."""
_OVERHANG = 3
"""How far a label may reach beyond either end of a horizontal axis."""
_LABEL_GAP, _LINE_DISTANCE = 4, 1.35 * SMALL_TEXT
_LABELS_MAX = 8
_MANTISSAS = (range(1, 10), (1, 2, 5), (1, 3), (1,))
"""The labels within a power of ten on a logarithmic axis, from many to few."""
_PREFIXES = ("", "k", "M", "G", "T")


@dataclass(frozen=True)
class Scale:
    """The range of an axis, and its ticks. On a logarithmic axis, its ends are exponents."""

    low: float
    high: float
    is_log: bool
    values: Sequence[float] = ()
    labels: Sequence[str] = ()

    @classmethod
    def of(cls, axis: Any, values: NDArray[np.float64]) -> Self:
        """Return the range for some values on a Plotly axis, with room for their markers."""
        is_log = axis.type == "log"
        places = np.log10(values[values > 0]) if is_log else values
        places = places[np.isfinite(places)]
        if not places.size or (axis.range and not is_log):
            start, end = axis.range or (0, 1)
            return cls(start, end, is_log)
        low, high = float(places.min()), float(places.max())
        if axis.range:  # It ends at round numbers, on which a marker may lie.
            start, end = axis.range
            padding = _PADDING_SHARE * (end - start)
            return cls(min(start, low - padding), max(end, high + padding), is_log)
        if axis.rangemode == "tozero" and not is_log and low >= 0:
            return cls(0, (1 + _PADDING_SHARE) * high or 1, is_log)
        padding = _PADDING_SHARE * (high - low) or (0.3 if is_log else abs(high) / 2 or 1)
        return cls(low - padding, high + padding, is_log)

    @property
    def layout(self) -> dict[str, Any]:
        """The attributes of the Plotly axis."""
        ticks = {"tickmode": "array", "tickvals": self.values, "ticktext": self.labels}
        return {"range": [self.low, self.high], **ticks}

    def shares(self, values: ArrayLike) -> NDArray[np.float64]:
        """Return where values lie along the axis, from 0 to 1. Those without a place are nan."""
        places = np.asarray(values, float)
        if self.is_log:
            places = np.log10(np.where(places > 0, places, np.nan))
        return (places - self.low) / (self.high - self.low)

    def with_ticks(self, axis: Any, length: float) -> Self:
        """Return this scale with as many labels as have room along a Plotly axis."""
        is_horizontal = axis.plotly_name.startswith("x")
        fitting = self
        for values, labels in self._candidates(axis):
            scale = replace(self, values=values, labels=labels)
            fitting = scale._around_labels(length) if is_horizontal else scale
            if fitting._has_room(length, is_horizontal=is_horizontal):
                break
        return fitting

    def _candidates(self, axis: Any) -> Iterator[tuple[list[float], list[str]]]:
        """Yield ticks with their labels, from many to few."""
        if axis.ticktext:  # Each value of a setting keeps its tick, even without a label.
            yield list(axis.tickvals), list(axis.ticktext)
            short = [*map(_shortened, axis.tickvals, axis.ticktext)]
            for stride in range(1, len(short) + 1):
                labels = [text if at % stride == 0 else "" for at, text in enumerate(short)]
                yield list(axis.tickvals), labels
            return
        low, high = (10**self.low, 10**self.high) if self.is_log else (self.low, self.high)
        decades = [*self._decades()] if self.is_log else []
        is_wide = self.is_log and self.high - self.low > 0.6
        steps = [] if is_wide else [*_steps(low, high)]
        for values in [*steps, *decades] if steps else decades:
            inside = [
                value for value in values if low - 1e-9 * abs(low) <= value <= high * 1.000001
            ]
            if 2 <= len(inside) <= _LABELS_MAX:
                yield inside, [_label(value, axis.tickformat or "") for value in inside]

    def _decades(self) -> Iterator[list[float]]:
        exponents = range(math.floor(self.low), math.ceil(self.high) + 1)
        for mantissas in _MANTISSAS:
            yield [mantissa * 10.0**exponent for exponent in exponents for mantissa in mantissas]
        for stride in range(2, len(exponents)):
            yield [10.0**exponent for exponent in exponents if exponent % stride == 0]

    def _around_labels(self, length: float) -> Self:
        """Return this scale, extended so that its first and last label stay within the panel."""
        shares = self.shares(self.values)
        reach = np.array([width_of(text, SMALL_TEXT) / 2 - _OVERHANG for text in self.labels])
        reach = reach.clip(0) / length
        left = max(0.0, float(np.nanmax(reach - shares)))
        right = max(0.0, float(np.nanmax(shares + reach - 1)))
        span = (self.high - self.low) / max(0.5, 1 - left - right)
        return replace(self, low=self.low - left * span, high=self.high + right * span)

    def _has_room(self, length: float, *, is_horizontal: bool) -> bool:
        places = length * self.shares(self.values)
        labelled = [(place, text) for place, text in zip(places, self.labels, strict=True) if text]
        for (place, text), (next_place, next_text) in pairwise(labelled):
            widths = width_of(text, SMALL_TEXT) + width_of(next_text, SMALL_TEXT)
            needed = widths / 2 + _LABEL_GAP if is_horizontal else _LINE_DISTANCE
            if abs(next_place - place) < needed:
                return False
        return True


def _steps(low: float, high: float) -> Iterator[list[float]]:
    """Yield the multiples of ever larger round steps that lie between two numbers."""
    for exponent in count(math.floor(math.log10((high - low) / _LABELS_MAX))):
        for step in (factor * 10.0**exponent for factor in (1, 2, 5)):
            if step > high - low:
                return
            multiples = range(math.ceil(low / step - 1e-9), math.floor(high / step + 1e-9) + 1)
            yield [multiple * step for multiple in multiples]


def _shortened(value: float, label: str) -> str:
    """Return a label such as 2,400 as 2.4k, if that is shorter."""
    return min(label, _label(value, theme.SI_TICKS), key=len) if "," in label else label


def _label(value: float, tick_format: str) -> str:
    if "%" in tick_format:
        return f"{100 * value:g}%"
    thousands = 0
    if tick_format == theme.SI_TICKS and abs(value) >= 1:
        thousands = min(int(math.log10(abs(value)) + 1e-9) // 3, len(_PREFIXES) - 1)
    return f"{value / 1000**thousands:,.10g}{_PREFIXES[thousands]}"
