"""Group commit without I/O: a message leaves only after the writes before it are synced.

Only one sync runs at a time. Writes that arrive meanwhile go with the next one, so a slower disk
makes larger groups. Real journals (`group_commit`) and simulated disks both use this barrier.
"""

import math
from collections import deque

from actors.protocols.node import ReplaceRecords, Send, Store

Write = Store | ReplaceRecords


def size_of(write: Write) -> int:
    """Return how many bytes a disk has to write."""
    return len(write.record) if isinstance(write, Store) else write.size


class SyncBarrier:
    """The unsynced writes of a node, and the messages that wait for them."""

    def __init__(self) -> None:
        self.needs_sync = False
        """Whether new messages must wait for a sync."""
        self.syncing: list[Write] = []
        """The writes of the sync that runs, if one does."""
        self.queued: deque[Write] = deque()
        """The writes of later syncs."""
        self._write_count = 0
        self._required_count = 0  # New messages wait until this many writes are synced.
        self._delayed: deque[tuple[int, Send]] = deque()
        """The messages that wait, each after the number of writes that must be synced for it."""

    def write(self, effect: Write) -> None:
        """Queue a write. Later messages wait for it, unless it is a `lazy` record."""
        self.queued.append(effect)
        self._write_count += 1
        if isinstance(effect, ReplaceRecords) or not effect.lazy:
            self._required_count = self._write_count
            self.needs_sync = True

    def delay_until_synced(self, effect: Send) -> None:
        """Delay a message until the writes before it are synced."""
        self._delayed.append((self._required_count, effect))

    def begin_sync(self, bytes_max: float = math.inf) -> int:
        """Begin to sync the queued writes, until they exceed `bytes_max`; return their bytes."""
        assert not self.syncing, "another sync is running"
        size = 0
        while self.queued and size <= bytes_max:
            self.syncing.append(write := self.queued.popleft())
            size += size_of(write)
        return size

    def end_sync(self) -> list[Send]:
        """Complete the sync and return the messages that may be sent now, in order."""
        self.syncing = []
        synced_count = self._write_count - len(self.queued)
        self.needs_sync = self._required_count > synced_count
        released: list[Send] = []
        while self._delayed and self._delayed[0][0] <= synced_count:
            _, send = self._delayed.popleft()
            released.append(send)
        return released

    def discard(self) -> None:
        """Drop the unsynced writes, and the messages that wait for them."""
        self.syncing = []
        self.needs_sync = False
        self._required_count = 0
        self.queued.clear()
        self._delayed.clear()
