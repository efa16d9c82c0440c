"""Writes the records of a node to its journal file, many in one sync (group commit).

A message must not leave before the records ahead of it are durable. `SyncBarrier` keeps track of
that without any I/O. `GroupCommit` does the writing, in a thread, so that the node keeps running.

The barrier has the writes of the running sync in `syncing`, and later ones in `queued`. Its flag
`needs_sync` is set while a new message would have to wait for any of them.

A write is a `Store`, which appends a record, or a `ReplaceRecords`, which rewrites the journal.
"""

import asyncio
import math
from collections.abc import Awaitable, Callable, Sequence
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from itertools import chain
from typing import Any, NamedTuple, cast

from actors.protocols.node import Effect, ReplaceRecords, Send, Store
from actors.runtime.journal import RecordFile
from actors.runtime.service_threads import SERVICE_THREADS
from actors.runtime.soft_quota import SoftQuota
from actors.runtime.sync_barrier import SyncBarrier, Write, size_of


class DiskModel(NamedTuple):
    """An emulated disk, whose delay takes the place of a real sync.

    Records are still written to the file, without a sync. That is enough for them to survive if the
    process is killed.
    """

    sync: Callable[[int], Awaitable[object]]
    """Begins a sync, given its size in bytes."""
    bytes_max: float
    """A sync covers records until they exceed this size."""


class GroupCommit:
    """Stores the records of a node, and holds its messages back meanwhile, in order.

    `release` is called with messages that may leave. `fail` is called with the error of a sync.
    Then nothing more is stored, and the messages that are held back never leave. The writing thread
    pays the host's `quota`.
    """

    def __init__(
        self,
        journal: RecordFile,
        release: Callable[[Sequence[Send]], None],
        fail: Callable[[Exception], None],
        model: DiskModel | None = None,
        quota: SoftQuota | None = None,
    ) -> None:
        self._journal = journal
        self._release = release
        self._fail = fail
        self._model = model
        self._quota = quota
        self._loop = asyncio.get_running_loop()
        self._thread = ThreadPoolExecutor(1, initializer=SERVICE_THREADS.exempt)
        """The thread that writes. A thread keeps the CPU affinity with which it has started, so one
        from a shared pool could still be pinned to the cores of an earlier run.
        """
        self._barrier = SyncBarrier()

    def process(self, effects: Sequence[Effect]) -> list[Effect]:
        """Store records; return, in order, the effects that wait for no sync."""
        barrier = self._barrier
        at_once: list[Effect] = []
        for effect in effects:
            if isinstance(effect, Write):
                barrier.write(effect)
            elif isinstance(effect, Send) and barrier.needs_sync:
                barrier.delay_until_synced(effect)
            else:
                at_once.append(effect)
        self._sync_if_needed()
        return at_once

    def close(self) -> None:
        """Wait for the write that is under way, and store nothing more."""
        self._barrier.discard()
        self._thread.shutdown()

    def _sync_if_needed(self) -> None:
        """Begin a real or a modelled sync, if none is running and messages would wait for one."""
        barrier = self._barrier
        model = self._model
        if barrier.syncing or not barrier.needs_sync:
            return
        # A modelled disk limits the size of a sync. But if the journal is to be replaced, one sync
        # takes all queued writes, because the new journal supersedes the records before it.
        replaces_journal = ReplaceRecords in map(type, barrier.queued)
        barrier.begin_sync(math.inf if model is None or replaces_journal else model.bytes_max)
        write = partial(self._write, barrier.syncing)
        sync: asyncio.Future[Any]
        if model is None:
            sync = self._loop.run_in_executor(self._thread, write)
        else:
            size = 0
            for effect in barrier.syncing:
                if isinstance(effect, ReplaceRecords):
                    size = 0  # Its size covers the whole new journal.
                size += size_of(effect)
            written = self._loop.run_in_executor(self._thread, partial(write, sync=False))
            sync = asyncio.gather(written, model.sync(size))
        sync.add_done_callback(self._on_synced)

    def _write(self, writes: Sequence[Write], *, sync: bool = True) -> None:
        """Combine the writes into one write to the journal. This runs in the writing thread."""
        records: list[bytes] = []
        replaces_journal = False
        for write in writes:
            if isinstance(write, Store):
                records.append(write.record)
            else:
                # A replacement may keep some of the earlier records: those in the file, and those
                # of this group. After a first replacement, `records` is the whole journal.
                earlier = records if replaces_journal else chain(self._journal.read(), records)
                records = write.applied_to(earlier)
                replaces_journal = True
        self._journal.write(records, replace=replaces_journal, sync=sync)
        if self._quota is not None:
            self._quota.pay()

    def _on_synced(self, sync: asyncio.Future[Any]) -> None:
        if error := sync.exception():
            self._fail(cast(Exception, error))  # The sync never ends, so no other one begins.
            return
        released = self._barrier.end_sync()
        self._sync_if_needed()  # First, so that the disk works while the messages are encoded.
        self._release(released)
