"""Keeps a machine's cores equally fast for all runs under a soft quota.

A host with a small quota sleeps most of the time. If its core sleeps too, the host is slower
afterwards. That would favour a protocol whose many busy hosts keep the cores awake. So a busy loop
of the lowest priority runs on each core that hosts may use.
"""

import os
from contextlib import ExitStack, suppress
from pathlib import Path
from typing import NamedTuple

import psutil

from actors.operating_system import equal_threads, has_floating_cores, idle_loops
from actors.runtime.cores import has_cgroup_quota
from actors.runtime.machine import CpuInterval, CpuUsed, cpu_used

IDLE_CGROUP_VARIABLE = "PAXOSCOPE_IDLE_CGROUP"
"""A test bed's control group for the busy loops. In a host's group, they would take its share."""


class CoreConditions(NamedTuple):
    """The state of one node's cores during a run."""

    were_awake: bool
    """Whether the hosts' cores were equally fast, and never slept."""
    loops_cpu: CpuInterval
    """The CPU time of the busy loops, which is not background load."""


class SteadyCores:
    """The busy loops of one run, until `stop`.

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
        self._cpu_before = self._loops_cpu()

    def stop(self) -> CoreConditions:
        """End the loops; return the conditions since the start."""
        with self._running:
            loops_cpu = self._cpu_before, self._loops_cpu()
        were_awake = bool(self._loops) and not has_floating_cores()
        return CoreConditions(were_awake, loops_cpu)

    def _loops_cpu(self) -> CpuUsed:
        return cpu_used()._replace(process_s=sum(sum(each.cpu_times()[:2]) for each in self._loops))
