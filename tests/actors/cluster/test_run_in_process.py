"""Complete runs without Ray: actors are objects of this process, and their calls are tasks."""

import asyncio
from functools import wraps
from typing import Any

import pytest

from actors.cluster import actor_group, node_actors, placement, ray_nodes, run_actors
from actors.cluster.actor_lifecycle import ActorLifecycle
from actors.cluster.cluster import Cluster
from actors.cluster.demand import Place
from actors.cluster.errors import ClusterError
from actors.cluster.fault_injector import FaultInjector
from actors.cluster.telemetry import LiveMetrics
from actors.faults.schedule import FaultSchedule, parse
from actors.protocols.config import WorkloadConfig
from actors.protocols.types import NodeId
from actors.runtime.metrics import RunMetrics
from tests.support.loopback import LOOPBACK, TIMEOUT_S, stop

pytestmark = pytest.mark.usefixtures("frozen")


class Handle:
    """Calls an actor of this process as if it were a Ray actor."""

    def __init__(self, actor: node_actors.NodeActor) -> None:
        self.actor = actor

    def __getattr__(self, method: str) -> Any:
        return Method(getattr(self.actor, method))


class Method:
    def __init__(self, method: Any) -> None:
        self._method = method

    def remote(self, *arguments: object) -> asyncio.Task[object]:
        return asyncio.create_task(self._method(*arguments))


class ActorClass:
    """Creates actors in this process, with the interface of a Ray actor class."""

    def __init__(self, actor_type: type[node_actors.NodeActor]) -> None:
        self._actor_type = actor_type

    def options(self, **_: object) -> ActorClass:
        return self

    def remote(self, *arguments: Any) -> Handle:
        return Handle(self._actor_type(*arguments))


class Placement:
    """Places all actors on one node."""

    node_count = 1

    def __init__(self, *_: object) -> None:
        pass

    async def reserve_bundles(self) -> None:
        pass

    def node_of_actor(self, address: NodeId) -> str:
        return 56 * "1"

    def place_of(self, address: NodeId) -> Place:
        return Place(self.node_of_actor(address), LOOPBACK, 8)

    def release(self) -> None:
        pass


@pytest.fixture(autouse=True)
def _without_ray(monkeypatch: pytest.MonkeyPatch) -> None:
    async def do_nothing(*_: object) -> None:
        pass

    monkeypatch.setattr("actors.cluster.actor_lifecycle.PlacementGroups", Placement)
    monkeypatch.setattr(ActorLifecycle, "prepare_faults", do_nothing)
    monkeypatch.setattr(ActorLifecycle, "_signal", do_nothing)
    monkeypatch.setattr(run_actors, "configure_logs", lambda *_: None)
    monkeypatch.setattr(node_actors.ray.util, "get_node_ip_address", lambda: LOOPBACK)
    monkeypatch.setattr(actor_group, "kill_actors", lambda _: None)
    monkeypatch.setattr(ray_nodes, "is_ray_gone", lambda: False)


CLASSES = {
    "replica": ActorClass(node_actors.ReplicaActor),
    "coordinator": ActorClass(node_actors.CoordinatorActor),
    "client_actor": ActorClass(node_actors.ClientActor),
}


class WatchedMetrics(LiveMetrics):
    """Keeps the highest throughput, because the last sample may follow the end of the load."""

    highest_rps = 0.0

    def record(self, *sample: Any) -> None:
        super().record(*sample)
        if update := self.latest(models_cpu=False):
            self.highest_rps = max(self.highest_rps, update.throughput_rps)


def run(config: WorkloadConfig, faults: str = "") -> tuple[RunMetrics, WatchedMetrics]:
    live, load_s = WatchedMetrics(), 1.5

    async def test() -> RunMetrics:
        async with Cluster(config, placement.DEFAULT_PLACEMENT, "a run", None, CLASSES) as cluster:
            schedule = FaultSchedule(parse(faults), window_s=load_s, replicas=config.replicas)
            await cluster.run(
                load_s, schedule if faults else None, live=live, load_store_first=True
            )
            measurements = await cluster.measurements()
            members = list(cluster._group.members.values())
        for member in members:  # An actor that stops during a run has failed.
            await stop(member.handle.actor)
        return measurements

    return asyncio.run(asyncio.wait_for(test(), TIMEOUT_S)), live


