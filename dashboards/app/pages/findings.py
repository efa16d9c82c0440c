"""The page "Findings", which shows the main result of one result folder.

`dashboards.findings` derives that result from the runs, as `Findings`. Usually it is a `Comparison`
of the slowest and the fastest protocol: which has the higher throughput, by how much, and why. A
finding on another subject, such as faults, has its own figure in `Findings.plot`.

From top to bottom, `_page` yields the headline, links, the conditions of the runs, the figures,
cards with further facts, and warnings. Throughout, `name` is the name of the result folder, and a
*point* is one combination of settings in it. A *reproduction* repeats the evaluation of a paper,
and has a score for each of its claims. The *playground* is the page that animates protocols in
lessons.
"""

from collections.abc import Iterator, Mapping, Sequence
from typing import Any
from urllib.parse import parse_qs, urlencode

import dash_mantine_components as dmc
import pandas as pd
from dash import Dash, Input, Output, State, dcc, html

from dashboards.app.command_controls import preliminary
from dashboards.app.components import (
    conditions_line,
    explained_graph,
    missing_folders,
    no_results,
    note,
    open_chosen_folder,
    report_link,
    select,
    warnings_alert,
)
from dashboards.app.figure_code import figure_code
from dashboards.app.pages import findings_latency
from dashboards.app.pages.design_answer import number_components
from dashboards.app.pages.runs.url_state import PROTOCOL, RunsState, filter_by
from dashboards.app.result_index import ResultIndex
from dashboards.findings import Comparison, Fact, Findings, compared_runs
from dashboards.findings.comparison import protocols_of
from dashboards.playground.lessons import REQUEST_BYTES
from dashboards.plots import headline
from dashboards.plots.curves import KEYS, distinguishing_settings
from dashboards.report import figures
from dashboards.report.reproduction_report import published_claims
from dashboards.style import theme
from experiments.advice.answer import stored_advice
from experiments.results.reproduction_files import read_scores
from experiments.results.rows import cell
from experiments.results.store import ResultsError

_PLAIN_LINK = {"color": "inherit", "textDecoration": "none"}

_FOLDERS_MAX = 20
"""Number of folders that are searched for a comparison under load."""

_CARDS_MAX = 4
"""Number of cards with facts, including that about published claims."""

_GRAPH_NAMES: Mapping[theme.Plot[...], str] = {
    headline.throughput: "throughput",
    headline.host_usage: "hosts",
}
"""The names of the graphs of a comparison. The graph of any other finding is named "findings"."""

_RULES_COVERED_BY_ADVICE = (
    # Its runs are short on purpose, and the answer has margins for that.
    *("no-warmup", "too-short", "few-batches", "few-repeats"),
    # Its runs with a silent host end during the failover.
    *("late-retry", "uneven-leaders", "unanswered-requests"),
    # Its tables mark overloads and lower bounds.
    *("offered-rate-missed", "growing-queue", "full-window", "peak-not-reached"),
)
"""The warnings that are not shown beside an answer of `paxoscope advise`."""

_LESSON_ON_LOAD = "2"
_LESSON_ON_CRASH = "3"
"""The keys of two lessons of the playground."""


def layout(results: ResultIndex, query: str) -> Any:
    """Return the page for the `folder` and `percentile` of a link, or for the latest comparison."""
    names = results.readable()
    if not names:
        return no_results("No results yet", results.root)
    parameters = parse_qs(query)
    requested = parameters.get("folder", [""])[-1]
    percentile = parameters.get("percentile", [""])[-1]
    name = requested if requested in names else _latest_comparison(results, names)
    notes = [*missing_folders([requested], names), *preliminary(results, name)]
    page = [*notes, *_page(results, names, name, percentile)]
    return dmc.Stack(page, maw=1400, mx="auto", gap="sm")


def connect(app: Dash, results: ResultIndex) -> None:
    """Open the findings of another folder when it is chosen, and the runs of a clicked point."""
    open_chosen_folder(app, "findings-folder", "/")
    findings_latency.connect(app, results, "findings-folder")
    # The `customdata` of a point in these graphs is the id of its row on the page "Runs".
    for graph_name in ("throughput", findings_latency.GRAPH):
        app.clientside_callback(
            "(click, folders) => click ? `/runs?${new URLSearchParams({ folders,"
            " ticked: click.points[0].customdata })}` : dash_clientside.no_update",
            Output("address", "href", allow_duplicate=True),
            Input({"graph": graph_name}, "clickData"),
            State("findings-folder", "value", allow_optional=True),  # Not on every page.
            prevent_initial_call=True,
        )


