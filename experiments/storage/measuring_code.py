"""Identifies the *measuring code*: the modules that choose a run's settings, or measure it."""

import time
from functools import cache
from pathlib import Path

from experiments.errors import InputError
from experiments.storage.environment import ROOT
from experiments.storage.source_files import new_modules, tracked_files
from experiments.storage.table_files import digest

_FOLDERS = (
    "actors",
    *(f"experiments/{name}" for name in ("metrics", "model", "runner", "schema", "suite")),
    "experiments/analysis/warnings",  # Their fixes correct the settings.
)
_UNUSED_FOLDERS = ("actors/checker", "experiments/runner/progress")
"""No result of a sweep depends on these."""


_IMPORTED_AT_S = time.time()


def digest_on_disk() -> str:
    """Return the digest of the measuring code that a new process would load, with any line ends."""
    return digest("".join(path.read_text("utf-8", "replace") for path in _files(ROOT)).encode())


def require_unedited() -> None:
    """Raise InputError if this process may have loaded other measuring code than is on disk."""
    for path in _files(ROOT):
        if _IMPORTED_AT_S < path.stat().st_mtime <= time.time():
            remedy = "restart Python, so that no run mixes the old code with the new"
            raise InputError(f"{path}: was edited after Paxoscope was imported; {remedy}")


def _files(root: Path) -> list[Path]:
    return sorted(_modules(root) - _ignored_modules(root))


def _modules(root: Path) -> set[Path]:
    paths = (path for name in _FOLDERS for path in (root / name).rglob("*.py"))
    unused = tuple(f"{root / name}/" for name in _UNUSED_FOLDERS)
    # A hidden file may be an editor's lock.
    return {
        path for path in paths if not (path.name.startswith(".") or str(path).startswith(unused))
    }


@cache
def _ignored_modules(root: Path) -> set[Path]:
    """Return the modules that git ignores. A job's copy of the code lacks them."""
    return _modules(root) - {root / file for file in (*tracked_files(root), *new_modules(root))}
