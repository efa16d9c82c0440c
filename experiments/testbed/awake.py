"""Keeps the cores of this machine from sleeping, with a busy loop of the lowest priority on each.

This is `actors.runtime.steady_cores` for cgroup quotas, whose hosts are in groups of their own.
"""

import os
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from unittest.mock import patch

from actors.operating_system import AWAKE_VARIABLE, allowed_cores, idle_loops
from experiments.testbed import cgroups

_LOWEST_PRIORITY = 19


@contextmanager
def cores_kept_awake() -> Iterator[None]:
    """Keep the cores busy. Processes that start within the block count that time as idle."""
    root = cgroups.cgroup_root()
    assert root is not None, "a test bed with quotas has control groups"
    group = root / f"paxoscope-awake-{os.getpid()}"
    with ExitStack() as undo, patch.dict(os.environ, {AWAKE_VARIABLE: "1"}):
        cgroups.create_idle_cgroup(group)
        undo.callback(cgroups.remove_cgroup, group)
        for loop in undo.enter_context(idle_loops(allowed_cores(), group)):
            os.setpriority(os.PRIO_PROCESS, loop, _LOWEST_PRIORITY)  # See `AWAKE_VARIABLE`.
        yield