def _latest_comparison(results: ResultIndex, names: Sequence[str]) -> str:
    """Return the latest folder that compares protocols under load, or else the latest."""
    for name in names[:_FOLDERS_MAX]:
        findings = results.findings(name)
        comparison = findings.comparison
        if comparison is None or findings.plot:  # The main finding is not about throughput.
            continue
        # `along` is the setting that was varied.
        if comparison.has_load_curves and comparison.along == "clients":
            return name
    return names[0]


def _page(results: ResultIndex, names: list[str], name: str, percentile: str) -> Iterator[Any]:
    """Yield the parts of the page for the folder `name`, which is one of `names`."""
    findings = results.findings(name)
    compared_settings = {}
    if not findings.plot:
        compared_settings = _compared_settings(results.points([name]), findings.comparison)
    to_runs = _runs_link(name, compared_settings)

    folders = {folder: folder for folder in names}
    folder_choice = select("findings-folder", "Results", folders, name, searchable=True)
    yield html.Div([_headline(findings, to_runs), folder_choice], className="headline")
    see_runs = _link_button("See the runs", to_runs, variant="default")
    yield dmc.Group(
        [_playground_button(findings.comparison), see_runs, report_link(name)], gap="xs"
    )

    warnings = _warnings(results, name, findings.comparison)
    advice = stored_advice(results.path(name))
    if advice is None or findings.plot:  # The advice of earlier releases has a figure of its own.
        yield conditions_line(findings.conditions)
        yield from _graphs_and_cards(results, name, percentile, compared_settings)
    else:
        yield from number_components(advice)
        yield from (dmc.Text(text, size="sm") for text in [*advice.notes, *advice.assumption_notes])
        warnings = warnings[~warnings["rule"].isin(_RULES_COVERED_BY_ADVICE)]
    if alert := warnings_alert(warnings, results.runs([name])):
        yield alert


def _graphs_and_cards(
    results: ResultIndex, name: str, percentile: str, compared_settings: Mapping[str, Any]
) -> Iterator[Any]:
    """Yield the graphs of a folder and the cards with its facts, most of them in one grid."""
    latency_graphs = list(findings_latency.layout(results, name, percentile))
    main_graphs = results.cached("findings", [name], lambda: list(_main_graphs(results, name)))
    if results.findings(name).plot:
        # The finding's own figure may have several panels. So it comes first, and outside the grid.
        yield from main_graphs
        yield from latency_graphs
        grid_items = []
    else:
        grid_items = [*latency_graphs, *main_graphs]
    if cards := _cards(results, name, compared_settings):
        grid_items.append(html.Div(cards, className="facts"))
    yield html.Div(grid_items, className="findings")


def _headline(findings: Findings, href: str) -> Any:
    """Return the sentence of a finding as a link, with protocols in colour, and its reason."""
    parts = [
        html.Span(part, style={"color": colour, "whiteSpace": "nowrap"}) if colour else part
        for part, colour in theme.split_by_protocol(findings.sentence)
    ]
    title = dmc.Title(parts, order=1, fz={"base": 20, "sm": 26}, lh=1.25)
    reason = dmc.Text(findings.reason, c="dimmed")
    return html.Div([dcc.Link(title, href=href, style=_PLAIN_LINK), reason])


def _warnings(results: ResultIndex, name: str, comparison: Comparison | None) -> pd.DataFrame:
    """Return the warnings about the compared runs, or about all runs if there is no comparison.

    Warnings about other runs would seem to cast doubt on the headline, which does not use them.
    """
    warnings = results.warnings([name])
    if comparison is None:
        return warnings
    compared = compared_runs(results.runs([name]), comparison)
    return warnings[warnings["point"].isin(compared["point"])]


def _main_graphs(results: ResultIndex, name: str) -> Iterator[Any]:
    """Yield the graphs of the main finding of a folder."""
    findings = results.findings(name)
    folder = results.path(name)
    for plot, drawn in figures.draw_headline(folder, results.runs([name]), findings):
        graph_name = _GRAPH_NAMES.get(plot, "findings")
        yield explained_graph(graph_name, plot, drawn, figure_code({folder: ""}, plot.__name__))


