"""The CPU time of the processes that make up the Ray cluster on this machine.

They are no other programs that disturb a run: Ray's services, idle actors, and those of a duet.
"""

from contextlib import suppress

import psutil
import ray

from actors.cluster import ray_client


def cpu_by_process_s() -> dict[int, float]:
    """Return the CPU time so far of each process of the cluster on this machine, by its id."""
    if not ray.is_initialized() or ray_client.is_connected():  # Then no cluster is here.
        return {}
    # Each service has the folder of the session among its arguments. Workers are their children.
    session = ray.get_runtime_context().get_session_name()
    processes = {each.pid: each.info for each in psutil.process_iter(["ppid", "cmdline"])}
    services = {
        pid for pid, info in processes.items() if session in " ".join(info["cmdline"] or ())
    }
    used_s = {}
    for pid, info in processes.items():
        if pid in services or info["ppid"] in services:
            with suppress(psutil.Error):
                used_s[pid] = sum(psutil.Process(pid).cpu_times()[:2])
    return used_s
