"""A result folder's record: what concerns the whole folder, and not one of its rows.

The record is written twice, so that damage to one file changes no result. A file whose content
fails its digest is never used. The digest ignores how the JSON is formatted.
"""

import json
import os
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path
from typing import Any, Literal, Self

import msgspec
from msgspec.structs import asdict

from actors.notation.text_files import SIDE_FILE
from experiments import __version__
from experiments.storage.atomic_files import replace_files
from experiments.storage.measuring_code import digest_on_disk
from experiments.storage.table_files import digest
from experiments.suite.definition import Survey
from experiments.suite.run_config import RunConfig, Value

RECORD_FILE = "record.json"
SPARE_FILE = ".record.json"

Unfinished = Literal["", "run", "tune"]
"""The command that has questions left to answer, or "" once it has tried all its runs."""


class Code(msgspec.Struct, frozen=True):
    """The program that measures the runs of a folder."""

    release: str
    digest: str = ""
    """The digest of the code that measures and plans; empty if no record tells it."""

    @classmethod
    def installed(cls) -> Self:
        """Return the code that a command started now would run."""
        return cls(__version__, digest_on_disk())

    @property
    def name(self) -> str:
        """The name of this program in a message about a folder that it began."""
        if self.digest and self.release == __version__:
            return "this release before an edit to its measuring code"
        return f"Paxoscope {self.release}" if self.release else "an earlier release"

    def is_same(self, other: Code) -> bool:
        """Return whether two programs may share a folder. Without digests, nothing forbids it."""
        return self == other or not (self.digest or other.digest)


class Record(msgspec.Struct, frozen=True):
    """The code that began a folder, and the state of its last suite."""

    code: Code
    unfinished: Unfinished = ""
    reference_rate_rps: float = 0.0
    """The request rate at which the last suite compares latency; 0 if it does not choose one."""
    survey: Survey | None = None
    """What the nodes of real hosts allowed."""
    defaults: dict[str, Value] = {}
    """The default of each setting in `code`, which applies wherever the suite is silent."""
    asked: frozenset[str] = frozenset()
    """The runs that answer the last suite's questions, including those that are only planned."""
    for_importer: dict[str, dict[str, str]] | msgspec.UnsetType = msgspec.field(
        default=msgspec.UNSET, name="replaced"
    )
    """What `importer.attempts` needs for rows without a verdict. A fetched folder keeps it."""

    @classmethod
    def begun_by(cls, code: Code) -> Self:
        """Return the record of a folder without runs."""
        return cls(code, defaults=asdict(RunConfig()))


def content_digest(document: object) -> str:
    """Return a digest of decoded JSON, whatever its key order and the form of its numbers."""
    with_floats = json.loads(json.dumps(document), parse_int=float)
    return digest(json.dumps(with_floats, sort_keys=True).encode())


def read_record(path: Path, *digests: Callable[[Any], str]) -> Record | None:
    """Return the record in a file, or None unless its digest is one of `digests` of its content."""
    if os.path.isfile(path) and not os.path.islink(path):  # Reading a pipe would block.
        with suppress(OSError, ValueError):
            return decode_record(SIDE_FILE.read(path), *digests)
    return None


def decode_record(content: bytes, *digests: Callable[[Any], str]) -> Record | None:
    """Return the record in a file's content, as `read_record` does."""
    with suppress(ValueError, RecursionError, TypeError, KeyError):
        signed = json.loads(content)
        if any(each(signed["record"]) == signed["digest"] for each in digests):
            return msgspec.convert(signed["record"], Record)
    return None


def encode_record(record: Record, edit: Callable[[str], str] = str) -> bytes:
    """Return the content of `RECORD_FILE`. `edit` may first change the record's JSON text."""
    document = json.loads(edit(msgspec.json.encode(record, order="deterministic").decode()))
    return msgspec.json.encode({"digest": content_digest(document), "record": document}) + b"\n"


def write_record(folder: Path, record: Record) -> None:
    """Replace a folder's record, and then its spare. Raise OSError."""
    content = encode_record(record)
    replace_files({folder / name: content for name in (RECORD_FILE, SPARE_FILE)}, folder)
