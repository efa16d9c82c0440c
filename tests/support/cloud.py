"""A mock cluster in virtual time, whose launches are decided by Ray's real demand scheduler."""

from collections.abc import Collection
from itertools import count
from types import SimpleNamespace
from typing import Any, Literal, NamedTuple

import pytest
from ray.autoscaler.v2.instance_manager.config import NodeTypeConfig
from ray.autoscaler.v2.scheduler import ResourceDemandScheduler, SchedulingRequest
from ray.autoscaler.v2.schema import AutoscalerInstance
from ray.autoscaler.v2.utils import ResourceRequestUtil
from ray.core.generated.autoscaler_pb2 import GangResourceRequest, NodeState
from ray.core.generated.common_pb2 import LabelSelectorOperator
from ray.core.generated.instance_manager_pb2 import Instance, NodeKind

from actors.cluster import autoscaler, cluster_status, ray_nodes
from actors.cluster.cluster_status import AutoscalerReport
from actors.cluster.demand import Fit, Nodes, RayNode
from actors.cluster.node_locks import NodeLocks
from experiments.runner.on_ray import sweep_nodes
from experiments.suite.run_config import RunConfig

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
        self.version: Literal[1, 2] = 2
        """The version that the autoscaler reports. It always decides as version 2 does."""
        self.is_reporting = True
        self.busy_cpus: dict[str, float] = {}
        """What other jobs use, by node."""
        self.rivals: dict[str, tuple[str, float]] = {}
        """The other sweep that has locked a node, and until when."""
        self.addresses: dict[str, str] = {}
        """Of the nodes that have one."""
        self.placement_groups: list[_PlacementGroup] = []
        self._launched: dict[str, tuple[str, float]] = {}
        """The group of each node, and when it joins."""
        self._numbers = count()
        self._has_new_demand = False
        clock = SimpleNamespace(monotonic=lambda: self.now_s, sleep=self.sleep)
        monkeypatch.setattr(autoscaler, "time", clock)
        monkeypatch.setattr(sweep_nodes, "time", clock)
        monkeypatch.setattr(autoscaler.NodeLease, "has_awaited_workers", False)
        monkeypatch.setattr(autoscaler, "placement_group", self._create)
        monkeypatch.setattr(autoscaler, "remove_placement_group", self.placement_groups.remove)
        monkeypatch.setattr(NodeLocks, "rivals", self._rivals)
        monkeypatch.setattr(NodeLocks, "try_take", lambda _, names: not self._rivals(names))
        monkeypatch.setattr(ray_nodes, "answering_nodes", self.nodes)
        monkeypatch.setattr(ray_nodes, "ports", self._ports)
        monkeypatch.setattr(ray_nodes, "is_ray_there", lambda: True)
        monkeypatch.setattr(ray_nodes, "worker_count", lambda: len(self.nodes()))
        monkeypatch.setattr(cluster_status, "free_cpus", self._free_cpus)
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
            name: self._node(name)
            for name, (_, joins_at_s) in self._launched.items()
            if joins_at_s <= self.now_s
        }

    def held(self) -> set[str]:
        return {group.selectors[0]["ray.io/node-id"] for group in self.placement_groups}

    def _ports(self, _selectors: object) -> dict[str, tuple[str, int]]:
        """Put all nodes on loopback, so that a survey has no link to measure."""
        return dict.fromkeys(self.nodes(), ("127.0.0.1", 0))

    def _rivals(self, names: Collection[str]) -> dict[str, str]:
        locks = self.rivals.items()
        return {name: who for name, (who, end_s) in locks if name in names and self.now_s < end_s}

    def _node(self, name: str) -> RayNode:
        group, _ = self._launched[name]
        labels = {"paxoscope": group, "ray.io/node-id": name}
        return RayNode(labels, self.groups[group].cpus, address=self.addresses.get(name, ""))

    def _free_cpus(self) -> dict[str, float]:
        return {
            name: self._node(name).cpus - self.busy_cpus.get(name, 0) for name in self._launched
        }

    def _create(self, bundles, strategy="PACK", *, name, bundle_label_selector) -> _PlacementGroup:
        self._has_new_demand |= strategy == "STRICT_SPREAD"
        self.placement_groups.append(_PlacementGroup(bundles, strategy, bundle_label_selector))
        return self.placement_groups[-1]

    def _report(self) -> AutoscalerReport | None:
        if not self.has_autoscaler:
            return None
        round_id = self.now_s // ROUND_S if self.is_reporting else None
        return AutoscalerReport(round_id, len(self._launched) - len(self.nodes()), self.version)

    def _scale_up(self) -> None:
        """Launch the nodes that the scheduler asks for."""
        types = {
            name: NodeTypeConfig(name, 0, most, resources={"CPU": cpus}, labels={"paxoscope": name})
            for name, (cpus, most) in self.groups.items()
        }
        gangs = [
            _gang(f"_PG_{number}", group)
            for number, group in enumerate(self.placement_groups)
            if group.strategy == "STRICT_SPREAD"
        ]
        present = [self._instance(name, free) for name, free in self._free_cpus().items()]
        request = SchedulingRequest(
            True, types, max_num_nodes=99, gang_resource_requests=gangs, current_instances=present
        )
        for launch in ResourceDemandScheduler().schedule(request).to_launch:
            for _ in range(launch.count):
                self.launch(launch.instance_type, START_S)

    def _instance(self, name: str, free_cpus: float) -> AutoscalerInstance:
        node = self._node(name)
        instance = Instance(
            instance_id=name,
            instance_type=node.labels["paxoscope"],
            status=Instance.RAY_RUNNING,
            node_id=name,
            node_kind=NodeKind.WORKER,
        )
        state = NodeState(
            node_id=name.encode(),
            total_resources={"CPU": node.cpus},
            available_resources={"CPU": free_cpus},
            labels=node.labels,
        )
        return AutoscalerInstance(im_instance=instance, ray_node=state, cloud_instance_id=name)


