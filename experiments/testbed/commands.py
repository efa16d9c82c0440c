"""Finds test beds by their numbers, and runs commands on them."""

import shutil
import subprocess
from collections.abc import Sequence

from experiments.errors import InputError, Terminated
from experiments.testbed import testbed
from experiments.testbed.testbed import Testbed


def check_exists(command: Sequence[str]) -> None:
    """Raise InputError if there is no such program. A test bed has the files of the machine."""
    if shutil.which(command[0]) is None:
        raise InputError(f"{command[0]}: there is no such command")


def choose(numbers: Sequence[int], *, everything: bool) -> list[Testbed]:
    """Return the test beds with these numbers, or all, or the only one. Raise InputError."""
    chosen = [find(number) for number in numbers] or testbed.list_testbeds()
    if len(chosen) > 1 and not (numbers or everything):
        raise InputError(f"test beds {_join(chosen)} are up; name one, or use --all")
    return chosen


def find(number: int) -> Testbed:
    """Return the test bed with this number. Raise InputError if there is none."""
    existing = testbed.list_testbeds()
    for bed in existing:
        if bed.number == number:
            return bed
    raise InputError(f"there is no test bed {number}; up: {_join(existing) or 'none'}")


def _join(existing: Sequence[Testbed]) -> str:
    return ", ".join(str(bed.number) for bed in existing)


def run(bed: Testbed, command: Sequence[str]) -> int:
    """Run a command on the head, and wait for its end even after Ctrl-C."""
    process = subprocess.Popen(  # noqa: S603 # The command of the user.
        bed.command(command), env=bed.environment()
    )
    while True:
        try:
            code = process.wait()
            return code if code >= 0 else 128 - code  # As a shell reports a signal.
        except Terminated:
            process.terminate()
        except KeyboardInterrupt:
            continue  # The terminal has sent it the same signal.
