"""A fake of Ray's scheduler, with its nodes and placement groups."""

from typing import Any, NamedTuple

import pytest

from actors.cluster import placement as place_module
from actors.cluster import ray_nodes as nodes_module
from actors.cluster.demand import RayNode
from tests.support.virtual_clock import TIME_OF_LOOP


class FakeNode(NamedTuple):
    """A Ray node with these CPUs and this value of the label `is`."""

    cpus: int
    label: str = "any"
    is_head: bool = False


class Scheduler:
    """Replaces Ray's scheduler: places hosts on `hosts`, and client actors in turn.

    Code that waits for it runs in virtual time.
    """

    def __init__(
        self, monkeypatch: pytest.MonkeyPatch, nodes: list[FakeNode], hosts: list[str]
    ) -> None:
        self.nodes = nodes
        self.hosts = hosts
        self.requests: list[dict[str, Any]] = []
        self.full: set[str] = set()
        """Nodes without free CPUs."""
        self.removed: list[Group] = []
        monkeypatch.setattr(nodes_module, "reachable_nodes", self._reachable)
        monkeypatch.setattr(place_module, "time", TIME_OF_LOOP)
        monkeypatch.setattr(place_module.ray, "available_resources", lambda: {"CPU": 5.0})
        monkeypatch.setattr(place_module, "placement_group", self._make)
        monkeypatch.setattr(place_module, "remove_placement_group", self.removed.append)
        monkeypatch.setattr(
            place_module.ray.util, "placement_group_table", lambda group: group.table
        )

    async def _reachable(self) -> dict[str, RayNode]:
        return {
            f"n{number}": RayNode({"is": node.label}, node.cpus, is_head=node.is_head)
            for number, node in enumerate(self.nodes)
            if node.cpus
        }

    def _make(self, bundles: list[object], **options: Any) -> Group:
        self.requests.append(options | {"bundles": bundles})
        allowed = [
            each["ray.io/node-id"].removeprefix("in(").removesuffix(")").split(",")
            for each in options["bundle_label_selector"]
        ]
        if len(bundles) == len(self.hosts):
            return Group([] if self.full.intersection(self.hosts) else self.hosts)
        free = [node for node in allowed[0] if node not in self.full]
        return Group([free[turn % len(free)] for turn in range(len(bundles))] if free else [])


class Group:
    """A placement group with its bundles on these nodes. Without nodes it is pending."""

    def __init__(self, where: list[str]) -> None:
        self.table = {
            "state": "CREATED" if where else "PENDING",
            "bundles_to_node_id": dict(enumerate(where)),
        }
