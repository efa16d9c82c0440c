"""Further repeats get the windows of their point."""

from pathlib import Path

import pytest
from msgspec.structs import replace

from experiments.runner.suite_plan import pending_runs
from experiments.storage.store import ResultsWriter
from experiments.suite import Suite, run_of
from tests.support.fake_backend import FakeBackend
from tests.support.fixed_runs import run_all

SUITE = Suite(name="s", repeats=3, base={"duration_s": 0.3}, axes={"clients": [10, 20]})


@pytest.mark.system
def test_later_and_resumed_repeats_get_the_windows_of_the_first(tmp_path: Path) -> None:
    point, other_point = SUITE.points()
    first_two = [run_of(SUITE, replace(point, window=7)), run_of(SUITE, point, 1)]
    with ResultsWriter(tmp_path, SUITE) as results, FakeBackend() as backend:
        run_all(SUITE, first_two, backend=backend, results=results)
    assert [config.window for config in backend.ran] == [7, 7]

    with ResultsWriter(tmp_path, SUITE) as results:
        resumed = map(results.history.with_windows, pending_runs(SUITE, results))
        found = [(run.config.clients, run.config.window, run.has_final_windows) for run in resumed]
    assert sorted(found) == [(10, 7, True), *[(20, other_point.window, False)] * 3]
