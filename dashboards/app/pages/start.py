"""Two pages from which a reader starts measurements: the welcome, and the page "New sweep".

`welcome` is the first page of a dashboard without results. `layout` is the page "New sweep": the
questions, the form of `start_form`, and the other built-in suites. Both have cards. The card of a
`Task` has its duration, a button and its command line.
"""

import shlex
from collections.abc import Iterator, Sequence
from contextlib import suppress
from typing import Any

import dash_mantine_components as dmc
from dash import Dash, Input, Output, html

from dashboards.app import activity, following, form_links, prefix, tasks
from dashboards.app.activity import RunningCommand
from dashboards.app.command_controls import copyable_command, running_notice, start_button
from dashboards.app.components import link, note
from dashboards.app.following import Change
from dashboards.app.form_links import FormQuery
from dashboards.app.pages import start_form
from dashboards.app.result_index import ResultIndex
from experiments.errors import InputError
from experiments.jobs.placement_warnings import placement_warnings
from experiments.suite import load_suite
from experiments.suite.subjects import QUESTIONS, description_of, suites_by_subject
from experiments.text import counted_values, format_duration

PATH = form_links.PATH

_ABOUT = "Run Multi-Paxos, S-Paxos, Raft and others, and compare their throughput and latency."

_COLUMNS: Any = {"base": 1, "sm": 2}


def welcome(results: ResultIndex, running: Sequence[RunningCommand]) -> Any:
    """Return the first page of a dashboard without results."""
    form = _card(
        "Your own sweep",
        "Start from a question, or choose protocols, hosts and a load yourself.",
        dmc.Group(prefix.link("Set up your own sweep", PATH, className="button primary")),
    )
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
    further_cards = [measurement_card(results, running, variant="default"), design, playground]
    three_columns: Any = {"base": 1, "md": 3}
    parts = [
        html.Div([html.H1("A laboratory for consensus"), note(_ABOUT)]),
        *_cluster_card(results, running),
        dmc.SimpleGrid([_demo_card(results, running), form], cols=_COLUMNS),
        dmc.SimpleGrid(further_cards, cols=three_columns),
    ]
    return dmc.Stack(parts)


def layout(results: ResultIndex, query: str) -> Any:
    """Return the page. The questions come first, unless a link has filled in the form."""
    has_form = activity.can_start_suites(results)
    parts = [
        html.H1("New sweep"),
        *(_questions(has_form=has_form) if FormQuery.parse(query).is_blank else ()),
        start_form.layout(results, query) if has_form else note(activity.why_no_suites(results)),
        # Only these cards follow the commands. Laying out the page again would disturb typing.
        html.Div(_task_cards(results), id="start-tasks"),
        following.trigger("start-commands", Change.COMMANDS),
        html.Div([html.H2("More"), *_subjects(has_form=has_form)], className="card"),
    ]
    return dmc.Stack(parts)


def connect(app: Dash, results: ResultIndex) -> None:
    """Keep the cards up to date. Connect the form only if pages may start suites."""

    @app.callback(
        Output("start-tasks", "children"),
        Input("start-commands", "n_clicks"),
        running=following.one_at_a_time("start-commands"),
        prevent_initial_call=True,
    )
    def show_tasks(_changes: int) -> Any:
        return _task_cards(results)

    if results.background.accepts_suites:
        start_form.connect(app, results)


def _task_cards(results: ResultIndex) -> Any:
    running = activity.running_commands(results)
    cards = [_demo_card(results, running), measurement_card(results, running)]
    notices = map(running_notice, activity.blocking(running))
    grid = dmc.SimpleGrid(cards, cols=_COLUMNS)
    return dmc.Stack([*notices, *_cluster_card(results, running), grid])


def _questions(*, has_form: bool) -> Iterator[Any]:
    """Yield a card for each question, which fills in the form, and the form's heading."""
    cards = []
    for name in QUESTIONS.names:
        question, introduction = description_of(name)
        content = [
            html.Strong(question),
            html.Span(introduction),
            html.Code(f"paxoscope run {name}"),
        ]
        address = FormQuery(suite=name).address
        card = prefix.link(content, address) if has_form else html.Div(content)
        cards.append(html.Li(card))
    yield note("Start from a question. Each compares JPaxos and S-Paxos in about a minute.")
    yield html.Ul(cards, className="questions")
    yield html.H2("Your own sweep")


