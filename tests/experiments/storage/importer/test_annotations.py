"""The importer states how older runs behaved, so that no reader has to know their release."""

from pathlib import Path

import pandas as pd

from experiments.analysis.estimates.noise import were_random
from experiments.schema.run_annotations import IMPLIED_OPTIONS, annotations_in
from experiments.storage import store
from experiments.storage.importer.annotations import with_annotations
from tests import released
from tests.support.results.result_set import failed, runs_of

RAFT = Path(released.__file__).with_name("results-68e0449e")


def test_new_runs_get_no_annotations_even_if_they_failed() -> None:
    runs = runs_of(clients=(1,), repeats=2)
    runs = failed(runs, 0, outcome="timeout")
    runs.loc[0, "unanswered"] = float("nan")
    assert [*with_annotations(runs).columns] == [*runs.columns]


def test_only_the_older_runs_of_joined_tables_elect_in_turn() -> None:
    older = store.all_runs(RAFT)[:1].assign(faults="1 kill host 0", arrival_rate_rps=0.0)
    older = older.assign(service="null", crash_model="crash_stop")
    newer = older.drop(columns=IMPLIED_OPTIONS)
    both = pd.concat([older, newer], ignore_index=True)
    assert [*annotations_in(both, IMPLIED_OPTIONS)] == ["elections=helped", ""]
    assert [*were_random(both)] == [False, True]
