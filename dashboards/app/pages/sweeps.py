"""The page "Sweeps", and what other pages show in place of a sweep that is gone."""

from collections.abc import Sequence
from typing import Any

import dash_mantine_components as dmc
from dash import html

from dashboards.app import activity, form_links, prefix
from dashboards.app.components import error_alert, link
from dashboards.app.pages import cluster_jobs
from dashboards.app.result_index import ResultIndex
from experiments.storage import trash

PATH = "/sweeps"


def layout(results: ResultIndex, _query: str) -> Any:
    """Return the page. `sweep_list.js` defines the list element, which loads its own rows."""
    new = prefix.link("Start a sweep", form_links.PATH, className="button primary")
    markup: Any = {"data-markup": "<sweep-list></sweep-list>"}
    head = dmc.Group([html.H1("Sweeps"), new], justify="space-between")
    sweep_list = html.Div(className="card", key="sweeps", **markup)
    return dmc.Stack([head, sweep_list, *cluster_jobs.layout(results)], gap="sm")


def unavailable(results: ResultIndex, names: Sequence[str], role: str = "sweep") -> list[Any]:
    """Return an alert for each sweep in a link that is gone or unreadable."""
    return [_alert(results, name, role) for name in names if results.problem(name)]


def _alert(results: ResultIndex, name: str, role: str) -> Any:
    if name in results.names():
        return error_alert(f"The {role} {name} cannot be read", results.problem(name))
    running = activity.running_commands(results)
    if any(activity.is_within(name, command.folder) for command in running):
        return error_alert(f"The {role} {name} has no results yet", "It is still running.")
    deleted = next((each for each in trash.contents(results.root) if each.name == name), None)
    reason = "It is in the trash." if deleted else f"{results.root} has no results of that name."
    parts = [dmc.Text(reason, size="sm")]
    if deleted and activity.can_start_suites(results):
        restores: Any = {"data-restore": deleted.id}
        parts.append(html.Button("Restore", className="button", **restores))
    content = dmc.Group([*parts, link("See all sweeps", PATH)])
    return dmc.Alert(content, title=f"The {role} {name} is gone", color="orange")
