"""Measures the coverage of the p99 interval at 75% open-loop load, by window size.

    python -m tests.benchmarks.p99_under_load

One long simulation per protocol is cut into disjoint windows. Its overall p99 counts as the true
one. This takes about five CPU-minutes.
"""

import math
from statistics import median

import numpy as np

from actors.protocols.clients.latency_histogram import percentile_s
from experiments.metrics.p99_interval import (
    Latencies,
    blocks_of,
    interval_s,
    p99_interval_share,
)
from experiments.metrics.window_latency import window_bins
from experiments.runner.planning.load import expected_load
from experiments.runner.simulated.simulated_backend import simulate
from tests.support.simulated import point

LOAD_SHARE = 0.75
REQUESTS = 160_000
HOSTS = {"profile": "ethernet-10mbit", "request_bytes": 4000, "clients": 1000, "warmup_s": 5}


def main() -> None:
    """Print the coverage for each protocol and window size."""
    for protocol in ("jpaxos", "spaxos"):
        settings = HOSTS | {"protocol": protocol}
        rate_rps = round(LOAD_SHARE * expected_load(point(**settings)).rate_rps)
        duration_s = math.ceil(REQUESTS / rate_rps)
        config = point(**settings, arrival_rate_rps=rate_rps, duration_s=duration_s)
        table = simulate(config).tables["latency"]
        latencies = table[["bin", "bucket", "count"]].to_numpy(np.int64).T
        whole = window_bins(config.warmup_s, duration_s)
        print(f"{protocol}, {rate_rps} requests/s: p99 {1e3 * _p99_s(latencies, whole):.1f} ms")
        for requests in (500, 1000, 2000, 4000, 16_000):
            print(f"{requests:7,} requests: {_coverage(latencies, whole, REQUESTS // requests)}")


def _coverage(latencies: Latencies, whole: range, windows: int) -> str:
    true_s, bins = _p99_s(latencies, whole), len(whole) // windows
    too_low = too_high = within_share = 0
    reaches = []
    for index in range(windows):
        window = whole[index * bins : (index + 1) * bins]
        low_s, high_s = interval_s(latencies, window)
        p99_s, factor = _p99_s(latencies, window), 1 + p99_interval_share(latencies, window)
        too_low += high_s < true_s
        too_high += low_s > true_s
        within_share += p99_s / factor <= true_s <= p99_s * factor
        reaches.append((low_s / p99_s, high_s / p99_s, (high_s - low_s) / p99_s))
    low, high, width = map(median, zip(*reaches, strict=True))
    return (
        f"{windows - too_low - too_high} of {windows} cover, {too_low} low, {too_high} high; "
        f"median ends {low:.2f} to {high:.2f} x p99, width {width:.2f}; "
        f"{within_share} within p99_interval_share"
    )


def _p99_s(latencies: Latencies, window: range) -> float:
    return percentile_s(blocks_of(latencies, window, 1)[0], 99)


if __name__ == "__main__":
    main()
