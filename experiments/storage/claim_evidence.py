"""The data for the figure of a claim: the measured series, and the claimed value.

Beside a verdict, the scorecard stores an `Evidence`, from which a figure can be drawn.
"""

from typing import Literal

from msgspec import Struct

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
    judged_x: float | None = None
    """The x that decides the verdict, if it was chosen by the results."""
