"""Draws several values in one row of a panel, as dots on a line from the lowest to the highest."""

from collections.abc import Sequence
from typing import Any

import pandas as pd

from dashboards.figures.drawing.curves import Curve
from dashboards.figures.drawing.grid import Json
from dashboards.figures.drawing.hover import marker_attributes
from dashboards.figures.style import theme

DOT = {"symbol": "circle", "size": 8}
DIAMOND = {"symbol": "diamond", "size": 12}


def dot_row(
    curve: Curve,
    rows: pd.DataFrame,
    column: str,
    hovers: Sequence[str],
    are_diamonds: Sequence[bool],
) -> Json:
    """Return a dot for each of the `rows`, at its value in `column`, beside the curve's name."""
    looks: list[dict[str, Any]] = [DIAMOND if each else DOT for each in are_diamonds]
    colour = {"color": theme.colour(curve.protocol)}
    return {
        "type": "scatter",
        "mode": "lines+markers",
        "x": rows[column].tolist(),
        "y": [curve.name] * len(rows),
        "line": {"width": 1.5, **colour},
        "marker": {key: [look[key] for look in looks] for key in DOT} | colour | {"opacity": 1},
        "cliponaxis": False,
        "name": curve.name,
        "legendgroup": curve.name,
        "showlegend": False,
        **marker_attributes(rows, hovers),
    }
