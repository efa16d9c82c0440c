"""Finds what the view in an address shows among the result folders, and writes its addresses."""

import posixpath
from collections.abc import Sequence
from dataclasses import replace
from functools import lru_cache
from urllib.parse import quote

from dashboards.app import activity
from dashboards.app.activity import RunningCommand
from dashboards.app.result_index import ResultIndex
from dashboards.report.shown_sweep import ShownSweep
from dashboards.report.sweep_cache import SweepCache
from dashboards.report.sweep_view import SweepView
from experiments.analysis import Sweep, SweepPair

_VIEWS_MAX = 16


def view_of(results: ResultIndex, query: str) -> SweepView:
    """Return the view of a page, with its defaults: the latest sweep, and its parent as baseline.

    The parent must be comparable, and the sweep must have ended: runs that are still to come would
    look like changed settings. Until then, the baseline stays None.
    """
    view = SweepView.parse(query)
    running = activity.running_commands(results)
    view = replace(view, folder=_sweep_of_link(results, running, view.folder))
    if view.baseline is None and not results.problem(view.folder):
        if activity.is_filling(running, view.folder):
            return view
        view = _drawable(results, replace(view, baseline=results.parent(view.folder)))
    return replace(view, baseline="" if view.baseline in (None, view.folder) else view.baseline)


def awaited_baseline(results: ResultIndex, view: SweepView) -> str:
    """Return the parent that becomes the baseline of a `view_of` when its sweep ends, or ""."""
    return results.parent(view.folder) if view.baseline is None else ""


def pair_of(results: ResultIndex, view: SweepView) -> SweepPair | None:
    """Return the two sweeps, or None unless there is a baseline and both can be read."""
    if view.baseline and not any(map(results.problem, view.folders)):
        return results.pair(view.folder, view.baseline)
    return None


def on_page(results: ResultIndex, view: SweepView) -> ShownSweep:
    """Return what a page shows. It ignores the choices that do not fit the folder.

    All requests of one page get the same object, so they share its work. Raises InputError if the
    folder cannot be read.
    """
    view = replace(_drawable(results, view), point="")
    return _views(results, view).fitted(view.query)


def exactly(results: ResultIndex, view: SweepView) -> ShownSweep:
    """Return a view for a download, whose parts raise InputError if a choice does not fit."""
    return ShownSweep(_views(results, view).cache, view)


def page_address(view: SweepView) -> str:
    """Return the path of the page "Results"."""
    return f"/?{view.query}"


def report_address(view: SweepView) -> str:
    """Return the path of the report."""
    query = replace(view, folder="", baseline=view.baseline or None).query
    # The root has the name ".", which browsers remove from the end of an address.
    return f"/report/{'' if view.folder == '.' else quote(view.folder)}{query and '?'}{query}"


def table_address(view: SweepView, ending: str) -> str:
    """Return the path of the comparison table, as "csv" or as "tex"."""
    return f"/table.{ending}?{replace(view, baseline=view.baseline or None).query}"


class _Views:
    """The latest views of one sweep."""

    def __init__(self, sweep: Sweep) -> None:
        self.cache = SweepCache(sweep)
        self.fitted = lru_cache(_VIEWS_MAX)(self._fitted)

    def _fitted(self, query: str) -> ShownSweep:
        return ShownSweep(self.cache, SweepView.parse(query)).fitted()


def _views(results: ResultIndex, view: SweepView) -> _Views:
    return results.cached("views", view.folders, lambda: _Views(results.sweep(*view.folders)))


def _drawable(results: ResultIndex, view: SweepView) -> SweepView:
    """Return the view without a baseline that is gone, or has no matching point."""
    pair = pair_of(results, view)
    return (
        replace(view, baseline="") if view.baseline and not (pair and pair.is_comparable) else view
    )


def _sweep_of_link(results: ResultIndex, running: Sequence[RunningCommand], folder: str) -> str:
    """Return the sweep that a link's `folder` stands for. A running sweep is the latest.

    The folder of a reproduction stands for its running suite, or else for its first one with runs.
    """
    folder = folder or (running[0].folder if running else results.latest())
    if not results.awaits_runs(folder):
        return folder
    suites = [command.sweep for command in running if command.folder == folder]
    suites += [name for name in results.names() if (posixpath.dirname(name) or ".") == folder]
    return next((name for name in suites if not results.problem(name)), folder)
