"""Keeps a machine's cores equally fast for all runs under a soft quota, and measures their speed.

A host with a small quota sleeps most of the time. If its core sleeps too, the host is slower
afterwards. That would favour a protocol whose many busy hosts keep the cores awake. So a busy loop
of the lowest priority runs on each core that hosts may use.

CPU time is not work: a virtual machine's speed can change twofold within a minute. So a fixed loop
is timed throughout the run.
"""

import asyncio
import os
import time
from contextlib import ExitStack, suppress
from pathlib import Path
from statistics import fmean
from typing import NamedTuple

import psutil

from actors.operating_system import (
    allowed_cores,
    equal_threads,
    has_floating_cores,
    idle_loops,
    pin_thread,
)
from actors.runtime.cores import has_cgroup_quota
from actors.runtime.machine import CpuInterval, CpuUsed, cpu_used

IDLE_CGROUP_VARIABLE = "PAXOSCOPE_IDLE_CGROUP"
"""A test bed's control group for the busy loops. In a host's group, they would take its share."""

PROBE_INTERVAL_S = 0.2

_PROBE_STEPS = 10_000
"""They take about a millisecond. Stored results hold this time, so never change the loop."""


class CoreConditions(NamedTuple):
    """The state of one node's cores during a run."""

    were_awake: bool
    """Whether the hosts' cores were equally fast, and never slept."""
    probe_ms: float
    """The mean CPU time of the fixed loop."""
    loops_cpu: CpuInterval
    """The CPU time of the busy loops, which is not background load."""


class SteadyCores:
    """The busy loops and the speed probe of one run, until `stop`. Needs an event loop.

    Linux honours a loop's low priority only within its own session or control group. So a node that
    `shares_machine` with other Ray nodes would take their cores, unless a test bed prevents that.
    """

    def __init__(self, *, shares_machine: bool = False) -> None:
        self._running = ExitStack()
        self._loops: list[psutil.Process] = []
        cgroup = os.getenv(IDLE_CGROUP_VARIABLE)
        if not has_cgroup_quota() and (cgroup or not shares_machine):  # Loops would use up a quota.
            with suppress(OSError):  # The result reports that the cores were not kept awake.
                loops = idle_loops(equal_threads(), Path(cgroup) if cgroup else None)
                self._loops = list(map(psutil.Process, self._running.enter_context(loops)))
        self._running.callback(pin_thread, allowed_cores())
        pin_thread(equal_threads())  # The probe must time the hosts' kind of core.
        self._cpu_before = self._loops_cpu()
        self._probes_ms = [_probe_ms()]
        self._running.callback(asyncio.create_task(self._keep_probing()).cancel)

    def stop(self) -> CoreConditions:
        """End the loops and the probe; return the conditions since the start."""
        with self._running:
            loops_cpu = self._cpu_before, self._loops_cpu()
        were_awake = bool(self._loops) and not has_floating_cores()
        return CoreConditions(were_awake, fmean(self._probes_ms), loops_cpu)

    def _loops_cpu(self) -> CpuUsed:
        return cpu_used()._replace(process_s=sum(sum(each.cpu_times()[:2]) for each in self._loops))

    async def _keep_probing(self) -> None:
        while True:
            await asyncio.sleep(PROBE_INTERVAL_S)
            self._probes_ms.append(_probe_ms())


def _probe_ms() -> float:
    began_s = time.thread_time()
    table = {}
    for step in range(_PROBE_STEPS):
        table[step & 255] = step, step + 1
    return 1e3 * (time.thread_time() - began_s)
