"""Chooses what the pages "Results" and "S-Paxos paper" show, given the results that exist so far.

Without any sweep, "Results" offers to start one. The page of the paper needs the verdicts of a
reproduction. Before that, it shows the state of the command that will produce them or, if there is
none, offers to start one.
"""

import os
from typing import Any

import dash_mantine_components as dmc
from dash import html

from dashboards.app import activity, following, tasks
from dashboards.app.activity import RunningCommand
from dashboards.app.pages import command_status, paper, start
from dashboards.app.pages import results as results_page
from dashboards.app.result_index import ResultIndex
from experiments.storage.reproduction_files import OPTIONS_FILE


def results_layout(results: ResultIndex, query: str) -> Any:
    """Return the first page: a sweep, or the welcome if there is none."""
    running = activity.running_commands(results)
    if results.is_empty and not running and not following.requested_folder(query):
        return start.welcome(results, running)
    return results_page.layout(results, query)


def paper_layout(results: ResultIndex, query: str) -> Any:
    """Return the page of the paper, also for a reproduction that has no verdict yet."""
    with_verdicts = results.reproductions()
    requested = following.requested_folder(query)
    running = activity.running_commands(results)
    incomplete = [command.folder for command in running if _is_reproduction(results, command)]
    # A stopped reproduction must not hide a finished one. So it is considered only if the link
    # names a folder, or if no reproduction has verdicts.
    if requested or not with_verdicts:
        stopped = activity.unfinished_folders(results, running)
        incomplete += [folder for folder in stopped if _has_options(results, folder)]
    for folder in incomplete:
        is_wanted = not requested or folder == requested
        if is_wanted and folder not in with_verdicts:
            heading = html.H1("Verdicts appear as suites finish")
            return dmc.Stack([heading, command_status.status(results, running, folder)])
    page = paper.layout(results, query)
    if not with_verdicts:
        return dmc.Stack([page, start.reproduction_card(results, running)])
    return page


def _is_reproduction(results: ResultIndex, command: RunningCommand) -> bool:
    """Return whether a command is a reproduction, also if its options are not stored yet."""
    if command.is_ours and not command.is_job:
        return command.folder == tasks.REPRODUCTION
    # If the command runs as a job on a cluster, its file of options arrives only with its results.
    # But its progress tells: only a reproduction runs its suites in subfolders.
    has_suites = command.progress is not None and command.progress.sweep_folder != "."
    return has_suites or _has_options(results, command.folder)


def _has_options(results: ResultIndex, folder: str) -> bool:
    """Return whether a folder has the file of options, which only a reproduction writes."""
    return os.path.isfile(results.root / folder / OPTIONS_FILE)
