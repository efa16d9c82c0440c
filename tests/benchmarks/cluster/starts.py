"""Measures the start and stop of runs on Ray, and finds leaked resources. Run it by hand.

    python -m tests.benchmarks.cluster.starts [--count 200] [--protocol spaxos] [--replicas 3]
                                      [--crash-model epoch]

Executes `--count` short runs of different points on a local Ray, so that all use the same
processes. Prints the time that each takes without its load.

Also prints the memory of the actors, and the number of processes, listening ports, actors and other
resources, after the first runs and at the end. Ray's logs are not counted. The exit code is 1 if
any number has grown, or the memory by more than `MEMORY_GROWTH_MAX`.
"""

import argparse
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
import ray
import ray.util
from msgspec.structs import replace
from ray._private.state import actors  # The public list needs Ray's dashboard.

from experiments.runner.on_ray.ray_backend import RayBackend
from experiments.suite import Suite, expand
from experiments.suite.run_config import RunConfig

SETTLED_AFTER = 10
"""Repetitions after which Ray has created everything that it keeps, such as idle workers."""

MEMORY_GROWTH_MAX = 1.05
"""Ray and Python fill some bounded buffers."""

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


def overhead_s(backend: RayBackend, config: RunConfig) -> float:
    """Run a configuration and return the time that it took without its load."""
    began_s = time.perf_counter()
    safety = backend.run(config).safety
    assert safety == "ok", safety
    return time.perf_counter() - began_s - config.load_s


def actor_memory_mb() -> float:
    """Return the resident memory of all actors together."""
    alive = [actor["Pid"] for actor in actors().values() if actor["State"] == "ALIVE"]
    return float(sum(psutil.Process(each).memory_info().rss for each in alive) / 1e6)


def main() -> int:
    """Start and stop clusters. Return 1 if they leak resources."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--count", type=int, default=200)
    parser.add_argument("--protocol", default="spaxos")
    parser.add_argument("--replicas", type=int, default=3)
    parser.add_argument("--crash-model", default="epoch")
    options = parser.parse_args()
    base = {
        "protocol": options.protocol,
        "replicas": options.replicas,
        "crash_model": options.crash_model,
        "warmup_s": 0.0,
        "duration_s": 0.1,
        "cooldown_s": 0.0,
    }
    (run,) = expand(Suite(name="starts", base=base))
    points = [replace(run.config, clients=100 + number) for number in range(options.count)]
    with _own_temporary_folder(), RayBackend() as backend:
        overheads_s = [overhead_s(backend, each) for each in points[:SETTLED_AFTER]]
        # The first use of the object store opens two sockets between the driver and its raylet.
        # They would count as a leak if they opened later, for the large result of many clients.
        ray.put(None)
        before, before_mb = settled_resources(), actor_memory_mb()
        overheads_s += [overhead_s(backend, each) for each in points[SETTLED_AFTER:]]
        after, after_mb = settled_resources(), actor_memory_mb()
    first_s, *later_s = overheads_s
    print(
        f"{options.count} runs, beside the load: the first {first_s:.2f} s, then a median of "
        f"{statistics.median(later_s):.2f} s, the longest {max(later_s):.2f} s"
    )
    print(f"{'':28}{'after ' + str(SETTLED_AFTER):>10}{'after ' + str(options.count):>10}")
    for kind, count in after.items():
        print(f"{kind:28}{before[kind]:10}{count:10}")
    print(f"{'memory of all actors, MB':28}{before_mb:10.0f}{after_mb:10.0f}")
    return int(bool(after - before) or after_mb > MEMORY_GROWTH_MAX * before_mb)


if __name__ == "__main__":
    sys.exit(main())
