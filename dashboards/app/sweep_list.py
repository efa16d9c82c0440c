"""Builds the rows of the sweep list, without reading any run table.

A sweep that has no valid stored `Summary` is listed as *pending*, with its title and date. The
browser then asks for the missing summaries, a few at a time.
"""

import logging
import os
from collections.abc import Iterable
from contextlib import suppress
from datetime import UTC, datetime
from pathlib import Path
from typing import NamedTuple

from msgspec import Struct
from msgspec.structs import replace

from dashboards.app import activity, form_links
from dashboards.app.result_index import ResultIndex, printable
from experiments.analysis import LastSuite, Sweep
from experiments.analysis.outline import Outline
from experiments.errors import InputError
from experiments.extras.advice.answer import stored_advice
from experiments.storage import RUNS_FILE, SUITE_FILE, read_notes
from experiments.storage.store import is_finished
from experiments.text import save_summary, stamp_of, summarize
from experiments.text.likeness import likeness
from experiments.text.summary import Summary, load_summary
from experiments.text.tags import Tone

_log = logging.getLogger(__name__)


class ListedSweep(Struct):
    """A row of the list. `sweep_list.js` shows every field as plain text."""

    name: str
    title: str
    own_title: str
    """The title that the user has saved, or ""."""
    default_title: str
    note: str
    parent: str
    date: str
    """In ISO 8601."""
    protocols: str
    varied: str
    where: str
    answer: str
    runs: int
    status: str
    tone: Tone
    is_pending: bool
    is_running: bool
    add_points: str
    """The path of the form that adds points, or ""."""
    distance: int
    likeness: str
    """Both are the `Likeness` to the sweep that needs a baseline, if the request names one."""


class _Commands(NamedTuple):
    """The folders of the running commands, and of commands that stopped early."""

    running: list[str]
    stopped: list[str]


class SweepList:
    """The sweeps below a root."""

    def __init__(self, results: ResultIndex) -> None:
        self._results = results
        self._summaries: dict[str, Summary] = {}
        self._unreadable: list[Summary] = []

    def names(self) -> list[str]:
        """Return all sweeps, the latest first, including those that have no run yet."""
        running, stopped = self._commands()
        root = self._results.root
        begun = [name for name in (*running, *stopped) if os.path.isfile(root / name / SUITE_FILE)]
        return list(dict.fromkeys([*begun, *self._results.all_names()]))

    def rows(self, names: Iterable[str], like: str = "") -> list[ListedSweep]:
        """Return the rows of some `names`, as baselines for the listed sweep `like`, if any."""
        commands = self._commands()
        outline = self._outline(like, commands) if like else Outline()
        return [self._row(name, commands, outline) for name in names]

    def summarize(self, name: str) -> None:
        """Compute a pending summary. Store it only if this request may change results."""
        folder = self._results.root / name
        if self._summary(name, folder) is not None:
            return
        stamp = stamp_of(folder)
        try:
            # This bypasses the index, which would keep every folder's tables in memory.
            summary = summarize(Sweep.read(self._results.path(name)), stamp)
            summary = replace(summary, is_finished=is_finished(folder))
            if advice := stored_advice(folder):
                summary = replace(summary, answer=advice.sentence)
        except Exception as error:  # One bad folder must not hide the others.
            if not isinstance(error, InputError):
                _log.exception("%s cannot be summarized", printable(name))
            summary = Summary(stamp, answer=printable(str(error)))
            self._unreadable.append(summary)
        else:
            if activity.can_start_suites(self._results):
                save_summary(folder, summary)
        self._summaries[name] = summary

    def _commands(self) -> _Commands:
        running = activity.running_commands(self._results)
        stopped = activity.unfinished_folders(self._results, running)
        return _Commands([command.folder for command in running], stopped)

    def _outline(self, name: str, commands: _Commands) -> Outline:
        """Return a sweep's outline. While it runs, an earlier one will do."""
        is_running = any(activity.is_within(name, each) for each in commands.running)
        if is_running and name in self._summaries:
            return self._summaries[name].outline
        self.summarize(name)
        summary = self._summary(name, self._results.root / name)
        return summary.outline if summary else Outline()

    def _summary(self, name: str, folder: Path) -> Summary | None:
        stamp = stamp_of(folder)
        known = self._summaries.get(name)
        if known and known.stamp == stamp:
            return known
        # No page can open a non-UTF-8 name, even if a summary was stored before a rename.
        return load_summary(folder, stamp) if printable(name) == name else None

    def _row(self, name: str, commands: _Commands, like: Outline) -> ListedSweep:
        folder = self._results.root / name
        found = self._summary(name, folder)
        summary = found or Summary("", title=LastSuite.read(folder).description[0])
        is_running, is_stopped = (
            any(activity.is_within(name, each) for each in folders) for folders in commands
        )
        status, tone = self._status(summary, is_running=is_running, is_stopped=is_stopped)
        notes = read_notes(folder)
        default_title = summary.title or printable(folder.absolute().name)
        distance, about_match = likeness(like, summary.outline)
        can_add = summary.runs and not is_running
        return ListedSweep(
            name=printable(name),
            title=notes.title or default_title,
            own_title=notes.title,
            default_title=default_title,
            note=notes.note,
            parent=notes.parent,
            date=summary.started_at or _written_at(folder),
            protocols=summary.protocols,
            varied=summary.varied,
            where=summary.where,
            answer=summary.answer,
            runs=summary.runs,
            status=status,
            tone=tone,
            # Summarizing a running sweep after every run would disturb its measurements.
            is_pending=not (found or is_running) and os.path.lexists(folder / RUNS_FILE),
            is_running=is_running,
            add_points=form_links.add_points_path(self._results, name) if can_add else "",
            distance=distance,
            likeness=about_match,
        )

    def _status(self, summary: Summary, *, is_running: bool, is_stopped: bool) -> tuple[str, Tone]:
        statuses: list[tuple[object, str, Tone]] = [
            (is_running, "running", "plain"),
            (summary in self._unreadable, "unreadable", "error"),
            (summary.unsafe, f"{summary.unsafe:,} unsafe", "error"),
            (is_stopped or not summary.is_finished, "stopped", "warning"),
            (summary.failed, f"{summary.failed:,} failed", "error"),
            (summary.runs, "finished", "good"),
        ]
        return next(((text, tone) for holds, text, tone in statuses if holds), ("", "plain"))


def _written_at(folder: Path) -> str:
    for name in (RUNS_FILE, SUITE_FILE):
        with suppress(OSError):
            return datetime.fromtimestamp((folder / name).stat().st_mtime, UTC).isoformat()
    return ""
