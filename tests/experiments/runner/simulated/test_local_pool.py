"""Calls run in worker processes, a limited number at once."""

import multiprocessing
import os
import signal
import struct
import subprocess
import sys
import threading
from collections.abc import Callable, Iterator, Sequence
from pathlib import Path
from typing import Any

import psutil
import pytest

from experiments.errors import RunFailed, Terminated, WorkerLost
from experiments.runner.simulated import local_pool
from experiments.runner.simulated.local_pool import (
    LocalWorkerPool,
    Report,
    Submitted,
    map_unordered,
)
from experiments.signals import signals_as_exceptions

TIMEOUT_S = 120.0
"""Not imported from `tests.support.on_ray`, because each worker process would import Ray."""


class ImmediatePool:
    """A worker pool whose calls end as soon as they are submitted."""

    def __init__(self, count: int) -> None:
        self.count = count
        self.submitted: list[int] = []
        self._results: list[Any] = []

    def __enter__(self) -> ImmediatePool:
        return self

    def __exit__(self, *_: object) -> None:
        pass

    def submit(self, work: Callable[[Any], Any], item: Any) -> int:
        self.submitted.append(item)
        self._results.append(work(item))
        return len(self._results) - 1

    def wait(self, calls: Sequence[int]) -> Iterator[tuple[int, Any]]:
        yield calls[0], self._results[calls[0]]


def double(item: int) -> int:
    return 2 * item


@pytest.mark.parametrize(("count", "at_once", "slots"), [(3, None, 3), (3, 2, 2), (2, 9, 2)])
def test_as_many_calls_run_at_once_as_there_are_free_slots(
    count: int, at_once: int | None, slots: int
) -> None:
    """The next call starts before the result of the last one is handled."""
    workers, under_way, ended = ImmediatePool(count), 0, 0
    for item, result in map_unordered(workers, double, range(10), at_once):
        if isinstance(result, Submitted):
            assert item in workers.submitted
            under_way += 1
            assert under_way <= slots
        else:
            ended += 1
            under_way -= 1
            assert result == 2 * item
            assert len(workers.submitted) == min(10, ended + slots)
    assert ended == 10


@pytest.mark.parametrize(("losses", "tries", "begun"), [(0, 3, 1), (2, 3, 3), (9, 3, 3), (9, 1, 1)])
def test_a_lost_call_is_retried_a_limited_number_of_times(
    losses: int, tries: int, begun: int
) -> None:
    workers = ImmediatePool(2)

    def lose_two(item: int) -> int | WorkerLost:
        is_lost = item == 2 and workers.submitted.count(2) <= losses
        return WorkerLost("with its node") if is_lost else item

    ended = dict(map_unordered(workers, lose_two, range(4), tries=tries))
    assert workers.submitted.count(2) == begun
    assert isinstance(ended.pop(2), WorkerLost) == (losses >= tries)
    assert ended == {0: 0, 1: 1, 3: 3}


def count_to(last: int) -> str:
    local_pool.REPORT_INTERVAL_S = 0.0  # Only in the process of the worker.
    for number in range(last):
        local_pool.report(number)
    return "done"


def test_a_call_reports_its_progress_and_keeps_its_process_meanwhile() -> None:
    with LocalWorkerPool(1) as workers:
        events = [event for _, event in map_unordered(workers, count_to, [2, 1])]
    assert events == [Submitted(), Report(0), Report(1), "done", Submitted(), Report(0), "done"]


def process_of(_: int) -> int:
    return os.getpid()


def test_processes_are_reused() -> None:
    with LocalWorkerPool(1) as workers:
        numbers = dict(map_unordered(workers, process_of, range(3)))
    assert len(set(numbers.values())) == 1
    assert os.getpid() not in numbers.values()


def fail_some(item: int) -> int:
    if item == 2:
        os._exit(1)
    return 6 // item


@pytest.mark.system
def test_a_failed_call_does_not_affect_other_calls() -> None:
    with LocalWorkerPool(2) as workers:
        ended = dict(map_unordered(workers, fail_some, range(6)))
    assert isinstance(ended[0], ZeroDivisionError)
    assert "fail_some" in ended[0].__notes__[0], "where it was raised"
    assert isinstance(ended[2], RunFailed)
    assert str(ended[2]) == "its process died"
    assert [ended[item] for item in (1, 3, 4, 5)] == [6, 2, 1, 1]


