"""Submissions are found in folders and zip files, and bad uploads fail alone."""

import zipfile
from collections.abc import Mapping
from pathlib import Path

import pytest

from experiments.errors import InputError
from experiments.extras.teaching.exercises import submitted_files
from experiments.extras.teaching.exercises.catalogue import find_exercise
from experiments.extras.teaching.exercises.submitted_files import (
    FILE_BYTES_MAX,
    SubmittedFile,
    collect,
)
from tests.support.zip_files import zipped

QUORUM = b'PROTOCOL = Protocol("small_quorum")'
LATE = b'PROTOCOL = Protocol("late_message")'


def from_zip(folder: Path, content: bytes, exercise: str = "") -> list[SubmittedFile]:
    (folder / "all.zip").write_bytes(content)
    return collect([folder / "all.zip"], find_exercise("", exercise))[0]


def who(found: list[SubmittedFile]) -> list[tuple[str, str, bytes]]:
    return [(each.student, each.student_id, each.content) for each in found]


MOODLE = {
    "Anna Bērziņa_101_assignsubmission_file_/": b"",
    "Anna Bērziņa_101_assignsubmission_file_/small_quorum.py": QUORUM,
    "Anna Bērziņa_101_assignsubmission_file_/notes.pdf": b"%PDF",
    "Anna Bērziņa_102_assignsubmission_file/code/week 3/mine.py": LATE,
    "Bo Li_103_assignsubmission_file_upload.zip": zipped(
        {"ex/small_quorum.py": QUORUM, "__MACOSX/ex/._small_quorum.py": b"\0\5", "ex/._a.py": b""}
    ),
    "Cem Öz_104_assignsubmission_onlinetext_/onlinetext.html": b"<p>Sorry.</p>",
    "Dee Ro_105_assignsubmission_file/": b"",
    "__MACOSX/._small_quorum.py": b"\0\5",
}


@pytest.mark.parametrize("is_unpacked", [False, True])
def test_each_student_of_moodle_has_a_row(tmp_path: Path, is_unpacked: bool) -> None:
    found = from_zip(tmp_path, zipped(MOODLE))
    if is_unpacked:
        with zipfile.ZipFile(tmp_path / "all.zip") as archive:
            archive.extractall(tmp_path / "all")
        found, _ = collect([tmp_path / "all"])
    assert who(found) == [
        ("Anna Bērziņa", "101", QUORUM),
        ("Anna Bērziņa", "102", LATE),
        ("Bo Li", "103", QUORUM),
        ("Cem Öz", "104", b""),
        ("Dee Ro", "105", b""),
    ]
    assert [bool(each.problem) for each in found] == [False, False, False, True, True]


def test_students_of_canvas_are_named_also_if_they_are_late(tmp_path: Path) -> None:
    files = {
        "libo_31_2077_small_quorum-1.py": b"",
        "ozcem_LATE_32_2078_hw.zip": zipped({"a.py": LATE}),
    }
    found = from_zip(tmp_path, zipped(files))
    assert who(found) == [("libo", "31", b""), ("ozcem", "32", LATE)]
    assert [each.exercise for each in found] == [
        find_exercise("", name) for name in ("small_quorum", "late_message")
    ]


def test_other_students_are_named_after_their_folders(tmp_path: Path) -> None:
    files = {
        "week/anna/a/x.py": QUORUM,
        "week\\bo\\x.py": LATE,
        "week/cem.zip": zipped({"x.py": b""}),
    }
    assert {each.student for each in from_zip(tmp_path, zipped(files))} == {"anna", "bo", "cem"}


@pytest.mark.parametrize(
    ("names", "students"),
    [
        ("subs/anna/x.py subs/bo/x.pdf subs/cem/ feedback/", ["anna", "bo", "cem"]),
        ("a/b/c/anna/x.py a/b/c/bo/x.py feedback/", ["anna", "bo"]),
        ("anna.py bo.py results/", ["", ""]),
    ],
)
def test_only_an_empty_folder_beside_those_of_students_gets_a_row(
    tmp_path: Path, names: str, students: list[str]
) -> None:
    found = from_zip(tmp_path, zipped(dict.fromkeys(names.split(), b"")))
    assert [each.student for each in found] == students


