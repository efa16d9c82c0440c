"""Distributes tests among processes: `pytest --numprocesses=2`.

All files with tests on the local Ray go to the same process. They share this Ray, check that no
actors are left on it, and need a core for their measurements. Files that start their own clusters
go to another process, and those that share a browser to a third. Any other file goes to one
process, but the tests of a slow file are distributed one by one. The slowest files come first, so
that all processes end at about the same time.

The scheduler knows only the names of tests. This module therefore searches the text of each file
for markers and imports.
"""

import re
from functools import cache
from pathlib import Path
from typing import Any

from xdist.scheduler import LoadScopeScheduling

_RAY, _BROWSER, _SLOW, _OTHER = range(4)
"""Kinds of files, in the order in which they start."""

_SIGNS = {
    _RAY: re.compile(r"pytest\.mark\.(ray|testbed)\b"),
    _BROWSER: re.compile(r"^from playwright\b", re.MULTILINE),
    _SLOW: re.compile(r"pytest\.mark\.slow\b"),
}
_OWN_CLUSTER = re.compile(r"\b(ray_head|pytest\.mark\.testbed)\b")
_SHARED = re.compile(r'scope="(module|session)"|^@cache$', re.MULTILINE)


class FileScheduling(LoadScopeScheduling):
    """Distributes whole files, except slow ones, in the order of collection."""

    def __init__(self, config: Any, log: Any = None) -> None:
        super().__init__(config, log)
        config.option.loadscopereorder = False  # By default, files with many tests come first.

    def _split_scope(self, nodeid: str) -> str:
        file = nodeid.partition("::")[0]
        path = self.config.rootpath / file
        if rank(path) == _RAY:
            return "clusters" if _OWN_CLUSTER.search(_text(path)) else "ray"
        if shares_browser(path):
            return "browser"
        return nodeid if rank(path) == _SLOW and not _SHARED.search(_text(path)) else file


def shares_browser(path: Path) -> bool:
    """Return whether a file can use the browser of the file before it."""
    return rank(path) == _BROWSER


@cache
def rank(path: Path) -> int:
    """Return the place of a file in the order in which files start."""
    return next((kind for kind, sign in _SIGNS.items() if sign.search(_text(path))), _OTHER)


@cache
def _text(path: Path) -> str:
    return path.read_text(encoding="utf-8")
