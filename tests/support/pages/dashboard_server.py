"""Serves the dashboard from a separate process, or with public access rules."""

import os
import subprocess
import sys
from collections.abc import Mapping, Sequence

from dashboards.app import token_file
from dashboards.app.access import Access

PUBLIC = Access("0.0.0.0")  # noqa: S104 - Nothing listens on it.

TIMEOUT_S = 120.0

DASHBOARD = ("-m", "experiments", "dashboard")


def with_token(address: str) -> str:
    """Return an address without a query as a terminal shows it, with the token."""
    return f"{address}?token={token_file.read_or_create()}"


class Command:
    """A process that runs `paxoscope dashboard`, or another Python `program`.

    `launcher` is a command that runs it, such as one that enters a test bed.
    """

    def __init__(
        self,
        *arguments: str,
        program: Sequence[str] = DASHBOARD,
        launcher: Sequence[str] = (),
        environment: Mapping[str, str] | None = None,
    ) -> None:
        self._process = subprocess.Popen(
            [*launcher, sys.executable, *program, *arguments],
            env=environment,
            stdout=subprocess.PIPE,
            stderr=subprocess.PIPE,
            text=True,
            start_new_session=True,
        )

    def address(self) -> str:
        """Wait until the server listens and return its address, which has no token."""
        assert self._process.stdout is not None
        line = self._process.stdout.readline()
        assert line.startswith(("dashboard: http://", "playground: http://")), self.ended()
        return line.split()[-1]

    def signal(self, number: int) -> None:
        os.killpg(self._process.pid, number)

    def ended(self) -> tuple[int, str]:
        """Wait until the process ends. Return its exit code and error output."""
        _, err = self._process.communicate(timeout=TIMEOUT_S)
        return self._process.returncode, err

    def kill(self) -> None:
        if self._process.poll() is None:
            self._process.kill()
            self._process.communicate()
