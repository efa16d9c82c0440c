"""Tests of replica, coordinator and client actors without Ray, over TCP on one event loop."""

import asyncio
import itertools
import logging
import re
import resource
from collections.abc import Callable, Coroutine
from pathlib import Path

import msgspec
import pytest

from actors.cluster.code_version import code_digest
from actors.cluster.node_actors import (
    CoordinatorActor,
    NodeActor,
    ReplicaActor,
    addresses,
    peers_of,
)
from actors.host_limits.profiles import PROFILES
from actors.protocols.config import WorkloadConfig
from actors.protocols.types import NodeId, RestartError
from actors.runtime.journal import RecordFile
from actors.transport.transport import DROP, TransportAddress
from tests.support.loopback import LOOPBACK, SECRET, TIMEOUT_S, System, stop

pytestmark = pytest.mark.usefixtures("frozen")

LOAD_S = 0.15

SYSTEMS = {
    "jpaxos alone": WorkloadConfig(protocol="jpaxos", replicas=1, clients=1),
    "jpaxos": WorkloadConfig(protocol="jpaxos", replicas=3, clients=50),
    "jpaxos kv": WorkloadConfig(
        protocol="jpaxos", replicas=3, clients=50, service="kv", client_actors=3
    ),
    "jpaxos apart": WorkloadConfig(
        protocol="jpaxos", clients=20, client_actors=2, requests_per_frame_max=1
    ),
    "multipaxos": WorkloadConfig(protocol="multipaxos", replicas=3, clients=20),
    "pigpaxos": WorkloadConfig(protocol="pigpaxos", replicas=3, clients=20),
    "mandator": WorkloadConfig(protocol="mandator", replicas=3, clients=20),
    "raft in groups": WorkloadConfig(
        protocol="raft", replicas=5, groups=5, group_replicas=3, clients=20, service="kv"
    ),
    "unreplicated": WorkloadConfig(protocol="unreplicated", replicas=1, clients=20),
    "spaxos alone": WorkloadConfig(protocol="spaxos", replicas=1, clients=1),
    "spaxos": WorkloadConfig(protocol="spaxos", replicas=3, clients=50),
    "spaxos kv": WorkloadConfig(
        protocol="spaxos", replicas=3, clients=50, service="kv", client_actors=3
    ),
    "jpaxos reads": WorkloadConfig(service="kv", clients=50, reads_from="leader"),
    "spaxos reads": WorkloadConfig(
        protocol="spaxos", service="kv", clients=50, reads_from="any_replica"
    ),
    "spaxos apart": WorkloadConfig(
        protocol="spaxos", clients=20, client_actors=2, requests_per_frame_max=1
    ),
}


def run(test: Callable[[], Coroutine[None, None, None]]) -> None:
    asyncio.run(asyncio.wait_for(test(), TIMEOUT_S))


@pytest.mark.parametrize("config", SYSTEMS.values(), ids=SYSTEMS.keys())
@pytest.mark.sampled(every=3, first=1)
def test_every_client_is_answered_and_every_replica_agrees(config: WorkloadConfig) -> None:
    async def test() -> None:
        async with System(config) as system:
            await system.run(LOAD_S)
            await system.settle(system.replicas)
            assert (await system.acknowledged() > 0).all()
            assert await system.verdict(system.replicas) == "ok"

    run(test)


def test_groups_share_the_limits_and_the_journal_of_their_host(tmp_path: Path) -> None:
    config = WorkloadConfig(groups=3, clients=6, egress_mbit_s=10, crash_model="full")

    async def test() -> None:
        async with System(config, str(tmp_path)) as system:
            await system.run(LOAD_S)
            await system.settle(system.replicas)
            assert (await system.acknowledged() > 0).all()
            assert await system.verdict(system.replicas) == "ok"
            assert system.counts(NodeId("replica", 0))["modelled_messages_refused"] == 0

    run(test)


@pytest.mark.parametrize("name", ["jpaxos kv", "spaxos kv"])
def test_every_reply_has_a_latency(name: str) -> None:
    async def test() -> None:
        async with System(SYSTEMS[name]) as system:
            await system.run(LOAD_S)
            tables = [
                (await client_actor.results()).latencies for client_actor in system.client_actors
            ]
            for table in tables:
                assert table.counts.sum() == table.completed.sum() > 0
            answered = sum(table.completed.sum() for table in tables)
            assert answered == (await system.acknowledged()).sum()

    run(test)


