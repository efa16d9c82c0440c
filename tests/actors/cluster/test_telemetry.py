"""Tests of `LiveMetrics`, which the driver computes from samples of the actors."""

import asyncio

import numpy as np
import pytest

from actors.cluster.telemetry import POLL_INTERVAL_S, LiveMetrics
from actors.protocols.clients.latency_histogram import BUCKETS, Counts
from actors.protocols.config import WorkloadConfig
from actors.protocols.types import NodeId
from tests.support import loopback

REPLICA, COORDINATOR, CLIENT = (
    NodeId("replica", 1),
    NodeId("coordinator", 1),
    NodeId("client_actor", 0),
)


def latencies(*buckets: int) -> Counts:
    return np.bincount(buckets, minlength=BUCKETS)


def record(
    live: LiveMetrics,
    actor: NodeId,
    counts: Counts | None = None,
    *,
    until_s: float = 1.0,
    **per_s: float,
) -> None:
    """Record samples of an actor whose totals grow by `per_s`. The first sample is empty."""
    live.record(actor, {}, counts)
    for time_s in (until_s - 0.5, until_s):
        totals = {name: 3.0 + time_s * value for name, value in per_s.items()}
        live.record(actor, {"time_s": time_s, **totals}, counts)


def test_a_host_is_the_sum_of_its_actors_and_clients_are_separate() -> None:
    live = LiveMetrics()
    record(live, REPLICA, cpu_s=0.1, network_bytes_out=10.0, syncs=5.0)
    record(live, COORDINATOR, cpu_s=0.2, network_bytes_in=7.0)
    assert live.latest(models_cpu=False) is None
    record(live, CLIENT, latencies(7, 7, 9), completed=50.0, cpu_s=9.0)
    record(live, NodeId("client_actor", 1), latencies(9), completed=30.0)
    update = live.latest(models_cpu=False)
    assert update is not None
    assert update.throughput_rps == pytest.approx(80.0)
    assert (update.latencies[7], update.latencies[9], update.latencies.sum()) == (2, 2, 4)
    assert update.hosts == {
        1: {
            "cpu_cores": pytest.approx(0.3),
            "cpu_s": pytest.approx(0.3),
            "network_bytes_out": pytest.approx(10.0),
            "network_bytes_in": pytest.approx(7.0),
        }
    }
    live.reset()
    assert live.latest(models_cpu=False) is None


def test_a_host_without_modelled_work_is_idle() -> None:
    live = LiveMetrics()
    record(live, REPLICA, cpu_s=0.4, modelled_cpu_s=0.0)
    record(live, CLIENT, latencies(), completed=1.0)
    update = live.latest(models_cpu=True)
    assert update is not None
    assert update.hosts[1]["cpu_cores"] == 0.0


def test_a_real_host_is_polled_rarely_and_still_shown() -> None:
    live = LiveMetrics()
    assert live.interval_s(REPLICA, is_modelled=False) == POLL_INTERVAL_S, "until it has rates"
    record(live, REPLICA, cpu_s=0.1)
    record(live, CLIENT, latencies(), until_s=3.0, completed=1.0)
    assert live.interval_s(CLIENT, is_modelled=False) == POLL_INTERVAL_S
    assert live.interval_s(REPLICA, is_modelled=True) == POLL_INTERVAL_S
    assert live.interval_s(REPLICA, is_modelled=False) > POLL_INTERVAL_S
    update = live.latest(models_cpu=False)
    assert update is not None
    assert list(update.hosts) == [1]


def test_metrics_omit_silent_actors_but_keep_their_latencies() -> None:
    live = LiveMetrics()
    record(live, CLIENT, latencies(7), completed=50.0)
    record(live, REPLICA, cpu_s=0.1)
    record(live, NodeId("client_actor", 1), latencies(9), completed=30.0, until_s=2.5)
    update = live.latest(models_cpu=False)
    assert update is not None
    assert update.throughput_rps == pytest.approx(30.0)
    assert update.latencies.sum() == 2
    assert not update.hosts


def test_the_rates_of_a_restarted_actor_are_never_negative() -> None:
    live = LiveMetrics()
    record(live, CLIENT, latencies(), completed=1.0)
    record(live, REPLICA, cpu_s=0.4)
    live.record(REPLICA, {"time_s": 1.2, "cpu_s": 0.1}, None)
    update = live.latest(models_cpu=False)
    assert update is not None
    assert update.hosts[1]["cpu_cores"] == 0.0


@pytest.mark.system
def test_a_running_system_returns_all_metrics_that_are_shown() -> None:
    """The first updates lack some, because each actor samples at its own times."""
    live = LiveMetrics()

    def is_complete() -> bool:
        update = live.latest(models_cpu=False)
        return (
            update is not None
            and update.throughput_rps > 0
            and update.latencies.sum() > 0
            and list(update.hosts) == [0, 1, 2]
            and all(host["cpu_cores"] * host["network_bytes_out"] for host in update.hosts.values())
            and all({"view", "open_instances"} <= host.keys() for host in update.hosts.values())
        )

    async def test() -> None:
        async with loopback.System(WorkloadConfig(protocol="spaxos", clients=20)) as system:
            load = asyncio.create_task(system.run(loopback.TIMEOUT_S))
            while not is_complete():
                assert not load.done(), live.latest(models_cpu=False)
                for address, node in system.nodes.items():
                    live.record(address, *await node.latest_metrics())
                await asyncio.sleep(0.05)
            load.cancel()

    asyncio.run(test())
