from pathlib import Path

import pandas as pd

from experiments.storage.reproduction_files import runs_of_suite
from experiments.suite import Suite
from tests.support.results.folders import write_results
from tests.support.results.result_set import runs_of

EARLIER = runs_of(clients=(10,), repeats=1).assign(suite="mixed", duration_s=0.8)
LATER = runs_of(clients=(100,), repeats=1).assign(suite="mixed", duration_s=0.3)
AXES = {"protocol": ["jpaxos", "spaxos"], "clients": [10, 100]}


def counted_clients(folder: Path, suite: Suite, *parts: pd.DataFrame) -> set[int]:
    runs = pd.concat(parts, ignore_index=True)
    write_results(folder, runs.assign(run_id=[f"run{row}" for row in runs.index]), suite)
    return set(runs_of_suite(folder)["clients"])


def test_searched_peaks_replace_the_runs_with_fixed_clients(tmp_path: Path) -> None:
    peaks = LATER.assign(tuned="clients duration_s", peak_role="at")
    suite = Suite(name="mixed", peak=True, axes={"protocol": AXES["protocol"]})
    assert counted_clients(tmp_path, suite, EARLIER, peaks) == {100}


def test_runs_of_the_current_length_replace_other_lengths(tmp_path: Path) -> None:
    suite = Suite(name="mixed", base={"duration_s": 0.3}, axes=AXES)
    assert counted_clients(tmp_path, suite, EARLIER, LATER) == {100}


def test_earlier_runs_count_until_there_is_a_later_one(tmp_path: Path) -> None:
    assert counted_clients(tmp_path, Suite(name="mixed", peak=True), EARLIER) == {10}
