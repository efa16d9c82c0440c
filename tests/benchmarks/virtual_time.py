"""Measures what a second of virtual time costs, with light load and near capacity. Run it by hand.

    python -m tests.benchmarks.virtual_time [--protocol P --replicas N --clients C --load-s S]

Simulates one case, or all cases of docs/internals/benchmarks.md, each in a new process, with the
profile `srds12`. Prints one line for each case:

- requests per virtual second, and the computed capacity of the hosts
- CPU time per virtual second and per message
- messages per request
- peak memory of the process

The measurement begins with the second bin of the load. It includes neither the setup nor the final
checks.
"""

import argparse
import re
import time
from collections.abc import Iterable
from concurrent.futures import ProcessPoolExecutor
from multiprocessing import get_context
from pathlib import Path
from typing import NamedTuple

import msgspec

from actors.host_limits.profiles import PROFILES
from actors.protocols.config import WorkloadConfig
from actors.runtime.metrics import BIN_S, MetricsTable
from actors.simulation.host_simulator import HostSimulator
from actors.simulation.system import System
from experiments.model.capacity import capacity

SETTLE_S = 60.0


class Case(NamedTuple):
    """A system and its load. `load_s` covers at least two whole bins."""

    protocol: str
    replicas: int
    clients: int
    load_s: float

    def config(self) -> WorkloadConfig:
        """Return the configuration. Its client timeout is too long for retries."""
        settings = {**self._asdict(), "client_timeout_ms": 60_000.0}
        del settings["load_s"]
        return msgspec.convert({**PROFILES["srds12"], **settings}, WorkloadConfig)


class Cost(NamedTuple):
    """The measurements of a case, without the first bin."""

    window_s: float
    requests: float
    messages: float
    cpu_s: float
    memory_bytes: float
    """Peak memory of the process."""


LIGHT = (
    Case("jpaxos", 3, 6, 1.0),
    Case("jpaxos", 11, 22, 1.0),
    Case("jpaxos", 31, 62, 1.0),
    Case("jpaxos", 101, 202, 1.0),
    Case("spaxos", 3, 6, 1.0),
    Case("spaxos", 11, 22, 1.0),
    Case("spaxos", 31, 62, 0.5),
    Case("spaxos", 101, 202, 0.2),
)
"""Two clients for each replica, so that batches are almost empty."""

FULL = (
    Case("jpaxos", 3, 8000, 3.0),
    Case("jpaxos", 11, 8000, 3.0),
    Case("jpaxos", 31, 24_000, 3.0),
    Case("jpaxos", 101, 40_000, 3.0),
    Case("spaxos", 3, 24_000, 3.0),
    Case("spaxos", 11, 90_000, 3.0),
    Case("spaxos", 31, 250_000, 1.0),
    Case("spaxos", 101, 100_000, 0.2),
)
"""Enough clients for full batches. S-Paxos with 101 hosts has fewer, to keep the run short."""


def measured(case: Case) -> Cost:
    """Simulate a case and return its cost. Assert that it is safe."""
    config = case.config()
    world = HostSimulator(config)
    system = System(config, world=world)
    world.run(BIN_S)
    began_s = time.process_time()
    world.run(case.load_s - BIN_S)
    cpu_s = time.process_time() - began_s
    assert system.settle(SETTLE_S)
    assert system.verdict() == "ok", system.verdict()
    (clients,) = system.clients
    return Cost(
        case.load_s - BIN_S,
        float(clients.latencies.table().completed[1 : round(case.load_s / BIN_S)].sum()),
        sum(_messages(table, case.load_s) for _, table in world.metrics()),
        cpu_s,
        _peak_memory_bytes(),
    )


def _messages(table: MetricsTable, load_s: float) -> float:
    """Return how many messages arrived during the load, without its first bin."""
    time_s = table.rows[:, table.columns.index("time_s")]
    counts = (time_s > 1.5 * BIN_S) & (time_s < load_s + 0.5 * BIN_S)  # Counts of the bin before.
    arrived = [name.partition(".")[0].endswith("_messages_in") for name in table.columns]
    return float(table.rows[counts][:, arrived].sum())


def _peak_memory_bytes() -> float:
    """Return the peak memory of this process, excluding its parent's."""
    found = re.search(r"VmHWM:\s+(\d+) kB", Path("/proc/self/status").read_text())
    assert found, "/proc/self/status says nothing of memory"
    return float(found[1]) * 1024


def print_costs(cases: Iterable[Case] = (*LIGHT, *FULL)) -> None:
    """Measure each case in a new process and print one line for it."""
    for case in cases:
        with ProcessPoolExecutor(1, get_context("spawn")) as process:
            cost = process.submit(measured, case).result()
        print(_line(case, cost, capacity(case.config()).throughput_rps), flush=True)


def _line(case: Case, cost: Cost, most_rps: float) -> str:
    return (
        f"{case.protocol}, n = {case.replicas:3}, {case.clients:9,} clients, {case.load_s:.1f} s: "
        f"{cost.requests / cost.window_s:9,.0f} of {most_rps:9,.0f} requests/s, "
        f"CPU {cost.cpu_s / cost.window_s:7.2f} s a second "
        f"and {cost.cpu_s / cost.messages * 1e6:6.1f} us a message, "
        f"{cost.messages / cost.requests:8.2f} messages a request, "
        f"{cost.memory_bytes / 1e6:6.0f} MB"
    )


def main() -> None:
    """Measure one case or all."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--protocol", help="the one case to measure")
    parser.add_argument("--replicas", type=int, default=3)
    parser.add_argument("--clients", type=int, default=1000)
    parser.add_argument("--load-s", type=float, default=1.0)
    of = parser.parse_args()
    if of.protocol:
        print_costs([Case(of.protocol, of.replicas, of.clients, of.load_s)])
    else:
        print_costs()


if __name__ == "__main__":
    main()
