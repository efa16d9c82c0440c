"""Finds students' submissions in files, folders and zip files, including nested ones.

`collect` reads all files, infers from their paths which student each belongs to, and selects the
ones to judge. Each selected `SubmittedFile` becomes a row in the grade sheet.

Archives are read in memory and never extracted, so their paths cannot overwrite a file. What is
wrong with one student's upload fails only that student. Nobody is left out silently: a student
without a Python file gets a row that says so, and every file without a row is returned as skipped.
"""

import io
import os
import re
import unicodedata
import zipfile
import zlib
from collections.abc import Callable, Iterator, Mapping, Sequence
from functools import partial
from itertools import pairwise, product
from os.path import basename, dirname
from pathlib import Path, PurePosixPath
from typing import IO, NamedTuple

from experiments.errors import InputError
from experiments.extras.teaching.exercises.catalogue import Exercise, find_exercise

FILE_BYTES_MAX = 1 << 20
"""A solution has about 2 kB."""
UPLOAD_BYTES_MAX = 50 << 20
"""The size limit of a student's own zip file, and of all that is unpacked from it."""

# How learning platforms name a student's folder or file, as a part of its path. Above each
# pattern is an example.

# Anna Lee_101_assignsubmission_file
_MOODLE = re.compile(r"/(?P<student>[^/]+?)_(?P<id>\d+)_assignsubmission_")
# Lab_1_annalee_attempt_2026-10-05-10-52-33_quorum.py
_BLACKBOARD = re.compile(r"/(?P<student>[^/]+?)(?P<id>)_attempt_\d{4}(-\d\d){5}")
# lee4711_question_551_9001_quorum.py
_CANVAS_QUIZ = re.compile(r"/(?P<student>[^/]+?)(?P<id>\d+)_question_\d+_\d+_")
# anon_Ab3xZ_9001_quorum.py
_CANVAS_ANONYMOUS = re.compile(r"/(LATE_)?(?P<student>anon)_(?P<id>\w{5})_(\d+_|text|link)")
# leeanna_LATE_4711_9001_quorum.py
_CANVAS = re.compile(
    r"/(?P<student>[^/]+?)_(LATE_|late_)?(?P<id>\d+)_(\d{3,}_|text|link)[^/]*(\.(?i:zip)/|$)"
)
_PLATFORMS = (_MOODLE, _BLACKBOARD, _CANVAS_QUIZ, _CANVAS_ANONYMOUS, _CANVAS)

_TOOL_BY_PRODUCTS = {"__MACOSX", "__pycache__", "__init__.py", "site-packages", "venv"}
_READ_ERRORS = (OSError, EOFError, ValueError, RuntimeError, zipfile.BadZipFile, zlib.error)

# Flags of an entry of a zip file.
_IS_ENCRYPTED = 0x1
_HAS_UTF_8_NAME = 0x800


class SubmittedFile(NamedTuple):
    """A Python file of a student, or the reason why there is none to judge."""

    path: str
    """The path continues through archives, such as `all.zip/anna.zip/small_quorum.py`."""
    content: bytes = b""
    problem: str = ""
    """Why the file cannot be judged; empty if it can."""
    student: str = ""
    """The student's name, from the learning platform or the folder; empty if neither has one."""
    student_id: str = ""
    may_be_solution: bool = True
    """False for what is surely no student's Python file, such as a PDF or an empty folder."""

    @property
    def stem(self) -> str:
        """The name of the file without its suffix."""
        return PurePosixPath(self.path).stem

    @property
    def exercise(self) -> Exercise | None:
        """The exercise that the file names."""
        return find_exercise(self.content.decode(errors="replace"), self.stem)


def collect(
    paths: Sequence[Path], exercise: Exercise | None = None
) -> tuple[list[SubmittedFile], list[str]]:
    """Return the submissions (for `exercise`) in files, folders and zips, and the skipped paths.

    Raises InputError if a path does not exist or cannot be opened, or if there is nothing to judge.
    """
    distinct_files = dict.fromkeys(file for path in paths for file in _read_argument(path))
    files = list(_assign_students(list(distinct_files)))
    files_by_student: dict[tuple[str, str], list[SubmittedFile]] = {}
    for file in files:
        files_by_student.setdefault((file.student, file.student_id), []).append(file)
    submitted_files: list[SubmittedFile] = []
    for student_files in files_by_student.values():
        submitted_files.extend(_select_files_to_judge(student_files, exercise))
    if not submitted_files:
        wanted = f"file for {exercise.name}" if exercise else "Python file"
        raise InputError(
            f"{paths[0]}: has no {wanted}; give solutions, or their folder or zip file"
        )
    files_to_judge = {submitted for submitted in submitted_files if submitted.may_be_solution}
    skipped_paths = [file.path for file in files if file not in files_to_judge]
    return submitted_files, skipped_paths


