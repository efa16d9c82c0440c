"""The CPU time of the processes that make up the Ray cluster on this machine.

Ray's services, idle actors and a duet's actors do not count as background load.
"""

import psutil
import ray

from actors.cluster import ray_client
from actors.operating_system import skipping_unreadable_process


def cpu_by_process_s() -> dict[int, float]:
    """Return the CPU time so far of each process of the cluster on this machine, by its id."""
    if not ray.is_initialized() or ray_client.is_connected():  # Then no cluster is here.
        return {}
    # Each service has the folder of the session among its arguments. Workers are their children.
    session = ray.get_runtime_context().get_session_name()
    parents = {}
    services = set()
    for process in psutil.process_iter():
        with skipping_unreadable_process():
            parents[process] = process.ppid()
            if session in " ".join(process.cmdline()):
                services.add(process.pid)
    used_s = {}
    for process, parent in parents.items():
        if process.pid in services or parent in services:
            with skipping_unreadable_process():
                used_s[process.pid] = sum(process.cpu_times()[:2])
    return used_s
