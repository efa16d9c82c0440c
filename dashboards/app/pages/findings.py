"""Shows the main result: which protocol has the higher throughput, by how much, and why."""

from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from typing import Any
from urllib.parse import parse_qs, urlencode

import dash_mantine_components as dmc
import pandas as pd
from dash import Dash, Input, Output, State, dcc, html

from dashboards.app.components import (
    error_alert,
    graph,
    missing_folders,
    no_results,
    open_chosen_folder,
    report_link,
    warnings_alert,
)
from dashboards.app.export import figure_code
from dashboards.app.pages import paper
from dashboards.app.pages.runs.url_state import PROTOCOL, RunsState, filter_by
from dashboards.app.result_index import ResultIndex
from dashboards.findings import Comparison, Fact, Findings, compared_runs
from dashboards.playground.lessons import REQUEST_BYTES
from dashboards.plots.curves import distinguishing_settings
from dashboards.plots.scatter import KEYS
from dashboards.report import figures
from dashboards.report.reproduction_report import judged
from dashboards.style import theme
from experiments.results.store import ResultsError

_PLAIN_LINK = {"color": "inherit", "textDecoration": "none"}

_FOLDERS_MAX = 20
"""Number of folders that are searched for a comparison under load."""


def layout(results: ResultIndex, query: str) -> Any:
    """Return the page for the `folder` in the query of a link, or for the latest comparison."""
    names = [folder.name for folder in results.folders() if not folder.problem]
    if not names:
        return no_results("No results yet", results.root)
    requested = parse_qs(query).get("folder", [""])[-1]
    name, findings = _latest_comparison(
        results, [requested] if requested in names else names[:_FOLDERS_MAX]
    )
    return dmc.Stack(
        [*missing_folders([requested], names), *_page(results, names, name, findings)],
        maw=1180,
        mx="auto",
    )


def connect(app: Dash, _results: ResultIndex) -> None:
    """Open the findings of another folder when it is chosen, and the runs of a clicked point."""
    open_chosen_folder(app, "findings-folder", "/")
    app.clientside_callback(
        "(click, folders) => click ? `/runs?${new URLSearchParams({ folders,"
        " ticked: click.points[0].customdata })}` : dash_clientside.no_update",
        Output("address", "href", allow_duplicate=True),
        Input({"graph": "throughput"}, "clickData"),
        State("findings-folder", "value"),
        prevent_initial_call=True,
    )


def _latest_comparison(results: ResultIndex, names: Sequence[str]) -> tuple[str, Findings]:
    """Return the latest folder that compares protocols under load, or the latest, with findings."""
    latest = None
    for name in names:
        findings = results.findings(name)
        latest = latest or (name, findings)
        compared = findings.comparison
        is_by_clients = compared and compared.is_under_load and compared.along == "clients"
        if is_by_clients and not findings.plot:
            return name, findings
    assert latest
    return latest


def _page(results: ResultIndex, names: list[str], name: str, findings: Findings) -> Iterator[Any]:
    title = [
        html.Span(part, style={"color": colour, "whiteSpace": "nowrap"}) if colour else part
        for part, colour in theme.split_by_protocol(findings.sentence)
    ]
    shown = {} if findings.plot else _settings(results.points([name]), findings.comparison)
    heading = dmc.Title(title, order=1, fz={"base": 24, "sm": 32}, maw="38ch", textWrap="balance")
    yield dmc.Group(
        [
            dcc.Link(heading, href=_runs_link(name, shown), style=_PLAIN_LINK),
            dmc.Select(
                id="findings-folder",
                label="Results",
                data=names,
                value=name,
                allowDeselect=False,
                searchable=True,
                w=300,
            ),
        ],
        justify="space-between",
        align="flex-start",
    )
    if findings.reason:
        yield dmc.Text(findings.reason, c="dimmed", size="lg")
    yield dmc.Group(
        [
            _watch_button(findings.comparison),
            _button("See the runs", _runs_link(name, shown), variant="default"),
            report_link(name),
        ]
    )
    if findings.comparison or findings.plot:
        columns = 1 if findings.plot else 2
        yield dmc.SimpleGrid(
            results.cached("findings", [name], lambda: [*_draw(results, name)]),
            cols={"base": 1, "md": columns},
        )
    claims = [*_claims(results)]
    facts = [
        _fact(fact, _runs_link(name, {**shown, **fact.settings}))
        for fact in findings.facts[: 4 - len(claims)]
    ]
    if cards := facts + claims:
        yield dmc.SimpleGrid(cards, cols={"base": 1, "xs": 2, "md": len(cards)})
    yield dmc.Text(findings.conditions, id="conditions", c="dimmed", size="sm")
    if alert := warnings_alert(_warnings(results, name, findings.comparison)):
        yield alert


