"""The data for the figure of a claim: the measured series, and the claimed value.

Beside a verdict, the scorecard stores an `Evidence`, from which a figure can be drawn.
"""

import math
from collections.abc import Mapping
from typing import Any, Literal, Self

from msgspec import Struct

from experiments.analysis.estimates.bounds import Bounded
from experiments.schema.bottleneck import Bound


class Series(Struct, frozen=True):
    """A line, or the bars of one colour."""

    name: str
    protocol: str
    """The protocol whose colour it has."""
    x: tuple[float | str, ...]
    y: tuple[float, ...]
    bounds: tuple[Bound, ...]
    """Whether each value of `y` is exact."""
    is_secondary: bool = False
    """Whether it accompanies another series of its protocol. Then it is dashed or darker."""
    intervals: tuple[tuple[float, float], ...] = ()
    """The ends of the interval of each value of `y`; empty if no value has any."""

    @classmethod
    def of(
        cls,
        name: str,
        protocol: str,
        values: Mapping[Any, Bounded] | Mapping[Any, float],
        *,
        is_secondary: bool = False,
    ) -> Self:
        """Return the series of values by their x, which is a number or a name. Leave out nan."""
        x_values: list[float | str] = []
        y_values: list[Bounded] = []
        for x, value in values.items():
            bounded = value if isinstance(value, Bounded) else Bounded(value)
            if math.isfinite(bounded.value):
                x_values.append(x if isinstance(x, str) else float(x))
                y_values.append(bounded)
        y = tuple(float(point.value) for point in y_values)
        bounds = tuple(point.bound for point in y_values)
        intervals: tuple[tuple[float, float], ...] = ()
        if any(point.ends for point in y_values):
            spans = (point.interval for point in y_values)
            intervals = tuple((float(span.low), float(span.high)) for span in spans)
        return cls(name, protocol, tuple(x_values), y, bounds, is_secondary, intervals)


class Mark(Struct, frozen=True):
    """The claimed value, or the claimed range."""

    label: str
    axis: Literal["x", "y"]
    value: float
    until: float | None = None
    """The other end of a range."""


class Evidence(Struct, frozen=True, kw_only=True):
    """The data of a claim's figure. Titles of axes end with their unit, if they have one."""

    x_title: str
    y_title: str
    series: tuple[Series, ...]
    mark: Mark
    kind: Literal["lines", "bars"] = "lines"
    is_x_log: bool = False
    is_y_log: bool = False