ATTEMPT = "attempt_2026-10-05-10-52-33"
LAYOUTS: Mapping[str, Mapping[str, str]] = {
    "Canvas, anonymous": {
        "anon_Ab3xZ_9001_x.py": "anon Ab3xZ",
        "LATE_anon_77123_9002_x.pdf": "anon 77123",
        "anon_ab3xz_text.html": "anon ab3xz",
    },
    "Canvas, groups": {
        "team_a_4712_9002_x.py": "team_a 4712",
        "team_b_LATE_4713_9003_x.pdf": "team_b 4713",
        "3amigos_4714_link.html": "3amigos 4714",
    },
    "Canvas, quiz": {
        "lee4711_question_551_9001_x.py": "lee 4711",
        "lee_bo4712_question_551_9002_x.pdf": "lee_bo 4712",
    },
    "Canvas, two sections in a folder of the course": {
        "cs_101_2026_fall/a/kim_1_901_x.py": "kim 1",
        "cs_101_2026_fall/a/lee_2_902_Bo_7_assignsubmission_file_x.py": "lee 2",
        "cs_101_2026_fall/b/oz_3_903_x.py": "oz 3",
    },
    "Blackboard": {
        f"Lab_1_20231234_{ATTEMPT}_x.py": "20231234",
        f"Lab_1_20231235_{ATTEMPT}.txt": "20231235",
        f"Lab_1_anna_lee_{ATTEMPT}_x.py": "anna_lee",
        f"Lab_1_bo_lee_{ATTEMPT}_x.py": "bo_lee",
    },
    "Blackboard, one student": {f"Lab_1_20231234_{ATTEMPT}_x.py": "20231234"},
    "Moodle, anonymous": {
        "Participant_1_assignsubmission_file_lab_3_2026_x.py": "Participant 1",
        "Participant_2_assignsubmission_file_lab_3_2026_x.py": "Participant 2",
    },
    "folders with files like those of Canvas": {
        "quorum-kim/lab_3_20231234_x.py": "quorum-kim",
        "quorum-lee/lab_3_20231235_x.py": "quorum-lee",
        "quorum-oz/hw_4_20231236_x.py": "quorum-oz",
    },
    "folders with one file like those of Moodle": {
        "kim/Bo_7_assignsubmission_file_x.py": "kim",
        "lee/x.py": "lee",
        "oz/x.py": "oz",
    },
    "folders below a loose file": {"key.py": "", "all/kim/x.py": "kim", "all/lee/x.py": "lee"},
    "files beside a zip file": {"a.py": "", "b.py": "", "c.zip/d/x.py": "c", "c.zip/e/x.py": "c"},
    "one file like those of Canvas": {"quorum-kim/lab_3_20231234_x.py": ""},
    "files like those of Canvas": {"lab_3_20231234_x.py": "", "lab_3_20231235_x.py": ""},
    "nothing but hidden files": {"kim/x.py": "kim", "lee/.x.py": "lee", "oz/venv/x.py": "oz"},
}
"""The files of archives, each with its student and their id."""


@pytest.mark.parametrize("layout", LAYOUTS)
def test_each_student_has_their_own_row_in_every_layout(tmp_path: Path, layout: str) -> None:
    students = LAYOUTS[layout]
    files = dict.fromkeys([*students, "README.md", "__MACOSX/._x.py"], QUORUM)
    found = from_zip(tmp_path, zipped(files), "small_quorum")
    named = [f"{each.student} {each.student_id}".strip() for each in found]
    assert sorted(named) == sorted(students.values())


@pytest.mark.filterwarnings("ignore:Duplicate name")
def test_two_files_of_an_archive_with_the_same_name_have_two_rows(tmp_path: Path) -> None:
    content = zipped({"x.py": QUORUM, "y.py": LATE}).replace(b"y.py", b"x.py")
    assert [each.content for each in from_zip(tmp_path, content)] == [QUORUM, LATE]


