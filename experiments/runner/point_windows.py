"""Gives all repeats of a point the same windows, even if an earlier release ran the first."""

from functools import cached_property

from msgspec.structs import replace

from experiments.schema.rows import Run
from experiments.schema.validity import OK
from experiments.storage.store import StoredRuns
from experiments.suite import RunSpec
from experiments.suite.run_config import RunConfig, config_of


class PointWindows:
    """Remembers the windows of the runs in a folder, so that further repeats need no pilots."""

    def __init__(self, stored: StoredRuns) -> None:
        self._stored = stored

    def apply(self, run: RunSpec) -> RunSpec:
        """Return a run with the windows of its point, if a repeat has succeeded."""
        if not run.config.planned or (earlier := self._by_point.get(_point(run.config))) is None:
            return run
        return run.with_windows_of(earlier)

    def add(self, row: Run) -> None:
        """Remember the windows of a run that has just ended."""
        if row["planned"]:
            self._by_point.update(_configs_by_point(row))

    @cached_property
    def _by_point(self) -> dict[RunConfig, RunConfig]:
        return _configs_by_point(*self._stored.well_placed_rows().values())


def _configs_by_point(*rows: Run) -> dict[RunConfig, RunConfig]:
    succeeded = (row for row in rows if row["outcome"] == OK)
    configs = (replace(config_of(row), own_files=row["own_digests"]) for row in succeeded)
    return {_point(config): config for config in configs}


def _point(config: RunConfig) -> RunConfig:
    planned = dict.fromkeys(config.planned.split(), 1)
    return replace(config, seed=0, dilation=1.0, run_length="fixed", **planned)
