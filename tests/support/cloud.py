"""A mock cluster in virtual time, whose launches are decided by Ray's real demand scheduler."""

from collections import Counter
from itertools import count
from types import SimpleNamespace
from typing import NamedTuple

import pytest
from ray.autoscaler.v2.instance_manager.config import NodeTypeConfig
from ray.autoscaler.v2.scheduler import ResourceDemandScheduler, SchedulingRequest
from ray.autoscaler.v2.utils import ResourceRequestUtil
from ray.core.generated.autoscaler_pb2 import GangResourceRequest
from ray.core.generated.common_pb2 import LabelSelectorOperator

from actors.cluster import autoscaler, cluster_status, ray_nodes
from actors.cluster.cluster_status import AutoscalerReport
from actors.cluster.demand import Nodes, RayNode
from experiments.runner.on_ray import sweep_nodes

ROUND_S = 5
START_S = 100


class Group(NamedTuple):
    """A worker group. Its name is the value of the label `paxoscope`."""

    cpus: int
    nodes_max: int = 20


class _PlacementGroup(NamedTuple):
    bundles: list[dict[str, float]]
    strategy: str
    selectors: list[dict[str, str]]


class Cloud:
    """Stands in for Ray's nodes, placement groups and autoscaler. It starts without nodes."""

    def __init__(self, monkeypatch: pytest.MonkeyPatch) -> None:
        self.now_s = 0.0
        self.groups = {"any": Group(4)}
        self.has_autoscaler = True
        self.is_reporting = True
        self.placement_groups: list[_PlacementGroup] = []
        self._launched: dict[str, tuple[str, float]] = {}
        """The group of each node, and when it joins."""
        self._numbers = count()
        self._has_new_demand = False
        clock = SimpleNamespace(monotonic=lambda: self.now_s, sleep=self.sleep)
        monkeypatch.setattr(autoscaler, "time", clock)
        monkeypatch.setattr(sweep_nodes, "time", clock)
        monkeypatch.setattr(autoscaler, "_settled_nodes", set())
        monkeypatch.setattr(autoscaler, "placement_group", self._create)
        monkeypatch.setattr(autoscaler, "remove_placement_group", self.placement_groups.remove)
        monkeypatch.setattr(ray_nodes, "answering_nodes", self.nodes)
        monkeypatch.setattr(ray_nodes, "is_ray_there", lambda: True)
        monkeypatch.setattr(cluster_status, "draining_nodes", set)
        monkeypatch.setattr(cluster_status, "autoscaler_report", self._report)

    def sleep(self, seconds: float) -> None:
        self.now_s += seconds
        if self._has_new_demand:
            self._has_new_demand = False
            self._scale_up()

    def launch(self, group: str = "any", delay_s: float = 0.0) -> None:
        self._launched[f"n{next(self._numbers)}"] = group, self.now_s + delay_s

    def lose_node(self) -> None:
        del self._launched[next(iter(self.nodes()))]

    def nodes(self) -> Nodes:
        return {
            name: RayNode({"paxoscope": group, "ray.io/node-id": name}, self.groups[group].cpus)
            for name, (group, joins_at_s) in self._launched.items()
            if joins_at_s <= self.now_s
        }

    def held(self) -> set[str]:
        return {group.selectors[0]["ray.io/node-id"] for group in self.placement_groups}

    def _create(self, bundles, strategy="PACK", *, name, bundle_label_selector) -> _PlacementGroup:
        self._has_new_demand |= strategy == "STRICT_SPREAD"
        self.placement_groups.append(_PlacementGroup(bundles, strategy, bundle_label_selector))
        return self.placement_groups[-1]

    def _report(self) -> AutoscalerReport | None:
        if not self.has_autoscaler:
            return None
        round_id = self.now_s // ROUND_S if self.is_reporting else None
        return AutoscalerReport(round_id, len(self._launched) - len(self.nodes()))

    def _scale_up(self) -> None:
        """Ask the scheduler what an empty cluster would need, and launch the difference."""
        types = {
            name: NodeTypeConfig(name, 0, most, resources={"CPU": cpus}, labels={"paxoscope": name})
            for name, (cpus, most) in self.groups.items()
        }
        gangs = [
            _gang(f"_PG_{number}", group)
            for number, group in enumerate(self.placement_groups)
            if group.strategy == "STRICT_SPREAD"
        ]
        request = SchedulingRequest(True, types, max_num_nodes=99, gang_resource_requests=gangs)
        present = Counter(group for group, _ in self._launched.values())
        for launch in ResourceDemandScheduler().schedule(request).to_launch:
            for _ in range(launch.count - present[launch.instance_type]):
                self.launch(launch.instance_type, START_S)


def _gang(name: str, group: _PlacementGroup) -> GangResourceRequest:
    apart = [(ResourceRequestUtil.PlacementConstraintType.ANTI_AFFINITY, name, "")]
    requests = [
        ResourceRequestUtil.make(bundle, apart, [list(map(_exclusion, labels, labels.values()))])
        for bundle, labels in zip(group.bundles, group.selectors, strict=True)
    ]
    return GangResourceRequest(requests=requests)


def _exclusion(key: str, condition: str) -> tuple[str, int, list[str]]:
    assert condition.startswith("!in("), "the default selectors only exclude"
    return key, LabelSelectorOperator.LABEL_OPERATOR_NOT_IN, condition[4:-1].split(",")
