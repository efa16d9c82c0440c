"""Counts how often a run's p99 interval covers the p99 of a run that is ten times longer.

    python -m tests.benchmarks.p99_coverage [--first SEED] [--minutes 6] [--cap CPU_S]

Settings are generated from consecutive seeds until the CPU minutes are spent. They alternate
between a LAN, a WAN and a disk, and three in four have an open loop. The repeats of a setting share
one long run, which has its own seed and ten times their mean length.

`--cap` replaces the cost cap of a run. Its default is below the product's, so that more settings
fit, and more runs end before they converge.
"""

import argparse
import time
from itertools import count
from statistics import mean
from unittest.mock import patch

from msgspec.structs import replace

from actors.protocols.registry import replicated_protocols
from experiments.runner.planning import margins
from experiments.runner.planning.load import expected_load
from experiments.suite.randomness import is_random
from experiments.suite.run_config import RunConfig
from tests.properties.drawn import PATIENT, REGIONS, Draw, Settings, row
from tests.support.simulated import point

LONGER = 10
REPEATS = 5


def main() -> None:
    """Print each setting with its intervals, and the coverage."""
    parser = argparse.ArgumentParser()
    parser.add_argument("--first", type=int, default=0)
    parser.add_argument("--minutes", type=float, default=6.0)
    parser.add_argument("--cap", type=float, default=1.5)
    given = parser.parse_args()
    verdicts: list[bool] = []
    with patch.object(margins, "UNTIL_STEADY_CPU_S_MAX", given.cap):
        for seed in count(given.first):
            settings = generate(seed)
            print(*(f"{key}={value}" for key, value in settings.items()))
            verdicts += _check(point(**settings, **PATIENT))
            if time.process_time() > 60 * given.minutes:
                break
    print(f"{sum(verdicts)} of {len(verdicts)} intervals cover the p99 of the long run")


def generate(seed: int) -> Settings:
    """Return the settings of a seed. An open loop offers 30% to 80% of the expected peak."""
    draw = Draw(seed)
    lan = {"network_delay_ms": draw.between(0.1, 2)}
    wan = {"regions": REGIONS, "client_actors": 3, "jitter_ms": draw.choice((0, 2))}
    disk = {"crash_model": "full", "disk": draw.choice(("ssd", "cloud-volume"))}
    environments: tuple[Settings, ...] = lan, wan, disk
    settings = environments[seed % 3] | {
        "seed": seed,
        "protocol": draw.choice(replicated_protocols()),
        "profile": draw.choice(("ethernet-10mbit", "ethernet-100mbit")),
        "request_bytes": int(draw.between(1000, 8000)),
        "clients": int(draw.between(10, 200)),
    }
    if seed % 4:
        settings["clients"] = 1000
        peak_rps = expected_load(point(**settings)).rate_rps
        settings["arrival_rate_rps"] = round(draw.uniform(0.3, 0.8) * peak_rps)
    return settings


def _check(config: RunConfig) -> list[bool]:
    """Print and return whether each repeat covers the long run. A missing interval is a miss."""
    repeats = REPEATS if is_random(config) else 1
    runs = [row(replace(config, seed=config.seed + 1 + repeat)) for repeat in range(repeats)]
    warmup_s = max(run["window_start_s"] for run in runs)
    duration_s = round(LONGER * mean(run["window_s"] for run in runs), 1)
    long = row(replace(config, run_length="fixed", warmup_s=warmup_s, duration_s=duration_s))
    print(f"  {duration_s:6g} s: {long['latency_ms_p99']:.4g} ms")
    verdicts = []
    for run in runs:
        low_ms, high_ms = run["p99_interval_low_ms"], run["p99_interval_high_ms"]
        verdicts.append(low_ms - 1e-6 <= long["latency_ms_p99"] <= high_ms + 1e-6)
        verdict = "covers" if verdicts[-1] else "MISSES"
        print(f"  {run['window_s']:6g} s: {low_ms:.4g} to {high_ms:.4g} ms {verdict}", flush=True)
    return verdicts


if __name__ == "__main__":
    main()
