"""Compares runs in used processes with runs in new ones, in turn. Run it by hand.

    python -m tests.benchmarks.cluster.reuse [--pairs 10] [--set KEY=VALUE ...]

Before the second run of each pair, the processes also serve another protocol with another load.
It prints the ratio of used to new for each measure: its geometric mean and 95% interval.
"""

import argparse

import numpy as np
from msgspec.structs import replace

from experiments.metrics.run_metrics import run_metrics
from experiments.runner.on_ray.ray_backend import RayBackend
from experiments.suite import load_suite
from experiments.suite.run_config import RunConfig

MEASURES = ("throughput_rps", "latency_ms_p50", "latency_ms_p99", "cpu_us_per_request")

POINT = ("case=this machine", "protocol=spaxos", "clients=500", "request_bytes=20")


def measure(backend: RayBackend, config: RunConfig) -> list[float]:
    """Execute a run, and return its `MEASURES`."""
    metrics = run_metrics(config, backend.run(config).tables)
    return [metrics[name] for name in MEASURES]


def main() -> None:
    """Print how runs in used processes differ."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--pairs", type=int, default=10)
    parser.add_argument("--set", action="append", default=[])
    options = parser.parse_args()
    (point,) = load_suite("demo", [*POINT, *options.set]).points()
    other = replace(point, protocol="raft", clients=64, request_bytes=6000, duration_s=0.3)
    ratios = []
    with RayBackend() as backend:
        for pair in range(options.pairs):
            repeat = replace(point, seed=pair)  # Another repeat gets new processes.
            new = measure(backend, repeat)
            backend.run(other)
            ratios.append(np.log(np.divide(measure(backend, repeat), new)))
    means, errors = np.mean(ratios, axis=0), np.std(ratios, axis=0, ddof=1) / len(ratios) ** 0.5
    for name, mean, error in zip(MEASURES, means, errors, strict=True):
        # 2.26 is Student's t for ten pairs, and a little too large for more.
        low, ratio, high = np.exp(mean + 2.26 * error * np.array([-1, 0, 1]))
        print(f"{name:20} used / new: {ratio:.3f} ({low:.3f} to {high:.3f})")


if __name__ == "__main__":
    main()
