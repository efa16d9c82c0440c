"""A longer run moves no ratio of two protocols by more than 5%, in settings drawn from seeds."""

import random
from typing import Any

import pytest
from msgspec.structs import replace

from actors.services.workloads import WORKLOADS
from experiments.metrics.run_metrics import run_metrics
from experiments.runner.simulated.simulated_backend import simulate
from experiments.suite.run_config import RunConfig

LOADS: tuple[dict[str, Any], ...] = (
    {},
    {"service": "kv", "kv_keys": 200, "kv_get_fraction": 0.8},  # Its store fills for seconds.
    {**WORKLOADS["ycsb-a"], "kv_keys": 2000},  # Loading takes longer than the warm-up.
)


def draw(seed: int) -> list[RunConfig]:
    """Return runs of two protocols that take as long as needed, with otherwise equal settings."""
    rng = random.Random(seed)
    mbit_s = rng.choice([10.0, 20.0])
    settings = {
        "backend": "simulation",
        "run_length": "as_needed",
        "warmup_s": 0.5,
        "duration_s": 60.0,
        "seed": seed,
        "replicas": rng.choice([3, 5]),
        "egress_mbit_s": mbit_s,
        "ingress_mbit_s": mbit_s,
        "network_delay_ms": rng.choice([1.0, 5.0]),
        "clients": rng.choice([20, 40]),
        "request_bytes": rng.choice([1000, 2000]),
    }
    protocols = rng.sample(["jpaxos", "spaxos", "raft", "pigpaxos"], 2)
    return [RunConfig(**settings | LOADS[seed % len(LOADS)], protocol=name) for name in protocols]


def short_and_long(config: RunConfig) -> list[dict[str, float]]:
    """Return the metrics of a run, and of one with twice its warm-up and four windows."""
    short = simulate(config)
    steady = short.measured_config(config)
    times = {"warmup_s": 2 * steady.warmup_s, "duration_s": 4 * steady.duration_s}
    longer = replace(config, run_length="fixed", **times)
    return [run_metrics(steady, short.tables), run_metrics(longer, simulate(longer).tables)]


@pytest.mark.parametrize("seed", range(3))  # One for each of the loads.
@pytest.mark.long
def test_a_longer_run_moves_no_ratio_by_more_than_five_percent(seed: int) -> None:
    one, other = map(short_and_long, draw(seed))
    for measure in ("throughput_rps", "latency_ms_mean"):
        short, long = (a[measure] / b[measure] for a, b in zip(one, other, strict=True))
        assert short == pytest.approx(long, rel=0.05), measure
