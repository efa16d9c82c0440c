"""The page "Findings", which shows the main result of one result folder.

From top to bottom, `_page` yields the headline, links, the conditions of the runs, the figures,
cards with further facts, and warnings. Throughout, `name` is the name of the result folder.
"""

from collections.abc import Iterator, Mapping
from typing import Any
from urllib.parse import parse_qs, urlencode

import dash_mantine_components as dmc
import pandas as pd
from dash import Dash, Input, Output, State, html

from dashboards.app import prefix
from dashboards.app.command_controls import preliminary
from dashboards.app.components import (
    conditions_line,
    missing_folders,
    no_results,
    note,
    open_chosen_folder,
    report_link,
    select,
    warnings_alert,
)
from dashboards.app.form_links import sweep_buttons
from dashboards.app.pages import findings_figures, findings_latency
from dashboards.app.pages.design_answer import number_components
from dashboards.app.pages.runs.url_state import RunsState, filter_by
from dashboards.app.result_index import ResultIndex
from dashboards.findings import Comparison, Fact, Findings
from dashboards.findings.comparison import protocols_of
from dashboards.playground.lessons import REQUEST_BYTES
from dashboards.report.illustrations import main_figure, usage_figure
from dashboards.report.reproduction_report import published_claims
from dashboards.style import theme
from experiments.advice.answer import stored_advice
from experiments.results.estimates.peaks import CHOSEN
from experiments.results.storage.reproduction_files import read_scores
from experiments.results.storage.store import ResultsError
from experiments.suite import AUTO

_PLAIN_LINK = {"color": "inherit", "textDecoration": "none"}

_CARDS_MAX = 6
"""Number of cards with facts, including that about published claims."""

_RULES_COVERED_BY_ADVICE = (
    # The runs of the advice are short on purpose, and its answer has margins for that.
    *("no-warmup", "too-short", "few-batches", "few-repeats"),
    # The runs with a silent host end during the failover.
    *("late-retry", "uneven-leaders", "unanswered-requests"),
    # The tables of the answer mark overloads and lower bounds.
    *("offered-rate-missed", "growing-queue", "full-window", "peak-not-reached"),
)
"""The warnings that are not shown beside an answer of `paxoscope advise`."""

_LESSON_ON_LOAD = "2"
_LESSON_ON_CRASH = "3"
"""The keys of two lessons of the playground."""


def layout(results: ResultIndex, query: str) -> Any:
    """Return the page for the `folder` of a link and its choices, or for the latest folder."""
    names = results.readable()
    if not names:
        return no_results("No results yet", results.root)
    parameters = parse_qs(query)
    requested = parameters.get("folder", [""])[-1]
    name = requested if requested in names else names[0]
    notes = [*missing_folders([requested], names), *preliminary(results, name)]
    page = [*notes, *_page(results, names, name, parameters)]
    return dmc.Stack(page, gap="sm")


def connect(app: Dash, results: ResultIndex) -> None:
    """Open the findings of another folder when it is chosen, and the runs of a clicked point."""
    open_chosen_folder(app, "findings-folder", "/")
    findings_latency.connect(app, results, "findings-folder")
    findings_figures.connect(app)
    # The `customdata` of a point in these graphs is the id of its row on the page "Runs".
    for graph_name in ("throughput", findings_latency.GRAPH):
        app.clientside_callback(
            "(click, folders) => click ? paxoscopePrefix.address(`/runs?${new URLSearchParams("
            "{ folders, ticked: click.points[0].customdata })}`) : dash_clientside.no_update",
            Output("address", "href", allow_duplicate=True),
            Input({"graph": graph_name}, "clickData"),
            State("findings-folder", "value", allow_optional=True),  # Not on every page.
            prevent_initial_call=True,
        )


def _page(
    results: ResultIndex, names: list[str], name: str, parameters: Mapping[str, list[str]]
) -> Iterator[Any]:
    """Yield the parts of the page for the folder `name`, which is one of `names`."""
    findings = results.findings(name)
    settings: Mapping[str, Any] = {}
    if findings.comparison and _is_one_throughput_plot(findings):
        settings = findings.comparison.settings
    to_runs = _runs_link(name, settings)

    folders = {folder: folder for folder in names}
    folder_choice = select("findings-folder", "Results", folders, name, searchable=True)
    yield html.Div([_headline(findings, to_runs), folder_choice], className="headline")
    see_runs = _link_button("See the runs", to_runs, variant="default")
    buttons = [_playground_button(findings.comparison), see_runs, *sweep_buttons(results, name)]
    yield dmc.Group([*buttons, report_link(name)], gap="xs")

    warnings = _warnings(results, name)
    advice = stored_advice(results.path(name))
    has_own_figure = findings.plot is not None  # So has the advice of earlier releases.
    if advice is None or has_own_figure:
        yield conditions_line(findings.conditions)
        yield from _graphs_and_cards(results, name, parameters)
    else:
        yield from number_components(advice)
        yield from (dmc.Text(text, size="sm") for text in [*advice.notes, *advice.assumption_notes])
        warnings = warnings[~warnings["rule"].isin(_RULES_COVERED_BY_ADVICE)]
    if alert := warnings_alert(warnings, results.runs([name])):
        yield alert


