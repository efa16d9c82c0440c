"""Stored runs of Raft keep the meaning that their options had."""

import shutil
from pathlib import Path

import pandas as pd

from experiments.results import store
from experiments.suite import load_suite
from experiments.suite.expansion import expand, run_id_of
from experiments.suite.revisions import FORMER_PUBLISHED, REVISION
from tests import released

FOLDER = Path(released.__file__).with_name("results-68e0449e")
STORED = str(FOLDER / store.SUITE_FILE)


def ids(*overrides: str) -> set[str]:
    runs = expand(load_suite(STORED, overrides))
    return {each for run in runs for each in (run.run_id, *run.earlier_ids)}


def test_older_runs_count_only_as_runs_with_elections_in_turn() -> None:
    runs = store.all_runs(FOLDER)
    stored = {*runs["run_id"], *map(run_id_of, runs.to_dict("records"))}
    assert stored <= ids()
    assert stored <= ids(f"revision={REVISION}", "protocol_options=elections=helped")
    assert not stored & ids(f"revision={REVISION}")
    assert not stored & ids("protocol_options=elections=published")


def test_older_runs_are_told_apart_from_newer_ones(tmp_path: Path) -> None:
    folder = shutil.copytree(FOLDER, tmp_path / "mixed")
    table = pd.read_parquet(folder / store.RUNS_FILE)[:4]
    table["protocol_options"] = ["", "elections=published"] * 2
    table.assign(revision=[0, 0, REVISION, REVISION]).to_parquet(folder / store.RUNS_FILE)
    options = [*store.all_runs(folder)["protocol_options"]]
    assert options == ["elections=helped", FORMER_PUBLISHED, "", "elections=published"]
