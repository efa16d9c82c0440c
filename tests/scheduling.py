"""Orders tests and distributes them among processes, by their markers.

Each group runs in one process:

- `ray`: tests that share the local Ray, and check that no actors are left on it.
- `clusters`: tests that start a test bed or their own Ray cluster.
- `browser`: tests that share a browser.

Other tests are distributed by file, because they may share fixtures. Groups and slow files start
first, so that all processes end at about the same time.
"""

from collections import Counter
from typing import Any

import pytest
from xdist.scheduler import LoadGroupScheduling

GROUPS = "ray", "clusters", "browser"


class GroupOrFileScheduling(LoadGroupScheduling):
    """Distributes whole groups and files, in the order of collection."""

    def __init__(self, config: Any, log: Any = None) -> None:
        super().__init__(config, log)
        config.option.loadscopereorder = False  # By default, files with many tests come first.

    def _split_scope(self, nodeid: str) -> str:
        scope = super()._split_scope(nodeid)
        return scope if scope in GROUPS else nodeid.partition("::")[0]


def arrange(items: list[pytest.Item]) -> None:
    """Mark the tests with their groups, and sort them into the order in which they start."""
    patient = {item.path for item in items if item.get_closest_marker("timeout")}
    slow = Counter(
        item.path for item in items if any(map(item.get_closest_marker, ("system", "long")))
    )

    def rank(item: pytest.Item) -> tuple[int, ...]:
        if group := group_of(item):
            return (GROUPS.index(group),)
        return len(GROUPS), item.path not in patient, -slow[item.path]

    items.sort(key=rank)
    for item in items:
        if group := group_of(item):
            item.add_marker(pytest.mark.xdist_group(group))


def group_of(item: pytest.Item) -> str | None:
    """Return the group of a test, or None if it needs no Ray, test bed or browser."""
    if item.get_closest_marker("testbed"):
        return "clusters"
    if ray := item.get_closest_marker("ray"):
        return "clusters" if ray.kwargs.get("own_cluster") else "ray"
    if {"browser", "firefox"} & {*getattr(item, "fixturenames", ())}:
        return "browser"
    return None