def test_a_process_that_dies_while_it_sends_its_result_loses_only_this_call() -> None:
    workers, (ours, theirs) = LocalWorkerPool(1), multiprocessing.Pipe()
    workers._processes[ours] = multiprocessing.Process()
    os.write(theirs.fileno(), struct.pack("!i", 100) + b"a part")
    theirs.close()
    [(call, result)] = workers.wait([ours])
    assert (call, type(result)) == (ours, WorkerLost)


@pytest.mark.system
def test_the_death_of_an_idle_process_fails_only_one_call() -> None:
    with LocalWorkerPool(1) as workers:
        ((_, number),) = list(map_unordered(workers, process_of, [0]))[1:]
        assert isinstance(number, int)
        psutil.Process(number).kill()
        _, still_there = psutil.wait_procs([psutil.Process(number)], TIMEOUT_S)
        assert still_there == []
        ended = dict(map_unordered(workers, process_of, range(2)))
    assert isinstance(ended[0], WorkerLost)
    assert isinstance(ended[1], int)


def receives_ctrl_c(_: int) -> bool:
    return signal.SIGINT not in signal.pthread_sigmask(signal.SIG_BLOCK, [])


@pytest.mark.system
def test_worker_processes_ignore_ctrl_c_but_their_parent_does_not() -> None:
    with LocalWorkerPool(1) as workers:
        assert dict(map_unordered(workers, receives_ctrl_c, [0])) == {0: False}
    assert receives_ctrl_c(0)


def wait_for_ever(_: int) -> None:
    threading.Event().wait()


def test_a_signal_during_the_start_of_a_process_waits_until_the_pool_knows_it(monkeypatch) -> None:
    start, started = multiprocessing.context.SpawnProcess.start, []

    def start_and_terminate(process) -> None:
        start(process)
        started.append(process)
        signal.raise_signal(signal.SIGTERM)

    monkeypatch.setattr(multiprocessing.context.SpawnProcess, "start", start_and_terminate)
    with pytest.raises(Terminated), signals_as_exceptions(), LocalWorkerPool(1) as workers:
        workers.submit(abs, -1)
    assert [process.exitcode for process in started] == [-signal.SIGKILL]


def test_leaving_a_pool_kills_its_processes_and_no_others() -> None:
    context = multiprocessing.get_context("spawn")
    others = context.Process(target=wait_for_ever, args=(0,), daemon=True)
    others.start()
    before = set(multiprocessing.active_children())
    with LocalWorkerPool(1) as workers:
        workers.submit(wait_for_ever, 0)
        (ours,) = set(multiprocessing.active_children()) - before
    assert not ours.is_alive()
    assert others.is_alive()
    others.kill()
    others.join(TIMEOUT_S)


def test_the_reason_is_reported_if_no_process_can_be_started(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    def refuse(_: object) -> None:
        raise OSError(11, "Resource temporarily unavailable")

    monkeypatch.setattr(multiprocessing.context.SpawnProcess, "start", refuse)
    with (
        LocalWorkerPool(3) as workers,
        pytest.raises(RunFailed, match=r"Resource temporarily"),
    ):
        list(map_unordered(workers, double, range(5)))


ORPHANS = """
import sys
from experiments.runner.simulated.local_pool import LocalWorkerPool
from tests.experiments.runner.simulated.test_local_pool import wait_for_ever

if __name__ == "__main__":
    with LocalWorkerPool(2) as workers:
        workers.submit(wait_for_ever, 0)
        workers.submit(wait_for_ever, 0)
        print("started", flush=True)
        sys.stdin.readline()
"""


@pytest.mark.long
def test_worker_processes_end_when_their_parent_is_killed(tmp_path: Path) -> None:
    program = tmp_path / "orphans.py"
    program.write_text(ORPHANS)
    environment = os.environ | {"PYTHONPATH": str(Path(__file__).parents[4])}
    with subprocess.Popen(
        [sys.executable, str(program)],
        env=environment,
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
    ) as parent:
        assert parent.stdout is not None
        parent.stdout.readline()
        children = psutil.Process(parent.pid).children()
        assert len(children) >= 2
        parent.kill()
    _, still_there = psutil.wait_procs(children, TIMEOUT_S)
    assert still_there == []
