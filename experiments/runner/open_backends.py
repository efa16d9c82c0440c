"""Keeps the backends of this machine open while a command runs one suite after the other.

Opening a backend anew for each suite would be slow: simulation workers take about 1.5 s to start,
and a local Ray about 7 s.
"""

from collections.abc import Iterator, Sequence
from contextlib import ExitStack, contextmanager

from experiments.runner.sweep import Backend
from experiments.suite import RunSpec


class OpenBackends:
    """The backends that a command has entered, one of each class."""

    def __init__(self) -> None:
        self._backends: dict[type, Backend] = {}
        self._own_files: set[str] = set()
        """The digests of the user's files, such as a protocol, in the runs of the last `use`."""
        self._opened = ExitStack()

    @contextmanager
    def use(self, backend: Backend, runs: Sequence[RunSpec]) -> Iterator[Backend]:
        """Yield an open backend for `runs`: an earlier one of the same class, or else `backend`.

        It stays open after the block. An exception closes all backends.
        """
        own_files = {run.config.own_files for run in runs}
        if own_files != self._own_files:
            self.close()  # A worker keeps the version of a user's module that it imported first.
            self._own_files = own_files
        try:
            if type(backend) not in self._backends:
                self._opened.enter_context(backend)
                self._backends[type(backend)] = backend
            yield self._backends[type(backend)]
        except BaseException:
            self.close()
            raise

    def close(self) -> None:
        """Close all backends, which ends their processes."""
        self._backends.clear()
        self._opened.close()
