"""The form on the page "New sweep": its origin, its fields, and the summary that starts the sweep.

`dashboards.app.form` decides what the entries mean. Every callback reviews them anew, because a
request may hold anything. The callbacks exist only on a server that may start suites.
"""

from collections.abc import Iterator, Mapping, Sequence
from itertools import islice
from typing import Any

import dash_mantine_components as dmc
from dash import ALL, ClientsideFunction, Dash, Input, Output, Patch, State, dcc, html, no_update

from dashboards.app import activity, activity_bar, following, prefix, tasks
from dashboards.app.command_controls import copyable_command, running_notice
from dashboards.app.components import error_alert, note, select, sync_url, through_store
from dashboards.app.following import Change
from dashboards.app.form import doubts, explanations, link_rate, loads, profiles, size
from dashboards.app.form.destination import extends, free_name
from dashboards.app.form.fields import (
    CASES,
    DESCRIPTION,
    FIELDS,
    FURTHER_KEYS,
    HARDWARE,
    NAME,
    Entry,
    with_unit,
)
from dashboards.app.form.loads import LOAD, PEAK
from dashboards.app.form.origins import Origin
from dashboards.app.form.review import WHOLE_SWEEP, Review, ready_to_start, review
from dashboards.app.form.run_on import BACKEND, CLUSTER, RAY
from dashboards.app.form_links import PATH, FormQuery
from dashboards.app.pages import start_fields
from dashboards.app.result_index import ResultIndex
from experiments.errors import InputError
from experiments.jobs.job_file import read_jobs
from experiments.jobs.placement_warnings import placement_warnings
from experiments.schema.rows import IN_LAST_SUITE
from experiments.suite import AUTO
from experiments.suite.definition import split_description
from experiments.suite.subjects import ON_CLUSTER, suites_by_subject
from experiments.text.capacities import CAPACITIES_TITLE, computed_capacities
from experiments.text.chosen_text import chosen_words

_CAPACITIES_MAX = 48
"""The form computes capacities after every edit, so it stops at this many."""

_ENTRIES = {"entry": ALL}
_FORM = (State("form-origin", "data"), State(_ENTRIES, "id"), State(_ENTRIES, "value"))
"""The form state that the server needs."""

_RUN_ON = {"entry": BACKEND}
_PROFILE = {"entry": "profile"}

_OTHER_LABELS = {NAME: "Folder name", CASES: "Cases"}


class _Form:
    """The form that a request describes by the values of `_FORM`. Raises InputError."""

    def __init__(
        self, results: ResultIndex, query: object, ids: Sequence[Any], values: Sequence[object]
    ) -> None:
        self.query = FormQuery.parse(str(query))
        self.origin = self.query.origin(results)
        self.entries = {
            str(each["entry"]): _as_entry(value) for each, value in zip(ids, values, strict=True)
        }
        self.review = review(
            self.origin, self.entries, results.root, tasks.RESERVED, results.cluster_state
        )

    @property
    def edited_query(self) -> FormQuery:
        """The query that opens the form again as it is now."""
        of_origin = self.origin.entries
        entries = self.entries | {PEAK: "".join(self.entries.get(PEAK, ""))}
        edits = {
            key: entry
            for key, entry in entries.items()
            if (entry or "") != (of_origin.get(key) or "")
            if key not in loads.unused_keys(self.review.load)
        }
        if self.origin.entries_with(edits)[LOAD] != self.review.load:
            edits[LOAD] = self.review.load
        if self.review.cluster and BACKEND in entries:  # Or the link might preselect the cluster.
            edits[BACKEND] = entries[BACKEND]
        return self.query._replace(entries=edits)


def _as_entry(value: object) -> Entry:
    if isinstance(value, list):
        return [str(item) for item in value]
    return "" if value is None else str(value)


