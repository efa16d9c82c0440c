"""Shows each claim of the S-Paxos paper or its critics as a card, with its result and figure."""

from collections.abc import Mapping
from functools import partial
from pathlib import Path, PurePosixPath
from typing import Any
from urllib.parse import parse_qs

import dash_mantine_components as dmc
import pandas as pd
import plotly.graph_objects as go
from dash import ALL, MATCH, ClientsideFunction, Dash, Input, Output, State, dcc, html

from dashboards.app.components import (
    empty_state,
    error_alert,
    graph,
    missing_folders,
    note,
    open_chosen_folder,
    report_link,
    select,
    warning_badge,
    warnings_for_column,
)
from dashboards.app.export import figure_code
from dashboards.app.result_index import ResultIndex
from dashboards.report import reproduction_report
from dashboards.report.reproduction_report import evaluation_of, is_quick, missing_results_command
from dashboards.style import theme
from experiments.analysis.result_checks import TOO_SHORT
from experiments.reproduction.claims import CLAIMS
from experiments.reproduction.figures import FIGURES, Figure
from experiments.results.reproduction_files import VERDICT_COLOURS, read_scores
from experiments.results.statistics import is_valid
from experiments.results.store import ResultsError

HEADLINES = ("spaxos-ratio", "spaxos-grows", "jpaxos-followers", "different-workloads")
"""The claims that come first."""

FIGURE_BY_CLAIM = {each.claim_id: FIGURES[each.figure].figure_id for each in CLAIMS if each.figure}
"""The id of the figure that shows a claim best, by the id of the claim."""

_FIGURE_PIXELS = 340


def layout(results: ResultIndex, query: str) -> Any:
    """Return the page for the `folder` in the query of a link, or for the latest reproduction."""
    names = results.reproductions()
    if not names:
        text = f"There is no reproduction in {results.root} yet. This takes a few minutes:"
        return empty_state("Nothing to show yet", text, "paxoscope reproduce --quick")
    requested = parse_qs(query).get("folder", [""])[-1]
    name = requested if requested in names else names[0]
    choice = select("paper-folder", "Reproduction", {each: each for each in names}, name)
    return dmc.Stack([*missing_folders([requested], names), *_page(results, name, choice)])


def connect(app: Dash, results: ResultIndex) -> None:
    """Open another reproduction when it is chosen, and draw the figures that can be seen."""
    open_chosen_folder(app, "paper-folder", "/paper")
    app.clientside_callback(
        ClientsideFunction("paxoscope", "noteWhatIsSeen"),
        Output("claims", "className"),  # Without one, Dash ignores new pages.
        Input({"claim": ALL, "part": "figure"}, "id"),
    )

    @app.callback(
        Output({"claim": MATCH, "part": "figure"}, "children"),
        Input({"claim": MATCH, "part": "seen"}, "data"),
        State("paper-folder", "value"),
        prevent_initial_call=True,
    )
    def draw(claim_id: str, name: str) -> Any:
        return _figure(results, name, claim_id, FIGURES[FIGURE_BY_CLAIM[claim_id]])


def scores_by_importance(folder: Path) -> list[dict[str, str]]:
    """Return the rows of a scorecard, the headline claims first. Raises ResultsError."""
    by_id = {score["id"]: score for score in read_scores(folder)}
    return [by_id[each] for each in dict.fromkeys([*HEADLINES, *by_id]) if each in by_id]