def _graphs_and_cards(
    results: ResultIndex, name: str, parameters: Mapping[str, list[str]]
) -> Iterator[Any]:
    """Yield the graphs of a folder and the cards with its facts, the narrow ones in one grid."""
    findings = results.findings(name)
    chosen = findings_figures.chosen_values(parameters)
    main = main_figure(findings, results.points([name]))
    main_drawn = findings_figures.draw(results, name, main, chosen) if main else None
    latency = findings_latency.draw(results, name, parameters.get("percentile", [""])[-1], chosen)
    yield from findings_figures.selectors(filter(None, [main_drawn, latency]))

    main_name = "throughput" if findings.plot is None else "findings"
    main_graphs = [main_drawn.as_graph(main_name)] if main_drawn else []
    latency_graphs = [findings_latency.layout(latency, chosen)] if latency else []
    grid_items: list[Any] = []
    if _is_one_throughput_plot(findings):
        grid_items += [*latency_graphs, *main_graphs]
    else:  # These figures may have several panels, so they need the full width.
        yield from [*main_graphs, *latency_graphs]
    if usage := usage_figure(findings):
        grid_items.append(findings_figures.draw(results, name, usage, {}).as_graph("hosts"))
    if cards := _cards(results, name):
        grid_items.append(html.Div(cards, className="facts"))
    yield html.Div(grid_items, className="findings")


def _is_one_throughput_plot(findings: Findings) -> bool:
    """Return whether the headline is about the throughput under one combination of settings."""
    return findings.plot is None and not findings.varied


def _headline(findings: Findings, href: str) -> Any:
    """Return the sentence of a finding as a link, with protocols in colour, and its reason."""
    parts = [
        html.Span(part, style={"color": colour, "whiteSpace": "nowrap"}) if colour else part
        for part, colour in theme.split_by_protocol(findings.sentence)
    ]
    title = dmc.Title(parts, order=1, fz={"base": 20, "sm": 26}, lh=1.25)
    reason = dmc.Text(findings.reason, c="dimmed")
    return html.Div([prefix.link(title, href, style=_PLAIN_LINK), reason])


def _warnings(results: ResultIndex, name: str) -> pd.DataFrame:
    """Return the warnings about the runs that the page shows: all but those of earlier settings."""
    warnings = results.warnings([name])
    compared = results.findings(name).runs
    return warnings if compared is None else warnings[warnings["run_id"].isin(compared["run_id"])]


def _cards(results: ResultIndex, name: str) -> list[Any]:
    """Return cards with the first facts about a folder, and one about the latest reproduction."""
    claims_card = _claims_card(results)
    last_cards = [] if claims_card is None else [claims_card]
    facts = results.findings(name).facts[: _CARDS_MAX - len(last_cards)]
    return [*(_card(fact, _runs_link(name, fact.settings)) for fact in facts), *last_cards]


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
    wrapping_props: Any = {"h": "auto", "mih": 36, "py": 6, "styles": {"label": label}}
    return prefix.link(dmc.Button(text, variant=variant, tabIndex=-1, **wrapping_props), href)


def _card(fact: Fact, href: str) -> Any:
    value = dmc.Text(fact.value, fw=650, fz=18, lh=1.3, my=2)
    lines = [note(fact.title), value, dmc.Text(fact.text, size="sm")]
    card = dmc.Paper(lines, withBorder=True, p="sm", h="100%")
    return prefix.link(card, href, style=_PLAIN_LINK)


def _runs_link(name: str, settings: Mapping[str, Any]) -> str:
    """Return the address of the page Runs for a folder, filtered by some settings."""
    # No run has the placeholder for what a search has chosen.
    given = {key: value for key, value in settings.items() if value not in (CHOSEN, AUTO)}
    given.pop("tuned", None)  # It only lists the settings that a search has chosen.
    state = RunsState(folders=(name,), filters=filter_by(given))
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
