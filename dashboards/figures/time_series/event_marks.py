"""Marks events, such as a crash or a new leader, in figures whose horizontal axis is time.

Each event gets a triangle and a vertical line. A fault that lasts also gets a background. `labels`
finds room for the texts of events above a panel. Most functions return dicts for Plotly's `shapes`
or `annotations`.

Triangles and texts carry the tag `theme.SCREEN_ONLY`, so figures for a paper leave them out.
"""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from html import unescape
from itertools import product
from typing import Any, NamedTuple

import plotly.graph_objects as go

from dashboards.figures.style import theme
from dashboards.figures.time_series.events import Event

LABEL_PIXELS = 15
"""Height of a line of labels."""

LABEL_LEVELS = 3
"""How many lines of labels fit above a panel."""

_PANEL_PIXELS = 345
"""Minimum width of a panel on a screen of 1,280 pixels."""

_LABEL_GAP_PIXELS = 8
"""Minimum horizontal distance between two labels in the same line."""

_CHARACTER_PIXELS = 6.2
"""Estimated width of a character of a label."""


def event_markers(events: Sequence[Event], top: float) -> go.Scatter:
    """Return a mark for each event at the height `top`, with a hover label."""
    return go.Scatter(
        x=[event.time_s for event in events],
        y=[top] * len(events),
        mode="markers",
        meta=theme.SCREEN_ONLY,
        cliponaxis=False,
        marker={
            "color": theme.MUTED,
            "symbol": ["triangle-down" if event.is_fault else "triangle-up" for event in events],
            "size": 9,
        },
        hovertext=[theme.hover(event.text, {"Time": f"{event.time_s:.2f} s"}) for event in events],
        hoverinfo="text",
        showlegend=False,
    )


def whole_panel(number: int) -> dict[str, Any]:
    """Return the place of a shape that is as high as a panel. Panels count from 1."""
    suffix = _axis_suffix(number)
    return {"xref": f"x{suffix}", "yref": f"y{suffix} domain", "y0": 0, "y1": 1}


def above_panel(number: int) -> dict[str, Any]:
    """Return the place of an annotation above a panel, with a time as x. Panels count from 1."""
    suffix = _axis_suffix(number)
    place = {"xref": f"x{suffix}", "yref": f"y{suffix} domain", "y": 1}
    return {**place, "yanchor": "bottom", "showarrow": False}


def _axis_suffix(number: int) -> str:
    """Return how Plotly numbers the axes of a panel: they are x, x2, x3 and so on."""
    return str(number) if number > 1 else ""


def phase_shapes(
    panels: Iterable[Mapping[str, Any]],
    window_s: tuple[float, float],
    end_s: float,
    events: Sequence[Event],
) -> Iterator[dict[str, Any]]:
    """Yield the backgrounds of warm-up, cool-down and faults, and event lines, for all panels."""
    window_start_s, window_end_s = window_s
    for panel in panels:
        yield _background(panel, 0.0, window_start_s, theme.NEUTRAL_BACKGROUND)
        yield _background(panel, window_end_s, end_s, theme.NEUTRAL_BACKGROUND)
        yield from event_shapes(panel, events, theme.FAULT_BACKGROUND)


def event_shapes(
    panel: Mapping[str, Any], events: Iterable[Event], colour: str
) -> Iterator[dict[str, Any]]:
    """Yield the line of each event in a panel, after a background if the event lasts.

    The events must be in order of time.
    """
    shaded_until_s = 0.0
    for event in events:
        start_s = max(event.time_s, shaded_until_s)  # Overlapping backgrounds would be darker.
        if event.ended_s > start_s:
            yield _background(panel, start_s, event.ended_s, colour)
            shaded_until_s = event.ended_s
        line = {"color": theme.MUTED, "width": 1, "dash": "solid" if event.is_fault else "dot"}
        yield {**panel, "type": "line", "x0": event.time_s, "x1": event.time_s, "line": line}


def _background(
    panel: Mapping[str, Any], start_s: float, stop_s: float, colour: str
) -> dict[str, Any]:
    bounds = {"x0": start_s, "x1": stop_s, "fillcolor": colour, "line": {"width": 0}}
    return {**panel, **bounds, "type": "rect", "layer": "below"}


class Label(NamedTuple):
    """Position of the text of an event above a panel."""

    event: Event
    level: int
    """0 is next to the panel."""
    is_left_of_mark: bool


def event_texts(
    events: Sequence[Event], duration_s: float, number: int = 1, gap_pixels: int = 8
) -> Iterator[dict[str, Any]]:
    """Yield the texts of events above the panel with this `number`, as far as there is space.

    `gap_pixels` is the vertical distance from the panel to the lowest line of texts.
    """
    for label in labels(events, duration_s):
        yield {
            **above_panel(number),
            "text": label.event.text,
            "name": theme.SCREEN_ONLY,
            "font": {"size": 11},
            "x": label.event.time_s,
            "xanchor": "right" if label.is_left_of_mark else "left",
            "yshift": gap_pixels + label.level * LABEL_PIXELS,
        }


class _Extent(NamedTuple):
    """The space that a label takes: its level, and its ends in pixels from the left."""

    level: int
    start: float
    end: float

    def is_too_close_to(self, other: _Extent) -> bool:
        """Return whether two labels would overlap, or leave too small a gap."""
        return (
            self.level == other.level
            and self.start < other.end + _LABEL_GAP_PIXELS
            and other.start - _LABEL_GAP_PIXELS < self.end
        )


def labels(events: Sequence[Event], duration_s: float) -> list[Label]:
    """Return the labels that fit above a panel. Labels of faults have priority.

    Each takes the lowest level that has room, if possible to the right of its event.
    """
    placed: list[Label] = []
    occupied: list[_Extent] = []
    faults_first = sorted(events, key=lambda event: not event.is_fault)
    for event in faults_first:
        mark_pixels = event.time_s / duration_s * _PANEL_PIXELS
        width = _CHARACTER_PIXELS * len(unescape(event.text))
        for level, is_left in product(range(LABEL_LEVELS), (False, True)):
            start = mark_pixels - width if is_left else mark_pixels
            extent = _Extent(level, start, start + width)
            is_inside = 0 <= start <= _PANEL_PIXELS - width
            if is_inside and not any(extent.is_too_close_to(other) for other in occupied):
                placed.append(Label(event, level, is_left))
                occupied.append(extent)
                break
    return placed
