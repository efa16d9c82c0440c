"""Surveys the windows of an automatic curve's last rate, on generated settings.

    python -m tests.benchmarks.windows_near_peak FIRST_SEED [--count 10]

The seeds alternate between JPaxos and S-Paxos, on three hosts. Each line has the run's median
latency, relative to the best of a full scan of windows and to the peak's windows.
"""

import argparse
import tempfile

from msgspec.structs import replace

import paxoscope
from experiments.schema.rows import cell, runs_in
from experiments.suite.run_config import WINDOWS, config_of
from tests.benchmarks.windows import describe, full_scan, measure
from tests.properties.drawn import Draw, Settings, system


def main() -> None:
    """Print a line per setting."""
    parser = argparse.ArgumentParser()
    parser.add_argument("first_seed", type=int)
    parser.add_argument("--count", type=int, default=10)
    given = parser.parse_args()
    for seed in range(given.first_seed, given.first_seed + given.count):
        with tempfile.TemporaryDirectory() as folder:
            runs = paxoscope.run(out=folder, load="auto", parallel=1, **generated(seed)).runs
        peak, *_, last = runs_in(runs.sort_values("arrival_rate_rps"))
        config, median_ms = config_of(last), last["latency_ms_p50"]
        best_ms = min(each.latency_ms_p50 for each in full_scan(config).values())
        of_peak = measure(replace(config, **{key: cell(peak, key) for key in WINDOWS}))
        print(
            f"{seed}: {describe(config)}: {median_ms / best_ms:.2f} of the best, "
            f"{median_ms / of_peak.latency_ms_p50:.2f} of the peak's windows",
            flush=True,
        )


def generated(seed: int) -> Settings:
    """Return JPaxos or S-Paxos on slow hosts."""
    hosts = {key: value for key, value in system(Draw(seed)).items() if "group" not in key}
    protocol = "spaxos" if seed % 2 else "jpaxos"
    return hosts | {"backend": "simulation", "protocol": protocol, "replicas": 3}


if __name__ == "__main__":
    main()
