"""Limits the CPU time of emulated hosts with Linux's control groups (cgroups), of version 1 or 2.

Each host has a group with a *quota*: the CPU time that its processes may use in each period. The
groups of all hosts of one test bed have a common parent, which has a weight against other programs.
"""

import errno
import time
from contextlib import suppress
from pathlib import Path

V1 = Path("/sys/fs/cgroup/cpu")
"""The CPU controller of version 1. Where it exists, version 2 cannot set quotas."""

V2 = Path("/sys/fs/cgroup")
"""The root of version 2."""

PERIOD_US = 10_000
"""The period of a quota: a host that has used it up waits for less than this."""

CORES_MIN = 0.1
"""The smallest quota. Linux accepts no less than 1 ms per period."""

CORES_MAX = 1024

WEIGHT = 10
"""The CPU share of the hosts on a busy machine, relative to the default. With less, Ray may not
start within its limit of 30 s."""

_DEFAULT_WEIGHT_V1 = 1024
_DEFAULT_WEIGHT_V2 = 100


def cgroup_root() -> Path | None:
    """Return the folder below which groups can have a quota, or None if there is none."""
    if (V1 / "cpu.cfs_quota_us").is_file():
        return V1
    with suppress(OSError):  # Most containers mount `V2` read-only.
        if _is_busy_container_root():
            return None
        if "cpu" in (V2 / "cgroup.controllers").read_text().split():
            (V2 / "cgroup.subtree_control").write_text("+cpu")
            return V2
    return None


def _is_busy_container_root() -> bool:
    """Return whether the version 2 root belongs to a container, and cannot have child groups.

    This root accepts `+cpu` although it has processes. But it then becomes "domain threaded", and
    no process can enter its children.
    """
    type_file = V2 / "cgroup.type"
    if not type_file.exists():  # Only the root of the whole machine has no type.
        return False
    is_threaded = type_file.read_text().strip() != "domain"
    return is_threaded or bool((V2 / "cgroup.procs").read_text())


def trees() -> list[Path]:
    """Return the roots below which each host has a group: `cgroup_root`, and the accounting root.

    Version 1 counts CPU time in the controller `cpuacct`, which may have a tree of its own.
    """
    root = cgroup_root()
    if root is None:
        return []
    accounting = V1.with_name("cpuacct")
    is_apart = root == V1 and accounting.is_dir() and not accounting.samefile(V1)
    return [root, accounting] if is_apart else [root]


def remove_cgroup(group: Path, timeout_s: float = 10.0) -> None:
    """Remove a group whose processes have ended. They leave it a moment later."""
    deadline = time.monotonic() + timeout_s
    while True:
        try:
            group.rmdir()
        except OSError as error:
            if error.errno != errno.EBUSY or time.monotonic() > deadline:
                raise
            time.sleep(0.01)
        else:
            return


def create_cgroup(group: Path, cores: float) -> None:
    """Create a group, two folders below the root, with a number of cores; 0 = no limit."""
    group.mkdir(parents=True)
    if group.is_relative_to(V1):
        (group.parent / "cpu.shares").write_text(str(_DEFAULT_WEIGHT_V1 * WEIGHT))
        (group / "cpu.cfs_period_us").write_text(str(PERIOD_US))
    else:
        (group.parent / "cpu.weight").write_text(str(_DEFAULT_WEIGHT_V2 * WEIGHT))
        (group.parent / "cgroup.subtree_control").write_text("+cpu")
    set_quota(group, cores)


def create_idle_cgroup(group: Path) -> None:
    """Create a group below the root that gets only the CPU time that all others leave."""
    group.mkdir(exist_ok=True)
    if group.is_relative_to(V1):
        (group / "cpu.shares").write_text("2")  # The least that each version accepts.
    else:
        (group / "cpu.weight").write_text("1")


def set_quota(group: Path, cores: float) -> None:
    """Limit a group to a number of cores; 0 = no limit."""
    quota_us = round(cores * PERIOD_US)
    # For no limit, version 1 takes -1, and version 2 takes "max".
    if group.is_relative_to(V1):
        (group / "cpu.cfs_quota_us").write_text(str(quota_us or -1))
    else:
        (group / "cpu.max").write_text(f"{quota_us or 'max'} {PERIOD_US}")