def _cards(results: ResultIndex, name: str, compared_settings: Mapping[str, Any]) -> list[Any]:
    """Return cards with the first facts about a folder, and one about the latest reproduction."""
    claims_card = _claims_card(results)
    last_cards = [] if claims_card is None else [claims_card]
    cards = []
    for fact in results.findings(name).facts[: _CARDS_MAX - len(last_cards)]:
        to_runs = _runs_link(name, {**compared_settings, **fact.settings})
        cards.append(_card(fact, to_runs))
    return cards + last_cards


def _claims_card(results: ResultIndex) -> Any | None:
    """Return a card on the latest reproduction: how many claims hold, and the main claim.

    Return None if there is no reproduction, or it has no readable verdict.
    """
    names = results.reproductions()
    if not names:
        return None
    try:
        scores = published_claims(read_scores(results.reproduction(names[0])))
    except ResultsError:
        return None
    if not scores:
        return None
    reproduced = sum(score["verdict"] == "reproduced" for score in scores)
    main_claim = scores[0]
    caveat = main_claim.get("caveat", "")
    text = f"{main_claim['claim']}. Paxoscope measured {main_claim['ours']}. {caveat}".strip()
    fact = Fact("Published claims", f"{reproduced} of {len(scores)} reproduced", text, {})
    return _card(fact, f"/paper?{urlencode({'folder': names[0]})}")


def _link_button(text: str, href: str, variant: str = "filled") -> Any:
    """Return a link that looks like a button. The keyboard stops only at the link."""
    label = {"whiteSpace": "normal", "lineHeight": 1.2}  # On a phone, long texts need two lines.
    wrapping_props: Any = {"h": "auto", "mih": 32, "py": 6, "styles": {"label": label}}
    return dcc.Link(dmc.Button(text, variant=variant, tabIndex=-1, **wrapping_props), href=href)


def _card(fact: Fact, href: str) -> Any:
    value = dmc.Text(fact.value, fw=650, fz=18, lh=1.3, my=2)
    lines = [note(fact.title), value, dmc.Text(fact.text, size="sm")]
    card = dmc.Paper(lines, withBorder=True, p="sm", h="100%")
    return dcc.Link(card, href=href, style=_PLAIN_LINK)


def _compared_settings(points: pd.DataFrame, comparison: Comparison | None) -> dict[str, Any]:
    """Return the settings that vary among a folder's `points`, but that both compared points share.

    As filters of the page "Runs", they leave only the curves of the comparison.
    """
    if comparison is None:
        return {}
    varied = distinguishing_settings(points, KEYS)
    slower = comparison.slower
    faster = comparison.faster
    # `tuned` lists the settings that a search for the peak has chosen. The search chooses them for
    # each protocol separately, so a filter by them could hide one of the protocols.
    searched = {*slower["tuned"].split(), *faster["tuned"].split()}
    unfiltered = {PROTOCOL, comparison.along, *searched}
    shared = [
        key for key in varied if key not in unfiltered and cell(slower, key) == cell(faster, key)
    ]
    return {key: cell(slower, key) for key in shared}


def _runs_link(name: str, settings: Mapping[str, Any]) -> str:
    """Return the address of the page Runs for a folder, filtered by some settings."""
    state = RunsState(folders=(name,), filters=filter_by(settings))
    return f"/runs{state.to_query()}"


def _playground_button(comparison: Comparison | None) -> Any:
    """Return a link to a lesson with the compared protocols, if the playground has both."""
    text = "Watch it happen"
    if comparison is None:
        return _link_button(text, f"/playground?lesson={_LESSON_ON_LOAD}")
    pair = protocols_of(comparison)
    if any(protocol not in theme.PROTOCOLS for protocol in pair):
        return None
    if comparison.slower["request_bytes"] != REQUEST_BYTES:
        text += f", with requests of {REQUEST_BYTES:,} bytes"
    lesson = _LESSON_ON_CRASH if comparison.slower["faults"] else _LESSON_ON_LOAD
    return _link_button(text, f"/playground?lesson={lesson}&protocols={','.join(pair)}")
