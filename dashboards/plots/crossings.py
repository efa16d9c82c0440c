"""Marks where the lines of two protocols cross, if each of them clearly leads somewhere."""

from collections.abc import Iterator, Mapping
from itertools import pairwise

import numpy as np
import plotly.graph_objects as go

from dashboards.plots.grid import Json
from dashboards.plots.guides import guide, legend_entry
from dashboards.style import theme
from experiments.results.comparison.cells import Cell, Ratio
from experiments.results.comparison.table import is_latency, load_of

NAME = "lead changes"

_CROSS = {"symbol": "x-thin", "size": 11, "line": {"width": 2, "color": theme.MUTED}}


def marks(
    one: Mapping[float, Cell], other: Mapping[float, Cell], x_axis: Json, y_axis: Json
) -> Iterator[Json]:
    """Yield a cross between each two clear leads of different lines, given by their x."""
    compared = ((x, Ratio.of(cell, other[x])) for x, cell in one.items() if x in other)
    ratios = [(x, ratio) for x, ratio in compared if ratio and _is_comparable(ratio)]
    clear = [i for i, (_, each) in enumerate(ratios) if each.direction.is_clear]
    for first, last in pairwise(clear):
        if ratios[first][1].direction == ratios[last][1].direction:
            continue
        (x_a, a), (x_b, b) = next(
            (left, right)
            for left, right in pairwise(ratios[first : last + 1])
            if (left[1].difference > 0) != (right[1].difference > 0)
        )
        # Between two points, their ratio changes more evenly than their difference.
        before, after = np.log([a.times.value, b.times.value])
        share = before / (before - after)
        x = _between(x_axis, x_a, x_b, share)
        y = _between(y_axis, a.cell.estimate.value, b.cell.estimate.value, share)
        cross = guide([x], [y], NAME, marker=_CROSS).update(meta=NAME, showlegend=False)
        yield cross.to_plotly_json()


def _is_comparable(ratio: Ratio) -> bool:
    """Return whether a ratio shows a lead. Latencies at the peaks have different loads."""
    has_one_load = load_of(ratio.cell.point) == load_of(ratio.base.point)
    return ratio.times.value > 0 and (has_one_load or not is_latency(ratio.cell.measure))


def explanation() -> tuple[go.Scatter, str]:
    """Return the entry of the legend, and a sentence for the caption."""
    return legend_entry(NAME, marker=_CROSS), "A cross marks a change of the lead."


def _between(axis: Json, start: float, end: float, share: float) -> float:
    """Return the value at a share of the way between two others, as the page shows that."""
    if axis.get("type") == "log":
        return float(start * (end / start) ** share)
    return float(start + share * (end - start))
