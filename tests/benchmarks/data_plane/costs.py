"""Measures each role's CPU time per request byte on a local Ray. Run it by hand, on idle cores.

    python -m tests.benchmarks.data_plane.costs [CHECKOUT...] [--cases large small] [--rounds 5]

This checkout, the others and bare processes take turns. Each table has medians over the rounds. A
role's cost is the sum over its processes, and `rss_mb` is the peak of the largest replica or
coordinator. `spread` is the first column's range as a share of its median.
"""

import argparse
import itertools
import json
import os
import subprocess
import sys
from collections.abc import Iterator
from contextlib import ExitStack
from pathlib import Path
from typing import Any

import pandas as pd

from experiments.metrics.run_metrics import run_metrics
from experiments.runner.on_ray.ray_backend import RayBackend
from experiments.suite import RunConfig, parse

BASE = {
    "warmup_s": 1,
    "duration_s": 3,
    "window": 4,
    "dissemination_window": 4,
    "request_bytes": 1000,
}
TUNED = {"batch_bytes_max": 1 << 20, "lagging_replicas": "wait"}
LARGE = TUNED | {"request_bytes": 1 << 16, "clients": 192}
CASES: dict[str, dict[str, Any]] = {
    "large": LARGE,
    "small": TUNED | {"clients": 12_000},
    "500-clients": {"clients": 500},
    "12000-clients": {"clients": 12_000},
    "stalled": LARGE
    | {"lagging_replicas": "leave_behind", "faults": "1 pause replica 2; 3.5 resume replica 2"},
    "200-rps": {"arrival_rate_rps": 200, "clients": 1000},
    "10000-rps": {"arrival_rate_rps": 10_000, "clients": 1000},
}
_ANSWER = "answer: "


def main() -> None:
    """Print a table for each case."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("checkouts", type=Path, nargs="*")
    parser.add_argument("--cases", nargs="+", choices=CASES, default=["large", "small"])
    parser.add_argument("--protocols", nargs="+", default=["jpaxos", "spaxos"])
    parser.add_argument("--transport", choices=("sockets", "tcp"), default="sockets")
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--worker", action="store_true", help="act as a worker")
    options = parser.parse_args()
    if options.worker:
        with RayBackend() as backend:
            for line in sys.stdin:
                print(_ANSWER + json.dumps(_measure(backend, json.loads(line))), flush=True)
        return
    with ExitStack() as stack:
        checkouts = {"this": Path(__file__).parents[3]} | {
            str(path): path for path in options.checkouts
        }
        workers = {name: stack.enter_context(_start(path)) for name, path in checkouts.items()}
        for case in options.cases:
            rounds = pd.DataFrame(_alternate(workers, case, options)).groupby(["protocol", "code"])
            table = rounds.median()
            table["spread"] = ((rounds.max() - rounds.min()) / table).iloc[:, 0]
            text = table.to_string(na_rep="", float_format=lambda x: f"{x:.{0 if x > 99 else 2}f}")
            print(f"{case}\n{text}\n", flush=True)


def _alternate(
    workers: dict[str, subprocess.Popen[str]], case: str, options: argparse.Namespace
) -> Iterator[dict[str, Any]]:
    from tests.benchmarks.data_plane import bare

    for number, protocol in itertools.product(range(options.rounds), options.protocols):
        settings = BASE | CASES[case] | {"protocol": protocol, "transport": options.transport}
        for name, worker in list(workers.items())[:: 1 if number % 2 else -1]:
            print(json.dumps(settings), file=worker.stdin, flush=True)
            line = next(line for line in worker.stdout or () if line.startswith(_ANSWER))
            yield {"protocol": protocol, "code": name, **json.loads(line.removeprefix(_ANSWER))}
        if case in ("large", "small") and protocol in bare.LINKS:
            costs = bare.cpu_ns_per_byte(protocol, options.transport)
            yield {"protocol": protocol, "code": "bare", "all": sum(costs.values()), **costs}


def _start(checkout: Path) -> subprocess.Popen[str]:
    """Start this file as a worker that imports the product from `checkout`."""
    return subprocess.Popen(
        [sys.executable, "-P", __file__, "--worker"],
        cwd=checkout,
        env=os.environ | {"PYTHONPATH": str(checkout.absolute())},
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
        text=True,
    )


def _measure(backend: RayBackend, settings: dict[str, Any]) -> dict[str, float]:
    (config,) = parse({"name": "costs", "base": settings}).points()
    result = backend.run(config)
    assert (result.outcome, result.safety) == ("ok", "ok"), (result.outcome, result.safety)
    metrics, counters = run_metrics(config, result.tables), result.tables["counters"]
    assert config.faults or counters["view"].max() == 0, "the leader has changed"
    cores = _cores_by_role(counters, config)
    if config.arrival_rate_rps:
        return {
            "client_cores": cores["clients"],
            "client_wait_us": 1e3 * metrics["phase_ms_client"],
            "median_us": 1e3 * metrics["latency_ms_p50"],
        }
    costs = 1e9 * cores / (metrics["throughput_rps"] * config.request_bytes)
    rss_bytes = counters.loc[counters["role"] != "client_actor", "rss_bytes"].max()
    return {
        "rps": metrics["throughput_rps"],
        "rss_mb": rss_bytes / 1e6,
        "all": costs.sum(),
        **{str(role): cost for role, cost in costs.items()},
    }


def _cores_by_role(counters: pd.DataFrame, config: RunConfig) -> pd.Series[float]:
    counters = counters.copy().assign(span_s=counters.groupby("actor")["time_s"].diff())
    window = counters[(counters["time_s"] - config.warmup_s).between(0, config.duration_s)]
    sums = window.groupby(["role", "host"], dropna=False)[["cpu_s", "span_s"]].sum()
    names = {"client_actor": "clients", "coordinator": "coordinators", "replica": "followers"}
    roles = ["leader" if actor == ("replica", 0) else names[actor[0]] for actor in sums.index]
    return (sums["cpu_s"] / sums["span_s"]).groupby(roles).sum()


if __name__ == "__main__":
    main()
