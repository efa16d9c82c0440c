"""A folder of a release up to 1.2 gets the record that it would have."""

import json
import shutil
from pathlib import Path

import pandas as pd
import pytest

import paxoscope
from experiments.storage import store
from experiments.storage.record import Code
from tests import released

HERE = Path(released.__file__).parent
FOLDERS = sorted(path.parent.name for path in HERE.glob(f"*/{store.RUNS_FILE}"))
CURVE_OF_1_2, GRID_OF_0_5 = "results-cb668d37", "results-72beb8ad"


def copy_of(name: str, tmp_path: Path) -> Path:
    return shutil.copytree(HERE / name, tmp_path / "results")


@pytest.mark.parametrize("name", FOLDERS)
@pytest.mark.sampled(every=4)
def test_a_released_folder_is_finished_and_asks_for_all_its_accepted_runs(name: str) -> None:
    assert store.is_finished(HERE / name)
    assert store.read_runs(HERE / name)["in_last_suite"].all()


def test_it_names_its_release_and_its_reference_rate() -> None:
    record = store.record_of(HERE / CURVE_OF_1_2)
    settled = json.loads((HERE / CURVE_OF_1_2 / "settled.json").read_text())
    assert record.code == Code("1.2.0")
    assert record.reference_rate_rps == settled["reference_rate_rps"] > 0


@pytest.mark.parametrize("mark", [".unfinished", "progress.json"])
def test_a_mark_makes_it_unfinished(mark: str, tmp_path: Path) -> None:
    folder = copy_of(CURVE_OF_1_2, tmp_path)
    (folder / mark).touch()
    assert not store.is_finished(folder)


@pytest.mark.parametrize(
    "settled",
    ['{"asked": {}}', "", '{"x":' + "[" * 200_000 + "]" * 200_000 + "}"],
    ids=["of a first run", "empty", "deep"],
)
def test_a_search_without_its_mark_is_unfinished_unless_it_is_settled(settled, tmp_path) -> None:
    folder = copy_of(CURVE_OF_1_2, tmp_path)
    (folder / "settled.json").write_text(settled)
    assert not paxoscope.load(folder).is_complete


def test_a_search_with_only_trials_is_unfinished_although_its_size_is_settled(tmp_path) -> None:
    path = copy_of(CURVE_OF_1_2, tmp_path) / store.RUNS_FILE
    pd.read_parquet(path).query("protocol == 'jpaxos' or peak_role == 'trial'").to_parquet(path)
    assert not store.is_finished(path.parent)


def test_a_grid_without_its_mark_is_unfinished_if_it_lacks_runs(tmp_path: Path) -> None:
    path = copy_of(GRID_OF_0_5, tmp_path) / store.RUNS_FILE
    pd.read_parquet(path)[:-1].to_parquet(path)
    assert not store.is_finished(path.parent)


@pytest.mark.parametrize("edit", [lambda loads: [0, -5, *loads], lambda loads: loads[:2]])
def test_edited_loads_in_a_settled_file_change_nothing(edit, tmp_path: Path) -> None:
    folder = copy_of(CURVE_OF_1_2, tmp_path)
    settled = json.loads((folder / "settled.json").read_text())
    settled["loads_by_peak"] = {key: edit(each) for key, each in settled["loads_by_peak"].items()}
    (folder / "settled.json").write_text(json.dumps(settled))
    assert store.record_of(folder) == store.record_of(HERE / CURVE_OF_1_2)


def test_a_former_rate_stays_replaced(tmp_path: Path) -> None:
    path = copy_of(CURVE_OF_1_2, tmp_path) / store.RUNS_FILE
    runs = pd.read_parquet(path)
    run_id = runs.loc[runs["arrival_rate_rps"].idxmax(), "run_id"]
    runs.assign(former_rate=(runs["run_id"] == run_id).astype(float)).to_parquet(path)
    assert store.all_runs(path.parent).query("round == 0 and reason != ''").run_id.tolist() == [
        run_id
    ]
    assert run_id not in set(paxoscope.runs(path.parent)["run_id"])
