"""The CPU time of Ray's services and of this job's workers on this machine.

They do not count as background load, and so neither do idle actors or a duet's actors. The workers
of other jobs do.
"""

import re
from collections.abc import Collection
from contextlib import suppress
from pathlib import Path

import psutil
import ray

from actors.cluster import ray_client
from actors.operating_system import skipping_unreadable_process

_LOG_FOLDER_OPTION = "--log_dir="

_WORKER_LOG = re.compile(r"worker-\w+-\w+-(?P<process>\d+)\.out")

_JOB_LINE = re.compile(rb"^:job_id:(\w+)\n", re.MULTILINE)

_LOG_START_BYTES = 4096


def cpu_by_process_s() -> dict[int, float]:
    """Return the CPU time so far of each such process, by its id."""
    if not ray.is_initialized() or ray_client.is_connected():  # Then no cluster is here.
        return {}
    # Each service has the folder of the session among its arguments. Workers are their children.
    context = ray.get_runtime_context()
    session = context.get_session_name()
    parents = {}
    services = {}
    for process in psutil.process_iter():
        with skipping_unreadable_process():
            parents[process] = process.ppid()
            if session in " ".join(arguments := process.cmdline()):
                services[process.pid] = arguments
    used_s = {}
    for process, parent in parents.items():
        if process.pid in services or parent in services:
            with skipping_unreadable_process():
                used_s[process.pid] = sum(process.cpu_times()[:2])
    log_folders = {
        Path(argument.removeprefix(_LOG_FOLDER_OPTION))
        for arguments in services.values()
        for argument in arguments
        if argument.startswith(_LOG_FOLDER_OPTION)
    }
    jobs, own = _jobs_of_workers(used_s, log_folders), context.get_job_id()
    return {process: each for process, each in used_s.items() if jobs.get(process, own) == own}


def _jobs_of_workers(processes: Collection[int], log_folders: Collection[Path]) -> dict[int, str]:
    """Return the id of the job of each process that is a worker and has begun to work for one.

    A worker serves one job for life. If it started before the job, only its log names that job:
    Ray's tables know the job of an actor, but not of a worker that runs tasks.
    """
    logs = []
    for folder in log_folders:
        for path in folder.glob("worker-*.out"):
            if (name := _WORKER_LOG.fullmatch(path.name)) and int(name["process"]) in processes:
                with suppress(OSError), path.open("rb") as log:
                    line = _JOB_LINE.search(log.read(_LOG_START_BYTES))
                    job = line[1].decode() if line else ""
                    logs.append((path.stat().st_mtime, int(name["process"]), job))
    jobs = {process: job for _, process, job in sorted(logs)}  # A dead worker may have had the id.
    return {process: job for process, job in jobs.items() if job}
