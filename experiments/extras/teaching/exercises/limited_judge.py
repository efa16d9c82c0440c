"""Judges students' files, each in a child process with limits on CPU time and memory.

A file that never ends, takes too much memory or crashes only fails itself. The limit is on CPU
time, so the load of the machine does not change a verdict. The child sends its verdict through a
pipe. If the child dies, or misses a generous wall-clock deadline, the parent fails the file.
"""

import mmap
import multiprocessing
import os
import resource
import signal
import time
from collections import deque
from collections.abc import Iterator, Sequence
from contextlib import suppress
from multiprocessing.connection import Connection, wait
from multiprocessing.process import BaseProcess
from typing import Any, NamedTuple, NoReturn

import msgspec

from actors import operating_system
from actors.runtime.cores import available_cores
from experiments.extras.teaching.exercises.catalogue import Exercise
from experiments.extras.teaching.exercises.judge import Verdict, failure, judge
from experiments.extras.teaching.exercises.submission import Mistake, decode, line_of
from experiments.extras.teaching.exercises.submitted_files import SubmittedFile
from experiments.search_path import without_users_code

GRACE_S = 2
"""CPU time after the limit in which a child can still report, before the kernel kills it."""

RESERVE_BYTES = 16 << 20
"""Memory that a child sets aside, and frees to report that a file has exhausted the rest."""

SLOWDOWN_MAX = 20
"""The wall-clock deadline, as a multiple of the CPU limit. It allows for a busy machine."""


class Limits(NamedTuple):
    """The resource limits per file."""

    seconds: int
    """CPU time."""
    memory_mb: int
    """Memory on top of what Paxoscope itself uses."""


class _Job(NamedTuple):
    """A file that a process is judging."""

    file: SubmittedFile
    process: BaseProcess
    deadline_s: float
    """When the process is killed, by `time.monotonic`."""


class _TimeIsUp(BaseException):
    """The CPU time of a file is up. Code that catches Exception does not catch it."""


def judge_files(
    files: Sequence[SubmittedFile], limits: Limits, exercise: Exercise | None = None
) -> Iterator[tuple[SubmittedFile, Verdict]]:
    """Yield the verdict on each file, in order of completion.

    Without `exercise`, each file is judged for the one that it names.
    """
    # Children start quickly, because the fork server has already imported everything.
    context = multiprocessing.get_context("forkserver")
    context.set_forkserver_preload([__name__])
    os.environ["PYTHONHASHSEED"] = "0"  # Otherwise, sets have another order each time.
    no_verdict_reason = f"the code crashed Python, or ran for more than {limits.seconds} s"
    waiting = deque(files)
    running: dict[Any, _Job] = {}  # By the connection on which the verdict arrives.
    try:
        while waiting or running:
            while waiting and len(running) < available_cores():
                file = waiting.popleft()
                receiving_end, sending_end = context.Pipe(duplex=False)
                arguments = sending_end, file, exercise or file.exercise, limits
                process = context.Process(target=_judge_in_child, args=arguments, daemon=True)
                with without_users_code():
                    process.start()
                sending_end.close()
                deadline_s = time.monotonic() + SLOWDOWN_MAX * limits.seconds
                running[receiving_end] = _Job(file, process, deadline_s)
            ended: set[Any] = set(wait(list(running), timeout=1))
            now_s = time.monotonic()
            overdue = {connection for connection, job in running.items() if now_s > job.deadline_s}
            for connection in ended | overdue:
                job = running.pop(connection)
                verdict = _receive_verdict(connection) if connection in ended else None
                job.process.kill()
                job.process.join()
                yield job.file, verdict or failure(exercise or job.file.exercise, no_verdict_reason)
    finally:
        for job in running.values():
            job.process.kill()


def _receive_verdict(connection: Connection) -> Verdict | None:
    """Return what a process has sent, or None if it has died."""
    with suppress(EOFError, OSError, msgspec.DecodeError):
        return msgspec.json.decode(connection.recv_bytes(), type=Verdict)
    return None


def _judge_in_child(
    connection: Connection, file: SubmittedFile, exercise: Exercise | None, limits: Limits
) -> None:
    """Judge a file in a process with limits."""
    signal.signal(signal.SIGINT, signal.SIG_IGN)  # The parent process ends this one.
    null_device = os.open(os.devnull, os.O_RDWR)
    # The student's code may print or read input, so redirect stdin, stdout and stderr.
    for stream in range(3):
        os.dup2(null_device, stream)
    connection.send_bytes(msgspec.json.encode(_judge_with_limits(file, exercise, limits)))


def _judge_with_limits(file: SubmittedFile, exercise: Exercise | None, limits: Limits) -> Verdict:
    """Limit the CPU time and memory of this process, and return the verdict on a file."""
    # The kernel sends SIGXCPU at the soft limit, and kills the process at the hard limit.
    signal.signal(signal.SIGXCPU, _raise_time_is_up)
    soft_limit_s = int(time.process_time()) + limits.seconds
    resource.setrlimit(resource.RLIMIT_CPU, (soft_limit_s, soft_limit_s + GRACE_S))
    reserve = mmap.mmap(-1, RESERVE_BYTES)
    operating_system.limit_memory(limits.memory_mb << 20)
    try:
        try:
            return judge(decode(file.content), exercise.name if exercise else file.stem)
        finally:
            operating_system.stop_memory_checks()  # They would interrupt the handlers below.
    except Mistake as mistake:
        return failure(exercise, str(mistake), line=mistake.line)
    except _TimeIsUp as error:
        reason = f"the code runs for more than {limits.seconds} s, probably in an infinite loop"
        return failure(exercise, reason, line=line_of(error, exercise))
    except (MemoryError, operating_system.MemoryExceeded) as error:
        reserve.close()
        reason = f"the code needs more than {limits.memory_mb} MB of memory"
        return failure(exercise, reason, line=line_of(error, exercise))


def _raise_time_is_up(*_: Any) -> NoReturn:
    signal.signal(signal.SIGXCPU, signal.SIG_IGN)  # The kernel repeats the signal each second.
    raise _TimeIsUp
