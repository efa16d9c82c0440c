"""Pilots: short simulations that compare settings, without faults, tables or a safety check."""

from collections.abc import Iterator
from contextlib import contextmanager
from typing import NamedTuple

from actors.protocols.clients.latency_histogram import LatencyTimeline, merge, percentile_s
from actors.protocols.clients.loading import loading_failure
from actors.protocols.config import WorkloadConfig
from actors.simulation.host_simulator import HostSimulator
from actors.simulation.run import SimulationError, describe_failure
from actors.simulation.simulator import gc_disabled
from actors.simulation.system import System

STEPS = 100
"""Replies and gauges are sampled this often in the expected duration of the first measurement."""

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


class PilotRun:
    """A pilot that can be continued. It loads the store and warms up when it is created.

    `requests / expected_rps` is the expected duration of its first measurement. A pilot raises
    SimulationError if a node fails, loading is too slow, or nothing is answered.
    """

    def __init__(
        self, config: WorkloadConfig, warmup_requests: int, requests: int, expected_rps: float
    ) -> None:
        self._step_s = requests / expected_rps / STEPS
        self._gauges_max: dict[str, float] = {}
        with _simulating():
            world = HostSimulator(config)
            self._system = System(config, world=world)
            while (share := min(pool.loaded_share for pool in self._system.clients)) < 1:
                if reason := loading_failure(share, world.now - world.load_begins_at):
                    raise SimulationError(reason)
                self._answer(warmup_requests)
            self._answer(warmup_requests)
        self._gauges_max.clear()
        self._began_at, self._unmeasured_requests = world.now, self._system.completed
        self._latencies = LatencyTimeline()
        for pool in self._system.clients:
            pool.latencies = self._latencies

    def measure(self, requests: int) -> Pilot:
        """Continue until at least `requests` requests are measured, and return the result of all.

        The measurement begins and ends just after a reply, so it counts whole bursts.
        """
        if (missing := requests + self._unmeasured_requests - self._system.completed) > 0:
            with _simulating():
                self._answer(missing)
        table = self._latencies.table()
        answered, histogram = int(table.completed.sum()), merge(table.buckets, table.counts)
        return Pilot(
            throughput_rps=answered / (self._system.world.now - self._began_at),
            mean_s=float(table.latency_sum_s.sum()) / answered,
            median_s=percentile_s(histogram, 50),
            p99_s=percentile_s(histogram, 99),
            gauges_max=dict(self._gauges_max),
        )

    def _answer(self, requests: int) -> None:
        """Simulate until `requests` more are answered, and sample the gauges."""
        system, gauges_max = self._system, self._gauges_max
        before = system.completed
        for _ in range(SLOWDOWN_MAX * STEPS):
            system.world.run(self._step_s)
            for address, node in system.world.nodes.items():
                if address.role != "client_actor":
                    for name, value in node.gauges().items():
                        gauges_max[name] = max(value, gauges_max.get(name, value))
            if system.completed - before >= requests:
                break
        if system.completed == before:
            raise SimulationError("no request was answered")


def simulate_pilot(
    config: WorkloadConfig, warmup_requests: int, requests: int, expected_rps: float
) -> Pilot:
    """Load the store, warm up, and measure at least `requests` requests; raises SimulationError."""
    return PilotRun(config, warmup_requests, requests, expected_rps).measure(requests)


@contextmanager
def _simulating() -> Iterator[None]:
    """Pause the garbage collector, and turn any failure of a node into a SimulationError."""
    with gc_disabled():
        try:
            yield
        except SimulationError:
            raise
        except Exception as error:
            raise SimulationError(describe_failure(error)) from error
