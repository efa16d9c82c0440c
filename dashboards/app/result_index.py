"""Finds the result folders below the *root*, the folder that the dashboard serves, and caches them.

Pages read runs, points and reproductions through one `ResultIndex`, by *name*: the path of a folder
relative to the root. Names come from links, so those that lead out of the root are refused. A
`_CachedFolder` keeps the tables of a folder until its runs or its record change.
"""

import os
import posixpath
from collections.abc import Callable, Hashable, Iterable, Iterator, Sequence
from contextlib import suppress
from functools import cached_property, lru_cache
from pathlib import Path, PurePosixPath
from threading import Lock
from typing import TYPE_CHECKING, Any, cast

import pandas as pd
from flask import g, has_app_context, has_request_context

from dashboards.app.background import BackgroundCommand
from dashboards.app.sweep_watcher import SweepWatcher
from experiments.analysis import Sweep, SweepContext, SweepPair, aggregate_repeats
from experiments.analysis.setting_origins import SettingOrigins
from experiments.analysis.sweep_pair import Side
from experiments.analysis.warnings.result_checks import (
    COLUMNS,
    PERCENTILE,
    at_percentile,
    check_comparable,
    check_results,
)
from experiments.analysis.warnings.rules import MIXED_FRAMES
from experiments.jobs.cluster_state import ClusterState
from experiments.jobs.job_file import FolderJobs, read_jobs
from experiments.schema import SuiteOrder
from experiments.storage import (
    RUNS_FILE,
    ResultsError,
    progress_file,
    read_notes,
    read_runs,
)
from experiments.storage.atomic_files import link_out
from experiments.storage.point_ids import point_ids
from experiments.storage.progress_file import JOB_FILE, PROGRESS_FILE, Progress
from experiments.storage.record import RECORD_FILE, Code
from experiments.storage.reproduction_files import SCORECARD
from experiments.storage.store import REPRODUCTION_MARK, is_finished, stored_record, sweeps_in
from experiments.storage.unfinished_marks import is_marked_unfinished
from experiments.suite import FIGURES

if TYPE_CHECKING:  # It imports Ray, which only a dashboard with a cluster needs.
    from dashboards.app.cluster.connection import ClusterConnection

DEPTH_MAX = 3
"""Levels below the root that are searched. A reproduction's result folders lie two levels down."""


_Listing = tuple[str, list[str], list[str]]
"""A folder's name, the names of its searched subfolders, and its files."""

Stamp = tuple[int, int]
"""When a file was written, in ns, and its size in bytes. Both show whether it changed."""


class _CachedFolder:
    """The runs of a folder, and tables that are computed from them on first use."""

    def __init__(self, name: str, folder: Path, stamp: Hashable) -> None:
        self.stamp = stamp
        runs = read_runs(folder)
        self.runs = runs.assign(point=point_ids(name, runs), folder=name)
        self.context = SweepContext.read(folder)
        self._name = name
        self._folder = folder
        self.cached: dict[Hashable, Any] = {}
        """What `ResultIndex.cached` has computed from this folder, by key."""

    @cached_property
    def started_at(self) -> str:
        """The start of the first run, in UTC and ISO 8601, or "" if no run has one."""
        starts: Iterable[object] = self.runs.get("started_at", ())
        return min((each for each in starts if isinstance(each, str) and each), default="")

    @cached_property
    def points(self) -> pd.DataFrame:
        points = aggregate_repeats(self.runs).assign(folder=self._name)
        ids = pd.Index(point_ids(self._name, points), dtype=object)
        # Python's strings are faster to filter than Arrow's.
        as_python_strings: Any = dict.fromkeys(points.select_dtypes("str"), object)
        return points.set_axis(ids).astype(as_python_strings).copy()

    @cached_property
    def sweep(self) -> Sweep:
        points = self.points.assign(point=self.points.index)  # Table rows keep only the columns.
        return Sweep(self.runs, self.context, self._folder, points, self.warnings)

    @cached_property
    def warnings(self) -> pd.DataFrame:
        return check_results(self.runs, self.context).merge(
            self.runs[["run_id", "point", "folder"]]
        )


