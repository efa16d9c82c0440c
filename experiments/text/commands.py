"""Writes the command that repeats stored runs on the same hardware."""

import shlex
from collections.abc import Sequence

import pandas as pd

from experiments.analysis.real_hardware import RealHardware
from experiments.errors import SUDO_PAXOSCOPE


def rerun_command(runs: pd.DataFrame, arguments: Sequence[str]) -> str:
    """Return `paxoscope` with these arguments, on the test bed or cluster of some runs."""
    return command_on(RealHardware.of(runs), int(runs["replicas"].max()), arguments)


def command_on(hardware: RealHardware | None, hosts: int, arguments: Sequence[str]) -> str:
    """Return `paxoscope` with these arguments, on some hardware with this many hosts."""
    command = shlex.join(["paxoscope", *arguments])
    if hardware is None or hardware.kind == "machine":
        return command
    if hardware.kind == "cluster":
        return f"{command} --address auto"
    limits = f"--rate-mbit-s {hardware.link_mbit_s:g} --cores {hardware.quota_cores:g}"
    return f"{SUDO_PAXOSCOPE} testbed run --hosts {hosts} {limits} -- {command}"
