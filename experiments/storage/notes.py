"""A sweep's title, note and parent. They are kept apart from the suite, so edits change no ids."""

from collections.abc import Mapping
from pathlib import Path

import msgspec

from experiments.errors import InputError
from experiments.storage.atomic_files import replace_file
from experiments.storage.side_files import read_side_file

NOTES_FILE = "notes.json"
LENGTHS_MAX = {"title": 200, "note": 10_000}


class Notes(msgspec.Struct, frozen=True, omit_defaults=True, forbid_unknown_fields=True):
    """Plain text about a sweep."""

    title: str = ""
    """Replaces the first line of the suite's description."""
    note: str = ""
    parent: str = ""
    """The sweep that this one reruns, as a path relative to the folder that contains this one."""


class StaleEditError(Exception):
    """An edit would replace text that its author has not seen. `saved` has it, by field."""

    def __init__(self, saved: Mapping[str, str]) -> None:
        super().__init__(f"Not saved: the {' and the '.join(saved)} changed in the meantime.")
        self.saved = saved


def read_notes(folder: Path) -> Notes:
    """Return the notes of a result folder. They are empty if there is no valid file."""
    return read_side_file(folder, NOTES_FILE, Notes) or Notes()


def edit_notes(folder: Path, texts: Mapping[str, str], previous: Mapping[str, str]) -> None:
    """Save the fields of `texts` that differ from the `previous` ones, which their author saw.

    Raise StaleEditError, and save nothing, if someone else has changed one of these fields since.
    A field without a previous text is replaced unchecked.
    """
    stored = msgspec.structs.asdict(read_notes(folder))
    seen = {**stored, **previous}
    changes = {key: text for key, text in texts.items() if text != seen[key]}
    conflicts = {key: stored[key] for key in changes if stored[key] not in (seen[key], texts[key])}
    if conflicts:
        raise StaleEditError(conflicts)
    if changes:
        update_notes(folder, **changes)


def update_notes(folder: Path, **changes: str) -> None:
    """Replace some fields of a folder's notes. Raise InputError or OSError."""
    for key, length_max in LENGTHS_MAX.items():
        if len(changes.get(key, "")) > length_max:
            raise InputError(f"The {key} must have at most {length_max:,} characters.")
    if (folder / NOTES_FILE).exists() and read_side_file(folder, NOTES_FILE, Notes) is None:
        raise InputError(f"{folder / NOTES_FILE} is damaged or not Paxoscope's. Fix or move it.")
    notes = msgspec.structs.replace(read_notes(folder), **changes)
    replace_file(folder / NOTES_FILE, msgspec.json.format(msgspec.json.encode(notes)) + b"\n")
