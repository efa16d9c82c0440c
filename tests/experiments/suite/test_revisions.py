"""Stored runs keep the meaning that their settings had."""

import shutil
from pathlib import Path

import pandas as pd
import pytest
from msgspec.structs import replace

from dashboards.app.result_index import _point_ids
from dashboards.figures.drawing.curves import split_into_curves
from experiments.analysis.last_suite import is_of_last_suite
from experiments.runner.sweep import pending_runs
from experiments.storage import store
from experiments.suite import Suite, load_suite, revisions
from experiments.suite.expansion import expand, run_id_of
from experiments.suite.revisions import FORMER_PUBLISHED, REVISION
from tests import released
from tests.properties import drawn

FOLDER = Path(released.__file__).with_name("results-68e0449e")
STORED = str(FOLDER / store.SUITE_FILE)


def ids(*overrides: str) -> set[str]:
    runs = expand(load_suite(STORED, overrides))
    return {each for run in runs for each in (run.run_id, *run.earlier_ids)}


def test_older_runs_count_only_as_runs_with_elections_in_turn() -> None:
    runs = store.all_runs(FOLDER)
    stored = {*runs["run_id"], *map(run_id_of, runs.to_dict("records"))}
    assert stored <= ids()
    assert stored <= ids("revision=2", "protocol_options=elections=helped")
    assert not stored & ids("revision=2")
    assert not stored & ids("protocol_options=elections=published")


def test_older_runs_are_told_apart_from_newer_ones(tmp_path: Path) -> None:
    folder = shutil.copytree(FOLDER, tmp_path / "mixed")
    table = pd.read_parquet(folder / store.RUNS_FILE)[:4]
    table["protocol_options"] = ["", "elections=published"] * 2
    table.assign(revision=[0, 0, REVISION, REVISION]).to_parquet(folder / store.RUNS_FILE)
    options = [*store.all_runs(folder)["protocol_options"]]
    assert options == ["elections=helped", FORMER_PUBLISHED, "", "elections=published"]


def test_a_former_default_yields_to_presets_and_stated_values(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    first, *later = revisions.REVISIONS
    first = first._replace(defaults={"packet_header_bytes": 7.0})
    monkeypatch.setattr(revisions, "REVISIONS", (first, *later))
    suite = Suite(
        name="older",
        revision=0,
        cases={"open": {}, "preset": {"profile": "tcp-1gbit"}, "set": {"packet_header_bytes": 9}},
    )
    assert [point.packet_header_bytes for point in suite.points()] == [7, 66, 9]


def test_a_revision_of_a_later_release_reads_as_the_current_one() -> None:
    numbers = [revisions.revision_of(number).number for number in range(REVISION + 2)]
    assert numbers == [*range(REVISION + 1), REVISION]


@pytest.mark.long
def test_older_runs_with_groups_and_faults_had_sticky_leaders(tmp_path: Path) -> None:
    base = {"protocol": "raft", "network_delay_ms": 20, "clients": 3, "warmup_s": 0.2}
    axes = {"groups": [1, 3], "faults": ["", "0.1 kill host 0"]}
    suite, _ = drawn.stored(
        tmp_path, base | {"duration_s": 3, "cooldown_s": 0.3}, axes=axes, name="older", revision=1
    )
    path = tmp_path / store.RUNS_FILE
    pd.read_parquet(path).drop(columns="group_leaders").assign(revision=1).to_parquet(path)

    runs = store.read_runs(tmp_path).sort_values(["groups", "faults"])
    assert [*runs["group_leaders"]] == ["balanced", "balanced", "balanced", "sticky"]
    # As release 0.2.0 has computed them.
    assert [*runs["run_id"]] == ["4288fe28e23c", "6cffdb5e0218", "0a30a3c09836", "95faa297ebe6"]
    links = ["751981cad9469efc", "4be04bb3fbe177e2", "49fd99cec3eb56e2", "fb103a61dbaf7ba2"]
    assert _point_ids("older", runs) == links
    assert not {links[-1]} & {*_point_ids("older", runs.assign(group_leaders="balanced"))}
    assert len({curve.rank for curve in split_into_curves(runs)}) == 2, "only the faults differ"
    assert is_of_last_suite(runs, tmp_path).all()
    with store.ResultsWriter(tmp_path, suite) as writer:
        assert pending_runs(suite, writer) == []
        (again,) = pending_runs(replace(suite, revision=2), writer)
    assert (again.config.groups, again.config.group_leaders) == (3, "balanced")
