"""Lays out figures that show runs at one load, with several panels side by side for each."""

from collections.abc import Iterator

import pandas as pd

from dashboards.plots.curves import varies
from dashboards.plots.layout import Layout, View, place_settings
from dashboards.style import setting_labels


def place_at_highest_load(runs: pd.DataFrame, view: View) -> Layout:
    """Return the layout of valid runs. It has no x axis, and leaves the columns to the figure."""
    return place_settings(runs, view, x="", directions=("rows",), at_load="highest")


def load_notes(layout: Layout) -> Iterator[str]:
    """Yield the load in words if the layout gives it no place. A caller may have chosen it."""
    points = layout.points
    placed = {layout.rows, layout.columns, *(each.setting for each in layout.printed)}
    is_open_loop = points["arrival_rate_rps"].all()
    load = "arrival_rate_rps" if is_open_loop else "clients"
    if not (layout.tuning or load in placed or varies(points[load])):
        yield setting_labels.phrase(load, points[load].tolist()[0])
