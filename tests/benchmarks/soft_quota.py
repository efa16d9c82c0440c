"""Validates the soft quota. It needs two idle cores, and root for the part `cgroups`.

    python -m tests.benchmarks.soft_quota [--out results/soft_quota] [halving] [hosts] [cgroups]

All runs have the settings of `reproduce measured --quick`, and each figure is a median of three.
docs/internals/measurement.md states the method and the thresholds.
"""

import argparse
import sys
import threading
import time
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import numpy as np
import pandas as pd
import psutil
from msgspec.structs import replace

import paxoscope
from actors.cluster.inventory import this_node
from actors.operating_system import equal_threads, idle_loops
from experiments.metrics.measurement_window import sums_in_window
from experiments.reproduction.real_hosts import suites, survey
from experiments.schema.rows import runs_in
from experiments.storage import store
from experiments.suite.measured_suites import REPLICAS
from experiments.testbed import testbed
from experiments.testbed.network import Limits
from tests.support.on_testbed import run_on_new_bed

REPEATS = 3
SMALL_CORES = 0.11
"""The cgroup quota that two cores allow on 7 hosts."""
LARGE_CORES = 0.3
ON_TEST_BED = ((LARGE_CORES, (3,)), (SMALL_CORES, (3, 7)))
"""Each quota that both kinds get, with its host counts."""


def peaks(folder: Path, hosts: Sequence[int], **settings: Any) -> pd.DataFrame:
    """Measure both protocols' peaks, and return the runs."""
    machine = survey.of_machine(this_node(), slowness=1.0)
    assert machine is not None
    suite = suites.suites_for(machine, quick=True)[REPLICAS]
    cases = {name: case for name, case in suite.cases.items() if case["replicas"] in hosts}
    folder.mkdir(parents=True, exist_ok=True)
    path = folder.with_suffix(".toml")
    path.write_text(replace(suite, cases=cases).to_toml())
    return paxoscope.run(path, out=folder, **settings).runs


def with_speedup(runs: pd.DataFrame, keys: list[str]) -> pd.DataFrame:
    """Return the median throughput of each protocol, and their ratio."""
    rates = runs.pivot_table("throughput_rps", keys, "protocol", "median")
    return rates.round().assign(speedup=(rates["spaxos"] / rates["jpaxos"]).round(2))


def halving(out: Path) -> None:
    """Print both peaks on three hosts at a quota, and at half of it."""
    runs = peaks(out / "halving", [3], soft_quota_cores=[0.16, 0.08], repeats=REPEATS)
    rates = with_speedup(runs, ["soft_quota_cores"])
    print(rates, "halved / whole:", (rates.loc[0.08] / rates.loc[0.16]).round(3), sep="\n")


def hosts(out: Path) -> None:
    """Print the peaks on loopback, the uncharged CPU time, and the kernel's time for packets."""
    folder = out / "hosts"
    with _softirq_samples() as samples:
        runs = peaks(folder, [3, 7], soft_quota_cores=SMALL_CORES, repeats=REPEATS)
    times_s, softirq_s = np.array(samples).T
    rows = []
    for run in runs_in(runs):
        counters = store.counters(folder, [run["run_id"]]).query("host >= 0")
        window = run["warmup_s"], run["duration_s"]
        leader = sums_in_window(counters, *window, by="host", columns=["cpu_s", "charged_s"]).loc[0]
        began_s = pd.Timestamp(run["started_at"]).timestamp()
        before_s, after_s = np.interp([began_s, began_s + run["wall_s"]], times_s, softirq_s)
        rows.append(
            {
                "charged / quota": leader["charged_s"] / run["duration_s"] / SMALL_CORES,
                "uncharged share": 1 - leader["charged_s"] / leader["cpu_s"],
                "softirq / charged": (after_s - before_s) / counters["charged_s"].sum(),
            }
        )
    shares = pd.DataFrame(rows, pd.MultiIndex.from_frame(runs[["replicas", "protocol"]]))
    print(
        with_speedup(runs, ["replicas"]), shares.groupby(level=[0, 1]).median().round(3), sep="\n"
    )


@contextmanager
def _softirq_samples() -> Iterator[list[tuple[float, float]]]:
    """Sample the time and the machine's softirq time, in which Linux receives loopback packets."""
    samples: list[tuple[float, float]] = []
    ended = threading.Event()

    def sample() -> None:
        while not ended.wait(0.5):
            samples.append((time.time(), psutil.cpu_times().softirq))

    threading.Thread(target=sample, daemon=True).start()
    yield samples
    ended.set()


def cgroups(out: Path, bed: testbed.Testbed) -> None:
    """Print the peaks under both kinds of quota, which take turns on one test bed."""
    tables = []
    for repeat in range(REPEATS):
        for cores, counts in ON_TEST_BED:
            for kind in ("cgroup", "soft") if repeat % 2 else ("soft", "cgroup"):
                bed.set_limits(Limits(rate_mbit_s=0, cores=cores if kind == "cgroup" else 0))
                folder = out / f"{kind}-{round(100 * cores)}-{repeat}"
                soft_cores = cores if kind == "soft" else 0
                runs = peaks(folder, counts, soft_quota_cores=soft_cores, repeats=1, seed=repeat)
                tables.append(runs.assign(kind=kind, quota=cores))
    runs = pd.concat(tables, ignore_index=True)
    keys = ["quota", "replicas", "kind"]
    print(with_speedup(runs, keys))
    columns = [
        "ray_cores", "cpu_cores_leader_host", "cpu_us_per_request_leader_host", "batch_bytes_mean",
    ]  # fmt: skip
    print(runs.groupby([*keys, "protocol"])[columns].median().round(4).to_string())


def main() -> None:
    """Run the given parts, or all."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("parts", nargs="*", default=["halving", "hosts", "cgroups"])
    parser.add_argument("--out", type=Path, default=Path("results/soft_quota"))
    parser.add_argument("--bed", type=int, help=argparse.SUPPRESS)
    arguments = parser.parse_args()
    if arguments.bed is not None:
        bed = testbed.find(arguments.bed)
        with idle_loops(equal_threads(), bed.network.idle_cgroup):  # They count as background load.
            cgroups(arguments.out, bed)
        return
    for part in (halving, hosts):
        if part.__name__ in arguments.parts:
            part(arguments.out)
    if "cgroups" in arguments.parts:
        sys.exit(run_on_new_bed("tests.benchmarks.soft_quota", 7, sys.argv[1:]))


if __name__ == "__main__":
    main()
