"""Measures how fast this machine is, for the first estimate of a sweep's time and for quotas."""

import time
from functools import cache
from statistics import median

from actors.simulation.run import simulate_run
from experiments.suite.run_config import RunConfig

_PROBE = RunConfig(protocol="spaxos", clients=6, network_delay_ms=1.0, egress_mbit_s=100.0)
_PROBE_LOAD_S = 0.015
_PROBES = 3
_PROBES_FOR_THE_BEST = 40

REFERENCE_S = 0.018
"""How long the probe takes on the machine for which `simulation_cost` has its costs."""


@cache
def slowness() -> float:
    """Return how many times as long a tiny simulation takes here as on the reference."""
    return median(probe_s() for _ in range(_PROBES)) / REFERENCE_S


@cache
def least_slowness() -> float:
    """Return the `slowness` of the machine at its best, whatever else it does at times."""
    return min(probe_s() for _ in range(_PROBES_FOR_THE_BEST)) / REFERENCE_S


def probe_s() -> float:
    """Return the real time of one probe."""
    started_s = time.perf_counter()
    simulate_run(_PROBE.workload_config(), _PROBE_LOAD_S)
    return time.perf_counter() - started_s
