"""The page that shows which claims of a paper a reproduction has confirmed.

Each claim gets a card with its `Score`, and the cards are listed by the `Group` of their claims. A
callback draws the figure of a card when the reader scrolls to it. Throughout, `name` is the name of
the reproduction's folder.
"""

from collections.abc import Sequence
from functools import partial
from pathlib import Path, PurePosixPath
from typing import Any
from urllib.parse import parse_qs

import dash_mantine_components as dmc
import pandas as pd
import plotly.graph_objects as go
from dash import ALL, MATCH, ClientsideFunction, Dash, Input, Output, State, dcc, html

from dashboards.app.command_controls import preliminary
from dashboards.app.components import (
    empty_state,
    error_alert,
    graph,
    help_button,
    link,
    missing_folders,
    note,
    open_chosen_folder,
    report_link,
    select,
    warning_badge,
    warnings_for_column,
)
from dashboards.app.figure_code import figure_code
from dashboards.app.pages import paper_sides
from dashboards.app.pages.runs.url_state import RunsState
from dashboards.app.result_index import ResultIndex
from dashboards.plots.claim_evidence import HEIGHT_PIXELS, draw_evidence
from dashboards.report import reproduction_report
from dashboards.report.reproduction_report import evaluation_of, is_quick, missing_results_command
from dashboards.style import theme
from experiments.analysis.result_checks import TOO_SHORT
from experiments.reproduction.claims import Claim, find_claim, in_groups
from experiments.reproduction.figures import FIGURES, Figure
from experiments.reproduction.groups import TESTED, Group
from experiments.reproduction.real_hosts.stored import hardware_of
from experiments.reproduction.real_hosts.words import hardware_in_words
from experiments.results.estimates.points import is_valid
from experiments.results.metrics.window_latency import PERCENTILES
from experiments.results.storage.reproduction_files import VERDICT_COLOURS, Score, read_scores
from experiments.results.storage.store import ResultsError

_FIGURE_PIXELS = HEIGHT_PIXELS + 22
"""The height of a figure with its frame."""


def layout(results: ResultIndex, query: str) -> Any:
    """Return the page for the `folder` in the query of a link, or for the latest reproduction."""
    names = results.reproductions()
    if not names:
        text = f"There is no reproduction in {results.root} yet. This takes a few minutes:"
        return empty_state("Nothing to show yet", text, "paxoscope reproduce --quick")
    requested = parse_qs(query).get("folder", [""])[-1]
    name = requested if requested in names else names[0]
    folders = {folder: folder for folder in names}
    folder_choice = select("paper-folder", "Reproduction", folders, name, size="xs")
    notes = [*missing_folders([requested], names), *preliminary(results, name)]
    return dmc.Stack([*notes, *_page(results, name, folder_choice)])


def connect(app: Dash, results: ResultIndex) -> None:
    """Open another reproduction when it is chosen, and draw the figures that can be seen."""
    open_chosen_folder(app, "paper-folder", "/paper")
    # When the place of a figure comes into view, this puts the claim's id into its store "seen".
    app.clientside_callback(
        ClientsideFunction("paxoscope", "noteWhatIsSeen"),
        Output("claims", "className"),  # Without an output, Dash ignores new pages.
        Input({"claim": ALL, "part": "figure"}, "id"),
    )

    @app.callback(
        Output({"claim": MATCH, "part": "figure"}, "children"),
        Input({"claim": MATCH, "part": "seen"}, "data"),
        State("paper-folder", "value"),
        prevent_initial_call=True,
    )
    def draw(claim_id: str, name: str) -> Any:
        return _figure(results, name, claim_id)


def _page(results: ResultIndex, name: str, folder_choice: Any) -> list[Any]:
    """Return the parts of the page for a reproduction. `folder_choice` opens another one."""
    try:
        folder = results.reproduction(name)
        scores = read_scores(folder)
        hardware = hardware_of(folder)
    except ResultsError as error:
        return [folder_choice, error_alert("This reproduction cannot be shown", str(error))]
    evaluation = evaluation_of(folder)
    head = [html.H1(evaluation.title), report_link(name)]
    if is_quick(folder):
        head.append(dmc.Badge("quick: fewer and shorter runs", variant="light"))
    page = [dmc.Group([dmc.Group(head), folder_choice], justify="space-between", align="flex-end")]
    command = missing_results_command(folder)
    if outdated := reproduction_report.outdated_note(scores):
        page.append(empty_state("These verdicts are out of date", outdated, command))
    if hardware:
        page.append(note(" ".join(hardware_in_words(hardware))))
    page += paper_sides.section(results, name)
    available_figure_ids = {
        figure.figure_id for figure in reproduction_report.available_figures(folder)
    }
    page.append(_claims_by_group(results, name, scores, available_figure_ids))
    if not available_figure_ids.issuperset(reproduction_report.expected_figures(folder)):
        title = "Some figures have no results here yet"
        page.append(empty_state(title, "This command measures all that is missing:", command))
    return page


def _claims_by_group(
    results: ResultIndex, name: str, scores: list[Score], available_figure_ids: set[str]
) -> Any:
    """Return a heading and a grid of cards for each group of claims."""
    sections = []
    for group, group_scores in in_groups(scores).items():
        cards = [_card(results, name, score, group, available_figure_ids) for score in group_scores]
        grid = dmc.SimpleGrid(cards, cols={"base": 1, "sm": 2, "lg": 3})
        sections.append(dmc.Stack([_heading(group, group_scores), grid], gap="xs"))
    if not sections:
        sections.append(note("No claim is judged yet."))
    return dmc.Stack(sections, id="claims", gap="xl")


