"""The page "S-Paxos paper": a reproduction's headline, main figures and tables of claims.

A callback draws the figure of a claim when the reader opens its row. Throughout, `name` is the name
of the reproduction's folder.
"""

from collections.abc import Iterator, Sequence
from contextlib import suppress
from functools import partial
from pathlib import Path, PurePosixPath
from typing import Any
from urllib.parse import parse_qs

import dash_mantine_components as dmc
from dash import ALL, MATCH, ClientsideFunction, Dash, Input, Output, State, dcc, html

from dashboards.app import activity
from dashboards.app.command_controls import preliminary
from dashboards.app.components import (
    empty_state,
    error_alert,
    graph,
    link,
    note,
    open_chosen_folder,
    report_link,
    select,
)
from dashboards.app.figure_code import figure_code
from dashboards.app.pages.runs_state import RunsState
from dashboards.app.result_index import ResultIndex
from dashboards.app.template_components import TemplateComponents
from dashboards.figures.failures import Failure
from dashboards.report.html import render_macro
from dashboards.reproduction import reproduction_report
from dashboards.reproduction.claim_evidence import HEIGHT_PIXELS, draw_evidence
from dashboards.reproduction.claim_figures import draw_cost
from dashboards.reproduction.claim_table import ClaimTable, Side, Tag
from dashboards.reproduction.reproduction_report import Opening, missing_results_command
from experiments.reproduction.claims import find_claim
from experiments.reproduction.groups import is_testable
from experiments.storage import ResultsError
from experiments.storage.reproduction_files import SCORECARD, Score, read_scores
from experiments.suite.evaluations import Figure
from experiments.text.tags import rule_name


def layout(results: ResultIndex, query: str) -> Any:
    """Return the page for the `folder` in the query of a link.

    The default is the latest of the `measurements`, or else the latest reproduction.
    """
    names = list(dict.fromkeys([*measurements(results), *results.reproductions()]))
    if not names:
        text = f"There is no reproduction of the S-Paxos paper in {results.root}."
        return html.Div([html.H1("Nothing to show yet"), note(text)])
    requested = parse_qs(query).get("folder", [""])[-1]
    name = requested or names[0]
    if name not in names:
        other = link("See another reproduction", "/paper")
        return dmc.Alert(other, title=f"The reproduction {name} is gone", color="orange")
    label: Any = {"aria-label": "Reproduction"}
    choice = select("paper-folder", "", {folder: folder for folder in names}, name, **label)
    parts = preliminary(results, name)
    try:
        parts += list(_page(results, name, choice))
    except ResultsError as error:
        parts += [choice, error_alert("This reproduction cannot be shown", str(error))]
    return dmc.Stack(parts, gap=14, id="claims")


def measurements(results: ResultIndex) -> list[str]:
    """Return the names of the measured reproductions that have tested a claim, the latest first."""
    return [
        side.origin
        for side in _readable_sides(results)
        if side.is_measured and any(map(is_testable, side.scores))
    ]


def connect(app: Dash, results: ResultIndex) -> None:
    """Open another reproduction when it is chosen, and draw the figures that can be seen."""
    open_chosen_folder(app, "paper-folder", "/paper")
    # When a figure's placeholder comes into view, this puts the claim's id into its store "seen".
    app.clientside_callback(
        ClientsideFunction("paxoscope", "noteWhatIsSeen"),
        Output("claims", "className"),  # Without an output, Dash ignores new pages.
        Input({"claim": ALL, "part": "figure"}, "id"),
    )

    @app.callback(
        Output({"claim": MATCH, "part": "figure"}, "children"),
        Output({"claim": MATCH, "part": "cost"}, "children"),
        Input({"claim": MATCH, "part": "seen"}, "data"),
        State("paper-folder", "value"),
        prevent_initial_call=True,
    )
    def draw(claim_id: str, name: str) -> Any:
        return _figure_of_claim(results, name, claim_id), _cost_of_claim(results, name, claim_id)


def _page(results: ResultIndex, name: str, folder_choice: Any) -> Iterator[Any]:
    """Yield the parts of the page for a reproduction. Raises ResultsError."""
    folder = results.reproduction(name)
    available = reproduction_report.available_figures(folder)
    opening = _opening(results, name, available)
    yield _header(opening, [folder_choice, report_link(name, "button")])
    command = missing_results_command(folder)
    running = activity.running_commands(results)
    is_running = any(activity.is_within(name, each.folder) for each in running)
    if opening.outdated and not is_running:
        yield empty_state("These verdicts are out of date", opening.outdated, command)
    if figures := list(_main_figures(folder, opening)):
        columns = {"--columns": len(figures)}
        if opening.caption:
            figures.append(html.P(opening.caption, className="loads"))
        yield html.Div(figures, className="card main-figures", style=columns)
    if not opening.tables:
        yield note("No verdicts yet. Each needs all runs of its suite.")
    for table in opening.tables[:1]:
        yield html.Div(_table(name, table), className="card")
    if sections := list(_folded_sections(name, opening)):
        yield html.Div(sections, className="card folded")
    available_ids = {figure.figure_id for figure in available}
    if not (is_running or available_ids.issuperset(reproduction_report.expected_figures(folder))):
        title = "Some figures have no results yet"
        yield empty_state(title, "Run the missing suites:", command)


