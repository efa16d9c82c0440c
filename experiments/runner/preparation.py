"""Decides which suite runs into which folder. Commands, Python and the dashboard share this."""

import os
from collections import defaultdict
from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import Any, NamedTuple

from msgspec.structs import replace

from actors.notation.formatting import round_significant
from actors.operating_system import expand_home
from actors.services.kv_filling import filling_requests
from experiments.analysis.last_suite import LastSuite
from experiments.analysis.reference_rate import reference_order
from experiments.analysis.sweep import Sweep
from experiments.errors import InputError
from experiments.model.capacity import can_saturate
from experiments.runner.defaults.suite_defaults import with_defaults
from experiments.runner.other_program import OtherProgram, has_finished
from experiments.runner.planning import margins
from experiments.schema.validity import is_valid
from experiments.storage import store
from experiments.storage.former_defaults import restate
from experiments.storage.notes import update_notes
from experiments.storage.table_files import ResultsError
from experiments.suite import Suite
from experiments.suite.definition import Survey
from experiments.suite.expansion import describe_point
from experiments.suite.overrides import Overrides
from experiments.suite.parsing import load_possible
from experiments.suite.run_config import RunConfig
from experiments.suite.scope import idle_axes
from experiments.terminal import Terminal

_FILLING_FACTOR_MAX = 20
"""The user is told if filling a store takes this many times the requests of a measurement."""


class PreparedSweep(NamedTuple):
    """A suite that is ready to run into its folder."""

    suite: Suite
    folder: Path
    origin: Path | None = None
    """The result folder that the suite came from. It may be `folder` itself."""
    given: tuple[object, ...] = ()
    """The suite as the user gave it, with the paths of files that have been read into it."""

    @property
    def parent(self) -> Path | None:
        """The origin's path from the folder that holds both, if this sweep reruns it."""
        if self.origin is None or self.folder.resolve().is_relative_to(self.origin.resolve()):
            return None
        for locate in (os.path.abspath, os.path.realpath):  # Either may be a symbolic link.
            with suppress(ValueError):
                return Path(locate(self.origin)).relative_to(Path(locate(self.folder)).parent)
        return None

    def other_program(self) -> OtherProgram | None:
        """Return what happens to the folder if other code began it. Raise ResultsError."""
        found = OtherProgram.find(
            self.folder, partial(has_finished, self.folder, self.suite), self.given
        )
        if found:  # A folder with another suite's results is refused, and not moved.
            store.StoredRuns(self.folder, self.suite).load()
        return found

    def claim_folder(self, console: Terminal, other: OtherProgram | None) -> bool:
        """Make the folder ready for new runs, unless the `other` program's result stands.

        The parent, or else a folder that was set aside, becomes the default baseline.
        """
        aside = other.resolve(console) if other else None
        if other and not aside:
            return False
        (self if self.parent or not aside else self._replace(origin=aside)).record_parent()
        return True

    def record_parent(self) -> None:
        """Make the parent, if any, the default baseline of a new folder. Call it before opening."""
        if (parent := self.parent) and not store.sweeps_in(self.folder):
            # The results matter more, and whoever opens the folder next reports its problems.
            with suppress(InputError, OSError), store.ResultsWriter(self.folder, self.suite):
                update_notes(self.folder, parent=parent.as_posix())


def prepare_sweep(
    source: str | Suite,
    out: Path | None,
    console: Terminal | None = None,
    overrides: Overrides | None = None,
    origin: Path | None = None,
    *,
    as_stated: bool = False,
) -> PreparedSweep:
    """Prepare a sweep without writing anything, and say what will not run as asked.

    `source` is a suite's name or path with `overrides`, or a checked suite with its `origin`. A
    rerun keeps the origin's reference rate, request size and quota, and a continued folder its
    survey. The suite gets Paxoscope's defaults, unless it is to run `as_stated`. Raise InputError.
    """
    overrides = overrides or {}
    given: list[object] = [source, overrides]
    if isinstance(source, str):
        suite, reasons = load_to_run(source, overrides, given.append)
    else:
        suite, reasons = source, []
    if isinstance(source, str) and Path(source).name == store.SUITE_FILE:
        runs_file = expand_home(source).with_name(store.RUNS_FILE)
        origin = runs_file.parent if runs_file.is_file() else None
    folder = out or suite.default_folder
    if not as_stated:
        suite = with_defaults(suite)
    if origin and origin.resolve() != folder.resolve():
        suite = _with_hosts_of(origin, suite, is_quota_given="preferred_quota_cores" in overrides)
        if suite.load and "reference_rate_rps" not in overrides:
            suite = _with_rate_of(origin, suite)
    if console:
        for note in _notes(suite, reasons):
            console.print(note, style="yellow", soft_wrap=True)
    suite = replace(suite, survey=survey_to_continue(folder, suite))
    return PreparedSweep(suite, folder, origin, (*given, suite.base, suite.axes, suite.cases))


