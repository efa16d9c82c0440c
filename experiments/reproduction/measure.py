"""Plans a measurement for the hardware at hand, and executes it.

The hosts of a test bed can be reached only from its head. So a measurement that needs a test bed
builds it, and runs its command again there, where `OWN_TEST_BED_VARIABLE` is set.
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
from actors.operating_system import equal_cores, pin_thread
from experiments.analysis.warnings.result_checks import check_results, group_by_rule
from experiments.errors import InputError
from experiments.reproduction import of_real_hosts
from experiments.reproduction.folder import Reproduction, lock_options, name_of, run_and_judge
from experiments.reproduction.real_hosts import suites
from experiments.reproduction.real_hosts.hardware import (
    HOST_COUNTS,
    TEST_BED_MBIT_S,
    Hardware,
    Setup,
)
from experiments.reproduction.real_hosts.stored import HARDWARE_KEY, hardware_of, runs_by_suite
from experiments.reproduction.real_hosts.survey import find_hardware
from experiments.reproduction.selection import wanted_figures
from experiments.runner.progress.time_estimate import expected_s
from experiments.runner.sweep import missing_runs
from experiments.schema.validity import is_valid
from experiments.storage.reproduction_files import known_options
from experiments.suite import RunSpec, Suite, evaluations
from experiments.terminal import Terminal
from experiments.testbed import testbed
from experiments.testbed.awake import cores_kept_awake
from experiments.testbed.network import UNLIMITED, Limits
from experiments.testbed.testbed import OWN_TEST_BED_VARIABLE, is_on_own_test_bed

_ACTORS_START_S = 5.0
"""How long each repeat of a suite waits for new actors, on hosts with a whole core."""


_RULE = "busy-machine"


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
    def needs_test_bed(self) -> bool:
        """Whether a test bed must be built for the missing runs."""
        is_for_test_bed = self.hardware.setup is Setup.TEST_BED and bool(self.missing)
        return is_for_test_bed and not is_on_own_test_bed()

    @property
    def test_bed_hosts(self) -> int:
        """The number of hosts that the missing runs need. A duet has two runs."""
        configs = (run.config for runs in self.missing.values() for run in runs)
        return max(config.replicas * (2 if config.pairing == "duet" else 1) for config in configs)

    @property
    def total_s(self) -> float:
        """How long all missing runs take."""
        return sum(map(self.expected_s, self.missing))

    def expected_s(self, suite: str) -> float:
        """Return how long the missing runs of a suite take, with new actors for each repeat."""
        runs = self.missing[suite]
        has_quota = suite in suites.WITH_QUOTA or self.hardware.setup is not Setup.TEST_BED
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
) -> MeasurementPlan:
    """Find the hardware, and reserve a folder for it. Raise InputError."""
    wanted_ids = wanted_figures(evaluations.ON_REAL_HOSTS, figure_ids, claim_ids, quick=quick)
    wanted = evaluations.suites_of(wanted_ids)
    name = name_of(evaluations.ON_REAL_HOSTS, quick=quick)
    folder = out or Path("results") / name
    earlier = hardware_of(folder)
    hosts = earlier.hosts_max if earlier else max(HOST_COUNTS)
    hardware = earlier if earlier and is_on_own_test_bed() else find_hardware(address, hosts)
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
    return MeasurementPlan(name, folder, hardware, possible, wanted, missing)


def run_on_test_bed(plan: MeasurementPlan, arguments: Sequence[str]) -> int:
    """Build a test bed, run `paxoscope` with `arguments` on its head, and return the exit code."""
    pin_thread(set().union(*equal_cores()))  # All processes of the test bed inherit these.
    with cores_kept_awake() if plan.hardware.keeps_cores_awake else nullcontext():
        bed = testbed.create(plan.test_bed_hosts, UNLIMITED)
        try:
            variable = f"{OWN_TEST_BED_VARIABLE}={bed.number}"
            return bed.run(["env", variable, sys.executable, "-P", "-m", "paxoscope", *arguments])
        finally:
            bed.remove()


def measure(plan: MeasurementPlan, address: str | None, console: Terminal) -> Reproduction:
    """Execute the missing runs of a plan that needs no new test bed, and judge the claims."""
    all_missing = [run for runs in plan.missing.values() for run in runs]
    return run_and_judge(
        plan.name,
        plan.folder,
        console,
        address=address,
        suites=plan.suites,
        wanted=plan.wanted,
        judge=partial(of_real_hosts.scorecard, plan.hardware),
        prepare=partial(_set_limits, plan),
        time_factor=plan.total_s / expected_s(all_missing) if all_missing else 1.0,
    )


def _set_limits(plan: MeasurementPlan, suite: Suite) -> None:
    """Give our own test bed the limits of a suite."""
    if is_on_own_test_bed():
        limits = Limits(
            rate_mbit_s=TEST_BED_MBIT_S if suite.name in suites.WITH_SLOW_LINKS else 0,
            cores=plan.hardware.host_cores if suite.name in suites.WITH_QUOTA else 0,
        )
        testbed.find(int(os.environ[OWN_TEST_BED_VARIABLE])).set_limits(limits)


def disturbance_of(folder: Path) -> str:
    """Return the warning about other programs in the runs of a measurement; "" if there is none."""
    tables = runs_by_suite(folder).values()
    if not tables:
        return ""
    runs = pd.concat(tables, ignore_index=True)
    summaries = group_by_rule(check_results(runs[is_valid(runs)]))
    return next((summary.text for summary in summaries if summary.name == _RULE), "")
