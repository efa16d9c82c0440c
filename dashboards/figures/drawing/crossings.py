"""Marks where the lines of two protocols cross, if each of them clearly leads somewhere."""

from collections.abc import Iterator, Mapping, Sequence
from itertools import pairwise
from typing import NamedTuple

import numpy as np
import plotly.graph_objects as go

from dashboards.figures.drawing.grid import Json
from dashboards.figures.drawing.guides import guide, legend_entry
from dashboards.figures.style import theme
from experiments.analysis import Cell, Floats, Ratio, load_of
from experiments.schema import MEASURES

NAME = "crossover"

_CROSS = {"symbol": "x-thin", "size": 11, "line": {"width": 2, "color": theme.MUTED}}


class _Polyline(NamedTuple):
    """A line's corners in axis coordinates, in which its segments are straight."""

    x: Floats
    y: Floats


def marks(
    one: Mapping[float, Cell], other: Mapping[float, Cell], x_axis: Json, y_axis: Json
) -> Iterator[Json]:
    """Yield a cross wherever the clear lead changes between two lines. Cells are keyed by x."""
    compared = ((x, Ratio.if_measured(cell, other[x])) for x, cell in one.items() if x in other)
    ratios = [(x, ratio) for x, ratio in compared if ratio and _is_comparable(ratio)]
    leads = [(x, ratio.verdict) for x, ratio in ratios if ratio.verdict.is_clear]
    for (start, before), (end, after) in pairwise(leads):
        if before == after:
            continue
        lines = (_as_drawn(line, start, end, x_axis, y_axis) for line in (one, other))
        if crossing := _first_intersection(*lines):
            x, y = map(_value_at, (x_axis, y_axis), crossing, strict=True)
            cross = guide([x], [y], NAME, marker=_CROSS).update(meta=NAME, showlegend=False)
            yield cross.to_plotly_json()


def _is_comparable(ratio: Ratio) -> bool:
    """Return whether a ratio shows a lead. Latencies at the peaks have different loads."""
    has_one_load = load_of(ratio.cell.point) == load_of(ratio.base.point)
    measure, is_open_loop = MEASURES[ratio.cell.measure], ratio.cell.point["arrival_rate_rps"] > 0
    is_comparable = has_one_load or not measure.needs_equal_load(has_rates=is_open_loop)
    return ratio.times.value > 0 and is_comparable


def explanation() -> tuple[go.Scatter, str]:
    """Return the entry of the legend, and a sentence for the caption."""
    return legend_entry(NAME, marker=_CROSS), "A cross marks where one line overtakes the other."


def _as_drawn(
    line: Mapping[float, Cell], start: float, end: float, x_axis: Json, y_axis: Json
) -> _Polyline:
    xs = [x for x in line if start <= x <= end]
    return _Polyline(_places(x_axis, xs), _places(y_axis, [line[x].estimate.value for x in xs]))


def _first_intersection(one: _Polyline, other: _Polyline) -> tuple[float, float] | None:
    """Return where two lines first meet, or None if they swap places only within a gap."""
    xs = np.union1d(one.x, other.x)
    gaps = np.interp(xs, *one) - np.interp(xs, *other)
    for (left, before), (right, after) in pairwise(zip(xs, gaps, strict=True)):
        if before * after <= 0 and before != after:
            x = left + (right - left) * before / (before - after)
            return float(x), float(np.interp(x, *one))
    return None


def _places(axis: Json, values: Sequence[float]) -> Floats:
    places: Floats = np.array(values, float)
    if axis.get("type") == "log":
        places = np.log10(np.where(places > 0, places, np.nan))
    return places


def _value_at(axis: Json, place: float) -> float:
    return 10**place if axis.get("type") == "log" else place
