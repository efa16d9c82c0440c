"""Tests whether runs on real hosts name their true bottleneck. Needs root and a quiet machine.

    python -m tests.benchmarks.real_bottlenecks [--draws 20] [--first 0] [--others] [--bed NUMBER]

Each seed draws a CPU quota and a link for the three hosts of a test bed, a protocol and a load. A
third of the links state a rate of 10 Gbit/s, which is not their limit. The draw runs once, and once
more with twice as much of what `limited_by` names. That is true if the throughput grows by 15%.
A bottleneck that is undetermined, or whose limit cannot be raised, counts as false.

`--others` also raises each other limit in turn, which shows how easy it would be to guess.
`--bed` uses an existing test bed, on whose head this command must then run.
"""

import argparse
import math
import random
import sys
from typing import NamedTuple

from msgspec.structs import replace

from experiments.runner.on_ray.ray_backend import RayBackend
from experiments.runner.run_rows import with_bottleneck
from experiments.runner.simulated.bottleneck_pilots import relax
from experiments.schema.bottleneck import Cause, CauseKind, cause_of
from experiments.schema.bottleneck_names import bottleneck_name
from experiments.schema.rows import Run
from experiments.suite.run_config import RunConfig
from experiments.testbed import testbed
from experiments.testbed.network import UNLIMITED
from experiments.testbed.testbed import Testbed
from tests.support.on_testbed import run_on_new_bed

HOSTS = 3
SPEEDUP_MIN = 1.15
STATED_MBIT_S = 10_000

_BASE = RunConfig(
    replicas=HOSTS,
    placement="strict_spread",
    requests_per_frame_max=1,
    warmup_s=1.0,
    duration_s=2.0,
    cooldown_s=0.1,
    # No queue reaches these timeouts.
    retransmit_timeout_ms=5000,
    catch_up_delay_ms=5000,
    fetch_delay_ms=5000,
    suspect_timeout_ms=10_000,
    client_timeout_ms=10_000,
)

_GUESSES = (Cause.CPU, Cause.UPLINK, Cause.DOWNLINK, Cause.CLIENTS)


class Draw(NamedTuple):
    """The limits of the hosts, and the settings of a run."""

    cores: float
    uplink_mbit_s: float
    downlink_mbit_s: float
    states_its_rate: bool
    config: RunConfig

    def __str__(self) -> str:
        link = f"{self.uplink_mbit_s:3.0f} Mbit/s {'stated' if self.states_its_rate else 'hidden'}"
        config = self.config
        load = f"{config.clients:4} clients, {config.request_bytes:4} bytes"
        return f"{config.protocol:6} {self.cores:.2f} cores, {link}, {load}"


def draw(seed: int) -> Draw:
    """Return the draw of a seed. Even twice its quota leaves two cores room for the clients."""
    chance = random.Random(seed)

    def between(low: float, high: float) -> int:
        return round(math.exp(chance.uniform(math.log(low), math.log(high))))

    rate_mbit_s = between(8, 100)
    request_bytes = between(20, 8000)
    # All requests in flight cross the link within 0.1 s, so that a short run is steady.
    clients_max = min(2000, round(0.1 * rate_mbit_s * 1e6 / 8 / request_bytes))
    delay_ms = chance.choice([0.0, 0.0, 40.0])
    config = replace(
        _BASE,
        protocol=chance.choice(["jpaxos", "spaxos", "raft"]),
        request_bytes=request_bytes,
        clients=between(6, clients_max),
        batch_delay_ms=delay_ms,
        dissemination_batch_delay_ms=delay_ms,
    )
    return Draw(between(12, 24) / 100, rate_mbit_s, rate_mbit_s, chance.random() > 1 / 3, config)


