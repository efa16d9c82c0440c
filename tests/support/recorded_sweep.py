"""Runs a small sweep on any backend, and records what its observers are told."""

from pathlib import Path

from pandas.testing import assert_frame_equal

from experiments.runner.observer import SweepObserver
from experiments.runner.suite_plan import pending_runs
from experiments.runner.sweep import Backend
from experiments.storage import store
from experiments.storage.journal import Row
from experiments.storage.store import ResultsWriter
from experiments.suite import RunSpec, Suite
from tests.support.fixed_runs import run_all


class Recorder(SweepObserver):
    """Records the reports of a sweep to its observers."""

    def __init__(self) -> None:
        self.reports: list[tuple[str, str]] = []

    def started(self, run: RunSpec) -> None:
        self.reports.append(("started", run.run_id))

    def retried(self, run: RunSpec, reason: str) -> None:
        self.reports.append((reason, run.run_id))

    def finished(self, run: RunSpec, row: Row) -> None:
        self.reports.append((row["outcome"], run.run_id))


BASE = {
    "backend": "simulation",
    "network_delay_ms": 1.0,
    "clients": 5,
    "window": 2,
    "dissemination_window": 2,
    "warmup_s": 0.1,
    "duration_s": 0.2,
    "cooldown_s": 0.1,
}
SUITE = Suite(name="s", repeats=2, base=BASE, axes={"protocol": ["jpaxos", "spaxos"]})

VARYING_COLUMNS = ["started_at", "wall_s"]
"""Columns that differ when the same run is repeated."""


def sweep(folder: Path, backend: Backend, suite: Suite = SUITE) -> Recorder:
    """Run the missing runs of a suite; return their reports."""
    recorder = Recorder()
    with ResultsWriter(folder, suite) as kept, backend:
        run_all(
            suite, pending_runs(suite, kept), backend=backend, results=kept, observers=[recorder]
        )
    return recorder


def assert_equal_results(one: Path, other: Path) -> None:
    """Check that two folders hold the same numbers of the same runs."""
    runs = [store.read_runs(folder).set_index("run_id").sort_index() for folder in (one, other)]
    assert_frame_equal(*(each.drop(columns=VARYING_COLUMNS) for each in runs))
    for name in ("timeline", "latency", "service", "counters", "events"):
        tables = [getattr(store, name)(folder, runs[0].index) for folder in (one, other)]
        assert_frame_equal(*tables)
