"""Tests of the placement of actors on Ray nodes, and of the errors if a cluster is too small."""

import asyncio
from types import SimpleNamespace

import pytest

from actors.cluster import placement as place_module
from actors.cluster.cluster import Cluster
from actors.cluster.errors import ClusterError
from actors.cluster.layout import Layout
from actors.cluster.node_selector import NodeSelector, parse_for_hosts
from actors.cluster.placement import DEFAULT_PLACEMENT, PlacementConfig, PlacementGroups
from actors.protocols.config import WorkloadConfig
from actors.protocols.types import NodeId
from experiments.runner.on_ray.ray_backend import RayBackend
from tests.support.fake_scheduler import FakeNode, Scheduler
from tests.support.on_ray import assert_nothing_is_left, in_event_loop
from tests.support.virtual_clock import run_in_virtual_time

ON_A = PlacementConfig("spread", host_selectors=parse_for_hosts("is=a"))
STRICTLY = PlacementConfig("strict_spread")
STRICTLY_ON_A = PlacementConfig("strict_spread", host_selectors=parse_for_hosts("is=a"))
ONE_ON_A = PlacementConfig("spread", host_selectors=parse_for_hosts("is!=a;is=a;is!=a"))


@pytest.mark.parametrize(
    ("nodes", "placement", "reason"),
    [
        ([8, 8, 0], STRICTLY, "strict_spread needs 3 nodes, the cluster has 2"),
        ([1, 1], DEFAULT_PLACEMENT, "hosts need 3 CPUs, the cluster has 2"),
        (
            [FakeNode(8, "a"), FakeNode(8, "a"), FakeNode(8, "b"), FakeNode(0, "a")],
            STRICTLY_ON_A,
            "strict_spread needs 3 nodes with is=a, the cluster has 2",
        ),
        (
            [FakeNode(2, "a"), FakeNode(8, "b")],
            ON_A,
            "hosts need 3 CPUs with is=a, the cluster has 2",
        ),
        (
            [8, 8, 8],
            ONE_ON_A,
            "hosts need 1 CPUs with is=a, the cluster has 0",
        ),
    ],
)
def test_a_cluster_that_is_too_small_for_hosts_is_refused_at_once(
    monkeypatch: pytest.MonkeyPatch,
    nodes: list[FakeNode | int],
    placement: PlacementConfig,
    reason: str,
) -> None:
    fake_nodes = [node if isinstance(node, FakeNode) else FakeNode(node) for node in nodes]
    Scheduler(monkeypatch, fake_nodes, [])
    with pytest.raises(ClusterError) as raised:
        asyncio.run(
            PlacementGroups(
                WorkloadConfig(replicas=3, client_actors=2), placement
            ).reserve_bundles()
        )
    assert str(raised.value) == reason


@pytest.fixture
def short_timeouts(monkeypatch: pytest.MonkeyPatch) -> None:
    """Shorten the timeouts of placement."""
    monkeypatch.setattr(place_module, "PLACE_TIMEOUT_S", 0.3)
    monkeypatch.setattr(place_module, "CLIENTS_APART_S", 0.02)
    monkeypatch.setattr(place_module, "RETRY_S", 0.02)
    monkeypatch.setattr(place_module, "POLL_S", 0.001)


def _placed(
    scheduler: Scheduler, placement: PlacementConfig = DEFAULT_PLACEMENT, client_actors: int = 2
) -> PlacementGroups:
    """Reserve CPUs. The numbers of hosts and client actors must differ."""
    place = PlacementGroups(
        WorkloadConfig(replicas=len(scheduler.hosts), client_actors=client_actors), placement
    )
    run_in_virtual_time(place.reserve_bundles())
    return place


def _client_actors_of(place: PlacementGroups, client_actors: int) -> list[str]:
    return [place.node_of_actor(NodeId("client_actor", number)) for number in range(client_actors)]


@pytest.mark.parametrize(
    ("labels", "selectors", "strategy"),
    [
        ("aab", "", "STRICT_SPREAD"),
        ("ab", "", "SPREAD"),
        ("aab", "is=a", "SPREAD"),
        ("aaab", "is=a", "STRICT_SPREAD"),
        ("aaab", "is=a; is=b; is=b", "SPREAD"),
        ("abb", "is!=a; is=a; is!=a", "STRICT_SPREAD"),
        ("aab", "is=a; is!=b; is=a", "SPREAD"),
    ],
)
def test_each_host_has_its_own_node_if_there_are_enough(
    monkeypatch: pytest.MonkeyPatch, labels: str, selectors: str, strategy: str
) -> None:
    nodes = [FakeNode(8, label) for label in labels]
    placement = PlacementConfig("spread", host_selectors=parse_for_hosts(selectors))
    scheduler = Scheduler(monkeypatch, nodes, ["n0", "n1", "n1"])
    _placed(scheduler, placement)
    assert scheduler.requests[0]["strategy"] == strategy


