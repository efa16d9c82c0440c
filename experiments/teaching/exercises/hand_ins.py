"""Finds what students have handed in: in files, in folders, and in zip files, also nested ones.

Archives are read in memory and never extracted, so their paths cannot lead anywhere. What is wrong
with one student's upload fails only that student. Nobody is left out silently: a student without
a Python file gets a row that says so, and every file without a row is returned as skipped.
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
from experiments.teaching.exercises.catalogue import Exercise, find_exercise

FILE_BYTES_MAX = 1 << 20
"""A solution has about 2 kB."""
UPLOAD_BYTES_MAX = 50 << 20
"""The limit of a student's own zip file, and of all that is unpacked from it."""

# How learning platforms name a student's folder or file, as a part of its path.
_MOODLE = re.compile(r"/(?P<student>[^/]+?)_(?P<id>\d+)_assignsubmission_")
_BLACKBOARD = re.compile(r"/(?P<student>[^/]+?)(?P<id>)_attempt_\d{4}(-\d\d){5}")
_CANVAS_QUIZ = re.compile(r"/(?P<student>[^/]+?)(?P<id>\d+)_question_\d+_\d+_")
_CANVAS_ANONYMOUS = re.compile(r"/(LATE_)?(?P<student>anon)_(?P<id>\w{5})_(\d+_|text|link)")
_CANVAS = re.compile(
    r"/(?P<student>[^/]+?)_(LATE_|late_)?(?P<id>\d+)_(\d{3,}_|text|link)[^/]*(\.(?i:zip)/|$)"
)
_PLATFORMS = (_MOODLE, _BLACKBOARD, _CANVAS_QUIZ, _CANVAS_ANONYMOUS, _CANVAS)

_NO_WORK = {"__MACOSX", "__pycache__", "__init__.py", "site-packages", "venv"}
_UNREADABLE = (OSError, EOFError, ValueError, RuntimeError, zipfile.BadZipFile, zlib.error)

# Flags of an entry of a zip file.
_IS_ENCRYPTED = 0x1
_HAS_UTF_8_NAME = 0x800


class HandIn(NamedTuple):
    """A Python file of a student, or the reason why there is none to judge."""

    path: str
    """It continues through archives, such as `all.zip/anna.zip/small_quorum.py`."""
    content: bytes = b""
    problem: str = ""
    student: str = ""
    """As the learning platform or the folder names them; empty if neither does."""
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
) -> tuple[list[HandIn], list[str]]:
    """Return the hand-ins (for `exercise`) in files, folders and zip files, and the skipped paths.

    Raises InputError if a path does not exist or cannot be opened, or if there is nothing to judge.
    """
    distinct = dict.fromkeys(file for path in paths for file in _in_argument(path))
    files = list(_with_students(list(distinct)))
    by_student: dict[tuple[str, str], list[HandIn]] = {}
    for file in files:
        by_student.setdefault((file.student, file.student_id), []).append(file)
    hand_ins = [file for own in by_student.values() for file in _to_judge(own, exercise)]
    if not hand_ins:
        wanted = f"file for {exercise.name}" if exercise else "Python file"
        raise InputError(
            f"{paths[0]}: has no {wanted}; give solutions, or their folder or zip file"
        )
    judged = {hand_in for hand_in in hand_ins if hand_in.may_be_solution}
    return hand_ins, [file.path for file in files if file not in judged]


# --- Reading ------------------------------------------------------------------------------------

_NOTHING = "(empty)"
"""Stands for the files of an empty folder, so that its student gets a row."""

_Opener = Callable[[], IO[bytes]]


def _no_solution(path: str) -> HandIn:
    return HandIn(path, problem="no Python file (.py) was handed in", may_be_solution=False)


def _in_argument(path: Path) -> list[HandIn]:
    if path.is_dir():
        return list(_in_folder(path))
    if not path.is_file():
        raise InputError(f"{path}: no such file or folder")
    if path.suffix.lower() != ".zip":
        return [_read(str(path), _opener(path), FILE_BYTES_MAX)]
    try:
        with zipfile.ZipFile(path) as archive:
            return [file for entry in _entries(str(path), archive) for file in _in_file(*entry)]
    except _UNREADABLE as error:
        raise InputError(f"{path}: {_reason(error)}; download it again, or unpack it") from error


