"""A sweep asks the autoscaler for nodes, and waits for those that it is starting."""

import math
from collections import Counter

import pytest
from ray.core.generated.autoscaler_pb2 import AutoscalingState

from actors.cluster import autoscaler, cluster_status, node_survey, ray_nodes
from actors.cluster.autoscaler import NodeLease
from actors.cluster.demand import Demand, Fit
from actors.cluster.node_selector import NodeSelector
from experiments.runner.on_ray.ray_backend import RayBackend
from experiments.runner.on_ray.sweep_nodes import placement_of
from experiments.suite.run_config import RunConfig
from tests.experiments.reproduction.real_hosts.made_up import machines
from tests.support.cloud import ROUND_S, START_S, Cloud, Group

ONE_NODE = Demand(hosts=(NodeSelector(),))
MODELLED = {"network_delay_ms": 1.0}


def demand(runs: int = 1, **settings: object) -> Demand:
    config = RunConfig(**{"client_actors": 1, **settings})
    return placement_of(config).demand(config, runs)


@pytest.fixture
def cloud(monkeypatch: pytest.MonkeyPatch) -> Cloud:
    return Cloud(monkeypatch)


def test_even_a_sweep_for_one_node_waits_for_the_workers_of_ray_up_once(cloud: Cloud) -> None:
    for delay_s in (0, 40, 70):
        cloud.launch(delay_s=delay_s)
    cloud.launch(delay_s=math.inf)  # Another job's.
    NodeLease(workers_min=3).acquire(ONE_NODE)
    assert cloud.now_s == 70
    cloud.lose_node()
    NodeLease(workers_min=3).acquire(ONE_NODE)
    assert cloud.now_s == 70


@pytest.mark.parametrize(
    ("groups", "wanted", "started"),
    [
        ({"any": Group(1)}, demand(), {"any": 4}),
        ({"any": Group(1)}, demand(client_actors=4), {"any": 7}),
        ({"any": Group(4)}, demand(client_actors=4), {"any": 4}),
        ({"any": Group(4)}, demand(runs=2), {"any": 7}),
        ({"any": Group(4, nodes_max=2)}, demand(), {"any": 2}),
        ({"any": Group(1)}, demand(**MODELLED, client_actors=4), {"any": 1}),
        ({"any": Group(1)}, demand(**MODELLED, placement="strict_spread"), {"any": 3}),
        ({"any": Group(1)}, demand(**MODELLED, runs=2), {"any": 6}),
        (
            {"host": Group(4), "client_actor": Group(8)},
            demand(**MODELLED),
            {"host": 1, "client_actor": 1},
        ),
        ({"host": Group(4), "client_actor": Group(8)}, demand(), {"host": 3, "client_actor": 1}),
        (
            {"host": Group(4, nodes_max=2), "client_actor": Group(1)},
            demand(client_actors=2),
            {"host": 2, "client_actor": 2},
        ),
    ],
)
def test_hosts_and_clients_get_nodes_from_zero_up_to_max_workers(
    cloud: Cloud, groups: dict[str, Group], wanted: Demand, started: dict[str, int]
) -> None:
    cloud.groups = groups
    lease = NodeLease()
    lease.acquire(wanted)
    assert Counter(node.labels["paxoscope"] for node in cloud.nodes().values()) == started
    assert wanted.fit(cloud.nodes()) > Fit.NONE
    assert cloud.held() == cloud.nodes().keys()
    waited_s = cloud.now_s
    lease.acquire(wanted)
    assert cloud.now_s == waited_s, "the next run does not wait again"
    lease.release()
    assert cloud.placement_groups == []


@pytest.mark.parametrize(
    ("busy_cpus", "wanted", "new_nodes"),
    [
        ([4, 4, 4, 4], demand(), 4),
        ([3.5, 3.5, 0, 0], demand(), 2),
        ([3, 3, 3, 3], demand(), 0),
        ([3, 3, 3, 3], demand(client_actors=5), 1),
        ([4, 4, 4, 4], demand(**MODELLED), 1),
        ([4, 4, 4, 4], ONE_NODE, 1),
    ],
)
def test_only_free_cpus_count(
    cloud: Cloud, busy_cpus: list[float], wanted: Demand, new_nodes: int
) -> None:
    for _ in busy_cpus:
        cloud.launch()
    cloud.busy_cpus = dict(zip(cloud.nodes(), busy_cpus, strict=True))
    NodeLease().acquire(wanted)
    assert len(cloud.nodes()) == len(busy_cpus) + new_nodes
    assert all(cloud.busy_cpus.get(name, 0) <= 3 for name in cloud.held())


def test_the_cpus_that_our_last_run_is_releasing_start_no_node(
    cloud: Cloud, monkeypatch: pytest.MonkeyPatch
) -> None:
    cloud.launch()
    monkeypatch.setattr(cluster_status, "free_cpus", lambda: {"n0": 4 * (cloud.now_s >= 1)})
    monkeypatch.setattr(cloud, "_scale_up", pytest.fail)
    NodeLease().acquire(ONE_NODE)
    assert cloud.held() == {"n0"}


