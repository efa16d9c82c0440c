"""Groups requests into batches.

A batch leaves when the window has a free slot and the batch is full or has waited for `delay_s`.
With a delay of 0, an idle system sends each request at once, and a busy one fills its batches.
"""

from collections import deque

from actors.protocols.request_batch import (
    HEADER_BYTES,
    REQUEST_HEADER_BYTES,
    SIZE_BYTES,
    VARIABLE_SIZE,
    RequestBatch,
)


class Batcher:
    """Queued requests, in order of arrival.

    `bytes_max` limits an encoded batch; a larger single request is a batch of its own.
    `requests_max` limits its requests (0 = no limit). `delay_s` is the longest wait for a fuller
    batch.
    """

    def __init__(self, bytes_max: int, delay_s: float, requests_max: int = 0) -> None:
        self._bytes_max = bytes_max
        self._requests_max = requests_max
        self._delay_s = delay_s
        self._waiting: deque[RequestBatch] = deque()
        self._size = 0
        """The size that each payload has had since the queue was last empty, or `VARIABLE_SIZE`."""
        self._payload_bytes = 0
        self._bytes = 0
        self._oldest_at = 0.0
        self.queued_requests = 0
        """Number of queued requests."""
        self._batches_sent = 0
        self._taken_requests = 0
        self._taken_bytes = 0

    def add(self, requests: RequestBatch, now: float) -> None:
        """Append requests, if there are any."""
        if not requests.count:
            return
        if not self.queued_requests:
            self._oldest_at = now
            self._size = requests.payloads.size
        elif requests.payloads.size != self._size:
            self._size = VARIABLE_SIZE
        self._payload_bytes += len(requests.payloads.buffer)
        self._waiting.append(requests)
        self.queued_requests += requests.count
        self._bytes += requests.encoded_bytes

    @property
    def due_at(self) -> float | None:
        """When the next batch is due, or None if no request is queued."""
        if not self.queued_requests:
            return None
        is_full = self._bytes >= self._bytes_max or (
            self._requests_max and self.queued_requests >= self._requests_max
        )
        return self._oldest_at if is_full else self._oldest_at + self._delay_s

    def is_due(self, now: float) -> bool:
        """Return whether the next batch is due."""
        due_at = self.due_at
        return due_at is not None and due_at <= now

    def take(self) -> RequestBatch:
        """Return the next batch. Requires a queued request."""
        batch = RequestBatch.join(self._take_parts())
        self.queued_requests = rows = self.queued_requests - batch.count
        self._payload_bytes -= len(batch.payloads.buffer)
        row_bytes = REQUEST_HEADER_BYTES + (SIZE_BYTES if self._size == VARIABLE_SIZE else 0)
        self._bytes = HEADER_BYTES + rows * row_bytes + self._payload_bytes if rows else 0
        self._batches_sent += 1
        self._taken_requests += batch.count
        self._taken_bytes += batch.encoded_bytes
        return batch

    def _take_parts(self) -> list[RequestBatch]:
        """Remove the requests of the next batch, without touching those behind them."""
        parts: list[RequestBatch] = []
        room_bytes, room_rows = self._bytes_max, self._requests_max or self.queued_requests
        do_all_fit = self._bytes <= room_bytes and self.queued_requests <= room_rows
        if do_all_fit and self._size != VARIABLE_SIZE:  # The fast path, without a backlog.
            parts += self._waiting
            self._waiting.clear()
            return parts
        while room_rows and self._waiting:
            first = self._waiting[0]
            if first.payloads.size != self._size:
                first = first.with_sizes()
            part, rest = first.split(first.count_fitting(room_bytes, room_rows))
            if parts and part.encoded_bytes > room_bytes:
                break
            parts.append(part)
            if rest.count:
                self._waiting[0] = rest
                break
            self._waiting.popleft()
            room_bytes -= part.encoded_bytes - HEADER_BYTES
            room_rows -= part.count
        return parts

    def counts(self) -> dict[str, float]:
        """Return the numbers of batches, of their requests and of their encoded bytes."""
        return {
            "batches": self._batches_sent,
            "batch_requests": self._taken_requests,
            "batch_bytes": self._taken_bytes,
        }

    def clear(self) -> None:
        """Drop all queued requests."""
        self._waiting.clear()
        self.queued_requests = self._payload_bytes = self._bytes = 0
