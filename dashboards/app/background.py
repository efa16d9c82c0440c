"""Runs one `paxoscope` command at a time as a child process of the dashboard's server.

A page describes the command as a `Task`, and `BackgroundCommand` starts, stops and polls its
process. The command writes an ordinary result folder below the root. It goes on when the page is
closed, but ends with the server.

So that the next server can resume an interrupted command, `RESUME_FILE` names the command's folder.
That file holds no command line, so it cannot make a server run anything but a known task.
"""

import atexit
import subprocess
import sys
import tempfile
import time
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from threading import RLock, Thread
from typing import IO, NamedTuple

from dashboards.app import server_pipe
from experiments.errors import EXIT_FAILED, EXIT_INTERRUPTED, EXIT_TERMINATED, InputError
from experiments.storage import make_folder, replace_file

RESUME_FILE = ".resume"
"""Exists in the root while a resumable command runs, and if a signal has ended that command."""


class Task(NamedTuple):
    """A command that a page can start."""

    title: str
    """What the pages call it, as in "Stop demo"."""
    folder: str
    """The name of its result folder, directly below the root."""
    arguments: tuple[str, ...]
    """The arguments of `paxoscope`, without `--out`."""
    is_resumable: bool = False
    """Whether the name of its folder is enough to start it again."""

    @property
    def submits_job(self) -> bool:
        """Whether it only submits a job to the cluster, which then fills its folder."""
        return self.arguments[:1] == ("submit",)


class FailedCommand(NamedTuple):
    """A command that has ended with an error."""

    task: Task
    reason: str


@dataclass
class _Started:
    """The process of a task, from its start until `_reap_if_exited` finds that it has exited."""

    task: Task
    process: subprocess.Popen[bytes]
    errors: IO[bytes]
    later: tuple[Task, ...]
    is_stopped_by_user: bool = False


