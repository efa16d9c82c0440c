"""A record survives a crash at any moment, and is never trusted if it is damaged."""

from contextlib import nullcontext
from pathlib import Path

import pytest

import paxoscope
from experiments.errors import InputError
from experiments.storage import measuring_code, store
from experiments.storage.importer.suites import OLD_DIGEST_PREFIX
from experiments.storage.record import RECORD_FILE, Code, read_record
from experiments.storage.store import ResultsWriter
from experiments.suite import Suite
from tests.support.fake_backend import measured
from tests.support.results.single_run import row_of

SUITE = Suite(name="s")


def save(folder: Path, run_id: str, clients: int) -> None:
    row = row_of(run_id, suite="s", tuned="clients", peak_role="at", clients=clients)
    with ResultsWriter(folder, SUITE) as results:
        results.save_run(row, measured(next(SUITE.points())).tables)


def accepted(folder: Path) -> list[str]:
    return paxoscope.runs(folder)["run_id"].tolist()


def test_a_crash_between_the_record_and_a_row_hides_nothing(tmp_path, monkeypatch) -> None:
    save(tmp_path, "a", 10)
    with monkeypatch.context() as crash:
        crash.setattr(ResultsWriter, "_merge", lambda *_: 1 / 0)
        with pytest.raises(ZeroDivisionError):
            save(tmp_path, "b", 20)
    assert "a" in read_record(tmp_path).replaced
    assert accepted(tmp_path) == ["a"]
    save(tmp_path, "b", 20)
    assert accepted(tmp_path) == ["b"]


@pytest.mark.parametrize(
    "damage",
    [
        lambda text: text.replace('"by":"b"', '"by":"a"'),
        lambda text: text[: len(text) // 2],
        lambda _: '{"digest": "", "record":' + "[" * 200_000 + "]" * 200_000 + "}",
    ],
    ids=["edited", "truncated", "deep"],
)
def test_a_damaged_record_is_rebuilt_from_the_rows(tmp_path: Path, damage) -> None:
    save(tmp_path, "a", 10)
    save(tmp_path, "b", 20)
    (tmp_path / RECORD_FILE).write_text(damage((tmp_path / RECORD_FILE).read_text()))
    assert read_record(tmp_path) is None
    assert accepted(tmp_path) == ["b"]
    assert store.other_code(tmp_path), "nobody knows any more which code began it"


@pytest.mark.parametrize(
    ("path", "matters"),
    [
        ("actors/protocols/spaxos.py", True),
        ("experiments/metrics/health.py", True),
        ("experiments/text/tags.py", False),
        ("actors/protocols/.#spaxos.py", False),
    ],
)
def test_only_the_measuring_code_makes_another_program(tmp_path, monkeypatch, path, matters):
    monkeypatch.setattr(measuring_code, "ROOT", tmp_path)
    before = Code.installed()
    (tmp_path / path).parent.mkdir(parents=True)
    (tmp_path / path).write_text("edit")
    assert (Code.installed() != before) == matters
    with pytest.raises(InputError) if matters else nullcontext():
        measuring_code.require_unedited()


def test_a_folder_is_unfinished_as_soon_as_it_has_another_suite(tmp_path: Path) -> None:
    save(tmp_path, "a", 10)
    assert store.is_finished(tmp_path)
    with ResultsWriter(tmp_path, Suite(name="s", repeats=2)):
        assert not store.is_finished(tmp_path)


def test_a_record_is_outdated_once_release_1_2_has_written_the_suite(tmp_path: Path) -> None:
    save(tmp_path, "a", 10)
    text = f"revision = 8\n{SUITE.to_toml()}{OLD_DIGEST_PREFIX}"
    (tmp_path / store.SUITE_FILE).write_text(store.with_new_digest(text))
    assert store.other_code(tmp_path)


def test_a_users_file_of_the_same_name_is_not_replaced(tmp_path: Path) -> None:
    (tmp_path / RECORD_FILE).write_text("mine")
    with pytest.raises(InputError):
        save(tmp_path, "a", 10)
    assert (tmp_path / RECORD_FILE).read_text() == "mine"
