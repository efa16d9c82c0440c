"""Shows an `Advice` in the dashboard: the recommendation, its numbers, and what it rests on."""

from collections.abc import Iterator
from typing import Any
from urllib.parse import urlencode

import dash_mantine_components as dmc
from dash import html

from dashboards.advice.need_curves import has_need_curves, need_curves
from dashboards.app import prefix
from dashboards.app.components import figure_help, graph, help_button, note, table
from dashboards.figures.style import theme
from experiments.extras.advice import candidates
from experiments.extras.advice.answer import Advice
from experiments.extras.advice.design import Design
from experiments.extras.advice.design_table import BOTTLENECK, PEAK, DesignTable, column_meanings
from experiments.extras.advice.phrases import explain
from experiments.schema import Variant

_LESSON_ON_LOAD = "2"
"""The key of the playground's lesson in which many clients saturate the leader's uplink."""

_OWN_LESSONS = {
    candidates.ROTATING_OWNERS: {"lesson": "mencius"},
    candidates.GROUPS: {"lesson": "groups"},
    candidates.GROUPS_OF_THREE: {"lesson": "groups-of-three"},
}
"""The lesson query for each design that has its own lesson."""

_IN_BARS = (PEAK.heading, BOTTLENECK.heading)
"""The columns that the bars show."""


def answer_components(advice: Advice) -> Iterator[Any]:
    """Yield the recommendation and its reasons, the bars, the tables, a figure, and the caveats."""
    if not advice or advice.remedies is None:
        yield _why_preliminary(advice)
    yield html.H1(advice.sentence)
    yield from (dmc.Text(reason, size="sm") for reason in advice.reasons)
    yield from number_components(advice)
    grounds = [*advice.notes, *advice.assumption_notes, advice.model_errors]
    paragraphs = [dmc.Text(text) for text in grounds]
    yield dmc.Stack([html.H2("Assumptions and accuracy"), *paragraphs], gap="xs", className="card")


def _why_preliminary(advice: Advice) -> Any:
    """Return the note on an answer that simulations may still change."""
    if advice.simulated_share:
        text = "Some simulations are missing, so the answer may change."
    else:
        text = "This is an analytical estimate. Simulate to confirm the peaks and get latencies."
    badge = dmc.Badge("Preliminary", color="yellow", variant="light")
    return dmc.Group([badge, dmc.Text(text, size="sm")], gap="xs", className="preliminary")


def number_components(advice: Advice) -> Iterator[Any]:
    """Yield the hosts, the bars, the figure of the need and the tables."""
    help_on_answer = help_button("this answer", *advice.remarks)
    hosts = dmc.Group([note(advice.hosts), help_on_answer], gap="xs", wrap="nowrap", mb="xs")
    highest_rps = max(design.peak_rps for design in advice.designs)
    recommended = advice.recommended
    bars = [
        _bar(advice, design, highest_rps, is_recommended=design is recommended)
        for design in advice.designs
    ]
    yield html.Div([hosts, html.Div(bars, id="design-bars")], className="card")
    if has_need_curves(advice):
        figure = need_curves(advice)
        yield graph("latency-against-load", figure, tools=[figure_help(need_curves, figure)])
    peaks, *other_tables = advice.tables()
    meanings = column_meanings(advice.decision)
    for texts in [_without_columns_of_bars(peaks), *other_tables]:
        rows = html.Div(table(texts.headings, texts.rows), className="design-table", tabIndex=0)
        explained = [
            dmc.Text([html.B(heading), f": {meanings[heading]}."], size="sm")
            for heading in texts.headings[1:]
        ]
        head = [html.H2(texts.title), help_button(f"the columns of {texts.title}", *explained)]
        title = dmc.Group(head, gap="xs", wrap="nowrap", align="flex-start")
        yield html.Div([title, rows], className="card")


def _without_columns_of_bars(texts: DesignTable) -> DesignTable:
    shown = [index for index, heading in enumerate(texts.headings) if heading not in _IN_BARS]
    headings, *rows = [[row[index] for index in shown] for row in [texts.headings, *texts.rows]]
    return DesignTable(texts.title, headings, rows)


def _bar(advice: Advice, design: Design, highest_rps: float, *, is_recommended: bool) -> Any:
    """Return the bar of a design's peak, which is pale until the peak has been simulated."""
    why_excluded = advice.why_excluded(design)
    colour = theme.MUTED if why_excluded else theme.colour(design.variant)
    look = {"width": f"{design.peak_rps / highest_rps:.1%}", "background": colour}
    source = "simulated" if design.simulated_rps else "computed"
    limit = f"excluded: {why_excluded}" if why_excluded else design.limit
    name: Any = html.Span(design.name)
    if design.needs_building or design is advice.designs[0]:  # No lesson shows a mere setting.
        name = prefix.link(design.name, _lesson_link(design), className="link")
    return html.Div(
        [
            name,
            html.Div(html.Div(style=look, className=source), className="track"),
            html.Span([html.B(design.peak), f" requests/s, {source}; {limit}"]),
            html.Span(explain(design), className="explanation"),
        ],
        className="recommended" if is_recommended else "",
    )


def _lesson_link(design: Design) -> str:
    """Return the address of a lesson that shows a design, usually beside Raft."""
    protocol = Variant.named(design.variant).protocol
    protocols = "raft" if protocol == "raft" else f"raft,{protocol}"
    query = _OWN_LESSONS.get(design.name, {"lesson": _LESSON_ON_LOAD, "protocols": protocols})
    return f"/playground?{urlencode(query)}"