class BackgroundCommand:
    """The command that a page has started last. Its results go below `root`."""

    def __init__(self, root: Path) -> None:
        self.accepts_suites = False
        """Whether pages may start suites (sets of runs) and the reproduction of the paper.

        The simulations of the page "Design" can be started in either case.
        """
        self.started_at_ns = 0
        """When the last command was started, since the epoch."""
        self._root = root
        self._lock = RLock()  # Requests are served by several threads.
        self._started: _Started | None = None
        self._failure: FailedCommand | None = None

    @property
    def running(self) -> Task | None:
        """The task that is running, if any."""
        with self._lock:
            self._reap_if_exited()
            return self._started.task if self._started else None

    @property
    def failure(self) -> FailedCommand | None:
        """Why the last command failed, until it is dismissed or another one starts."""
        with self._lock:
            self._reap_if_exited()
            return self._failure

    def start(self, task: Task, *later: Task) -> None:
        """Start a task, and each `later` one once the task before it has succeeded.

        Raise InputError if a task is running, or if the folder cannot be written.
        """
        folder = self._root.absolute() / task.folder
        arguments = [*task.arguments, "--out", str(folder)]
        # `PROGRAM` runs `paxoscope` until its standard input closes, so it ends if the server dies.
        # With -P, Python imports nothing from the current directory.
        command = [sys.executable, "-P", "-c", server_pipe.PROGRAM, *arguments]
        with self._lock:
            if running := self.running:
                raise InputError(f"{running.title} is running; stop it, or wait until it finishes")
            try:
                make_folder(folder)
            except OSError as error:
                raise InputError(f"{folder}: cannot be written: {error.strerror}") from error
            if task.is_resumable:
                with suppress(OSError):  # The command runs all the same.
                    replace_file(self._root / RESUME_FILE, self._resume_file_content(task.folder))
            self.started_at_ns = time.time_ns()
            # Errors go to a file, because a pipe could fill up. `_reap_if_exited` closes it.
            errors = tempfile.TemporaryFile()  # noqa: SIM115
            process = subprocess.Popen(  # noqa: S603 # Pages check the arguments.
                command,
                stdin=subprocess.PIPE,
                stdout=subprocess.DEVNULL,
                stderr=errors,
                start_new_session=True,  # Otherwise Ctrl-C and `close` would both interrupt it.
            )
            self._started = _Started(task, process, errors, later)
            self._failure = None
            atexit.register(self.close)
        if later:  # They must also start if no page polls.
            Thread(target=self._reap_at_exit, args=(process,), daemon=True).start()

    def stop(self, folder: str) -> None:
        """End the command of this folder. Its finished runs stay.

        Do nothing if the running command has another folder: the page that asks is out of date.
        """
        with self._lock:
            self._reap_if_exited()
            started = self._started
            if started is None or started.task.folder != folder or started.is_stopped_by_user:
                return
            started.is_stopped_by_user = True
        self._terminate(started)

    def is_stopping(self, folder: str) -> bool:
        """Return whether the user has stopped the command of this folder, and it is still alive."""
        started = self._started
        return started is not None and started.task.folder == folder and started.is_stopped_by_user

    def dismiss(self, folder: str) -> None:
        """Forget the failure of the command of this folder."""
        with self._lock:
            if self.failure and self.failure.task.folder == folder:
                self._failure = None

    def close(self) -> None:
        """End the command because the server ends. The next server may resume it."""
        with self._lock:
            if started := self._started:
                started.later = ()
        if started:
            self._terminate(started)

    def interrupted_folder(self) -> str | None:
        """Return the folder of the command that was running when an earlier server ended."""
        path = self._root / RESUME_FILE
        with suppress(OSError):
            content = path.read_bytes() if path.is_file() else b""
            for folder in self._root.iterdir():
                if content == self._resume_file_content(folder.name) and folder.is_dir():
                    return folder.name
        return None

    def _resume_file_content(self, folder: str) -> bytes:
        """Return what `RESUME_FILE` holds: an absolute path, so a copied root resumes nothing."""
        return bytes(self._root.resolve() / folder) + b"\n"

    def _terminate(self, started: _Started) -> None:
        """End a process. This waits without the lock, so that pages are served meanwhile."""
        started.process.terminate()
        try:
            started.process.wait(server_pipe.STOP_S)
        except subprocess.TimeoutExpired:
            started.process.kill()  # Its workers end with it.
            started.process.wait()
        with self._lock:
            self._reap_if_exited()

    def _reap_at_exit(self, process: subprocess.Popen[bytes]) -> None:
        process.wait()
        with self._lock:
            self._reap_if_exited()

    def _reap_if_exited(self) -> None:
        """If the process has exited, record whether it failed and should be resumed."""
        started = self._started
        if started is None or started.process.poll() is None:
            return
        self._started = None
        atexit.unregister(self.close)
        task = started.task
        code = started.process.returncode
        assert started.process.stdin is not None, "it is a pipe"
        started.process.stdin.close()
        with started.errors as errors:
            errors.seek(0)
            error_lines = errors.read().decode(errors="replace").strip().splitlines()
        # Any signal except the user's "Stop" allows a resume, not just the one from `close`. When a
        # machine shuts down, the command may receive its signal before the server does.
        was_ended_by_signal = code in (EXIT_INTERRUPTED, EXIT_TERMINATED) or code < 0
        shall_resume = was_ended_by_signal and not started.is_stopped_by_user
        if task.is_resumable and not shall_resume:
            with suppress(OSError):
                (self._root / RESUME_FILE).unlink()
        if code != 0 and not started.is_stopped_by_user:
            self._failure = FailedCommand(task, failure_reason(code, error_lines))
        elif started.later and not started.is_stopped_by_user:
            try:
                self.start(*started.later)
            except InputError as error:
                self._failure = FailedCommand(started.later[0], str(error))


def failure_reason(code: int, error_lines: list[str]) -> str:
    """Return why a command has failed, given its exit code and its standard error."""
    messages = [line for line in error_lines if line.startswith("paxoscope: ")]
    if messages:
        return messages[-1].removeprefix("paxoscope: ")
    if code < 0:
        return f"it was ended by signal {-code}"
    if any(line.startswith("Traceback") for line in error_lines):
        return error_lines[-1]
    if code == EXIT_FAILED:
        return "some runs are invalid; the Runs page says why"
    return f"its exit code is {code}"
