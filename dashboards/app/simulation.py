"""Runs `paxoscope advise` in the background, for one question at a time."""

import atexit
import subprocess
import sys
from pathlib import Path
from threading import RLock

from experiments.advice.question import Question

STOP_S = 10.0
"""How long a simulation may take to end."""


class Simulation:
    """The simulation that the page Design has started last. Its results go below `root`."""

    def __init__(self, root: Path) -> None:
        self._root = root
        self._lock = RLock()  # Requests are served by several threads.
        self._process: subprocess.Popen[str] | None = None
        self._folder_name = self._error = ""
        atexit.register(self.cancel)

    @property
    def running(self) -> str:
        """The `folder_name` of the question that is being simulated, or ""."""
        with self._lock:
            if self._process is not None and self._process.poll() is not None:
                lines = self._process.communicate()[1].strip().splitlines()
                self._error = "".join(lines[-1:]) if self._process.returncode else ""
                self._process = None
            return self._folder_name if self._process else ""

    def error(self, question: Question) -> str:
        """Return why the last simulation has failed, if it was of this question."""
        return self._error if question.folder_name == self._folder_name else ""

    def start(self, question: Question) -> None:
        """Begin to simulate a question, unless another simulation runs."""
        out = self._root.absolute() / question.folder_name
        command = [sys.executable, "-P", "-m", "paxoscope", "advise", *question.arguments]
        with self._lock:
            if not self.running:
                self._folder_name, self._error = question.folder_name, ""
                self._process = subprocess.Popen(  # noqa: S603 - the arguments are checked.
                    [*command, "--out", str(out)],
                    stdin=subprocess.DEVNULL,
                    stdout=subprocess.DEVNULL,
                    stderr=subprocess.PIPE,
                    text=True,
                )

    def cancel(self) -> None:
        """End the simulation. It stops its workers, and its finished runs stay."""
        with self._lock:
            if self._process is not None:
                self._process.terminate()
                try:
                    self._process.communicate(timeout=STOP_S)
                except subprocess.TimeoutExpired:
                    self._process.kill()  # Its workers end with it.
                self._process = None
