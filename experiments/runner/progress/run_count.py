"""Decides which runs the progress counts: those that the results will show.

A search keeps one run per *target*: a repeat of its peak, or of one lower load. Its trials and
corrections take time, but add no run.
"""

from collections.abc import Hashable, Iterable

from msgspec.structs import asdict

from experiments.runner.plan import Forecast, Plan
from experiments.schema.peak_roles import BELOW, TRIAL
from experiments.suite import RunSpec

_DIFFERING_IN_TRIALS = ("peak_role", "run_length", "dilation")


class RunCount:
    """The targets of one suite that have been counted."""

    def __init__(self) -> None:
        self._counted: set[Hashable] = set()
        self._targets: dict[str, Hashable] = {}  # By run_id.

    def add(self, run: RunSpec, plan: Plan) -> bool:
        """Record a run whose result the plan has been told. Return whether it counts."""
        if not run.config.peak_role:
            return True
        target = self._target(run)
        if run.config.peak_role == TRIAL:
            # When a simulated search ends, its best trial becomes the first repeat of its peak.
            goes_on = any(self._target(entry.run) == target for entry in plan.forecast())
            if goes_on or run.config.backend != "simulation":
                return False
        is_new = target not in self._counted
        self._counted.add(target)
        return is_new

    def without_corrections(self, forecast: Iterable[Forecast]) -> list[Forecast]:
        """Return a forecast in which a further run at a counted target adds only to the time."""
        return [
            entry._replace(runs=entry.runs - 1, likely_runs=entry.likely_runs + 1)
            if self._counted and self._target(entry.run) in self._counted
            else entry
            for entry in forecast
        ]

    def _target(self, run: RunSpec) -> Hashable:
        if run.run_id not in self._targets:
            chosen = {*run.config.tuned.split(), *_DIFFERING_IN_TRIALS}
            asked = (value for key, value in asdict(run.config).items() if key not in chosen)
            clients = run.config.clients if run.config.peak_role == BELOW else None
            self._targets[run.run_id] = (run.repeat, clients, *asked)
        return self._targets[run.run_id]
