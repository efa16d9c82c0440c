"""Measures the machine of a process: its CPU time, its memory, and the rate of its link.

`background_cpu_share` tells how busy other programs kept the machines during a run, which may have
disturbed its results.
"""

import math
import os
import time
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple

import psutil

from actors.operating_system import busy_and_idle_s, machine_id

LINK_VARIABLE = "PAXOSCOPE_LINK_MBIT_S"
"""The rate of a Ray node's link, if its interface reports another.

It may also be the absolute path of a file with the rate, which a test bed changes between runs.
"""


class CpuUsed(NamedTuple):
    """CPU seconds used so far, by a process and by its whole machine."""

    machine: str
    process_s: float
    machine_s: float
    """The CPU time of all processes, including what a hypervisor gave to other machines."""
    idle_s: float


CpuInterval = tuple[CpuUsed, CpuUsed]
"""What was used before a process took part in a run, and at the end."""


def declared_link_mbit_s() -> float | None:
    """Return the rate that `LINK_VARIABLE` declares, if any; 0 is a link without a known rate."""
    declared = os.getenv(LINK_VARIABLE, "")
    if os.path.isabs(declared):
        declared = Path(declared).read_text()
    return number_of_variable(LINK_VARIABLE, declared) if declared else None


def number_of_variable(name: str, text: str) -> float:
    """Return the number in the `text` of an environment variable; raise ValueError."""
    with suppress(ValueError):
        if 0 <= float(text) < math.inf:
            return float(text)
    raise ValueError(f"{name} is {text!r} on this Ray node; it must be a number of at least 0")


def cpu_used() -> CpuUsed:
    """Return the CPU that this process and its machine have used so far."""
    times_s = psutil.cpu_times()._asdict()
    busy_s, idle_s = busy_and_idle_s(times_s)
    # The kernel forwards and shapes a run's own packets in soft interrupts, outside any process.
    packets_s = times_s.get("softirq", 0.0)
    return CpuUsed(machine_id(), time.process_time(), busy_s - packets_s, idle_s + packets_s)


def background_cpu_share(actors: Sequence[CpuInterval], driver: CpuInterval) -> float:
    """Return the largest share of a machine's cores that processes outside of the run kept busy.

    Only machines with actors count. On each, the other processes have used the machine's busy time
    less the time of the run's own processes: its actors, and the `driver`, which includes Ray.
    """
    shares = [0.0]
    for machine in {before.machine for before, _ in actors}:
        intervals = [(start, end) for start, end in (*actors, driver) if start.machine == machine]
        before, after = zip(*intervals, strict=True)
        run_s = sum(used.process_s for used in after) - sum(used.process_s for used in before)
        # Killed or restarted actors cover only a part of the run, so take the widest interval.
        busy_s = max(used.machine_s for used in after) - min(used.machine_s for used in before)
        idle_s = max(used.idle_s for used in after) - min(used.idle_s for used in before)
        if busy_s + idle_s > 0:
            shares.append((busy_s - run_s) / (busy_s + idle_s))
    return max(shares)
