"""Regression tests: restarts at critical moments that once stopped progress."""

import pytest

from actors.protocols.config import WorkloadConfig
from actors.protocols.types import NodeId
from actors.simulation.network import Network
from actors.simulation.system import System
from tests.support.completion import run_until


def _replica(number: int) -> NodeId:
    return NodeId("replica", number)


def _coordinator(number: int) -> NodeId:
    return NodeId("coordinator", number)


def _system(protocol: str, network: Network | None = None, **settings: object) -> System:
    """Return a system that has run for a while."""
    config = WorkloadConfig(
        protocol=protocol, service="kv", kv_keys=3, **{"clients": 5, **settings}
    )
    system = System(config, network)
    system.world.run(0.5)
    return system


def _slow_network() -> Network:
    """Return a network with long delays, so that few requests are simulated per second."""
    return Network(delay_min_s=0.002, delay_max_s=0.003)


def _makes_progress(system: System) -> bool:
    return run_until(system, system.completed + 20, 30.0)


@pytest.mark.parametrize("protocol", ["jpaxos", "spaxos"])
@pytest.mark.sampled(every=2)
def test_a_view_started_before_a_crash_gets_a_leader(protocol: str) -> None:
    """The candidate's `Prepare` arrives after its restart. No other replica may lead that view."""
    system = _system(protocol, _slow_network(), crash_model="epoch")
    system.world.network.cut.add((_replica(1), _replica(0)))
    system.slow(1, 2, 0.4)
    system.suspect(1)
    system.world.run(0.001)
    system.crash(1)
    system.reconnect()
    system.restart(1)
    system.world.run(2.0)
    assert _makes_progress(system)
    assert system.settle(30.0)
    assert system.verdict() == "ok"


@pytest.mark.parametrize("protocol", ["jpaxos", "spaxos"])
@pytest.mark.long
def test_a_view_that_only_a_partitioned_replica_knows_gets_a_leader(protocol: str) -> None:
    system = _system(protocol, _slow_network(), crash_model="epoch", replicas=5)
    system.world.network.cut |= {(_replica(1), _replica(other)) for other in (0, 2, 4)}
    system.world.network.cut |= {(_replica(3), _replica(other)) for other in (0, 2, 4)}
    system.suspect(1)
    system.world.run(0.01)
    system.crash(1)
    system.reconnect()
    system.cut(3)
    system.restart(1)
    system.world.run(0.3)
    system.reconnect()
    system.world.run(2.0)
    assert _makes_progress(system)
    assert system.settle(30.0)
    assert system.verdict() == "ok"


@pytest.mark.long
def test_a_restarted_coordinator_makes_progress_after_its_replica_restarts() -> None:
    """It assumes that its replica stores a batch, but the replica has lost it and its origin."""
    system = _system(
        "spaxos", crash_model="epoch", clients=6, dissemination_window=1, client_timeout_ms=300
    )
    system.crash(_coordinator(1))
    system.restart(_coordinator(1))
    system.world.run(1.0)
    for other in (0, 2):
        for node in (_coordinator(1), _replica(1)):
            system.world.network.cut.add((node, _replica(other)))
    system.world.run(0.25)
    coordinator = system.world.nodes[_coordinator(1)]
    assert coordinator.gauges()["unstable_batches"] == 1
    batches = coordinator.counts()["batches"]
    system.crash(_replica(1))
    system.restart(_replica(1))
    system.reconnect()
    system.world.network.delay_min_s = system.world.network.delay_max_s = 0.003
    system.world.run(5.0)
    assert system.has_recovered(1)
    assert coordinator.counts()["batches"] > batches + 1
    assert system.settle(30.0)
    assert system.verdict() == "ok"
