"""The colours of ratios: a logarithmic scale from blue to orange, with grey ties around 1.

Both hues are from Okabe and Ito's colour-blind-safe palette. They are translucent, so that text
stays readable on them in both schemes.
"""

import math
from collections.abc import Iterable
from typing import NamedTuple, Self

from dashboards.figures.drawing.grid import Json
from dashboards.figures.style import theme
from experiments.analysis import TIE_SHARE, Ratio, Verdict
from experiments.schema import THROUGHPUT

_BLUE, _ORANGE = "0, 114, 178", "213, 94, 0"
_OPACITY_MIN, _OPACITY_MAX = 0.24, 0.72

_DOUBLINGS_MAX = 4
"""Ratios beyond 16 look alike, so that one outlier does not bleach the others."""


class RatioScale(NamedTuple):
    """A scale that is symmetric around 1. A position on it is the binary logarithm of a ratio."""

    doublings: int
    better_rgb: str
    worse_rgb: str

    @classmethod
    def of(cls, ratios: Iterable[Ratio], baseline: str) -> Self:
        """Return the scale for some ratios. The baseline protocol gets the hue nearer its own."""
        widest = max((abs(position_of(each) or 0) for each in ratios), default=0)
        doublings = min(max(math.ceil(widest), 1), _DOUBLINGS_MAX)
        red, _, blue = bytes.fromhex(theme.colour(baseline).removeprefix("#"))
        return cls(doublings, _BLUE, _ORANGE) if red > blue else cls(doublings, _ORANGE, _BLUE)

    def fill(self, verdict: Verdict) -> str:
        """Return the colour that stands for a verdict in a legend."""
        return {
            Verdict.BETTER: _rgba(self.better_rgb, _OPACITY_MAX),
            Verdict.WORSE: _rgba(self.worse_rgb, _OPACITY_MAX),
            Verdict.TIE: theme.NEUTRAL_BACKGROUND,
            Verdict.INCONCLUSIVE: theme.CLEAR,
        }[verdict]

    def attributes(self, measure: str) -> Json:
        """Return the colour attributes of a heat map of a measure's ratios."""
        below, above = self.better_rgb, self.worse_rgb
        if measure == THROUGHPUT:
            below, above = above, below
        tie = math.log2(1 + TIE_SHARE) / (2 * self.doublings)
        colours = [
            (0, _rgba(below, _OPACITY_MAX)),
            (0.5 - tie, _rgba(below, _OPACITY_MIN)),
            (0.5 - 0.9 * tie, theme.NEUTRAL_BACKGROUND),
            (0.5 + 0.9 * tie, theme.NEUTRAL_BACKGROUND),
            (0.5 + tie, _rgba(above, _OPACITY_MIN)),
            (1, _rgba(above, _OPACITY_MAX)),
        ]
        ticks = list(range(-self.doublings, self.doublings + 1))
        numbers = (f"1/{2**-tick}" if tick < 0 else f"{2**tick}" for tick in ticks)
        labels = [f"{number}\N{MULTIPLICATION SIGN}" for number in numbers]
        bar = {"tickvals": ticks, "ticktext": labels, "thickness": 8, "outlinewidth": 0}
        bar |= {"x": 1, "xpad": 6, "ypad": 0, "tickfont": {"size": 11}}
        return {"colorscale": colours, "zmin": ticks[0], "zmax": ticks[-1], "colorbar": bar}


def position_of(ratio: Ratio) -> float | None:
    """Return a ratio's position on the scale. An inconclusive ratio has none."""
    if ratio.verdict is Verdict.INCONCLUSIVE or not ratio.has_number or ratio.times.value <= 0:
        return None
    return 0.0 if ratio.verdict is Verdict.TIE else math.log2(ratio.times.value)


def _rgba(rgb: str, opacity: float) -> str:
    return f"rgba({rgb}, {opacity})"