def raised(drawn: Draw, cause: Cause, run: Run) -> Draw | None:
    """Return the draw with the limit behind `cause` raised, or None if it cannot be raised."""
    if cause is Cause.CPU:
        return drawn._replace(cores=2 * drawn.cores)
    if cause is Cause.UPLINK:
        return drawn._replace(uplink_mbit_s=2 * drawn.uplink_mbit_s)
    if cause is Cause.DOWNLINK:
        return drawn._replace(downlink_mbit_s=2 * drawn.downlink_mbit_s)
    if cause.kind is CauseKind.SETTING:
        return drawn._replace(config=relax(drawn.config, cause, 1e-3 * run["latency_ms_mean"]))
    return None


class Bench:
    """Executes draws on a test bed, all with the same actors."""

    def __init__(self, bed: Testbed, backend: RayBackend) -> None:
        self._bed = bed
        self._backend = backend

    def start_actors(self) -> None:
        """Start the actors of all protocols without limits, which would slow their start."""
        self._bed.set_limits(UNLIMITED)
        self._backend.run(replace(_BASE, protocol="spaxos", clients=3, warmup_s=0, duration_s=0.1))

    def run(self, drawn: Draw) -> Run:
        """Return the row of a run with the limits and the settings of a draw."""
        for host in self._bed.hosts:
            self._bed.network.limit_cpu(host, drawn.cores)
            self._bed.network.limit_rate(host, drawn.uplink_mbit_s, drawn.downlink_mbit_s)
        self._bed.declare_rate(drawn.uplink_mbit_s if drawn.states_its_rate else STATED_MBIT_S)
        return with_bottleneck(drawn.config, self._backend.run(drawn.config))

    def gain(self, drawn: Draw, run: Run, cause: Cause) -> float:
        """Return the speedup from raising a limit; nan if it cannot be raised."""
        more = raised(drawn, cause, run)
        return self.run(more)["throughput_rps"] / run["throughput_rps"] if more else math.nan


def _evidence(drawn: Draw, run: Run) -> str:
    """Return how busy the leader's link truly was, and what the run has seen."""
    traffic_mbit_s = max(
        run["network_mbit_s_out_leader_host"], run["network_mbit_s_in_leader_host"]
    )
    shares = {
        "link": traffic_mbit_s / drawn.uplink_mbit_s,
        "congested": run["congested_share"],
        "throttled": run["throttled_share"],
        "busiest": run["busiest_share"],
    }
    return ", ".join(f"{name} {share:.0%}" for name, share in shares.items())


def measure(bed: Testbed, seeds: range, *, raises_others: bool = False) -> int:
    """Print a line for each seed, and return how many of the named bottlenecks were true."""
    true_bottlenecks = 0
    with RayBackend("auto") as backend:
        bench = Bench(bed, backend)
        bench.start_actors()
        for seed in seeds:
            drawn = draw(seed)
            run = bench.run(drawn)
            gain = bench.gain(drawn, run, cause_of(run))
            true_bottlenecks += gain >= SPEEDUP_MIN
            line = f"{seed:3} {drawn}: {run['throughput_rps']:6,.0f} requests/s, "
            line += f"{bottleneck_name(run)}, {gain:.2f} times, {gain >= SPEEDUP_MIN}"
            line += f" ({_evidence(drawn, run)})"
            for other in _GUESSES if raises_others else ():
                if other is not cause_of(run):
                    line += f"; {other} {bench.gain(drawn, run, other):.2f}"
            print(line, flush=True)
        bed.set_limits(UNLIMITED)  # The actors end sooner.
    print(f"{true_bottlenecks} of {len(seeds)} runs named their true limit")
    return true_bottlenecks


def main() -> None:
    """Execute the draws, on a new test bed unless one is given."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--draws", type=int, default=20)
    parser.add_argument("--first", type=int, default=0, help="the first seed")
    parser.add_argument("--others", action="store_true")
    parser.add_argument("--bed", type=int)
    arguments = parser.parse_args()
    if arguments.bed is None:
        sys.exit(run_on_new_bed("tests.benchmarks.real_bottlenecks", HOSTS, sys.argv[1:]))
    seeds = range(arguments.first, arguments.first + arguments.draws)
    measure(testbed.find(arguments.bed), seeds, raises_others=arguments.others)


if __name__ == "__main__":
    main()
