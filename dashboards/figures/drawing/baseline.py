"""How figures draw the baseline of two compared sweeps: like the current sweep, but paler.

Its colours are mixed with white, because transparency alone would vanish on dark paper. Its bars
also have an outline, because a pale bar without one is a lower bound.
"""

import re
from typing import Any

from dashboards.figures.style import theme

NAME = "baseline"

SUFFIX = f" ({NAME})"
"""Follows the name that a curve has in the current sweep."""

MEANING = "The baseline sweep is drawn paler."

_WHITE_SHARE = 0.45
_OPACITY = 0.85
"""Where the sweeps overlap, the current one shows through."""

_OPAQUE_COLOUR = re.compile(r"#[0-9a-fA-F]{6}")


def fade(trace: dict[str, Any], protocol: str) -> dict[str, Any]:
    """Return a baseline curve's trace or legend entry in the baseline's look."""
    if trace.get("mode") == "text":
        return trace  # Numbers stay readable.
    faded = trace | {
        key: _with_paler_colours(trace[key]) for key in trace.keys() & {"line", "marker"}
    }
    outline = bar_outline(protocol)
    if trace["type"] == "bar" or trace.get("marker", {}).get("line") == outline["line"]:
        faded["marker"] |= outline
    return faded | {"opacity": _OPACITY}


def paler(colour: str) -> str:
    """Return the baseline's version of a colour such as "#0072b2"."""
    return theme.mixed(colour, _WHITE_SHARE)


def bar_outline(protocol: str) -> dict[str, Any]:
    """Return the marker attributes that outline a baseline's bar."""
    return {"line": {"width": 1.5, "color": theme.colour(protocol)}}


def _with_paler_colours(attribute: Any) -> Any:
    if isinstance(attribute, dict):
        return {key: _with_paler_colours(value) for key, value in attribute.items()}
    is_colour = isinstance(attribute, str) and _OPAQUE_COLOUR.fullmatch(attribute)
    return paler(attribute) if is_colour else attribute
