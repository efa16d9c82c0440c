"""Memory and work stay bounded however long a fault lasts."""

from typing import Any

import pytest

from actors.protocols.config import WorkloadConfig
from actors.protocols.log.learner import Learner
from actors.protocols.mencius.replica import MenciusReplica
from actors.protocols.messages import Probe
from actors.protocols.spaxos.messages import BatchQuery
from actors.protocols.status import log_of
from actors.protocols.types import NodeId
from actors.simulation.network import Network
from actors.simulation.system import System
from tests.support.completion import run_until

DISSEMINATING = ["spaxos", "mandator", "sraft"]
STORE = {"service": "kv", "kv_writes": "put", "kv_get_fraction": 0, "kv_keys": 20}
SMALL_LIMITS = {"retained_log_bytes_max": 2000, "frame_bytes_max": 16_000, "request_bytes": 500}
SMALL_BATCHES = {"batch_bytes_max": 1000, "dissemination_batch_bytes_max": 1000}


def running(protocol: str, **settings: Any) -> System:
    config = WorkloadConfig(protocol=protocol, clients=3, suspect_timeout_ms=300, **settings)
    system = System(config, Network(delay_min_s=0.005, delay_max_s=0.005, in_order=1.0))
    system.world.run(0.3)
    return system


def learner(system: System, host: int) -> Learner:
    replica = system.replicas[host]
    return replica.shared if isinstance(replica, MenciusReplica) else log_of(replica)


def lose_batches(system: System, origin: int, *hosts: int) -> None:
    """Lose for a moment the batches of a coordinator to some replicas."""
    receivers = [NodeId("replica", host) for host in hosts]
    system.world.network.partition([NodeId("coordinator", origin)], receivers, one_way=True)
    system.world.run(0.05)
    system.reconnect()


# --- Snapshots ------------------------------------------------------------------------------------


@pytest.mark.parametrize("protocol", ["jpaxos", "spaxos", "raft", "mencius"])
def test_the_source_drops_the_snapshot_of_a_receiver_that_has_crashed(protocol: str) -> None:
    system = running(protocol, **STORE, **SMALL_LIMITS, **SMALL_BATCHES)
    system.cut(2)
    system.world.run(1)
    system.reconnect()
    assert system.world.run(5, lambda: bool(learner(system, 2)._snapshots._parts))
    system.crash(2)
    assert any(learner(system, host)._snapshots._outgoing for host in (0, 1))
    system.world.run(1)
    assert not any(learner(system, host)._snapshots._outgoing for host in (0, 1))


@pytest.mark.system
def test_the_source_keeps_the_snapshot_between_the_queries_of_a_recovering_receiver() -> None:
    """Otherwise a transfer over a slow link would start again after each burst, for ever."""
    recovery = {"crash_model": "epoch", "retransmit_timeout_ms": 1000}
    system = running("jpaxos", **recovery, **STORE, **SMALL_LIMITS, **SMALL_BATCHES)
    system.crash(2)
    system.world.run(1)
    system.restart(2)
    assert system.world.run(5, lambda: bool(learner(system, 2)._snapshots._parts))
    system.cut(2)
    system.world.run(1)
    assert any(learner(system, host)._snapshots._outgoing for host in (0, 1))
    system.world.run(2)
    assert not any(learner(system, host)._snapshots._outgoing for host in (0, 1))


# --- Batches --------------------------------------------------------------------------------------


@pytest.mark.system
@pytest.mark.sampled(every=3)
@pytest.mark.parametrize("protocol", DISSEMINATING)
@pytest.mark.parametrize("misses_instances", [True, False])
def test_a_follower_that_cannot_send_stops_growing_and_catches_up_later(
    protocol: str, misses_instances: bool
) -> None:
    system = running(protocol, execution_backlog_max=8, **SMALL_LIMITS, **SMALL_BATCHES)
    if misses_instances:
        system.cut(2)
        system.world.run(0.1)
    else:
        lose_batches(system, 0, 2)
    system.reconnect()
    system.cut(2, one_way=True)
    sizes = []
    for _ in range(2):
        assert run_until(system, system.completed + 250, seconds=10)
        gauges = system.replicas[2].gauges()
        sizes.append([gauges[name] for name in ("stored_batches", "log_instances")])
    assert sizes[1] == sizes[0]
    system.reconnect()
    assert system.settle(10)
    assert system.verdict() == "ok"


def with_orphan(protocol: str, crash_model: str = "crash_stop") -> System:
    """Return a system in which only host 2 stores a batch, and the others know of it."""
    system = running(protocol, crash_model=crash_model)
    others = [NodeId("replica", 0), NodeId("replica", 1)]
    system.world.network.partition([NodeId("coordinator", 2)], others, one_way=True)
    assert system.world.run(0.1, lambda: system.unstable_batches()[NodeId("coordinator", 2)] > 0)
    system.world.run(0.06)  # Less than `fetch_delay_ms`.
    system.world.network.partition(others, [NodeId("replica", 2)], one_way=True)
    system.world.run(0.15)
    return system


def queries_in_an_idle_second(system: System) -> int:
    before = system.world.sent.copy()
    system.world.run(1)
    sent = system.world.sent - before
    return sent[BatchQuery] + sent[Probe]


@pytest.mark.parametrize(
    ("protocol", "crash_model"),
    [*((protocol, "crash_stop") for protocol in DISSEMINATING), ("spaxos", "epoch")],
)
def test_a_batch_that_was_lost_with_its_host_is_given_up(protocol: str, crash_model: str) -> None:
    system = with_orphan(protocol, crash_model)
    system.crash(2)
    system.reconnect()
    if crash_model == "epoch":
        system.restart(2)
    assert system.settle(10)
    system.world.run(2)
    assert system.world.sent[BatchQuery]
    assert queries_in_an_idle_second(system) == 0


@pytest.mark.parametrize("protocol", DISSEMINATING)
def test_a_batch_that_was_given_up_is_fetched_when_its_holder_returns(protocol: str) -> None:
    system = with_orphan(protocol)
    system.cut(2)
    system.clients[0].stop()
    system.world.run(3)
    assert system.unstable_batches()[NodeId("coordinator", 2)]
    system.reconnect()
    assert system.settle(10)