def layout(results: ResultIndex, query_text: str) -> Any:
    """Return the form, filled in as the query of a link says."""
    query = FormQuery.parse(query_text)
    try:
        origin = query.origin(results)
    except InputError as error:
        alert = error_alert("This link cannot fill in the form", str(error))
        return dmc.Stack([alert, layout(results, "")])
    marked = [link_rate.field_of(key, origin.suite) for key in (*query.changes, *query.to_choose)]
    head = [
        _origin_choice(results, query),
        *_earlier_runs_note(results, query.folder),
        *_add_points_alert(query),
        *_changes_alert(query, query.unchanged_origin(results), origin),
        start_fields.lists_help(),
    ]
    entries = origin.entries_with({**_cluster_entries(results, query, origin), **query.entries})
    sections = start_fields.sections(origin, entries, marked, results.cluster_state)
    before = {"choices": entries.get(BACKEND, []), "profiles": origin.values_of("profile")}
    return html.Div(
        [
            dmc.Paper([dmc.Stack(head, gap="xs"), *sections], withBorder=True, p="md", miw=0),
            _summary(),
            dcc.Store(id="form-origin", data=query._replace(entries={}).text),
            dcc.Store(id="form-edited"),
            dcc.Store(id="form-query"),
            dcc.Store(id="form-found"),
            dcc.Store(id="form-run-on", data=before),
            dcc.Store(id="form-errors"),
            dcc.Store(id="form-readings"),
            dcc.Download(id="form-file"),
            following.trigger("form-commands", Change.CLUSTER),
        ],
        className="sweep-form",
    )


def _cluster_entries(results: ResultIndex, query: FormQuery, origin: Origin) -> dict[str, Entry]:
    """Return the entries that preselect the cluster, if the form's origin is meant for it."""
    if results.cluster is None or BACKEND in query.changes:
        return {}
    if query.is_blank:
        return {BACKEND: [CLUSTER], "profile": []}
    was_job = origin.kind == "folder" and read_jobs(results.root / origin.name) is not None
    if not (was_job or query.suite in ON_CLUSTER.names):
        return {}
    backends = origin.entries.get(BACKEND, [RAY])
    return {BACKEND: [CLUSTER if backend == RAY else backend for backend in backends]}


def _origin_choice(results: ResultIndex, query: FormQuery) -> Any:
    """Return the dropdown of origins. Each option's value is its address."""
    chosen = FormQuery(suite=query.suite, folder=query.folder).address
    groups = {"New": {FormQuery().address: "A new comparison"}}
    groups["Your sweeps"] = {FormQuery(folder=name).address: name for name in results.names()}
    for subject, suites in suites_by_subject().items():
        groups[subject] = {
            FormQuery(suite=name).address: f"{summary} ({name})" for name, summary in suites.items()
        }
    choice = select("form-start-from", "Start from", {}, chosen, searchable=True)
    choice.maxDropdownHeight = 400
    choice.data = [
        {"group": group, "items": [{"value": key, "label": text} for key, text in items.items()]}
        for group, items in groups.items()
        if items
    ]
    return choice


def _earlier_runs_note(results: ResultIndex, folder: str) -> Iterator[Any]:
    """Yield a note if a folder has runs that its suite does not describe."""
    if results.problem(folder):
        return
    if not results.runs([folder])[IN_LAST_SUITE].all():
        yield note(
            f"The form shows the last suite that ran in {folder}, without its earlier settings."
        )


def _add_points_alert(query: FormQuery) -> Iterator[Any]:
    if query.folder and query.entries.get(NAME) == query.folder and not query.changes:
        text = "Add values to any field. Finished runs stay, and do not run again."
        yield dmc.Alert(text, title=f"Add points to {query.folder}", color="blue", py="xs")


def _changes_alert(query: FormQuery, before: Origin, after: Origin) -> Iterator[Any]:
    """Yield an alert that lists what a link has changed, or asks the user to change."""

    def values(origin: Origin, key: str) -> str:
        return ", ".join(with_unit(key, value) for value in origin.values_of(key))

    lines = []
    for key in query.changes:
        label = FIELDS[key].label
        if key == PEAK:
            lines.append(f"{label}: {'on' if after.suite.peak else 'off'}.")
            continue
        if key == LOAD:
            lines.append(f"{label}: {'automatic' if after.suite.load else 'not automatic'}.")
            continue
        former = f"{values(before, key)}" or "its default"
        if any(key in case for case in before.suite.cases.values()):
            former += " and the values in the cases"
        if values(after, key) or former != "its default":
            lines.append(f"{label}: {values(after, key) or AUTO} instead of {former}.")
    if query.to_choose:
        labels = " or ".join(FIELDS[key].label for key in query.to_choose)
        lines.append(f"Choose a new value for {labels}.")
    if lines:
        texts = [dmc.Text(line, size="sm") for line in lines]
        yield dmc.Alert(texts, title=f"Changes to {before.name}", color="blue", py="xs")