def is_collection(path: Path) -> bool:
    """Return whether `collect` searches a path for files, as it does a folder or a zip file."""
    return path.is_dir() or path.suffix.lower() == ".zip"


# --- Reading ------------------------------------------------------------------------------------

_EMPTY_FOLDER_MARKER = "(empty)"
"""Stands for the files of an empty folder, so that its student gets a row."""

_Opener = Callable[[], IO[bytes]]


class _ArchiveMember(NamedTuple):
    """A file or folder in a zip file."""

    segments: tuple[str, ...]
    """Its path within the archive, split at the slashes."""
    is_folder: bool
    entry: zipfile.ZipInfo


def _no_solution(path: str) -> SubmittedFile:
    return SubmittedFile(path, problem="no Python file (.py) was handed in", may_be_solution=False)


def _read_argument(path: Path) -> list[SubmittedFile]:
    """Return the files in a path that the lecturer has given: a folder, a zip file or a file."""
    if path.is_dir():
        return list(_read_folder(path))
    if not path.is_file():
        raise InputError(f"{path}: no such file or folder")
    if not is_collection(path):
        return [_read_with_limit(str(path), _opener(path), FILE_BYTES_MAX)]
    try:
        with zipfile.ZipFile(path) as archive:
            files: list[SubmittedFile] = []
            for entry_path, opener in _list_archive(str(path), archive):
                files.extend(_read_file_or_zip(entry_path, opener))
            return files
    except _READ_ERRORS as error:
        raise InputError(
            f"{path}: {_describe_error(error)}; download it again, or unpack it"
        ) from error


def _read_folder(folder: Path) -> Iterator[SubmittedFile]:
    try:
        paths = sorted(folder.iterdir())
    except OSError as error:
        yield SubmittedFile(
            str(folder), problem=f"the folder cannot be read: {_describe_error(error)}"
        )
        return
    if not paths:
        yield _no_solution(str(folder / _EMPTY_FOLDER_MARKER))
    for path in paths:
        if not _may_be_student_work(path.name) or _is_special_file(path):
            yield _no_solution(str(path))
        elif path.is_symlink():  # It may lead to a file of the lecturer, or of another student.
            yield SubmittedFile(str(path), problem="it is a link, not a file")
        elif path.is_dir():
            yield from _read_folder(path)
        else:
            yield from _read_file_or_zip(str(path), _opener(path))


def _is_special_file(path: Path) -> bool:
    """Return whether a path is neither a link, a folder nor a regular file, such as a pipe."""
    return not (path.is_symlink() or path.is_dir() or path.is_file())


def _opener(path: Path) -> _Opener:
    return lambda: path.open("rb")


def _read_file_or_zip(path: str, opener: _Opener) -> list[SubmittedFile]:
    """Return a file, or the files in it if it is a student's own zip file."""
    if not (path.lower().endswith(".zip") and _may_be_student_work(basename(path))):
        return [_read_if_python(path, opener)]
    upload = _read_with_limit(path, opener, UPLOAD_BYTES_MAX)
    if upload.problem:
        return [upload]
    files = []
    remaining_bytes = UPLOAD_BYTES_MAX
    try:
        with zipfile.ZipFile(io.BytesIO(upload.content)) as archive:
            for entry_path, entry_opener in _list_archive(path, archive):
                file = _read_if_python(entry_path, entry_opener)
                files.append(file)
                # A refused file has no content, but may have been unpacked up to its limit.
                is_refused = file.may_be_solution and bool(file.problem)
                remaining_bytes -= FILE_BYTES_MAX if is_refused else len(file.content)
                if remaining_bytes < 0:
                    return [SubmittedFile(path, problem=_describe_too_large(UPLOAD_BYTES_MAX))]
    except _READ_ERRORS as error:
        return [
            SubmittedFile(path, problem=f"the zip file cannot be read: {_describe_error(error)}")
        ]
    return files or [_no_solution(path)]