def _opening(results: ResultIndex, name: str, available: Sequence[Figure]) -> Opening:
    """Return what the page shows, from the suites that can be read. Raises ResultsError."""
    figures = [
        figure
        for figure in available
        if not any(map(results.problem, _folders(name, figure.suites)))
    ]
    others = list(_readable_sides(results))
    describe = partial(reproduction_report.opening, results.reproduction(name), figures, others)
    suites = [folder for figure in figures for folder in _folders(name, figure.suites)]
    if not suites:
        return describe()
    return results.cached(("paper", *results.stamps(SCORECARD).items()), suites, describe)


def _readable_sides(results: ResultIndex) -> Iterator[Side]:
    for name in results.reproductions():
        with suppress(ResultsError):  # The page reports that if the reproduction is opened.
            yield Side.read(results.reproduction(name), name)


def _folders(name: str, suites: Sequence[str]) -> tuple[str, ...]:
    """Return the names of the result folders of some suites of a reproduction."""
    return tuple(str(PurePosixPath(name, suite)) for suite in suites)


def _header(opening: Opening, controls: Sequence[Any]) -> Any:
    title = dmc.Group([html.H1(opening.title), dmc.Group(controls, gap=6)], justify="space-between")
    finding = render_macro("claims.html", "finding", opening.headline, opening.tags)
    return dmc.Stack([title, TemplateComponents().convert(finding)], gap=6)


def _tags(counts: Sequence[Tag]) -> list[Any]:
    return [html.Span(tag.text, className=f"verdict {tag.colour}") for tag in counts]


def _main_figures(folder: Path, opening: Opening) -> Iterator[Any]:
    for index, (title, drawn, source, options) in enumerate(opening.figures):
        if isinstance(drawn, Failure):
            yield error_alert(drawn.heading, drawn.reason)
            continue
        code = ""
        if source:
            folders = {folder / suite: "" for suite in source.suites}
            code = figure_code(folders, source.plot, (), **options)
        yield html.Div([html.H2(title), graph(f"main-{index + 1}", drawn, code)])


def _folded_sections(name: str, opening: Opening) -> Iterator[Any]:
    for table in opening.tables[1:]:
        summary = html.Summary([html.H3(table.group.title), *_tags(table.counts)])
        yield html.Details([summary, _table(name, table)])
    if opening.hardware:
        facts = html.Ul([html.Li(fact) for fact in opening.hardware])
        yield html.Details([html.Summary(html.H3("Hardware")), facts])
    if opening.warnings:
        items = [html.Li(f"{rule_name(each.name)}: {each.text}") for each in opening.warnings]
        yield html.Details([html.Summary(html.H3("Warnings")), html.Ul(items)])


def _table(name: str, table: ClaimTable) -> Any:
    components = TemplateComponents()
    markup = render_macro(
        "claims.html",
        "claims",
        table,
        lambda score: components.slot(_runs_link(name, score)),
        lambda score: components.slot(_figure_places(score)),
    )
    return components.convert(markup)


def _runs_link(name: str, score: Score) -> list[Any]:
    claim = find_claim(score["id"])
    has_runs = is_testable(score) or score.get("evidence")
    if not (claim and claim.suites and has_runs):
        return []
    runs_query = RunsState(folders=_folders(name, claim.suites)).to_query()
    return [link("See the runs", f"/runs{runs_query}")]


def _figure_places(score: Score) -> list[Any]:
    """Return the placeholders that `draw` fills when the reader opens a row."""
    if not score.get("evidence"):
        return []
    claim_id = score["id"]
    return [
        html.Div(id={"claim": claim_id, "part": "figure"}, style={"minHeight": HEIGHT_PIXELS}),
        dcc.Store(id={"claim": claim_id, "part": "seen"}),
        html.Div(id={"claim": claim_id, "part": "cost"}, className="cost"),
    ]


def _figure_of_claim(results: ResultIndex, name: str, claim_id: str) -> Any:
    """Return the figure of a claim. The scorecard may have changed since its row was made."""
    try:
        scores = read_scores(results.reproduction(name))
    except ResultsError as error:
        return error_alert("This figure cannot be shown", str(error))
    for score in scores:
        if score["id"] == claim_id and (evidence := score.get("evidence")):
            return graph(claim_id, draw_evidence(evidence))
    return None


def _cost_of_claim(results: ResultIndex, name: str, claim_id: str) -> Any:
    """Return the claim's per-request cost figure, if it has one."""
    try:
        drawn = draw_cost(results.reproduction(name), claim_id)
    except ResultsError as error:
        return error_alert("This figure cannot be shown", str(error))
    if isinstance(drawn, Failure):
        return error_alert(drawn.heading, drawn.reason)
    return None if drawn is None else graph(f"{claim_id}-cost", drawn)
