"""Keeps backends open between the stages and suites of a command.

Opening a backend anew for each suite would be slow: simulation workers take about 1.5 s to start,
and a local Ray about 7 s.
"""

from collections.abc import Sequence
from contextlib import ExitStack

from experiments.runner.sweep import Backend
from experiments.suite import RunSpec


class OpenBackends:
    """The backends that a command has entered: one per class, or only one if `is_exclusive`."""

    def __init__(self, *, is_exclusive: bool = False) -> None:
        self._is_exclusive = is_exclusive
        self._backends: dict[type, Backend] = {}
        self._own_files: set[str] = set()
        """The digests of the user's files, such as a protocol, that the open backends run."""
        self._opened = ExitStack()

    def use(self, backend: Backend, runs: Sequence[RunSpec]) -> Backend:
        """Return an open backend for `runs`: an earlier one of the same class, or `backend`."""
        own_files = {run.config.own_files for run in runs}
        if not own_files <= self._own_files:
            self.close()  # A worker keeps the version of a user's module that it imported first.
            self._own_files = own_files
        if type(backend) not in self._backends:
            if self._is_exclusive:
                self.close()
            self._backends[type(backend)] = self._opened.enter_context(backend)
        return self._backends[type(backend)]

    def close(self) -> None:
        """Close all backends, which ends their processes."""
        self._backends.clear()
        self._opened.close()
