"""Measures how close `--peak` gets to the computed capacity, over randomly drawn hosts.

    python -m tests.benchmarks.peaks --settings 200

Each setting has 3 to 9 hosts, links of 10 Mbit/s to 10 Gbit/s, a delay of 0.05 to 100 ms and
requests of 20 bytes to 64 kB, with or without the CPU of `srds12` and a disk. The capacity assumes
the best options and batches of 1 MiB, whatever the search has chosen.
"""

import argparse
import json
import math
import random
import time
from collections import Counter, defaultdict
from collections.abc import Sequence
from concurrent.futures import ProcessPoolExecutor, as_completed
from functools import partial
from statistics import median
from typing import Any, NamedTuple

from msgspec.structs import replace

from actors.host_limits.profiles import PROFILES
from actors.protocols.config import WINDOW_MAX
from actors.protocols.registry import PROTOCOLS, replicated_protocols
from experiments.model.capacity import LARGE_BATCH_BYTES, batch_settings, capacity
from experiments.runner.execution import execute
from experiments.runner.run_rows import row_of
from experiments.runner.search.peak_search import PeakPlan
from experiments.runner.simulated.simulated_backend import simulate
from experiments.schema.rows import Run, cell
from experiments.storage.history import History
from experiments.suite import RunSpec, Suite, parse
from experiments.suite.run_config import RunConfig

REACHED_SHARE = 0.9


class Found(NamedTuple):
    """The result of one search."""

    share: float
    """Of the computed capacity."""
    limited_by: str
    runs: int
    cpu_s: float
    trials: Sequence[str]


def draw(seed: int) -> dict[str, Any]:
    """Return the hosts and the requests of one setting."""
    rng = random.Random(seed)

    def between(low: float, high: float) -> float:
        return float(f"{math.exp(rng.uniform(math.log(low), math.log(high))):.2g}")

    mbit_s = between(10, 10_000)
    settings: dict[str, Any] = {
        "replicas": rng.choice((3, 5, 7, 9)),
        "egress_mbit_s": mbit_s,
        "ingress_mbit_s": mbit_s,
        "network_delay_ms": between(0.05, 100),
        "request_bytes": int(between(20, 64_000)),
    }
    if rng.random() < 0.5:
        settings |= {key: cost for key, cost in PROFILES["srds12"].items() if key[:3] == "cpu"}
    if rng.random() < 0.5:
        settings |= {"crash_model": "full", "disk": rng.choice(("ssd", "cloud-volume"))}
    return settings


def best_capacity_rps(config: RunConfig) -> float:
    """Return the computed capacity with large batches and the best options."""
    large = {batch_settings(config).size: LARGE_BATCH_BYTES, "window": WINDOW_MAX}
    return max(
        capacity(replace(config, **large, protocol_options=each, accept_to=to)).throughput_rps
        for each in ("", *PROTOCOLS.find(config.protocol).tuned_options)
        for to in ("all", "leader")
    )


def measure(suite: Suite, run: RunSpec) -> Run:
    """Simulate a run in this process, and return its row."""
    return row_of(suite, run, execute(partial(simulate, run.config)), {"cores": 1})


def search(task: tuple[int, str]) -> Found:
    """Search the peak of a protocol in the setting with this seed."""
    started_s = time.process_time()
    base = {**draw(task[0]), "protocol": task[1], "backend": "simulation"}
    suite = parse({"name": "peaks", "peak": True, "loads_below_peak": 0, "base": base})
    plan = PeakPlan(suite, History())
    (found,) = plan.searches
    while run := found.next:
        found.add(measure(suite, run))
    (peak,) = found.points()
    row = next(row for config, row in found.trials if replace(config, peak_role="at") == peak)
    most_rps, names = best_capacity_rps(next(suite.points())), batch_settings(peak)
    trials = [
        f"{each['clients']} clients, {cell(each, names.window)} x {cell(each, names.size)} bytes: "
        f"{each['throughput_rps'] / most_rps:.0%}, {each['limited_by'] or each['outcome']}, "
        f"{each['wall_s']:.0f} s"
        for _, each in found.trials
    ]
    share, cpu_s = row["throughput_rps"] / most_rps, time.process_time() - started_s
    return Found(share, row["limited_by"] or row["outcome"], len(trials), cpu_s, trials)


def main(arguments: Sequence[str] | None = None) -> None:
    """Print each search, and a summary for each protocol."""
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--settings", type=int, default=200, help="how many to draw")
    parser.add_argument("--first", type=int, default=0, help="seed of the first one")
    parser.add_argument("--protocol", action="append", help="by default all")
    parser.add_argument("--rotate", action="store_true", help="one protocol for each setting")
    parser.add_argument("--parallel", type=int, help="searches at once; by default one per core")
    options = parser.parse_args(arguments)
    names = options.protocol or replicated_protocols()
    tasks = [
        (seed, name)
        for seed in range(options.first, options.first + options.settings)
        for name in ([names[seed % len(names)]] if options.rotate else names)
    ]
    results: defaultdict[str, list[Found]] = defaultdict(list)
    with ProcessPoolExecutor(options.parallel) as workers:
        searches = {workers.submit(search, task): task for task in tasks}
        for ended in as_completed(searches):
            (seed, name), found = searches[ended], ended.result()
            results[name].append(found)
            line = {"seed": seed, "protocol": name, **found._asdict(), **draw(seed)}
            print(json.dumps(line), flush=True)
    for name, of_protocol in sorted(results.items()):
        missed = Counter(each.limited_by for each in of_protocol if not each.share >= REACHED_SHARE)
        runs = median(each.runs for each in of_protocol)
        print(
            f"{name}: {len(of_protocol) - missed.total()} of {len(of_protocol)} reach "
            f"{REACHED_SHARE:.0%}, in a median of {runs:g} runs; others limited by {dict(missed)}"
        )


if __name__ == "__main__":
    main()