def _page(results: ResultIndex, name: str, choice: Any) -> list[Any]:
    try:
        folder = results.reproduction(name)
        scores = scores_by_importance(folder)
    except ResultsError as error:
        return [choice, error_alert("This reproduction cannot be shown", str(error))]
    quick = dmc.Badge("quick: short runs, one repeat", variant="light")
    available = {each.figure_id for each in reproduction_report.available_figures(folder)}
    cards = [_card(score, _warnings(results, name, score["id"]), available) for score in scores]
    missing = empty_state(
        "Some figures have no results here",
        "To measure everything, run:",
        missing_results_command(folder),
    )
    title = dmc.Title(reproduction_report.summary(scores), order=1, fz={"base": 24, "sm": 32})
    return [
        dmc.Group([title, choice], justify="space-between", align="flex-start"),
        dmc.Group([*([quick] if is_quick(folder) else []), report_link(name)]),
        dmc.SimpleGrid(cards, id="claims", cols={"base": 1, "md": 2, "xl": 3}),
        *([] if available.issuperset(evaluation_of(folder).figures) else [missing]),
    ]


def _card(score: Mapping[str, str], warnings: pd.DataFrame, available: set[str]) -> Any:
    """Return the card of a claim: its verdict, both numbers, and a place for its figure."""
    has_figure = FIGURE_BY_CLAIM.get(score["id"]) in available
    parts = {part: {"claim": score["id"], "part": part} for part in ("figure", "seen")}
    figure = html.Div(id=parts["figure"], style={"minHeight": _FIGURE_PIXELS})
    verdict = dmc.Badge(score["verdict"], color=VERDICT_COLOURS[score["verdict"]], variant="light")
    numbers = [
        dmc.Box([note(title), dmc.Text(score[key])])
        for title, key in (("Paper", "paper"), ("Here", "ours"))
    ]
    return dmc.Paper(
        [
            dmc.Group([verdict, *warning_badge(warnings)]),
            dmc.Text(score["claim"], fw=650, my="xs"),
            dmc.Group(numbers, gap="xl", align="flex-start"),
            note(score["reason"], mt="xs"),
            *([figure, dcc.Store(id=parts["seen"])] if has_figure else []),
        ],
        withBorder=True,
        p="md",
        **{"aria-label": score["id"]},
    )


def _figure(results: ResultIndex, name: str, claim_id: str, figure: Figure) -> Any:
    suites = [str(PurePosixPath(name, suite)) for suite in figure.suites]
    try:
        folder = results.reproduction(name)
        drawn = results.cached(figure.figure_id, suites, partial(_draw, folder, figure))
    except ResultsError as error:
        return error_alert("This figure cannot be shown", str(error))
    if drawn is None:
        return error_alert("Nothing to draw", "No run of this figure is valid.")
    code = figure_code({folder / suite: "" for suite in figure.suites}, figure.plot)
    return graph(claim_id, drawn, code)


def _draw(folder: Path, figure: Figure) -> go.Figure | None:
    """Draw a figure in the size of a card, with its legend below it."""
    drawn = reproduction_report.draw(folder, figure)
    if drawn is None:
        return None
    is_tall = drawn.layout.height > 2 * _FIGURE_PIXELS
    height = drawn.layout.height if is_tall else _FIGURE_PIXELS
    drawn.update_layout(height=height, legend=theme.LEGEND_BELOW)
    if "xaxis2" in drawn.layout:  # On one line, titles of neighbouring panels would overlap.
        for axis in drawn.select_xaxes():
            axis.title.text = (axis.title.text or "").replace(" (", "<br>(")
    return drawn


def _warnings(results: ResultIndex, name: str, claim_id: str) -> pd.DataFrame:
    """Return the warnings about the numbers that decide whether a claim is reproduced."""
    claim = next((each for each in CLAIMS if each.claim_id == claim_id), None)
    folders = [str(PurePosixPath(name, each)) for each in claim.suites] if claim else []
    runs, found = results.runs(folders), results.warnings(folders)
    if claim is None or found.empty:
        return found
    judged_by = claim.chosen(runs[is_valid(runs)])
    found = found[found["point"].isin(judged_by["point"])]
    found = found[found["rule"] != TOO_SHORT]  # It concerns percentiles, and no claim does.
    about = [warnings_for_column(found, column) for column in claim.columns]
    return pd.concat(about).drop_duplicates()
