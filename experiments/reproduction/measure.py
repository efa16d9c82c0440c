"""Plans a measurement for the hardware at hand, and executes it.

The hosts of a test bed can be reached only from its head. So a measurement that needs a test bed
first runs the suites that do not. Then it builds the test bed, and runs its command again there,
where `OWN_TEST_BED_VARIABLE` is set.
"""

import os
import sys
from collections.abc import Mapping, Sequence
from contextlib import nullcontext
from functools import partial
from pathlib import Path
from typing import NamedTuple

import msgspec
import pandas as pd

from actors.notation.formatting import listed
from actors.operating_system import equal_threads, pin_thread
from experiments.analysis.warnings.result_checks import check_results, group_by_rule
from experiments.errors import InputError
from experiments.reproduction import of_real_hosts
from experiments.reproduction.folder import Reproduction, lock_options, name_of, run_and_judge
from experiments.reproduction.real_hosts import suites
from experiments.reproduction.real_hosts.hardware import TEST_BED_MBIT_S, Hardware, Setup
from experiments.reproduction.real_hosts.stored import HARDWARE_KEY, hardware_of, runs_by_suite
from experiments.reproduction.real_hosts.survey import find_hardware
from experiments.reproduction.selection import wanted_figures
from experiments.runner.progress.machine_pace import slowness
from experiments.runner.progress.time_estimate import expected_s
from experiments.runner.sweep import missing_runs
from experiments.schema.validity import is_valid
from experiments.storage.reproduction_files import known_options
from experiments.suite import RunSpec, Suite, evaluations
from experiments.terminal import Terminal
from experiments.testbed import cgroups, network, testbed
from experiments.testbed.awake import cores_kept_awake
from experiments.testbed.network import UNLIMITED, Limits
from experiments.testbed.testbed import OWN_TEST_BED_VARIABLE, is_on_own_test_bed

_ACTORS_START_S = 5.0
"""How long each repeat of a suite waits for new actors, on hosts with a whole core."""

_LOCAL_ACTOR_START_S = 0.25
"""The mean time per host and run to start and stop actors on two cores of the reference speed."""

_ABOUT_THE_MACHINE = (
    "busy-machine", "starved-host", "saturated-machine", "changing-speed", "sleeping-cores",
    "contended-core", "small-socket-buffer",
)  # fmt: skip
"""The warnings that the terminal shows."""


class MeasurementPlan(NamedTuple):
    """What a measurement will run, and where."""

    name: str
    folder: Path
    hardware: Hardware
    suites: Mapping[str, Suite]
    """All suites that the hardware can run."""
    wanted: Sequence[str]
    """The names of the suites that were asked for."""
    missing: Mapping[str, Sequence[RunSpec]]
    """The runs that the folder lacks, for each wanted suite that has any."""

    @property
    def missing_here(self) -> list[str]:
        """The suites with missing runs that this process can run.

        On our own test bed, these are the test bed's suites. Elsewhere, they are all others.
        """
        on_test_bed = suites.on_test_bed(self.hardware)
        return [name for name in self.missing if (name in on_test_bed) == is_on_own_test_bed()]

    @property
    def needs_test_bed(self) -> bool:
        """Whether a test bed must be built for some missing runs."""
        return not is_on_own_test_bed() and len(self.missing_here) < len(self.missing)

    @property
    def test_bed_hosts(self) -> int:
        """The number of hosts that a test bed needs for its missing runs. A duet has two runs."""
        names = suites.on_test_bed(self.hardware).intersection(self.missing)
        configs = (run.config for name in names for run in self.missing[name])
        return max(config.replicas * (2 if config.pairing == "duet" else 1) for config in configs)

    @property
    def total_s(self) -> float:
        """How long all missing runs take."""
        return sum(map(self.expected_s, self.missing))

    def expected_s(self, suite: str) -> float:
        """Return how long the missing runs of a suite take, with new actors for each repeat."""
        runs = self.missing[suite]
        setup = self.hardware.setup
        if setup is Setup.SOFT_QUOTA:  # All actors start on the same few cores, without a quota.
            hosts = sum(run.config.replicas for run in runs)
            at_once = min(self.hardware.cores, max(run.config.replicas for run in runs))
            return expected_s(runs) + hosts * _LOCAL_ACTOR_START_S * slowness() * 2 / at_once
        has_quota = setup is not Setup.TEST_BED or suite in suites.with_quota(self.hardware)
        cores = self.hardware.host_cores if has_quota else 1.0
        rounds = len({run.repeat for run in runs})
        return expected_s(runs) + rounds * _ACTORS_START_S / cores


