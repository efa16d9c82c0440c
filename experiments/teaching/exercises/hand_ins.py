"""Finds what students have handed in: in files, in folders, and in zip files, also nested ones.

Archives are read in memory and never extracted, so their paths cannot lead anywhere. What is wrong
with one student's upload fails only that student. Nobody is left out silently: a student without
a Python file gets a row that says so.
"""

import io
import os
import re
import unicodedata
import zipfile
import zlib
from collections.abc import Callable, Iterator, Sequence
from functools import partial
from itertools import pairwise
from pathlib import Path, PurePosixPath
from typing import IO, NamedTuple

from experiments.errors import InputError
from experiments.teaching.exercises.catalogue import Exercise, find_exercise

FILE_BYTES_MAX = 1 << 20
"""A solution has about 2 kB."""
UPLOAD_BYTES_MAX = 50 << 20
"""The limit of a student's own zip file, and of all that is unpacked from it."""

# How learning platforms begin the name of a student's folder or file.
_MOODLE = re.compile(r"(?P<student>.+?)_(?P<id>\d+)_assignsubmission_")
_CANVAS = re.compile(r"(?P<student>[^\W\d][^_]*)_(?:LATE_|late_)?(?P<id>\d+)_(?:\d{3,}_|text|link)")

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

    def read_bytes(self) -> bytes:
        """Return the content, as a `Path` does."""
        return self.content


def collect(paths: Sequence[Path], exercise: Exercise | None = None) -> list[HandIn]:
    """Return the hand-ins in files, folders and zip files; with `exercise`, only those for it.

    Raises InputError if a path does not exist or cannot be opened, or if there is nothing to judge.
    """
    found = {each.path: each for path in paths for each in _in_argument(path)}
    by_student: dict[tuple[str, str], list[HandIn]] = {}
    for each in _with_students([*found.values()]):
        by_student.setdefault((each.student, each.student_id), []).append(each)
    hand_ins = [each for files in by_student.values() for each in _to_judge(files, exercise)]
    if not hand_ins:
        wanted = f"file for {exercise.name}" if exercise else "Python file"
        raise InputError(
            f"{paths[0]}: has no {wanted}; give solutions, or their folder or zip file"
        )
    return hand_ins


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
        paths = sorted(path for path in folder.iterdir() if _is_work(path.name))
    except OSError as error:
        yield HandIn(str(folder), problem=f"the folder cannot be read: {_reason(error)}")
        return
    if not paths:
        yield HandIn(str(folder / _NOTHING), problem=_NOT_PYTHON)
    for path in paths:
        if path.is_symlink():  # It may lead to a file of the lecturer, or of another student.
            yield HandIn(str(path), problem="it is a link, not a file")
        elif path.is_dir():
            yield from _in_folder(path)
        elif path.is_file():
            yield from _in_file(str(path), _opener(path))


def _opener(path: Path) -> _Opener:
    return lambda: path.open("rb")


def _in_file(path: str, opener: _Opener) -> list[HandIn]:
    """Return a file, or the files in it if it is a student's own zip file."""
    if not path.lower().endswith(".zip"):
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
        if parts and all(map(_is_work, parts)):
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
    return _read(path, opener, FILE_BYTES_MAX) if is_python else HandIn(path, problem=_NOT_PYTHON)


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
    """Name each file's student: as a platform does, or else after the first folder that differs.

    An empty folder counts only if a platform has named it, or if it lies beside those of students.
    """
    paths = [PurePosixPath(_printable(os.path.abspath(each.path))) for each in files]
    parents = {str(path.parent) for path in paths if path.name != _NOTHING}
    course = PurePosixPath(os.path.commonpath(parents or ["/"]))
    shared = len(course.parts)
    for each, path in zip(files, paths, strict=True):
        *folders, name = path.parts[shared:] or [path.name]
        # What all files share is a student's if only one has handed in. But a folder of the course,
        # such as cs_101_2026_fall, may look like a file of Canvas.
        archives = [part for part in path.parts[:shared] if part.lower().endswith(".zip")]
        found = [*map(_MOODLE.match, path.parts), *map(_CANVAS.match, (*folders, name, *archives))]
        if named := next(filter(None, found), None):
            student, student_id = named["student"], named["id"]
        elif name == _NOTHING and not (len(parents) > 1 and course in path.parents):
            continue
        else:
            own = folders[0] if folders else name if name.endswith(".zip") else ""
            student, student_id = own.removesuffix(".zip"), ""
        yield each._replace(path=_printable(each.path), student=student, student_id=student_id)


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
