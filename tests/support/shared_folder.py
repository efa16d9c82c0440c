"""Folders that are written once for all processes of a test run."""

import fcntl
import os
from collections.abc import Callable
from pathlib import Path

import pytest


def shared_folder(
    factory: pytest.TempPathFactory, name: str, write: Callable[[Path], None]
) -> Path:
    """Return a folder that `write` has filled, in this or another process. Do not change it."""
    own = factory.getbasetemp()
    common = own.parent if "PYTEST_XDIST_WORKER" in os.environ else own
    link = common / f"{name}.shared"
    with (common / f"{name}.lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not link.exists():
            folder = factory.mktemp(name)
            write(folder)
            link.symlink_to(folder)  # Only now, so that nobody gets what a failure has left.
    return link.resolve()
