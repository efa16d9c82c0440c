"""Lays out figures that show runs at one load, with several panels side by side for each."""

import re
from collections import defaultdict
from collections.abc import Collection, Iterator, Sequence
from contextlib import suppress
from dataclasses import replace
from typing import Any

import pandas as pd
import plotly.graph_objects as go

from dashboards.figures.drawing import baseline
from dashboards.figures.drawing.curves import Curve, busiest
from dashboards.figures.drawing.grid import facts_of
from dashboards.figures.drawing.layout import Layout, Panel, View, place_settings
from experiments.analysis import LOADS, SweepContext
from experiments.errors import InputError
from experiments.schema import Point, cell, records_of
from experiments.text import load_phrase, plain_text, setting_phrase


def has_points(points: pd.DataFrame) -> bool:
    """Return whether there are valid runs."""
    return not points.empty


def at_highest_load(runs: pd.DataFrame, loads: Collection[str] = LOADS) -> pd.DataFrame:
    """Return the runs with the highest offered load of each case, and most clients of each curve.

    Each of these two filters applies only if its setting is in `loads`.
    """
    if "arrival_rate_rps" in loads:
        rates = runs["arrival_rate_rps"].to_numpy()
        highest = runs.groupby("case")["arrival_rate_rps"].transform("max").to_numpy()
        runs = runs[(rates == 0) | (rates == highest)]
    return busiest(runs) if "clients" in loads else runs


def place_at_highest_load(
    runs: pd.DataFrame, context: SweepContext, view: View, loads: Collection[str] = LOADS
) -> Layout:
    """Return the layout of valid runs. It has no x axis, and leaves the columns to the figure.

    It keeps only the highest value of each setting in `loads`, unless the view gives it panels.
    """
    without_panels = {*loads} - {view.rows, view.columns}
    runs = at_highest_load(runs[view.is_shown(runs)], without_panels)
    where = {key: _present(runs, key, values) for key, values in view.where.items()}
    return place_settings(
        runs, context, replace(view, where=where), x="", directions=("rows",), at_load="highest"
    )


def place_at_own_rates(runs: pd.DataFrame, context: SweepContext, view: View) -> Layout:
    """Like `place_at_highest_load`, for one open loop per curve, each at its own rate."""
    layout = place_settings(
        runs, context, view, x="", directions=("rows",), pooled=["arrival_rate_rps"]
    )
    panel, *others = layout.panels
    if others:  # Then `load_notes` names the rates.
        return replace(layout, tuning="")
    rates = load_phrase(panel.curves[0].records[0])
    if not has_one_load(layout):
        rates = _loads_by_name(panel.curves)
    return replace(layout, tuning=f"nearest measured rate: {rates}")


def with_drawn_runs(figure: go.Figure, layout: Layout) -> go.Figure:
    """Record in a figure which runs it shows, for its caption."""
    run_ids = sorted(layout.points["run_id"])
    figure.layout.meta = {**facts_of(figure), "run_ids": run_ids}
    return figure


def has_one_load(layout: Layout) -> bool:
    """Return whether all points of a layout have the same load."""
    return len({*map(_load_phrase, records_of(layout.points))}) == 1


def load_notes(layout: Layout) -> Iterator[str]:
    """Yield notes on the loads, unless a printed value, a title or the legend states them."""
    if layout.tuning:
        return
    is_shared = has_one_load(layout)
    notes = []
    for panel in layout.panels:
        loads = {_load_phrase(curve.records[0]) for curve in panel.curves}
        for name, load in _unstated_loads(layout, panel).items():
            owner = [*panel.labels, *([name] if len(loads) > 1 else [])]
            notes.append(load if is_shared else f"{', '.join(owner)}: {load}.")
    yield from dict.fromkeys(notes)


def with_loads_in_labels(layout: Layout) -> Layout:
    """Add the loads to each panel's labels, unless a printed value, label or name states them.

    A load that several panels all share is left to `load_notes`, which states it once.
    """
    if len(layout.panels) > 1 and has_one_load(layout):
        return layout
    panels = []
    for panel in layout.panels:
        loads = _unstated_loads(layout, panel)
        if len({_load_phrase(curve.records[0]) for curve in panel.curves}) == 1:
            label = next(iter(loads.values()), "")
        else:
            label = _loads_by_name([c for c in panel.curves if plain_text(c.name) in loads])
        panels.append(panel._replace(labels=[*panel.labels, label]) if label else panel)
    return replace(layout, panels=panels)


def _loads_by_name(curves: Sequence[Curve]) -> str:
    """Return a text such as "JPaxos at 280, S-Paxos at 1,110 requests/s".

    A curve is named once with its baseline, as in "JPaxos at 280 → 210 requests/s".
    """
    loads = {plain_text(each.name): load_phrase(each.records[0]) for each in curves}
    unit, *others = {load.split()[-1] for load in loads.values()} or {""}
    ending = "" if others or not unit else f" {unit}"  # A shared unit is written once.
    by_name = defaultdict(list)
    for name, load in loads.items():
        twin = name.removesuffix(baseline.SUFFIX)
        by_name[twin if twin in loads else name].append(load.removesuffix(ending))
    steps = {name: " \N{RIGHTWARDS ARROW} ".join(dict.fromkeys(by_name[name])) for name in by_name}
    return ", ".join(f"{name} at {step}" for name, step in steps.items()) + ending


def _unstated_loads(layout: Layout, panel: Panel) -> dict[str, str]:
    """Return the load of each curve by its name, unless the figure states it already."""
    loads = {plain_text(curve.name): _load_phrase(curve.records[0]) for curve in panel.curves}
    return {
        name: load
        for name, load in loads.items()
        if load not in re.split("[,;] ", ", ".join([layout.note, *panel.labels, name]))
    }


def _load_phrase(run: Point) -> str:
    key = "arrival_rate_rps" if run["arrival_rate_rps"] else "clients"
    return setting_phrase(key, cell(run, key))


def _present(runs: pd.DataFrame, key: str, wanted: Sequence[Any]) -> Sequence[Any]:
    """Return the wanted values of a load that some run has. Any other filter stays as it is."""
    present = []
    for value in wanted if key in LOADS else ():
        with suppress(InputError):
            View(where={key: value}).is_shown(runs)
            present.append(value)
    return present or wanted
