"""A simulated disk. Synced records survive a crash, and so does a random prefix of the others.

Messages that a node sends after storing a record wait here until the record is synced. Only one
sync runs at a time. It covers everything written before it began (group commit).
"""

import math
import random
from collections import deque
from collections.abc import Callable

from actors.protocols.node import ReplaceRecords, Send, Store


class DiskFullError(Exception):
    """The disk has no space for a record."""


class Disk:
    """Records of one address. They outlive its node."""

    def __init__(self) -> None:
        self.records: list[bytes] = []
        """Records on stable storage. A restarted node reads them."""
        self.keeps_records = True
        """Whether it stores them. If no node restarts, they would only take memory."""
        self.is_full = False
        """Whether every further write fails."""
        self.observer: Callable[[bytes], None] | None = None
        """Gets each record as soon as no crash can undo it."""
        self.holds_up = False
        """Whether new messages must wait for a sync."""
        self.is_syncing = False
        self._unsynced: deque[Store | ReplaceRecords] = deque()
        self._written = 0  # Number of writes so far.
        self._needed = 0  # New messages wait until this many writes are synced.
        self._covered = 0  # The current sync covers this many writes.
        self._waiting: deque[tuple[int, Send]] = deque()

    def fill(self) -> None:
        """Let every further write fail. The node crashes when it next stores a record."""
        self.is_full = True

    def write(self, effect: Store | ReplaceRecords) -> None:
        """Append a write. Raises DiskFullError if the disk is full."""
        if self.is_full:
            raise DiskFullError
        self._unsynced.append(effect)
        self._written += 1
        if isinstance(effect, ReplaceRecords) or not effect.lazy:
            self._needed = self._written
            self.holds_up = True

    def hold(self, effect: Send) -> None:
        """Delay a message until the writes before it are synced."""
        self._waiting.append((self._needed, effect))

    def begin_sync(self, bytes_max: float = math.inf) -> int:
        """Begin to sync the writes so far, until they exceed `bytes_max`; return their bytes.

        No other sync may be running.
        """
        assert not self.is_syncing
        self.is_syncing = True
        self._covered, size = self._written - len(self._unsynced), 0
        for write in self._unsynced:
            size += len(write.record) if isinstance(write, Store) else sum(map(len, write.records))
            self._covered += 1
            if size > bytes_max:
                break
        return size

    def end_sync(self) -> list[Send]:
        """Complete the sync and return the messages that may be sent now, in order."""
        self.is_syncing = False
        first_unsynced = self._written - len(self._unsynced)
        for _ in range(first_unsynced, self._covered):
            self._apply(self._unsynced.popleft())
        self.holds_up = self._needed > self._covered
        released: list[Send] = []
        while self._waiting and self._waiting[0][0] <= self._covered:
            released.append(self._waiting.popleft()[1])
        return released

    def lose_unsynced(self) -> None:
        """Discard all unsynced writes, which is the worst case of the `crash` that must follow."""
        self._unsynced.clear()

    def crash(self, rng: random.Random) -> None:
        """Keep a random prefix of the unsynced writes. Discard the delayed messages."""
        for _ in range(rng.randint(0, len(self._unsynced)) if self._unsynced else 0):
            self._apply(self._unsynced.popleft())
        self._unsynced.clear()
        self._waiting.clear()
        self.is_syncing = self.holds_up = False
        self._needed = self._covered = self._written

    def _apply(self, effect: Store | ReplaceRecords) -> None:
        if not self.keeps_records:
            return
        if isinstance(effect, ReplaceRecords):
            self.records = list(effect.records)
        else:
            self.records.append(effect.record)
            if self.observer is not None:
                self.observer(effect.record)
