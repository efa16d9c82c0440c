"""Run whole systems in virtual time, and check their progress and safety."""

from collections.abc import Callable

import numpy as np
import pytest

from actors.protocols.config import AcceptTo, WorkloadConfig
from actors.protocols.registry import replicated_protocols
from actors.protocols.types import NodeId, is_host_local
from actors.protocols.verdict.safety_check import OK
from actors.simulation.network import Network
from actors.simulation.system import System
from actors.simulation.trace import Event
from tests.support.completion import run_until

Trace = list[Event]


def sound_network() -> Network:
    """Return a network with long delays, so that few requests are simulated per second."""
    return Network(delay_min_s=0.001, delay_max_s=0.002)


NETWORKS: dict[str, Callable[[], Network]] = {
    "sound": sound_network,
    "lossy": lambda: Network(loss=0.1),
    "duplicating": lambda: Network(duplication=0.5),
    "reordering": lambda: Network(delay_min_s=0.0, delay_max_s=0.02),
    "nasty": lambda: Network(delay_max_s=0.01, loss=0.1, duplication=0.2),
}

# Multi-Paxos is JPaxos with one request per instance.
both_protocols = pytest.mark.parametrize("protocol", ["jpaxos", "spaxos"])
all_acceptors = pytest.mark.parametrize("accept_to", ["all", "leader"])
both_sizes = pytest.mark.parametrize(("n", "accept_to"), [(3, "leader"), (5, "all")])


def system_of(
    protocol: str,
    n: int = 3,
    accept_to: AcceptTo = "all",
    network: Network | None = None,
    **settings: object,
) -> System:
    config = {
        "clients": 8,
        "suspect_timeout_ms": 200,
        "heartbeat_interval_ms": 50,
        "retransmit_timeout_ms": 50,
        "client_timeout_ms": 400,
        **settings,
    }
    return System(
        WorkloadConfig(protocol=protocol, replicas=n, accept_to=accept_to, **config),  # type: ignore[arg-type]
        network or sound_network(),
    )


def assert_progress_of_all_clients(system: System, requests: int = 5, seconds: float = 60) -> None:
    """Check that each client gets this many more replies within this time."""
    before, end = system.acknowledged, system.world.now + seconds
    while (system.acknowledged < before + requests).any() and system.world.now < end:
        system.world.run(0.02)
    stuck = np.flatnonzero(system.acknowledged < before + requests)
    assert not len(stuck), f"clients {stuck.tolist()} get nowhere"


def assert_settles_safely(system: System) -> None:
    system.world.network.heal()
    assert system.settle(60), "it does not settle"
    assert system.verdict() == OK
    executions = [replica.executor.execution_count for replica in system.replicas.values()]
    assert all((each == system.acknowledged).all() for each in executions)


# --- Without faults -----------------------------------------------------------------------------


@pytest.mark.parametrize("protocol", replicated_protocols())
@pytest.mark.parametrize("n", [1, 3])
@all_acceptors
@pytest.mark.parametrize("network", NETWORKS)
@pytest.mark.sampled(every=14, first=1)
def test_all_clients_make_progress(
    protocol: str, n: int, accept_to: AcceptTo, network: str
) -> None:
    system = system_of(protocol, n, accept_to, NETWORKS[network]())
    assert_progress_of_all_clients(system)
    assert_settles_safely(system)


@both_protocols
@pytest.mark.parametrize("service", ["null", "kv"])
@pytest.mark.parametrize("requests_per_frame_max", [0, 1, 3])
def test_clients_make_progress_with_any_service_and_frame_size(
    protocol: str, service: str, requests_per_frame_max: int
) -> None:
    system = system_of(
        protocol, client_actors=3, service=service, requests_per_frame_max=requests_per_frame_max
    )
    assert_progress_of_all_clients(system)
    assert_settles_safely(system)


@both_protocols
def test_clients_make_progress_with_delays_and_small_limits(protocol: str) -> None:
    system = system_of(
        protocol,
        batch_delay_ms=3,
        batch_bytes_max=30,
        dissemination_batch_delay_ms=3,
        dissemination_batch_bytes_max=60,
        dissemination_window=1,
        window=1,
        ack_delay_ms=20,
        execution_backlog_max=1,
        pending_requests_max=1,
    )
    assert_progress_of_all_clients(system)
    assert_settles_safely(system)


@pytest.mark.parametrize(
    ("protocol", "accept_to", "messages"),
    [
        ("multipaxos", "leader", lambda n: 1 + (n - 1) + (n - 1) + 1),
        ("multipaxos", "all", lambda n: 1 + (n - 1) + (n - 1) ** 2 + 1),
        # Request, payloads to other hosts, acknowledgements, ordering as above, decision, reply.
        ("spaxos", "leader", lambda n: 1 + (n - 1) + n * (n - 1) + 3 * (n - 1) + 1),
        ("spaxos", "all", lambda n: 1 + (n - 1) + n * (n - 1) + (n - 1) + (n - 1) ** 2 + 1),
    ],
)
@pytest.mark.parametrize("n", [5, 7])
def test_the_number_of_messages_for_one_request_matches_the_formulas(
    protocol: str, accept_to: AcceptTo, messages: Callable[[int], int], n: int
) -> None:
    """Messages within a host do not count, and no node sends messages to itself."""
    trace: Trace = []
    config = WorkloadConfig(
        protocol=protocol, replicas=n, accept_to=accept_to, clients=1, ack_delay_ms=0
    )
    system = System(config, log=trace.append)
    system.world.run(0.0)
    for clients in system.clients:
        clients.stop()
    system.world.run(0.05)
    assert system.completed == 1
    over_the_network = [
        type(event.subject).__name__
        for event in trace
        if event.verb == "receive" and event.sender and event.address
        if not is_host_local(event.sender, event.address)
    ]
    assert len(over_the_network) == messages(n), over_the_network


