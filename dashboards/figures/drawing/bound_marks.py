"""How figures draw a number that is only a bound.

A lower bound is a pale bar or a hollow marker. An upper bound is a hatched bar, or a hollow marker
with a dot. A ratio whose direction is unknown is drawn like a lower bound.
"""

from collections.abc import Collection, Iterator, Mapping, Sequence
from typing import Any

import plotly.graph_objects as go

from dashboards.figures.drawing.guides import legend_entry
from dashboards.figures.style import theme
from experiments.schema import Bound

_PALE = 0.35

_SYMBOL_SUFFIXES: Mapping[Bound, str] = {
    "exact": "",
    "at least": "-open",
    "unknown": "-open",
    "at most": "-open-dot",
}


def symbol(shape: str, bound: Bound) -> str:
    """Return the variant of a marker's shape that shows a bound."""
    return shape + _SYMBOL_SUFFIXES[bound]


def bar_marker(bounds: Sequence[Bound]) -> dict[str, Any]:
    """Return the attributes of `marker` for a trace with one bar per bound."""
    return {
        "opacity": [_PALE if bound in ("at least", "unknown") else 1 for bound in bounds],
        "pattern": theme.hatching(bound == "at most" for bound in bounds),
    }


def explanations(bounds: Collection[Bound], *, has_bars: bool) -> Iterator[tuple[go.Scatter, str]]:
    """Yield a legend entry and a caption sentence for each direction among `bounds`."""
    if "at least" in bounds or "unknown" in bounds:
        name, meaning = "lower bound", "lower bounds"
        if "unknown" in bounds:
            name = meaning = "not saturated"
        if has_bars:
            pale = {"symbol": "square", "size": 11, "opacity": _PALE}
            yield legend_entry(name, marker=pale), f"Pale bars are {meaning}."
        else:
            yield _outline(name, "circle-open"), f"Hollow markers are {meaning}."
    if "at most" in bounds:
        if has_bars:
            yield _outline("upper bound (hatched)", "line-ne"), "Hatched bars are upper bounds."
        else:
            yield (
                _outline("upper bound", "circle-open-dot"),
                ("Markers with a centre dot are upper bounds."),
            )


def _outline(name: str, shape: str) -> go.Scatter:
    line = {"width": 1.8, "color": theme.MUTED}
    return legend_entry(name, marker={"symbol": shape, "size": 9, "line": line})
