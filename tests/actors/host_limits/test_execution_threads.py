"""A state machine executes in order, however many cores its host has."""

import pytest

from experiments.model.capacity import capacity
from experiments.runner.run_rows import with_bottleneck
from experiments.runner.simulated.simulated_backend import simulate
from experiments.schema.bottleneck import Bottleneck, Cause, Place
from tests.support.on_ray import run_until_valid
from tests.support.simulated import measure, point
from tests.support.watched_system import WatchedSystem

HOSTS = {"network_delay_ms": 1, "modelled_cores": 8, "cpu_us_per_executed_request": 1000}
LOAD = {
    "batch_bytes_max": 300,
    "clients": 200,
    "window": 4,
    "dissemination_window": 4,
    "warmup_s": 0.4,
    "duration_s": 1,
}


def with_cause(**settings):
    config = point(**settings)
    return with_bottleneck(config, simulate(config))


@pytest.mark.parametrize(
    ("settings", "threads"),
    [
        ({"protocol": "jpaxos"}, 1),
        ({"protocol": "spaxos"}, 1),
        ({"protocol": "raft", "groups": 3}, 3),
        ({"protocol": "raft", "groups": 6}, 6),
        ({"protocol": "raft", "execution_threads": 4}, 4),
    ],
    ids=str,
)
@pytest.mark.sampled(every=4)
def test_each_thread_executes_a_thousand_requests_of_1_ms_per_second(settings, threads):
    settings = HOSTS | LOAD | settings
    limit = capacity(point(**settings))
    assert limit == (pytest.approx(1000 * threads), Bottleneck(Cause.EXECUTION, Place.EVERY_HOST))
    run = with_cause(**settings)
    assert run["throughput_rps"] == pytest.approx(1000 * threads, rel=0.05)
    assert run["limited_by"] == Cause.EXECUTION


def test_groups_that_outnumber_the_cores_saturate_the_cpu():
    limit = capacity(point(**HOSTS | {"groups": 6, "modelled_cores": 2}))
    assert (limit.throughput_rps, limit.bottleneck.cause) == (pytest.approx(2000), Cause.CPU)


def test_other_cores_serve_the_clients_while_one_executes():
    """One core would reach half of this."""
    run = measure(**HOSTS | LOAD | {"modelled_cores": 3, "cpu_us_per_client_request": 1000})
    assert run["throughput_rps"] == pytest.approx(1000, rel=0.05)


def test_the_wait_for_the_thread_is_in_the_phase_of_execution():
    run = measure(**HOSTS | LOAD)
    assert run["phase_ms_execution"] > 0.9 * run["latency_ms_mean"]


@pytest.mark.system
def test_a_follower_whose_thread_cannot_keep_up_falls_behind():
    slow = {"slow_hosts": "follower cpu 25%", "clients": 20, "duration_s": 2}
    run = with_cause(**HOSTS | LOAD | slow)
    assert run["limited_by"] == Cause.LAGGING_FOLLOWER


@pytest.mark.system
@pytest.mark.sampled(every=2)
@pytest.mark.parametrize("protocol", ["jpaxos", "spaxos"])
def test_batches_that_wait_for_the_thread_of_a_follower_count_as_its_lag(protocol):
    """They are too few for the follower to stop reading, or for the leader to wait."""
    slow = {"slow_hosts": "follower cpu 50%", "lagging_replicas": "wait", "protocol": protocol}
    load = {"clients": 60, "window": 2, "dissemination_window": 2, "warmup_s": 0.4, "duration_s": 1}
    run = measure(**HOSTS | slow | load, batch_bytes_max=100, execution_backlog_max=1000)
    assert run["throughput_rps"] > 800
    assert run["follower_lag_share"] == pytest.approx(0.45, abs=0.15)


@pytest.mark.system
@pytest.mark.sampled(every=3)
@pytest.mark.parametrize(
    "settings",
    [
        {"protocol": "jpaxos", "slow_hosts": "1 cpu 50%"},
        {"protocol": "spaxos", "slow_hosts": "1 cpu 50%"},
        {"protocol": "spaxos", "slow_hosts": "0 cpu 50%"},
        {"protocol": "mencius", "slow_hosts": "1 cpu 50%"},
        {"protocol": "raft", "slow_hosts": "2 cpu 50%", "groups": 2},
    ],
    ids=str,
)
def test_flow_control_keeps_pace_with_the_slowest_thread(settings):
    """Heartbeats are too rare for that, so the replica must report as its thread advances."""
    waits = {"lagging_replicas": "wait", "execution_backlog_max": 32, "heartbeat_interval_ms": 400}
    load = {"clients": 60, "window": 1, "dissemination_window": 1, "batch_bytes_max": 100}
    system = WatchedSystem(**HOSTS | waits | load | settings)
    system.watch(0.8)
    watched = system.watch(0.6)
    assert watched.lag_batches <= 32 // 2 + 3 * 3
    assert watched.throughput_rps == pytest.approx(500 * settings.get("groups", 1), rel=0.15)


@pytest.mark.parametrize("protocol", ["jpaxos", "spaxos"])
def test_a_pause_stops_the_thread_after_the_batch_in_progress(protocol):
    slow = {"protocol": protocol, "cpu_us_per_executed_request": 10_000, "clients": 90}
    system = WatchedSystem(**HOSTS | LOAD | slow | {"batch_bytes_max": 100})
    system.world.run(0.2)
    for host in range(3):
        system.pause(host)
    assert system.watch(0.1).throughput_rps <= 100  # Replies in flight arrive.
    assert system.watch(1).throughput_rps == 0
    for host in range(3):
        system.resume(host)
    assert system.watch(0.3).throughput_rps == pytest.approx(100, abs=30), "no burst"


@pytest.mark.ray
@pytest.mark.parametrize("protocol", ["jpaxos", pytest.param("spaxos", marks=pytest.mark.long)])
def test_ray_actors_execute_in_one_thread_too(live, protocol):
    slow = {"cpu_us_per_executed_request": 10_000, "clients": 18, "batch_bytes_max": 100}
    settings = HOSTS | LOAD | slow | {"warmup_s": 1, "duration_s": 3}
    spec, result, _ = run_until_valid(live, point(**settings, backend="ray", protocol=protocol))
    run = with_bottleneck(spec.config, result)
    assert run["throughput_rps"] == pytest.approx(100, rel=0.1)
    assert run["limited_by"] == Cause.EXECUTION
