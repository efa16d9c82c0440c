"""Group commit: messages leave only after the records that were stored before them are durable.

Syncs run in a thread, one at a time. Records that a node stores meanwhile go with the next one, so
a slower disk makes larger groups.
"""

import asyncio
from bisect import bisect_right
from collections import deque
from collections.abc import Awaitable, Callable, Sequence
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from itertools import accumulate
from typing import Any, NamedTuple, cast

from actors.protocols.node import Effect, ReplaceRecords, Send, Store
from actors.runtime.journal import RecordFile


class DiskModel(NamedTuple):
    """Takes the place of real syncs. Records are still written, which survives a killed process."""

    sync: Callable[[int], Awaitable[object]]
    """Begins a sync of so many bytes."""
    bytes_max: float
    """A sync covers records until they exceed this size."""


class GroupCommit:
    """Stores the records of a node, and holds its messages back meanwhile, in order.

    `release` is called with messages that may leave. `fail` is called with the error of a sync.
    Then nothing more is stored, and the messages that are held back never leave.
    """

    def __init__(
        self,
        journal: RecordFile,
        release: Callable[[Sequence[Send]], None],
        fail: Callable[[Exception], None],
        model: DiskModel | None = None,
    ) -> None:
        self._journal = journal
        self._release = release
        self._fail = fail
        self._model = model
        self._loop = asyncio.get_running_loop()
        self._thread = ThreadPoolExecutor(1)
        """Its own, so that it runs on the cores of this host and not on those of an earlier run."""
        self._running: asyncio.Future[Any] | None = None
        """The sync that runs, or that has failed."""
        self._records: list[bytes] = []
        """Records for later syncs."""
        self._replaces = False
        """Whether they replace all earlier records."""
        self._stored = self._needed = self._covered = self._synced = 0
        """Numbers of records: all, those that messages wait for, with and without this sync."""
        self._held: deque[tuple[int, Send]] = deque()
        """Messages, each with the number of records that it waits for."""

    def process(self, effects: Sequence[Effect]) -> list[Effect]:
        """Store records; return, in order, the effects that wait for no sync."""
        at_once: list[Effect] = []
        for effect in effects:
            if isinstance(effect, Store):
                self._records.append(effect.record)
                self._stored += 1
                self._needed = self._needed if effect.lazy else self._stored
            elif isinstance(effect, ReplaceRecords):
                self._records, self._replaces = list(effect.records), True
                self._needed = self._stored = self._stored + 1
            elif isinstance(effect, Send) and self._needed > self._synced:
                self._held.append((self._needed, effect))
            else:
                at_once.append(effect)
        self._sync_if_needed()
        return at_once

    def close(self) -> None:
        """Wait for the write that is under way, and store nothing more."""
        self._needed = 0
        self._thread.shutdown()

    def _sync_if_needed(self) -> None:
        if self._needed <= self._synced or self._running is not None:
            return
        count, model = len(self._records), self._model
        if model is not None and not self._replaces:
            count = bisect_right([*accumulate(map(len, self._records))], model.bytes_max) + 1
        records, self._records = self._records[:count], self._records[count:]
        write = partial(self._journal.write, records, replace=self._replaces)
        self._covered, self._replaces = self._stored - len(self._records), False
        if model is None:
            self._running = self._loop.run_in_executor(self._thread, write)
        else:
            written = self._loop.run_in_executor(self._thread, partial(write, sync=False))
            self._running = asyncio.gather(written, model.sync(sum(map(len, records))))
        self._running.add_done_callback(self._on_synced)

    def _on_synced(self, sync: asyncio.Future[Any]) -> None:
        if error := sync.exception():
            self._fail(cast(Exception, error))
            return
        self._running, self._synced = None, self._covered
        released = []
        while self._held and self._held[0][0] <= self._synced:
            released.append(self._held.popleft()[1])
        self._sync_if_needed()  # First, so that the disk works while the messages are encoded.
        self._release(released)