class ResultIndex:
    """The result folders below `root`, and the commands that write into them.

    Symbolic links to folders are skipped, unless it `follows_links`.
    """

    def __init__(self, root: Path, *, follows_links: bool = False) -> None:
        self.root = root
        self._follows_links = follows_links
        self.watcher = SweepWatcher(self)
        self.background = BackgroundCommand(root)
        self.cluster: ClusterConnection | None = None
        self._cached_folders: dict[str, _CachedFolder] = {}
        self._lock = Lock()  # Requests are served by several threads.

    def connect_cluster(self, address: str) -> None:
        """Start surveying the cluster at an address, and following the jobs of these folders."""
        # See the import above.
        from dashboards.app.cluster.connection import ClusterConnection  # noqa: PLC0415

        self.cluster = ClusterConnection(address, self.root, self.jobs_by_folder)
        self.cluster.start()

    def close(self) -> None:
        """End the background command, and stop following jobs."""
        self.background.close()
        if self.cluster:
            self.cluster.close()

    @property
    def cluster_state(self) -> ClusterState | None:
        """What is known about the cluster, or None if the dashboard has none."""
        return self.cluster.state if self.cluster else None

    def jobs_by_folder(self) -> dict[str, FolderJobs]:
        """Return the jobs of each folder whose sweep runs on a cluster."""
        names = filter(_is_valid_unicode, self.stamps(JOB_FILE))
        return {name: jobs for name in names if (jobs := read_jobs(self.root / name))}

    @property
    def is_empty(self) -> bool:
        """Whether there is no result folder."""
        return not self._has_results(".")

    def all_names(self) -> list[str]:
        """Return the names of all result folders, the latest first, without reading them.

        The suites of a reproduction stay together, and begin with its main comparison.
        """
        reproductions = self.stamps(SCORECARD)
        by_command: dict[str, list[str]] = {}
        for name in self._folders_with(RUNS_FILE):
            parent = posixpath.dirname(name) or "."
            by_command.setdefault(parent if parent in reproductions else name, []).append(name)
        for name in by_command.keys() & reproductions.keys():
            by_command[name].sort(key=_figure_rank)
        return [name for names in by_command.values() for name in names]

    def names(self) -> list[str]:
        """Return the UTF-8 names in `all_names`. A page cannot show the others."""
        return list(filter(_is_valid_unicode, self.all_names()))

    def problem(self, name: str) -> str:
        """Return why a folder cannot be read, or "" if it can."""
        try:
            self._read(name)
        except ResultsError as error:
            return str(error)
        return ""

    def latest(self) -> str:
        """Return the first of the `names` that can be read, or else the first, or else ""."""
        names = self.names()
        return next((name for name in names if not self.problem(name)), names[0] if names else "")

    def parent(self, name: str) -> str:
        """Return the sweep that a readable folder reruns, or "" if none can be read.

        A sweep that started after the rerun has only reused the parent's name.
        """
        relative = read_notes(self.root / name).parent
        parent = posixpath.join(posixpath.dirname(name), relative)
        if not relative or parent == name or self.problem(parent):
            return ""
        return parent if self._read(parent).started_at <= self._read(name).started_at else ""

    def skipped_links(self) -> list[str]:
        """Return the names of the symbolic links that hide results."""
        if self._follows_links:
            return []
        children = (child for _, subfolders, _ in self._tree() for child in subfolders)
        links = (child for child in children if os.path.islink(os.path.join(self.root, child)))
        return sorted(printable(link) for link in links if self._has_results(link))

    def runs(self, names: Iterable[str]) -> pd.DataFrame:
        """Return the runs of folders, with their `folder` and the id of their `point`.

        Folders that cannot be read are left out. If none is left, the table has no columns.
        """
        return _concat(folder.runs for folder in self._read_all(names)).reset_index(drop=True)

    def points(self, names: Iterable[str]) -> pd.DataFrame:
        """Return the points of folders as `points.aggregate_repeats` does, with their `folder`.

        The index holds the id of each point. It stays the same when runs are added.
        """
        return _concat(folder.points for folder in self._read_all(names))

    def context(self, names: Iterable[str]) -> SweepContext:
        """Return the context of the `runs` and `points` of folders. One must be readable."""
        contexts = [folder.context for folder in self._read_all(names)]
        order = SuiteOrder.joined(context.suite.order for context in contexts)
        return SweepContext.shared_by(contexts).with_order(order)

    def origins(self, names: Iterable[str]) -> SettingOrigins:
        """Return who has set the settings in the runs of folders. One must be readable."""
        readable = [name for name in dict.fromkeys(names) if not self.problem(name)]

        def compute() -> SettingOrigins:
            suites = (self._read(name).context.suite.document for name in readable)
            return SettingOrigins.of(self.runs(readable), suites)

        return self.cached("origins", readable, compute)

    def sweep(self, name: str, baseline: str = "") -> Sweep:
        """Return a folder's sweep, joined with a baseline if given. Raises InputError."""
        return self.pair(name, baseline).sweep if baseline else self._read(name).sweep

    def pair(self, name: str, baseline: str) -> SweepPair:
        """Return a folder with its baseline. Raises ResultsError."""
        if name == baseline:
            raise ResultsError(f"{name}: cannot be its own baseline")
        before, after = (Side(each, self.sweep(each)) for each in (baseline, name))
        return self.cached("pair", [name, baseline], lambda: SweepPair(before, after))

    def cached[T](self, key: Hashable, names: Sequence[str], compute: Callable[[], T]) -> T:
        """Return what `compute` returns, cached by `key` until a folder in `names` changes."""
        # The first folder holds the cache, which is dropped when its runs change.
        # The stamps of the other folders are part of the key, so their changes count, too.
        first, *other_folders = map(self._read, names)
        # So do the titles, by which a comparison names its sweeps.
        titles = [read_notes(self.root / name).title for name in names] if other_folders else []
        key = (key, *names, *titles, *(folder.stamp for folder in other_folders))
        if key not in first.cached:
            first.cached[key] = compute()
        return cast(T, first.cached[key])

    def warnings(self, names: Sequence[str], percentile: str = PERCENTILE) -> pd.DataFrame:
        """Return the warnings about the runs of folders, with their `folder` and `point`.

        Each folder is checked by itself, because runs of different folders are not repeats of each
        other. Only the rule `MIXED_FRAMES` compares folders: it warns if their runs have different
        limits on the requests in one message.
        """
        folders = list(self._read_all(names))  # Read once, as a folder may be deleted meanwhile.
        if not folders:
            return pd.DataFrame(columns=["folder", "point", *COLUMNS])
        warnings = at_percentile(_concat(folder.warnings for folder in folders), percentile)
        if len(folders) == 1:
            return warnings
        runs = _concat(folder.runs for folder in folders).reset_index(drop=True)
        across_folders = check_comparable(runs).join(runs["point"])
        within_folders = warnings[warnings["rule"] != MIXED_FRAMES]
        return pd.concat([within_folders, across_folders], ignore_index=True)

    def path(self, name: str) -> Path:
        """Return the path of a result folder. Raises ResultsError if there is none of that name."""
        if not _is_valid_unicode(name):
            raise ResultsError(f"{printable(name)}: its name is not UTF-8")
        folder = self.root / name
        if not self._is_searchable(name) or not os.path.isfile(folder / RUNS_FILE):
            raise ResultsError(f"{name}: no result folder of that name")
        return folder

    def awaits_runs(self, name: str) -> bool:
        """Return whether a folder of this name exists, but has no table of runs."""
        folder = self.root / name
        is_folder = self._is_searchable(name) and os.path.isdir(folder)
        return is_folder and not os.path.lexists(folder / RUNS_FILE)

    def label(self, name: str) -> str:
        """Return what a page calls a folder: its name, unless it is the root."""
        return self.root.absolute().name if name == "." else name

    def reproductions(self) -> list[str]:
        """Return the names of the folders with a reproduction's scorecard, the latest first."""
        return list(filter(_is_valid_unicode, self._folders_with(SCORECARD)))

    def reproduction(self, name: str) -> Path:
        """Return the path of a reproduction.

        Raises ResultsError if there is none of that name, or if a link in it leads out of the root.
        """
        if name not in self.reproductions():
            raise ResultsError(f"{name}: no reproduction of that name")
        folder = self.root / name
        if not self._follows_links and (link := link_out(folder, self.root)):
            manual_fix = "to allow that, start the dashboard with --follow-links"
            raise ResultsError(f"{link}: cannot be read: leads out of {self.root}; {manual_fix}")
        return folder

    def sweeps(self) -> list[str]:
        """Return the names of the folders whose sweep is running or was killed."""
        return list(filter(_is_valid_unicode, self._folders_with(PROGRESS_FILE)))

    def unfinished_commands(self) -> list[str]:
        """Return the sweeps and reproductions with an unfinished record or mark."""
        reproductions = self.stamps(REPRODUCTION_MARK)
        folders = [
            name for name, _, files in self._tree() if is_marked_unfinished(self.root, name, files)
        ]
        for name, stamp in self.stamps(RECORD_FILE).items():
            if _has_unfinished_record(self.root / name, stamp):
                parent = posixpath.dirname(name) or "."
                folders.append(parent if parent in reproductions else name)
        return folders

    def is_finished(self, name: str) -> bool:
        """Return False if a readable folder lacks runs, even if it has neither record nor mark."""
        if self.problem(name):
            return True
        return self.cached("is finished", [name], lambda: is_finished(self.root / name))

    def is_of_installed_code(self, name: str) -> bool:
        """Return whether the installed code may add runs to a sweep's or reproduction's folder."""
        records = map(stored_record, sweeps_in(self.root / name))
        return all(record and record.code == _installed_code() for record in records)

    def progress(self, name: str) -> Progress | None:
        """Return the progress of the sweep in a folder, or None if there is none."""
        return progress_file.load(self.root / name) if self._is_searchable(name) else None

    def stamps(self, file: str) -> dict[str, Stamp]:
        """Return the stamp of each file of this name, by the name of its folder."""
        stamps = {}
        for name, _, files in self._tree():
            if file not in files:
                continue
            with suppress(OSError):  # It was deleted after the search, or is a broken link.
                status = os.stat(os.path.join(self.root, name, file))
                stamps[name] = status.st_mtime_ns, status.st_size
        return stamps

    def _is_searchable(self, name: str) -> bool:
        """Return whether `_walk` could reach a folder of this name, without walking the root."""
        parts = PurePosixPath(name).parts
        is_normalized = name == PurePosixPath(name).as_posix()
        if not is_normalized or len(parts) > DEPTH_MAX:
            return False
        if any(part.startswith((".", "/")) or "\0" in part for part in parts):
            return False
        path = self.root
        for part in parts:
            # Unlike Path's methods, `os.path` functions return False for an invalid name.
            if os.path.isfile(path / RUNS_FILE):  # A search does not enter a result folder.
                return False
            path = path / part
            if os.path.islink(path) and not self._follows_links:
                return False
        return True

    def _folders_with(self, file: str) -> list[str]:
        """Return the names of the folders that hold `file`, the latest file first."""
        stamps = self.stamps(file)
        written_at_ns = {name: at_ns for name, (at_ns, _size) in stamps.items()}
        return sorted(written_at_ns, key=lambda name: written_at_ns[name], reverse=True)

    def _has_results(self, top: str) -> bool:
        return any(RUNS_FILE in files for _, _, files in self._walk(top))

    def _tree(self) -> list[_Listing]:
        """Return the `_walk` of the root, cached per HTTP request."""
        if not has_request_context():
            return list(self._walk("."))
        if "tree" not in g:
            g.tree = list(self._walk("."))
        return cast(list[_Listing], g.tree)

    def _walk(self, name: str) -> Iterator[_Listing]:
        """Yield the folder of this name, and each folder below it that may hold results."""
        path = os.path.join(self.root, name)  # `Path` is too slow for thousands of folders.
        _, children, files = next(os.walk(path), (path, [], []))
        # A result folder holds tables, no further results. `DEPTH_MAX` ends a cycle of links.
        if RUNS_FILE in files or name.count("/") + 1 == DEPTH_MAX:
            children = []
        visible = [f"{name}/{each}".removeprefix("./") for each in children if each[0] != "."]
        yield name, visible, files
        for child in visible:
            if self._follows_links or not os.path.islink(os.path.join(self.root, child)):
                yield from self._walk(child)

    def _read_all(self, names: Iterable[str]) -> Iterator[_CachedFolder]:
        """Yield each readable folder once."""
        for name in dict.fromkeys(names):
            with suppress(ResultsError):
                yield self._read(name)

    def _read(self, name: str) -> _CachedFolder:
        """Return a folder, the same throughout an HTTP request even if it changes or vanishes."""
        if not has_app_context():  # There is no request.
            return self._read_latest(name)
        # Flask's `g` holds values for the duration of one request.
        read_in_request: dict[str, _CachedFolder] = g.setdefault("folders", {})
        if name not in read_in_request:
            read_in_request[name] = self._read_latest(name)
        return read_in_request[name]

    def _read_latest(self, name: str) -> _CachedFolder:
        """Return a folder from the cache, or read it anew if its runs or record have changed."""
        folder = self.path(name)
        try:
            status = (folder / RUNS_FILE).stat()
        except OSError as error:
            raise ResultsError(f"{folder}: cannot be read: {error.strerror}") from error
        # A command may change which runs count without adding one.
        stamp = status.st_mtime_ns, status.st_size, _written_at_ns(folder / RECORD_FILE)
        with self._lock:
            cached = self._cached_folders.get(name)
            if cached is None or cached.stamp != stamp:
                cached = _CachedFolder(name, folder, stamp)
                self._cached_folders[name] = cached
        return cached


