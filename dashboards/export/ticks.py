"""Chooses the range and the labels of a numeric axis in print, so that they fit a known length.

Plotly would choose them only when it renders, which is too late to divide a page among panels.
Lengths are in pixels.
"""

import math
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field, replace
from itertools import count, pairwise
from typing import Any, Self

import numpy as np
from numpy.typing import ArrayLike, NDArray

from dashboards.export.print_style import SMALL_TEXT
from dashboards.export.text_size import height_of, width_of
from dashboards.figures.drawing.ranges import range_for
from dashboards.figures.style import theme
from experiments.text import plain_values

_OVERHANG = 3
"""How far a label may reach beyond either end of a horizontal axis."""
_LABEL_GAP, _LINE_DISTANCE = 4, 1.35 * SMALL_TEXT
_LABELS_MAX = 8
_MANTISSAS = (range(1, 10), (1, 2, 5), (1, 3), (1,))
"""The labels within a power of ten on a logarithmic axis, from many to few."""
_TEXTS_SHARE_MAX = 0.5
"""The share of an axis that the texts at the ends of bars may take."""
_PREFIXES = ("", "k", "M", "G", "T")


@dataclass(frozen=True)
class Scale:
    """The range of an axis, and its ticks. On a logarithmic axis, its ends are exponents."""

    title: str
    is_horizontal: bool
    low: float
    high: float
    is_log: bool
    axis: Any = field(compare=False)
    """The Plotly axis, with the format of its labels and any ticks that it has on a screen."""
    texts: Sequence[tuple[float, float]] = field(compare=False)
    """The values at which texts begin, such as the ends of bars, each with the text's length."""
    values: Sequence[float] = ()
    labels: Sequence[str] = ()
    angle: int = 0

    @classmethod
    def of(cls, axis: Any, title: str, traces: Sequence[Any], notes: Sequence[Any]) -> Self:
        """Return the range of a Plotly axis for some traces and annotations, without ticks."""
        letter = axis.plotly_name[0]
        as_dicts = (trace.to_plotly_json() for trace in traces)
        low, high = range_for(axis.to_plotly_json(), as_dicts, letter)
        texts = tuple(_texts_along(letter, traces, notes))
        return cls(title, letter == "x", low, high, axis.type == "log", axis, texts)

    @property
    def layout(self) -> dict[str, Any]:
        """The attributes of the Plotly axis."""
        ticks = {"tickmode": "array", "tickvals": self.values, "ticktext": self.labels}
        return {"range": [self.low, self.high], **ticks}

    @property
    def length_min(self) -> float:
        """The minimum length that leaves room for bars beside their texts."""
        return max((length for _, length in self.texts), default=0) / _TEXTS_SHARE_MAX

    def shares(self, values: ArrayLike) -> NDArray[np.float64]:
        """Return the positions of values along the axis, from 0 to 1, or nan if they have none."""
        places = plain_values(values).astype(float)
        if self.is_log:
            places = np.log10(np.where(places > 0, places, np.nan))
        shares: NDArray[np.float64] = (places - self.low) / (self.high - self.low)
        return shares

    def fitted(self, length: float) -> Self:
        """Return this scale with room for its texts, and with as many labels as fit."""
        extended = fitting = self._around_texts(length)
        for values, labels in extended._candidates():
            scale = replace(extended, values=values, labels=labels)
            fitting = scale._around_labels(length) if self.is_horizontal else scale
            if fitting._has_room(length):
                break
        return fitting

    def _candidates(self) -> Iterator[tuple[list[float], list[str]]]:
        """Yield ticks with their labels, from many to few."""
        axis = self.axis
        if axis.visible is False or axis.showticklabels is False:
            return  # It has no scale on a screen either.
        if axis.ticktext:  # Each value of a setting keeps its tick, even without a label.
            yield list(axis.tickvals), list(axis.ticktext)
            short = [*map(_shortened, axis.tickvals, axis.ticktext, strict=True)]
            for stride in range(1, len(short) + 1):
                labels = [text if at % stride == 0 else "" for at, text in enumerate(short)]
                yield list(axis.tickvals), labels
            return
        low, high = (10**self.low, 10**self.high) if self.is_log else (self.low, self.high)
        decades = [*self._decades()] if self.is_log else []
        is_wide = self.is_log and self.high - self.low > 0.6
        steps = [] if is_wide else [*_steps(low, high)]
        if axis.tickformat == theme.WHOLE_TICKS:
            steps = [values for values in steps if all(value % 1 == 0 for value in values)]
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

    def _around_texts(self, length: float) -> Self:
        """Return this scale, extended so that its texts end within the panel."""
        ends = [
            self.shares([value])[0] / max(1 - text_length / length, _TEXTS_SHARE_MAX)
            for value, text_length in self.texts
        ]
        return replace(self, high=self.low + (self.high - self.low) * np.nanmax([1, *ends]))

    def _around_labels(self, length: float) -> Self:
        """Return this scale, extended so that its first and last label stay within the panel."""
        shares = self.shares(self.values)
        reach = np.array([width_of(text, SMALL_TEXT) / 2 - _OVERHANG for text in self.labels])
        reach = reach.clip(0) / length
        left = max(0.0, float(np.nanmax(reach - shares)))
        right = max(0.0, float(np.nanmax(shares + reach - 1)))
        span = (self.high - self.low) / max(0.5, 1 - left - right)
        return replace(self, low=self.low - left * span, high=self.high + right * span)

    def _has_room(self, length: float) -> bool:
        places = length * self.shares(self.values)
        labelled = [(place, text) for place, text in zip(places, self.labels, strict=True) if text]
        for (place, text), (next_place, next_text) in pairwise(labelled):
            widths = width_of(text, SMALL_TEXT) + width_of(next_text, SMALL_TEXT)
            needed = widths / 2 + _LABEL_GAP if self.is_horizontal else _LINE_DISTANCE
            if abs(next_place - place) < needed:
                return False
        return True


def _texts_along(
    letter: str, traces: Sequence[Any], notes: Sequence[Any]
) -> Iterator[tuple[float, float]]:
    """Yield the value and the length of each text that follows a bar or a line along an axis."""
    length_of = width_of if letter == "x" else height_of
    for trace in traces:
        if letter_of_numbers(trace) == letter:
            for value, text in zip(plain_values(trace[letter]), trace.text, strict=True):
                yield value, length_of(text, SMALL_TEXT) + _OVERHANG
    for note in notes:
        if letter == "x" and note.xanchor == "left" and "domain" not in (note.xref or ""):
            yield note.x, (note.xshift or 0) + width_of(note.text, SMALL_TEXT)


def letter_of_numbers(trace: Any) -> str:
    """Return the axis along which a trace has numbers beyond the ends of bars, or ""."""
    if trace.type == "bar" and trace.textposition == "outside":
        return "x" if trace.orientation == "h" else "y"
    if trace.type == "scatter" and trace.mode == "text":
        return "x" if trace.textposition == "middle right" else "y"
    return ""


def _steps(low: float, high: float) -> Iterator[list[float]]:
    """Yield the ticks between two numbers, for increasingly large round steps."""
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
