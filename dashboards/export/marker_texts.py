"""Keeps the texts at the markers and bars of a printed panel from covering anything.

Positions are in pixels from the lower left corner of the panel.
"""

import re
from collections.abc import Iterator, Sequence
from typing import Any, NamedTuple

import numpy as np
from numpy.typing import NDArray

from dashboards.export.print_style import SMALL_TEXT
from dashboards.export.text_size import width_of
from dashboards.export.ticks import Scale, letter_of_numbers

_SIDES = {
    "top left": (-1, 1), "bottom right": (1, -1), "middle right": (1, 0), "middle left": (-1, 0),
    "top center": (0, 1), "bottom center": (0, -1), "top right": (1, 1), "bottom left": (-1, -1),
}  # fmt: skip
"""Text positions in order of preference, each with its direction from the marker."""

_OVERHANG = 4
"""How far a text may reach beyond the upper and the right edge, which have no axis."""
_SAMPLES = np.linspace(0, 1, 24)[:, None, None]
"""The positions along each line segment that are tested for overlap with a text."""

_DEFAULT_BAR_GAP = 0.2
"""The share of a group's width that Plotly leaves empty, unless the figure sets `bargap`."""
_MARKS = re.compile("[\u2265\u2264\u2020*]")
"""The marks for a bound or a warning."""

_Places = NDArray[np.float64]
"""One (x, y) row per position."""


class _Box(NamedTuple):
    middle: _Places
    half_size: _Places

    def covers(self, places: _Places, margin: float = 0) -> int:
        return int((abs(places - self.middle) < self.half_size + margin).all(axis=1).sum())

    def overlaps(self, other: _Box) -> bool:
        return bool((abs(self.middle - other.middle) < self.half_size + other.half_size + 1).all())


def has_texts(trace: Any) -> bool:
    """Return whether a trace has a text beside its markers."""
    return bool(trace.type == "scatter" and trace.text and "markers+text" in (trace.mode or ""))


def place_texts(traces: Sequence[Any], x: Scale, y: Scale, size: tuple[float, float]) -> None:
    """Choose the side of each text in a panel of this width and height.

    A text without room is dropped if it can be inferred from another text on its line.
    """
    curves = [trace for trace in traces if trace.type == "scatter"]
    places = [np.column_stack([x.shares(each.x), y.shares(each.y)]) * size for each in curves]
    markers = np.concatenate(places)
    on_lines = np.concatenate([_along_line(each) for each in places])
    texts = [[""] * len(each) for each in places]
    sides = [["top left"] * len(each) for each in places]
    taken: list[_Box] = []
    for number, index, is_last_chance in _in_turn(curves):
        curve, place = curves[number], places[number][index]
        is_needed = "lines" not in curve.mode or (is_last_chance and not any(texts[number]))
        if texts[number][index] or (is_last_chance and not is_needed) or np.isnan(place).any():
            continue
        costs = {}
        boxes = _boxes(curve, index, place)
        for side, box in boxes.items():
            is_outside = (box.middle < box.half_size).any() or (
                box.middle + box.half_size > np.add(size, _OVERHANG)
            ).any()
            collisions = is_outside + sum(map(box.overlaps, taken))
            costs[side] = (
                collisions,
                box.covers(markers, _marker_size(curve, index) / 1.7),
                box.covers(on_lines),
            )
        side = min(costs, key=costs.__getitem__)
        if is_needed or not any(costs[side][:2]):
            taken.append(boxes[side])
            texts[number][index], sides[number][index] = curve.text[index], side
    for curve, own_texts, own_sides in zip(curves, texts, sides, strict=True):
        if has_texts(curve):
            curve.update(text=own_texts, textposition=own_sides)


def drop_crowded_numbers(traces: Sequence[Any], group_width: float) -> None:
    """Remove the numbers on groups of bars if they are wider than the bars. Their marks stay."""
    numbers = [trace for trace in traces if letter_of_numbers(trace) == "y"]
    bars_per_group = len({trace.offsetgroup for trace in numbers})
    widths = [width_of(text, SMALL_TEXT) for trace in numbers for text in trace.text]
    if not widths:
        return
    gap = numbers[0].figure.layout.bargap
    bars_share = 1 - (_DEFAULT_BAR_GAP if gap is None else gap)
    if max(widths) > bars_share * group_width / bars_per_group:
        for trace in numbers:
            trace.text = ["".join(_MARKS.findall(text)) for text in trace.text]


def _along_line(places: _Places) -> _Places:
    return (places[:-1] + _SAMPLES * (places[1:] - places[:-1])).reshape(-1, 2)


def _in_turn(curves: Sequence[Any]) -> Iterator[tuple[int, int, bool]]:
    """Yield the curve and the index of each text, and whether it is the curve's last chance."""
    indices = {
        number: [index for index, text in enumerate(curve.text) if text]
        for number, curve in enumerate(curves)
        if has_texts(curve)
    }
    for part in (slice(-1, None), slice(0, 1), slice(1, -1)):
        for number, own in indices.items():
            yield from ((number, index, False) for index in own[part])
    for number, own in indices.items():
        yield from ((number, index, True) for index in own[-1:])


def _boxes(curve: Any, index: int, place: _Places) -> dict[str, _Box]:
    """Return the space that a text would take on each side of its marker."""
    half_size = np.array([width_of(curve.text[index], SMALL_TEXT) / 2, 0.42 * SMALL_TEXT])
    distance = _marker_size(curve, index) / 1.6 + 1  # As in Plotly.
    return {
        side: _Box(place + np.multiply(direction, half_size + distance), half_size)
        for side, direction in _SIDES.items()
    }


def _marker_size(curve: Any, index: int) -> float:
    """Return a marker's size. A trace has either one size, or one per marker."""
    return float(np.broadcast_to(curve.marker.size, len(curve.x))[index])
