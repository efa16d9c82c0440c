"""Fits the names along an axis of bars or of cells into a known length, in pixels."""

from collections.abc import Sequence
from dataclasses import dataclass, field, replace
from typing import Any, Self

from dashboards.export.print_style import SMALL_TEXT
from dashboards.export.text_size import height_of, in_one_line, width_of, wrap

_GAP = 3
_UPRIGHT_LENGTH = 90
"""The line length of a name that is rotated because it is wider than its bars."""
_ROW_NAME_WIDTH = 150
"""The width at which a name on a vertical axis is wrapped."""


@dataclass(frozen=True)
class AxisNames:
    """An axis of names. It has the members of a `Scale` that a layout needs."""

    title: str
    is_horizontal: bool
    names: Sequence[str]
    cell_width: float = field(compare=False)
    """The width of the widest text in a heat map, or 0."""
    labels: Sequence[str] = ()
    angle: int = 0

    @classmethod
    def of(cls, axis: Any, title: str, traces: Sequence[Any]) -> Self:
        """Return the names on a Plotly axis, or else those of its traces."""
        letter = axis.plotly_name[0]
        names = axis.categoryarray or dict.fromkeys(x for each in traces for x in each[letter])
        rows = [row for trace in traces if trace.type == "heatmap" for row in trace.text]
        cell_width = max((width_of(text, SMALL_TEXT) for row in rows for text in row), default=0)
        return cls(title, letter == "x", tuple(names), cell_width)

    @property
    def layout(self) -> dict[str, Any]:
        """The attributes of the Plotly axis."""
        return {"tickvals": self.names, "ticktext": self.labels, "tickangle": self.angle}

    @property
    def length_min(self) -> float:
        """The minimum length at which neither names nor cell texts overlap."""
        if self.is_horizontal:
            level = _widest(self._wrapped(0))
            each = max(min(level, _highest(self._upright)), self.cell_width)
        else:
            each = _highest(self._wrapped(_ROW_NAME_WIDTH))
        return len(self.names) * (each + _GAP)

    def fitted(self, length: float) -> Self:
        """Return this axis with wrapped names, rotated if they are still too wide."""
        if not self.is_horizontal:
            return replace(self, labels=self._wrapped(_ROW_NAME_WIDTH))
        space = length / max(len(self.names), 1)
        level = self._wrapped(space - _GAP)
        if _widest(level) <= space - _GAP / 2:
            return replace(self, labels=level)
        return replace(self, labels=self._upright, angle=-90)

    def cell_font(self, length: float) -> float:
        """Return the font size at which a heat map's texts fit into their cells."""
        space = max(length / len(self.names) - _GAP / 2, _GAP)
        return SMALL_TEXT if self.cell_width <= space else SMALL_TEXT * space / self.cell_width

    @property
    def _upright(self) -> list[str]:
        return self._wrapped(_UPRIGHT_LENGTH)

    def _wrapped(self, width: float) -> list[str]:
        return [wrap(in_one_line(name), width, SMALL_TEXT) for name in self.names]


def _widest(texts: Sequence[str]) -> float:
    return max((width_of(text, SMALL_TEXT) for text in texts), default=0)


def _highest(texts: Sequence[str]) -> float:
    return max((height_of(text, SMALL_TEXT) for text in texts), default=0)
