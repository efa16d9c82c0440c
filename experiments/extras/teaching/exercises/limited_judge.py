"""Judges students' files in parallel, each in its own `judge_process`.

A file that never ends, takes too much memory or crashes only fails itself. If its process dies,
writes too much or misses a generous wall-clock deadline, the file fails. A process is given only
its own file, and its output is only parsed as JSON.
"""

import os
import time
from collections import deque
from collections.abc import Iterator, Sequence
from contextlib import suppress
from multiprocessing.connection import wait

import msgspec

from actors.runtime.cores import available_cores
from experiments.extras.teaching.exercises import judge_process
from experiments.extras.teaching.exercises.catalogue import Exercise
from experiments.extras.teaching.exercises.judge import Verdict, failure
from experiments.extras.teaching.exercises.judge_process import Limits, Request
from experiments.extras.teaching.exercises.sandbox import Python
from experiments.extras.teaching.exercises.submitted_files import SubmittedFile

SANDBOX_TRIAL = f"import {judge_process.__name__} as process, psutil; process.load_exercises()"
"""Code that fails in a sandbox that lacks something that judging needs."""

_JUDGE = f"import {judge_process.__name__} as process; process.main()"

SLOWDOWN_MAX = 20
"""The wall-clock deadline, as a multiple of the CPU limit. It allows for a busy machine."""

OUTPUT_BYTES_MAX = 1 << 16
"""A verdict has less than 1 kB."""


def judge_files(
    files: Sequence[SubmittedFile], limits: Limits, python: Python, exercise: Exercise | None = None
) -> Iterator[tuple[SubmittedFile, Verdict]]:
    """Yield the verdict on each file, in order of completion.

    Without `exercise`, each file is judged for the one that it names.
    """
    waiting = deque(files)
    running: list[_Job] = []
    try:
        while waiting or running:
            while waiting and len(running) < available_cores():
                file = waiting.popleft()
                running.append(_Job(file, exercise or file.exercise, limits, python))
                running[-1].send_request()
            readable = wait([job.descriptor for job in running], timeout=1)
            for job in [*running]:
                has_ended = job.descriptor in readable and not job.read_more()
                if has_ended or time.monotonic() > job.deadline_s:
                    running.remove(job)
                    job.stop()
                    yield job.file, job.verdict()
    finally:
        for job in running:
            job.stop()


class _Job:
    """A file, and the process that judges it."""

    def __init__(
        self, file: SubmittedFile, exercise: Exercise | None, limits: Limits, python: Python
    ) -> None:
        self.file = file
        self.deadline_s = time.monotonic() + SLOWDOWN_MAX * limits.seconds
        self._exercise = exercise
        self._limits = limits
        self._output = b""
        self._process = python.start(_JUDGE)
        assert self._process.stdout is not None
        self.descriptor = self._process.stdout.fileno()

    def send_request(self) -> None:
        """Give the process its file."""
        name = self._exercise.name if self._exercise else ""
        assert self._process.stdin is not None
        with suppress(BrokenPipeError), self._process.stdin as pipe:  # The process may have died.
            pipe.write(msgspec.json.encode(Request(self.file.content, name, self._limits)))

    def read_more(self) -> bool:
        """Read the available output, and return whether to wait for more."""
        chunk = os.read(self.descriptor, OUTPUT_BYTES_MAX)
        self._output += chunk
        return bool(chunk) and len(self._output) < OUTPUT_BYTES_MAX

    def stop(self) -> None:
        """Kill the process, which ends its sandbox too, and close its pipes."""
        with self._process:
            self._process.kill()

    def verdict(self) -> Verdict:
        """Return the verdict that the process has written, or a failure if there is none."""
        with suppress(msgspec.DecodeError, UnicodeDecodeError, RecursionError):
            return msgspec.json.decode(self._output.rpartition(b"\n")[2], type=Verdict)
        reason = f"the code crashed Python, or ran for more than {self._limits.seconds} s"
        return failure(self._exercise, reason)
