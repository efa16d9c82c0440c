"""The side panel of the page "Results", which shows one point.

The link parameter `point` holds the id of the point, or of one of its runs. `results.js` sets it
when the reader clicks a marker or a table row, and puts the new query into the store `point-query`.
"""

import math
from collections.abc import Iterator
from typing import Any

import dash_mantine_components as dmc
import pandas as pd
from dash import ALL, ClientsideFunction, Dash, Input, Output, dcc, html
from dash.exceptions import PreventUpdate

from dashboards.app import form_links, result_views
from dashboards.app.components import link, measure_with_small_unit, note, tile, warnings_alert
from dashboards.app.pages import result_cards
from dashboards.app.pages.run import run_link
from dashboards.app.pages.runs_state import RunsState
from dashboards.app.result_index import ResultIndex
from dashboards.figures.breakdown import has_breakdown, latency_breakdown
from dashboards.figures.distribution import latency_cdf
from dashboards.figures.host_usage import usage_of_hosts
from dashboards.figures.placement import placement, shown_run
from dashboards.figures.selection.choices import FigureChoice
from dashboards.figures.style.setting_labels import non_default_settings, point_title, repeat_name
from dashboards.report import cards
from dashboards.report.shown_sweep import ShownSweep, switched
from dashboards.report.sweep_view import SweepView
from experiments.analysis import Cell, Sweep
from experiments.schema import (
    DOWNTIME,
    MEDIAN,
    THROUGHPUT,
    Bottleneck,
    Point,
    cell,
    points_in,
    runs_in,
    short_name,
)
from experiments.schema.bottleneck import is_queueing
from experiments.storage.joined_runs import BASELINE_PREFIX
from experiments.suite import PERCENTILE_COLUMNS
from experiments.text import cell_text, format_three_digits, load_phrase, measure_heading
from experiments.text.windows import window_sizes, windows

_COSTS = ("bytes_per_request", "messages_per_request", "cpu_us_per_request")


def layout(results: ResultIndex, view: SweepView) -> list[Any]:
    """Return the panel. It is open if the link names a point of the chosen folder."""
    shown = content(results, view) if view.point else None
    title, children = shown or ("", [])
    drawer = dmc.Drawer(
        children,
        id="point-panel",
        title=title,
        opened=shown is not None,
        position="right",
        zIndex=150,  # Above the header, and below the dialog with a figure's code.
        size="min(100%, 50rem)",
        overlayProps={"backgroundOpacity": 0.2},
        closeButtonProps={"aria-label": "Close"},
        classNames={"content": "point-panel"},
    )
    return [drawer, dcc.Store(id="point-query")]


def content(results: ResultIndex, view: SweepView) -> tuple[str, list[Any]] | None:
    """Return the panel's title and body, or None if the chosen point does not exist."""
    shown = result_views.on_page(results, view)
    folder, wanted = _folder_and_id(results, shown.view, view.point)
    sweep = results.sweep(folder)
    point_of_run = dict(zip(sweep.runs["run_id"], sweep.runs["point"], strict=True))
    point_id = point_of_run.get(wanted, wanted)
    if point_id not in sweep.points.index:
        return None
    (point,) = points_in(sweep.points.loc[[point_id]])
    runs = sweep.runs[sweep.runs["point"] == point_id]
    percentile = PERCENTILE_COLUMNS[shown.percentile]
    warnings = shown.concerning(sweep.warnings[sweep.warnings["point"] == point_id])
    own = Sweep(runs, sweep.context, sweep.folder)
    drawn = results.cached(
        ("point", point_id, *view.switches.items()),
        [folder],
        lambda: [cards.draw(switched(each, view.switches), own) for each in _figure_choices(own)],
    )
    settings = [f"{key} = {value}" for key, value in non_default_settings(point).items()]
    facts = [*_facts(point), ("Runs", list(_run_links(folder, point_id, runs)))]
    sweeps = shown.view.folders
    suffix = f", {results.pair(*sweeps).titles[folder]}" if len(sweeps) > 1 else ""
    return title_of(sweep, point) + suffix, [
        *_stand_in_note(shown, point_id, point),
        html.Div(list(_tiles(point, percentile)), className="tiles"),
        html.Dl([part for name, value in facts for part in (html.Dt(name), html.Dd(value))]),
        *_curve_link(results, folder, runs),
        *_folded_warnings(warnings),
        *(result_cards.component(each, own, view.switches, is_in_panel=True) for each in drawn),
        note(f"Changed settings: {', '.join(settings)}") if settings else None,
    ]


