"""Synthetic results that compare designs for offloading the leader."""

import itertools

import numpy as np
import pandas as pd

from tests.support.results.result_set import at_peak, runs_of

REGIONS = pd.DataFrame(
    [
        ("oregon", "spaxos", 3, True, 75.2),
        ("oregon", "jpaxos", 3, True, 99.0),
        ("tokyo", "jpaxos", 3, False, 152.4),
        ("tokyo", "spaxos", 3, False, 180.0),
        ("tokyo", "jpaxos", 1, False, 1.0),
    ],
    columns=["region", "protocol", "replicas", "has_host", "latency_ms_p50"],
).assign(repeats=3, run="one/run", latency_ms_p99=200.0)
"""Latencies by region, all with intervals from 4 below to 2 above."""

GAINS = {("raft", 0): 4, ("mencius", 1): 3, ("raft", 1): 1, ("pigraft", 1): 2}


def runs_with(replicas: tuple[int, ...] = (5,), **settings: object) -> pd.DataFrame:
    """Return a run per design. Its throughput, latency and downtime scale with its speedup."""
    plain = runs_of(("jpaxos",), replicas, clients=(1000,), repeats=1)
    tables = [
        plain.assign(
            protocol=protocol,
            groups=groups,
            throughput_rps=1000.0 * gain,
            latency_ms_mean=0.5 * gain,
            unavailability_s=0.1 * gain,
            run_id=plain["run_id"] + f"{protocol}{groups}{settings}",
            **{"tuned": "clients", "peak_role": "at", **settings},
        )
        for (protocol, groups), gain in GAINS.items()
    ]
    return at_peak(pd.concat(tables, ignore_index=True))


PEAKS = runs_with((3, 5))
PRICES = pd.concat(
    [
        runs_with(faults="1 pause host 0"),
        runs_with(kv_conflict_fraction=1.0),
        runs_with(arrival_rate_rps=200.0),
    ],
    ignore_index=True,
)


def offloaded_runs(gain_of_large: float = 2.0) -> pd.DataFrame:
    """Return runs of Raft with and without relays. They help only at 4,000 bytes and 1 Gbit/s."""
    names = {"jpaxos": "raft", "spaxos": "pigraft"}
    tables = []
    for size, mbit_s in itertools.product((100, 4000), (1000.0, 10_000.0)):
        runs = runs_of(replicas=(3, 5), clients=(1, 1000), repeats=1)
        gain = gain_of_large if (size, mbit_s) == (4000, 1000.0) else 1.0
        has_relays = runs["protocol"] == "spaxos"
        tables.append(
            runs.assign(
                protocol=runs["protocol"].map(names),
                request_bytes=size,
                egress_mbit_s=mbit_s,
                throughput_rps=np.where(has_relays, 1000 * gain, 1000),
                latency_ms_p50=np.where(has_relays, 0.6, 0.4),
                run_id=runs["run_id"] + f"-{size}-{mbit_s:.0f}",
            )
        )
    return at_peak(pd.concat(tables, ignore_index=True), "CPU of the leader")
