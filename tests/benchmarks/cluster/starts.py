"""Measures the start and stop of clusters, and finds leaked resources. Run it by hand.

    python -m tests.benchmarks.cluster.starts [--count 50] [--protocol spaxos] [--replicas 3]
                                      [--crash-model crash_stop]

Starts the actors of one configuration on a local Ray, runs a short load, collects the measurements
and stops the actors. Repeats this `--count` times. Prints the time that each repetition takes
without its load.

Also prints the number of processes, listening ports, actors and other resources, after the first
repetitions and at the end. Ray's logs are not counted. The exit code is 1 if any number has grown.
"""

import argparse
import asyncio
import statistics
import sys
import tempfile
import threading
import time
from collections import Counter
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

import psutil
import pytest
import ray.util
from ray._private.state import actors  # The public list needs Ray's dashboard.

from actors.cluster.cluster import Cluster
from experiments.runner.ray_backend import RayBackend
from experiments.suite import Suite, expand
from experiments.suite.run_config import RunConfig

SETTLED_AFTER = 3
"""Repetitions after which Ray has created everything that it keeps, such as idle workers."""

SETTLE_S = 1.0
COUNTS_MAX = 20

SHARED_MEMORY = Path("/dev/shm")  # noqa: S108 # Only read.


def count_resources() -> Counter[str]:
    """Return the number of resources that a cluster might leak, by kind."""
    driver = psutil.Process()
    family = [driver, *driver.children(recursive=True)]
    groups = ray.util.placement_group_table().values()
    return Counter(
        {
            "processes": len(family),
            "ports": len(set(_listening_ports(family))),
            "open files of the driver": driver.num_fds(),
            # Threads of Ray and gRPC are in pools, whose size depends on the load of the machine.
            "Python threads of the driver": threading.active_count(),
            "actors that are not dead": sum(
                actor["State"] != "DEAD" for actor in actors().values()
            ),
            "placement groups": sum(group["state"] != "REMOVED" for group in groups),
            "temporary files": sum(1 for _ in Path(tempfile.gettempdir()).iterdir()),
            "files in shared memory": sum(
                # Python's semaphores are not Ray's. Other programs on the machine have some, too.
                not path.name.startswith("sem.mp-")
                for path in SHARED_MEMORY.iterdir()
            ),
        }
    )


def _listening_ports(family: list[psutil.Process]) -> Iterator[int]:
    for process in family:
        with suppress(psutil.NoSuchProcess):
            for connection in process.net_connections("inet"):
                if connection.status == psutil.CONN_LISTEN:
                    yield connection.laddr.port


def settled_resources() -> Counter[str]:
    """Count resources until the numbers no longer change. Processes take a moment to end."""
    last = count_resources()
    for _ in range(COUNTS_MAX):
        time.sleep(SETTLE_S)
        if (now := count_resources()) == last:
            break
        last = now
    return last


@contextmanager
def _own_temporary_folder() -> Iterator[None]:
    """Use a new folder for the temporary files of this process and its children."""
    with tempfile.TemporaryDirectory() as folder, pytest.MonkeyPatch.context() as patch:
        patch.setenv("TMPDIR", folder)
        patch.setattr(tempfile, "tempdir", folder)
        yield


def overhead_s(config: RunConfig) -> float:
    """Run a configuration and return the time that it took without its load."""
    return asyncio.run(_overhead_s(config))


async def _overhead_s(config: RunConfig) -> float:
    began_s = time.perf_counter()
    async with Cluster(config.workload_config()) as cluster:
        await cluster.run(config.load_s)
        safety = (await cluster.measurements()).safety_violation
    assert safety == "ok", safety
    return time.perf_counter() - began_s - config.load_s


def main() -> int:
    """Start and stop clusters. Return 1 if they leak resources."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--count", type=int, default=50)
    parser.add_argument("--protocol", default="spaxos")
    parser.add_argument("--replicas", type=int, default=3)
    parser.add_argument("--crash-model", default="epoch")
    options = parser.parse_args()
    base = {
        "protocol": options.protocol,
        "replicas": options.replicas,
        "crash_model": options.crash_model,
        "clients": 100,
        "warmup_s": 0.0,
        "duration_s": 0.1,
        "cooldown_s": 0.0,
    }
    (run,) = expand(Suite(name="starts", base=base))
    with _own_temporary_folder(), RayBackend():
        overheads_s = [overhead_s(run.config) for _ in range(SETTLED_AFTER)]
        before = settled_resources()
        overheads_s += [overhead_s(run.config) for _ in range(options.count - SETTLED_AFTER)]
        after = settled_resources()
    print(
        f"{options.count} starts and stops, beside the load: median "
        f"{statistics.median(overheads_s):.2f} s, longest {max(overheads_s):.2f} s"
    )
    print(f"{'':28}{'after ' + str(SETTLED_AFTER):>10}{'after ' + str(options.count):>10}")
    for kind, count in after.items():
        print(f"{kind:28}{before[kind]:10}{count:10}")
    return int(bool(after - before))


if __name__ == "__main__":
    sys.exit(main())
