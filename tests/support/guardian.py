"""Cleans up after tests that are interrupted or killed before their fixtures can."""

import subprocess
from collections.abc import Iterator
from contextlib import contextmanager


@contextmanager
def if_abandoned(*command: str) -> Iterator[None]:
    """Run a command if this process ends inside the block, or leaves it by Ctrl-C."""
    guardian = subprocess.Popen(
        ["/bin/sh", "-c", 'read -r _ || "$@"', "guardian", *command],
        stdin=subprocess.PIPE,
        stdout=subprocess.DEVNULL,
        stderr=subprocess.DEVNULL,
        start_new_session=True,  # Ctrl-C must not reach it.
    )
    answer = b"\n"
    try:
        yield
    except KeyboardInterrupt:
        answer = b""
        raise
    finally:
        guardian.communicate(answer)
