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
_IS_ENCRYPTED, _HAS_UTF_8_NAME = 0x1, 0x800  # Flags of an entry of a zip file.


class HandIn(NamedTuple):
    """A Python file of a student, or the reason why there is none to judge."""

    path: str
    """It continues through archives, such as `all.zip/anna.zip/small_quorum.py`."""
    content: bytes = b""
    problem: str = ""
    student: str = ""
    """As the learning platform or the folder names them; empty if neither does."""
    student_id: str = ""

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
    files = dict.fromkeys(each for path in paths for each in _in_argument(path))
    found = [*_with_students([*files])]
    by_student: dict[tuple[str, str], list[HandIn]] = {}
    for each in found:
        by_student.setdefault((each.student, each.student_id), []).append(each)
    hand_ins = [each for own in by_student.values() for each in _to_judge(own, exercise)]
    if not hand_ins:
        wanted = f"file for {exercise.name}" if exercise else "Python file"
        raise InputError(
            f"{paths[0]}: has no {wanted}; give solutions, or their folder or zip file"
        )
    judged = {each for each in hand_ins if each.problem != _NOT_PYTHON}
    return hand_ins, [each.path for each in found if each not in judged]


# --- Reading ------------------------------------------------------------------------------------

_NOT_PYTHON = "no Python file (.py) was handed in"
_NOTHING = "(empty)"
"""Stands for the files of an empty folder, so that its student gets a row."""

_Opener = Callable[[], IO[bytes]]


def _in_argument(path: Path) -> list[HandIn]:
    if path.is_dir():
        return [*_in_folder(path)]
    if not path.is_file():
        raise InputError(f"{path}: no such file or folder")
    if path.suffix.lower() != ".zip":
        return [_read(str(path), _opener(path), FILE_BYTES_MAX)]
    try:
        with zipfile.ZipFile(path) as archive:
            return [each for entry in _entries(str(path), archive) for each in _in_file(*entry)]
    except _UNREADABLE as error:
        raise InputError(f"{path}: {_reason(error)}; download it again, or unpack it") from error


def _in_folder(folder: Path) -> Iterator[HandIn]:
    try:
        paths = sorted(folder.iterdir())
    except OSError as error:
        yield HandIn(str(folder), problem=f"the folder cannot be read: {_reason(error)}")
        return
    if not paths:
        yield HandIn(str(folder / _NOTHING), problem=_NOT_PYTHON)
    for path in paths:
        if not _is_work(path.name) or not (path.is_symlink() or path.is_dir() or path.is_file()):
            yield HandIn(str(path), problem=_NOT_PYTHON)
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
        return [_if_python(path, opener)]
    upload = _read(path, opener, UPLOAD_BYTES_MAX)
    if upload.problem:
        return [upload]
    found, left_bytes = [], UPLOAD_BYTES_MAX
    try:
        with zipfile.ZipFile(io.BytesIO(upload.content)) as archive:
            for entry in _entries(path, archive):
                found.append(_if_python(*entry))
                # A file that is refused has been unpacked up to its limit.
                is_refused = found[-1].problem not in ("", _NOT_PYTHON)
                left_bytes -= FILE_BYTES_MAX if is_refused else len(found[-1].content)
                if left_bytes < 0:
                    return [HandIn(path, problem=_too_large(UPLOAD_BYTES_MAX))]
    except _UNREADABLE as error:
        return [HandIn(path, problem=f"the zip file cannot be read: {_reason(error)}")]
    return found or [HandIn(path, problem=_NOT_PYTHON)]


def _entries(path: str, archive: zipfile.ZipFile) -> Iterator[tuple[str, _Opener]]:
    entries = []
    for entry in sorted(archive.infolist(), key=lambda entry: entry.filename):
        name = _name_of(entry).replace("\\", "/")
        parts = tuple(part for part in name.split("/") if part not in ("", ".", ".."))
        if skipped := next((part for part in parts if not _is_work(part)), None):
            entries.append((parts[: parts.index(skipped) + 1], False, entry))  # For all below it.
        elif parts:
            entries.append((parts, name.endswith("/"), entry))
    in_order = sorted({parts for parts, _, _ in entries})  # A folder is followed by its content.
    parents = {one for one, following in pairwise(in_order) if following[: len(one)] == one}
    for parts, is_folder, entry in entries:
        if not (is_folder and parts in parents):
            yield "/".join([path, *parts, *[_NOTHING] * is_folder]), partial(_open, archive, entry)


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