def _installed_code() -> Code:
    """Return `Code.installed`, cached per HTTP request."""
    if not has_request_context():
        return Code.installed()
    if "code" not in g:
        g.code = Code.installed()
    return cast(Code, g.code)


@lru_cache(maxsize=16_384)  # Pages ask every second.
def _has_unfinished_record(folder: Path, _stamp: Stamp) -> bool:
    record = stored_record(folder)
    return bool(record and record.unfinished)


def _written_at_ns(path: Path) -> int:
    """Return when a file was written, or 0 if it is missing."""
    with suppress(OSError):
        return path.stat().st_mtime_ns
    return 0


def _figure_rank(name: str) -> int:
    """Return the position of the first figure of a reproduction that is drawn from a folder."""
    suite = PurePosixPath(name).name
    ranks = (rank for rank, figure in enumerate(FIGURES.values()) if suite in figure.suites)
    return next(ranks, len(FIGURES))


def _is_valid_unicode(name: str) -> bool:
    """Return whether a name is valid Unicode. Other file names cannot be sent to a page."""
    return printable(name) == name


def printable(name: str) -> str:
    """Return a file name with escapes for the bytes that are not UTF-8."""
    return name.encode(errors="backslashreplace").decode()


def _concat(tables: Iterable[pd.DataFrame]) -> pd.DataFrame:
    """Concatenate tables. Unlike `pd.concat`, this accepts none, and does not copy a single one."""
    parts = list(tables)
    if not parts:
        return pd.DataFrame()
    if len(parts) == 1:
        return parts[0]
    return pd.concat(parts)