def _in_folder(folder: Path) -> Iterator[HandIn]:
    try:
        paths = sorted(folder.iterdir())
    except OSError as error:
        yield HandIn(str(folder), problem=f"the folder cannot be read: {_reason(error)}")
        return
    if not paths:
        yield _no_solution(str(folder / _NOTHING))
    for path in paths:
        if not _is_work(path.name) or not (path.is_symlink() or path.is_dir() or path.is_file()):
            yield _no_solution(str(path))
        elif path.is_symlink():  # It may lead to a file of the lecturer, or of another student.
            yield HandIn(str(path), problem="it is a link, not a file")
        elif path.is_dir():
            yield from _in_folder(path)
        else:
            yield from _in_file(str(path), _opener(path))


def _opener(path: Path) -> _Opener:
    return lambda: path.open("rb")


def _in_file(path: str, opener: _Opener) -> list[HandIn]:
    """Return a file, or the files in it if it is a student's own zip file."""
    if not (path.lower().endswith(".zip") and _is_work(basename(path))):
        return [_read_if_python(path, opener)]
    upload = _read(path, opener, UPLOAD_BYTES_MAX)
    if upload.problem:
        return [upload]
    found = []
    left_bytes = UPLOAD_BYTES_MAX
    try:
        with zipfile.ZipFile(io.BytesIO(upload.content)) as archive:
            for entry in _entries(path, archive):
                file = _read_if_python(*entry)
                found.append(file)
                # A file that is refused has been unpacked up to its limit.
                is_refused = file.may_be_solution and bool(file.problem)
                left_bytes -= FILE_BYTES_MAX if is_refused else len(file.content)
                if left_bytes < 0:
                    return [HandIn(path, problem=_too_large(UPLOAD_BYTES_MAX))]
    except _UNREADABLE as error:
        return [HandIn(path, problem=f"the zip file cannot be read: {_reason(error)}")]
    return found or [_no_solution(path)]


def _entries(path: str, archive: zipfile.ZipFile) -> Iterator[tuple[str, _Opener]]:
    """Yield the path of each file and each empty folder in an archive, and how to open it."""
    entries = []
    for entry in sorted(archive.infolist(), key=lambda entry: entry.filename):
        name = _name_of(entry).replace("\\", "/")
        parts = tuple(part for part in name.split("/") if part not in ("", ".", ".."))
        if skipped := next((part for part in parts if not _is_work(part)), None):
            # A skipped folder, such as venv, stands as one file for all that it contains.
            entries.append((parts[: parts.index(skipped) + 1], False, entry))
        elif parts:
            entries.append((parts, name.endswith("/"), entry))
    in_order = sorted({parts for parts, _, _ in entries})  # A folder is followed by its content.
    parents = {one for one, following in pairwise(in_order) if following[: len(one)] == one}
    for parts, is_folder, entry in entries:
        if not is_folder:
            yield "/".join([path, *parts]), partial(_open, archive, entry)
        elif parts not in parents:
            yield "/".join([path, *parts, _NOTHING]), partial(_open, archive, entry)


def _name_of(entry: zipfile.ZipInfo) -> str:
    """Return the name of an entry. macOS writes it in UTF-8 without saying so."""
    if entry.flag_bits & _HAS_UTF_8_NAME:
        return entry.filename
    try:
        return entry.filename.encode("cp437").decode()
    except UnicodeError:
        return entry.filename


def _open(archive: zipfile.ZipFile, entry: zipfile.ZipInfo) -> IO[bytes]:
    if entry.flag_bits & _IS_ENCRYPTED:
        raise ValueError("it has a password")
    if entry.compress_type not in (zipfile.ZIP_STORED, zipfile.ZIP_DEFLATED):
        # Python unpacks the others without a limit on their size.
        raise ValueError("it is not compressed with deflate")
    return archive.open(entry)


def _read_if_python(path: str, opener: _Opener) -> HandIn:
    is_python = path.lower().endswith((".py", ".py.txt"))  # Windows hides the second suffix.
    if is_python and _is_work(basename(path)):
        return _read(path, opener, FILE_BYTES_MAX)
    return _no_solution(path)


def _read(path: str, opener: _Opener, bytes_max: int) -> HandIn:
    try:
        with opener() as file:
            content = file.read(bytes_max + 1)
    except _UNREADABLE as error:
        return HandIn(path, problem=f"the file cannot be read: {_reason(error)}")
    if len(content) > bytes_max:
        return HandIn(path, problem=_too_large(bytes_max))
    return HandIn(path, content)


def _is_work(name: str) -> bool:
    """Return whether a file or folder may be a student's work, and not a tool's by-product."""
    return name not in _NO_WORK and not name.startswith(".")


def _too_large(bytes_max: int) -> str:
    return f"the file holds more than {bytes_max >> 20} MB"


