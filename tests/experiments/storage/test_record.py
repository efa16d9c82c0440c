"""A record survives a crash at any moment, and is never trusted if it is damaged."""

import json
import shutil
from contextlib import nullcontext
from pathlib import Path

import pytest

import paxoscope
from experiments import __version__
from experiments.errors import InputError
from experiments.storage import measuring_code, store
from experiments.storage.importer.suites import OLD_DIGEST_PREFIX
from experiments.storage.record import RECORD_FILE, SPARE_FILE, Code
from experiments.storage.store import ResultsWriter
from experiments.suite import Suite
from tests.support.fake_backend import measured
from tests.support.results.single_run import row_of

HERE = Path(__file__).parents[2] / "released"
SUITE = Suite(name="s")


def save(folder: Path, run_id: str, clients: int) -> None:
    row = row_of(run_id, suite="s", question_id="q", round=clients)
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
    assert accepted(tmp_path) == ["a"]
    save(tmp_path, "b", 20)
    assert accepted(tmp_path) == ["b"]


def as_integers(text: str) -> float:
    return int(float(text)) if float(text).is_integer() else float(text)


FORMATTINGS = {
    "indented": lambda text: json.dumps(json.loads(text), indent=4).encode(),
    "Windows": lambda text: (
        json.dumps(json.loads(text), indent=1).replace("\n", "\r\n").encode("utf-16")
    ),
    "jq -S": lambda text: json.dumps(
        json.loads(text, parse_float=as_integers), sort_keys=True
    ).encode(),
}


@pytest.mark.parametrize("formatting", FORMATTINGS)
def test_the_formatting_of_a_record_does_not_matter(tmp_path: Path, formatting, caplog) -> None:
    save(tmp_path, "a", 10)
    path, record = tmp_path / RECORD_FILE, store.record_of(tmp_path)
    path.write_bytes(FORMATTINGS[formatting](path.read_text()))
    (tmp_path / SPARE_FILE).unlink()
    assert store.stored_record(tmp_path) == record
    assert not caplog.messages


@pytest.mark.parametrize("has_spare", [True, False])
@pytest.mark.parametrize(
    "damage",
    [
        lambda text: text.replace('"asked":["a"', '"asked":["c"'),
        lambda text: text[: len(text) // 2],
        lambda _: '{"digest": "", "record":' + "[" * 200_000 + "]" * 200_000 + "}",
        lambda _: "[]",
    ],
    ids=["edited", "truncated", "deep", "no object"],
)
@pytest.mark.sampled(every=3)
def test_a_damaged_record_gets_one_line_and_changes_no_run(tmp_path, damage, has_spare, caplog):
    with ResultsWriter(tmp_path, SUITE) as results:
        for number, run_id in enumerate("ab", 1):
            row = row_of(run_id, question_id="q", round=number, paxoscope_version=__version__)
            results.save_run(row, measured(next(SUITE.points())).tables)
    (tmp_path / RECORD_FILE).write_text(damage((tmp_path / RECORD_FILE).read_text()))
    if not has_spare:
        (tmp_path / SPARE_FILE).unlink()
    assert accepted(tmp_path) == accepted(tmp_path) == ["b"]
    (message,) = caplog.messages
    assert RECORD_FILE in message
    assert bool(store.other_code(tmp_path)) != has_spare, "only a record knows which code began it"


@pytest.mark.parametrize("name", ["results-40e7501c", "results-40e7501c-quota"])
@pytest.mark.parametrize("edit", ["indented", "Windows", "truncated"])
@pytest.mark.sampled(every=2)
def test_the_runs_that_release_2_replaced_stay_replaced(name, edit, tmp_path, caplog) -> None:
    path = shutil.copytree(HERE / name, tmp_path / "r") / RECORD_FILE
    replaced = json.loads(path.read_text())["record"]["replaced"]
    path.write_bytes(FORMATTINGS.get(edit, lambda text: text[:99].encode())(path.read_text()))
    stored_ids = store.all_runs(path.parent)["run_id"]
    assert accepted(path.parent) == [run_id for run_id in stored_ids if run_id not in replaced]
    assert len(caplog.messages) == (edit == "truncated")


@pytest.mark.parametrize(
    ("path", "matters"),
    [
        ("actors/protocols/spaxos.py", True),
        ("experiments/metrics/health.py", True),
        ("experiments/runner/planning/sizing.py", True),
        ("experiments/text/tags.py", False),
        ("actors/checker/scenarios.py", False),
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


def test_line_ends_make_no_other_program(tmp_path, monkeypatch) -> None:
    monkeypatch.setattr(measuring_code, "ROOT", tmp_path)
    (tmp_path / "actors").mkdir()
    codes = set()
    for text in (b"a = 1\nb = 2\n", b"a = 1\r\nb = 2\r\n"):
        (tmp_path / "actors" / "node.py").write_bytes(text)
        codes.add(Code.installed())
    assert len(codes) == 1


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