def _summary() -> Any:
    live: Any = {"aria-live": "polite"}
    buttons = [
        dmc.Button("Start the sweep", id="form-start", disabled=True),
        dmc.Button("Download the suite", id="form-download", variant="default", disabled=True),
    ]
    limits = (
        f"Limits: {size.RUNS_MAX:,} runs, {size.PEAKS_MAX} peak searches and "
        f"{size.HOURS_MAX} hours."
    )
    parts = [
        html.Div(id="form-size", **live),
        html.Div(id="form-time", **live),
        html.Div(id="form-refusal"),
        dmc.Stack(buttons, gap="xs"),
        note(limits, fz="xs"),
        html.Div(id="form-capacities"),  # Below the buttons, which must not move when it arrives.
        html.Details([html.Summary("The suite as TOML"), html.Pre(id="form-toml")]),
    ]
    label: Any = {"aria-label": "Summary"}
    card = dmc.Paper(dmc.Stack(parts, gap="xs"), withBorder=True, p="md")
    return html.Aside(card, className="form-summary", **label)


def connect(app: Dash, results: ResultIndex) -> None:
    """Review the form after each pause in typing, and react to its buttons."""
    sync_url(app, "form-query", PATH)
    app.clientside_callback(ClientsideFunction("sweepForm", "edited"), Input(_ENTRIES, "value"))
    app.clientside_callback(ClientsideFunction("sweepForm", "focus"), Input("form-found", "data"))
    app.clientside_callback(
        ClientsideFunction("sweepForm", "open"),
        Output("address", "href", allow_duplicate=True),
        Input("form-start-from", "value"),
        State("form-origin", "data"),
        prevent_initial_call=True,
    )
    if results.cluster:
        _connect_run_on(app, results)
    _connect_review(app, results)
    _connect_buttons(app, results)


def _connect_run_on(app: Dash, results: ResultIndex) -> None:
    app.clientside_callback(
        ClientsideFunction("runOn", "chosen"),
        Output(_RUN_ON, "value"),
        Output(_PROFILE, "value"),
        Output("form-run-on", "data"),
        Input(_RUN_ON, "value"),
        State(_PROFILE, "value"),
        State("form-run-on", "data"),
        prevent_initial_call=True,
    )

    @app.callback(
        Output(_RUN_ON, "data"), Input("form-commands", "n_clicks"), State(_RUN_ON, "value")
    )
    def show_cluster_size(_changes: object, chosen: object) -> list[dict[str, str]]:
        return start_fields.options(BACKEND, _as_entry(chosen), results.cluster_state)


