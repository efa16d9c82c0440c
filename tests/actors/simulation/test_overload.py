"""Systems with more clients than their network can serve answer as fast as it allows."""

from typing import Any

import pytest

from actors.host_limits.profiles import PROFILES
from actors.protocols.config import WorkloadConfig
from actors.simulation.host_simulator import HostSimulator
from actors.simulation.system import System


def overloaded(**settings: Any) -> System:
    """Return a system of 5 hosts with 10 Mbit/s and requests of 1 KiB."""
    config = WorkloadConfig(
        **PROFILES["ethernet-10mbit"], replicas=5, request_bytes=1024, **settings
    )
    return System(config, world=HostSimulator(config))


@pytest.mark.parametrize("protocol", ["jpaxos", "spaxos", "mandator", "compartmentalized"])
def test_requests_that_clients_repeat_do_not_stop_the_replies_to_others(protocol: str) -> None:
    """Hosts once ordered all copies again, and meanwhile nobody got an answer."""
    system = overloaded(protocol=protocol, clients=2000, client_timeout_ms=200)
    system.world.run(2.0)
    for _ in range(10):
        before = system.completed
        system.world.run(1.0)
        assert system.completed > before, system.world.now


def test_a_full_network_does_not_change_the_leader() -> None:
    """Heartbeats and votes do not wait behind the requests of all clients."""
    system = overloaded(protocol="jpaxos", clients=4000)
    system.world.run(20.0)
    assert {replica.ordering.view for replica in system.replicas.values()} == {0}
    assert system.completed > 213 * 20


@pytest.mark.parametrize("protocol", ["jpaxos", "raft"])
def test_a_large_window_is_no_slower_on_a_slow_network(protocol: str) -> None:
    """Copies of proposals, and the queue before the replies, once took two thirds of it."""
    system = overloaded(protocol=protocol, clients=4000, window=10)
    system.world.run(15.0)
    before = system.completed
    system.world.run(10.0)
    # The leader sends each request to four others.
    assert system.completed - before > 0.9 * 10 * 1.25e6 / (4 * 1024)