def _heading(group: Group, scores: Sequence[Score]) -> Any:
    """Return the title of a group with its tally, its help, and the links to its sources."""
    title = html.H2(f"{group.title}: {group.tally(scores)}")
    sources = [
        note(html.A(source.title, href=source.url, rel="noreferrer", className="link"), span=True)
        for source in group.sources
    ]
    return dmc.Group([title, help_button(group.title, group.about), *sources], gap="4px 16px")


def _card(
    results: ResultIndex, name: str, score: Score, group: Group, available_figure_ids: set[str]
) -> Any:
    """Return the card of a claim: its verdict, both numbers, and a place for its figure.

    `available_figure_ids` name the figures whose results are in the reproduction.
    """
    claim = find_claim(score["id"])
    colour = VERDICT_COLOURS[score["verdict"]]
    verdict = dmc.Badge(group.word_for(score["verdict"]), color=colour, variant="light")
    badges = [verdict, *warning_badge(_warnings(results, name, claim))]
    reason: list[Any] = [score["reason"]]
    if claim and claim.suites:
        runs_query = RunsState(folders=tuple(_suite_folders(name, claim.suites))).to_query()
        reason.append(link("See the runs", f"/runs{runs_query}"))
    # The score has the claimed number as "paper", and the measured one as "ours".
    numbers = [
        dmc.Box([note(group.claimant), dmc.Text(score["paper"])], maw="40%"),
        dmc.Box([note("Here"), dmc.Text(score["ours"], fw=650)], flex=1),
    ]
    lines = [
        dmc.Group([dmc.Group(badges), help_button(score["id"], *reason)], justify="space-between"),
        dmc.Text(score["claim"], fw=650),
        dmc.Group(numbers, gap="lg", align="flex-start", wrap="nowrap"),
    ]
    if score["verdict"] not in TESTED:  # Say on the card why the claim was not tested.
        lines.append(note(score["reason"]))
    if caveat := score.get("caveat"):
        lines.append(note(caveat))
    if score.get("evidence") or _substitute_figure(score) in available_figure_ids:
        placeholder_style = {"minHeight": _FIGURE_PIXELS, "marginTop": "auto"}
        lines.append(html.Div(id={"claim": score["id"], "part": "figure"}, style=placeholder_style))
        lines.append(dcc.Store(id={"claim": score["id"], "part": "seen"}))
    label: Any = {"aria-label": score["id"]}
    return dmc.Paper(dmc.Stack(lines, gap=6, h="100%"), withBorder=True, p="sm", **label)


def _substitute_figure(score: Score) -> str:
    """Return the id of the figure to show in place of a claim's evidence, or "" if there is none.

    Earlier releases stored no evidence, so their claims get a figure of the whole evaluation.
    """
    claim = find_claim(score["id"])
    return claim.figure if claim and "evidence" not in score else ""


def _suite_folders(name: str, suites: Sequence[str]) -> list[str]:
    """Return the names of the result folders of some suites of the reproduction `name`."""
    return [str(PurePosixPath(name, suite)) for suite in suites]


def _figure(results: ResultIndex, name: str, claim_id: str) -> Any:
    """Return the figure of a claim. The scorecard may have changed since its card was made."""
    try:
        scores = {score["id"]: score for score in read_scores(results.reproduction(name))}
        score = scores.get(claim_id)
        if score is None:
            return None
        if evidence := score.get("evidence"):
            return graph(claim_id, draw_evidence(evidence))
        if figure_id := _substitute_figure(score):
            return _figure_of_suites(results, name, claim_id, FIGURES[figure_id])
    except ResultsError as error:
        return error_alert("This figure cannot be shown", str(error))
    return None


def _figure_of_suites(results: ResultIndex, name: str, claim_id: str, figure: Figure) -> Any:
    """Return the graph of a substitute figure, drawn from its suites. Raises ResultsError."""
    folder = results.reproduction(name)
    suites = _suite_folders(name, figure.suites)
    drawn = results.cached(figure.figure_id, suites, partial(_draw_for_card, folder, figure))
    if drawn is None:
        return error_alert("Nothing to draw", "No run of this figure is valid.")
    code = figure_code({folder / suite: "" for suite in figure.suites}, figure.plot)
    return graph(claim_id, drawn, code)


def _draw_for_card(folder: Path, figure: Figure) -> go.Figure | None:
    """Draw a figure in the size of a card, with its legend below it."""
    drawn = reproduction_report.draw(folder, figure)
    if drawn is None:
        return None
    is_tall = drawn.layout.height > 2 * _FIGURE_PIXELS
    height = drawn.layout.height if is_tall else _FIGURE_PIXELS
    drawn.update_layout(height=height, legend=theme.LEGEND_BELOW)
    has_several_panels = "xaxis2" in drawn.layout
    if has_several_panels:  # On one line, the titles of neighbouring axes would overlap.
        for axis in drawn.select_xaxes():
            axis.title.text = (axis.title.text or "").replace(" (", "<br>(")
    return drawn


def _warnings(results: ResultIndex, name: str, claim: Claim | None) -> pd.DataFrame:
    """Return the warnings about the numbers that decide whether a claim is reproduced."""
    folders = _suite_folders(name, claim.suites) if claim else []
    runs = results.runs(folders)
    warnings = results.warnings(folders)
    if claim is None or warnings.empty:
        return warnings
    deciding_runs = claim.chosen(runs[is_valid(runs)])
    warnings = warnings[warnings["point"].isin(deciding_runs["point"])]
    if not any(column in PERCENTILES for column in claim.columns):
        warnings = warnings[warnings["rule"] != TOO_SHORT]  # It concerns only percentiles.
    by_column = [warnings_for_column(warnings, column) for column in claim.columns]
    return pd.concat(by_column).drop_duplicates()
