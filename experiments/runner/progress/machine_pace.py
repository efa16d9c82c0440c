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
"""How long the probe takes on the reference machine of `simulation_cost`."""


@cache
def slowness() -> float:
    """Return a tiny simulation's time here, divided by its time on the reference machine."""
    return median(probe_s() for _ in range(_PROBES)) / REFERENCE_S


@cache
def least_slowness() -> float:
    """Return the machine's best-case `slowness`, ignoring intermittent background load."""
    return min(probe_s() for _ in range(_PROBES_FOR_THE_BEST)) / REFERENCE_S


def probe_s() -> float:
    """Return the wall time of one probe."""
    started_s = time.perf_counter()
    simulate_run(_PROBE.workload_config(), _PROBE_LOAD_S)
    return time.perf_counter() - started_s
