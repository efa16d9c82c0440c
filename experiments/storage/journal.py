"""An append-only file for the rows of the latest runs, until they are merged into runs.parquet.

Rewriting that table takes longer with every run. So a large sweep does it rarely, and first
appends each row to `runs.journal`. The sweep also holds a lock on this file, and removes the file
once all rows are merged.

An entry is a header with the size and the checksum of a row, and then the row as MessagePack. The
checksum is seeded with the checksum of the table that the rows extend. So once a merge has replaced
the table, leftover entries fail their checksums and are ignored.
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
from experiments.storage.atomic_files import errors_name
from experiments.storage.ownership import give_to_sudo_user

JOURNAL_FILE = "runs.journal"

Row = dict[str, Any]

_HEADER = Struct("<II")
_ENCODER = msgpack.Encoder(enc_hook=np.generic.item)


def rows(journal: bytes, table: bytes) -> list[Row]:
    """Return the rows in a journal that follow a table of runs, up to an incomplete one.

    Read the journal before the table: its rows may be merged meanwhile.
    """
    valid_rows = []
    table_checksum = zlib.crc32(table)
    offset = 0
    while offset + _HEADER.size <= len(journal):
        size, checksum = _HEADER.unpack_from(journal, offset)
        row_start = offset + _HEADER.size
        offset = row_start + size
        row = journal[row_start:offset]
        if len(row) < size or zlib.crc32(row, table_checksum) != checksum:
            break
        valid_rows.append(msgpack.decode(row))
    return valid_rows


class Journal:
    """The journal of a result folder, as its only writer while entered.

    Entering raises BlockingIOError if there is another writer, also on another machine. Leaving
    removes the file if it is empty.
    """

    def __init__(self, folder: Path) -> None:
        self._folder = folder
        self._path = folder / JOURNAL_FILE
        self._opened = ExitStack()
        self._folder_descriptor = self._descriptor = -1
        self._size = 0
        self._table_checksum = 0

    def __enter__(self) -> Self:
        with ExitStack() as opening, errors_name(self._folder):
            # Earlier releases lock only the folder. A folder lock works on one machine only.
            self._folder_descriptor = self._open_and_lock(opening, self._folder, os.O_RDONLY)
            # On NFS, other machines see the lock of a file that is open for writing.
            flags = os.O_RDWR | os.O_CREAT | os.O_NOFOLLOW
            self._descriptor = self._open_and_lock(opening, self._path, flags)
            if not self._is_still_in_folder():  # Another command has removed or renamed one since.
                raise BlockingIOError(errno.EAGAIN, os.strerror(errno.EAGAIN))
            give_to_sudo_user(self._path)
            self._opened = opening.pop_all()
        return self

    @property
    def is_empty(self) -> bool:
        """Whether the journal has no rows. A sweep that was killed may have left some."""
        return os.fstat(self._descriptor).st_size == 0

    def _is_still_in_folder(self) -> bool:
        """Return whether the locked file is in the locked folder, under whatever name that has."""
        with suppress(FileNotFoundError):
            in_folder = os.stat(JOURNAL_FILE, dir_fd=self._folder_descriptor)
            return os.path.samestat(os.fstat(self._descriptor), in_folder)
        return False

    @staticmethod
    def _open_and_lock(opening: ExitStack, path: Path, flags: int) -> int:
        descriptor = os.open(path, flags, 0o666)
        opening.callback(os.close, descriptor)
        fcntl.flock(descriptor, fcntl.LOCK_EX | fcntl.LOCK_NB)
        return descriptor

    def __exit__(self, *_: object) -> None:
        with self._opened:
            if self.is_empty and self._is_still_in_folder():
                os.unlink(JOURNAL_FILE, dir_fd=self._folder_descriptor)

    def follow(self, table: bytes) -> None:
        """Remove all rows. Rows that are appended later extend the table file with this content."""
        with errors_name(self._path):
            os.ftruncate(self._descriptor, 0)
        self._size = 0
        self._table_checksum = zlib.crc32(table)

    def append(self, row: Row) -> None:
        """Append a row and sync it to disk."""
        content = _ENCODER.encode(row)
        entry = _HEADER.pack(len(content), zlib.crc32(content, self._table_checksum)) + content
        with errors_name(self._path):
            if os.pwrite(self._descriptor, entry, self._size) < len(entry):
                raise OSError(errno.ENOSPC, os.strerror(errno.ENOSPC))
            operating_system.sync(self._descriptor)
        self._size += len(entry)
