"""Writes the value of a setting beside markers, where both axes show measures."""

import math
from collections.abc import Iterator, Sequence

import numpy as np

from dashboards.figures.drawing.curves import Curve
from dashboards.figures.drawing.grid import Json
from dashboards.figures.drawing.layout import Layout
from dashboards.figures.style import theme
from experiments.text import figure_text, format_value, setting_noun, unit_label

_CHARACTER_WIDTH, _LINE_HEIGHT = 0.016, 0.06
"""The size of a label, as shares of a small single-panel figure's panel."""

_SIDES = {
    "top left": (-1, 1),
    "bottom right": (1, -1),
    "top right": (1, 1),
    "bottom left": (-1, -1),
}
"""Label positions in order of preference, each with its direction from the marker."""

BELOW_FIRST = ("bottom right", "top left", "bottom left", "top right")
"""The order of preference for a rising curve that has another percentile's line above it."""

_Box = tuple[float, float, float, float]
"""The middle of a label, its width and its height, as shares of its panel."""


def labels_note(layout: Layout) -> str:
    """Return a sentence that says what the labels are, or the only value that they would have."""
    if len(layout.x_labels) == 1:
        return layout.x_labels[0]
    if not layout.is_x_numeric:
        return ""
    name = " in ".join(
        filter(None, [setting_noun(layout.x, points=layout.points), unit_label(layout.x)])
    )
    swept = sorted(set(layout.points[layout.x]))
    if layout.tuning or len(swept) > 12:
        return f"Marker labels: {name}."
    return f"Marker labels: {name} ({'; '.join(map(format_value, swept))})."


def label_markers(
    layout: Layout,
    curves: Sequence[Curve],
    traces: Sequence[Json],
    x_axis: Json,
    y_axis: Json,
    *,
    sides: Sequence[str] = tuple(_SIDES),
) -> None:
    """Add labels to the trace of each curve of a panel, each on the first free one of `sides`.

    An overlapping label is dropped if it can be inferred by counting along its line.
    """
    if len(layout.x_labels) == 1 or not traces:
        return
    rows, columns = layout.shape
    height = _LINE_HEIGHT * min(rows, 2)
    across = _shares([trace["x"] for trace in traces], x_axis)
    up = _shares([trace["y"] for trace in traces], y_axis)
    for curve, trace in zip(curves, traces, strict=True):
        count = len(curve.records)
        trace |= {"mode": "lines+markers+text", "text": [""] * count}
        trace["textposition"] = ["top left"] * count
        trace["textfont"] = {"size": 11, "color": theme.colour(curve.protocol)}
    taken: list[_Box] = []
    markers = [place for line in zip(across, up, strict=True) for place in zip(*line, strict=True)]
    for number, index in _ends_first(curves):
        x, y = across[number][index], up[number][index]
        if not (math.isfinite(x) and math.isfinite(y)):
            continue
        text = _text(layout, curves[number], index)
        width = _CHARACTER_WIDTH * min(columns, 2.5) * (len(text) + 1)
        boxes: dict[str, _Box] = {}
        for side in sides:
            right, above = _SIDES[side]
            if 0 <= x + right * width <= 1 and 0 <= y + above * height <= 1:
                boxes[side] = (x + right * width / 2, y + above * height / 2, width, height)
        free = [side for side, box in boxes.items() if not any(_overlap(box, b) for b in taken)]
        others = [place for place in markers if place != (x, y)]
        free = [side for side in free if not any(_covers(boxes[side], each) for each in others)]
        if free or not layout.is_x_numeric or len(curves[number].records) == 1:
            side = next(iter(free or boxes), "top right")
            taken.append(boxes.get(side, (x, y, width, height)))
            traces[number]["text"][index] = figure_text(text)
            traces[number]["textposition"][index] = side


def _text(layout: Layout, curve: Curve, index: int) -> str:
    if layout.is_x_numeric:
        return format_value(curve.rows[layout.x].iloc[index])
    return str(curve.rows["x_label"].iloc[index])


def _ends_first(curves: Sequence[Curve]) -> Iterator[tuple[int, int]]:
    """Yield the number of each curve with the index of each of its points."""
    for number, curve in enumerate(curves):
        for index in {0, len(curve.records) - 1}:
            yield number, index
    for number, curve in enumerate(curves):
        for index in range(1, len(curve.records) - 1):
            yield number, index


def _shares(coordinates: Sequence[Sequence[float]], axis: Json) -> list[list[float]]:
    """Return where the markers of each trace lie along an axis, from 0 to 1."""
    arrays = [np.asarray(each, float) for each in coordinates]
    is_log = axis.get("type") == "log"
    if is_log:
        arrays = [np.log10(np.where(each > 0, each, np.nan)) for each in arrays]
    finite = [value for each in arrays for value in each if math.isfinite(value)] or [0.0]
    low, high = axis.get("range") or (min(finite) if is_log else 0.0, max(finite))
    return [((each - low) / (high - low or 1.0)).tolist() for each in arrays]


def _covers(box: _Box, marker: tuple[float, float]) -> bool:
    x, y, width, height = box
    return abs(marker[0] - x) < width / 2 and abs(marker[1] - y) < height / 2


def _overlap(one: _Box, other: _Box) -> bool:
    x, y, width, height = one
    other_x, other_y, other_width, _ = other
    return abs(x - other_x) < (width + other_width) / 2 and abs(y - other_y) < height