def _connect_review(app: Dash, results: ResultIndex) -> None:
    @app.callback(
        through_store(app, "form-errors", Output(_ENTRIES, "error")),
        through_store(app, "form-readings", Output({"reading": ALL}, "children")),
        Output("form-size", "children"),
        Output("form-toml", "children"),
        Output("form-download", "disabled"),
        Output("form-query", "data"),
        *(Output({"entry": key}, "placeholder") for key in HARDWARE),
        Input("form-edited", "data"),
        Input("form-commands", "n_clicks"),  # Another command may have taken the folder.
        *_FORM,
    )
    def show_review(_edited: object, _commands: object, *state: Any) -> tuple[Any, ...]:
        try:
            form = _Form(results, *state)
        except InputError as error:  # Its folder has vanished.
            alert = error_alert("The form cannot be read", str(error))
            return no_update, no_update, alert, "", True, no_update, *[no_update] * len(HARDWARE)
        suite, doubted = form.review.suite, doubts.doubts(form.review)
        return (
            [form.review.errors.get(key) for key in form.entries],
            [_reading(results, form, key, doubted) for key in form.entries],
            [
                *_size_and_errors(form),
                *_doubt_alerts(doubted),
                *_cluster_alerts(form.review),
                *_hardware_alert(results, form),
            ],
            suite.as_asked().to_toml() if suite else "",
            suite is None,
            form.edited_query.text,
            *profiles.filled_in(form.review).values(),
        )

    # The estimate may take seconds, so the review does not wait for it.
    @app.callback(
        Output("form-time", "children"),
        Output("form-start", "disabled"),
        Output("form-capacities", "children"),
        Input("form-edited", "data"),
        Input("form-commands", "n_clicks"),
        *_FORM,
        running=following.one_at_a_time("form-commands"),
    )
    def show_time(_edited: object, _commands: object, *state: Any) -> tuple[Any, bool, Any]:
        running = activity.running_commands(results)
        notices = list(map(running_notice, activity.blocking(running)))
        try:
            result = _Form(results, *state).review
            if result.suite is None or result.destination is None:
                return notices, True, None
            time_s = size.checked_time_s(result.suite, result.destination)
        except InputError as error:
            return [dmc.Text(str(error), size="sm", className="form-error"), *notices], True, None
        text = explanations.time_text(
            result.suite, result.destination, time_s, is_job=result.is_job
        )
        others = activity.blocking(running, result.destination.folder, is_job=result.is_job)
        lacks_cluster = result.is_job and result.cluster and result.cluster.why_unavailable
        is_disabled = bool(others or lacks_cluster) or not time_s
        parts = [dmc.Text(text, fw=600), *map(running_notice, others)]
        return parts, is_disabled, list(_capacities(result))


def _connect_buttons(app: Dash, results: ResultIndex) -> None:
    @app.callback(
        Output(start_fields.FURTHER, "children"),
        Output("form-found", "data"),
        Output(start_fields.SEARCH, "value"),
        Output(start_fields.SEARCH, "searchValue"),
        Input(start_fields.SEARCH, "value"),
        State(_ENTRIES, "id"),
        prevent_initial_call=True,
    )
    def add_field(key: object, ids: list[Any]) -> tuple[Any, object, None, str]:
        if key not in FURTHER_KEYS or {"entry": key} in ids:
            return no_update, key, None, ""
        fields = Patch()
        fields.prepend(start_fields.field(str(key), "", is_marked=True))
        return fields, key, None, ""

    @app.callback(
        Output("form-file", "data"),
        Input("form-download", "n_clicks"),
        *_FORM,
        prevent_initial_call=True,
    )
    def download(_clicks: int, *state: Any) -> Any:
        try:
            suite = _Form(results, *state).review.suite
        except InputError:
            return no_update
        return (
            {"content": suite.as_asked().to_toml(), "filename": f"{suite.name}.toml"}
            if suite
            else no_update
        )

    @app.callback(
        Output("address", "href", allow_duplicate=True),
        Output("form-refusal", "children"),
        Input("form-start", "n_clicks"),
        *_FORM,
        running=[(Output("form-start", "loading"), True, False)],
        prevent_initial_call=True,
    )
    def start(clicks: int | None, *state: Any) -> tuple[Any, Any]:
        if not clicks:  # Dash also calls this when the form appears, as its output is elsewhere.
            return no_update, no_update
        try:
            form = _Form(results, *state)
            suite, destination = ready_to_start(form.review)
            activity.start_suite(
                results,
                suite,
                destination.folder,
                parent=form.query.folder,
                is_job=form.review.is_job,
            )
        except InputError as error:
            return no_update, error_alert("The sweep was not started", str(error))
        return prefix.address(activity_bar.results_link(destination.folder)), None


def _reading(results: ResultIndex, form: _Form, key: str, doubted: Mapping[str, str]) -> list[Any]:
    """Return the content shown below a field. The summary explains why it is `doubted`."""
    result = form.review
    if key in result.errors or key in loads.unused_keys(result.load):
        return []
    if key in FIELDS:
        parts = start_fields.reading_parts(explanations.reading(result, key))
        if key in doubted:
            parts.append(html.Span(f"{doubts.TITLES[key]}.", className="doubt"))
        return parts
    if key == NAME and result.destination:
        verb = "are added to" if result.destination.finished_ids else "go to"
        return [f"The results {verb} {results.root / result.destination.folder}."]
    if key == DESCRIPTION and result.suite and not form.entries[key]:
        summary, _ = split_description(result.suite.description)
        return [f"Default: {summary}"] if summary else []
    return []


