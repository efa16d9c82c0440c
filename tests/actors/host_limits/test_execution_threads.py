"""A state machine executes in order, however many cores its host has."""

import pytest

from experiments.model.capacity import capacity
from experiments.runner.simulated.simulated_backend import simulate
from experiments.runner.sweep import with_bottleneck
from experiments.schema.bottleneck import Bottleneck, Cause, Place
from tests.support.on_ray import run_until_valid
from tests.support.simulated import measure, point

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


@pytest.mark.ray
@pytest.mark.parametrize("protocol", ["jpaxos", pytest.param("spaxos", marks=pytest.mark.long)])
def test_ray_actors_execute_in_one_thread_too(live, protocol):
    slow = {"cpu_us_per_executed_request": 10_000, "clients": 18, "batch_bytes_max": 100}
    settings = HOSTS | LOAD | slow | {"warmup_s": 1, "duration_s": 3}
    spec, result = run_until_valid(live, point(**settings, backend="ray", protocol=protocol))
    run = with_bottleneck(spec.config, result)
    assert run["throughput_rps"] == pytest.approx(100, rel=0.1)
    assert run["limited_by"] == Cause.EXECUTION
