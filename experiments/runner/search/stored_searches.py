"""Finds the stored runs of a search, even if today's planner would choose other settings.

The id of a run covers the settings that a search has chosen. So without this, any change of the
planner would make a finished folder search all its peaks again.
"""

import math
from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator

from msgspec.structs import replace

from experiments.runner.search.trials import Trial
from experiments.schema.peak_roles import BELOW, TRIAL
from experiments.schema.rows import Run, cell
from experiments.schema.validity import is_valid_run
from experiments.suite import Suite, run_of
from experiments.suite.run_config import RunConfig, config_of

_DEFAULTS = RunConfig()


class StoredSearches:
    """The valid trials and lower loads of a result folder."""

    def __init__(self, suite: Suite, rows: Iterable[Run]) -> None:
        self._suite = suite
        self._rows: defaultdict[RunConfig, list[Run]] = defaultdict(list)
        for row in rows:
            if row["peak_role"] in (TRIAL, BELOW) and not row["repeat"] and is_valid_run(row):
                self._rows[_without_choices(config_of(row))].append(row)

    def trials(self, first_trial: RunConfig) -> Iterator[Trial]:
        """Yield the trials of the search that would begin with `first_trial`, in stored order."""
        dilations = {first_trial.dilation}  # A trial inherits an earlier trial's dilation.
        for row in self._rows.get(_without_choices(first_trial), ()):
            chosen = {key: cell(row, key) for key in first_trial.tuned.split()}
            for dilation in sorted(dilations):
                config = replace(first_trial, **chosen, dilation=dilation)
                if self._is_run_of(config, row):
                    dilations.add(row["dilation"])
                    yield config, row

    def lower_loads(self, peak: RunConfig) -> dict[int, RunConfig]:
        """Return the lower loads that were derived from these settings, by client count."""
        below = replace(peak, peak_role=BELOW)
        loads: dict[int, RunConfig] = {}
        for row in self._rows.get(_without_choices(below), ()):
            config = replace(
                below,
                clients=row["clients"],
                warmup_s=row["warmup_s"],
                duration_s=row["duration_s"],
            )
            if self._is_run_of(config, row):
                loads.setdefault(config.clients, config)  # Later ones are its corrections.
        return loads

    def _is_run_of(self, config: RunConfig, row: Run) -> bool:
        return run_of(self._suite, config).run_id == row["run_id"]


def prefer_stored(planned: Collection[int], stored: Collection[int]) -> set[int]:
    """Return the planned client counts. Any other stored count replaces the nearest missing one."""
    kept = {clients for clients in planned if clients in stored}
    missing = sorted({*planned} - kept)
    for clients in sorted({*stored} - kept)[: len(missing)]:
        distances = [abs(math.log(other / clients)) for other in missing]
        del missing[distances.index(min(distances))]
        kept.add(clients)
    return {*kept, *missing}


def _without_choices(config: RunConfig) -> RunConfig:
    """Return what all runs of a search with the same `peak_role` have in common."""
    varying = [*config.tuned.split(), "clients", "dilation"]
    return replace(config, **{key: getattr(_DEFAULTS, key) for key in varying})
