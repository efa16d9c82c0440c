"""`paxoscope testbed`: print the test beds that are started, used and removed."""

import time
from collections.abc import Sequence

from experiments.testbed import cgroups, commands, testbed
from experiments.testbed.network import Limits
from experiments.testbed.testbed import Testbed


def up(hosts: int, rate: float, cores: float) -> None:
    """Start a test bed, and print how to use it."""
    began_s = time.monotonic()
    bed = testbed.create(hosts, Limits(rate, cores))
    print(f"{_describe(bed, hosts, rate, cores)}; up in {time.monotonic() - began_s:.0f} s")
    on_it = f"paxoscope testbed run --on {bed.number} --"
    print(f"  run a suite:  {on_it} paxoscope run demo --address auto")
    print(f"  submit a job: {on_it} paxoscope submit demo --follow")
    print(f"  take it down: paxoscope testbed down {bed.number}")


def run(command: Sequence[str], on: int | None, hosts: int, rate: float, cores: float) -> int:
    """Run a command on the test bed `on`, or on a temporary one; return its exit code."""
    commands.check_exists(command)
    if on is not None:
        return commands.run(commands.find(on), command)
    bed = testbed.create(hosts, Limits(rate, cores))
    try:
        print(_describe(bed, hosts, rate, cores), flush=True)
        return commands.run(bed, command)
    finally:
        bed.remove()


def show() -> None:
    """Print a line for each test bed."""
    for bed in testbed.list_testbeds():
        print(f"test bed {bed.number}: hosts = {len(bed.hosts)}")


def down(numbers: Sequence[int], *, everything: bool) -> None:
    """Remove these test beds, or all, or the only one."""
    chosen = commands.choose(numbers, everything=everything)
    for bed in chosen:
        bed.remove()
        print(f"test bed {bed.number} is gone")
    if not chosen:
        print("no test bed is up")


def _describe(bed: Testbed, hosts: int, rate: float, cores: float) -> str:
    rate_text = f"{rate:g} Mbit/s" if rate else "unlimited"
    cores_text = f"{cores:g}" if cores else "unlimited"
    if cores and cgroups.cgroup_root() is None:
        cores_text = "unlimited, because this machine or container has no cgroups for CPU quotas"
    return f"test bed {bed.number}: hosts = {hosts}, rate = {rate_text}, cores = {cores_text}"
