"""The CPU time of real threads is measured while they run, and after they have ended."""

import sys
import threading
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor

import pytest

from actors.operating_system import is_linux
from actors.runtime.service_threads import ServiceThreads

WORK_S = 0.03


@pytest.fixture
def threads() -> Iterator[ServiceThreads]:
    hook, threads = threading.getprofile(), ServiceThreads()
    threads.watch()
    yield threads
    threading.setprofile(hook)


def work() -> float:
    """Use some CPU time; return the thread's total."""
    until_s = time.thread_time() + WORK_S
    while time.thread_time() < until_s:
        pass
    return time.thread_time()


@pytest.mark.skipif(not is_linux(), reason="macOS cannot read the clock of another thread")
def test_a_thread_counts_once_while_it_runs_and_after_its_end(threads: ServiceThreads) -> None:
    with ThreadPoolExecutor(1) as pool:
        used_s = pool.submit(work).result()
        assert threads.cpu_s() == pytest.approx(used_s, abs=WORK_S / 3)
        assert pool.submit(sys.getprofile).result() is None, "a profiler would slow it down"
    assert threads.cpu_s() == pytest.approx(used_s, abs=WORK_S / 3)


def test_earlier_and_exempt_threads_do_not_count(threads: ServiceThreads) -> None:
    work()
    with ThreadPoolExecutor(1, initializer=threads.exempt) as pool:
        pool.submit(work).result()
    assert threads.cpu_s() < WORK_S / 3
