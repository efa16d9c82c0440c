"""Detects that a rerun would get other hardware than the stored sweep had.

A cluster's machines are unknown until Ray connects, so any two clusters count as the same here.
Afterwards, `experiments.storage.other_hardware` keeps the runs of different hardware apart.
"""

import os
from collections.abc import Sequence
from contextlib import suppress
from itertools import pairwise
from pathlib import Path
from typing import NamedTuple

from rich.text import Text

from actors import operating_system
from experiments.analysis.real_hardware import RealHardware
from experiments.runner.on_ray.ray_address import AUTO, LOCAL, find_cluster
from experiments.runner.preparation import PreparedSweep
from experiments.storage import store
from experiments.storage.table_files import ResultsError
from experiments.suite import Suite
from experiments.terminal import Terminal
from experiments.testbed import cgroups, testbed
from experiments.text.commands import command_on

_NEW_FOLDER = (
    "Or choose a new folder with --out. A folder's result shows only one kind of hardware."
)


class HardwareChange(NamedTuple):
    """The hardware of a stored sweep, and the different hardware that its rerun would get."""

    name: str
    before: RealHardware
    now: RealHardware
    hosts: int
    """The most hosts that the rerun needs."""

    @property
    def is_only_cpu(self) -> bool:
        """Whether nothing but the CPU model differs."""
        return self.before.text == self.now.text

    @property
    def warning(self) -> str:
        """What differs, and the lead-in to the `command`."""
        before, now = (
            each.cpu_model if self.is_only_cpu else each.text for each in (self.before, self.now)
        )
        if self.before.kind == "cluster":
            where = " on that cluster's head"
        elif self.now.cpu_model in ("", self.before.cpu_model):
            where = ""
        else:
            where = " on the original machine"
        return (
            f"{self.name} ran on {before}, but this sweep runs on {now}, so the results are not "
            f"comparable. To keep the hardware, run this{where}:"
        )

    def command(self, arguments: Sequence[str]) -> str:
        """Return `paxoscope` with these arguments, on the hardware of the stored sweep."""
        arguments = [
            word
            for previous, word in pairwise(["", *arguments])
            if "--address" not in (previous, word.partition("=")[0])
        ]
        if self.before.kind == "machine" and self.now.kind != "machine":
            arguments = [*arguments, "--address", LOCAL]
        return command_on(self.before, self.hosts, arguments)


def hardware_change(
    folder: Path, suite: Suite, address: str | None = None
) -> HardwareChange | None:
    """Return how a suite's hardware would differ from a folder's stored hardware, if at all."""
    if not os.path.isfile(folder / store.RUNS_FILE):
        return None
    hosts = [point.replicas for point in suite.points() if point.backend != "simulation"]
    with suppress(ResultsError):  # Whoever opens the folder reports that.
        if hosts and (before := RealHardware.of(store.read_runs(folder))):
            now = _hardware_at(address)
            if now != before and not now.kind == before.kind == "cluster":
                return HardwareChange(folder.absolute().name, before, now, max(hosts))
    return None


def warn_of_other_hardware(
    console: Terminal, sweep: PreparedSweep, arguments: Sequence[str], address: str | None
) -> None:
    """Check a sweep's origin and its own folder. `arguments` make `paxoscope` run the sweep."""
    for folder in dict.fromkeys(filter(None, [sweep.origin, sweep.folder])):
        if folder == sweep.folder and store.other_code(folder):
            continue  # It gets no further run.
        if change := hardware_change(folder, sweep.suite, address):
            console.print(Text(change.warning, "yellow"))
            console.print(Text(f"  {change.command(arguments)}"), soft_wrap=True)
            if folder == sweep.folder:
                console.print(Text(_NEW_FOLDER, "yellow"))
            return


def _hardware_at(address: str | None) -> RealHardware:
    """Return the hardware that a command with this address would use, without connecting."""
    cluster = find_cluster(address)
    if cluster is None:
        return RealHardware("machine", operating_system.cpu_model())
    if bed := testbed.at_address(os.getenv("RAY_ADDRESS", "") if cluster == AUTO else cluster):
        rate_mbit_s, cores = bed.limits
        quota_cores = cores if cgroups.cgroup_root() else 0.0
        return RealHardware("test bed", operating_system.cpu_model(), rate_mbit_s, quota_cores)
    return RealHardware("cluster")
