"""Finds and caches the result folders below a root, and follows running sweeps.

Names that lead out of the root are refused.
"""

import os
import time
from collections.abc import Callable, Hashable, Iterable, Iterator, Sequence
from contextlib import suppress
from functools import cached_property
from hashlib import blake2b
from pathlib import Path, PurePosixPath
from threading import Lock
from typing import Any, NamedTuple, TypeVar, cast

import pandas as pd
from flask import g, has_app_context

from dashboards.app.background import BackgroundCommand
from dashboards.findings import Findings, find
from dashboards.plots.curves import rows_of
from experiments.analysis.result_checks import (
    COLUMNS,
    MIXED_FRAMES,
    PERCENTILE,
    at_percentile,
    check_comparable,
    check_results,
)
from experiments.results import progress_file, statistics, store
from experiments.results.atomic_files import link_out
from experiments.results.progress_file import PROGRESS_FILE, STALE_AFTER_S, Progress
from experiments.results.reproduction_files import SCORECARD
from experiments.results.store import RUNS_FILE, ResultsError
from experiments.suite.revisions import former_leaders
from experiments.suite.run_config import NEW_SETTINGS, RunConfig

DEPTH_MAX = 3
"""Levels below the root that are searched. The suites of a reproduction lie two levels down."""

T = TypeVar("T")

Stamp = tuple[int, int]
"""When a file was written, in ns, and its size in bytes. Both show whether it changed."""


class Folder(NamedTuple):
    """A result folder: its name, relative to the root, and the reason if it cannot be read.

    A folder whose name is not UTF-8 cannot be read. Its name is written with escapes.
    """

    name: str
    problem: str = ""


class _CachedFolder:
    """The runs of a folder, and tables that are computed from them on first use."""

    def __init__(self, name: str, folder: Path, stamp: Stamp) -> None:
        self.stamp = stamp
        runs = store.runs(folder)
        self.runs = runs.assign(point=_point_ids(name, runs), folder=name)
        self._name, self._folder = name, folder
        self.cached: dict[Hashable, Any] = {}

    @cached_property
    def points(self) -> pd.DataFrame:
        points = statistics.aggregate_repeats(self.runs).assign(folder=self._name)
        names = pd.Index(_point_ids(self._name, points), dtype=object)
        # Python's texts are faster to filter than those of Arrow.
        texts: Any = dict.fromkeys(points.select_dtypes("str"), object)
        return points.set_axis(names).astype(texts).copy()

    @cached_property
    def findings(self) -> Findings:
        return find(self.runs, self.points, self._folder)

    @cached_property
    def warnings(self) -> pd.DataFrame:
        return check_results(self.runs).merge(self.runs[["run_id", "point", "folder"]])


