"""Groups requests into batches.

A batch leaves when the window has a free slot and the batch is full or has waited for `delay_s`.
With a delay of 0, an idle system sends each request at once, and a busy one fills its batches.
"""

from actors.protocols.request_batch import RequestBatch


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
        self._waiting: list[RequestBatch] = []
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
        waiting = RequestBatch.concatenate(self._waiting)
        batch, rest = waiting.split(waiting.count_fitting(self._bytes_max, self._requests_max))
        self._waiting = [rest] if rest.count else []
        self._bytes = rest.encoded_bytes if rest.count else 0
        self.queued_requests = rest.count
        self._batches_sent += 1
        self._taken_requests += batch.count
        self._taken_bytes += batch.encoded_bytes
        return batch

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
        self.queued_requests = 0
        self._bytes = 0
