"""Systems with more clients than their network can serve answer as fast as it allows."""

from typing import Any

import pytest

from actors.host_limits.profiles import PROFILES
from actors.protocols.config import WorkloadConfig
from actors.simulation.host_simulator import HostSimulator
from actors.simulation.system import System
from experiments.model.capacity import capacity


def overloaded(**settings: Any) -> System:
    """Return a system with requests of 1 KiB, by default of 5 hosts with 10 Mbit/s."""
    defaults: dict[str, Any] = {**PROFILES["ethernet-10mbit"], "replicas": 5}
    config = WorkloadConfig(request_bytes=1024, **{**defaults, **settings})
    return System(config, world=HostSimulator(config))


def throughput_rps(system: System, *, warmup_s: float, duration_s: float) -> float:
    system.world.run(warmup_s)
    before = system.completed
    system.world.run(duration_s)
    return (system.completed - before) / duration_s


def leader_capacity_rps(config: WorkloadConfig) -> float:
    """Return the throughput at which a leader that sends to all others saturates its uplink."""
    return config.egress_mbit_s * 1e6 / 8 / ((config.replicas - 1) * config.request_bytes)


@pytest.mark.parametrize("protocol", ["jpaxos", "spaxos", "mandator", "compartmentalized"])
@pytest.mark.long
def test_requests_that_clients_repeat_do_not_stop_the_replies_to_others(protocol: str) -> None:
    """Hosts once ordered all copies again, and meanwhile nobody got an answer."""
    system = overloaded(protocol=protocol, clients=2000, client_timeout_ms=200)
    system.world.run(2.0)
    for _ in range(10):
        before = system.completed
        system.world.run(1.0)
        assert system.completed > before, system.world.now


@pytest.mark.system
def test_a_full_network_does_not_change_the_leader() -> None:
    """Heartbeats and votes do not wait behind the requests of all clients."""
    system = overloaded(protocol="jpaxos", clients=4000)
    system.world.run(20.0)
    assert {replica.ordering.view for replica in system.replicas.values()} == {0}
    assert system.completed > 213 * 20


@pytest.mark.parametrize("protocol", ["jpaxos", "raft"])
@pytest.mark.parametrize("replicas", [5, 7])
@pytest.mark.long
def test_a_large_window_is_no_slower_on_a_slow_network(protocol: str, replicas: int) -> None:
    """Copies of proposals, and the queue before the replies, once took two thirds of it."""
    system = overloaded(protocol=protocol, replicas=replicas, clients=4000, window=10)
    capacity_rps = leader_capacity_rps(system.config)
    assert throughput_rps(system, warmup_s=15, duration_s=10) > 0.9 * capacity_rps


@pytest.mark.parametrize(("replicas", "clients", "window"), [(7, 4000, 30), (9, 4000, 30)])
@pytest.mark.long
def test_proxies_stay_near_their_capacity_on_a_slow_network(
    replicas: int, clients: int, window: int
) -> None:
    """Proposals that wait in the queues of proxies must not be retransmitted."""
    settings = {"replicas": replicas, "clients": clients, "window": window}
    system = overloaded(protocol="compartmentalized", **settings)
    limit_rps = capacity(system.config).throughput_rps
    assert throughput_rps(system, warmup_s=10, duration_s=15) > 0.9 * limit_rps


@pytest.mark.parametrize("window", [2, 10])
@pytest.mark.long
def test_a_leader_stays_and_saturates_its_uplink_if_one_batch_takes_seconds_to_send(
    window: int,
) -> None:
    """A batch for 14 followers takes 3.7 s, which is longer than all timeouts."""
    system = overloaded(replicas=15, clients=1000, egress_mbit_s=2, ingress_mbit_s=2, window=window)
    capacity_rps = leader_capacity_rps(system.config)
    assert throughput_rps(system, warmup_s=45, duration_s=20) > 0.8 * capacity_rps
    assert {replica.ordering.view for replica in system.replicas.values()} == {0}