class ResultIndex:
    """The result folders below `root`, and the commands that write into them."""

    def __init__(self, root: Path) -> None:
        self.root = root
        self.watcher = SweepWatcher(self)
        self.background = BackgroundCommand(root)
        self._known: dict[str, _CachedFolder] = {}
        self._lock = Lock()  # Requests are served by several threads.

    @property
    def is_empty(self) -> bool:
        """Whether there is no result folder."""
        return not any(RUNS_FILE in files for _, files in self._walk())

    def folders(self) -> list[Folder]:
        """Return all folders that hold results, the latest first, with their problems."""
        names = self._names(RUNS_FILE)
        return [Folder(_printable(name), self._problem(name)) for name in names]

    def readable(self) -> list[str]:
        """Return the names of the `folders` that can be read."""
        return [folder.name for folder in self.folders() if not folder.problem]

    def runs(self, names: Iterable[str]) -> pd.DataFrame:
        """Return the runs of folders, with their `folder` and the id of their `point`.

        Folders that cannot be read are left out. If none is left, the table has no columns.
        """
        return _concat(each.runs for each in self._read_all(names)).reset_index(drop=True)

    def points(self, names: Iterable[str]) -> pd.DataFrame:
        """Return the points of folders as `statistics.aggregate_repeats` does, with their `folder`.

        The index holds the id of each point. It stays the same when runs are added.
        """
        return _concat(each.points for each in self._read_all(names))

    def findings(self, name: str) -> Findings:
        """Return the findings of a folder. Raises ResultsError if it cannot be read."""
        return self._read(name).findings

    def cached(self, key: Hashable, names: Sequence[str], compute: Callable[[], T]) -> T:
        """Return what a function computes from some folders. Keep it by `key` until runs change."""
        first, *others = map(self._read, names)
        key = (key, *(each.stamp for each in others))
        if key not in first.cached:
            first.cached[key] = compute()
        return cast(T, first.cached[key])

    def warnings(self, names: Sequence[str], percentile: str = PERCENTILE) -> pd.DataFrame:
        """Return the warnings about the runs of folders, with their `folder` and `point`.

        `result_checks.check_results` checks each folder by itself, because runs of different
        folders are not repeats of each other. Only the rule about mixed frames compares folders.
        """
        folders = [*self._read_all(names)]  # Read once, as a folder may be deleted meanwhile.
        if not folders:
            return pd.DataFrame(columns=["folder", "point", *COLUMNS])
        found = at_percentile(_concat(each.warnings for each in folders), percentile)
        if len(folders) > 1:
            runs = _concat(each.runs for each in folders).reset_index(drop=True)
            mixed = check_comparable(runs).join(runs["point"])
            found = pd.concat([found[found["rule"] != MIXED_FRAMES], mixed], ignore_index=True)
        return found

    def path(self, name: str) -> Path:
        """Return the path of a result folder. Raises ResultsError if there is none of that name."""
        if not _is_text(name):
            raise ResultsError(f"{_printable(name)}: its name is not UTF-8")
        folder = self.root / name
        if not self._is_below(name) or not os.path.isfile(folder / RUNS_FILE):
            raise ResultsError(f"{name}: no result folder of that name")
        return folder

    def reproductions(self) -> list[str]:
        """Return the names of the folders with a reproduction's scorecard, the latest first."""
        return list(filter(_is_text, self._names(SCORECARD)))

    def reproduction(self, name: str) -> Path:
        """Return the path of a reproduction.

        Raises ResultsError if there is none of that name, or if a link in it leads out of the root.
        """
        if name not in self.reproductions():
            raise ResultsError(f"{name}: no reproduction of that name")
        folder = self.root / name
        if link := link_out(folder, self.root):
            raise ResultsError(f"{link}: cannot be read: leads out of {self.root}")
        return folder

    def sweeps(self) -> list[str]:
        """Return the names of the folders in which a sweep is running, or was killed."""
        return list(filter(_is_text, self._names(PROGRESS_FILE)))

    def progress(self, name: str) -> Progress | None:
        """Return the progress of the sweep in a folder, or None if there is none."""
        return progress_file.load(self.root / name) if self._is_below(name) else None

    def stamps(self, file: str) -> dict[str, Stamp]:
        """Return the stamp of each file of this name, by the name of its folder."""
        stamps = {}
        for folder in (folder for folder, files in self._walk() if file in files):
            with suppress(OSError):  # It was deleted after the search, or is a broken link.
                status = (folder / file).stat()
                name = folder.relative_to(self.root).as_posix()
                stamps[name] = status.st_mtime_ns, status.st_size
        return stamps

    def _is_below(self, name: str) -> bool:
        """Return whether a search of the root could find this name. This does not search."""
        parts = PurePosixPath(name).parts
        paths = [self.root.joinpath(*parts[: depth + 1]) for depth in range(len(parts))]
        return (
            name == PurePosixPath(name).as_posix()
            and len(parts) <= DEPTH_MAX
            and not any(part.startswith((".", "/")) or "\0" in part for part in parts)
            and not any(map(os.path.islink, paths))  # False for a name that no file can have.
            and not any(os.path.isfile(path / RUNS_FILE) for path in [self.root, *paths][:-1])
        )

    def _names(self, file: str) -> list[str]:
        """Return the names of the folders that hold a file, the latest file first."""
        stamps = self.stamps(file)
        return sorted(stamps, key=lambda name: stamps[name][0], reverse=True)

    def _walk(self) -> Iterator[tuple[Path, list[str]]]:
        for name, below, files in os.walk(self.root):
            folder = Path(name)
            if len(folder.relative_to(self.root).parts) == DEPTH_MAX or RUNS_FILE in files:
                below.clear()  # A result folder holds tables, no further results.
            below[:] = (each for each in below if not each.startswith("."))
            yield folder, files

    def _problem(self, name: str) -> str:
        try:
            self._read(name)
        except ResultsError as error:
            return str(error)
        return ""

    def _read_all(self, names: Iterable[str]) -> Iterator[_CachedFolder]:
        for name in dict.fromkeys(names):
            with suppress(ResultsError):
                yield self._read(name)

    def _read(self, name: str) -> _CachedFolder:
        """Read a folder once for each request: it may change or vanish while a page is built."""
        read: dict[str, _CachedFolder] = g.setdefault("folders", {}) if has_app_context() else {}
        if name not in read:
            read[name] = self._read_latest(name)
        return read[name]

    def _read_latest(self, name: str) -> _CachedFolder:
        folder = self.path(name)
        try:
            status = (folder / RUNS_FILE).stat()
        except OSError as error:
            raise ResultsError(f"{folder}: cannot be read: {error.strerror}") from error
        stamp = status.st_mtime_ns, status.st_size
        with self._lock:
            known = self._known.get(name)
            if known is None or known.stamp != stamp:
                known = self._known[name] = _CachedFolder(name, folder, stamp)
        return known