@pytest.mark.parametrize("protocol", ["jpaxos", "spaxos"])
def test_requests_per_frame_max_limits_frames_of_requests_and_replies(protocol: str) -> None:
    async def frames_per_request(name: str) -> tuple[float, float]:
        async with System(SYSTEMS[name]) as system:
            await system.run(LOAD_S)
            client_actors = [address for address in system.nodes if address.role == "client_actor"]
            counts = [system.counts(client_actor) for client_actor in client_actors]
            requests = (await system.acknowledged()).sum()
            replies_in = sum(each["network_frames_in"] for each in counts)
            requests_out = sum(each["network_frames_out"] for each in counts)
            return replies_in / requests, requests_out / requests

    async def test() -> None:
        apart = await frames_per_request(f"{protocol} apart")
        assert all(frames >= 1 for frames in apart)
        together = await frames_per_request(protocol)
        assert all(frames < 1 for frames in together)

    run(test)


# --- Faults ---------------------------------------------------------------------------------------


async def send_garbage(system: System, address: NodeId) -> None:
    """Send an HTTP request to a node, and wait until it closes the connection."""
    reader, writer = await asyncio.open_connection(*system.endpoints[address][:2])
    writer.write(b"GET / HTTP/1.1\r\nHost: localhost\r\n\r\n")
    assert await reader.read() == b""
    writer.close()


@pytest.mark.parametrize("name", ["jpaxos", "spaxos"])
def test_an_unauthenticated_connection_is_rejected_and_counted(
    name: str, caplog: pytest.LogCaptureFixture
) -> None:
    async def test() -> None:
        async with System(SYSTEMS[name]) as system:
            strangers = [send_garbage(system, address) for address in system.nodes]
            await system.run(0.3, *strangers)
            await system.settle(system.replicas)
            assert await system.verdict(system.replicas) == "ok"
            for address in system.nodes:
                counts = system.counts(address)
                assert counts["handshakes_rejected"] == 1, address
                assert counts["reconnects"] == counts["frames_rejected"] == 0, address
            assert len(caplog.records) == len(system.nodes)

    with caplog.at_level(logging.WARNING):
        run(test)


async def stop_when_busy(system: System, host: int) -> None:
    """Stop a host in the middle of the run."""
    assert await system.replicas[host].wait_executed({0: 3}, TIMEOUT_S)
    await stop(system.replicas[host])
    for coordinator in system.coordinators[host : host + 1]:
        await stop(coordinator)


@pytest.mark.system
@pytest.mark.parametrize("stopped", [0, 2], ids=["leader", "follower"])
@pytest.mark.parametrize("name", ["jpaxos kv", "spaxos kv"])
@pytest.mark.sampled(every=4, first=1)
def test_clients_are_answered_without_one_host(name: str, stopped: int) -> None:
    """Including the clients that used the stopped host."""
    config = msgspec.structs.replace(
        SYSTEMS[name],
        client_timeout_ms=100.0,
        suspect_timeout_ms=100.0,
        heartbeat_interval_ms=20.0,
    )

    async def test() -> None:
        async with System(config) as system:
            await system.run(1.0, stop_when_busy(system, stopped))
            running = [each for host, each in enumerate(system.replicas) if host != stopped]
            await system.settle(running)
            executed = (await system.replicas[stopped].execution_summaries())[0].batches
            assert all([(await r.execution_summaries())[0].batches > executed for r in running])
            assert await system.verdict(running) == "ok"

    run(test)


@pytest.mark.parametrize("name", ["jpaxos", "spaxos"])
def test_a_replica_that_suspects_the_leader_becomes_the_leader(name: str) -> None:
    async def promote(system: System) -> None:
        assert await system.replicas[0].wait_for_leadership(-1, TIMEOUT_S) == 0
        await system.replicas[2].suspect_leader()
        assert await system.replicas[2].wait_for_leadership(0, TIMEOUT_S) == 2
        assert await system.replicas[0].wait_for_leadership(0, 0.0) is None

    async def test() -> None:
        async with System(SYSTEMS[name]) as system:
            await system.run(0.3, promote(system))
            await system.settle(system.replicas)
            assert await system.verdict(system.replicas) == "ok"

    run(test)


