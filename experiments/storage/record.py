"""A result folder's record of what counts: the code that began it, and its accepted runs.

The runner writes the record when it decides, and readers only select from it. Invariants:

- Every stored run is *accepted*, unless the record names its replacement and the reason.
- The record is written before the row that it concerns. A replacement takes effect once the
  replacing run has a row, so a crash between the two writes hides nothing.
- A record that fails its digest is never used. The importer then derives one from the rows.
"""

from collections.abc import Callable, Collection
from contextlib import suppress
from enum import Enum
from pathlib import Path
from typing import Literal, Self

import msgspec
from msgspec.structs import asdict, replace

from experiments import __version__
from experiments.storage.atomic_files import replace_file
from experiments.storage.measuring_code import digest_on_disk
from experiments.storage.side_files import read_side_file
from experiments.storage.table_files import digest
from experiments.suite.definition import Survey
from experiments.suite.run_config import RunConfig, Value

RECORD_FILE = "record.json"

Unfinished = Literal["", "run", "tune"]
"""The command that has questions left to answer, or "" once it has tried all its runs."""


class Code(msgspec.Struct, frozen=True):
    """The program that measures the runs of a folder."""

    release: str
    digest: str = ""
    """The digest of the measuring code; empty for the releases that wrote no record."""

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
        """Return whether two programs may share a folder, as all releases up to 1.2 did."""
        return self == other or not (self.digest or other.digest)


class Reason(Enum):
    """Why a run was replaced."""

    TRIAL = "it was a trial of a peak search"
    REMEASURED = "its question was measured again with other settings"
    DISTURBED = "it was measured several times on a busy machine, and another attempt was kept"
    ENDED_EARLY = "it ended early, and has a full-length twin"
    DUPLICATE = "a later simulation had the same settings and seed"
    FORMER_RATE = "a release up to 1.2 chose other request rates"


class Replacement(msgspec.Struct, frozen=True, omit_defaults=True):
    """The fate of a run that stays stored, but no longer counts."""

    reason: Reason
    by: str = ""
    """The id of the run that took its place, if any."""


class Record(msgspec.Struct, frozen=True):
    """What the runner has decided about a folder."""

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
    replaced: dict[str, Replacement] = {}
    """The runs that are not accepted, by run_id."""

    @classmethod
    def begun_by(cls, code: Code) -> Self:
        """Return the record of a folder without runs."""
        return cls(code, defaults=asdict(RunConfig()))

    def in_effect(self, stored_ids: Collection[str]) -> Self:
        """Return the record without the replacements by runs that have no row."""
        replaced = {
            run_id: replacement
            for run_id, replacement in self.replaced.items()
            if not replacement.by or replacement.by in stored_ids
        }
        return replace(self, replaced=replaced)

    def accepted_for(self, run_id: str) -> str:
        """Return the id of the accepted run that stands for a run, or "" if none does."""
        for _ in self.replaced:  # No chain of replacements is longer.
            if run_id not in self.replaced:
                break
            run_id = self.replaced[run_id].by
        return run_id


class _Signed(msgspec.Struct):
    digest: str
    record: msgspec.Raw

    @property
    def is_intact(self) -> bool:
        return self.digest == digest(bytes(self.record))


def read_record(folder: Path) -> Record | None:
    """Return a folder's record, or None if it is missing or damaged."""
    signed = read_side_file(folder, RECORD_FILE, _Signed)
    with suppress(ValueError, RecursionError):
        if signed and signed.is_intact:
            return msgspec.json.decode(signed.record, type=Record)
    return None


def encode_record(record: Record) -> bytes:
    """Return the content of `RECORD_FILE`."""
    return _signed(msgspec.json.encode(record, order="deterministic"))


def with_edited_content(file: bytes, edit: Callable[[str], str]) -> bytes:
    """Return a `RECORD_FILE` whose JSON text is edited. A damaged one becomes empty."""
    with suppress(ValueError, RecursionError):
        if (signed := msgspec.json.decode(file, type=_Signed)).is_intact:
            return _signed(edit(bytes(signed.record).decode()).encode())
    return b""


def _signed(content: bytes) -> bytes:
    return msgspec.json.encode(_Signed(digest(content), msgspec.Raw(content))) + b"\n"


def write_record(folder: Path, record: Record) -> None:
    """Replace a folder's record. Raise OSError."""
    replace_file(folder / RECORD_FILE, encode_record(record))