@pytest.mark.system
def test_a_run_returns_metrics_of_all_actors_and_updates_live_metrics() -> None:
    metrics, live = run(WorkloadConfig(protocol="spaxos", clients=20, client_actors=2))
    assert metrics.safety_violation == "ok"
    assert len(metrics.actor_metrics) == 3 + 3 + 2
    assert all(table.completed.sum() > 0 for table in metrics.latencies.values())
    assert not metrics.service_times
    assert live.highest_rps > 0
    update = live.latest(models_cpu=False)
    assert update is not None
    assert list(update.hosts) == [0, 1, 2]
    assert [host["leads"] for host in update.hosts.values()] == [1, 0, 0]
    assert list(update.nodes) == [NodeId("replica", host) for host in range(3)]


@pytest.mark.system
def test_faults_of_links_and_leaders_are_injected_and_recorded() -> None:
    config = WorkloadConfig(
        clients=20, heartbeat_interval_ms=20.0, suspect_timeout_ms=100.0, client_timeout_ms=100.0
    )
    faults = "0.1 suspect replica 1; +0.1 cut host leader; +0.2 heal; +0 pause it; +0 resume it"
    metrics, _ = run(config, faults)
    assert metrics.safety_violation == "ok"
    events = [event for _, event, _, _ in metrics.events if event != "view"]
    assert events == ["suspect", "cut", "heal", "pause", "resume"]
    assert len(metrics.actor_metrics) == 3 + 1, "an actor that was paused has one table"
    assert {target for _, event, target, _ in metrics.events if event == "view"} >= {"replica-1"}


WITHOUT_QUORUM = "0.1 cut host 0; 0.1 cut host 1"


@pytest.mark.system
def test_the_wait_for_the_last_replies_begins_when_the_faults_have_ended(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """A restart on a busy machine ends like these cuts: after the clients have given up once."""
    gave_up = asyncio.Event()
    run_load, end_faults = run_actors.LoadActor.run, FaultInjector._end

    @wraps(run_actors.LoadActor.run)  # A remote call goes by the name of its method.
    async def run_without_waiting(self: run_actors.LoadActor, load_s: float) -> bool:
        assert not await run_load(self, load_s)
        gave_up.set()
        return False

    async def end_late(self: FaultInjector) -> None:
        await gave_up.wait()
        await end_faults(self)

    monkeypatch.setattr(run_actors, "drain_timeout_s", lambda _: 0.0)
    monkeypatch.setattr(run_actors.LoadActor, "run", run_without_waiting)
    monkeypatch.setattr(FaultInjector, "_end", end_late)
    metrics, _ = run(WorkloadConfig(clients=5, client_timeout_ms=100.0), WITHOUT_QUORUM)
    assert metrics.safety_violation == "ok"


@pytest.mark.long
def test_a_run_fails_if_requests_stay_unanswered_after_the_faults(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    async def heal_nothing(_: FaultInjector) -> None:
        pass

    monkeypatch.setattr(run_actors, "drain_timeout_s", lambda _: 0.0)
    monkeypatch.setattr("actors.cluster.cluster.drain_timeout_s", lambda _: 0.1)
    monkeypatch.setattr(FaultInjector, "_end", heal_nothing)
    with pytest.raises(ClusterError, match="client_actor-0 still has outstanding requests"):
        run(WorkloadConfig(clients=5), WITHOUT_QUORUM)


@pytest.mark.system
def test_a_run_whose_requests_overflow_a_send_queue_names_its_size(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(run_actors, "drain_timeout_s", lambda _: 0.0)
    monkeypatch.setattr("actors.cluster.cluster.drain_timeout_s", lambda _: 0.1)
    large = WorkloadConfig(clients=100, request_bytes=100_000, queue_bytes_max=1 << 20)
    with pytest.raises(ClusterError, match=r"queue_bytes_max.*--set clients=\d+"):
        run(large)


@pytest.mark.system
def test_the_window_and_its_faults_wait_until_the_store_is_loaded() -> None:
    config = WorkloadConfig(clients=20, client_actors=2, service="kv", kv_writes="put", kv_keys=500)
    metrics, _ = run(config, "0.1 suspect replica 1")
    first = round(metrics.window_start_s / 0.1)
    for each in metrics.operations:
        assert each.bins[each.operations == 0].max() < first <= each.bins.max()
    assert min(time_s for time_s, *_ in metrics.events) >= metrics.window_start_s + 0.1 - 1e-6
