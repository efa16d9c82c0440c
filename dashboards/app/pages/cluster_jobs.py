"""The part of the page "Sweeps" that lists the cluster's jobs whose results are not here.

"Fetch" only makes a folder await the job. `ClusterConnection` then fills it.
"""

import time
from typing import Any

import dash_mantine_components as dmc
from dash import ALL, Dash, Input, Output, ctx, html, no_update

from dashboards.app import activity, activity_bar, following, prefix, tasks
from dashboards.app.components import error_alert, note
from dashboards.app.following import Change
from dashboards.app.form.destination import is_plain_name, numbered_name
from dashboards.app.result_index import ResultIndex, printable
from experiments.errors import InputError
from experiments.jobs import job_file
from experiments.jobs.cluster_state import ClusterState, ListedJob
from experiments.suite import built_in_suites
from experiments.text import format_duration

JOBS_MAX = 50
"""Only the latest jobs are listed."""


def layout(results: ResultIndex) -> list[Any]:
    """Return a list with the card, or an empty list if this reader has no cluster."""
    if results.cluster is None or not activity.can_start_suites(results):
        return []
    parts = [
        html.H2("Other jobs on the cluster"),
        html.Div(id="jobs-refusal"),
        html.Div(id="jobs-list"),
        following.trigger("jobs-changes", Change.CLUSTER),
    ]
    return [html.Div(parts, className="card cluster-jobs")]


def connect(app: Dash, results: ResultIndex) -> None:
    """Keep the list up to date, and react to its buttons."""

    @app.callback(
        Output("jobs-list", "children"),
        Input("jobs-changes", "n_clicks"),
        running=following.one_at_a_time("jobs-changes"),
    )
    def show_jobs(_changes: object) -> list[Any]:
        return job_list(results)

    @app.callback(
        Output("address", "href", allow_duplicate=True),
        Output("jobs-refusal", "children"),
        Input({"fetch": ALL}, "n_clicks"),
        prevent_initial_call=True,
    )
    def on_fetch(_clicks: object) -> tuple[Any, Any]:
        if not ctx.triggered[0]["value"]:  # Dash also calls this when the buttons appear.
            return no_update, no_update
        try:
            folder = fetch(results, str(ctx.triggered_id["fetch"]))
        except InputError as error:
            return no_update, error_alert("The job was not fetched", str(error))
        return prefix.address(activity_bar.results_link(folder)), None


def job_list(results: ResultIndex) -> list[Any]:
    """Return the state of the cluster, and a table of the jobs that can be fetched."""
    state = results.cluster_state
    if state is None or not activity.can_start_suites(results):
        return []
    if state.problem:
        return [error_alert("The cluster is unavailable", state.problem)]
    if state.nodes is None:
        return [note(f"Connecting to {state.address}…")]
    about = f"{state.address} has {state.size_text}."
    jobs = _fetchable_jobs(results)
    if not jobs:
        return [note(f"{about} Jobs that are submitted elsewhere appear here.")]
    if len(jobs) > JOBS_MAX:
        about += f" These are the latest {JOBS_MAX} of {len(jobs):,} jobs."
    head = html.Tr([html.Th("Job"), html.Th("Status"), html.Th("Started"), html.Td()])
    folders = _folders_by_job(results)
    rows = [_row(state, job, has_folder=job.id in folders) for job in jobs[:JOBS_MAX]]
    return [note(about), html.Table([html.Thead(head), html.Tbody(rows)])]


def fetch(results: ResultIndex, job_id: str) -> str:
    """Have a listed job fetched, and return the name of its folder. Raise InputError."""
    if reason := activity.why_no_suites(results):
        raise InputError(reason)
    cluster = results.cluster
    if cluster is None or job_id not in cluster.state.jobs:
        raise InputError("The cluster has no such job.")
    with activity.changing_folders:
        known = _folders_by_job(results).get(job_id)
        folder = known or numbered_name(_stem(cluster.state.jobs[job_id]), results.root)
        try:
            job_file.add_job(results.root / folder, job_id)
        except OSError as error:
            reason = f"cannot be written: {error.strerror}"
            raise InputError(f"{results.root / folder}: {reason}") from error
        cluster.follow(folder, job_id)
    return folder


def _folders_by_job(results: ResultIndex) -> dict[str, str]:
    """Return the folder of each job that has one. A folder that lacks its results comes first."""
    folders: dict[str, str] = {}
    for folder, jobs in results.jobs_by_folder().items():
        for job_id in jobs.ids:
            if job_id not in folders or job_id not in jobs.fetched:
                folders[job_id] = folder
    return folders


def _stem(job: ListedJob) -> str:
    """Return the start of a folder name. A job must not choose a path or a reserved name."""
    is_reserved = job.name in (*built_in_suites(), *tasks.RESERVED)
    stem = f"{job.name}-job" if is_reserved else job.name
    return stem if is_plain_name(stem) else "job"


def _fetchable_jobs(results: ResultIndex) -> list[ListedJob]:
    """Return the jobs that have no folder here, and those whose fetching has failed."""
    assert results.cluster is not None
    here = {job_id for job in results.cluster.followed().values() for job_id in job.ids}
    for jobs in results.jobs_by_folder().values():
        here |= jobs.fetched
    return [job for job in results.cluster.state.jobs.values() if job.id not in here]


def _row(state: ClusterState, job: ListedJob, *, has_folder: bool) -> Any:
    name = printable(job.name)
    in_ray = html.A(job.id, href=state.job_url(job.id), target="_blank", rel="noreferrer")
    title = [html.Strong(printable(job.summary) or name), html.Small([f"{name}, ", in_ray])]
    age = format_duration(max(0.0, time.time() - job.started_at_s))
    action = "Fetch again" if has_folder else "Fetch"
    label: Any = {"aria-label": f"{action} {job.id}"}
    button = dmc.Button(action, id={"fetch": job.id}, variant="default", size="xs", **label)
    return html.Tr([html.Td(cell) for cell in (title, job.status, f"{age} ago", button)])
