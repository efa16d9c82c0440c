"""The page "Results", which shows one sweep: its first screen, then further figures.

It is the same page before the first run, while the sweep runs, and after its end. What it shows
depends only on the files in the sweep's folder and on `activity`, not on who writes those files.
While a sweep runs, its current run takes the place of the further figures, which take long to draw.

Throughout, `name` is the name of the result folder.
"""

import posixpath
from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import Any
from urllib.parse import urlencode

import dash_mantine_components as dmc
import pandas as pd
from dash import Dash, html

from dashboards.app import activity, export, form_links, prefix, result_views
from dashboards.app.components import (
    explained_graph,
    link,
    no_results,
    note,
    report_address,
    warnings_alert,
    warnings_heading,
)
from dashboards.app.figure_code import figure_code
from dashboards.app.pages import (
    command_status,
    point_panel,
    result_cards,
    result_controls,
    result_exports,
    result_screen,
    result_sweeps,
    sweeps,
)
from dashboards.app.pages.design_answer import number_components
from dashboards.app.pages.result_controls import SHOWN_SWEEP
from dashboards.app.pages.result_screen import Screen
from dashboards.app.pages.runs_state import RunsState
from dashboards.app.result_index import ResultIndex
from dashboards.figures.selection.choices import FigureChoice
from dashboards.report.sweep_view import SweepView
from dashboards.summary import findings_of
from experiments.extras.advice.answer import Advice, stored_advice
from experiments.storage import read_notes
from experiments.text import Headline
from experiments.text.tags import Tag

_RULES_COVERED_BY_ADVICE = (
    # The runs of the advice are short on purpose, and its answer has margins for that.
    *("no-warmup", "too-short", "few-batches", "few-repeats"),
    # The runs with a silent host end during the failover.
    *("late-retry", "uneven-leaders", "unanswered-requests"),
    # The tables of the answer mark overloads and lower bounds.
    *("offered-rate-missed", "growing-queue", "full-window", "peak-not-reached"),
)
"""The warnings that are not shown beside an answer of `paxoscope advise`."""


def layout(results: ResultIndex, query: str) -> Any:
    """Return the page for the `SweepView` in a link, by default of the latest sweep."""
    running = activity.running_commands(results)
    view = result_views.view_of(results, query)
    name = view.folder
    if not name:
        return no_results("No results yet", results.root)
    status = command_status.status(results, running, *view.folders)
    if results.awaits_runs(name):
        return dmc.Stack([status, _without_runs(results, name)], gap="sm")
    if alerts := sweeps.unavailable(results, [name]):
        return dmc.Stack(alerts)
    alerts = sweeps.unavailable(results, view.folders[1:], "baseline")
    actions = [
        result_sweeps.picker(results, name),
        *result_sweeps.edit_button(results, name),
        *result_sweeps.job_button(results, name),
        *_verdicts_button(results, name),
    ]
    advice = stored_advice(results.path(name))
    if advice is None:
        parts = _of_sweep(
            results, query, view, actions, is_running=activity.is_filling(running, name)
        )
    else:
        parts = _of_advice(results, name, advice, actions)
    shown: Any = {
        "data-folder": name,
        "data-baseline": result_views.on_page(results, view).view.baseline or "",
        "data-awaited-baseline": result_views.awaited_baseline(results, view),
    }
    marker = html.Div(id=SHOWN_SWEEP, hidden=True, **shown)
    return dmc.Stack([status, *alerts, *parts, marker], gap="sm")


def connect(app: Dash, results: ResultIndex) -> None:
    """Follow the choices of the reader, add the cards, and open the side panel."""
    result_controls.connect(app)
    result_exports.connect(app, results)
    result_cards.connect(app, results)
    point_panel.connect(app, results)