def test_an_isolated_leader_is_replaced_and_catches_up_later() -> None:
    """Links are cut at the sender, so all replicas get the link faults."""
    config = msgspec.structs.replace(
        SYSTEMS["jpaxos kv"],
        client_timeout_ms=100.0,
        suspect_timeout_ms=100.0,
        heartbeat_interval_ms=20.0,
    )
    links = dict.fromkeys([(0, 1), (0, 2), (1, 0), (2, 0)], DROP)

    async def cut_off(system: System) -> None:
        for replica in system.replicas:
            await replica.set_link_delays(links)
        leading = [
            asyncio.create_task(replica.wait_for_leadership(0, TIMEOUT_S))
            for replica in system.replicas[1:]
        ]
        await asyncio.wait(leading, return_when=asyncio.FIRST_COMPLETED)
        for replica in system.replicas:
            await replica.set_link_delays({})
        for task in leading:
            task.cancel()

    async def test() -> None:
        async with System(config) as system:
            await system.run(0.5, cut_off(system))
            await system.settle(system.replicas)
            assert await system.verdict(system.replicas) == "ok"
            assert all(system.counts(NodeId("replica", host))["messages_cut"] for host in range(3))

    run(test)


@pytest.mark.parametrize("name", ["jpaxos kv", "spaxos kv"])
def test_slow_links_lose_no_messages(name: str) -> None:
    async def slow(system: System) -> None:
        await system.replicas[1].set_link_delays({(1, 0): 20.0, (1, 2): 20.0})

    async def test() -> None:
        async with System(SYSTEMS[name]) as system:
            await system.run(LOAD_S, slow(system))
            await system.settle(system.replicas)
            assert await system.verdict(system.replicas) == "ok"
            assert all(system.counts(each)["messages_cut"] == 0 for each in system.nodes)

    run(test)


def test_reconnecting_tolerates_missing_peers() -> None:
    async def test() -> None:
        replica = ReplicaActor(0, WorkloadConfig(), SECRET)
        await replica.listen(LOOPBACK)
        await replica.reconnect({NodeId("replica", 1): TransportAddress(LOOPBACK, 1)}, 0.01)
        await stop(replica)

    run(test)


def test_a_replica_that_never_crashed_has_recovered() -> None:
    async def test() -> None:
        async with System(SYSTEMS["jpaxos"]) as system:
            assert await system.replicas[1].wait_recovered(TIMEOUT_S)

    run(test)


def test_connecting_names_missing_peers() -> None:
    async def test() -> None:
        replica = ReplicaActor(0, WorkloadConfig(), SECRET)
        await replica.listen(LOOPBACK)
        with pytest.raises(TimeoutError, match="replica-0 misses replica-1 after"):
            await replica.connect({NodeId("replica", 1): TransportAddress(LOOPBACK, 1)}, 0.01)
        await stop(replica)

    run(test)


# --- Hosts with limits ----------------------------------------------------------------------------

ETHERNET = PROFILES["ethernet-100mbit"]


@pytest.mark.parametrize("dilation", [1.0, 2.0])
@pytest.mark.parametrize("name", ["jpaxos", "spaxos kv"])
def test_hosts_with_limits_answer_every_client(name: str, dilation: float, tmp_path: Path) -> None:
    config = msgspec.structs.replace(SYSTEMS[name], **ETHERNET, dilation=dilation)

    async def test() -> None:
        async with System(config, str(tmp_path)) as system:
            await system.run(LOAD_S)
            await system.settle(system.replicas)
            assert (await system.acknowledged() > 0).all()
            assert await system.verdict(system.replicas) == "ok"
            assert system.counts(NodeId("replica", 0))["handed_over"] > 0
            assert "handed_over" not in system.counts(NodeId("client_actor", 0))

    run(test)


def test_only_the_actors_of_one_host_share_a_budget(tmp_path: Path) -> None:
    """Each reserves one second of the network. On the same host the second one has to wait."""
    config = msgspec.structs.replace(SYSTEMS["spaxos"], **ETHERNET)

    async def test() -> None:
        nodes = [
            ReplicaActor(1, config, SECRET, str(tmp_path)),
            CoordinatorActor(1, config, SECRET, str(tmp_path)),
            CoordinatorActor(2, config, SECRET, str(tmp_path)),
        ]
        for node in nodes:
            await node.listen(LOOPBACK)
        replica, coordinator, elsewhere = (node._runner.limits._resources for node in nodes)
        second = 12_500_000
        assert replica.reserve_send(1e9, 0.0, second) == pytest.approx(1e9 + 1)
        assert coordinator.reserve_send(1e9, 0.0, second) == pytest.approx(1e9 + 2)
        assert elsewhere.reserve_send(1e9, 0.0, second) == pytest.approx(1e9 + 1)
        for node in nodes:
            await stop(node)

    run(test)


