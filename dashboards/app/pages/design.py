"""The page "Design", which recommends a way to replicate a service that the reader describes.

The reader's form becomes a `Question`, whose `Advice` compares several designs. Their numbers are
computed at once from the limits of the hosts. The button "Simulate" runs `paxoscope advise` in the
background, and simulated numbers replace the computed ones.

`layout` builds the page, and the callbacks in `connect` fill in the answer and its figures.
"""

import shlex
from collections.abc import Iterator, Sequence
from functools import lru_cache
from typing import Any, NamedTuple

import dash_mantine_components as dmc
import msgspec
from dash import Dash, Input, Output, State, ctx, dcc, html, no_update

from dashboards.advice.capacity_curves import ALONG, capacity_curves
from dashboards.app import activity, following
from dashboards.app.activity import RunningCommand
from dashboards.app.background import Task
from dashboards.app.command_controls import copyable_command, running_notice
from dashboards.app.components import (
    error_alert,
    graph,
    help_button,
    note,
    report_link,
    sync_url,
    through_store,
)
from dashboards.app.following import Change
from dashboards.app.pages import design_form
from dashboards.app.pages.design_answer import answer_components
from dashboards.app.pages.design_form import FORM
from dashboards.app.result_index import ResultIndex
from experiments.errors import InputError
from experiments.extras.advice import plan
from experiments.extras.advice.answer import Advice, stored_advice, with_stored_results
from experiments.extras.advice.question import Question
from experiments.text import format_duration

PATH = "/design"

SIMULATION_S_MAX = 300.0
"""The page starts no simulation that is expected to take longer."""

_OUTDATED = "outdated"
"""The CSS class that hides an answer once the form has changed."""


class _Computed(NamedTuple):
    """The answer before any simulation, and how long its simulation should take."""

    advice: Advice
    expected_s: float


def layout(_results: ResultIndex, query: str) -> Any:
    """Return the page, with the form filled in from the query of a link."""
    form = [
        *design_form.components(query),
        dmc.Group(dmc.Button("Simulate", id="design-simulate")),
        dmc.Stack(id="design-status", gap="xs"),
    ]
    x_axes = [{"value": key, "label": _without_unit(title)} for key, title in ALONG.items()]
    symbols = (
        "Markers show the bottleneck: a circle for CPU, a triangle for a link, a square for disk."
    )
    axis_choice = dmc.SegmentedControl(id="design-along", data=x_axes, value=x_axes[0]["value"])
    figure_help = help_button("the figure", symbols, "The grey line marks your service.")
    figure = [dmc.Group([axis_choice, figure_help], mb="sm"), graph("where-the-limit-moves")]
    answer = [
        html.Div("Computing the answer\N{HORIZONTAL ELLIPSIS}", id="design-wait", role="status"),
        dmc.Stack(id="design-answer", gap="sm"),
        html.Div(figure, id="design-figure", className=_OUTDATED),
    ]
    return html.Div(
        [
            dmc.Paper(dmc.Stack(form, gap="xs"), withBorder=True, p="md"),
            dmc.Stack(answer, gap="sm", miw=0),
            dcc.Store(id="design-query"),
            dcc.Store(id="design-errors"),
            # A hidden button that the browser clicks whenever new runs were written.
            following.trigger("design-runs", Change.RUNS),
        ],
        id="design",
        className=f"design {_OUTDATED}",
    )


def _without_unit(title: str) -> str:
    """Return "Request size" for the title "Request size (bytes)"."""
    name, _, _unit = title.partition(" (")
    return name


