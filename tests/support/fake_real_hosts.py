"""Made-up unmodelled hosts, whose CPU is busy far below their peak, and which gain from batches."""

import math
from collections.abc import Callable
from pathlib import Path

import numpy as np

import paxoscope
from actors.cluster.inventory import Node
from actors.protocols.clients.latency_histogram import buckets_of
from experiments.jobs.run_download import RemoteFolder, download_runs
from experiments.metrics.run_result import RunResult
from experiments.model.capacity import batch_settings
from experiments.storage import store
from experiments.suite import Suite
from experiments.suite.run_config import BIN_S, RunConfig
from tests.support.fake_backend import WORKSTATION, FakeBackend, measured, use_fake_backends

PEAKS_RPS = {"jpaxos": 50_000, "spaxos": 100_000}
IDLE_MS = 2
LARGE_MACHINE = Node("machine", frozenset(range(16)), math.inf, "Z80")
"""On it, five hosts need no quota, just as three do."""
ONE_RATE = {"protocol": "jpaxos", "arrival_rate_rps": 1000}

Behave = Callable[[RunConfig], RunResult]


def capacity_rps(config: RunConfig) -> float:
    """Return a throughput that needs both many clients and large batches."""
    batch_bytes = getattr(config, batch_settings(config).size)
    batch_requests = min(config.clients / 4, batch_bytes / config.request_bytes)
    return PEAKS_RPS[config.protocol] * batch_requests / (batch_requests + 100)


def served(config: RunConfig, rate_rps: float | None = None, **timeline: float) -> RunResult:
    """Return a run that reaches `rate_rps`, by default the capacity or the offered rate."""
    if rate_rps is None:
        rate_rps = min(capacity_rps(config), config.arrival_rate_rps or np.inf)
    latency_s = 0.002 if config.arrival_rate_rps else config.clients / rate_rps
    completed = round(rate_rps * BIN_S)
    result = measured(config)
    replies, histogram = result.tables["timeline"], result.tables["latency"]
    replies["completed"], replies["latency_ms_sum"] = completed, 1e3 * latency_s * completed
    replies["outstanding"] = round(rate_rps * latency_s)
    histogram["count"], histogram["bucket"] = completed, buckets_of(np.array([latency_s]))[0]
    unbatched_share = (config.arrival_rate_rps or np.inf) / (0.4 * PEAKS_RPS[config.protocol])
    result.tables["counters"]["cpu_s"] = min(0.99, unbatched_share) * BIN_S
    for column, value in timeline.items():
        replies[column] = value
    return result


def retrying(timeout_ms: float):
    """Return hosts whose open-loop clients retry, unless they wait for `timeout_ms`."""
    return lambda config: served(
        config, retried=int(config.arrival_rate_rps > 0 and config.client_timeout_ms < timeout_ms)
    )


def queueing(config):
    """Answer in `IDLE_MS / (1 - utilization)`. A window of 1 halves the capacity."""
    peak_rps = PEAKS_RPS[config.protocol] / (2 if config.window == 1 else 1)
    result = served(config, config.arrival_rate_rps or peak_rps)
    if config.arrival_rate_rps:
        latency_s = 1e-3 * IDLE_MS / (1 - config.arrival_rate_rps / peak_rps)
        result.tables["latency"]["bucket"] = buckets_of(np.array([latency_s]))[0]
    return result


def fetch(job: Path, home: Path) -> None:
    """Copy the runs of a folder into another, as from a job."""

    def read(name: str) -> bytes | None:
        return (job / name).read_bytes() if (job / name).is_file() else None

    download_runs(RemoteFolder(read), Suite.from_toml((job / store.SUITE_FILE).read_text()), home)


class FakeRealHosts:
    """Runs suites into one folder, on one `node`. `ran` has the last command's runs."""

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        self.node = WORKSTATION
        self.measure_links = list
        self.behave: Behave = served
        self.ran: list[RunConfig] = []
        use_fake_backends(lambda _: FakeBackend(self._run, self.node, self.measure_links))

    def run(self, suite: str = "real_hosts", **settings) -> paxoscope.Results:
        self.ran = []
        return paxoscope.run(suite, out=self.folder, address="local", **settings)

    def _run(self, config: RunConfig) -> RunResult:
        self.ran.append(config)
        return self.behave(config)
