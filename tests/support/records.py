"""Changes the record of a result folder, as other commands and other programs would."""

from pathlib import Path

import pytest
from msgspec.structs import replace

from experiments.runner import other_program
from experiments.storage import record
from experiments.storage.record import Code, Record, Unfinished, read_record, write_record


def change_record(folder: Path, **fields) -> None:
    write_record(
        folder, replace(read_record(folder) or Record.begun_by(Code.installed()), **fields)
    )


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


def pretend_upgrade(monkeypatch: pytest.MonkeyPatch) -> None:
    """Give the installed code a later version than any stored folder has.

    Between releases, it has the last one's version, so that release's folders count as edited.
    """
    for module in (record, other_program):
        monkeypatch.setattr(module, "__version__", "999.0.0")