def connect(app: Dash, results: ResultIndex) -> None:
    """Answer whenever the form changes or the simulation advances."""
    sync_url(app, "design-query", PATH)
    # As outputs of a callback, these classes would wait for the answer.
    app.clientside_callback(
        f"_ => {{ dash_clientside.set_props('design', {{ className: 'design {_OUTDATED}' }});"
        f" dash_clientside.set_props('design-figure', {{ className: '{_OUTDATED}' }}); }}",
        Input(FORM, "value"),
    )

    @app.callback(
        Output("design", "className"),
        Output("design-answer", "children"),
        Output("design-status", "children"),
        Output("design-query", "data"),
        Output("design-simulate", "disabled"),
        through_store(app, "design-errors", Output(FORM, "error")),
        Input(FORM, "value"),
        Input("design-simulate", "n_clicks"),
        Input("design-runs", "n_clicks"),
        State("design-query", "data"),
        running=following.one_at_a_time("design-runs"),
    )
    def show_answer(
        values: list[Any], _clicks: int, _changes: int, known_query: str
    ) -> tuple[Any, ...]:
        try:
            question = design_form.parse_question(values)
            computed = _computed(msgspec.json.encode(question))
        except InputError as error:
            wrong_key, reason = design_form.describe_error(error)
            alert = error_alert("Invalid input", reason)
            errors = [key == wrong_key for key in design_form.FIELDS]
            # Writing the query supersedes a figure that is still being drawn for an earlier form.
            return "design", alert, [], known_query, True, errors
        is_too_long = computed.expected_s > SIMULATION_S_MAX
        status = []
        if "design-simulate.n_clicks" in ctx.triggered_prop_ids and not is_too_long:
            try:
                activity.start(results, _task(question))
            except InputError as error:
                status.append(error_alert("The simulation was not started", str(error)))
        # Look for running commands before reading the results. In the other order, a simulation
        # that ends in between would seem to have stopped without its last runs.
        running = activity.blocking(activity.running_commands(results))
        stored = stored_advice(results.root / question.folder_name)
        advice = computed.advice if stored is None else with_stored_results(computed.advice, stored)
        # Questions that differ only in their needs share a folder, whose report covers the last.
        has_report = advice is stored and bool(advice) and advice.remedies is not None
        status += _simulation_status(advice, computed.expected_s, running, has_report=has_report)
        # A new query redraws the figure, which does not depend on the simulation's progress.
        is_progress = ctx.triggered_prop_ids.keys() == {"design-runs.n_clicks"}
        query = no_update if is_progress and question.query == known_query else question.query
        is_button_disabled = bool(running) or has_report or is_too_long
        no_errors = [False] * len(values)
        answer = list(answer_components(advice))
        return "design", answer, status, query, is_button_disabled, no_errors

    @app.callback(
        Output({"graph": "where-the-limit-moves"}, "figure"),
        Output("design-figure", "className"),
        # The query changes after the answer is shown, so the answer does not wait for this figure.
        Input("design-query", "data"),
        Input("design-along", "value"),
        State(FORM, "value"),
    )
    def draw_figure(_query: str, along: str, values: list[Any]) -> tuple[Any, str]:
        try:
            computed = _computed(msgspec.json.encode(design_form.parse_question(values)))
        except InputError:
            return no_update, _OUTDATED
        return capacity_curves(computed.advice, along) if along in ALONG else no_update, ""


@lru_cache(maxsize=64)
def _computed(question_json: bytes) -> _Computed:
    """Compute the answer to a question. Every update of a simulation needs it again."""
    question = msgspec.json.decode(question_json, type=Question)
    advice = Advice.computed(question)
    return _Computed(advice, plan.expected_s(question, advice.designs))


def _task(question: Question) -> Task:
    """Return the command that simulates a question, with a distinctive title."""
    arguments = ("advise", *question.arguments)
    return Task(shlex.join(arguments), question.folder_name, arguments)


def _simulation_status(
    advice: Advice, expected_s: float, running: Sequence[RunningCommand], *, has_report: bool
) -> Iterator[Any]:
    """Yield the expected time, progress or report of the simulation, and its command."""
    question = advice.question
    expected_time = format_duration(expected_s)
    if any(command.folder == question.folder_name for command in running):
        yield dmc.Progress(value=100 * advice.simulated_share, **{"aria-label": "Simulated"})
    elif has_report:
        yield report_link(question.folder_name)
    elif expected_s > SIMULATION_S_MAX:
        yield error_alert(
            "Too long to run in the dashboard",
            f"The simulation would take about {expected_time}, and the limit is "
            f"{SIMULATION_S_MAX / 60:g} minutes. The command below has no such limit.",
        )
    else:
        yield note(f"The simulation takes about {expected_time}.", id="design-time")
    yield from map(running_notice, running)
    command = shlex.join(["paxoscope", *_task(question).arguments])
    yield copyable_command(command, id="design-command")
