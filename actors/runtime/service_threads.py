"""Measures the CPU time of the threads that a service starts, so that a soft quota can charge it.

These are all threads that `threading` starts after `watch`, unless they are `exempt`. Ray has
started its own by then. The threads of native libraries are invisible here.

A process has one `SERVICE_THREADS`, because a module's thread pool outlives a run.
"""

import sys
import threading
import time
from collections.abc import Callable
from functools import partial

from actors.operating_system import cpu_clock_of_thread


class ServiceThreads:
    """The threads of a service, running or ended. A clock is read only while its thread runs."""

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._clocks: dict[int, Callable[[], float]] = {}
        self._ended_s = 0.0
        self._of_thread = threading.local()

    def watch(self) -> None:
        """Measure each thread that starts from now on."""
        threading.setprofile(self._on_start)  # The only public hook that runs in each new thread.

    def exempt(self) -> None:
        """Stop measuring the calling thread, which pays for itself."""
        vars(self._of_thread).clear()

    def cpu_s(self) -> float:
        """Return the threads' total CPU time so far."""
        if not self._clocks:
            return self._ended_s
        with self._lock:
            return self._ended_s + sum(read() for read in self._clocks.values())

    def _on_start(self, *_: object) -> None:
        sys.setprofile(None)
        thread = threading.get_ident()
        with self._lock:
            self._clocks[thread] = cpu_clock_of_thread()
        self._of_thread.end = _OnDeletion(partial(self._on_end, thread))

    def _on_end(self, thread: int) -> None:
        if thread == threading.get_ident():  # A fork deletes the values of all other threads.
            with self._lock:
                self._ended_s += time.thread_time()
                del self._clocks[thread]


class _OnDeletion:
    """Calls a function when it is deleted. An ending thread deletes its own local values."""

    def __init__(self, call: Callable[[], None]) -> None:
        self._call = call

    def __del__(self) -> None:
        self._call()


SERVICE_THREADS = ServiceThreads()
