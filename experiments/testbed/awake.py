"""Keeps the cores of this machine from sleeping, with a busy loop of the lowest priority on each.

A host with a small quota waits for most of each period. If its core sleeps meanwhile, the host is
slower afterwards. That would favour a protocol whose many busy hosts keep the cores awake.
"""

import os
import subprocess
import sys
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from unittest.mock import patch

from actors.operating_system import AWAKE_VARIABLE, allowed_cores
from experiments.testbed import cgroups

_BUSY_LOOP = """
import os, sys
core, parent = map(int, sys.argv[1:])
os.sched_setaffinity(0, [core])
os.nice(19)
os.sched_setscheduler(0, os.SCHED_IDLE, os.sched_param(0))
while os.getppid() == parent:
    sum(range(100_000))
"""
"""It ends with its parent, even if that is killed."""


@contextmanager
def cores_kept_awake() -> Iterator[None]:
    """Keep the cores busy. Processes that start within the block count that time as idle."""
    root = cgroups.cgroup_root()
    assert root is not None, "a test bed with quotas has control groups"
    # A low priority counts only within a group. This process's group would compete with hosts.
    group = root / f"paxoscope-awake-{os.getpid()}"
    with ExitStack() as undo, patch.dict(os.environ, {AWAKE_VARIABLE: "1"}):
        cgroups.create_idle_cgroup(group)
        undo.callback(cgroups.remove_cgroup, group)
        for core in allowed_cores():
            command = [sys.executable, "-I", "-S", "-c", _BUSY_LOOP, str(core), str(os.getpid())]
            # In a process group of its own, it does not receive Ctrl-C.
            loop = undo.enter_context(subprocess.Popen(command, process_group=0))  # noqa: S603 - our own program.
            undo.callback(loop.kill)
            (group / "cgroup.procs").write_text(str(loop.pid))
        yield
