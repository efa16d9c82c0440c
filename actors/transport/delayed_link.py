"""The frames in flight on an emulated link, each with its own due time. Nothing here does I/O.

A call in a `DelayQueue` takes over 500 bytes. So only the first send has one, and the small sends
behind it are packed into blocks. As in a `SendQueue`, large messages are never copied.
"""

import struct
from collections import deque
from collections.abc import Callable
from functools import partial

from actors.transport.clock import Clock, DelayQueue
from actors.transport.framing import LENGTH, Frames
from actors.transport.send_queue import VECTORED_CHUNK_BYTES

_HEAD = struct.Struct("<dB")
"""Precedes a send in a block: its due time and its frame count. Frames state their own sizes."""

_FRAMES_MAX = 255
"""The highest frame count that fits into `_HEAD`."""

_BLOCK_BYTES = 4096
"""The size at which a block is complete."""


class DelayedLink:
    """Passes the frames of each send to `write` when they are due, in the order of the sends."""

    def __init__(self, clock: Clock, write: Callable[[Frames], object]) -> None:
        self.clock = clock
        self.size_bytes = 0
        """The size of all frames in flight."""
        self._write = write
        self._first = DelayQueue(clock)
        self._has_first = False
        self._behind: deque[bytearray | tuple[float, Frames]] = deque()
        """Blocks of small sends, and large sends with their due times."""

    def put(self, due_at: float, packed: Frames) -> None:
        """Write frames at `due_at`, but after earlier frames."""
        self.size_bytes += packed.size_bytes
        if not self._has_first:
            self._schedule(due_at, packed)
        elif packed.size_bytes >= VECTORED_CHUNK_BYTES * len(packed.chunks):
            self._behind.append((due_at, packed))
        elif packed.size_bytes >= _BLOCK_BYTES or packed.count > _FRAMES_MAX:
            joined = Frames(packed.count, packed.size_bytes, [b"".join(packed.chunks)])
            self._behind.append((due_at, joined))
        else:
            self._append_small(_HEAD.pack(due_at, packed.count) + b"".join(packed.chunks))

    def flush(self) -> None:
        """Write all frames now. The link must not be used again."""
        self._first.flush()

    def _append_small(self, record: bytes) -> None:
        block = self._behind[-1] if self._behind else None
        if not isinstance(block, bytearray) or len(block) >= _BLOCK_BYTES:
            self._behind.append(bytearray(record))
        elif len(block) + len(record) < _BLOCK_BYTES:
            block += record
        else:
            self._behind[-1] = block + record  # A copy has no spare capacity.

    def _schedule(self, due_at: float, packed: Frames) -> None:
        self._has_first = True
        self._first.put(due_at, packed.size_bytes, partial(self._deliver, packed))

    def _deliver(self, packed: Frames) -> None:
        self.size_bytes -= packed.size_bytes
        self._has_first = False
        if self._behind:  # Before the write, which may fail.
            self._schedule(*self._take())
        self._write(packed)

    def _take(self) -> tuple[float, Frames]:
        """Remove the next send, and return its due time and its frames."""
        entry = self._behind[0]
        if not isinstance(entry, bytearray):
            self._behind.popleft()
            return entry
        due_at, count = _HEAD.unpack_from(entry)
        stop = _HEAD.size
        for _ in range(count):
            stop += LENGTH.size + LENGTH.unpack_from(entry, stop)[0]
        chunk = bytes(entry[_HEAD.size : stop])
        del entry[:stop]
        if not entry:
            self._behind.popleft()
        return due_at, Frames(count, len(chunk), [chunk])