def _without_runs(results: ResultIndex, name: str) -> Any:
    title, parent = result_sweeps.title_of(results, name), read_notes(results.root / name).parent
    tags = [Tag(f"rerun of {parent}")] if parent else []
    texts = Headline(title, [*tags, Tag("0 runs")], (), "")
    placeholder = note("No run has finished. The figures and the table appear after the first one.")
    actions = [result_sweeps.picker(results, name), *result_sweeps.job_button(results, name)]
    parts = [
        result_screen.head(texts, actions),
        *result_sweeps.note(results, name),
        html.Div(placeholder, className="card placeholder"),
    ]
    return html.Div(parts, className="result")


def _verdicts_button(results: ResultIndex, name: str) -> Iterator[Any]:
    """Yield a link to the verdicts, if the sweep is a suite of a reproduction that has some."""
    folder = posixpath.dirname(name) or "."
    if folder in results.reproductions():
        yield prefix.link("Verdicts", f"/paper?{urlencode({'folder': folder})}", className="button")


def _of_sweep(
    results: ResultIndex, query: str, wanted: SweepView, actions: Sequence[Any], *, is_running: bool
) -> Iterator[Any]:
    shown = result_views.on_page(results, wanted)
    name, chosen = wanted.folder, shown.operating_point
    if len(results.names()) > 1:
        actions = [*actions, result_sweeps.compare_button(name)]
    change = {"p99_limit_ms": f"{chosen.p99_limit_ms:g}"} if chosen and chosen.p99_limit_ms else {}
    rerun = form_links.change_button(results, name, change)
    actions = [*actions, *rerun, result_exports.menu(shown)]
    remarks = list(result_sweeps.note(results, name))
    if pair := result_views.pair_of(results, wanted):
        remarks.append(result_sweeps.baseline_bar(pair, shown.view))
    elif awaited := result_views.awaited_baseline(results, wanted):
        remarks.append(result_sweeps.awaited_baseline_bar(results, shown.view, awaited))
    elif SweepView.parse(query).baseline is None:
        remarks += result_sweeps.unused_parent_bar(results, shown.view)
    screen = Screen(results, shown)
    yield screen.layout(actions, remarks, wanted.refusal)

    warnings = screen.unstated(shown.concerning(shown.sweep.warnings))
    is_error = warnings["severity"] == "error"
    yield warnings_alert(warnings[is_error], shown.sweep)
    if shown.has_points and not is_running:
        yield from result_cards.layout(shown)
    yield from point_panel.layout(results, replace(shown.view, point=wanted.point))
    yield from result_exports.dialog()
    yield from _foot(results, shown.view.folders, warnings[~is_error])


def _of_advice(
    results: ResultIndex, name: str, advice: Advice, actions: Sequence[Any]
) -> Iterator[Any]:
    sweep = results.sweep(name)
    findings = findings_of(sweep)
    menu = export.page_menu({"Report (HTML)": report_address(name)}, {})
    texts = Headline(findings.sentence, [Tag(advice.hosts)], (), "")
    yield html.Div(result_screen.head(texts, [*actions, menu]), className="result")
    yield from result_sweeps.note(results, name)
    yield dmc.Text(findings.reason, c="dimmed")
    if findings.plot is None:
        yield from number_components(advice)
        yield from (dmc.Text(text, size="sm") for text in [*advice.notes, *advice.assumption_notes])
    else:  # The advice of earlier releases has a figure in place of its tables.
        code = figure_code({results.path(name): ""}, findings.plot.__name__)
        figure = FigureChoice(findings.plot).draw(sweep)
        yield explained_graph("findings", findings.plot, figure, code)
    warnings = sweep.shown(sweep.all_warnings)
    yield from _foot(results, [name], warnings[~warnings["rule"].isin(_RULES_COVERED_BY_ADVICE)])


def _foot(results: ResultIndex, names: list[str], warnings: pd.DataFrame) -> Iterator[Any]:
    """Yield the folded warnings, and a link to the runs."""
    if alert := warnings_alert(warnings, results.sweep(*names)):
        yield html.Details(
            [html.Summary(warnings_heading(warnings)), alert], className="card", id="warnings"
        )
    yield link("See the runs", f"/runs{RunsState(folders=tuple(names)).to_query()}")
