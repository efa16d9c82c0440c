"""Two pages from which a reader starts measurements: the welcome, and the page "Start".

`welcome` is the first page of a dashboard without results. `layout` is the page "Start", which also
offers every suite (a set of runs) that ships with Paxoscope. Both consist of cards. The card of a
*task*, a command that the dashboard can run, has its duration, a button and its command line.
"""

from collections.abc import Sequence
from typing import Any

import dash_mantine_components as dmc
from dash import Dash, Input, Output, dcc, html

from dashboards.app import activity, manual, tasks
from dashboards.app.activity import RunningCommand
from dashboards.app.command_controls import copyable_command, running_notice, start_button
from dashboards.app.components import error_alert, link, note, select
from dashboards.app.result_index import ResultIndex
from experiments.errors import InputError
from experiments.runner.time_estimate import format_duration
from experiments.suite import load_suite, shipped_suites
from experiments.suite.definition import split_description

PATH = "/start"

_ABOUT = (
    "Paxoscope runs consensus protocols such as Multi-Paxos, S-Paxos and Raft, on Ray or in a "
    "simulator. It measures their throughput and latency, checks their safety, and shows what a "
    "system gains by offloading its leader."
)

_FIRST_CHOICE = "failover"
"""The suite that is chosen when the page opens."""

_COLUMNS: Any = {"base": 1, "sm": 2}
_WIDTH_MAX_PIXELS = 980


def welcome(results: ResultIndex, running: Sequence[RunningCommand]) -> Any:
    """Return the first page of a dashboard without results."""
    playground = _link_card(
        "Playground",
        "Step through the protocols message by message, and crash a host with a click.",
        "Open the playground",
        "/playground",
    )
    design = _link_card(
        "Design",
        "Describe your hosts and requests, and see at once which design suits them.",
        "Choose a design",
        "/design",
    )
    to_manual = link("Read the manual", manual.PATH, loads=True)
    cards = [_demo_card(results, running), reproduction_card(results, running), playground, design]
    parts = [
        dmc.Title("A laboratory for consensus", order=1, fz={"base": 24, "sm": 32}),
        dmc.Text(_ABOUT, size="lg"),
        dmc.SimpleGrid(cards, cols=_COLUMNS),
        dmc.Group([link("Run another suite", PATH), to_manual]),
    ]
    return dmc.Stack(parts, maw=_WIDTH_MAX_PIXELS, mx="auto")


def layout(results: ResultIndex, _query: str) -> Any:
    """Return the page that starts any task."""
    names = {name: name for name in shipped_suites()}
    choice = select(
        "start-suite",
        "Any shipped suite",
        names,
        _FIRST_CHOICE,
        searchable=True,
        persistence=True,
        persistence_type="session",
        maw=360,
    )
    running = activity.running_commands(results)
    cards = [_demo_card(results, running), reproduction_card(results, running)]
    parts = [
        dmc.Title("Start a sweep", order=1, fz={"base": 24, "sm": 32}),
        *map(running_notice, running),
        *_why_no_buttons(results),
        dmc.SimpleGrid(cards, cols=_COLUMNS),
        choice,
        html.Div(note("Estimating its duration…"), id="start-estimating", hidden=True),
        html.Div(id="start-chosen"),
    ]
    return dmc.Stack(parts, maw=_WIDTH_MAX_PIXELS, mx="auto")


def connect(app: Dash, results: ResultIndex) -> None:
    """Describe the chosen suite. A callback does so, because its estimate may take seconds."""

    @app.callback(
        Output("start-chosen", "children"),
        Input("start-suite", "value"),
        running=[
            (Output("start-estimating", "hidden"), False, True),
            (Output("start-chosen", "hidden"), True, False),
        ],
    )
    def describe(name: object) -> Any:
        try:
            task = tasks.task_named(name)
            summary, _ = split_description(load_suite(task.folder).description)
            return _task_card(
                results,
                activity.running_commands(results),
                task.folder,
                title=task.title,
                text=summary,
                action=f"Run {task.title}",
            )
        except InputError as error:
            return error_alert("This suite cannot be started", str(error))


def reproduction_card(results: ResultIndex, running: Sequence[RunningCommand]) -> Any:
    """Return the card that offers the quick reproduction."""
    return _task_card(
        results,
        running,
        tasks.REPRODUCTION,
        title="S-Paxos paper",
        text="Repeat the evaluation of the S-Paxos paper with short runs, and judge each claim.",
        action="Reproduce the paper",
    )


def _demo_card(results: ResultIndex, running: Sequence[RunningCommand]) -> Any:
    return _task_card(
        results,
        running,
        tasks.DEMO,
        title="Demo",
        text="Measure JPaxos and S-Paxos on this machine, and watch the curves grow.",
        action="Run the demo",
    )


def _task_card(
    results: ResultIndex,
    running: Sequence[RunningCommand],
    name: str,
    *,
    title: str,
    text: str,
    action: str,
) -> Any:
    """Return a card with the duration of a task, its button and its command."""
    task = tasks.task_named(name)
    if conflict := tasks.conflict(task, results.root):
        # The task's folder holds other results, so offer neither the button nor the command line.
        return _card(title, text, note(f"{conflict}."))
    duration = f"It takes about {format_duration(tasks.expected_s(task))}"
    if (results.root / task.folder).is_dir():
        duration += ", less its finished runs"
    if name in activity.unfinished_folders(results, running):
        action = f"Resume {task.title}"
    return _card(
        title,
        text,
        dmc.Text(f"{duration}.", size="sm", fw=600),
        dmc.Group(start_button(results, running, name, action)),
        copyable_command(tasks.command_line(task, results.root)),
    )


def _link_card(title: str, text: str, action: str, href: str) -> Any:
    # The keyboard stops only at the link.
    button = dcc.Link(dmc.Button(action, variant="default", tabIndex=-1), href=href)
    return _card(title, text, dmc.Group(button))


def _card(title: str, text: str, *controls: Any) -> Any:
    parts = [dmc.Title(title, order=2, fz="lg"), dmc.Text(text, flex=1), *controls]
    return dmc.Paper(dmc.Stack(parts, gap="xs", h="100%"), withBorder=True, p="md")


def _why_no_buttons(results: ResultIndex) -> list[Any]:
    """Return a list with a note on why this dashboard cannot start suites; empty if it can."""
    if activity.can_start_suites(results):
        return []
    if results.background.accepts_suites:
        return [note(f"{results.root} holds results itself. To start more, serve its parent.")]
    return [note("Other machines can reach this dashboard, so run these commands in a terminal.")]
