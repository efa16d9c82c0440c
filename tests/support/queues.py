"""Single-server queues with Poisson arrivals, whose latency percentiles are known from theory."""

import numpy as np

from actors.protocols.clients.latency_histogram import BUCKETS, Floats, LatencyTable, buckets_of
from experiments.metrics.p99_interval import Latencies
from experiments.metrics.stopping_rule import JUDGED_SHARE, StoppingRule
from experiments.metrics.window_latency import window_bins
from experiments.suite.run_config import BIN_S


def queued(rng: np.random.Generator, rate_rps: float, services_s: Floats) -> Latencies:
    """Return the latencies of requests with these service times, by Lindley's recursion."""
    arrivals_s = rng.exponential(1 / rate_rps, len(services_s)).cumsum()
    work_s = services_s.cumsum()
    replies_s = work_s + np.maximum.accumulate(arrivals_s - (work_s - services_s))
    cells = (replies_s / BIN_S).astype(int) * BUCKETS + buckets_of(replies_s - arrivals_s)
    cells, counts = np.unique(cells, return_counts=True)
    return np.array([*divmod(cells, BUCKETS), counts])


def replay(rule: StoppingRule, latencies: Latencies, loaded_s: float = 0.0) -> range | None:
    """Feed a rule growing prefixes of a run, as the simulator does; return the measured bins."""
    completed = np.bincount(latencies[0], latencies[2]).astype(int)
    end_bin = 0
    while end_bin < len(completed):
        end_bin = min(len(completed), end_bin + max(1, int(JUDGED_SHARE * end_bin)))
        bins, buckets, counts = latencies[:, : latencies[0].searchsorted(end_bin)]
        table = LatencyTable(bins, buckets, counts, np.append(completed[:end_bin], 0), np.empty(0))
        rule.is_enough([table], loaded_s)
        if rule.found:
            return window_bins(*rule.found)
    return None
