"""Shows the main result: which protocol has the higher throughput, by how much, and why."""

from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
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
from dashboards.app.export import figure_code
from dashboards.app.pages import findings_latency
from dashboards.app.pages.runs.url_state import PROTOCOL, RunsState, filter_by
from dashboards.app.result_index import ResultIndex
from dashboards.findings import Comparison, Fact, compared_runs
from dashboards.findings.comparison import protocols_of
from dashboards.playground.lessons import REQUEST_BYTES
from dashboards.plots.curves import KEYS, distinguishing_settings
from dashboards.report import figures
from dashboards.report.reproduction_report import judged
from dashboards.style import theme
from experiments.results.reproduction_files import read_scores
from experiments.results.store import ResultsError

_PLAIN_LINK = {"color": "inherit", "textDecoration": "none"}

_FOLDERS_MAX = 20
"""Number of folders that are searched for a comparison under load."""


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
    for name in ("throughput", findings_latency.GRAPH):
        app.clientside_callback(
            "(click, folders) => click ? `/runs?${new URLSearchParams({ folders,"
            " ticked: click.points[0].customdata })}` : dash_clientside.no_update",
            Output("address", "href", allow_duplicate=True),
            Input({"graph": name}, "clickData"),
            State("findings-folder", "value", allow_optional=True),  # Not on every page.
            prevent_initial_call=True,
        )


def _latest_comparison(results: ResultIndex, names: Sequence[str]) -> str:
    """Return the latest folder that compares protocols under load, or else the latest."""
    for name in names[:_FOLDERS_MAX]:
        findings = results.findings(name)
        compared = findings.comparison
        is_by_clients = compared and compared.is_under_load and compared.along == "clients"
        if is_by_clients and not findings.plot:
            return name
    return names[0]


def _page(results: ResultIndex, names: list[str], name: str, percentile: str) -> Iterator[Any]:
    findings = results.findings(name)
    title = [
        html.Span(part, style={"color": colour, "whiteSpace": "nowrap"}) if colour else part
        for part, colour in theme.split_by_protocol(findings.sentence)
    ]
    shown = {} if findings.plot else _settings(results.points([name]), findings.comparison)
    heading = dmc.Title(title, order=1, fz={"base": 20, "sm": 26}, lh=1.25)
    to_runs, folders = _runs_link(name, shown), {each: each for each in names}
    choice = select("findings-folder", "Results", folders, name, searchable=True)
    headline = dcc.Link(heading, href=to_runs, style=_PLAIN_LINK)
    reason = dmc.Text(findings.reason, c="dimmed")
    yield html.Div([html.Div([headline, reason]), choice], className="headline")
    see_runs = _button("See the runs", to_runs, variant="default")
    yield dmc.Group([_watch_button(findings.comparison), see_runs, report_link(name)], gap="xs")
    yield conditions_line(findings.conditions)
    cells = [
        *findings_latency.layout(results, name, percentile),
        *results.cached("findings", [name], lambda: list(_draw(results, name))),
    ]
    if findings.plot:  # The figure of the sentence comes first, and may have several panels.
        yield from reversed(cells)
        cells = []
    claims = [*_claims(results)]
    facts = [
        _fact(fact, _runs_link(name, {**shown, **fact.settings}))
        for fact in findings.facts[: 4 - len(claims)]
    ]
    if cards := facts + claims:
        cells.append(html.Div(cards, className="facts"))
    yield html.Div(cells, className="findings")
    if alert := warnings_alert(_warnings(results, name, findings.comparison), results.runs([name])):
        yield alert


def _warnings(results: ResultIndex, name: str, comparison: Comparison | None) -> pd.DataFrame:
    """Return the warnings about the compared runs. Others would seem to doubt the headline."""
    found = results.warnings([name])
    if comparison is None:
        return found
    return found[found["point"].isin(compared_runs(results.runs([name]), comparison)["point"])]


def _draw(results: ResultIndex, name: str) -> Iterator[Any]:
    findings, folder = results.findings(name), results.path(name)
    for plot, drawn in figures.of_headline(folder, results.runs([name]), findings):
        shown_as = "findings" if findings.plot else plot.__name__.replace("host_usage", "hosts")
        yield explained_graph(shown_as, plot, drawn, figure_code({folder: ""}, plot.__name__))


def _claims(results: ResultIndex) -> Iterator[Any]:
    """Yield how many claims the latest reproduction confirms, if there is one, and the first."""
    for name in results.reproductions()[:1]:
        with suppress(ResultsError):
            if scores := judged(read_scores(results.reproduction(name))):
                held = sum(score["verdict"] == "reproduced" for score in scores)
                text = f"{scores[0]['claim']}. Paxoscope measured {scores[0]['ours']}."
                text = f"{text} {scores[0].get('caveat', '')}".strip()
                fact = Fact("Published claims", f"{held} of {len(scores)} reproduced", text, {})
                yield _fact(fact, f"/paper?{urlencode({'folder': name})}")


def _button(text: str, href: str, variant: str = "filled") -> Any:
    """Return a link that looks like a button. The keyboard stops only at the link."""
    label = {"whiteSpace": "normal", "lineHeight": 1.2}  # On a phone, long texts need two lines.
    wraps: Any = {"h": "auto", "mih": 32, "py": 6, "styles": {"label": label}}
    return dcc.Link(dmc.Button(text, variant=variant, tabIndex=-1, **wraps), href=href)


def _fact(fact: Fact, href: str) -> Any:
    value = dmc.Text(fact.value, fw=650, fz=18, lh=1.3, my=2)
    lines = [note(fact.title), value, dmc.Text(fact.text, size="sm")]
    card = dmc.Paper(lines, withBorder=True, p="sm", h="100%")
    return dcc.Link(card, href=href, style=_PLAIN_LINK)


def _settings(points: pd.DataFrame, comparison: Comparison | None) -> dict[str, Any]:
    """Return the settings that select the compared points, among all points of the folder."""
    if comparison is None:
        return {}
    varied = distinguishing_settings(points, KEYS)
    slower, faster = comparison.slower, comparison.faster
    # A search chooses settings for each protocol. A filter by them would hide the other one.
    free = {PROTOCOL, comparison.along, *slower["tuned"].split(), *faster["tuned"].split()}
    return {key: slower[key] for key in varied if key not in free and slower[key] == faster[key]}


def _runs_link(name: str, settings: Mapping[str, Any]) -> str:
    return f"/runs{RunsState(folders=(name,), filters=filter_by(settings)).to_query()}"


def _watch_button(comparison: Comparison | None) -> Any:
    """Return a link to a lesson with the compared protocols, if the playground has both."""
    text = "Watch it happen"
    if comparison is None:
        return _button(text, "/playground?lesson=2")
    pair = protocols_of(comparison)
    if not theme.PROTOCOLS.keys() >= {*pair}:
        return None
    if comparison.slower["request_bytes"] != REQUEST_BYTES:
        text += f", with requests of {REQUEST_BYTES:,} bytes"
    lesson = 3 if comparison.slower["faults"] else 2
    return _button(text, f"/playground?lesson={lesson}&protocols={','.join(pair)}")
