"""Starts a real `reproduce measured --quick` with three hosts, two loads and no repeats."""

import sys
from pathlib import Path

from tests.support.command import Command

_PROGRAM = """
import runpy
from msgspec.structs import replace
from experiments.reproduction import measure
from experiments.reproduction.real_hosts import suites

def shrunk(suite):
    loads = {"clients": [300, 3000]} if "clients" in suite.axes else {}
    return replace(suite, repeats=1, axes=suite.axes | loads)

found, planned = measure.find_hardware, suites.suites_for
measure.find_hardware = lambda *given, **named: replace(found(*given, **named), hosts_max=3)
suites.suites_for = lambda *given, **named: {
    name: shrunk(suite) for name, suite in planned(*given, **named).items()
}
runpy.run_module("experiments", run_name="__main__")
"""


def start_small_measurement(folder: Path) -> Command:
    return Command(
        *("reproduce", "measured", "--quick", "--address=local", f"--out={folder}"),
        program=[sys.executable, "-u", "-c", _PROGRAM],
    )
