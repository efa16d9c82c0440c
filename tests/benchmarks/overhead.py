"""Measures what a run pays for its monitoring, or for the check of its replies. Run it by hand.

    python -m tests.benchmarks.overhead monitor [--pairs 10] [--clients 4000] [--protocol spaxos]
    python -m tests.benchmarks.overhead check [--clients 4000] [--protocol spaxos]

`monitor` includes the export of metrics. Each pair has two runs of the same configuration on a
local Ray, one with and one without. Their order alternates. Prints the throughput and CPU time of
each run, then the median ratio and the 95% confidence interval of the mean ratio. The CPU time
covers all actors and this process. The machine must be idle. With `--rate` the load is open-loop.
Throughput is then the same, so compare the CPU time. With `--look`, Chromium also shows the
monitored run in a dashboard. Its CPU time is not counted.

`check` prints which share of the CPU time of all actors it takes to keep the replies during a run,
for small and for large values. They run in this process, so other programs do not matter. Then it
prints how long one core takes to check the replies to a million requests, after a run.
"""

import argparse
import asyncio
import tempfile
import time
from collections.abc import Iterator
from contextlib import closing, contextmanager, nullcontext
from pathlib import Path
from typing import Any, Literal, NamedTuple
from unittest.mock import patch

import numpy as np
import pandas as pd
import uvloop

from actors.cluster.cluster import Cluster
from actors.protocols.clients.answer_log import ANSWER, AnswerLog, Answers
from actors.protocols.config import WorkloadConfig
from actors.protocols.verdict.run_verdict import histories_of
from actors.services import kv
from experiments.analysis.estimates.points import medians
from experiments.metrics.run_metrics import run_metrics
from experiments.metrics.run_result import to_tables
from experiments.runner.on_ray.ray_backend import RayBackend
from experiments.runner.progress.monitor import ProgressWriter
from experiments.suite import RunSpec, Suite, expand
from tests.dashboards.app.browsing import Site, chromium
from tests.support.loopback import System
from tests.support.progress_views import Broadcast, progress_of


class Cost(NamedTuple):
    """Throughput and CPU time of a run."""

    throughput_rps: float
    cpu_s: float


def measure(run: RunSpec, monitor: ProgressWriter | None = None) -> Cost:
    """Run a configuration and return its cost, counted from the start of the clients."""
    return asyncio.run(_measure(run, monitor))


async def _measure(run: RunSpec, monitor: ProgressWriter | None) -> Cost:
    config = run.config
    async with Cluster(config.workload_config()) as cluster:
        began_s = time.process_time()
        await cluster.run(config.load_s, live=monitor.telemetry if monitor else None)
        own_s = time.process_time() - began_s
        found = to_tables(await cluster.measurements())
    assert found.safety == "ok", found.safety
    throughput_rps = float(run_metrics(config, found.tables)["throughput_rps"])
    # The first sample includes CPU time before the load.
    later = found.tables["counters"][found.tables["counters"]["time_s"] > 0.05]
    return Cost(throughput_rps, own_s + float(later["cpu_s"].sum()))


# --- Monitoring ---------------------------------------------------------------------------------


@contextmanager
def open_dashboard(root: Path) -> Iterator[None]:
    """Serve a dashboard and show its page of runs in a browser."""
    with chromium() as browser, closing(Site(browser, root)) as site:
        site.open("/runs")
        yield


def measure_monitored(run: RunSpec, suite: Suite, has_dashboard: bool) -> Cost:
    """Return the cost of a monitored run."""
    state = progress_of(suite, [run])
    with (
        tempfile.TemporaryDirectory() as name,
        ProgressWriter(Path(name), suite.name, state) as monitor,
        open_dashboard(Path(name)) if has_dashboard else nullcontext(),
    ):
        Broadcast(monitor, state).started(run)
        return measure(run, monitor)


# --- Check of replies ---------------------------------------------------------------------------