def _is_text(name: str) -> bool:
    """Return whether a name is valid Unicode. Other file names cannot be sent to a page."""
    return _printable(name) == name


def _printable(name: str) -> str:
    return name.encode(errors="backslashreplace").decode()


def _concat(tables: Iterable[pd.DataFrame]) -> pd.DataFrame:
    first, *others = [*tables] or [pd.DataFrame()]
    return pd.concat([first, *others]) if others else first


def _point_ids(folder: str, table: pd.DataFrame) -> list[str]:
    """Return the id of the point of each row in a table of runs or points.

    It does not depend on the path of the root, so that links work on other machines. Links of the
    first release work, too: newer settings count only if they differ from their former value.
    """
    default = {key: getattr(RunConfig(), key) for key in NEW_SETTINGS}
    keys = [key for key in statistics.POINT if key not in NEW_SETTINGS]
    names = []
    for settings, newer in zip(rows_of(table, keys), rows_of(table, NEW_SETTINGS), strict=True):
        values = dict(zip(NEW_SETTINGS, newer, strict=True))
        leaders = former_leaders(values["groups"], settings[keys.index("faults")])
        former = default | {"group_leaders": leaders}
        added = [(key, value) for key, value in values.items() if value != former[key]]
        names.append(repr((folder, settings, *added)))
    return [blake2b(name.encode(), digest_size=8).hexdigest() for name in names]


# --- Running sweeps -----------------------------------------------------------------------------


SEARCH_S = 1.0
"""Time between two searches of all folders. A page that watches a sweep polls more often."""

WATCHED_S = 10.0
"""A sweep is being watched if its progress is read this often. An open page polls more often."""


class WatchedSweep(NamedTuple):
    """A sweep that is running, or was killed."""

    progress: Progress
    seconds_since_update: float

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

    While it sees updates happen, it uses the clock of this machine, because the clock of the
    sweep's machine may differ. For an update that it has missed, it must trust that clock.
    """

    def __init__(self, results: ResultIndex) -> None:
        self._results = results
        self._sightings: dict[str, _Sighting] = {}
        self._found: tuple[float, Sequence[str]] = -SEARCH_S, ()

    def sweeps(self) -> dict[str, WatchedSweep]:
        """Return the sweeps by the names of their folders. A new one may be missing for a while."""
        found = {name: self.sweep(name) for name in sorted(self._names())}
        return {name: sweep for name, sweep in found.items() if sweep is not None}

    def sweep(self, name: str) -> WatchedSweep | None:
        """Return the sweep in a folder, or None if there is none."""
        progress = self._results.progress(name)
        if progress is None:
            return None
        return WatchedSweep(progress, self._age_s(name, progress))

    def _names(self) -> Sequence[str]:
        now_s = time.monotonic()
        searched_s, names = self._found
        if now_s - searched_s >= SEARCH_S:
            names = self._results.sweeps()
            self._found = now_s, names
        return names

    def _age_s(self, name: str, progress: Progress) -> float:
        now_s = time.monotonic()
        last = self._sightings.get(name)
        if last is not None and last.updated_at_s == progress.updated_at_s:
            changed_at_s = last.changed_at_s
        elif last is not None and now_s - last.read_at_s <= WATCHED_S:
            changed_at_s = now_s
        else:
            changed_at_s = now_s - max(0.0, time.time() - progress.updated_at_s)
        self._sightings[name] = _Sighting(progress.updated_at_s, changed_at_s, now_s)
        return now_s - changed_at_s