def test_each_host_is_placed_on_a_node_that_its_selector_matches(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    scheduler = Scheduler(
        monkeypatch, [FakeNode(8, "a"), FakeNode(8, "b"), FakeNode(8)], ["n1", "n0", "n2"]
    )
    _placed(scheduler, ONE_ON_A)
    allowed = [each["ray.io/node-id"] for each in scheduler.requests[0]["bundle_label_selector"]]
    assert [set(each[3:-1].split(",")) for each in allowed] == [{"n1", "n2"}, {"n0"}, {"n1", "n2"}]


@pytest.mark.parametrize(
    ("nodes", "selector", "used"),
    [
        # Nodes without hosts come first.
        ([FakeNode(8), FakeNode(8), FakeNode(8)], "", {"n1", "n2"}),
        # If those have too few CPUs, all nodes are used.
        ([FakeNode(4), FakeNode(1)], "", {"n0", "n1"}),
        # The selector excludes nodes.
        ([FakeNode(8), FakeNode(8, "a"), FakeNode(8)], "is=any", {"n2"}),
        ([FakeNode(8, "a"), FakeNode(8), FakeNode(8)], "is=a", {"n0"}),
    ],
)
def test_client_actors_use_nodes_without_hosts_that_have_free_cpus(
    monkeypatch: pytest.MonkeyPatch, nodes: list[FakeNode], selector: str, used: set[str]
) -> None:
    placement = PlacementConfig("spread", client_selector=NodeSelector.parse(selector))
    place = _placed(Scheduler(monkeypatch, nodes, ["n0", "n0", "n0"]), placement, client_actors=2)
    assert set(_client_actors_of(place, 2)) == used


@pytest.mark.parametrize(
    ("selectors", "expected"), [("", ["n2", "n0", "n1"]), ("; ; is=any", ["n1", "n0", "n2"])]
)
def test_hosts_with_equal_selectors_return_to_the_nodes_of_their_idle_actors(
    monkeypatch: pytest.MonkeyPatch, selectors: str, expected: list[str]
) -> None:
    scheduler = Scheduler(monkeypatch, [FakeNode(8)] * 5, ["n0", "n1", "n2"])
    place = _placed(scheduler, PlacementConfig(host_selectors=parse_for_hosts(selectors)))
    clients = _client_actors_of(place, 2)
    hosts = [NodeId("replica", number) for number in range(3)]
    wanted = dict(zip(hosts, ["n2", "n0", "n1"], strict=True))
    place.prefer(wanted | {NodeId("client_actor", 0): clients[1]})
    assert list(map(place.node_of_actor, hosts)) == expected
    assert _client_actors_of(place, 2) == clients[::-1]


def test_a_layout_fixes_the_node_of_each_actor_and_the_cpus_of_clients(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    layout = Layout(("n2", "n0", "n1"), ("n3", "n3"), cpus_per_client=0.5)
    scheduler = Scheduler(monkeypatch, [FakeNode(1)] * 4, list(layout.hosts))
    place = _placed(scheduler, PlacementConfig(layout=layout))
    place.prefer({NodeId("replica", 0): "n0"})
    assert place.node_of_actor(NodeId("replica", 0)) == "n2"
    hosts, clients = scheduler.requests
    assert hosts["bundle_label_selector"] == [
        {"ray.io/node-id": f"in({node})"} for node in layout.hosts
    ]
    assert clients["bundles"] == [{"CPU": 0.5}] * 2
    assert _client_actors_of(place, 2) == ["n3", "n3"]
    scheduler.nodes.pop()
    with pytest.raises(ClusterError, match="lost"):
        _placed(scheduler, PlacementConfig(layout=layout))


def test_client_actors_share_nodes_with_hosts_if_all_others_are_busy(
    monkeypatch: pytest.MonkeyPatch, short_timeouts: None
) -> None:
    scheduler = Scheduler(monkeypatch, [FakeNode(4)] * 4, ["n0", "n1", "n2"])
    scheduler.full = {"n3"}
    place = _placed(scheduler, client_actors=4)
    assert set(_client_actors_of(place, 4)) == {"n0", "n1", "n2"}
    assert len(scheduler.removed) == 1
    place.release()
    assert len(scheduler.removed) == len(scheduler.requests) == 3


def test_a_cluster_that_is_too_small_for_client_actors_is_refused_at_once(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    placement = PlacementConfig("spread", client_selector=NodeSelector.parse("is=a"))
    scheduler = Scheduler(monkeypatch, [FakeNode(4, "a"), FakeNode(8)], ["n0", "n0", "n0"])
    with pytest.raises(ClusterError) as raised:
        _placed(scheduler, placement)
    reason = "client actors need 2 CPUs with is=a, the cluster has 1"
    assert str(raised.value) == reason


def test_modelled_hosts_share_the_cpus_of_a_small_cluster(monkeypatch: pytest.MonkeyPatch) -> None:
    """The reproduction runs 11 of them, also on three small machines."""
    Scheduler(monkeypatch, [FakeNode(2)] * 3, ["n0", "n1", "n2"] * 3 + ["n0", "n1"])
    config = WorkloadConfig(replicas=11, client_actors=4, egress_mbit_s=100.0)
    place = PlacementGroups(config, DEFAULT_PLACEMENT)
    run_in_virtual_time(place.reserve_bundles())
    assert place.node_count == 3
    assert 15 * place._bundle["CPU"] <= 2


def test_modelled_hosts_share_the_only_free_node(monkeypatch: pytest.MonkeyPatch) -> None:
    scheduler = Scheduler(monkeypatch, [FakeNode(4)] * 4, ["n3"] * 3)
    placement = PlacementConfig(busy_cpus={"n0": 4, "n1": 4, "n2": 4, "n3": 2})
    place = PlacementGroups(WorkloadConfig(client_actors=2, egress_mbit_s=100.0), placement)
    run_in_virtual_time(place.reserve_bundles())
    hosts, _ = scheduler.requests
    assert hosts["strategy"] == "SPREAD"
    assert hosts["bundle_label_selector"] == [{"ray.io/node-id": "in(n3)"}] * 3
    assert 5 * place._bundle["CPU"] <= 2


@pytest.mark.parametrize("full", ["n0", "n1"], ids=["hosts", "client_actors"])
def test_a_busy_cluster_is_refused_after_a_timeout(
    monkeypatch: pytest.MonkeyPatch, short_timeouts: None, full: str
) -> None:
    placement = PlacementConfig("spread", client_selector=NodeSelector.parse("is=a"))
    scheduler = Scheduler(monkeypatch, [FakeNode(8), FakeNode(8, "a")], ["n0", "n0", "n0"])
    scheduler.full = {full}
    with pytest.raises(ClusterError) as raised:
        _placed(scheduler, placement)
    reason = "after 0.3 s the cluster has 5 CPUs free"
    assert str(raised.value) == f"hosts and clients need 5 CPUs; {reason}"
    assert len(scheduler.requests) > 2


def test_a_lost_node_is_replaced_by_others(
    monkeypatch: pytest.MonkeyPatch, short_timeouts: None
) -> None:
    scheduler = Scheduler(monkeypatch, [FakeNode(8)] * 3, ["n0", "n1", "n2"])
    scheduler.full = {"n2"}

    def lose_node() -> None:
        scheduler.nodes, scheduler.hosts = [FakeNode(8)] * 2, ["n0", "n1", "n1"]

    async def reserve(place: PlacementGroups) -> None:
        asyncio.get_running_loop().call_later(0.05, lose_node)
        await place.reserve_bundles()

    place = PlacementGroups(WorkloadConfig(replicas=3, client_actors=1), DEFAULT_PLACEMENT)
    run_in_virtual_time(reserve(place))
    assert scheduler.requests[0]["strategy"] == "STRICT_SPREAD"
    assert scheduler.requests[-2]["strategy"] == "SPREAD"
    assert place.node_count == 2


# --- Nodes that may be lost -----------------------------------------------------------------------


@pytest.mark.parametrize(
    ("hosts", "head", "driver", "reason"),
    [
        (["n0", "n1", "n2"], "n1", "n3", "Ray's head runs there"),
        (["n0", "n1", "n2"], "n3", "n1", "the command itself runs there"),
        (["n0", "n1", "n1"], "n3", "n3", "2 hosts run there"),
    ],
)
def test_a_node_that_a_run_needs_cannot_be_killed(
    monkeypatch: pytest.MonkeyPatch, hosts: list[str], head: str, driver: str, reason: str
) -> None:
    nodes = [FakeNode(8, is_head=f"n{number}" == head) for number in range(4)]
    place = _placed(Scheduler(monkeypatch, nodes, hosts))
    context = SimpleNamespace(get_node_id=lambda: driver)
    monkeypatch.setattr(place_module.ray, "get_runtime_context", lambda: context)
    with pytest.raises(ClusterError) as raised:
        place.check_node_can_be_killed(1)
    advice = "set placement and host_labels so that a node has one host and nothing else"
    assert str(raised.value) == f"node 1 cannot be killed: {reason}; {advice}"
    place.check_node_can_be_killed(0)


# --- On Ray ---------------------------------------------------------------------------------------


@pytest.mark.ray
@in_event_loop
async def test_a_refused_placement_leaves_no_placement_group(
    live: RayBackend, monkeypatch: pytest.MonkeyPatch
) -> None:
    with pytest.raises(ClusterError, match=r"needs 3 nodes, the cluster has 1$"):
        async with Cluster(WorkloadConfig(replicas=3), STRICTLY):
            pass
    monkeypatch.setattr(place_module, "PLACE_TIMEOUT_S", 0.1)
    monkeypatch.setattr(place_module, "BUNDLE", {"CPU": 1_000_000})
    with pytest.raises(ClusterError, match=r"after 0.1 s the cluster has [\d.]+ CPUs free$"):
        async with Cluster(WorkloadConfig(replicas=3)):
            pass
    assert_nothing_is_left()
