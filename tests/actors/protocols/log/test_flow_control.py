"""Slow and returning hosts neither stall the service nor exceed the bound on lag.

Each batch has one request, and a link carries 50 requests/s.
"""

import pytest

from actors.protocols.speeds import speeds_of_hosts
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


@pytest.mark.long
@pytest.mark.parametrize("protocol", ["jpaxos", "spaxos"])
def test_the_bound_holds_after_a_follower_has_caught_up_by_a_snapshot(protocol: str) -> None:
    system = WatchedSystem(
        **WAIT, protocol=protocol, crash_model="full", retained_log_bytes_max=500_000
    )
    system.world.run(1)
    system.crash(1)
    system.world.run(10)
    system.restart(1)
    system.world.run(4)
    system.world.set_speeds(speeds_of_hosts("1 link 25%", 3, 0))
    assert system.watch(10).lag_batches <= 32 // 2 + 3 * (6 if protocol == "spaxos" else 2)


@pytest.mark.long
@pytest.mark.parametrize("protocol", ["jpaxos", "spaxos"])
def test_a_new_leader_serves_clients_although_the_old_one_left_a_follower(protocol: str) -> None:
    settings = WAIT | {"client_timeout_ms": 4000}  # Clients find a new leader at their retry timer.
    system = WatchedSystem(**settings, protocol=protocol, replicas=5, slow_hosts="2 link 25%")
    system.world.run(1)
    system.cut(0, 2)
    system.world.run(20)
    system.crash(0)
    assert system.watch(10).stall_s < 3


@pytest.mark.sampled(every=3)
@pytest.mark.parametrize("link", [(0, 1), (1, 0), (1, 2)])
def test_no_request_of_s_paxos_waits_for_a_delayed_link(link: tuple[int, int]) -> None:
    load = {"request_bytes": 100, "clients": 300, "arrival_rate_rps": 100}
    system = WatchedSystem(**HOSTS | load, protocol="spaxos")
    system.slow(*link, 0.9)
    system.world.run(3)
    for clients in system.clients:
        clients.stop()
    system.world.run(0.4)
    assert system.outstanding == 0