def check_s(requests: int, writes: Literal["put", "mixed"]) -> float:
    """Return the CPU time to check the replies to `requests` requests of 1,000 clients."""
    config = WorkloadConfig(clients=1000, kv_writes=writes)
    rows = np.zeros(requests, ANSWER)
    rows["sequence"], rows["client"] = divmod(
        np.arange(config.clients, requests + config.clients), config.clients
    )
    rows["sent_s"], rows["replied_s"] = rows["sequence"], rows["sequence"] + 0.9
    workload = kv.SERVICE.workload(config)
    commands = workload.commands(rows["client"].copy(), rows["sequence"].copy())
    rows["reply"] = kv.KvService().execute(commands).prefixes(rows["reply"].shape[1])
    began_s = time.process_time()
    served = np.array([requests], np.uint32)
    verdict = histories_of([], served, workload, [[Answers(rows, requests)]]).judge()
    assert verdict.safety == "ok", verdict
    return time.process_time() - began_s


def share_of_keeping(config: WorkloadConfig, load_s: float) -> float:
    """Return the share of the CPU time of a run that its client actors take to keep replies."""
    keep, keeping_s = AnswerLog.add, 0.0

    def timed(*arguments: Any) -> None:
        nonlocal keeping_s
        began_s = time.thread_time()
        keep(*arguments)
        keeping_s += time.thread_time() - began_s

    async def run() -> float:
        async with System(config) as system:
            began_s = time.thread_time()
            await system.run(load_s)
            return time.thread_time() - began_s

    with (
        patch.object(AnswerLog, "add", timed),
        asyncio.Runner(loop_factory=uvloop.new_event_loop) as runner,
    ):
        total_s = runner.run(run())
    return keeping_s / total_s


def print_costs_of_check(protocol: str, clients: int, load_s: float) -> None:
    """Print what it costs to keep and to check replies."""
    for value_bytes in (20, 1000):
        config = WorkloadConfig(
            protocol=protocol,
            clients=clients,
            service="kv",
            kv_writes="put",
            request_bytes=value_bytes,
        )
        share = share_of_keeping(config, load_s)
        print(f"{value_bytes:5,} bytes: {share:.1%} of the CPU time to keep the replies")
    for writes in ("put", "mixed"):
        print(f"{writes}: {check_s(1_000_000, writes):.1f} s to check a million replies")


# --- Pairs --------------------------------------------------------------------------------------


def main() -> None:
    """Print the costs of the chosen part."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("part", choices=("monitor", "check"))
    parser.add_argument("--pairs", type=int, default=10)
    parser.add_argument("--clients", type=int, default=4000)
    parser.add_argument("--protocol", default="spaxos")
    parser.add_argument("--seconds", type=float, default=5.0, help="measurement window")
    parser.add_argument("--rate", type=float, default=0.0, help="requests/s, open-loop")
    parser.add_argument("--look", action="store_true", help="with a dashboard and a browser")
    options = parser.parse_args()
    if options.part == "check":
        print_costs_of_check(options.protocol, options.clients, options.seconds)
        return
    suite = Suite(
        name="overhead",
        base={
            "protocol": options.protocol,
            "clients": options.clients,
            "arrival_rate_rps": options.rate,
            "warmup_s": 1.0,
            "duration_s": options.seconds,
        },
    )
    (run,) = expand(suite)
    ratios = []
    with RayBackend():
        for pair in range(options.pairs):
            costs = {}
            for is_on in (True, False) if pair % 2 else (False, True):
                costs[is_on] = (
                    measure_monitored(run, suite, options.look) if is_on else measure(run)
                )
            more, less = costs[True], costs[False]
            ratios.append(np.array(more) / np.array(less))
            print(
                f"{pair + 1:3}: with {more.throughput_rps:10,.0f} req/s {more.cpu_s:5.2f} CPU s, "
                f"without {less.throughput_rps:10,.0f} req/s {less.cpu_s:5.2f} CPU s",
                flush=True,
            )
    found = pd.DataFrame(ratios, columns=["throughput", "CPU time"]).assign(pairs="")
    for name in ("throughput", "CPU time"):
        median, low, high = medians(found, ["pairs"], [name]).iloc[0, 2:]
        print(
            f"{name}: median ratio {median:.3f}, mean {found[name].mean():.3f}, 95% "
            f"confidence interval {low:.3f} to {high:.3f}"
        )


if __name__ == "__main__":
    main()
