"""How figures draw the baseline of two compared sweeps: like the current sweep, but paler.

Its bars also have an outline, because a pale bar without one is a lower bound.
"""

from typing import Any

from dashboards.figures.style import theme

MEANING = "The baseline sweep is drawn paler."

_OPACITY = 0.4


def fade(trace: dict[str, Any], protocol: str) -> dict[str, Any]:
    """Return a baseline curve's trace or legend entry in the baseline's look."""
    if trace.get("mode") == "text":
        return trace  # Numbers stay readable.
    if trace["type"] == "bar":
        trace = trace | {"marker": trace["marker"] | bar_outline(protocol)}
    return trace | {"opacity": _OPACITY}


def bar_outline(protocol: str) -> dict[str, Any]:
    """Return the marker attributes that outline a baseline's bar."""
    return {"line": {"width": 2, "color": theme.shade(protocol, -0.7)}}