def _list_archive(path: str, archive: zipfile.ZipFile) -> Iterator[tuple[str, _Opener]]:
    """Yield the path of each file and each empty folder in an archive, and how to open it."""
    members: list[_ArchiveMember] = []
    for entry in sorted(archive.infolist(), key=lambda entry: entry.filename):
        name = _decode_entry_name(entry).replace("\\", "/")
        segments = tuple(segment for segment in name.split("/") if segment not in ("", ".", ".."))
        skipped = next((segment for segment in segments if not _may_be_student_work(segment)), None)
        if skipped:
            # A skipped folder, such as venv, is listed once in place of its contents.
            up_to_skipped = segments[: segments.index(skipped) + 1]
            members.append(_ArchiveMember(up_to_skipped, is_folder=False, entry=entry))
        elif segments:
            members.append(_ArchiveMember(segments, is_folder=name.endswith("/"), entry=entry))
    # In sorted order, a folder is directly followed by its content.
    sorted_paths = sorted({member.segments for member in members})
    nonempty_folders = {
        folder for folder, following in pairwise(sorted_paths) if following[: len(folder)] == folder
    }
    for segments, is_folder, entry in members:
        opener = partial(_open_entry, archive, entry)
        if not is_folder:
            yield "/".join([path, *segments]), opener
        elif segments not in nonempty_folders:
            yield "/".join([path, *segments, _EMPTY_FOLDER_MARKER]), opener


def _decode_entry_name(entry: zipfile.ZipInfo) -> str:
    """Return the name of an entry. macOS writes it in UTF-8 without saying so."""
    if entry.flag_bits & _HAS_UTF_8_NAME:
        return entry.filename
    try:
        return entry.filename.encode("cp437").decode()
    except UnicodeError:
        return entry.filename


def _open_entry(archive: zipfile.ZipFile, entry: zipfile.ZipInfo) -> IO[bytes]:
    if entry.flag_bits & _IS_ENCRYPTED:
        raise ValueError("it has a password")
    if entry.compress_type not in (zipfile.ZIP_STORED, zipfile.ZIP_DEFLATED):
        # Python unpacks other formats without a size limit.
        raise ValueError("it is not compressed with deflate")
    return archive.open(entry)


def _read_if_python(path: str, opener: _Opener) -> SubmittedFile:
    is_python = path.lower().endswith((".py", ".py.txt"))  # Windows hides the second suffix.
    if is_python and _may_be_student_work(basename(path)):
        return _read_with_limit(path, opener, FILE_BYTES_MAX)
    return _no_solution(path)


def _read_with_limit(path: str, opener: _Opener, bytes_max: int) -> SubmittedFile:
    try:
        with opener() as file:
            content = file.read(bytes_max + 1)
    except _READ_ERRORS as error:
        return SubmittedFile(path, problem=f"the file cannot be read: {_describe_error(error)}")
    if len(content) > bytes_max:
        return SubmittedFile(path, problem=_describe_too_large(bytes_max))
    return SubmittedFile(path, content)


def _may_be_student_work(name: str) -> bool:
    """Return whether a file or folder may be a student's work, and not a tool's by-product."""
    return name not in _TOOL_BY_PRODUCTS and not name.startswith(".")


def _describe_too_large(bytes_max: int) -> str:
    return f"the file holds more than {bytes_max >> 20} MB"


def _describe_error(error: Exception) -> str:
    return getattr(error, "strerror", None) or str(error) or "it is damaged"


# --- Students -----------------------------------------------------------------------------------


def _assign_students(files: Sequence[SubmittedFile]) -> Iterator[SubmittedFile]:
    """Name the students by one layout for all files: a platform's, or one folder per student."""
    paths = [_normalize_path(os.path.abspath(file.path)) for file in files]
    solutions = [path for path, file in zip(paths, files, strict=True) if file.may_be_solution]
    students = _students_by_platform(paths, solutions) or _students_by_folder(paths, solutions)
    for file, path in zip(files, paths, strict=True):
        student, student_id = students.get(path, ("", ""))
        yield file._replace(path=_normalize_path(file.path), student=student, student_id=student_id)