def test_a_folder_of_the_course_is_not_taken_for_a_student(tmp_path: Path) -> None:
    files = {"cs_101_2026_fall/anna/x.py": QUORUM, "cs_101_2026_fall/bo/x.py": LATE}
    found = from_zip(tmp_path, zipped(files), "small_quorum")
    assert [(each.student, bool(each.problem)) for each in found] == [("anna", False), ("bo", True)]


@pytest.mark.parametrize(
    "files",
    [
        {"bo_7_assignsubmission_file/code/x.py": QUORUM},
        {"bo_7_2078_hw.zip": zipped({"code/x.py": QUORUM})},
    ],
)
def test_the_only_student_is_named_too(tmp_path: Path, files: Mapping[str, bytes]) -> None:
    assert who(from_zip(tmp_path, zipped(files))) == [("bo", "7", QUORUM)]


def test_a_name_from_macos_is_read_as_utf_8(tmp_path: Path) -> None:
    content = zipped({"Zo123/x.py": QUORUM, "bo/x.py": LATE})
    found = from_zip(tmp_path, content.replace(b"Zo123", "Zoe\N{COMBINING DIAERESIS}".encode()))
    assert found[0].student == "Zoë"


def test_an_exercise_selects_its_files_and_misses_no_student(tmp_path: Path) -> None:
    files = {
        "anna/1.py": QUORUM,
        "anna/2.py": LATE,
        "anna/scratch.py": b"1",
        "bo/unnamed.py": b"2",
        "cem/late_message.py": LATE,
    }
    anna, bo, cem = from_zip(tmp_path, zipped(files), "small_quorum")
    assert (anna.content, anna.problem, bo.content, bo.problem) == (QUORUM, "", b"2", "")
    assert "small_quorum" in cem.problem


def test_paths_in_an_archive_lead_nowhere(tmp_path: Path) -> None:
    inner = tmp_path / "inner"
    inner.mkdir()
    found = from_zip(inner, zipped({"../up/x.py": QUORUM, f"{tmp_path}/absolute.py": LATE}))
    assert {each.content for each in found} == {QUORUM, LATE}
    assert all(
        each.path.startswith(f"{inner}/all.zip/") and ".." not in each.path for each in found
    )
    assert sorted(tmp_path.rglob("*")) == [inner, inner / "all.zip"]


def test_a_link_in_a_folder_is_not_followed(tmp_path: Path) -> None:
    for name in ("anna", "bo"):
        (tmp_path / name).mkdir()
    (tmp_path / "anna" / "x.py").write_bytes(QUORUM)
    (tmp_path / "bo" / "x.py").symlink_to(tmp_path / "anna" / "x.py")
    assert who(collect([tmp_path])[0]) == [("anna", "", QUORUM), ("bo", "", b"")]


def test_a_bad_upload_fails_only_its_student(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(submitted_files, "UPLOAD_BYTES_MAX", 2 * FILE_BYTES_MAX)
    files = {
        "a/large.py": bytes(FILE_BYTES_MAX + 1),
        "b/many.zip": zipped({f"{n}.py": bytes(FILE_BYTES_MAX) for n in range(3)}),
        "c/cut.zip": zipped({"x.py": QUORUM})[:40],
        "d/other.zip": zipped({"x.py": QUORUM}, zipfile.ZIP_BZIP2),
        "e/deep.zip": zipped({"deeper.zip": zipped({"x.py": QUORUM})}),
        "f/empty.zip": zipped({}),
        "g/x.py": QUORUM,
    }
    *bad, good = from_zip(tmp_path, zipped(files))
    assert [each.student for each in bad if each.problem] == [*"abcdef"]
    assert (good.content, good.problem) == (QUORUM, "")


@pytest.mark.parametrize("content", [b"<html>", zipped({}), zipped({"notes.pdf": b""})])
def test_an_archive_with_nothing_to_judge_is_refused(tmp_path: Path, content: bytes) -> None:
    with pytest.raises(InputError, match=r"all\.zip: "):
        from_zip(tmp_path, content)
