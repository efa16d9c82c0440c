"""Tells running sweeps from those that were killed, by the age of their progress files.

A running sweep keeps rewriting a progress file in its folder. A killed sweep leaves that file
behind. So a sweep whose file is older than `STALE_AFTER_S` counts as killed.
"""

import time
from collections.abc import Sequence
from typing import NamedTuple, Protocol

from dashboards.app.background import BackgroundCommand
from experiments.storage.progress_file import STALE_AFTER_S, Progress

SEARCH_S = 1.0
"""Time between two searches of all folders. A page that watches a sweep polls more often."""

WATCHED_S = 10.0
"""If two reads are at most this far apart, an update between them counts as happening now.

An open page polls more often than this.
"""


class ProgressFiles(Protocol):
    """Finds and reads the progress files below a root, as `ResultIndex` does."""

    background: BackgroundCommand

    def sweeps(self) -> list[str]:
        """Return the names of the folders with a progress file."""

    def progress(self, name: str) -> Progress | None:
        """Return the progress in a folder, or None if there is none."""


class WatchedSweep(NamedTuple):
    """A sweep that is running, or was killed."""

    progress: Progress
    seconds_since_update: float
    is_stopping: bool = False
    """Whether the user has stopped it from this dashboard."""

    @property
    def was_killed(self) -> bool:
        """Whether its progress has not been updated for a while."""
        return self.seconds_since_update > STALE_AFTER_S


class _Sighting(NamedTuple):
    """What a watcher knows about the progress file of a folder."""

    updated_at_s: float
    """The time of its last update, by the clock of the sweep."""
    changed_at_s: float
    """The same time, by the monotonic clock of this machine."""
    read_at_s: float
    """When it was read last, by the monotonic clock of this machine."""


class SweepWatcher:
    """Finds the sweeps below a root, and measures the time since the last update of each.

    A sweep may run on another machine, whose clock differs. So the watcher dates an update by the
    moment at which it sees the file change. It trusts the time in the file only if it has not read
    that file recently.
    """

    def __init__(self, results: ProgressFiles) -> None:
        self._results = results
        self._sightings: dict[str, _Sighting] = {}
        self._last_search: tuple[float, Sequence[str]] = (-SEARCH_S, ())
        """When the folders were last searched, and their names. Threads replace both at once."""

    def sweeps(self) -> dict[str, WatchedSweep]:
        """Return the sweeps by the names of their folders. A new one may be missing for a while."""
        by_folder = {name: self.sweep(name) for name in sorted(self._names())}
        return {name: sweep for name, sweep in by_folder.items() if sweep is not None}

    def sweep(self, name: str) -> WatchedSweep | None:
        """Return the sweep in a folder, or None if there is none."""
        progress = self._results.progress(name)
        if progress is None:
            return None
        is_stopping = self._results.background.is_stopping(name)
        return WatchedSweep(progress, self._age_s(name, progress), is_stopping)

    def _names(self) -> Sequence[str]:
        """Return the folders with a progress file, from a search at most `SEARCH_S` ago."""
        now_s = time.monotonic()
        searched_s, names = self._last_search
        if now_s - searched_s >= SEARCH_S:
            names = self._results.sweeps()
            self._last_search = now_s, names
        return names

    def _age_s(self, name: str, progress: Progress) -> float:
        """Return the time since a sweep last updated its progress, and record this sighting."""
        now_s = time.monotonic()
        last = self._sightings.get(name)
        if last is not None and last.updated_at_s == progress.updated_at_s:
            changed_at_s = last.changed_at_s  # There was no update.
        elif last is not None and now_s - last.read_at_s <= WATCHED_S:
            changed_at_s = now_s  # The update has happened since a recent read.
        else:  # The update may be old, so trust the clock of the sweep.
            changed_at_s = now_s - max(0.0, time.time() - progress.updated_at_s)
        self._sightings[name] = _Sighting(progress.updated_at_s, changed_at_s, now_s)
        return now_s - changed_at_s