def connect(app: Dash, results: ResultIndex) -> None:
    """Open the panel for a clicked marker, fill it, and update the link when it closes."""
    app.clientside_callback(
        ClientsideFunction("results", "openMarker"),
        Input({"graph": ALL}, "clickData"),
        prevent_initial_call=True,
    )
    app.clientside_callback(
        ClientsideFunction("results", "forgetPoint"), Input("point-panel", "opened")
    )

    @app.callback(
        Output("point-panel", "title"),
        Output("point-panel", "children"),
        Input("point-query", "data"),
        prevent_initial_call=True,
    )
    def show_point(query: str | None) -> tuple[str, list[Any]]:
        if query is None:
            raise PreventUpdate
        view = result_views.view_of(results, query)
        shown = None if results.problem(view.folder) else content(results, view)
        return shown or ("Point not found", [note("The comparison table has no such point.")])


def title_of(sweep: Sweep, point: Point) -> str:
    """Name a point by its protocol, hosts and load, and every other setting that varies."""
    return point_title(point, sweep.table().question)


def _folder_and_id(results: ResultIndex, view: SweepView, point: str) -> tuple[str, str]:
    """Return the folder that holds a point or a run, and its id there."""
    own_id = point.removeprefix(BASELINE_PREFIX)
    if view.baseline and (own_id != point or own_id in results.points([view.baseline]).index):
        return view.baseline, own_id
    return view.folder, own_id


def _stand_in_note(shown: ShownSweep, point_id: str, point: Point) -> Iterator[Any]:
    """Yield a note if the point stands in for a reading of the table that was not measured."""
    for row in shown.table.folded if shown.has_points else ():
        highest, reference = row.cell(THROUGHPUT), row.reference or point
        is_at_other_rate = reference["arrival_rate_rps"] != point["arrival_rate_rps"]
        if highest.estimate.is_interpolated and cell(highest.point, "point") == point_id:
            reason = f"The table's {cell_text(highest, '')} requests/s is interpolated."
        elif is_at_other_rate and cell(reference, "point") == point_id:
            reason = f"No run was made at {load_phrase(reference)}."
        else:
            continue
        yield dmc.Alert(f"{reason} This is the nearest measured run.", color="blue", p="xs")


def _tiles(point: Point, percentile: str) -> Iterator[Any]:
    measures = [THROUGHPUT, MEDIAN, percentile, *([DOWNTIME] if point["faults"] else [])]
    measures += [cost for cost in _COSTS if math.isfinite(cell(point, cost))]
    for measure in dict.fromkeys(measures):
        yield tile(measure_heading(measure), measure_with_small_unit(Cell.of(point, measure)))


def _facts(point: Point) -> Iterator[tuple[str, Any]]:
    if point["limited_by"]:
        yield "Bottleneck", short_name(Bottleneck.of(point))
    if is_queueing(point):
        yield "Latency", "includes queueing at the bottleneck, unlike at a light load"
    if math.isfinite(point["capacity_rps"]):
        capacity = format_three_digits(point["capacity_rps"])
        yield "Computed capacity", f"{capacity} requests/s ({point['bottleneck']})"
    if sizes := window_sizes(point):
        is_planned = bool(windows(point, point["planned"].split()))
        yield "Pipelining", f"{sizes} (chosen automatically)" if is_planned else sizes


def _curve_link(results: ResultIndex, folder: str, runs: pd.DataFrame) -> Iterator[Any]:
    first_run = next(iter(runs_in(runs.sort_values("repeat"))))
    if path := form_links.curve_path(results, folder, first_run):
        yield html.P(link("Measure the whole curve", path, loads=True))


def _folded_warnings(warnings: pd.DataFrame) -> Iterator[Any]:
    """Yield the warnings, folded if they are only notes."""
    if alert := warnings_alert(warnings):
        is_serious = bool((warnings["severity"] != "note").any())
        yield alert if is_serious else html.Details([html.Summary("Notes"), alert])


def _figure_choices(own: Sweep) -> Iterator[FigureChoice]:
    if len(shown_run(own.runs)):
        yield FigureChoice(placement)
    if has_breakdown(own.points):
        yield FigureChoice(latency_breakdown, {"by_host": True})
    yield FigureChoice(latency_cdf)
    yield FigureChoice(usage_of_hosts)


def _run_links(folder: str, point_id: str, runs: pd.DataFrame) -> Iterator[Any]:
    for run in runs_in(runs.sort_values("repeat")):
        yield link(repeat_name(run["repeat"]), run_link(folder, run["run_id"]), loads=True)
    state = RunsState(folders=(folder,), ticked=(point_id,))
    yield link("show among all runs", f"/runs{state.to_query()}", loads=True)