def test_a_met_demand_waits_for_no_node_of_another_job(cloud: Cloud) -> None:
    cloud.groups["gpu"] = Group(0)
    cloud.launch("gpu", delay_s=math.inf)
    lease = NodeLease()
    lease.acquire(demand())
    assert cloud.now_s == pytest.approx(START_S, abs=ROUND_S)
    met_at_s = cloud.now_s
    for _ in range(3):
        cloud.launch()  # It joins for another job.
        lease.acquire(demand())
    assert cloud.now_s == met_at_s


def test_all_rounds_of_requests_share_one_timeout(cloud: Cloud) -> None:
    cloud.groups = {"any": Group(4, nodes_max=4), "gpu": Group(0)}
    cloud.launch("gpu", delay_s=math.inf)
    lease = NodeLease()
    for _ in range(2):
        lease.acquire(demand(client_actors=8))
        assert cloud.now_s == pytest.approx(autoscaler.PENDING_S_MAX, abs=ROUND_S)


def test_even_a_wait_for_a_refused_request_is_announced(
    cloud: Cloud, caplog: pytest.LogCaptureFixture
) -> None:
    cloud.groups = {"any": Group(4, nodes_max=1)}
    cloud.launch()
    NodeLease().acquire(ONE_NODE)
    assert (cloud.now_s, caplog.messages) == (0, [])
    NodeLease().acquire(demand())
    assert cloud.now_s > 0
    assert len(caplog.messages) == 1


def test_pinned_clients_get_physical_cores(cloud: Cloud, monkeypatch: pytest.MonkeyPatch) -> None:
    """A node has 4 threads on 2 cores."""
    monkeypatch.setattr(
        node_survey, "describe", lambda nodes: dict.fromkeys(nodes, *machines(1, 2))
    )
    NodeLease().acquire(demand(client_actors=4, cores_per_host=1))
    assert len(cloud.nodes()) == 3 + 2


def test_only_the_nodes_of_the_largest_run_so_far_are_held(cloud: Cloud) -> None:
    for _ in range(9):
        cloud.launch()
    lease = NodeLease()
    for replicas in (3, 5, 3):
        lease.acquire(demand(replicas=replicas))
    assert len(cloud.held()) == 5 + 1


def test_a_lost_node_is_replaced_before_the_next_run(cloud: Cloud) -> None:
    lease = NodeLease()
    lease.acquire(demand())
    cloud.lose_node()
    lease.acquire(demand())
    assert len(cloud.nodes()) == 4
    assert cloud.held() == cloud.nodes().keys()


@pytest.mark.parametrize(
    ("nodes", "after_s"), [(0, 0), (2, autoscaler.BACKOFF_FACTOR * 2 * START_S)]
)
def test_a_shortage_ends_when_capacity_returns(cloud: Cloud, nodes: int, after_s: float) -> None:
    lease = NodeLease()
    cloud.groups = {"any": Group(4, nodes_max=nodes)}
    lease.acquire(demand())
    cloud.groups = {"any": Group(4)}
    cloud.sleep(after_s)
    lease.acquire(demand())
    assert len(cloud.nodes()) == 4


def test_a_node_that_never_joins_is_given_up(
    cloud: Cloud, caplog: pytest.LogCaptureFixture
) -> None:
    cloud.launch()
    cloud.launch(delay_s=1e9)
    NodeLease(workers_min=2).acquire(ONE_NODE)
    assert cloud.now_s == pytest.approx(autoscaler.PENDING_S_MAX, abs=ROUND_S)
    assert "ray status" in caplog.messages[-1]


def test_an_autoscaler_that_never_reports_is_given_up(cloud: Cloud) -> None:
    cloud.is_reporting = False
    NodeLease().acquire(demand())
    assert cloud.now_s == pytest.approx(autoscaler.SILENCE_S_MAX, abs=ROUND_S)


def test_version_2_counts_requested_and_starting_nodes_as_pending() -> None:
    state = AutoscalingState()
    assert cluster_status._report_of_version_2(state) == (None, 0, 2)
    state.last_seen_cluster_resource_state_version = 7
    state.pending_instance_requests.add(count=2)
    state.pending_instances.add()
    assert cluster_status._report_of_version_2(state) == (7, 3, 2)


def test_a_selector_has_one_condition_for_each_key_in_ray() -> None:
    selector = NodeSelector.parse("role!=a,role!=b,rack=1,rack!=2")
    assert selector.for_ray() == {"role": "!in(a,b)", "rack": "1"}


@pytest.mark.ray
def test_a_local_ray_has_no_autoscaler(live: RayBackend) -> None:
    assert cluster_status.autoscaler_report() is None


@pytest.mark.ray
def test_ray_reports_the_free_cpus_of_each_node(live: RayBackend) -> None:
    ((name, node),) = ray_nodes.usable_nodes().items()
    assert 0 < cluster_status.free_cpus()[name] <= node.cpus
    assert ray_nodes.worker_count() == 0
