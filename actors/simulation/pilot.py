"""Pilots: short simulations that compare settings, without faults, tables or a safety check."""

from typing import NamedTuple

from actors.protocols.clients.latency_histogram import LatencyTimeline, merge, percentile_s
from actors.protocols.clients.loading import loading_failure
from actors.protocols.config import WorkloadConfig
from actors.simulation.host_simulator import HostSimulator
from actors.simulation.run import SimulationError, describe_failure
from actors.simulation.simulator import gc_disabled
from actors.simulation.system import System

STEPS = 100
"""Replies and gauges are sampled this often in the expected duration of a measurement."""

SLOWDOWN_MAX = 20
"""Each phase of a pilot ends after this multiple of that duration, even if replies are missing."""


class Pilot(NamedTuple):
    """What a pilot measured after its warm-up."""

    throughput_rps: float
    mean_s: float
    median_s: float
    p99_s: float
    gauges_max: dict[str, float]
    """The highest sample of each gauge, over all hosts."""


def simulate_pilot(
    config: WorkloadConfig, warmup_requests: int, requests: int, expected_rps: float
) -> Pilot:
    """Load the store, warm up, and measure at least `requests` requests.

    The measurement begins and ends just after a reply, so it counts whole bursts. Raise
    SimulationError if a node fails, loading is too slow, or nothing is answered.
    """
    step_s = requests / expected_rps / STEPS
    with gc_disabled():
        try:
            world = HostSimulator(config)
            system = System(config, world=world)
            while (share := min(pool.loaded_share for pool in system.clients)) < 1:
                if reason := loading_failure(share, world.now - world.load_begins_at):
                    raise SimulationError(reason)
                _answer(system, warmup_requests, step_s)
            _answer(system, warmup_requests, step_s)
            began_at, latencies = world.now, LatencyTimeline()
            for pool in system.clients:
                pool.latencies = latencies
            gauges_max = _answer(system, requests, step_s)
        except SimulationError:
            raise
        except Exception as error:
            raise SimulationError(describe_failure(error)) from error
    table = latencies.table()
    answered, histogram = int(table.completed.sum()), merge(table.buckets, table.counts)
    return Pilot(
        throughput_rps=answered / (world.now - began_at),
        mean_s=float(table.latency_sum_s.sum()) / answered,
        median_s=percentile_s(histogram, 50),
        p99_s=percentile_s(histogram, 99),
        gauges_max=gauges_max,
    )


def _answer(system: System, requests: int, step_s: float) -> dict[str, float]:
    """Simulate until `requests` more are answered. Return the highest sample of each gauge."""
    before = system.completed
    gauges_max: dict[str, float] = {}
    for _ in range(SLOWDOWN_MAX * STEPS):
        system.world.run(step_s)
        for address, node in system.world.nodes.items():
            if address.role != "client_actor":
                for name, value in node.gauges().items():
                    gauges_max[name] = max(value, gauges_max.get(name, value))
        if system.completed - before >= requests:
            break
    if system.completed == before:
        raise SimulationError("no request was answered")
    return gauges_max
