"""Stored runs keep the meaning that their settings had."""

import shutil
from pathlib import Path

import pandas as pd

import paxoscope
from dashboards.figures.drawing.curves import split_into_curves
from experiments.schema.tables import REVISION
from experiments.storage import store
from experiments.storage.importer.revisions import revision_of
from experiments.storage.point_ids import point_ids
from tests import released
from tests.support.results.folders import write_results
from tests.support.sweeps import sweep_of

RAFT = Path(released.__file__).with_name("results-68e0449e")


def test_older_raft_runs_are_told_apart_from_newer_ones(tmp_path: Path) -> None:
    folder = shutil.copytree(RAFT, tmp_path / "mixed")
    table = pd.read_parquet(folder / store.RUNS_FILE)[:4]
    table["protocol_options"] = ["", "elections=published"] * 2
    table.assign(revision=[0, 0, REVISION, REVISION]).to_parquet(folder / store.RUNS_FILE)
    assert [*store.all_runs(folder)["protocol_options"]] == [
        *("elections=helped", "elections=refusing_in_turn"),
        *("", "elections=published"),
    ]


def test_a_single_run_with_elections_in_turn_is_as_precise_as_asked() -> None:
    assert "valid run" not in str(paxoscope.load(RAFT))


def test_a_revision_of_a_later_release_reads_as_the_last_one() -> None:
    assert revision_of(REVISION + 1).number == REVISION


def test_older_runs_with_groups_and_faults_had_sticky_leaders(tmp_path: Path) -> None:
    stored = sweep_of(protocol=["jpaxos"], groups=[1, 3], faults=["", "0.1 kill host 0"])
    write_results(tmp_path, stored.drop(columns="group_leaders").assign(revision=1))
    runs = store.read_runs(tmp_path)
    assert [*runs["group_leaders"]] == ["balanced", "balanced", "balanced", "sticky"]
    as_balanced = point_ids("older", runs.assign(group_leaders="balanced"))
    assert point_ids("older", runs)[-1] not in as_balanced
    assert len({curve.rank for curve in split_into_curves(runs)}) == 2, "only the faults differ"
