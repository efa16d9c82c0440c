"""Compares the speed of this checkout with another one, in alternation. Run it by hand.

    python -m tests.benchmarks.versions {simulation,loopback,ray} CHECKOUT [--pairs 10]

- `simulation` compares CPU time, and fails if the results differ.
- `loopback` compares the CPU time per request of `paxoscope bench`, with all actors in one process.
- `ray` compares the throughput of short runs of `paxoscope bench`. It needs an idle machine.

On Ray, the versions take turns run by run. Otherwise they run at once on one core, so they
alternate every few milliseconds and see the same machine speed. That is far more precise.

Prints the geometric mean of this checkout's value over the other's, with a 95% confidence interval.
"""

import argparse
import asyncio
import json
import os
import subprocess
import sys
import time
from collections import defaultdict
from contextlib import ExitStack
from pathlib import Path

import numpy as np
import pandas as pd
import uvloop
from msgspec.structs import replace

from actors.protocols.types import NodeId
from experiments.metrics.run_metrics import run_metrics
from experiments.metrics.student_t import student_t_975
from experiments.runner.on_ray.ray_backend import RayBackend
from experiments.runner.simulated.simulated_backend import simulate
from experiments.suite import load_suite
from experiments.suite.run_config import RunConfig
from tests.support.loopback import System
from tests.support.simulated import point

POINTS = [
    *((protocol, clients, 0) for protocol in ("jpaxos", "spaxos") for clients in (1, 100, 4000)),
    ("multipaxos", 100, 0),  # Unbatched: one request per instance.
    ("jpaxos", 1000, 1),
]
"""The protocol, the clients and `requests_per_frame_max`."""
_ANSWER = "answer: "


def main() -> None:
    """Print the ratio of each point, and of all together."""
    parser = argparse.ArgumentParser(description=__doc__)
    servers = {"simulation": _serve_simulations, "loopback": _serve_loopback, "ray": _serve_ray}
    parser.add_argument("backend", choices=servers)
    parser.add_argument("checkout", type=Path, nargs="?", help="without it, act as a worker")
    parser.add_argument("--pairs", type=int, default=10)
    options = parser.parse_args()
    if options.checkout is None:
        servers[options.backend]()
        return
    ratios = defaultdict(list)
    with ExitStack() as stack:
        checkouts = Path(__file__).parents[2], options.checkout
        workers = [stack.enter_context(_start(options.backend, path)) for path in checkouts]
        for pair in range(options.pairs):
            for number in range(len(POINTS)):
                step = 1 if pair % 2 else -1
                ours, theirs = _measure(workers[::step], number, options.backend)[::step]
                assert ours[1:] == theirs[1:], f"the results of {POINTS[number]} differ"
                ratios[number].append(ours[0] / theirs[0])
                print(*POINTS[number], f"{ours[0]:.6g} vs. {theirs[0]:.6g}", flush=True)
    for number, (protocol, clients, _) in enumerate(POINTS):
        print(f"{protocol:10} {clients:5,} clients: {_summary(ratios[number])}")
    print(f"all points: {_summary([ratio for each in ratios.values() for ratio in each])}")


def _start(backend: str, checkout: Path) -> subprocess.Popen[str]:
    """Start this file as a worker that imports the product from `checkout`."""
    return subprocess.Popen(
        [sys.executable, "-P", __file__, backend],
        cwd=checkout,
        env=os.environ | {"PYTHONPATH": str(checkout.absolute())},
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
        text=True,
    )


def _measure(workers: list[subprocess.Popen[str]], number: int, backend: str) -> list[list[float]]:
    """Return each worker's answer for a point: its value, then digests of its results."""
    answers = []
    for together in [workers] if backend != "ray" else [[worker] for worker in workers]:
        for worker in together:
            print(number, file=worker.stdin, flush=True)
        for worker in together:
            line = next(line for line in worker.stdout or () if line.startswith(_ANSWER))
            answers.append(json.loads(line.removeprefix(_ANSWER)))
    return answers


def _summary(ratios: list[float]) -> str:
    logs = np.log(ratios)
    margin = student_t_975(len(logs) - 1) * logs.std(ddof=1) / np.sqrt(len(logs))
    mean, low, high = np.exp(logs.mean() + np.array([0, -margin, margin]))
    return f"{mean:.3f} ({low:.3f} to {high:.3f})"


def _serve_simulations() -> None:
    os.sched_setaffinity(0, {max(os.sched_getaffinity(0))})
    for line in sys.stdin:
        protocol, clients, per_frame = POINTS[int(line)]
        load = {
            "clients": clients,
            "warmup_s": 0.1,
            "duration_s": 0.4,
            "network_delay_ms": 0.1 if clients == 1 else 1,
        }
        config = point(
            protocol=protocol, profile="srds12", window=2, requests_per_frame_max=per_frame, **load
        )
        began_s = time.process_time()
        tables = simulate(config).tables
        cpu_s = time.process_time() - began_s
        names = "timeline", "latency", "counters"
        digests = [int(pd.util.hash_pandas_object(tables[name]).sum()) for name in names]
        print(_ANSWER + json.dumps([cpu_s, *digests]), flush=True)


def _serve_loopback() -> None:
    os.sched_setaffinity(0, {max(os.sched_getaffinity(0))})
    for line in sys.stdin:
        cpu_s = uvloop.run(_cpu_s_per_request(_bench_config(int(line))))
        print(_ANSWER + json.dumps([cpu_s]), flush=True)


async def _cpu_s_per_request(config: RunConfig) -> float:
    readings: list[tuple[float, float]] = []

    async def read_after(delay_s: float) -> None:
        await asyncio.sleep(delay_s)
        completed = system.counts(NodeId("client_actor", 0))["completed"]
        readings.append((time.process_time(), completed))

    end_s = config.warmup_s + config.duration_s
    async with System(config.workload_config()) as system:
        await system.run(end_s, read_after(config.warmup_s), read_after(end_s))
    cpu_s, requests = np.diff(readings, axis=0)[0]
    return float(cpu_s / requests)


def _bench_config(number: int) -> RunConfig:
    protocol, clients, per_frame = POINTS[number]
    configs = {(config.protocol, config.clients): config for config in load_suite("bench").points()}
    return replace(configs[protocol, clients], requests_per_frame_max=per_frame)


def _serve_ray() -> None:
    with RayBackend() as backend:
        for line in sys.stdin:
            config = replace(_bench_config(int(line)), warmup_s=0.3, duration_s=1.0, cooldown_s=0.0)
            metrics = run_metrics(config, backend.run(config).tables)
            print(_ANSWER + json.dumps([metrics["throughput_rps"]]), flush=True)


if __name__ == "__main__":
    main()
