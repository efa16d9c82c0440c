"""A run whose requests overflow a send queue names the setting, and a fix that can be pasted."""

import re

import pytest
from msgspec.structs import replace

from actors.host_limits.queue_overflow import queue_conflict
from actors.protocols.config import WorkloadConfig
from experiments.errors import RunFailed
from experiments.runner.simulated.simulated_backend import simulate
from experiments.suite import RunConfig

MIB = 1 << 20


def advised_clients(text: str) -> int:
    (clients,) = re.findall(r"--set clients=(\d+)", text)
    return int(clients)


@pytest.mark.parametrize(
    ("settings", "clients"),
    [
        ({}, 32),
        ({"client_actors": 4}, 128),
        ({"client_actors": 4, "network_delay_ms": 1.0}, 32),
        ({"queue_bytes_max": 1024 * MIB}, 32),
    ],
)
def test_the_advised_clients_fit_into_the_queue(settings: dict[str, float], clients: int) -> None:
    config = replace(WorkloadConfig(clients=1000, request_bytes=MIB), **settings)
    assert advised_clients(queue_conflict(config)) == clients
    assert not queue_conflict(replace(config, clients=clients))


def test_the_default_requests_fit() -> None:
    assert not queue_conflict(WorkloadConfig())


@pytest.mark.system
def test_a_simulated_run_names_the_overflow_and_passes_with_fewer_clients() -> None:
    config = RunConfig(
        backend="simulation",
        network_delay_ms=0.1,
        warmup_s=0.1,
        duration_s=0.5,
        egress_mbit_s=50,
        ingress_mbit_s=50,
        clients=500,
        request_bytes=100_000,
        frame_bytes_max=4 * MIB,
        queue_bytes_max=4 * MIB,
        window=4,
    )
    with pytest.raises(RunFailed, match="queue_bytes_max") as failure:
        simulate(config)
    simulate(replace(config, clients=advised_clients(str(failure.value))))
