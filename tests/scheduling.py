"""Orders tests and distributes them among processes, by their markers.

Each group runs in one process:

- `ray`: tests that share the local Ray, and check that no actors are left on it.
- `clusters`: tests that start a test bed or their own Ray cluster.
- `browser`: tests that share a browser.

Other tests are distributed by file, because they may share fixtures. Groups and slow files start
first, so that all processes end at about the same time.

Only workers see markers, so one of them writes the groups to a file for the scheduler. The marker
`xdist_group` would do the same, but pytest-xdist 3.8 silently ignores it on pytest 9.2.
"""

import json
from collections import Counter
from functools import cached_property
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

import pytest
from xdist.scheduler import LoadScopeScheduling

GROUPS = "ray", "clusters", "browser"

_GROUPS_FILE = pytest.StashKey[Path]()


class GroupOrFileScheduling(LoadScopeScheduling):
    """Distributes whole groups and files, in the order of collection."""

    def __init__(self, config: Any, log: Any = None) -> None:
        super().__init__(config, log)
        config.option.loadscopereorder = False  # By default, files with many tests come first.

    def _split_scope(self, nodeid: str) -> str:
        return self._groups.get(nodeid) or nodeid.partition("::")[0]

    @cached_property
    def _groups(self) -> dict[str, str | None]:
        return json.loads(self.config.stash[_GROUPS_FILE].read_text())


def pytest_xdist_make_scheduler(config: pytest.Config, log: Any) -> GroupOrFileScheduling | None:
    """Replace the default scheduler. `--dist=worksteal` distributes single tests."""
    return GroupOrFileScheduling(config, log) if config.getoption("dist") == "load" else None


def pytest_configure_node(node: Any) -> None:
    """Tell the first worker where to write the groups."""
    if _GROUPS_FILE not in node.config.stash:
        folder = TemporaryDirectory()
        node.config.add_cleanup(folder.cleanup)
        node.config.stash[_GROUPS_FILE] = path = Path(folder.name, "groups.json")
        node.workerinput["groups_file"] = str(path)


@pytest.hookimpl(tryfirst=True)  # Before the worker reports its tests to the scheduler.
def pytest_collection_finish(session: pytest.Session) -> None:
    """Write the group of each test, if this is the first worker."""
    if path := getattr(session.config, "workerinput", {}).get("groups_file"):
        Path(path).write_text(json.dumps({item.nodeid: group_of(item) for item in session.items}))


def arrange(items: list[pytest.Item]) -> None:
    """Sort the tests into the order in which they start."""
    patient = {item.path for item in items if item.get_closest_marker("timeout")}
    slow = Counter(
        item.path for item in items if any(map(item.get_closest_marker, ("system", "long")))
    )

    def rank(item: pytest.Item) -> tuple[int, ...]:
        if group := group_of(item):
            return (GROUPS.index(group),)
        return len(GROUPS), item.path not in patient, -slow[item.path]

    items.sort(key=rank)


def group_of(item: pytest.Item) -> str | None:
    """Return the group of a test, or None if it needs no Ray, test bed or browser."""
    if item.get_closest_marker("testbed"):
        return "clusters"
    if ray := item.get_closest_marker("ray"):
        return "clusters" if ray.kwargs.get("own_cluster") else "ray"
    if {"browser", "firefox"} & {*getattr(item, "fixturenames", ())}:
        return "browser"
    return None
