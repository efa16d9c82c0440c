"""Writes generated files, such as the parts of a paper, into a folder that may have a user's files.

A file is replaced only if the folder's *ledger* lists its present content, which shows
that Paxoscope wrote it and that nobody has edited it. The ledger only grows, and a content is
entered before it is written. So an interrupted or concurrent write never blocks the next one.

Releases up to 1.2 kept no ledger. Their files may have been edited, so they get a backup.
"""

import itertools
import os
from collections import defaultdict
from collections.abc import Callable, Collection, Mapping
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple

import msgspec

from actors import operating_system
from actors.notation.formatting import listed
from experiments.errors import InputError
from experiments.storage.atomic_files import (
    errors_name,
    is_inside,
    make_folder,
    replace_file,
    replace_files,
)
from experiments.storage.ownership import give_to_sudo_user
from experiments.storage.table_files import digest
from experiments.terminal import note

LEDGER_FILE = ".paxoscope-ledger"
"""Has a line of JSON for each content that a file has had: its output, its name and its digest."""
BACKUP_FOLDER = "paxoscope-backup"

_NAMES_MAX = 8
"""The most files that a message names."""

_FILE_BYTES_MAX = 500_000_000
"""Far above any generated file."""

_Entry = tuple[str, str, str]


class Output(NamedTuple):
    """The files that a command generates in a folder. Their names are paths relative to it."""

    name: str
    """Tells these files from those of other outputs in the same folder."""
    folder: Path
    remedy: str = ""
    """What a user can do besides moving the files that are in the way, such as "use --out"."""
    looks_generated: Callable[[Path], bool] = lambda _: False
    """Returns whether Paxoscope may have written an existing file, in a folder without a ledger."""

    def check(self, names: Collection[str]) -> None:
        """Raise InputError if `write` would refuse these files. Call this before slow work."""
        self._to_back_up(names)

    def write(self, contents: Mapping[str, bytes]) -> None:
        """Write all files. Those of earlier calls stay, since the user may include them elsewhere.

        Raise InputError, and write nothing, if a user's file is in the way. Raise OSError.
        """
        changed = [name for name in contents if self._content(name) != contents[name]]
        to_back_up = self._to_back_up(changed)
        make_folder(self.folder)
        if to_back_up:
            back_up(self.folder, to_back_up, "of an earlier release")
        self._enter([*to_back_up.items(), *contents.items()])
        paths = {self.folder / name: contents[name] for name in changed}
        for parent in {path.parent for path in paths}:
            make_folder(parent)
        replace_files(paths, self.folder)

    def is_unedited(self, name: str) -> bool:
        """Return whether a file is as Paxoscope has written it."""
        content = self._content(name)
        return content is not None and digest(content) in self._read_ledger().get(name, ())

    def _to_back_up(self, names: Collection[str]) -> dict[str, bytes]:
        """Return the files of an earlier release among these. Raise InputError for a user's."""
        existing = {name: self._content(name) for name in names if self._is_taken(name)}
        ledger = self._read_ledger()  # Only now, so that it lists what others have just written.
        to_back_up, refused = {}, []
        for name, content in existing.items():
            if content is None:
                refused.append(name)
            elif digest(content) in ledger.get(name, ()):
                continue
            elif not ledger and self.looks_generated(self.folder / name):
                to_back_up[name] = content
            else:
                refused.append(name)
        if os.path.lexists(self.folder / LEDGER_FILE) and self._content(LEDGER_FILE) is None:
            refused.append(LEDGER_FILE)
        if refused:
            them = "it" if len(refused) == 1 else "them"
            remedy = ", or ".join(filter(None, [f"move or delete {them}", self.remedy]))
            reason = f"would replace {_listed(refused)}, which you have edited or added"
            raise InputError(
                f"{self.folder}: {reason}, so the {self.name} was not written; {remedy}"
            )
        return to_back_up

    def _is_taken(self, name: str) -> bool:
        """Return whether something exists at a name, or in place of one of its folders."""
        path = self.folder / name
        parents = (self.folder / parent for parent in Path(name).parents[:-1])
        is_blocked = any(os.path.lexists(parent) and not parent.is_dir() for parent in parents)
        return os.path.lexists(path) or is_blocked or not is_inside(path, self.folder)

    def _content(self, name: str) -> bytes | None:
        """Return the content of a regular file. A link or a huge file is always the user's."""
        path = self.folder / name
        if os.path.isfile(path) and not path.is_symlink() and is_inside(path, self.folder):
            return path.read_bytes() if path.stat().st_size <= _FILE_BYTES_MAX else None
        return None

    def _read_ledger(self) -> dict[str, set[str]]:
        """Return the digests that each file of this output has had."""
        digests = defaultdict(set)
        for line in (self._content(LEDGER_FILE) or b"").splitlines():
            with suppress(ValueError, msgspec.DecodeError):  # A power cut may leave half a line.
                output, name, file_digest = msgspec.json.decode(line, type=_Entry)
                if output == self.name:
                    digests[name].add(file_digest)
        return dict(digests)

    def _enter(self, files: Collection[tuple[str, bytes]]) -> None:
        """Append the contents that the ledger lacks, and sync it to disk."""
        ledger = self._read_ledger()
        entries = [(self.name, name, digest(content)) for name, content in files]
        new = [entry for entry in entries if entry[2] not in ledger.get(entry[1], ())]
        if not new:
            return
        path = self.folder / LEDGER_FILE
        lines = msgspec.json.Encoder().encode_lines(new)
        with errors_name(path), path.open("a+b") as file:
            give_to_sudo_user(path)
            file.seek(max(0, file.tell() - 1))
            has_half_line = file.read() not in (b"", b"\n")
            file.write(b"\n" + lines if has_half_line else lines)
            file.flush()
            operating_system.sync(file.fileno())


def back_up(folder: Path, contents: Mapping[str, bytes], origin: str) -> None:
    """Copy files that are about to be replaced into a new folder beside them, and tell the user."""
    suffixes = itertools.chain([""], (f"-{number}" for number in itertools.count(2)))
    folders = (folder / f"{BACKUP_FOLDER}{suffix}" for suffix in suffixes)
    backup = next(each for each in folders if not os.path.lexists(each))
    for name, content in contents.items():
        make_folder((backup / name).parent)
        replace_file(backup / name, content)
    note(f"replacing {_listed(contents)} {origin}; {backup} has a copy, with any edits of yours")


def _listed(names: Collection[str]) -> str:
    shown = sorted(names)[:_NAMES_MAX]
    if len(names) > len(shown):
        shown.append(f"{len(names) - len(shown):,} more")
    return listed(shown)
