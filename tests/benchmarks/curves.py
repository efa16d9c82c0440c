"""Checks that the answers of automatic curves do not depend on our choices, on generated settings.

    python -m tests.benchmarks.curves FIRST_SEED [--count 6]

Each setting compares JPaxos and S-Paxos on 3 to 7 slow hosts. The seeds take turns with links,
CPUs, disks and regions, and every other one has a p99 limit, so that its windows are ranked by the
p99. A line gives the price beside the price at a tenth of its rate, and how many points are within
25% of the same run with the windows of either neighbour.
"""

import argparse
import tempfile
import time
from itertools import pairwise
from pathlib import Path

from msgspec.structs import replace

import paxoscope
from experiments.analysis.reference_rate import reference_order
from experiments.analysis.sweep_context import SweepContext
from experiments.runner.planning.windows import free_windows
from experiments.schema.measures import MEDIAN, P99
from experiments.schema.rows import Run, as_run, cell, runs_in
from experiments.suite.run_config import config_of
from tests.properties.drawn import REGIONS, Draw, Settings, row

RESOURCES = ("link", "cpu", "disk", "regions")
PROTOCOLS = ["jpaxos", "spaxos"]
FACTOR_MAX = 1.25


def main() -> None:
    """Print a few lines per setting."""
    parser = argparse.ArgumentParser()
    parser.add_argument("first_seed", type=int)
    parser.add_argument("--count", type=int, default=6)
    given = parser.parse_args()
    for seed in range(given.first_seed, given.first_seed + given.count):
        started_s, settings = time.monotonic(), generated(seed)
        print(f"{seed}: {settings}", flush=True)
        with tempfile.TemporaryDirectory() as folder:
            results = sweep(Path(folder), settings)
            runs = results.runs
            rate_rps = reference_order(runs, SweepContext.read(results.folder))[0]
            curves = runs_in(runs[runs["peak_role"] == "rate"].sort_values("arrival_rate_rps"))
        light = [run for run in curves if run["arrival_rate_rps"] == rate_rps]
        lighter = [at_a_tenth(run) for run in light]
        print(f"  price {price(light):.2f} at {rate_rps:g} req/s, {price(lighter):.2f} at a tenth")
        factors = [
            factor
            for protocol in PROTOCOLS
            for factor in losses([run for run in curves if run["protocol"] == protocol])
        ]
        ranked = P99 if "p99_limit_ms" in settings else MEDIAN
        for measure in (MEDIAN, P99):
            of_measure = [each[measure] for each in factors]
            within = sum(factor <= FACTOR_MAX for factor in of_measure)
            print(
                f"  {measure}{' (ranked)' if measure == ranked else ''}: {within} of "
                f"{len(factors)} points within 25%, the worst {max(of_measure):.2f}"
            )
        print(f"  {time.monotonic() - started_s:.0f} s", flush=True)


def generated(seed: int) -> Settings:
    """Return hosts whose peaks are a few hundred requests/s."""
    draw, resource = Draw(seed), RESOURCES[seed % len(RESOURCES)]
    size = int(draw.between(200, 8000))
    settings: Settings = {"replicas": draw.choice((3, 3, 5, 7)), "request_bytes": size}
    settings["network_delay_ms"] = delay_ms = draw.between(0.1, 10)
    if resource == "cpu":
        us = settings["cpu_us_per_client_request"] = draw.between(1000, 3000)
        settings["cpu_us_per_message"] = draw.between(us / 20, us / 4)
    else:
        mbit_s = round(draw.between(300, 1000) * size * 8e-6, 2)
        settings |= {"egress_mbit_s": mbit_s, "ingress_mbit_s": mbit_s, "packet_header_bytes": 66}
    if resource == "disk":
        settings |= {"crash_model": "full", "disk_sync_ms": draw.between(1, 10)}
    if resource == "regions":
        settings["regions"] = REGIONS
    if seed // len(RESOURCES) % 2 != seed % 2:
        settings["p99_limit_ms"] = 400 if resource == "regions" else round(100 + 6 * delay_ms)
    return settings


def sweep(folder: Path, settings: Settings) -> paxoscope.Results:
    """Run both protocols with an automatic load."""
    return paxoscope.run(
        out=folder, parallel=1, load="auto", backend="simulation", protocol=PROTOCOLS, **settings
    )


def at_a_tenth(run: Run) -> Run:
    """Repeat a run at a tenth of its rate, with a third of its requests."""
    config = config_of(run)
    longer = {"warmup_s": 3 * config.warmup_s, "duration_s": 3 * config.duration_s}
    return as_run(row(replace(config, arrival_rate_rps=config.arrival_rate_rps / 10, **longer)))


def price(runs: list[Run]) -> float:
    """Return the median latency of S-Paxos relative to that of JPaxos."""
    medians_ms = {run["protocol"]: run["latency_ms_p50"] for run in runs}
    return medians_ms["spaxos"] / medians_ms["jpaxos"]


def losses(curve: list[Run]) -> list[dict[str, float]]:
    """Return by which factor each run is slower than with the better neighbour's windows."""
    factors = [dict.fromkeys((MEDIAN, P99), 1.0) for _ in curve]
    for lower, upper in pairwise(range(len(curve))):
        for own, other in ((lower, upper), (upper, lower)):
            config = config_of(curve[own])
            windows = {key: cell(curve[other], key) for key in free_windows(config)}
            if (changed := replace(config, **windows)) != config:
                rival = row(changed)
                for measure in (MEDIAN, P99):
                    factor = cell(curve[own], measure) / cell(rival, measure)
                    factors[own][measure] = max(factors[own][measure], factor)
    return factors


if __name__ == "__main__":
    main()