def _warnings(results: ResultIndex, name: str, comparison: Comparison | None) -> pd.DataFrame:
    """Return the warnings about the compared runs. Others would seem to doubt the headline."""
    found = results.warnings([name])
    if comparison is None:
        return found
    return found[found["point"].isin(compared_runs(results.runs([name]), comparison)["point"])]


def _draw(results: ResultIndex, name: str) -> Iterator[Any]:
    findings, folder = results.findings(name), results.path(name)
    try:
        for plot, drawn in figures.of_headline(folder, results.runs([name]), findings):
            shown_as = "findings" if findings.plot else plot.__name__.replace("host_usage", "hosts")
            yield graph(shown_as, drawn, figure_code({folder: ""}, plot.__name__))
        if findings.plot:
            yield dmc.Text(findings.plot.description, c="dimmed", size="sm")
    except ResultsError as error:
        yield error_alert("A table of these runs cannot be read", str(error))


def _claims(results: ResultIndex) -> Iterator[Any]:
    """Yield how many claims the latest reproduction confirms, if there is one, and the first."""
    for name in results.reproductions()[:1]:
        with suppress(ResultsError):
            if scores := judged(paper.scores_by_importance(results.reproduction(name))):
                held = sum(score["verdict"] == "reproduced" for score in scores)
                text = f"{scores[0]['claim']}. Paxoscope measured {scores[0]['ours']}."
                fact = Fact("Published claims", f"{held} of {len(scores)} reproduced", text, {})
                yield _fact(fact, f"/paper?{urlencode({'folder': name})}")


def _button(text: str, href: str, variant: str = "filled") -> Any:
    """Return a link that looks like a button. The keyboard stops only at the link."""
    # On a phone, long texts need two lines.
    wraps: Any = {"h": "auto", "mih": 36, "py": 6, "styles": {"label": {"whiteSpace": "normal"}}}
    return dcc.Link(dmc.Button(text, variant=variant, tabIndex=-1, **wraps), href=href)


def _fact(fact: Fact, href: str) -> Any:
    return dcc.Link(
        dmc.Paper(
            [
                dmc.Text(fact.title, c="dimmed", size="sm"),
                dmc.Text(fact.value, fw=650, fz=20, lh=1.3, my=4),
                dmc.Text(fact.text, size="sm"),
            ],
            withBorder=True,
            p="md",
            h="100%",
        ),
        href=href,
        style=_PLAIN_LINK,
    )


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
    lesson, protocols = 2, ""
    if comparison is not None:
        pair = comparison.slower["protocol"], comparison.faster["protocol"]
        if not theme.PROTOCOLS.keys() >= {*pair}:
            return None
        lesson, protocols = 3 if comparison.slower["faults"] else 2, f"&protocols={','.join(pair)}"
    text = "Watch it happen"
    if comparison is not None and comparison.slower["request_bytes"] != REQUEST_BYTES:
        text += f", with requests of {REQUEST_BYTES:,} bytes"
    return _button(text, f"/playground?lesson={lesson}{protocols}")