def _size_and_errors(form: _Form) -> Iterator[Any]:
    """Yield the number of runs, what keeps the sweep from starting, and further notes."""
    result = form.review
    if result.suite is None:
        yield dmc.Text("Not ready yet", fz="xl", fw=700)
    else:
        yield dmc.Text(explanations.runs_text(result.suite), fz="xl", fw=700)
        yield note(explanations.describe_factors(result.suite))
        if words := chosen_words(result.suite.chosen):
            yield note(f"Paxoscope chooses {words}.", mt=6)
    for key in result.errors:
        yield dmc.Text(_describe_error(result, key, form), size="sm", className="form-error")
    for text in explanations.notes(form.origin, result):
        yield note(text, mt=6)


def _capacities(result: Review) -> Iterator[Any]:
    """Yield a table with the computed capacity and bottleneck of each modelled point."""
    assert result.suite is not None
    assert result.destination is not None
    points = result.points
    if result.suite.searches_peaks:  # The search chooses the batches, which change the capacity.
        points = [run.config for run in size.missing_runs(result.suite, result.destination)]
    capacities = list(islice(computed_capacities(result.suite, points), _CAPACITIES_MAX + 1))
    if not capacities:
        return
    rows = [
        html.Tr([html.Td([point, html.Small(bottleneck)]), html.Td(f"{rate} requests/s")])
        for point, rate, bottleneck in capacities[:_CAPACITIES_MAX]
    ]
    yield dmc.Text(CAPACITIES_TITLE, size="sm", fw=600)
    yield html.Div(html.Table(html.Tbody(rows)), className="form-capacities", tabIndex="0")
    if len(capacities) > _CAPACITIES_MAX:
        yield note("paxoscope run --dry-run lists more points.", fz="xs")


def _doubt_alerts(doubted: Mapping[str, str]) -> Iterator[Any]:
    for key, warning in doubted.items():
        yield dmc.Alert(warning, title=doubts.TITLES[key], color="yellow", mt=8)


def _cluster_alerts(result: Review) -> Iterator[Any]:
    """Yield an alert if a job cannot be submitted now, or if its hosts would share nodes."""
    cluster = result.cluster
    if not (result.is_job and cluster):
        return
    if cluster.problem:
        yield dmc.Alert(cluster.problem, title="The cluster is unavailable", color="orange", mt=8)
    elif cluster.nodes is None:
        yield note(f"Connecting to {cluster.address}…", mt=6)
    elif result.suite:
        for warning in placement_warnings(result.points, cluster.nodes):
            yield dmc.Alert(warning, title="Too few nodes", color="yellow", mt=8)


def _hardware_alert(results: ResultIndex, form: _Form) -> Iterator[Any]:
    """Yield a warning if a rerun would not get the original sweep's hardware."""
    result, origin = form.review, form.query.folder
    if not (origin and result.suite and result.points):
        return
    if change := result.hardware_change(results.root / origin):
        stored = form.query.unchanged_origin(results).suite
        if result.destination:
            out = results.root / result.destination.folder
        elif form.entries.get(NAME) == origin and extends(result.suite, stored):
            out = results.root / origin
        else:
            out = results.root / free_name(form.origin, result.suite, results.root)
        command = change.command(["run", f"{result.suite.name}.toml", "--out", str(out)])
        parts = [change.warning, copyable_command(command), "Download the suite first."]
        yield dmc.Alert(dmc.Stack(parts, gap=6), title="Different hardware", color="yellow", mt=8)


def _describe_error(result: Review, key: str, form: _Form) -> str:
    error = result.errors[key]
    if key == WHOLE_SWEEP:
        return error
    label = _OTHER_LABELS.get(key) or FIELDS[key].label
    if key in form.entries:
        return f"{label}: {error}"
    return f"{label}: {error}. Add it under More settings."
