"""The way of a request from its client into a batch: admission, the queue, and its timer."""

from collections.abc import Callable, Iterator

from actors.protocols.config import Config
from actors.protocols.execution.batcher import Batcher
from actors.protocols.execution.client_sessions import ClientSessions
from actors.protocols.execution.executor import Executor
from actors.protocols.node import EffectBuffer
from actors.protocols.request_batch import RequestBatch

BATCH = "batch"


class Admission(ClientSessions):
    """Client sessions whose admitted requests wait in a `batcher`."""

    def __init__(self, config: Config, out: EffectBuffer, batcher: Batcher) -> None:
        super().__init__(config, out)
        self.batcher = batcher

    def take_unexecuted(
        self, executor: Executor, reply: Callable[[RequestBatch], None]
    ) -> RequestBatch | None:
        """Return the new requests to order. Pass the replies to executed ones to `reply`."""
        requests = self.take_new_requests()
        if requests is not None and self.has_copies:
            reply(executor.find_replies(requests))
            return self.select_pending(requests)
        return requests

    def due_batches(self, has_room: Callable[[], bool], now: float) -> Iterator[RequestBatch]:
        """Yield the batches that are due, as long as `has_room` says that the window allows one.

        Set a timer if the next batch is due later.
        """
        while (due_at := self.batcher.due_at) is not None and due_at <= now and has_room():
            yield self.batcher.take()
        if due_at is not None and due_at > now:
            self._out.wake_by(BATCH, due_at)

    def gauges(self) -> dict[str, float]:
        """Return the numbers of pending and of queued requests."""
        return {"pending_requests": self.pending, "batcher_requests": self.batcher.queued_requests}

    def counts(self) -> dict[str, float]:
        """Return the numbers of admitted, batched and answered requests."""
        return {**super().counts(), **self.batcher.counts()}
