"""Changes the record of a result folder, as other commands and other programs would."""

from pathlib import Path

from msgspec.structs import replace

from experiments.storage.record import (
    RECORD_FILE,
    SPARE_FILE,
    Code,
    Record,
    Unfinished,
    write_record,
)
from experiments.storage.store import stored_record


def change_record(folder: Path, **fields) -> None:
    write_record(
        folder, replace(stored_record(folder) or Record.begun_by(Code.installed()), **fields)
    )


def lose_record(folder: Path) -> None:
    for name in (RECORD_FILE, SPARE_FILE):
        (folder / name).unlink()


def mark_unfinished(folder: Path, command: Unfinished = "run") -> None:
    change_record(folder, unfinished=command)


def mark_finished(folder: Path) -> None:
    change_record(folder, unfinished="")


def pretend_release(folder: Path, release: str = "0.9.0") -> None:
    """Make a folder look as if another release with a record had begun it."""
    change_record(folder, code=Code(release, "other"))


def pretend_edit(folder: Path) -> None:
    """Make a folder look as if the measuring code had been edited since it began."""
    pretend_release(folder, Code.installed().release)
