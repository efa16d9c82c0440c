"""Frames on a byte stream: a little-endian u32 length, then a body of that many bytes.

The body is a msgpack array of messages. Nothing here does I/O.
"""

import struct
from collections.abc import Iterator, Sequence

import msgspec

from actors.protocols.types import LocalProtocolError, RemoteProtocolError

LENGTH = struct.Struct("<I")
ARRAY_HEAD_BYTES_MAX = 5
FRAME_BYTES_MIN = LENGTH.size + 1
"""The overhead of a frame with few messages."""

FULL_FRAME_BYTES = 1 << 20
"""Larger frames are split, so that a receiver can start before everything has arrived."""

READ_BYTES = 256 << 10
"""The capacity of a connection's buffer, unless a single frame needs more."""


class FrameReader:
    """Splits a stream of bytes into the bodies of frames.

    Fill `writable_buffer`, call `advance`, and take the frames. The buffer never exceeds
    `READ_BYTES` or one frame. `frame_bytes_max` may be raised while reading.
    """

    def __init__(self, frame_bytes_max: int) -> None:
        self.frame_bytes_max = frame_bytes_max
        self._buffer = memoryview(b"")
        self._start = self._stop = 0  # The bytes between them were read, but not taken yet.

    @property
    def is_mid_frame(self) -> bool:
        """Whether a part of a frame has been read."""
        return self._start < self._stop

    def writable_buffer(self) -> memoryview:
        """Return the buffer for the next bytes. Bodies that were taken before become invalid.

        It is never empty if all complete frames were taken.
        """
        if self._start == self._stop and len(self._buffer) > READ_BYTES:  # Nothing is unread.
            self._start = self._stop = 0
            return self._buffer
        # Move the unread bytes to the front, of a larger buffer if their frame needs one.
        unread = self._buffer[self._start : self._stop]
        capacity = LENGTH.size + min(READ_BYTES, self.frame_bytes_max)
        if self._stop - self._start >= LENGTH.size:
            capacity = max(capacity, LENGTH.size + self._body_bytes())
        if capacity > len(self._buffer):
            self._buffer = memoryview(bytearray(capacity))
            self._buffer[: len(unread)] = unread
        elif self._start:
            self._buffer[: len(unread)] = unread
        self._start, self._stop = 0, len(unread)
        return self._buffer[len(unread) :]

    def advance(self, count: int) -> None:
        """Mark the first `count` bytes of `writable_buffer` as filled."""
        self._stop += count

    def take_frames(self) -> Iterator[memoryview]:
        """Yield the bodies of complete frames, which are valid until the next `writable_buffer`.

        Raise RemoteProtocolError if a frame is longer than `frame_bytes_max`.
        """
        while self._stop - self._start >= LENGTH.size:
            start = self._start + LENGTH.size
            stop = start + self._body_bytes()
            if stop > self._stop:
                return
            self._start = stop
            yield self._buffer[start:stop]

    def _body_bytes(self) -> int:
        length: int = LENGTH.unpack_from(self._buffer, self._start)[0]
        if length > self.frame_bytes_max:
            raise RemoteProtocolError(f"frame of {length} bytes, {self.frame_bytes_max} allowed")
        return length


class Frames(msgspec.Struct, gc=False):
    """Consecutive frames, which share their messages with the frames of other receivers."""

    count: int
    size_bytes: int
    chunks: list[bytes]
    """The head of each frame, followed by its messages. No chunk is empty."""


def frames(encoded: Sequence[bytes], frame_bytes_max: int, *, apart: bool = False) -> Frames:
    """Pack encoded messages into as few frames as possible, or with `apart` into one each.

    Raise LocalProtocolError if a message is too large for a frame.
    """
    capacity = 0 if apart else min(FULL_FRAME_BYTES, frame_bytes_max) - ARRAY_HEAD_BYTES_MAX
    size = sum(map(len, encoded))
    if len(encoded) == 1 or 0 < size <= capacity:  # One frame, without a step per message.
        head = _head(len(encoded), size, frame_bytes_max)
        return Frames(1, len(head) + size, [head, *encoded])
    chunks: list[bytes] = []
    first, size = 0, 0
    for index, message in enumerate(encoded):
        if index > first and size + len(message) > capacity:
            chunks.append(_head(index - first, size, frame_bytes_max))
            chunks += encoded[first:index]
            first, size = index, 0
        size += len(message)
    if encoded:
        chunks.append(_head(len(encoded) - first, size, frame_bytes_max))
        chunks += encoded[first:]
    return Frames(len(chunks) - len(encoded), sum(map(len, chunks)), chunks)


def frame(body: bytes) -> bytes:
    """Return the frame of a body."""
    return LENGTH.pack(len(body)) + body


def _head(count: int, messages_bytes: int, frame_bytes_max: int) -> bytes:
    """Return what precedes the `count` messages of a frame."""
    array_head = _SHORT_HEADS[count] if count < len(_SHORT_HEADS) else _long_head(count)
    body_bytes = len(array_head) + messages_bytes
    if body_bytes > frame_bytes_max:
        raise LocalProtocolError(f"message of {body_bytes} bytes, {frame_bytes_max} allowed")
    return LENGTH.pack(body_bytes) + array_head


_SHORT_HEADS = [bytes((0x90 | count,)) for count in range(16)]
"""The heads of msgpack arrays of 0 to 15 elements ("fixarray")."""


def _long_head(count: int) -> bytes:
    """Return the head of a msgpack array of `count` elements ("array 16" or "array 32")."""
    if count < 1 << 16:
        return b"\xdc" + count.to_bytes(2, "big")
    return b"\xdd" + count.to_bytes(4, "big")