# --- With faults --------------------------------------------------------------------------------


@pytest.mark.sampled(every=3)
@both_protocols
@both_sizes
@pytest.mark.parametrize("network", ["sound", "nasty"])
def test_clients_make_progress_after_the_leader_crashes(
    protocol: str, n: int, accept_to: AcceptTo, network: str
) -> None:
    system = system_of(protocol, n, accept_to, NETWORKS[network]())
    system.world.run(0.1)
    system.crash(0)
    assert_progress_of_all_clients(system)
    assert_settles_safely(system)
    assert set(system.replicas) == set(range(1, n))


@pytest.mark.sampled(every=2)
@both_protocols
@all_acceptors
def test_clients_make_progress_after_the_maximum_number_of_crashes(
    protocol: str, accept_to: AcceptTo
) -> None:
    system = system_of(protocol, 5, accept_to)
    for leader in (0, 1):
        assert_progress_of_all_clients(system)
        system.crash(leader)
    assert_progress_of_all_clients(system)
    assert_settles_safely(system)


@pytest.mark.sampled(every=3)
@both_protocols
@both_sizes
@pytest.mark.parametrize("cut_off", [0, 1])
def test_clients_make_progress_while_a_host_is_partitioned_and_afterwards(
    protocol: str, n: int, accept_to: AcceptTo, cut_off: int
) -> None:
    system = system_of(protocol, n, accept_to, Network(0.001, 0.002, loss=0.02))
    system.world.run(0.1)
    hosts = [{NodeId(role, host) for role in ("replica", "coordinator")} for host in range(n)]
    system.world.network.partition(
        hosts[cut_off], set().union(*(hosts[i] for i in range(n) if i != cut_off))
    )
    assert_progress_of_all_clients(system)
    system.world.network.heal()
    assert_progress_of_all_clients(system)
    assert_settles_safely(system)


@both_protocols
@all_acceptors
def test_clients_make_progress_only_with_a_majority(protocol: str, accept_to: AcceptTo) -> None:
    """Without one, they only get replies to what is executed."""
    system = system_of(protocol, 3, accept_to)
    system.world.run(0.1)
    hosts = [{NodeId(role, host) for role in ("replica", "coordinator")} for host in range(3)]
    for one in range(3):
        system.world.network.partition(hosts[one], set().union(*hosts) - hosts[one])
    system.world.run(0.1)
    executed = max(replica.executor.requests for replica in system.replicas.values())
    system.world.run(3.0)
    assert system.completed <= executed
    assert executed == max(replica.executor.requests for replica in system.replicas.values())
    system.world.network.heal()
    assert_progress_of_all_clients(system)
    assert_settles_safely(system)


@pytest.mark.sampled(every=2)
@both_protocols
@pytest.mark.parametrize("n", [3, 5])
def test_clients_make_progress_despite_false_suspicions(protocol: str, n: int) -> None:
    """As in the experiment of the authors, replicas start new views although no leader crashed."""
    system = system_of(protocol, n)
    for turn in range(1, 9):
        system.world.run(0.05)
        host = turn % n
        system.replicas[host].suspect_leader(system.world.now)
        system.world.drain(NodeId("replica", host))
    assert_progress_of_all_clients(system)
    assert_settles_safely(system)


# --- Determinism --------------------------------------------------------------------------------


def trace_of(protocol: str, seed: int) -> Trace:
    trace: Trace = []
    system = System(
        WorkloadConfig(protocol=protocol, replicas=5, clients=7, seed=seed, suspect_timeout_ms=50),
        Network(delay_max_s=0.01, loss=0.1, duplication=0.1),
        log=trace.append,
    )
    system.world.schedule(0.2, lambda: system.crash(0))
    system.world.run(1.0)
    return trace


@both_protocols
def test_only_the_same_seed_gives_the_same_run(protocol: str) -> None:
    trace = trace_of(protocol, 1)
    assert len(trace) > 100
    assert trace == trace_of(protocol, 1)
    assert trace != trace_of(protocol, 2)


# --- Large messages -----------------------------------------------------------------------------


@pytest.mark.long
def test_replies_larger_than_a_frame_are_split() -> None:
    """The replies to a batch of small reads may be larger than a frame (S-Paxos, kv)."""
    config = WorkloadConfig(
        protocol="spaxos",
        service="kv",
        clients=90,
        request_bytes=200_000,
        kv_keys=2,
        kv_get_fraction=0.98,
        frame_bytes_max=4 << 20,
        batch_bytes_max=1 << 20,
        dissemination_batch_bytes_max=1 << 20,
        requests_per_frame_max=1,
        seed=3,
    )
    system = System(config)
    assert run_until(system, 900, 60.0)
    assert system.settle(60.0)
    assert system.verdict() == "ok"
