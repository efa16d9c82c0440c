"""Keeps a rerun comparable with its parent: the same hardware, and the same reference rate.

A cluster's machines are unknown until Ray connects, so any two clusters count as the same.
"""

import os
from collections.abc import Collection, Sequence
from contextlib import suppress
from itertools import pairwise
from pathlib import Path
from typing import NamedTuple

from msgspec.structs import replace
from rich.text import Text

from actors import operating_system
from experiments.analysis.real_hardware import RealHardware
from experiments.analysis.reference_rate import reference_order
from experiments.analysis.sweep import Sweep
from experiments.errors import InputError
from experiments.runner.on_ray.ray_address import AUTO, LOCAL, find_cluster
from experiments.storage import store
from experiments.storage.notes import update_notes
from experiments.storage.table_files import ResultsError
from experiments.suite import Suite
from experiments.terminal import Terminal
from experiments.testbed import cgroups, testbed
from experiments.text.commands import command_on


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
    console: Terminal,
    suite: Suite,
    arguments: Sequence[str],
    *,
    source: str,
    out: Path | None,
    address: str | None,
) -> None:
    """Check the result folder that a suite's `source` lies in, and the folder that it writes.

    `arguments` make `paxoscope` run the suite.
    """
    folders = [Path(source).parent] if Path(source).name == store.SUITE_FILE else []
    for folder in dict.fromkeys([*folders, out or suite.default_folder]):
        if change := hardware_change(folder, suite, address):
            console.print(Text(change.warning, "yellow"))
            console.print(Text(f"  {change.command(arguments)}"), soft_wrap=True)
            return


def record_parent(source: str, folder: Path) -> Path | None:
    """Make the sibling folder that holds the suite's `source` the baseline, and return it."""
    suite_file, folder = Path(source).resolve(), folder.resolve()
    parent = suite_file.parent
    is_sibling = parent != folder and parent.parent == folder.parent
    if suite_file.name == store.SUITE_FILE and is_sibling and (parent / store.RUNS_FILE).is_file():
        with suppress(InputError, OSError):  # The results matter more.
            update_notes(folder, parent=parent.name)
        return parent
    return None


def with_rate_of_parent(
    suite: Suite, source: str | Path, overridden: Collection[str] = ()
) -> Suite:
    """Return a suite that prefers the reference rate of the result folder that its file is in."""
    is_rerun = suite.load and Path(source).name == store.SUITE_FILE
    if is_rerun and "reference_rate_rps" not in overridden:
        with suppress(ResultsError):  # The folder may have no runs yet.
            folder = Path(source).parent
            measured_rps = reference_order(Sweep(store.read_runs(folder), folder).runs)[:1]
            # A preferred rate that the peaks ruled out is above the measured one.
            rate_rps = min(filter(None, [*measured_rps, suite.reference_rate_rps]), default=0.0)
            return replace(suite, reference_rate_rps=rate_rps)
    return suite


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
