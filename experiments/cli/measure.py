"""`paxoscope reproduce measured`: print the plan, execute it, and print the results."""

from collections.abc import Sequence
from pathlib import Path

from rich.text import Text

from actors.notation.formatting import counted, format_duration, listed
from experiments.cli.verdicts import print_remark, show_reproduction
from experiments.errors import EXIT_FAILED
from experiments.reproduction import measure as measuring
from experiments.reproduction.folder import Reproduction, asked_claim_ids
from experiments.reproduction.measure import MeasurementPlan
from experiments.reproduction.of_real_hosts import PREFIX, why_not_testable
from experiments.reproduction.real_hosts.descriptions import describe_hosts
from experiments.reproduction.real_hosts.hardware import HOST_COUNTS, Setup
from experiments.runner.progress.machine_pace import least_slowness
from experiments.runner.progress.time_estimate import expected_s
from experiments.runner.survey.cpu_quota import are_too_small
from experiments.suite.measured_suites import LINKS
from experiments.terminal import Terminal, numbers, titled_table
from experiments.testbed.testbed import is_on_own_test_bed


def measure(
    figure_ids: Sequence[str],
    claim_ids: Sequence[str],
    *,
    out: Path | None,
    quick: bool,
    address: str | None,
    pin_cores: bool = False,
) -> int:
    """Measure the paper's results on real hosts, and return the exit code."""
    console = Terminal()
    if stored := measuring.stored_measurement(
        figure_ids, claim_ids, out=out, quick=quick, console=console, pin_cores=pin_cores
    ):
        return _show(stored, console)
    plan = measuring.plan_measurement(
        figure_ids, claim_ids, out=out, quick=quick, address=address, pin_cores=pin_cores
    )
    if plan.missing and not is_on_own_test_bed():
        _print_plan(plan, console)
    if plan.needs_test_bed:
        has_failed = (
            plan.missing_here and not measuring.measure(plan, address, console).has_succeeded
        )
        arguments = ["reproduce", "measured", f"--out={plan.folder}"]
        arguments += [f"--figure={figure_id}" for figure_id in figure_ids]
        arguments += [f"--claim={claim_id}" for claim_id in claim_ids]
        if quick:
            arguments.append("--quick")
        console.print_progress("Building the test bed.")
        return measuring.run_on_test_bed(plan, arguments) or (EXIT_FAILED if has_failed else 0)
    return _show(measuring.measure(plan, address, console), console)


def _show(ended: Reproduction, console: Terminal) -> int:
    """Print the results of a measurement, and return the exit code."""
    show_reproduction(ended, console)
    return 0 if ended.has_succeeded else EXIT_FAILED


def _print_plan(plan: MeasurementPlan, console: Terminal) -> None:
    all_runs = [run for missing in plan.missing.values() for run in missing]
    runs, duration = counted(len(all_runs), "run"), format_duration(expected_s(all_runs))
    hosts_run = max(run.config.replicas for run in all_runs)
    hosts = describe_hosts(plan.hardware, hosts_run)
    console.print(Text(f"This measures {hosts}: {runs}, about {duration}.", "bold"), soft_wrap=True)
    table = titled_table("", "what", "hosts", *numbers("runs", "time"))
    for name, missing in plan.missing.items():
        table.add_row(
            plan.suites[name].description,
            ", ".join(map(str, sorted({run.config.replicas for run in missing}))),
            str(len(missing)),
            format_duration(expected_s(missing)),
        )
    console.print(table)
    if plan.hardware.setup is Setup.SOFT_QUOTA and plan.hardware.hosts_max < max(HOST_COUNTS):
        console.print(
            f"This machine is too slow for the paper's {max(HOST_COUNTS)} hosts, so it gets "
            f"{plan.hardware.hosts_max}, each with a larger quota.\n",
            style="yellow",
        )
    if plan.hardware.has_quota and are_too_small(plan.hardware.host_cores, least_slowness()):
        console.print(
            f"Hosts with {plan.hardware.host_cores:g} cores are too small on this machine. Idle "
            "overhead takes much of that quota, so the CPU-bound speedup will be "
            "underestimated.\n",
            style="yellow",
        )
    if plan.hardware.has_test_bed and LINKS not in plan.wanted:
        console.print(f"To test the link-bound claim, add --claim {PREFIX}leader-network.\n")
    asked_ids = asked_claim_ids(plan.wanted)
    reasons = {
        PREFIX + name: reason
        for name, reason in why_not_testable(plan.hardware).items()
        if PREFIX + name in asked_ids
    }
    if reasons:
        console.print(f"These hosts cannot test {listed(reasons)}.")
        for reason in dict.fromkeys(reasons.values()):
            print_remark(reason, console)
        console.print()
