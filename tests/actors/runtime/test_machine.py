"""The machine of a process: clock, memory, other work."""

import ast
import subprocess
import sys

import psutil
import pytest

from actors.operating_system import ResidentMemory, clock_id
from actors.runtime.machine import (
    CpuInterval,
    CpuUsed,
    background_cpu_share,
    cpu_used,
    machine_id,
)


@pytest.mark.skipif(sys.platform != "linux", reason="Only Linux counts soft interrupts.")
def test_the_kernels_work_on_packets_is_no_other_program(monkeypatch) -> None:
    before = psutil.cpu_times()
    after = before._replace(
        user=before.user + 5, softirq=before.softirq + 15, idle=before.idle + 80
    )
    monkeypatch.setattr(psutil, "cpu_times", iter([before, after]).__next__)
    interval = cpu_used(), cpu_used()
    assert background_cpu_share([interval], interval) == pytest.approx(0.05, abs=0.01)


def test_the_resident_memory_is_measured_for_this_process() -> None:
    assert ResidentMemory().size_bytes() > 1 << 20


def interval(
    machine: str, process_s: float, busy_s: tuple[float, float], idle_s: tuple[float, float]
) -> CpuInterval:
    """Return readings before and after a process used `process_s` of CPU on this machine."""
    before = CpuUsed(machine, 5.0, busy_s[0], idle_s[0])
    return before, CpuUsed(machine, 5.0 + process_s, busy_s[1], idle_s[1])


DRIVER = interval("elsewhere", 0.0, (0.0, 9.0), (0.0, 0.0))


def test_background_cpu_excludes_the_processes_of_a_run() -> None:
    """With several machines, the highest share is returned."""
    one = interval("a", 10.0, (100.0, 130.0), (5.0, 15.0))
    other = interval("a", 5.0, (100.0, 130.0), (5.0, 15.0))
    elsewhere = interval("b", 10.0, (0.0, 12.0), (0.0, 8.0))
    assert background_cpu_share([one, other, elsewhere], DRIVER) == pytest.approx(15 / 40)
    assert background_cpu_share([one, elsewhere], other) == pytest.approx(15 / 40)
    assert background_cpu_share([elsewhere], DRIVER) == pytest.approx(2 / 20)


def test_background_cpu_excludes_processes_that_were_killed_or_restarted() -> None:
    killed = interval("a", 3.0, (10.0, 14.0), (0.0, 4.0))
    restarted = interval("a", 1.0, (16.0, 22.0), (5.0, 8.0))
    assert background_cpu_share([killed, restarted], DRIVER) == pytest.approx((12 - 4) / 20)


def test_a_machine_is_at_least_as_busy_as_a_process_on_it() -> None:
    before = cpu_used()
    while (after := cpu_used()).process_s < before.process_s + 0.1:
        pass
    resolution_s = 0.02
    assert after.machine == before.machine
    assert after.machine_s - before.machine_s >= 0.1 - resolution_s


@pytest.mark.system
def test_hosts_of_one_machine_may_have_clocks_of_their_own() -> None:
    program = "from actors.operating_system import *; print([machine_id(), clock_id()])"
    command = [sys.executable, "-c", program]
    ahead = ["unshare", "--time", "--monotonic=100000", "--fork"]
    shown = subprocess.run([*ahead, *command], capture_output=True, text=True, check=False)
    if shown.returncode:
        pytest.skip(f"no time namespace: {shown.stderr}")
    machine, clock = ast.literal_eval(shown.stdout)
    assert machine == machine_id()
    assert clock != clock_id()
    same = subprocess.run(command, capture_output=True, text=True, check=True).stdout
    assert ast.literal_eval(same) == [machine_id(), clock_id()]
