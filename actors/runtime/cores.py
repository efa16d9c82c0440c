"""The cores and the memory that this process may use, given its affinity mask and its quotas.

Linux sets quotas through *control groups*, as for a container. The groups form a tree of folders,
and each group above a process limits it, too. See cgroups(7).
"""

import math
import os
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple

import psutil

from actors.operating_system import PROCESS, KernelFile, allowed_cores


class CpuQuota(NamedTuple):
    """The CPU time that a control group gives to its processes, such as those of a container."""

    cores: float
    """Infinite without a limit."""
    group: tuple[int, int]
    """Identifies the group on its machine."""


def available_cores() -> int:
    """Return how many cores of this machine this process may use, at least 1."""
    return math.ceil(min(len(allowed_cores()), cpu_quota().cores))


def available_memory_bytes(process: Path = PROCESS) -> int:
    """Return the memory of this machine, or the lower limit of a container or a batch job."""
    limits = [psutil.virtual_memory().total]
    with suppress(OSError):  # Only Linux has control groups.
        for group in _limiting_groups(process, "memory"):
            for name in ("memory.max", "memory.limit_in_bytes"):  # Versions 2 and 1.
                with suppress(OSError, ValueError):  # Without a limit, version 2 has "max".
                    limits.append(int((group / name).read_text()))
    return int(min(limits))


def cpu_quota(process: Path | None = None) -> CpuQuota:
    """Return the smallest quota of the control groups that a process is in, by default this one."""
    quotas = [CpuQuota(math.inf, (0, 0))]
    with suppress(OSError):  # Only Linux has control groups.
        for group in _limiting_groups(process or PROCESS):
            status = group.stat()
            quotas.append(CpuQuota(_quota_in_cores(group), (status.st_dev, status.st_ino)))
    return min(quotas)


def has_cgroup_quota() -> bool:
    """Return whether a control group keeps this process from using all of its cores."""
    return cpu_quota().cores < len(allowed_cores())


class QuotaUsage:
    """The usage of the control group with the smallest quota, by default of this process."""

    def __init__(self, process: Path | None = None) -> None:
        self.cores = math.inf
        """The quota; infinite without one."""
        self._files: list[KernelFile] = []
        self._units: dict[str, tuple[str, float]] = {}
        """By a key in these files: our name for it, and its unit in seconds."""
        with suppress(OSError):  # Only Linux has control groups.
            self._find_group(process or PROCESS)

    def totals(self) -> dict[str, float]:
        """Return seconds so far, as far as the group counts them; nothing without a quota.

        - `quota_cpu_s`: the CPU time of all its processes.
        - `quota_exhausted_s`: the length of the periods in which they used up the quota.
        - `throttled_s`: the time for which they then had to wait, summed over the cores.
        """
        totals = {}
        for file in self._files:
            for line in file.read().decode().splitlines():
                key, _, value = line.rpartition(" ")
                if key in self._units:
                    name, unit_s = self._units[key]
                    totals[name] = int(value) * unit_s
        return totals

    def _find_group(self, process: Path) -> None:
        group = min(_limiting_groups(process), key=_quota_in_cores, default=None)
        if group is None or math.isinf(_quota_in_cores(group)):
            return
        quota_us, period_us = _quota_and_period_us(group)
        self.cores = quota_us / period_us
        self._units = {
            "nr_throttled": ("quota_exhausted_s", 1e-6 * period_us),
            "throttled_usec": ("throttled_s", 1e-6),
            "usage_usec": ("quota_cpu_s", 1e-6),
            "throttled_time": ("throttled_s", 1e-9),  # Version 1.
            "": ("quota_cpu_s", 1e-9),  # The file cpuacct.usage of version 1 has only a number.
        }
        self._files = [KernelFile(group / "cpu.stat")]
        # Version 1 counts CPU time in a controller of its own, which may have a tree of its own.
        for accounting in _limiting_groups(process, "cpuacct"):
            if accounting.name == group.name and (accounting / "cpuacct.usage").exists():
                self._files.append(KernelFile(accounting / "cpuacct.usage"))
                break


def _limiting_groups(process: Path, controller: str = "cpu") -> Iterator[Path]:
    """Yield the folders of the groups of a process that have a controller, the innermost first."""
    memberships: dict[str, str] = {}  # The path of its group, by controller; "" in version 2.
    for line in os.fsdecode((process / "cgroup").read_bytes()).splitlines():
        _, controllers, path = line.split(":", 2)
        memberships |= dict.fromkeys(controllers.split(","), path)
    for line in os.fsdecode((process / "mountinfo").read_bytes()).splitlines():
        # As in proc(5): "ID PARENT DEVICE ROOT MOUNT_POINT ... - TYPE SOURCE OPTIONS".
        mount, _, file_system = line.partition(" - ")
        root, mount_point = mount.split()[3:5]
        file_system_type, *_, options = file_system.split()
        # Version 2 has one tree for all controllers, and version 1 one for each.
        if file_system_type == "cgroup2":
            path_in_tree = memberships.get("")
        elif file_system_type == "cgroup" and controller in options.split(","):
            path_in_tree = memberships.get(controller)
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
    """Return the quota of a group; infinite without one."""
    quota_us, period_us = _quota_and_period_us(group)
    return quota_us / period_us


def _quota_and_period_us(group: Path) -> tuple[float, float]:
    """Return the CPU time that a group may use in each period, and the length of a period."""
    with suppress(OSError, ValueError):  # Version 2. Without a limit, the quota is "max".
        quota_us, period_us = (group / "cpu.max").read_text().split()
        return int(quota_us), int(period_us)
    with suppress(OSError):  # Version 1. Without a limit, the quota is -1.
        quota_us = (group / "cpu.cfs_quota_us").read_text()
        if int(quota_us) > 0:
            return int(quota_us), int((group / "cpu.cfs_period_us").read_text())
    return math.inf, 1