def _if_python(path: str, opener: _Opener) -> HandIn:
    is_python = path.lower().endswith((".py", ".py.txt"))  # Windows hides the second suffix.
    if is_python and _is_work(basename(path)):
        return _read(path, opener, FILE_BYTES_MAX)
    return HandIn(path, problem=_NOT_PYTHON)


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
    return name not in _NO_WORK and not name.startswith(".")


def _too_large(bytes_max: int) -> str:
    return f"the file holds more than {bytes_max >> 20} MB"


def _reason(error: Exception) -> str:
    return getattr(error, "strerror", None) or str(error) or "it is damaged"


# --- Students -----------------------------------------------------------------------------------


def _with_students(files: Sequence[HandIn]) -> Iterator[HandIn]:
    """Name the students by one layout for all files: that of a platform, or a folder for each."""
    paths = [_printable(os.path.abspath(each.path)) for each in files]
    work = [path for path, each in zip(paths, files, strict=True) if each.problem != _NOT_PYTHON]
    students = _by_platform(paths, work) or _by_folder(paths, work)
    for each, path in zip(files, paths, strict=True):
        student, student_id = students.get(path, ("", ""))
        yield each._replace(path=_printable(each.path), student=student, student_id=student_id)


def _by_platform(paths: Sequence[str], work: Sequence[str]) -> dict[str, tuple[str, str]]:
    """Return names and ids by path, if a platform names more students than it leaves folders."""
    # What all paths share belongs to the course, unless only one student has handed in.
    for platform, start in product(_PLATFORMS, (len(os.path.commonpath(paths or ["/"])), 0)):
        found = {path: match for path in paths if (match := platform.search(path, start))}
        students = {path: (match["student"], match["id"]) for path, match in found.items()}
        fits = len({*students.values()}) > len({*map(dirname, set(work) - set(found))})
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


def _by_folder(paths: Sequence[str], work: Sequence[str]) -> dict[str, tuple[str, str]]:
    """Name students after the folders or zip files at which their Python files branch."""
    files = [path for path in paths if basename(path) != _NOTHING]
    branches = _deepest_folders(work if len(_deepest_folders(work)) > 1 else files) or {"/"}
    course = os.path.commonpath([*branches])
    if sum(not path.startswith(f"{course}/") for path in work) >= len(branches):  # One student's.
        course = os.path.commonpath([course, *map(dirname, work)])
    layout = re.compile(rf"{re.escape(course.rstrip('/'))}/([^/]+?)(\.zip$|(\.zip)?/)")
    counted = files if branches == {course} else paths  # An empty folder, only beside others.
    return {path: (match[1], "") for path in counted if (match := layout.match(path))}


def _deepest_folders(paths: Sequence[str]) -> set[str]:
    folders = {*map(dirname, paths)}
    return folders - {str(above) for each in folders for above in PurePosixPath(each).parents}


def _printable(path: str) -> str:
    """Return a path without undecodable bytes, and with the accents that macOS splits joined."""
    return unicodedata.normalize("NFC", path.encode(errors="replace").decode())


def _to_judge(files: Sequence[HandIn], exercise: Exercise | None) -> list[HandIn]:
    """Return which files of one student get a row. Files without a student come together."""
    wanted = [each for each in files if each.problem != _NOT_PYTHON]
    if not files[0].student:
        return [each for each in wanted if exercise is None or each.exercise in (exercise, None)]
    if not wanted:
        return [files[0]]
    if exercise is None:
        return wanted
    named = [each for each in wanted if each.exercise == exercise]
    missing = wanted[0]._replace(problem=f"no file for {exercise.name} was handed in")
    return named or [each for each in wanted if each.exercise is None] or [missing]