def load_to_run(
    path_or_name: str, overrides: Overrides, on_document: Callable[[object], None] = lambda _: None
) -> tuple[Suite, list[str]]:
    """Return what `load_possible` does. The suite of a result folder keeps its former defaults."""
    has_new_load = bool(overrides.get("peak") or overrides.get("arrival_rate_rps"))

    def restated(path: Path, text: str, document: dict[str, Any]) -> dict[str, Any]:
        on_document(document)
        return restate(path, text, document, has_new_load=has_new_load)

    return load_possible(path_or_name, overrides, restated)


def _with_rate_of(origin: Path, suite: Suite) -> Suite:
    with suppress(ResultsError):  # The folder may have no runs yet.
        sweep = Sweep.read(origin)
        measured_rps = reference_order(sweep.runs, sweep.context)[:1]
        # A preferred rate that the peaks ruled out is above the measured one.
        rate_rps = min(filter(None, [*measured_rps, suite.reference_rate_rps]), default=0.0)
        return replace(suite, reference_rate_rps=rate_rps)
    return suite


def _with_hosts_of(origin: Path, suite: Suite, *, is_quota_given: bool) -> Suite:
    """Return a suite with the request size and the soft quota that its origin's survey chose."""
    surveyed = replace(suite, survey=LastSuite.read(origin).survey)
    # The origin's machine may not have allowed the quota that the origin itself preferred.
    quota_cores = (0.0 if is_quota_given else surveyed.quota_cores) or suite.preferred_quota_cores
    base = suite.base | surveyed.surveyed_settings
    return replace(suite, base=base, preferred_quota_cores=quota_cores)


def survey_to_continue(folder: Path, suite: Suite) -> Survey | None:
    """Return the survey of a folder that this code continues, if it holds for a suite's hosts."""
    with suppress(ResultsError):  # Whoever opens the folder reports it.
        survey = LastSuite.read(folder).survey
        if survey is None or survey.quota_rule != suite.quota_rule or store.other_code(folder):
            return None
        points = (point for point, _ in suite.described() if point.has_real_hosts)
        holds = all(point.replicas <= survey.hosts for point in points)
        # If no run has succeeded, the user may have repaired the cluster since.
        if holds and is_valid(store.all_runs(folder)).any():
            return survey
    return None


def _notes(suite: Suite, left_out: Sequence[str]) -> Iterator[str]:
    yield from (f"left out: {reason}" for reason in left_out)
    yield from (f"{key} {problem}" for key, problem in idle_axes(suite))
    if suite.searches_peaks:
        yield from _notes_on_searches(suite)


def _notes_on_searches(suite: Suite) -> Iterator[str]:
    """Yield each obstacle once, and name its first point unless all points have it."""
    points, affected = list(suite.points()), defaultdict(list)
    for point in points:
        for obstacle in _obstacles(point):
            affected[obstacle].append(point)
    for obstacle, (first, *others) in affected.items():
        more = f" and {len(others):,} more" if others else ""
        where = (
            suite.name if 1 + len(others) == len(points) else describe_point(suite, first) + more
        )
        yield f"{where}: {obstacle}"


def _obstacles(point: RunConfig) -> Iterator[str]:
    """Yield why a search will find no peak at a point, or will take long."""
    if not point.faults and not can_saturate(point):
        yield (
            "no modelled resource limits the requests, so there is no peak throughput. The "
            "search keeps the client count, and its result is a lower bound. For a peak, set a "
            "profile, such as ethernet-100mbit."
        )
    requests = filling_requests(point)
    if requests > _FILLING_FACTOR_MAX * margins.MEASURED_REQUESTS:
        yield (
            f"each run first needs {round_significant(requests, 2):,.0f} requests to fill "
            "the store, because few of them write. To preload it instead: --set kv_writes=put"
        )