def plan_measurement(
    figure_ids: Sequence[str],
    claim_ids: Sequence[str],
    *,
    out: Path | None,
    quick: bool,
    address: str | None,
    pin_cores: bool = False,
) -> MeasurementPlan:
    """Find the hardware, and reserve a folder for it. Raise InputError."""
    wanted_ids = wanted_figures(evaluations.ON_REAL_HOSTS, figure_ids, claim_ids, quick=quick)
    wanted = evaluations.suites_of(wanted_ids)
    name = name_of(evaluations.ON_REAL_HOSTS, quick=quick)
    folder = out or Path("results") / name
    earlier = hardware_of(folder)
    if pin_cores and earlier and earlier.setup is not Setup.PINNED_CORES:
        raise InputError(f"{folder}: was begun without --pin-cores; choose another with --out")
    if earlier and is_on_own_test_bed():
        hardware = earlier
    else:
        hardware = find_hardware(address, earlier, pin_cores=pin_cores)
    if earlier and (differences := earlier.differences(hardware)):
        fields = listed(f"{name} = {getattr(earlier, name)}" for name in differences)
        advice = "restore any lost nodes, or choose another folder with --out"
        raise InputError(f"{folder}: was measured on other hardware, with {fields}; {advice}")
    hardware = earlier or hardware
    options = {"quick": quick, "evaluation": evaluations.ON_REAL_HOSTS}
    # Earlier releases stored fewer fields.
    stored = known_options(folder)[HARDWARE_KEY] if earlier else msgspec.to_builtins(hardware)
    lock_options(folder, {**options, HARDWARE_KEY: stored})
    possible = suites.suites_for(hardware, quick=quick)
    missing = {}
    for suite in (possible[name] for name in wanted if name in possible):
        if runs := missing_runs(suite, folder / suite.name):
            missing[suite.name] = runs
    plan = MeasurementPlan(name, folder, hardware, possible, wanted, missing)
    if plan.needs_test_bed:  # A folder that root has begun may be resumed without root.
        network.check_prerequisites()
        if _cgroup_cores(hardware) and cgroups.cgroup_root() is None:
            raise InputError(
                f"{folder}: its CPU quotas need writable cgroups; choose another folder with --out"
            )
    return plan


def run_on_test_bed(plan: MeasurementPlan, arguments: Sequence[str]) -> int:
    """Build a test bed, run `paxoscope` with `arguments` on its head, and return the exit code."""
    pin_thread(equal_threads())  # All processes of the test bed inherit these.
    keeps_awake = plan.hardware.keeps_cores_awake and cgroups.cgroup_root() is not None
    with cores_kept_awake() if keeps_awake else nullcontext():
        bed = testbed.create(plan.test_bed_hosts, UNLIMITED)
        try:
            variable = f"{OWN_TEST_BED_VARIABLE}={bed.number}"
            return bed.run(["env", variable, sys.executable, "-P", "-m", "paxoscope", *arguments])
        finally:
            bed.remove()


def measure(plan: MeasurementPlan, address: str | None, console: Terminal) -> Reproduction:
    """Execute the missing runs that this process can run, and judge the claims."""
    missing = [run for name in plan.missing_here for run in plan.missing[name]]
    total_s = sum(map(plan.expected_s, plan.missing_here))
    elsewhere = plan.missing.keys() - plan.missing_here
    return run_and_judge(
        plan.name,
        plan.folder,
        console,
        address=address,
        suites=plan.suites,
        wanted=[name for name in plan.wanted if name not in elsewhere],
        judge=partial(of_real_hosts.scorecard, plan.hardware),
        prepare=partial(_set_limits, plan),
        time_factor=total_s / expected_s(missing) if missing else 1.0,
    )


def _set_limits(plan: MeasurementPlan, suite: Suite) -> None:
    """Give our own test bed the limits of a suite."""
    if is_on_own_test_bed():
        has_quota = suite.name in suites.with_quota(plan.hardware)
        limits = Limits(
            rate_mbit_s=TEST_BED_MBIT_S if suite.name in suites.WITH_SLOW_LINKS else 0,
            cores=_cgroup_cores(plan.hardware) if has_quota else 0,
        )
        testbed.find(int(os.environ[OWN_TEST_BED_VARIABLE])).set_limits(limits)


def _cgroup_cores(hardware: Hardware) -> float:
    """Return the cgroup quota of our own test bed's hosts, or 0."""
    return hardware.host_cores if hardware.setup is Setup.TEST_BED else 0.0


def machine_warnings(folder: Path) -> list[str]:
    """Return the warnings about the machine that a measurement's runs had."""
    tables = runs_by_suite(folder).values()
    if not tables:
        return []
    runs = pd.concat(tables, ignore_index=True)
    summaries = group_by_rule(check_results(runs[is_valid(runs)]))
    return [summary.text for summary in summaries if summary.name in _ABOUT_THE_MACHINE]
