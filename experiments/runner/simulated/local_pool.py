"""Calls a function on many items at the same time, in processes of this machine.

`WorkerPool` is the interface, which `ray_pool` also implements with Ray tasks. A process that dies
fails its own call and no other.
"""

import gc
import multiprocessing
import os
import signal
import time
import traceback
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import AbstractContextManager, suppress
from contextvars import ContextVar
from itertools import islice
from multiprocessing import resource_tracker
from multiprocessing.connection import Connection, wait
from multiprocessing.process import BaseProcess
from threading import Thread
from typing import Any, NamedTuple, Protocol

from actors.plugins.extensions import importing_users_code
from actors.runtime.cores import available_cores
from experiments.errors import RunFailed, WorkerLost
from experiments.search_path import without_users_code
from experiments.signals import signals_deferred

REPORT_INTERVAL_S = 0.5
"""The minimum time between two reports of a call."""

_send_report: ContextVar[Callable[[float], None]] = ContextVar("send_report")


class Submitted(NamedTuple):
    """A call has been handed to a worker."""


class Report(NamedTuple):
    """How far a call that is still running has come, in a unit of its own choice."""

    done: float


def report(done: float) -> None:
    """Report the progress of the current call to its caller, if that is a `LocalWorkerPool`."""
    if send := _send_report.get(None):
        send(done)


class WorkerPool(AbstractContextManager["WorkerPool"], Protocol):
    """Executes calls while it is entered; leaving it cancels those that are running.

    Entering raises RunFailed if no call is possible.
    """

    count: int
    """How many calls can run at once, at least 1; known once it is entered."""

    def submit[T, R](self, work: Callable[[T], R], item: T) -> Any:
        """Start `work(item)` and return its call. `work` is a module-level function."""

    def wait(self, calls: Sequence[Any]) -> Iterator[tuple[Any, Any]]:
        """Wait until a call has ended, or for a few seconds; yield those that have ended.

        Each comes with what it returned or raised, or with WorkerLost if its process died. A call
        that comes with a `Report` has not ended. Raises ConnectionFailed if all workers are lost.
        """


def map_unordered[T, R](
    workers: WorkerPool,
    work: Callable[[T], R],
    items: Iterable[T],
    at_once: int | None = None,
    tries: int = 1,
) -> Iterator[tuple[T, Submitted | Report | R | Exception]]:
    """Call `work` on each item, and yield pairs of an item and an event of its call.

    The events of a call are, in this order: `Submitted`, any number of `Report`s, and what
    it returned or raised. At most `at_once` calls run at the same time. A call whose process dies
    is retried, up to `tries` times in all.
    """
    items = iter(items)
    running_max = min(workers.count, at_once or workers.count)
    running: dict[Any, tuple[T, int]] = {}  # For each call: its item, and the attempts so far.
    ended: list[tuple[T, R | Exception]] = []
    while True:
        started = list(islice(items, running_max - len(running)))
        for item in started:
            running[workers.submit(work, item)] = item, 1
        # Results are yielded only here, so that all workers are busy while the caller handles them.
        yield from ended
        yield from ((item, Submitted()) for item in started)
        if not running:
            return
        ended = []
        for call, result in workers.wait(list(running)):
            item, attempts = running[call]
            if isinstance(result, Report):
                yield item, result
                continue
            del running[call]
            if isinstance(result, WorkerLost) and attempts < tries:
                running[workers.submit(work, item)] = item, attempts + 1
            else:
                ended.append((item, result))


class LocalWorkerPool(WorkerPool):
    """Up to `count` processes of this machine, by default one for each core.

    They end with this process, even if it is killed.
    """

    def __init__(self, count: int | None = None) -> None:
        self.count = count or available_cores()
        self._processes: dict[Connection, BaseProcess] = {}
        self._idle: list[Connection] = []

    def __exit__(self, *_: object) -> None:
        for process in self._processes.values():
            process.kill()
        for process in self._processes.values():
            process.join()
        self._processes = {}
        self._idle = []

    def submit[T, R](self, work: Callable[[T], R], item: T) -> Connection:
        """Start `work(item)` in an idle process, or in a new one."""
        connection = self._idle.pop() if self._idle else self._start()
        with suppress(BrokenPipeError):  # The process has died, as `wait` reports.
            connection.send((work, item))
        return connection

    @signals_deferred()  # A process whose start is cut short would print a traceback.
    def _start(self) -> Connection:
        """Start a worker process, and return the connection to it."""
        parent_end, child_end = multiprocessing.Pipe()
        # A child that is forked from a process with threads, as Ray has, may hang.
        context = multiprocessing.get_context("spawn")
        process = context.Process(
            target=_serve, args=(child_end, gc.get_threshold()[0]), daemon=True
        )
        # `process.start` would start the resource tracker, and that unblocks SIGINT.
        with without_users_code():
            resource_tracker.ensure_running()
        # The child inherits the blocked SIGINT, so that only this process reacts to Ctrl-C.
        former_mask = signal.pthread_sigmask(signal.SIG_BLOCK, {signal.SIGINT})
        try:
            with without_users_code():
                process.start()
        except OSError as error:
            raise RunFailed(f"cannot start a worker process: {error.strerror}") from error
        finally:
            signal.pthread_sigmask(signal.SIG_SETMASK, former_mask)
        child_end.close()
        self._processes[parent_end] = process
        return parent_end

    def wait(self, calls: Sequence[Connection]) -> Iterator[tuple[Any, Any]]:
        """Wait until a call ends or reports; yield each of these calls with its message."""
        for connection in wait(calls):
            assert isinstance(connection, Connection)
            try:
                result = connection.recv()
                if not isinstance(result, Report):
                    self._idle.append(connection)
            except EOFError, OSError:  # It may have died in the middle of its result.
                del self._processes[connection]
                result = WorkerLost("its process died")
            yield connection, result


def _serve(connection: Connection, gc_objects: int) -> None:
    """Be a worker: receive calls and send back their results, until the parent process ends.

    It collects garbage as rarely as its parent, which speeds up the imports of its first call.
    """
    gc.set_threshold(gc_objects)
    Thread(target=_exit_with_parent, daemon=True).start()
    with suppress(EOFError), importing_users_code():
        while True:
            work, item = connection.recv()
            _send_report.set(_make_report_sender(connection))
            try:
                result = work(item)
            except Exception as error:
                error.add_note(traceback.format_exc())  # The stack is lost on the way.
                result = error
            connection.send(result)


def _make_report_sender(connection: Connection) -> Callable[[float], None]:
    """Return a function that sends a call's reports, at most one every `REPORT_INTERVAL_S`."""
    sent_at = time.monotonic()

    def send(done: float) -> None:
        nonlocal sent_at
        if time.monotonic() >= sent_at + REPORT_INTERVAL_S:
            sent_at = time.monotonic()
            connection.send(Report(done))

    return send


def _exit_with_parent() -> None:
    parent = multiprocessing.parent_process()
    assert parent is not None, "this is no child"
    parent.join()
    os._exit(1)
