"""Shows the state of the command that writes a page's results: running, or stopped early.

The activity bar has its progress, the button that stops it, and the reason if it has failed or
its cluster is unavailable.
"""

from collections.abc import Sequence
from typing import Any

import dash_mantine_components as dmc
from dash import html

from dashboards.app import activity, following
from dashboards.app.activity import RunningCommand
from dashboards.app.command_controls import preliminary
from dashboards.app.components import error_alert
from dashboards.app.pages import current_run
from dashboards.app.result_index import ResultIndex


def status(
    results: ResultIndex, running: Sequence[RunningCommand], name: str, *baselines: str
) -> Any:
    """Return a note about a folder's command, and put its current run below the page.

    Both go when the command has finished. `running` is the result of `running_commands`.
    """
    parts = preliminary(results, name, *baselines)
    command = next((each for each in running if activity.is_within(name, each.folder)), None)
    if command and command.problem:
        outlook = (
            "The fetched runs are saved. The others follow when the cluster is back. "
            "If it is gone for good, give up on the job in the bar above."
        )
        parts.append(error_alert("The cluster is unavailable", outlook))
    elif command:
        view = current_run.view(command.folder)
        section = dmc.Stack([html.H2("Current run"), view], gap=6, mt="md")
        parts.append(following.kept(command.folder, section))
    return html.Div(parts, id="command-status")
