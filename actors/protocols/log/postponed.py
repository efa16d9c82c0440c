"""Keeps the messages that a replica may not handle yet, because it is too far behind.

If it dropped them, each value would cross its link twice: as a proposal, and again by catch-up. A
replica whose link is half full of proposals would then never catch up.

A kept proposal is no vote, and is in no promise. For safety, it is merely a delayed message.
"""

from collections import deque

from actors.protocols.config import Config
from actors.protocols.log.log import ENTRY_BYTES


def postponed_bytes_max(config: Config) -> int:
    """Return how much a lagging replica keeps of what it cannot use yet."""
    return max(config.retained_log_bytes_max, config.frame_bytes_max)


class Postponed[Item]:
    """A queue of up to `postponed_bytes_max`."""

    def __init__(self, config: Config) -> None:
        self._free_bytes = postponed_bytes_max(config)
        self._queue: deque[tuple[Item, int]] = deque()  # Each item has its size in bytes.

    @property
    def first(self) -> Item | None:
        """The earliest message, or None."""
        return self._queue[0][0] if self._queue else None

    @property
    def last(self) -> Item | None:
        """The latest message, or None."""
        return self._queue[-1][0] if self._queue else None

    def add(self, item: Item, value_bytes: int = 0) -> None:
        """Keep a message whose value has this size, if it fits. Otherwise catch-up replaces it."""
        size_bytes = value_bytes + ENTRY_BYTES
        if size_bytes <= self._free_bytes:
            self._queue.append((item, size_bytes))
            self._free_bytes -= size_bytes

    def drop_first(self) -> None:
        """Drop the earliest message."""
        _, size_bytes = self._queue.popleft()
        self._free_bytes += size_bytes

    def clear(self) -> None:
        """Drop all messages."""
        while self._queue:
            self.drop_first()
