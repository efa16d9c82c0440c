"""`paxoscope testbed`: start, use, list and remove test beds."""
# ruff: noqa: PLC0415 # Slow modules are imported late, so that the help appears quickly.

import os
import shutil
import time
from typing import Annotated

import typer

from experiments.cli.options import argument, option, quantity, refuse, typed
from experiments.errors import SUDO_PAXOSCOPE, InputError
from experiments.testbed import cgroups
from experiments.testbed.network import RATE_MBIT_S_MAX, Limits

app = typer.Typer(help="Emulate a Ray cluster of several hosts on this machine.")

_Hosts = Annotated[int, option("N", "Number of hosts, excluding the head.", min=1, max=100)]
_Rate = Annotated[
    float,
    quantity(
        "MBIT",
        "Bandwidth per host in each direction. 0 means no limit.",
        "--rate-mbit-s",
        unit="mbit",
        min=0,
        max=RATE_MBIT_S_MAX,
    ),
]
_Cores = Annotated[
    float,
    quantity(
        "N",
        "CPU quota per host, if this machine has cgroups. 0 means no limit.",
        unit="cores",
        min=0,
        max=cgroups.CORES_MAX,
    ),
]


@app.command()
def up(hosts: _Hosts = 3, rate: _Rate = 100.0, cores: _Cores = 1.0) -> None:
    """Start a test bed with a Ray cluster. This needs root."""
    from experiments.testbed import testbed

    began_s = time.monotonic()
    bed = testbed.create(hosts, Limits(rate, cores))
    took_s = time.monotonic() - began_s
    print(f"{_describe_testbed(bed.number, hosts, rate, cores)}; up in {took_s:.0f} s")
    program = SUDO_PAXOSCOPE if "SUDO_UID" in os.environ else "paxoscope"
    run_prefix = f"{program} testbed run --on {bed.number} --"
    print(f"  run a suite:  {run_prefix} paxoscope run demo")
    print(f"  submit a job: {run_prefix} paxoscope submit demo --follow")
    print(f"  take it down: {program} testbed down {bed.number}")


@app.command(context_settings={"allow_interspersed_args": False})
def run(  # noqa: PLR0917 # Each option is a parameter.
    context: typer.Context,
    command: Annotated[list[str], argument("COMMAND", "Command to run.")],
    on: Annotated[int | None, option("N", "Test bed number. Default: a temporary one.")] = None,
    hosts: _Hosts = 3,
    rate: _Rate = 100.0,
    cores: _Cores = 1.0,
) -> int:
    """Run a command on a test bed. Paxoscope uses its Ray without an address."""
    from experiments.testbed import testbed

    # A test bed has the files of the machine.
    if shutil.which(command[0], path=testbed.command_path()) is None:
        raise InputError(f"{command[0]}: there is no such command")
    if on is not None:
        reason = "cannot be combined with --on, which uses an existing test bed as it is"
        refuse(typed(context) & {"hosts", "rate-mbit-s", "cores"}, reason)
        return testbed.find(on).run(command)
    bed = testbed.create(hosts, Limits(rate, cores))
    try:
        print(_describe_testbed(bed.number, hosts, rate, cores), flush=True)
        return bed.run(command)
    finally:
        bed.remove()


@app.command("list")
def show() -> None:
    """List the test beds, including incomplete ones."""
    from experiments.testbed import testbed

    for bed in testbed.list_testbeds():
        print(f"test bed {bed.number}: hosts = {len(bed.hosts)}")


@app.command()
def down(
    numbers: Annotated[
        list[int] | None, argument("N", "Test bed numbers. Default: the only one.")
    ] = None,
    everything: Annotated[bool, typer.Option("--all", help="Remove all test beds.")] = False,
) -> None:
    """Remove test beds, including incomplete ones."""
    from experiments.testbed import testbed

    if numbers and everything:
        raise InputError("--all cannot be combined with test bed numbers; give one of the two")
    chosen = [testbed.find(number) for number in numbers] if numbers else testbed.list_testbeds()
    if len(chosen) > 1 and not (numbers or everything):
        names = ", ".join(str(bed.number) for bed in chosen)
        raise InputError(f"test beds {names} are up; name one, or use --all")
    for bed in chosen:
        bed.remove()
        print(f"test bed {bed.number} is gone")
    if not chosen:
        print("no test bed is up")


def _describe_testbed(number: int, hosts: int, rate: float, cores: float) -> str:
    rate_text = f"{rate:g} Mbit/s" if rate else "unlimited"
    cores_text = f"{cores:g}" if cores else "unlimited"
    if cores and cgroups.cgroup_root() is None:
        cores_text = "unlimited, because this machine or container has no cgroups for CPU quotas"
    return f"test bed {number}: hosts = {hosts}, rate = {rate_text}, cores = {cores_text}"
