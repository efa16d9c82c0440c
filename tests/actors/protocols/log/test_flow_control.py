"""Slow and returning hosts neither stall the service nor exceed the bound on lag.

Each batch has one request, and a link carries 50 requests/s.
"""

import pytest

from tests.support.watched_system import WatchedSystem

pytestmark = pytest.mark.system

HOSTS = {"egress_mbit_s": 4.02, "ingress_mbit_s": 4.02, "network_delay_ms": 0.1}
LOAD = {"request_bytes": 10_000, "clients": 12, "client_timeout_ms": 60_000}
BATCHES = {"batch_bytes_max": 11_000, "dissemination_batch_bytes_max": 11_000}
BASE = HOSTS | LOAD | BATCHES | {"window": 2, "dissemination_window": 2}
BASE |= {"execution_backlog_max": 32, "heartbeat_interval_ms": 250}
WAIT = BASE | {"lagging_replicas": "wait"}
SLOW_RPS = 12.5
LAG_BATCHES_MAX = 32 // 2 + 3 * 2


@pytest.mark.parametrize("protocol", ["spaxos", "mandator"])
@pytest.mark.parametrize(("host", "rule"), [("follower", "wait"), ("leader", "leave_behind")])
def test_piled_up_ids_do_not_stall_the_service(protocol: str, host: str, rule: str) -> None:
    slow = {"slow_hosts": f"{host} link 25%", "lagging_replicas": rule}
    system = WatchedSystem(**BASE | slow | {"clients": 200}, protocol=protocol)
    system.world.run(8)
    watched = system.watch(10)
    assert watched.stall_s < 1.5
    assert watched.lag_batches <= 32 + 3 * 2


def test_a_slow_leader_of_s_paxos_receives_each_payload_once() -> None:
    system = WatchedSystem(**BASE | {"clients": 48}, protocol="spaxos", slow_hosts="0 link 25%")
    system.world.run(8)
    assert system.watch(10).throughput_rps == pytest.approx(SLOW_RPS, rel=0.15)


@pytest.mark.sampled(every=2)
@pytest.mark.parametrize("accept_to", ["all", "leader"])
def test_a_slow_follower_receives_each_value_once_after_a_restart(accept_to: str) -> None:
    system = WatchedSystem(
        **WAIT, slow_hosts="1 link 25%", crash_model="epoch", accept_to=accept_to
    )
    system.world.run(2)
    system.crash(1)
    system.world.run(0.5)
    system.restart(1)
    system.world.run(25)
    assert system.watch(10).throughput_rps == pytest.approx(SLOW_RPS, rel=0.1)
    system.crash(2)
    assert system.watch(3).stall_s <= LAG_BATCHES_MAX / SLOW_RPS


@pytest.mark.parametrize("protocol", ["jpaxos", "raft"])
def test_a_waiting_leader_serves_clients_while_a_follower_catches_up(protocol: str) -> None:
    system = WatchedSystem(**WAIT, protocol=protocol, crash_model="full")
    system.crash(1)
    system.world.run(3)
    system.restart(1)
    assert system.watch(10).stall_s < 1
    assert system.watch(1).lag_batches <= LAG_BATCHES_MAX


def test_a_leader_waits_for_a_follower_whose_heartbeats_queue_behind_its_work() -> None:
    system = WatchedSystem(**WAIT, slow_hosts="1 cpu 25%", cpu_us_per_executed_request=30_000)
    assert system.watch(20).lag_batches <= LAG_BATCHES_MAX


@pytest.mark.sampled(every=2)
@pytest.mark.parametrize("protocol", ["raft", "jpaxos"])
def test_a_host_regains_its_group_behind_a_saturated_uplink(protocol: str) -> None:
    settings = BASE | {"client_timeout_ms": 1000, "groups": 3, "crash_model": "full"}
    system = WatchedSystem(**settings, protocol=protocol)
    healthy = system.watch(3)
    system.crash(1)
    system.world.run(3)
    system.restart(1)
    system.world.run(14)
    assert [host.gauges()["leads"] for host in system.replicas.values()] == [1, 1, 1]
    assert system.watch(3).throughput_rps >= 0.9 * healthy.throughput_rps