def _reason(error: Exception) -> str:
    return getattr(error, "strerror", None) or str(error) or "it is damaged"


# --- Students -----------------------------------------------------------------------------------


def _with_students(files: Sequence[HandIn]) -> Iterator[HandIn]:
    """Name the students by one layout for all files: that of a platform, or a folder for each."""
    paths = [_printable(os.path.abspath(file.path)) for file in files]
    solutions = [path for path, file in zip(paths, files, strict=True) if file.may_be_solution]
    students = _by_platform(paths, solutions) or _by_folder(paths, solutions)
    for file, path in zip(files, paths, strict=True):
        student, student_id = students.get(path, ("", ""))
        yield file._replace(path=_printable(file.path), student=student, student_id=student_id)


def _by_platform(paths: Sequence[str], solutions: Sequence[str]) -> dict[str, tuple[str, str]]:
    """Return the student and the id of each path as a learning platform names them, or nothing.

    A platform fits if it names more students than there are folders with solutions that it misses.
    """
    # What all paths share belongs to the course, unless only one student has handed in.
    shared_length = len(os.path.commonpath(paths or ["/"]))
    for platform, start in product(_PLATFORMS, (shared_length, 0)):
        found = {path: match for path in paths if (match := platform.search(path, start))}
        students = {path: (match["student"], match["id"]) for path, match in found.items()}
        missed_folders = {dirname(path) for path in solutions if path not in found}
        fits = len(set(students.values())) > len(missed_folders)
        if not fits or (platform is _CANVAS and not _is_canvas(found)):
            continue
        if platform is _BLACKBOARD:  # The assignment's title comes first; both may contain "_".
            names = [name for name, _ in students.values()]
            title_end = os.path.commonprefix(names).rfind("_")  # noqa: RUF071 # These are no paths.
            return {path: (name[title_end + 1 :], "") for path, (name, _) in students.items()}
        return students
    return {}


def _is_canvas(found: Mapping[str, re.Match[str]]) -> bool:
    """Tell Canvas from files such as lab_3_20231234_x.py: it puts several students side by side."""
    folders = {path[: match.start()] for path, match in found.items()}
    first, *others = {path[: match.end()] for path, match in found.items()}
    is_only_upload = not others and first.count(".zip/") == 2  # A zip file in the archive.
    return is_only_upload or len({match["student"] for match in found.values()}) > len(folders)


def _by_folder(paths: Sequence[str], solutions: Sequence[str]) -> dict[str, tuple[str, str]]:
    """Name students after the folders or zip files at which their Python files branch."""
    files = [path for path in paths if basename(path) != _NOTHING]
    branches = _deepest_folders(solutions)
    if len(branches) <= 1:  # The other files may show who else has handed in.
        branches = _deepest_folders(files) or {"/"}
    course = os.path.commonpath(list(branches))
    outside = [path for path in solutions if not path.startswith(f"{course}/")]
    if len(outside) >= len(branches):  # Then that folder is only one student's.
        course = os.path.commonpath([course, *map(dirname, solutions)])
    layout = re.compile(rf"{re.escape(course.rstrip('/'))}/([^/]+?)(\.zip$|(\.zip)?/)")
    # An empty folder stands for a student only if other students have folders, too.
    counted = files if branches == {course} else paths
    return {path: (match[1], "") for path in counted if (match := layout.match(path))}


def _deepest_folders(paths: Sequence[str]) -> set[str]:
    """Return the folders of some files, without those that contain another of these folders."""
    folders = {dirname(path) for path in paths}
    return folders - {str(above) for folder in folders for above in PurePosixPath(folder).parents}


def _printable(path: str) -> str:
    """Return a path without undecodable bytes, and with the accents that macOS splits joined."""
    return unicodedata.normalize("NFC", path.encode(errors="replace").decode())


def _to_judge(files: Sequence[HandIn], exercise: Exercise | None) -> list[HandIn]:
    """Return which files of one student get a row. Files without a student come together."""
    solutions = [file for file in files if file.may_be_solution]
    has_student = bool(files[0].student)
    if has_student and not solutions:
        return [files[0]]  # Its row says that no Python file was handed in.
    if exercise is None:
        return solutions
    if not has_student:
        return [file for file in solutions if file.exercise in (exercise, None)]
    if for_exercise := [file for file in solutions if file.exercise == exercise]:
        return for_exercise
    if for_unknown_exercise := [file for file in solutions if file.exercise is None]:
        return for_unknown_exercise
    return [solutions[0]._replace(problem=f"no file for {exercise.name} was handed in")]
