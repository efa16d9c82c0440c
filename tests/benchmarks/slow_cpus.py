"""Measures the scorecard's study with one slow CPU. It needs root, and two idle cores.

    python -m tests.benchmarks.slow_cpus [--out results/slow_cpus]

It runs the suite `real_slow_cpus` on a test bed whose cores are kept awake, and prints the study's
values for `validation.toml`. Each is a median over all repeats. The runs count the busy loops as
other programs, so ignore their warnings about a busy machine.

- The model's costs are fitted to JPaxos and S-Paxos on equal hosts.
- Idle overhead does not shrink with a quota, so a slow host loses more than its nominal share. Its
  modelled speed is `(slow quota - idle) / (quota - idle)`, where separate idle runs give `idle`.
"""

import argparse
import sys
from itertools import product
from pathlib import Path
from statistics import fmean

import pandas as pd

import paxoscope
from actors.operating_system import equal_threads, idle_loops
from experiments.storage import presentations
from experiments.testbed import testbed
from experiments.testbed.network import Limits
from tests.support.on_testbed import run_on_new_bed

SUITE = "real_slow_cpus"
HOSTS = 3
REPEATS = 5

QUOTA_CORES = 0.3
"""S-Paxos and its clients use about five quotas, which is three quarters of two cores."""

SLOW_PERCENTS = 50, 35
"""A test bed has no quota below 0.1 cores."""

SLOW_HOSTS = {
    f"{host} cpu {percent}%": (host, percent)
    for host, percent in product(("follower", "leader"), SLOW_PERCENTS)
}

CPU_COLUMNS = ["cpu_cores_leader_host", "cpu_cores_other_hosts"]


def measure_idle_cores(folder: Path) -> pd.Series[float]:
    """Return the cores that an idle follower and its Ray node use, by protocol."""
    runs = paxoscope.run(
        SUITE, out=folder, slow_hosts="", clients=HOSTS, arrival_rate_rps=1, warmup_s=1, repeats=1
    ).runs.set_index("protocol")
    return runs["cpu_cores_other_hosts"] + runs["ray_cores"]


def print_costs(equal: pd.DataFrame) -> None:
    """Print the CPU time per request on equal hosts, and the cores that their actors get."""
    busiest_cores = []
    for protocol in "jpaxos", "spaxos":
        runs = equal[equal["protocol"] == protocol]
        cpu_us = 1e6 * runs[CPU_COLUMNS].div(runs["throughput_rps"], axis="index").median()
        busiest_cores.append(runs[CPU_COLUMNS].median().max())
        print(
            f'    {{ name = "{_label(protocol)}", settings = {{ protocol = "{protocol}" }}, '
            f"fitted = true, usage = {{ cpu_us = {cpu_us.round(2).tolist()} }} }},"
        )
    print(f"cores = {fmean(busiest_cores):.3f}")


def print_peaks(slowed: pd.DataFrame, idle_cores: pd.Series[float]) -> None:
    """Print the throughput of each point, with the speed of its slow host in the model."""
    for (protocol, idle), (slow_hosts, (host, percent)) in product(
        idle_cores.items(), SLOW_HOSTS.items()
    ):
        runs = slowed[(slowed["protocol"] == protocol) & (slowed["slow_hosts"] == slow_hosts)]
        speed = (QUOTA_CORES * percent / 100 - idle) / (QUOTA_CORES - idle)
        print(
            f'    {{ name = "{_label(str(protocol))}, {host} at {percent}%", suite = "{SUITE}", '
            f'settings = {{ protocol = "{protocol}", slow_hosts = "{host} cpu {speed:.0%}" }}, '
            f"peak_rps = {runs['throughput_rps'].median():.0f} }},"
        )


def _label(protocol: str) -> str:
    return presentations.find_presentation(protocol).label


def main() -> None:
    """Measure on a new test bed."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--out", type=Path, default=Path("results/slow_cpus"))
    parser.add_argument("--bed", type=int, help=argparse.SUPPRESS)
    arguments = parser.parse_args()
    if arguments.bed is None:
        sys.exit(run_on_new_bed("tests.benchmarks.slow_cpus", HOSTS, sys.argv[1:]))
    bed = testbed.find(arguments.bed)
    bed.set_limits(Limits(rate_mbit_s=0, cores=QUOTA_CORES))
    with idle_loops(equal_threads(), bed.network.idle_cgroup):
        idle_cores = measure_idle_cores(arguments.out / "idle").sort_index()
        runs = paxoscope.run(
            SUITE, out=arguments.out / "loaded", slow_hosts=["", *SLOW_HOSTS], repeats=REPEATS
        ).runs
    is_slowed = runs["slow_hosts"].isin(list(SLOW_HOSTS))
    print(f"# idle cores: {idle_cores.round(4).to_dict()}")
    print_costs(runs[~is_slowed])
    print_peaks(runs[is_slowed], idle_cores)


if __name__ == "__main__":
    main()
