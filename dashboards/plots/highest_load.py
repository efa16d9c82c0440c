"""Lays out figures that show runs at one load, with several panels side by side for each."""

from collections.abc import Iterator, Sequence
from contextlib import suppress
from dataclasses import replace
from typing import Any

import pandas as pd

from dashboards.plots.curves import LOADS, varies
from dashboards.plots.layout import Layout, View, place_settings
from dashboards.style import setting_labels
from experiments.errors import InputError


def has_points(points: pd.DataFrame) -> bool:
    """Return whether there are valid runs."""
    return not points.empty


def place_at_highest_load(runs: pd.DataFrame, view: View) -> Layout:
    """Return the layout of valid runs. It has no x axis, and leaves the columns to the figure."""
    # A reader of the catalogue has applied the filter, and has then left out the lower loads.
    where = {key: _present(runs, key, values) for key, values in view.where.items()}
    return place_settings(
        runs, replace(view, where=where), x="", directions=("rows",), at_load="highest"
    )


def load_notes(layout: Layout) -> Iterator[str]:
    """Yield the load in words if the layout gives it no place. A caller may have chosen it."""
    points = layout.points
    placed = {layout.rows, layout.columns, *(each.setting for each in layout.printed)}
    is_open_loop = points["arrival_rate_rps"].all()
    load = "arrival_rate_rps" if is_open_loop else "clients"
    if not (layout.tuning or load in placed or varies(points[load])):
        yield setting_labels.phrase(load, points[load].tolist()[0])


def _present(runs: pd.DataFrame, key: str, wanted: Sequence[Any]) -> Sequence[Any]:
    """Return the wanted values of a load that some run has. Any other filter stays as it is."""
    present = []
    for value in wanted if key in LOADS else ():
        with suppress(InputError):
            View(where={key: value}).is_shown(runs)
            present.append(value)
    return present or wanted
