"""Waits between two live runs until other programs leave this machine alone."""

import time

from actors.cluster import ray_processes
from actors.runtime.machine import background_cpu_share, cpu_used

SAMPLE_S = 0.5
"""The kernel counts CPU time in ticks of 10 ms, so this resolves 2% of a core."""


def wait_until_quiet(share_max: float, wait_s_max: float) -> None:
    """Return once other programs use at most `share_max` of the CPU, or within `wait_s_max`."""
    last_start_s = time.monotonic() + wait_s_max - SAMPLE_S
    while time.monotonic() <= last_start_s and _background_share() > share_max:
        pass


def _background_share() -> float:
    """Return the share of the CPU that neither this process nor its Ray uses in `SAMPLE_S`."""
    ray_before_s = ray_processes.cpu_by_process_s()
    before = cpu_used()
    time.sleep(SAMPLE_S)
    after = cpu_used()
    ray_s = sum(
        used_s - ray_before_s.get(process, 0.0)
        for process, used_s in ray_processes.cpu_by_process_s().items()
    )
    of_ray = before._replace(process_s=0.0), after._replace(process_s=ray_s)
    return background_cpu_share([of_ray], (before, after))