def test_a_restart_does_not_reset_the_budget_of_a_host(tmp_path: Path) -> None:
    config = msgspec.structs.replace(SYSTEMS["spaxos"], **ETHERNET)

    async def test() -> None:
        for incarnation in (1, 2):
            replica = ReplicaActor(0, config, SECRET, str(tmp_path))
            await replica.listen(LOOPBACK)
            ends_at = replica._runner.limits._resources.reserve_send(1e9, 0.0, 12_500_000)
            assert ends_at == pytest.approx(1e9 + incarnation)
            await stop(replica)

    run(test)


# --- Failures -------------------------------------------------------------------------------------


def test_wait_for_failure_returns_the_error_in_one_line() -> None:
    """As text, because the driver may be unable to unpickle the exception."""

    class UnpicklableError(Exception):
        def __init__(self, one: int, other: int) -> None:
            super().__init__(f"{one}\nand {other}")

    async def test() -> None:
        async with System(SYSTEMS["jpaxos alone"]) as system:

            def execute(batch: bytes) -> None:
                raise UnpicklableError(1, 2)

            system.replicas[0]._node.executor.execute = execute
            loads = asyncio.create_task(system.client_actors[0].run(0.0))
            reason = await system.replicas[0].wait_for_failure()
            assert re.fullmatch(r"UnpicklableError: 1 and 2 \(test_.*py:\d+, in execute\)", reason)
            loads.cancel()

    run(test)


# --- Invalid journals -----------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("actor", "name"), [(ReplicaActor, "replica-0"), (CoordinatorActor, "coordinator-0")]
)
def test_an_actor_refuses_a_journal_with_invalid_records(
    actor: type[NodeActor], name: str, tmp_path: Path
) -> None:
    RecordFile(tmp_path / name).write([b"nonsense"])
    with pytest.raises(RestartError, match="invalid record"):
        actor(0, WorkloadConfig(protocol="spaxos", crash_model="full"), SECRET, str(tmp_path))


# --- Connections ----------------------------------------------------------------------------------


def numbered(role: str, count: int) -> list[NodeId]:
    return [NodeId(role, number) for number in range(count)]


def test_hosts_have_coordinators_only_if_the_protocol_uses_them() -> None:
    hosts, client_actors = numbered("replica", 5), numbered("client_actor", 2)
    assert addresses(WorkloadConfig(protocol="jpaxos", replicas=5, client_actors=2)) == [
        *hosts,
        *client_actors,
    ]
    with_coordinators = [*hosts, *numbered("coordinator", 5), *client_actors]
    assert (
        addresses(WorkloadConfig(protocol="spaxos", replicas=5, client_actors=2))
        == with_coordinators
    )


@pytest.mark.parametrize(
    ("protocol", "receivers"), [("jpaxos", "replica"), ("spaxos", "coordinator")]
)
def test_clients_connect_to_the_role_that_receives_requests(protocol: str, receivers: str) -> None:
    """All hosts connect to replicas. One side of each pair dials, and the other expects it."""
    config = WorkloadConfig(protocol=protocol, replicas=3, client_actors=2)
    peers = {address: peers_of(address, config) for address in addresses(config)}
    replicas, client_actors = numbered("replica", 3), numbered("client_actor", 2)
    coordinators = numbered("coordinator", 3) if receivers == "coordinator" else []
    pairs = [
        *itertools.combinations(replicas, 2),
        *itertools.product(replicas, coordinators),
        *itertools.product(numbered(receivers, 3), client_actors),
    ]
    dialled = [(other, one) for one, (others, _) in peers.items() for other in others]
    expected = [(one, other) for one, (_, others) in peers.items() for other in others]
    assert sorted(dialled) == sorted(expected) == sorted(pairs)


def test_an_actor_may_open_more_files_than_the_shell_that_started_ray(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr("ray.util.get_node_ip_address", lambda: LOOPBACK)
    soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)

    async def launch() -> None:
        replica = ReplicaActor(0, SYSTEMS["jpaxos"], SECRET)
        await replica.launch(code_digest())
        await replica.close()

    resource.setrlimit(resource.RLIMIT_NOFILE, (min(soft, 1024), hard))
    try:
        asyncio.run(launch())
        assert resource.getrlimit(resource.RLIMIT_NOFILE) == (hard, hard)
    finally:
        resource.setrlimit(resource.RLIMIT_NOFILE, (soft, hard))