def _students_by_platform(
    paths: Sequence[str], solutions: Sequence[str]
) -> dict[str, tuple[str, str]]:
    """Return the student and the id of each path as a learning platform names them, or nothing.

    A platform fits if it names more students than there are folders with solutions that it misses.
    """
    # The common prefix of all paths names the course, so search after it first. If only one student
    # has submitted, the prefix contains that student's name, so search the whole path next.
    shared_length = len(os.path.commonpath(paths or ["/"]))
    for platform, start in product(_PLATFORMS, (shared_length, 0)):
        matches = {path: match for path in paths if (match := platform.search(path, start))}
        students = {path: (match["student"], match["id"]) for path, match in matches.items()}
        missed_folders = {dirname(path) for path in solutions if path not in matches}
        fits = len(set(students.values())) > len(missed_folders)
        if not fits or (platform is _CANVAS and not _is_canvas(matches)):
            continue
        if platform is _BLACKBOARD:
            return _strip_assignment_title(students)
        return students
    return {}


def _strip_assignment_title(students: Mapping[str, tuple[str, str]]) -> dict[str, tuple[str, str]]:
    """Remove the title from Blackboard's names, which have the form `title_student`.

    Both may contain "_", so the title ends at the last "_" of the prefix that all names share.
    """
    names = [name for name, _ in students.values()]
    title_end = os.path.commonprefix(names).rfind("_")  # noqa: RUF071 # These are no paths.
    return {path: (name[title_end + 1 :], "") for path, (name, _) in students.items()}


def _is_canvas(matches: Mapping[str, re.Match[str]]) -> bool:
    """Return whether paths that match `_CANVAS` really come from Canvas.

    A student's own name for a file, such as lab_3_20231234_x.py, matches too. But Canvas puts
    several students into one folder, unless its archive holds only one student's zip file.
    """
    folders = {path[: match.start()] for path, match in matches.items()}
    first_upload, *other_uploads = {path[: match.end()] for path, match in matches.items()}
    is_single_nested_zip = not other_uploads and first_upload.count(".zip/") == 2
    students = {match["student"] for match in matches.values()}
    return is_single_nested_zip or len(students) > len(folders)


def _students_by_folder(
    paths: Sequence[str], solutions: Sequence[str]
) -> dict[str, tuple[str, str]]:
    """Return the student and an empty id for each path, if each student has a folder or zip file.

    The course's folder is where the paths of the Python files branch. Each folder or zip file
    directly in it names a student.
    """
    files = [path for path in paths if basename(path) != _EMPTY_FOLDER_MARKER]
    leaf_folders = _deepest_folders(solutions)
    if len(leaf_folders) <= 1:  # The other files may show who else has submitted.
        leaf_folders = _deepest_folders(files) or {"/"}
    course = os.path.commonpath(list(leaf_folders))
    solutions_outside = [path for path in solutions if not path.startswith(f"{course}/")]
    if len(solutions_outside) >= len(leaf_folders):
        # The folder belongs to one student, so the course's folder is further up.
        course = os.path.commonpath([course, *map(dirname, solutions)])
    student_pattern = re.compile(rf"{re.escape(course.rstrip('/'))}/([^/]+?)(\.zip$|(\.zip)?/)")
    # An empty folder stands for a student only if other students have folders, too.
    candidate_paths = files if leaf_folders == {course} else paths
    students = {}
    for path in candidate_paths:
        if match := student_pattern.match(path):
            students[path] = (match[1], "")
    return students


def _deepest_folders(paths: Sequence[str]) -> set[str]:
    """Return the folders of some files, except any that contains another of these folders."""
    folders = {dirname(path) for path in paths}
    ancestors = {str(parent) for folder in folders for parent in PurePosixPath(folder).parents}
    return folders - ancestors


def _normalize_path(path: str) -> str:
    """Return a path without undecodable bytes, and with the accents that macOS splits joined."""
    return unicodedata.normalize("NFC", path.encode(errors="replace").decode())


def _select_files_to_judge(
    files: Sequence[SubmittedFile], exercise: Exercise | None
) -> list[SubmittedFile]:
    """Return which files of one student get a row. Files without a student form one group."""
    solutions = [file for file in files if file.may_be_solution]
    has_student = bool(files[0].student)
    if has_student and not solutions:
        return [files[0]]  # Its row says that no Python file was submitted.
    if exercise is None:
        return solutions
    if not has_student:
        return [file for file in solutions if file.exercise in (exercise, None)]
    if for_exercise := [file for file in solutions if file.exercise == exercise]:
        return for_exercise
    if for_unknown_exercise := [file for file in solutions if file.exercise is None]:
        return for_unknown_exercise
    return [solutions[0]._replace(problem=f"no file for {exercise.name} was handed in")]