def _subjects(*, has_form: bool) -> Iterator[Any]:
    """Yield a folded list of suites for each other subject. Their descriptions open the form."""
    for subject, suites in suites_by_subject().items():
        if subject == QUESTIONS.title:
            continue
        items = []
        for name, summary in suites.items():
            text = link(summary, FormQuery(suite=name).address) if has_form else summary
            items.append(html.Li([text, html.Small(f"paxoscope run {name}")]))
        heading = html.Summary([subject, html.Small(counted_values([len(suites)], "suite"))])
        yield html.Details([heading, html.Ul(items)], className="subject")


def measurement_card(
    results: ResultIndex, running: Sequence[RunningCommand], variant: str = "filled"
) -> Any:
    """Return the card that offers the quick measured reproduction. `variant` styles its button."""
    return _task_card(
        results,
        running,
        tasks.MEASUREMENT,
        title="S-Paxos paper, measured",
        text="Test the paper's claims on this machine, with Ray actors and nothing modelled. "
        "Close other programs first.",
        action="Measure the speedup",
        variant=variant,
    )


def model_card(results: ResultIndex, running: Sequence[RunningCommand]) -> Any:
    """Return the card that offers the quick modelled reproduction."""
    return _task_card(
        results,
        running,
        tasks.REPRODUCTION,
        title="S-Paxos paper, modelled",
        text="Explain the speedup with a model that is fitted to the paper's JPaxos rate.",
        action="Run the model",
        variant="default",
    )


def _cluster_card(results: ResultIndex, running: Sequence[RunningCommand]) -> Iterator[Any]:
    """Yield the card that offers to measure the cluster, if this reader has a cluster."""
    cluster = results.cluster_state
    if cluster is None or not activity.can_start_suites(results):
        return
    start: Any = {"data-start": tasks.BOTH_CLUSTER_SUITES}
    is_blocked = bool(activity.blocking(running, is_job=True) or cluster.why_unavailable)
    button = dmc.Button("Measure the cluster", disabled=is_blocked, **start)
    commands = (
        shlex.join(["paxoscope", "submit", name, "--address", cluster.address, "--follow"])
        for name in tasks.CLUSTER_SUITES
    )
    remark = cluster.why_unavailable or f"It has {cluster.size_text}. Allow up to 20 min."
    points = [point for name in tasks.CLUSTER_SUITES for point in load_suite(name).points()]
    warnings = () if cluster.nodes is None else placement_warnings(points, cluster.nodes)
    yield _card(
        "Your cluster",
        "Compare JPaxos and S-Paxos on three of its machines, with the clients on a fourth: first "
        "with the leader's CPU as the bottleneck, then with its link.",
        *map(copyable_command, commands),
        dmc.Group([button, note(" ".join([remark, *warnings]))], gap="4px 12px"),
    )


def _demo_card(results: ResultIndex, running: Sequence[RunningCommand]) -> Any:
    return _task_card(
        results,
        running,
        tasks.DEMO,
        title="Demo",
        text="Compare JPaxos and S-Paxos under a rising load, and watch the curves grow.",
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
    variant: str = "filled",
) -> Any:
    """Return a card with the duration of a task, its button and its command."""
    cluster = results.cluster_state if activity.can_start_suites(results) else None
    task = tasks.task_named(name, cluster)
    if tasks.has_built_in_points(results.root / name):  # It may have extra repeats.
        with suppress(InputError):
            task = tasks.task_of_folder(name, results.root, cluster)
    if conflict := tasks.conflict(task, results.root):
        # The task's folder holds other results, so offer neither the button nor the command line.
        return _card(title, text, note(f"{conflict}."))
    duration = f"It takes about {format_duration(tasks.expected_s(task)).removesuffix(' 00 s')}"
    if (results.root / task.folder).is_dir():
        duration += ", or less if some runs are stored"
    if name in activity.unfinished_folders(results, running) and results.is_of_installed_code(name):
        action = f"Resume {task.title}"
    button = start_button(results, running, name, action, variant=variant)
    return _card(
        title,
        text,
        copyable_command(tasks.command_line(task, results.root)),
        dmc.Group([*button, note(f"{duration}.")], gap="4px 12px"),
    )


def _link_card(title: str, text: str, action: str, href: str) -> Any:
    button = prefix.link(action, href, className="button")
    return _card(title, text, dmc.Group(button))


def _card(title: str, text: str, *controls: Any) -> Any:
    parts = [html.H2(title), dmc.Text(text, flex=1), *controls]
    return dmc.Stack(parts, gap="xs", py="md", className="card")
