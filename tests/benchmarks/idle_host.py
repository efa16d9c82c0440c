"""Measures what an idle host takes of its CPU quota, and which threads take it. It needs root.

    python -m tests.benchmarks.idle_host [--seconds 5] [--threads]

It prints the cores that the processes of one host of a test bed use: with only Ray, during a run of
S-Paxos with one request and one heartbeat a second, and while its two actors wait for the next run.
The driver polls the live metrics, as in any sweep. `--threads` also lists the threads.
"""

import argparse
import sys
import threading
import time
from collections import Counter
from contextlib import suppress
from pathlib import Path

import psutil

from actors.cluster.telemetry import LiveMetrics
from experiments.runner.on_ray.ray_backend import RayBackend
from experiments.suite.run_config import RunConfig
from experiments.testbed import testbed
from experiments.testbed.testbed import Testbed
from tests.support.on_testbed import run_on_new_bed

HOSTS = 3
SHOWN_CORES_MIN = 0.00005

Thread = tuple[str, str]
"""A process name and a thread name."""


def cpu_ns_by_thread(bed: Testbed) -> Counter[Thread]:
    """Return the CPU time so far of the threads of the last host, in nanoseconds."""
    used_ns: Counter[Thread] = Counter()
    for process_id in bed.network.processes(bed.hosts[-1]):
        with suppress(OSError, psutil.Error):
            process = _name_of(psutil.Process(process_id))
            for task in Path(f"/proc/{process_id}/task").iterdir():
                thread = "main" if task.name == str(process_id) else (task / "comm").read_text()
                used_ns[process, thread.strip()] += int((task / "schedstat").read_text().split()[0])
    return used_ns


def _name_of(process: psutil.Process) -> str:
    """Return the class of an actor, or else the program or the script of a process."""
    program, *words = process.cmdline() or [process.name()]
    script = next((word for word in words if word.endswith(".py")), "")
    is_python = Path(program).name.startswith("python")
    return "/".join(Path(script).parts[-2:]) if is_python else Path(program).name.partition(".")[0]


def print_usage(title: str, bed: Testbed, seconds: float, *, shows_threads: bool) -> None:
    """Print the cores that each process of a host uses in the next seconds."""
    before_ns, began_s = cpu_ns_by_thread(bed), time.monotonic()
    time.sleep(seconds)
    used_ns = cpu_ns_by_thread(bed) - before_ns
    elapsed_ns = 1e9 * (time.monotonic() - began_s)
    by_process: Counter[str] = Counter()
    for (process, _), thread_ns in used_ns.items():
        by_process[process] += thread_ns
    print(f"{title:44} {used_ns.total() / elapsed_ns:.4f} cores")
    for process, process_ns in by_process.most_common():
        print(f"  {process:42} {process_ns / elapsed_ns:.4f}", flush=True)
        for (owner, thread), thread_ns in used_ns.most_common() if shows_threads else ():
            if owner == process and thread_ns / elapsed_ns >= SHOWN_CORES_MIN:
                print(f"    {thread:40} {thread_ns / elapsed_ns:.4f}")


def measure(bed: Testbed, seconds: float, *, shows_threads: bool) -> None:
    """Print the usage of a host before, during and after a run."""
    config = RunConfig(
        protocol="spaxos",
        replicas=HOSTS,
        clients=HOSTS,
        arrival_rate_rps=1,
        heartbeat_interval_ms=1000,
        suspect_timeout_ms=10_000,
        warmup_s=1.0,
        duration_s=seconds + 1,
    )
    live = LiveMetrics()

    def during_the_run() -> None:
        while live.latest(models_cpu=False) is None:
            time.sleep(0.1)
        print_usage("during an idle run", bed, seconds, shows_threads=shows_threads)

    with RayBackend("auto", live) as backend:
        print_usage("only Ray", bed, seconds, shows_threads=shows_threads)
        observer = threading.Thread(target=during_the_run, daemon=True)
        observer.start()
        backend.run(config)
        observer.join()
        print_usage("between runs", bed, seconds, shows_threads=shows_threads)


def main() -> None:
    """Measure on a new test bed."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seconds", type=float, default=5.0, help="of each measurement")
    parser.add_argument("--threads", action="store_true")
    parser.add_argument("--bed", type=int, help=argparse.SUPPRESS)
    arguments = parser.parse_args()
    if arguments.bed is None:
        sys.exit(run_on_new_bed("tests.benchmarks.idle_host", HOSTS, sys.argv[1:]))
    measure(testbed.find(arguments.bed), arguments.seconds, shows_threads=arguments.threads)


if __name__ == "__main__":
    main()
