"""An array of floats that the actors of a host share by mapping the same file."""

import fcntl
import mmap
import os
from collections.abc import MutableSequence
from pathlib import Path
from threading import Lock
from typing import cast

from actors import operating_system

BUDGET_SUFFIX = ".budget"
"""The end of the name of each shared file. An actor must not be paused while it locks one."""


class SharedNumbers:
    """`count` floats, initially 0. Without a `path`, they are private to this object.

    Hold `lock` to change them. If a process dies, the operating system releases its lock. Raise
    OSError if there is no space for the file.
    """

    def __init__(self, count: int, path: Path | None = None) -> None:
        size_bytes = 8 * count
        self._file = -1  # Without a file, `mmap` gives memory that is not shared.
        if path is not None:
            self._file = os.open(path, os.O_RDWR | os.O_CREAT | os.O_CLOEXEC, 0o600)
            # Without its space, the first write to the memory would end this process by a signal.
            operating_system.allocate(self._file, size_bytes)
        memory = memoryview(mmap.mmap(self._file, size_bytes)).cast("d")
        self.values = cast(MutableSequence[float], memory)
        # Private numbers need no lock, and `Lock` is the quickest context manager.
        self.lock = Lock() if path is None else _FileLock(self._file)

    def close(self) -> None:
        """Close the file. The numbers stay readable."""
        if self._file >= 0:
            os.close(self._file)
            self._file = -1
            self.lock = Lock()


class _FileLock:
    """Locks a file against other processes, but not against other threads."""

    def __init__(self, file: int) -> None:
        self._file = file

    def __enter__(self) -> None:
        fcntl.flock(self._file, fcntl.LOCK_EX)

    def __exit__(self, *_: object) -> None:
        fcntl.flock(self._file, fcntl.LOCK_UN)
