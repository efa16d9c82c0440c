"""The minimum latency is a lower bound, so a limit below it is certainly missed."""

from pathlib import Path
from typing import Any

import pytest

import paxoscope
from experiments.extras.advice.least_latency import least_p99_ms
from experiments.schema import runs_in
from experiments.suite.run_config import config_of


@pytest.mark.system
@pytest.mark.parametrize(
    "settings",
    [
        {"network_delay_ms": 5.0},
        {"regions": "aws-2020"},
        {"regions": "aws-2020", "replicas": 5},
        {"regions": "aws-2021", "replicas": 5, "hosts_down": "1"},
    ],
)
def test_no_simulation_is_faster_than_the_minimum(tmp_path: Path, settings: dict[str, Any]) -> None:
    protocols = ["jpaxos", "spaxos", "raft", "mencius", "pigpaxos"]
    light = {"backend": "simulation", "clients": 5, "warmup_s": 2.0, "duration_s": 3.0}
    results = paxoscope.run(out=tmp_path, protocol=protocols, **light, **settings)
    for run in runs_in(results.runs):
        least_ms = least_p99_ms(config_of(run))
        assert 0 < least_ms <= 1.01 * run["latency_ms_p99"], run["protocol"]  # Histograms round.
