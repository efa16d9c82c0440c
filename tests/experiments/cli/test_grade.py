"""`paxoscope exercises` writes files, and `grade` judges them, whatever some of them do."""

import csv
import json
import math
import re
import subprocess
import sys
import time
from collections.abc import Mapping
from pathlib import Path

import pytest
from typer.testing import CliRunner

from experiments.cli.app import app
from experiments.extras.teaching.exercises.catalogue import find_exercise
from experiments.extras.teaching.exercises.judge import judge_for
from tests.experiments.extras.teaching.exercises.solutions import solution
from tests.support.zip_files import zipped

TICK = '"""Do something every 50 milliseconds."""'


@pytest.mark.system
def test_a_loop_that_sends_messages_forever_is_explained(tmp_path: Path) -> None:
    """The loop fills the memory gradually, so none is left for an explanation."""
    exercise = find_exercise("", "lost_message")
    assert exercise is not None
    loop = "while self.batches: self.out.broadcast(self.others, Copy(0, b''))"
    text = exercise.source.replace(TICK, f"{TICK}\n        {loop}")
    (tmp_path / "lost_message.py").write_text(text)
    options = ["--memory", "50", "--seconds", "120"]
    shown = CliRunner().invoke(app, ["grade", str(tmp_path / "lost_message.py"), *options])
    line = text[: text.index(loop)].count("\n") + 1
    assert all(fact in " ".join(shown.output.split()) for fact in (f"Line {line}: ", "50 MB"))


@pytest.mark.long
@pytest.mark.parametrize("is_stubborn", [False, pytest.param(True, marks=pytest.mark.long)])
def test_files_that_never_end_or_take_too_much_fail_alone(
    tmp_path: Path, is_stubborn: bool
) -> None:
    exercise = find_exercise("", "lost_message")
    assert exercise is not None
    right = solution(exercise)
    began_s = time.process_time()
    assert judge_for(exercise, right).passed
    # The right file must be far from the limit on a machine of any speed.
    seconds = 2 + math.ceil(3 * (time.process_time() - began_s))
    stubborn = """while True:
            try:
                while True:
                    pass
            except BaseException:
                pass"""
    files = {
        "right": right,
        "endless": right.replace(TICK, f"{TICK}\n        while True: pass"),
        "greedy": right.replace(TICK, f"{TICK}\n        [0] * 10**10"),
        "unreadable": "\udcff",
    }
    if is_stubborn:
        files["stubborn"] = right.replace(TICK, f"{TICK}\n        {stubborn}")
    for name, text in files.items():
        (tmp_path / f"{name}.py").write_text(text, encoding="utf-8", errors="surrogateescape")
    paths = [str(tmp_path / f"{name}.py") for name in files]
    table = tmp_path / "grades" / "table.json"
    shown = CliRunner().invoke(app, ["grade", *paths, f"--seconds={seconds}", f"--json={table}"])
    assert f"1 of {len(files)} passed" in shown.output
    rows = {Path(row["file"]).stem: row for row in json.loads(table.read_text())}
    assert [*rows] == [*files]
    assert rows["right"]["passed"]
    line = right.partition(TICK)[0].count("\n") + 2
    assert re.match(rf"Line {line}: .* {seconds} s", rows["endless"]["reason"])
    assert re.match(rf"Line {line}: .* memory", rows["greedy"]["reason"])
    assert not is_stubborn or re.search(f"crashed.* {seconds} s", rows["stubborn"]["reason"])
    assert "UTF-8" in rows["unreadable"]["reason"]


def test_verdicts_do_not_depend_on_the_order_of_sets(tmp_path: Path) -> None:
    """By default, Python hashes strings differently in each process."""
    (tmp_path / "lost_message.py").write_text("raise ValueError(hash('leader'))")
    shown = CliRunner().invoke(app, ["grade", str(tmp_path / "lost_message.py")])
    code = [sys.executable, "-c", "print(hash('leader'))"]
    usual = subprocess.run(code, env={"PYTHONHASHSEED": "0"}, capture_output=True, check=True)
    assert usual.stdout.decode().strip() in shown.output


@pytest.mark.system
def test_a_file_that_prints_is_judged_and_one_that_floods_its_output_fails(tmp_path: Path) -> None:
    flood = "from dataclasses import sys\nwhile True: sys.modules['os'].write(1, bytes(1000))"
    (tmp_path / "lost_message.py").write_text("print('x' * 10**6)\nraise ValueError('at the end')")
    (tmp_path / "busy_leader.py").write_text(flood)
    paths = [str(tmp_path / name) for name in ("lost_message.py", "busy_leader.py")]
    CliRunner().invoke(app, ["grade", *paths, f"--json={tmp_path / 'all.json'}"])
    printing, flooding = json.loads((tmp_path / "all.json").read_text())
    assert "at the end" in printing["reason"]
    assert "crashed" in flooding["reason"]


