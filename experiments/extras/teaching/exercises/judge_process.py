"""The process that judges one student's file, with limits on its CPU time and memory.

It reads a `Request` from its standard input, and writes the `Verdict` as the last line of its
output. Both are JSON. The limit is on CPU time, so the machine's load does not change a verdict.
"""

import math
import mmap
import os
import resource
import signal
import sys
import time
from contextlib import suppress
from typing import Any, NamedTuple, NoReturn

import msgspec

from actors import operating_system
from experiments.extras.teaching.exercises.catalogue import EXERCISES, find_exercise
from experiments.extras.teaching.exercises.judge import Verdict, failure, judge
from experiments.extras.teaching.exercises.submission import Mistake, decode, line_of, load

GRACE_S = 2
"""CPU time after the limit in which the process can still report, before the kernel kills it."""

RESERVE_BYTES = 16 << 20
"""Memory that the process sets aside, and frees to report that a file has exhausted the rest."""


class Limits(NamedTuple):
    """The resource limits per file."""

    seconds: int
    """CPU time."""
    memory_mb: int
    """Memory on top of what Paxoscope itself uses."""


class Request(NamedTuple):
    """A file to judge."""

    content: bytes
    exercise: str
    """The name of the file's exercise; empty if that is unknown."""
    limits: Limits


class _TimeIsUp(BaseException):
    """The CPU time of a file is up. Code that catches Exception does not catch it."""


def main() -> NoReturn:
    """Answer one request, and exit."""
    request = msgspec.json.decode(sys.stdin.buffer.read(), type=Request)
    output = sys.stdout.buffer
    sys.stdout = sys.stderr = None  # Students may call `print`, which now does nothing.
    output.write(b"\n" + msgspec.json.encode(_judge_with_limits(request)))
    output.flush()
    os._exit(0)  # Finalizers of the student's objects must not write after the verdict.


def load_exercises() -> None:
    """Import all that judging needs, by loading the files that students get."""
    for exercise in EXERCISES:
        with suppress(Mistake):  # Some lack the method that students must write.
            load(exercise, exercise.source)


def _judge_with_limits(request: Request) -> Verdict:
    """Limit the resources of this process, and return the verdict on a file."""
    exercise, limits = find_exercise("", request.exercise), request.limits
    # The kernel sends SIGXCPU at the soft limit, and kills the process at the hard limit.
    signal.signal(signal.SIGXCPU, _raise_time_is_up)
    soft_limit_s = math.ceil(time.process_time()) + limits.seconds
    resource.setrlimit(resource.RLIMIT_CPU, (soft_limit_s, soft_limit_s + GRACE_S))
    resource.setrlimit(resource.RLIMIT_NPROC, (0, 0))  # A child would get the limits anew.
    reserve = mmap.mmap(-1, RESERVE_BYTES)
    operating_system.limit_memory(limits.memory_mb << 20)
    try:
        try:
            return judge(decode(request.content), request.exercise)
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
