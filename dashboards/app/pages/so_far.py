"""Chooses what the pages "Results" and "S-Paxos paper" show, given the results that exist so far.

Without any sweep, "Results" offers to start one. The page of the paper needs the verdicts of a
reproduction. Before that, it shows the state of the command that will produce them. It offers to
start the measured and the modelled reproduction, until each exists.
"""

import os
from collections.abc import Sequence
from typing import Any
from urllib.parse import urlencode

import dash_mantine_components as dmc
from dash import html

from dashboards.app import activity, following, tasks
from dashboards.app.activity import RunningCommand
from dashboards.app.pages import command_status, paper, start
from dashboards.app.pages import results as results_page
from dashboards.app.result_index import ResultIndex
from dashboards.reproduction.reproduction_report import evaluation_of
from experiments.storage.reproduction_files import OPTIONS_FILE
from experiments.suite.evaluations import DEFAULT, EVALUATIONS, ON_REAL_HOSTS


def results_layout(results: ResultIndex, query: str) -> Any:
    """Return the first page: a sweep, or the welcome if there is none."""
    running = activity.running_commands(results)
    if not running and not following.requested_folder(query):
        if stopped := activity.stopped_before_first_run(results):
            query = f"{query}&{urlencode({'folder': stopped})}"
        elif results.is_empty:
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
    return dmc.Stack([paper.layout(results, query), _offers(results, running)], gap=14)


def _offers(results: ResultIndex, running: Sequence[RunningCommand]) -> Any:
    """Return a card for each kind of reproduction that has no verdicts yet, and is not running."""
    evaluations = {evaluation_of(results.root / name) for name in results.reproductions()}
    are_running = {evaluation_of(results.root / command.folder) for command in running}
    cards = []
    if not (paper.measurements(results) or EVALUATIONS[ON_REAL_HOSTS] in are_running):
        cards.append(start.measurement_card(results, running))
    if EVALUATIONS[DEFAULT] not in evaluations:
        cards.append(start.model_card(results, running))
    columns: Any = {"base": 1, "sm": 2}
    return dmc.SimpleGrid(cards, cols=columns) if cards else None


def _is_reproduction(results: ResultIndex, command: RunningCommand) -> bool:
    """Return whether a command is a reproduction, also if its options are not stored yet."""
    if command.is_ours and not command.is_job:
        return command.folder in tasks.REPRODUCTIONS
    # If the command runs as a job on a cluster, its file of options arrives only with its results.
    # But its progress tells: only a reproduction runs its suites in subfolders.
    has_suites = command.progress is not None and command.progress.sweep_folder != "."
    return has_suites or _has_options(results, command.folder)


def _has_options(results: ResultIndex, folder: str) -> bool:
    """Return whether a folder has the file of options, which only a reproduction writes."""
    return os.path.isfile(results.root / folder / OPTIONS_FILE)