def test_a_missing_file_is_refused_before_any_is_judged(tmp_path: Path) -> None:
    shown = CliRunner().invoke(app, ["grade", str(tmp_path / "nobody.py")])
    assert "nobody.py: no such file" in shown.output
    assert shown.exit_code == 2


def test_a_narrow_terminal_shows_the_whole_reason(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("COLUMNS", "60")
    (tmp_path / "lost_message.py").write_text(f"raise ValueError('{'long' * 10}')")
    shown = CliRunner().invoke(app, ["grade", str(tmp_path / "lost_message.py")])
    assert "long" * 10 in "".join(shown.output.split())


def test_exercises_never_replace_the_work_of_a_student(tmp_path: Path) -> None:
    (tmp_path / "lost_message.py").write_text("mine")
    shown = CliRunner().invoke(app, ["exercises", str(tmp_path)])
    assert "A lost message (exists, not changed)" in " ".join(shown.output.split())
    assert (tmp_path / "lost_message.py").read_text() == "mine"
    assert len([*tmp_path.iterdir()]) == 8


def test_a_student_gets_a_hint_and_a_link_to_the_failure(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    CliRunner().invoke(app, ["exercises", "."])
    shown = CliRunner().invoke(app, ["grade", "busy_leader.py", "--hint", "2", "--no-sandbox"])
    assert shown.exit_code == 1
    exercise = find_exercise("", "busy_leader")
    assert exercise is not None
    assert f"hint 2: {exercise.hints[1]}" in " ".join(shown.output.split())
    assert "8050/playground?protocol=busy_leader&replicas=5&faults=none&seed=0" in shown.output


@pytest.mark.system
def test_a_course_zip_file_becomes_a_grade_sheet(tmp_path: Path) -> None:
    exercise = find_exercise("", "forgetful_backup")
    assert exercise is not None
    right = solution(exercise).replace('"forgetful_backup"', '"mine"').replace("\n", "\r\n")
    files = {
        "Zoë_1_assignsubmission_file_/homework.py": right.encode("utf-8-sig"),
        "=Bo_2_assignsubmission_file_/homework.pdf": b"%PDF",
    }
    (tmp_path / "all.zip").write_bytes(zipped(files))
    options = ["--exercise", "1", "--csv", str(tmp_path / "grades.csv")]
    options.append("--no-sandbox")  # This machine may have none.
    shown = CliRunner().invoke(app, ["grade", str(tmp_path / "all.zip"), *options])
    assert shown.exit_code == 1
    rows = csv.DictReader((tmp_path / "grades.csv").read_text("utf-8-sig").splitlines())
    assert [[row[key] for key in ("student", "id", "exercise", "points")] for row in rows] == [
        ["'=Bo", "2", exercise.name, "0"],
        ["Zoë", "1", exercise.name, "1"],
    ]


def _shown_for(folder: Path, files: Mapping[str, bytes], *options: str) -> str:
    (folder / "all.zip").write_bytes(zipped(files))
    arguments = ["grade", str(folder / "all.zip"), "--no-sandbox", *options]
    return CliRunner().invoke(app, arguments, env={"COLUMNS": "200"}).output


def test_every_file_without_a_row_is_named(tmp_path: Path) -> None:
    others = ["bo.pdf", "kim/[red]notes.pdf", "kim/late_message.py", "kim/.x.py", "lee/x.pdf"]
    names = ["kim/small_quorum.py", *others, "lee/venv/a.py", "lee/venv/b.py"]
    shown = _shown_for(tmp_path, dict.fromkeys(names, b""), "--exercise", "small_quorum")
    assert {shown.count(name) for name in [*others, "lee/venv"]} == {1}


def test_rows_of_one_name_differ_by_their_ids_or_their_files(tmp_path: Path) -> None:
    names = ["Bo_4711_assignsubmission_file/x.pdf", "Bo_4712_assignsubmission_file/x.pdf"]
    names += [f"Cem_4713_assignsubmission_file/{name}.zip" for name in ("first", "second")]
    shown = _shown_for(tmp_path, dict.fromkeys(names, b""))
    assert all(fact in shown for fact in ("4711", "4712", "first.zip", "second.zip"))


def test_an_unknown_exercise_is_refused_with_the_known_ones(tmp_path: Path) -> None:
    shown = CliRunner().invoke(app, ["grade", str(tmp_path), "--exercise", "smal_quorum"])
    assert shown.exit_code == 2
    assert re.fullmatch(r"paxoscope: --exercise smal_quorum: .* small_quorum\?\n", shown.stderr)
