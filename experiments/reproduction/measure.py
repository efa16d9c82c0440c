"""Plans a measurement for the hardware at hand, and executes it.

The hosts of a test bed can be reached only from its head. So a measurement that needs a test bed
first runs the suites that do not. Then it builds the test bed, and runs its command again there,
where `OWN_TEST_BED_VARIABLE` is set.
"""

import os
import sys
from collections.abc import Mapping, Sequence
from functools import partial
from pathlib import Path
from typing import NamedTuple

import msgspec

from actors.notation.formatting import listed
from actors.operating_system import equal_threads, pin_thread
from experiments.errors import InputError
from experiments.reproduction import of_real_hosts
from experiments.reproduction.folder import (
    Reproduction,
    lock_options,
    name_of,
    run_and_judge,
    stored_result,
)
from experiments.reproduction.real_hosts import suites
from experiments.reproduction.real_hosts.hardware import TEST_BED_MBIT_S, Hardware, Setup
from experiments.reproduction.real_hosts.stored import HARDWARE_KEY, hardware_of
from experiments.reproduction.real_hosts.survey import can_build_test_bed, find_hardware
from experiments.reproduction.selection import measured_figures, wanted_figures
from experiments.runner.suite_plan import missing_runs
from experiments.suite import RunSpec, Suite, evaluations
from experiments.terminal import Terminal
from experiments.testbed import network, testbed
from experiments.testbed.network import UNLIMITED, Limits
from experiments.testbed.testbed import OWN_TEST_BED_VARIABLE, is_on_own_test_bed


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

        A process on the measurement's test bed runs the test bed's suites, and any other process
        runs the remaining suites.
        """
        on_test_bed = suites.on_test_bed(self.hardware)
        return [name for name in self.missing if (name in on_test_bed) == is_on_own_test_bed()]

    @property
    def needs_test_bed(self) -> bool:
        """Whether a test bed must be built for some missing runs."""
        return not is_on_own_test_bed() and len(self.missing_here) < len(self.missing)

    @property
    def test_bed_hosts(self) -> int:
        """The number of hosts that a test bed needs for its missing runs."""
        names = suites.on_test_bed(self.hardware).intersection(self.missing)
        return max(run.config.replicas for name in names for run in self.missing[name])


def stored_measurement(
    figure_ids: Sequence[str],
    claim_ids: Sequence[str],
    *,
    out: Path | None,
    quick: bool,
    console: Terminal,
    pin_cores: bool = False,
) -> Reproduction | None:
    """Return another release's finished measurement, or set its folder aside; see `stored_result`.

    Call this before `plan_measurement`. Raise InputError.
    """
    wanted_ids = wanted_figures(evaluations.ON_REAL_HOSTS, figure_ids, claim_ids, quick=quick)
    folder = out or Path("results") / name_of(evaluations.ON_REAL_HOSTS, quick=quick)
    hardware = hardware_of(folder)
    if hardware is None or (pin_cores and hardware.setup is not Setup.PINNED_CORES):
        return None
    if not (figure_ids or claim_ids):
        wanted_ids = measured_figures(folder, hardware, quick=quick)
    impossible = suites.why_left_out(hardware)
    wanted = [name for name in evaluations.suites_of(wanted_ids) if name not in impossible]
    options = {"quick": quick, "evaluation": evaluations.ON_REAL_HOSTS}
    return stored_result(folder, options, wanted, console)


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
    name = name_of(evaluations.ON_REAL_HOSTS, quick=quick)
    folder = out or Path("results") / name
    hardware = _hardware_for(folder, address, pin_cores=pin_cores)
    if not (figure_ids or claim_ids):
        wanted_ids = measured_figures(folder, hardware, quick=quick)
    wanted = evaluations.suites_of(wanted_ids)
    options = {"quick": quick, "evaluation": evaluations.ON_REAL_HOSTS}
    lock_options(folder, {**options, HARDWARE_KEY: msgspec.to_builtins(hardware)})
    possible = suites.suites_for(hardware, quick=quick)
    missing = {}
    for suite in (possible[name] for name in wanted if name in possible):
        if runs := missing_runs(
            suite, folder / suite.name, with_disturbed=_can_run(hardware, suite)
        ):
            missing[suite.name] = runs
    plan = MeasurementPlan(name, folder, hardware, possible, wanted, missing)
    if plan.needs_test_bed:  # A folder that root has begun may be resumed without root.
        network.check_prerequisites()
    return plan


def _can_run(hardware: Hardware, suite: Suite) -> bool:
    """Return whether this process can run a suite, itself or on a test bed that it builds."""
    if suite.name in suites.on_test_bed(hardware):
        return is_on_own_test_bed() or can_build_test_bed()
    return not is_on_own_test_bed()


def _hardware_for(folder: Path, address: str | None, *, pin_cores: bool) -> Hardware:
    """Return the hardware that a folder began on, if it is still there, or else what is at hand."""
    earlier = hardware_of(folder)
    if earlier is None:
        return find_hardware(address, pin_cores=pin_cores)
    if pin_cores and earlier.setup is not Setup.PINNED_CORES:
        raise InputError(f"{folder}: was begun without --pin-cores; choose another with --out")
    if is_on_own_test_bed():
        return earlier
    if changed := earlier.differences(find_hardware(address, earlier.hosts_max)):
        fields = listed(f"{name} = {getattr(earlier, name)}" for name in changed)
        advice = "restore any lost nodes, or choose another folder with --out"
        raise InputError(f"{folder}: was measured on other hardware, with {fields}; {advice}")
    return earlier


def run_on_test_bed(plan: MeasurementPlan, arguments: Sequence[str]) -> int:
    """Build a test bed, run `paxoscope` with `arguments` on its head, and return the exit code."""
    pin_thread(equal_threads())  # The test bed's processes inherit this affinity.
    bed = testbed.create(plan.test_bed_hosts, UNLIMITED)
    try:
        variable = f"{OWN_TEST_BED_VARIABLE}={bed.number}"
        return bed.run(["env", variable, sys.executable, "-P", "-m", "paxoscope", *arguments])
    finally:
        bed.remove()


def measure(plan: MeasurementPlan, address: str | None, console: Terminal) -> Reproduction:
    """Execute the missing runs that this process can run, and judge the claims."""
    elsewhere = plan.missing.keys() - plan.missing_here
    return run_and_judge(
        plan.name,
        plan.folder,
        console,
        address=address,
        suites=plan.suites,
        wanted=[name for name in plan.wanted if name not in elsewhere],
        judge=partial(of_real_hosts.scorecard, plan.hardware),
        prepare=_set_limits,
    )


def _set_limits(suite: Suite) -> None:
    """Give the measurement's test bed the link rate that a suite needs."""
    if is_on_own_test_bed():
        rate_mbit_s = TEST_BED_MBIT_S if suite.name in suites.WITH_SLOW_LINKS else 0
        bed = testbed.find(int(os.environ[OWN_TEST_BED_VARIABLE]))
        bed.set_limits(Limits(rate_mbit_s=rate_mbit_s, cores=0))