def assert_scales_from_zero(config: dict[str, Any], monkeypatch: pytest.MonkeyPatch) -> None:
    """Assert that the labelled groups of an autoscaler's config grow from a head to fit a run."""
    cloud = Cloud(monkeypatch)
    cloud.groups = {}
    for name, node_type in config["available_node_types"].items():
        assert node_type.get("min_workers", 0) == 0
        label, is_head = node_type["labels"]["paxoscope"], name == config["head_node_type"]
        nodes_max = 1 if is_head else min(node_type["max_workers"], config["max_workers"])
        cloud.groups[label] = Group(node_type["resources"]["CPU"], nodes_max)
        if is_head:
            cloud.launch(label)
    modelled, real = RunConfig(network_delay_ms=1.0), RunConfig()
    for run, fit, nodes in ((modelled, Fit.SHARED, 2), (real, Fit.ALL_APART, 4)):
        demand = sweep_nodes.placement_of(run).demand(run)
        acquired = autoscaler.NodeLease().acquire(demand)
        assert (demand.fit(acquired), len(acquired)) == (fit, nodes)


def _gang(name: str, group: _PlacementGroup) -> GangResourceRequest:
    apart = [(ResourceRequestUtil.PlacementConstraintType.ANTI_AFFINITY, name, "")]
    requests = [
        ResourceRequestUtil.make(
            bundle, apart, [list(map(_exclusion, labels, labels.values(), strict=True))]
        )
        for bundle, labels in zip(group.bundles, group.selectors, strict=True)
    ]
    return GangResourceRequest(requests=requests)


def _exclusion(key: str, condition: str) -> tuple[str, int, list[str]]:
    assert condition.startswith("!in("), "the default selectors only exclude"
    return key, LabelSelectorOperator.LABEL_OPERATOR_NOT_IN, condition[4:-1].split(",")
