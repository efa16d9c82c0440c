"""The bytes that wait for one connection while its socket is full. Nothing here does I/O.

An event loop would keep a record for each write, which in uvloop takes about 900 bytes. This queue
joins small frames into blocks instead, so its memory stays close to its `size_bytes`. It never
copies large messages, which it shares with the queues of their other receivers.
"""

from collections import deque

from actors.transport.framing import READ_BYTES, Frames

VECTORED_CHUNK_BYTES = 4096
"""The mean chunk size from which a write is vectored. Smaller chunks are joined."""

WRITE_BYTES = READ_BYTES
"""The size at which a block, or a write from the queue, is complete: one read of the peer."""


class SendQueue:
    """A FIFO queue of the bytes of frames."""

    def __init__(self) -> None:
        self.size_bytes = 0
        self._chunks: deque[bytes | bytearray] = deque()
        """Shared chunks of large frames, and this queue's own blocks of small ones."""

    def put(self, packed: Frames) -> None:
        """Append frames."""
        self.size_bytes += packed.size_bytes
        if packed.size_bytes >= VECTORED_CHUNK_BYTES * len(packed.chunks):
            self._chunks += packed.chunks
            return
        block = self._chunks[-1] if self._chunks else None
        if isinstance(block, bytearray) and len(block) < WRITE_BYTES:
            block += b"".join(packed.chunks)
        else:
            self._chunks.append(bytearray().join(packed.chunks))

    def take(self) -> list[bytes | bytearray]:
        """Remove and return the first chunks, until they reach `WRITE_BYTES`. They never change.

        An event loop frees a write only when all of it has left, so it must not get a whole queue.
        """
        taken: list[bytes | bytearray] = []
        size_bytes = 0
        while self._chunks and size_bytes < WRITE_BYTES:
            taken.append(self._chunks.popleft())
            size_bytes += len(taken[-1])
        self.size_bytes -= size_bytes
        return taken
