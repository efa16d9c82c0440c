"""Runs `paxoscope` in a separate process."""

import os
import signal
import subprocess
import sys
import time
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from pathlib import Path
from types import MappingProxyType
from typing import NamedTuple

import psutil

from experiments.storage import progress_file
from tests.support.on_ray import TIMEOUT_S


class Ended(NamedTuple):
    """Exit code and output of a command that has ended."""

    code: int
    out: str
    err: str


class Command:
    """A process that runs `paxoscope`, or `program`, in a new process group as in a terminal."""

    def __init__(
        self,
        *arguments: str,
        program: Sequence[str] = (),
        folder: Path | None = None,
        environment: Mapping[str, str] = MappingProxyType({}),
    ) -> None:
        self._process = subprocess.Popen(
            [*(program or (sys.executable, "-m", "experiments")), *arguments],
            cwd=folder,
            env=os.environ | environment,
            stdout=subprocess.PIPE,
            stderr=subprocess.PIPE,
            text=True,
            start_new_session=True,
        )
        self._lines: list[str] = []

    def read_until(self, start: str) -> str:
        """Read the output up to a line that starts with `start`, and return that line."""
        assert self._process.stdout is not None
        for line in self._process.stdout:
            self._lines.append(line)
            if line.startswith(start):
                return line
        raise AssertionError(f"ended before {start!r}: {self.ended()}")

    def family(self) -> list[psutil.Process]:
        """Return the process and all its descendants."""
        me = psutil.Process(self._process.pid)
        return [me, *me.children(recursive=True)]

    def press_ctrl_c(self) -> None:
        """Send SIGINT to the process group, like a terminal."""
        os.killpg(self._process.pid, signal.SIGINT)

    def terminate(self) -> None:
        """Send SIGTERM to the process, like a system that shuts down."""
        self._process.terminate()

    def ended(self) -> Ended:
        out, err = self._process.communicate(timeout=3 * TIMEOUT_S)
        return Ended(self._process.returncode, "".join([*self._lines, out]), err)

    def kill(self) -> None:
        """Kill the process and its descendants if it still runs."""
        if self._process.poll() is None:
            for process in self.family():
                with suppress(psutil.NoSuchProcess):  # It may have ended with another.
                    process.kill()
            self._process.communicate()


def with_name(processes: Iterable[psutil.Process], *names: str) -> Iterator[psutil.Process]:
    """Yield the processes that have one of these names. Others may end meanwhile."""
    for process in processes:
        with suppress(psutil.NoSuchProcess):
            if process.name() in names:
                yield process


def run(*arguments: str, program: Sequence[str] = (), folder: Path | None = None) -> Ended:
    command = Command(*arguments, program=program, folder=folder)
    try:
        return command.ended()
    finally:
        command.kill()


def wait_for_replies(out: Path, ended: int = 0) -> None:
    """Wait until clients get replies in the run of a sweep that follows the first `ended` runs."""
    deadline = time.monotonic() + 3 * TIMEOUT_S  # Ray starts first.
    while time.monotonic() < deadline:
        seen = progress_file.load(out) if out.is_dir() else None
        if seen is not None and seen.ended == ended and seen.run is not None and seen.run.moments:
            return
        time.sleep(0.1)  # The file is written twice a second.
    raise AssertionError("no client was answered")
