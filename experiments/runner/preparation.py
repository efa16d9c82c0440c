"""Decides which suite runs into which folder. Commands, Python and the dashboard share this."""

import os
from collections import defaultdict
from collections.abc import Iterator, Sequence
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple

import msgspec
from msgspec.structs import replace

from actors.notation.formatting import round_significant
from actors.operating_system import expand_home
from actors.services.kv_filling import filling_requests
from experiments.analysis.reference_rate import reference_order
from experiments.analysis.sweep import Sweep
from experiments.errors import InputError
from experiments.model.capacity import can_saturate
from experiments.runner.planning import margins
from experiments.runner.planning.method import Method
from experiments.runner.planning.sizing import has_real_hosts
from experiments.schema.validity import is_valid
from experiments.storage import store
from experiments.storage.completeness import is_finished
from experiments.storage.notes import update_notes
from experiments.storage.table_files import ResultsError
from experiments.suite import Suite
from experiments.suite.expansion import describe_point
from experiments.suite.overrides import Overrides
from experiments.suite.parsing import load_possible
from experiments.suite.revisions import revision_of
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

    @property
    def parent(self) -> Path | None:
        """The origin's path from the folder that holds both, if this sweep reruns it."""
        if self.origin is None or self.folder.resolve().is_relative_to(self.origin.resolve()):
            return None
        for locate in (os.path.abspath, os.path.realpath):  # Either may be a symbolic link.
            with suppress(ValueError):
                return Path(locate(self.origin)).relative_to(Path(locate(self.folder)).parent)
        return None

    def record_parent(self) -> None:
        """Make the parent, if any, the default baseline. Call this before opening the folder."""
        if parent := self.parent:
            # The results matter more, and whoever opens the folder next reports its problems.
            with suppress(InputError, OSError), store.ResultsWriter(self.folder, self.suite):
                update_notes(self.folder, parent=parent.as_posix())


def prepare_sweep(
    source: str | Suite,
    out: Path | None,
    console: Terminal | None = None,
    overrides: Overrides | None = None,
    origin: Path | None = None,
) -> PreparedSweep:
    """Prepare a sweep without writing anything, and say what will not run as asked.

    `source` is a suite's name or path with `overrides`, or a checked suite with its `origin`. A
    rerun keeps the origin's reference rate, and a continued folder its defaults. Raise InputError.
    """
    overrides = overrides or {}
    suite, reasons = load_possible(source, overrides) if isinstance(source, str) else (source, [])
    if isinstance(source, str) and Path(source).name == store.SUITE_FILE:
        runs_file = expand_home(source).with_name(store.RUNS_FILE)
        origin = runs_file.parent if runs_file.is_file() else None
    folder = out or suite.default_folder
    # An interrupted sweep may yet lower its reference rate, so resuming it must not fix that rate.
    is_resumed = origin and origin.resolve() == folder.resolve() and not is_finished(folder)
    if origin and suite.load and "reference_rate_rps" not in overrides and not is_resumed:
        suite = _with_rate_of(origin, suite)
    sweep = PreparedSweep(_with_defaults_of(folder, suite), folder, origin)
    if console:
        for note in _notes(suite, sweep, reasons):
            console.print(note, style="yellow", soft_wrap=True)
    return sweep


def _with_rate_of(origin: Path, suite: Suite) -> Suite:
    with suppress(ResultsError):  # The folder may have no runs yet.
        measured_rps = reference_order(Sweep(store.read_runs(origin), origin).runs)[:1]
        # A preferred rate that the peaks ruled out is above the measured one.
        rate_rps = min(filter(None, [*measured_rps, suite.reference_rate_rps]), default=0.0)
        return replace(suite, reference_rate_rps=rate_rps)
    return suite


def _with_defaults_of(folder: Path, suite: Suite) -> Suite:
    """Return the suite that continues a folder without repeating its runs."""
    suite = replace(suite, survey=None)  # A new folder may be on other nodes.
    with suppress(ValueError, OSError, TypeError):  # Whoever opens the folder reports it.
        if (folder / store.RUNS_FILE).is_file():
            stored = store.read_suite(folder)
            revision = revision_of(int(stored.get("revision", 0))).continued_by(suite.revision)
            suite = replace(suite, revision=revision)
            # If no run has succeeded, the user may have repaired the cluster since.
            if (suite.fills_cpu or "survey" in stored) and is_valid(store.all_runs(folder)).any():
                return _with_survey_of(msgspec.convert(stored, Suite), suite)
    return suite


def _with_survey_of(stored: Suite, suite: Suite) -> Suite:
    """Return a suite with the sizes, the pinning and the quota that a folder's runs have had."""
    base = suite.base
    if suite.lacks_request_size and "request_bytes" in stored.base:
        base = {**base, "request_bytes": stored.base["request_bytes"]}
    return replace(suite, survey=stored.survey, base=base, fills_cpu=stored.fills_cpu)


def _notes(asked: Suite, sweep: PreparedSweep, left_out: Sequence[str]) -> Iterator[str]:
    suite = sweep.suite
    yield from (f"left out: {reason}" for reason in left_out)
    yield from (f"{key} {problem}" for key, problem in idle_axes(suite))
    if suite.searches_peaks:
        yield from _notes_on_searches(suite)
    current = replace(suite, revision=asked.revision)
    if suite != current and _defaults_of(suite) != _defaults_of(current):
        yield (
            f"{sweep.folder} keeps the defaults of the release that created it; "
            "for the current defaults, choose a new folder with --out"
        )


def _defaults_of(suite: Suite) -> tuple[list[RunConfig], bool, bool]:
    """Return what a suite's revision decides: points, equalized hosts and the reference rate."""
    points = list(suite.points())
    is_light = bool(suite.load) and suite.rules.prices_at_light_load
    return points, any(map(has_real_hosts, points)) and Method.of(suite).is_fair, is_light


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
