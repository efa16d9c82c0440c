"""The rows of the latest runs, before they are merged into the table of runs.

Rewriting that table takes longer with every run. So a large sweep does it rarely, and first appends
each row to `runs.journal`. It also holds a lock on this file, and removes it once
all rows are merged.

An entry has the size and the checksum of a row, and the row as MessagePack. The checksum includes
the table that the rows follow. So entries are void once a table with their rows has replaced it.
"""

import errno
import fcntl
import os
import zlib
from contextlib import ExitStack, suppress
from pathlib import Path
from struct import Struct
from typing import Any, Self

import numpy as np
from msgspec import msgpack

from actors import operating_system
from experiments.results.atomic_files import errors_name

JOURNAL_FILE = "runs.journal"

Row = dict[str, Any]

_HEAD = Struct("<II")
_ENCODER = msgpack.Encoder(enc_hook=np.generic.item)


def rows(journal: bytes, table: bytes) -> list[Row]:
    """Return the rows in a journal that follow a table of runs, up to an incomplete one.

    Read the journal before the table: its rows may be merged meanwhile.
    """
    found = []
    base = zlib.crc32(table)
    at = 0
    while at + _HEAD.size <= len(journal):
        size, checksum = _HEAD.unpack_from(journal, at)
        at += _HEAD.size + size
        row = journal[at - size : at]
        if len(row) < size or zlib.crc32(row, base) != checksum:
            break
        found.append(msgpack.decode(row))
    return found


class Journal:
    """The journal of a result folder, as its only writer while entered.

    Entering raises BlockingIOError if there is another writer, also on another machine. Leaving
    removes the file if it is empty.
    """

    def __init__(self, folder: Path) -> None:
        self._folder = folder
        self._path = folder / JOURNAL_FILE
        self._opened = ExitStack()
        self._descriptor = -1
        self._size = 0
        self._base = 0

    def __enter__(self) -> Self:
        with ExitStack() as opening, errors_name(self._folder):
            # This keeps earlier versions away, which lock the folder. It works on one machine only.
            self._lock(opening, self._folder, os.O_RDONLY)
            # On NFS, other machines see the lock of a file that is open for writing.
            flags = os.O_RDWR | os.O_CREAT | os.O_NOFOLLOW
            self._descriptor = self._lock(opening, self._path, flags)
            if not self._is_there():  # Another writer has removed it since.
                raise BlockingIOError(errno.EAGAIN, os.strerror(errno.EAGAIN))
            self._opened = opening.pop_all()
        return self

    @property
    def is_empty(self) -> bool:
        """Whether the journal has no rows. A sweep that was killed may have left some."""
        return os.fstat(self._descriptor).st_size == 0

    def _is_there(self) -> bool:
        """Return whether the locked file is still the one in the folder."""
        with suppress(FileNotFoundError):
            return os.path.samestat(os.fstat(self._descriptor), self._path.stat())
        return False

    @staticmethod
    def _lock(opening: ExitStack, path: Path, flags: int) -> int:
        descriptor = os.open(path, flags, 0o666)
        opening.callback(os.close, descriptor)
        fcntl.flock(descriptor, fcntl.LOCK_EX | fcntl.LOCK_NB)
        return descriptor

    def __exit__(self, *_: object) -> None:
        with self._opened:
            if self.is_empty and self._is_there():
                self._path.unlink()

    def follow(self, table: bytes) -> None:
        """Remove all rows. Those that are appended from now on follow this table of runs."""
        with errors_name(self._path):
            os.ftruncate(self._descriptor, 0)
        self._size = 0
        self._base = zlib.crc32(table)

    def append(self, row: Row) -> None:
        """Append a row and sync it to disk."""
        content = _ENCODER.encode(row)
        entry = _HEAD.pack(len(content), zlib.crc32(content, self._base)) + content
        with errors_name(self._path):
            if os.pwrite(self._descriptor, entry, self._size) < len(entry):
                raise OSError(errno.ENOSPC, os.strerror(errno.ENOSPC))
            operating_system.sync(self._descriptor)
        self._size += len(entry)
