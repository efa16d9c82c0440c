"""The cores that this process may use: those of its affinity, up to its quota of CPU time.

Linux sets quotas through *control groups*, as for a container. The groups form a tree of folders,
and each group above a process limits it, too. See cgroups(7).
"""

import math
import os
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple

from actors.operating_system import PROCESS, allowed_cores


class CpuQuota(NamedTuple):
    """The CPU time that a control group gives to its processes, such as those of a container."""

    cores: float
    """Infinite without a limit."""
    group: tuple[int, int]
    """Identifies the group on its machine."""


def available_cores() -> int:
    """Return how many cores of this machine this process may use, at least 1."""
    return math.ceil(min(len(allowed_cores()), cpu_quota().cores))


def cpu_quota(process: Path | None = None) -> CpuQuota:
    """Return the smallest quota of the control groups that a process is in, by default this one."""
    quotas = [CpuQuota(math.inf, (0, 0))]
    with suppress(OSError):  # Only Linux has control groups.
        for group in _limiting_groups(process or PROCESS):
            status = group.stat()
            quotas.append(CpuQuota(_quota_in_cores(group), (status.st_dev, status.st_ino)))
    return min(quotas)


def _limiting_groups(process: Path) -> Iterator[Path]:
    """Yield the folders of the groups that may limit the CPU time of a process."""
    memberships: dict[str, str] = {}  # The path of its group, by controller; "" in version 2.
    for line in (process / "cgroup").read_text().splitlines():
        _, controllers, path = line.split(":", 2)
        memberships |= dict.fromkeys(controllers.split(","), path)
    for line in (process / "mountinfo").read_text().splitlines():
        # As in proc(5): "ID PARENT DEVICE ROOT MOUNT_POINT ... - TYPE SOURCE OPTIONS".
        mount, _, file_system = line.partition(" - ")
        root, mount_point = mount.split()[3:5]
        file_system_type, *_, options = file_system.split()
        # Version 2 has one tree for all controllers, and version 1 one for each.
        if file_system_type == "cgroup2":
            path_in_tree = memberships.get("")
        elif file_system_type == "cgroup" and "cpu" in options.split(","):
            path_in_tree = memberships.get("cpu")
        else:
            continue
        if path_in_tree is not None:
            # A container may see only its own part of the tree.
            relative_path = os.path.relpath(path_in_tree, root)
            group = Path(mount_point, "" if relative_path.startswith("..") else relative_path)
            for ancestor in (group, *group.parents):
                if ancestor.is_relative_to(mount_point):
                    yield ancestor


def _quota_in_cores(group: Path) -> float:
    """Return the quota of a group, in either version; infinite without one."""
    with suppress(OSError, ValueError):  # Version 2. Without a limit, the quota is "max".
        quota_us, period_us = (group / "cpu.max").read_text().split()
        return int(quota_us) / int(period_us)
    with suppress(OSError):  # Version 1. Without a limit, the quota is -1.
        quota_us = (group / "cpu.cfs_quota_us").read_text()
        period_us = (group / "cpu.cfs_period_us").read_text()
        return int(quota_us) / int(period_us) if int(quota_us) > 0 else math.inf
    return math.inf
