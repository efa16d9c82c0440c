"""A head without CPUs, with Ray's real autoscaler, in a network namespace of its own.

Ray's fake node provider starts each worker as a real raylet beside the head, as it does for
`ray.cluster_utils.AutoscalingCluster`. That class is not used, because its `ray stop --force` would
end every Ray on the machine.
"""

import json
import os
import signal
import subprocess
import sys
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

import psutil
from ray.autoscaler._private.fake_multi_node.node_provider import (
    FAKE_HEAD_NODE_ID,
    FAKE_HEAD_NODE_TYPE,
)

from experiments.testbed import network, ray_start, testbed
from experiments.testbed.testbed import HEAD, Testbed
from tests.support.command import Command
from tests.support.guardian import if_abandoned
from tests.support.stuck_provider import StuckProvider

IDLE_TIMEOUT_S = 3
TIMEOUT_S = 120.0
WORKERS_MAX = 4
"""Three hosts and their clients, so a node must be gone before its replacement starts."""

GCS = "127.0.0.1:6379"
CLIENT = "ray://127.0.0.1:10001"

_ENVIRONMENT = {
    "RAY_ADDRESS": GCS,
    "RAY_API_SERVER_ADDRESS": "http://127.0.0.1:8265",
    "RAY_ENABLE_WINDOWS_OR_OSX_CLUSTER": "0",  # All nodes use the namespace's loopback interface.
    "PYTHONUNBUFFERED": "1",
}

_HEAD_ENVIRONMENT = {
    "PYTHONPATH": str(Path(__file__).parents[2]),  # The autoscaler imports its provider.
    "RAY_FAKE_CLUSTER": "1",
    "RAY_enable_autoscaler_v2": "1",
    "RAY_CLOUD_INSTANCE_ID": FAKE_HEAD_NODE_ID,
    "RAY_OVERRIDE_NODE_ID_FOR_TESTING": FAKE_HEAD_NODE_ID,
    "RAY_NODE_TYPE_NAME": FAKE_HEAD_NODE_TYPE,  # As KubeRay and `ray up` set it.
    "AUTOSCALER_UPDATE_INTERVAL_S": "1",
    "RAY_health_check_period_ms": "500",
    "RAY_enable_metrics_collection": "0",
}


class Autoscaled:
    """A running cluster."""

    def __init__(self, bed: Testbed) -> None:
        self.bed = bed
        self.environment = {**bed.environment(), **_ENVIRONMENT}

    def python(self, *arguments: str, folder: Path | None = None) -> Command:
        """Start Python on the head."""
        program = self.bed.command([sys.executable])
        return Command(*arguments, program=program, folder=folder, environment=self.environment)

    def workers(self) -> dict[str, psutil.Process]:
        """Return the raylet of each worker, by node id."""
        raylets = {}
        for process_id in self.bed.network.processes(HEAD):
            with suppress(psutil.NoSuchProcess, KeyError):
                process = psutil.Process(process_id)
                if process.name() == "raylet" and process.parent().name() != "raylet":
                    raylets[process.environ()["RAY_CLOUD_INSTANCE_ID"]] = process
        return {node: raylet for node, raylet in raylets.items() if node != FAKE_HEAD_NODE_ID}

    def drain(self, node: str) -> None:
        """Announce the preemption of a worker, as for a spot instance."""
        options = (
            f"--node-id={node}",
            "--reason=DRAIN_NODE_REASON_PREEMPTION",
            "--reason-message=spot",
        )
        ended = self.python("-m", "ray.scripts.scripts", "drain-node", *options).ended()
        assert ended.code == 0, ended

    def kill(self, node: str) -> None:
        """Kill all processes of a worker without warning."""
        raylet = self.workers()[node]
        for process in [raylet, *raylet.children(recursive=True)]:
            with suppress(psutil.NoSuchProcess):
                process.kill()

    def kill_all_but(self, command: Command) -> None:
        """Kill the head and all workers, as if the command were on another machine."""
        doomed = self.bed.network.processes(HEAD) - {process.pid for process in command.family()}
        for number in (signal.SIGSTOP, signal.SIGKILL):  # None may report the end of another.
            for process_id in doomed:
                with suppress(ProcessLookupError):
                    os.kill(process_id, number)

    def wait_for_workers(self, count: int) -> None:
        deadline_s = time.monotonic() + TIMEOUT_S
        while len(workers := self.workers()) != count:
            assert time.monotonic() < deadline_s, workers
            time.sleep(0.5)


@contextmanager
def autoscaled(*roles: str, has_jobs: bool = False) -> Iterator[Autoscaled]:
    """Start a cluster with a group of 1-CPU workers for each value of the label `paxoscope`.

    A further group has a GPU and no CPUs. Its nodes never join.
    """
    bed = testbed.allocate()
    with if_abandoned(sys.executable, "-m", "experiments", "testbed", "down", str(bed.number)):
        try:
            bed.network.add_switch()
            bed.network.add_host(HEAD, f"{bed.ip(HEAD)}/24", network.UNLIMITED)
            cluster = Autoscaled(bed)
            (bed.folder / "cluster.yaml").write_text(json.dumps(_config(roles)))
            options = (
                *("--head", "--num-cpus=0", "--node-ip-address=127.0.0.1"),
                f"--autoscaling-config={bed.folder}/cluster.yaml",
                f"--object-store-memory={testbed.OBJECT_STORE_BYTES}",
                f"--temp-dir={bed.folder}/ray",
                f"--include-dashboard={has_jobs}",
            )
            subprocess.run(
                bed.command([*ray_start.COMMAND, *options]),
                env=cluster.environment | _HEAD_ENVIRONMENT | {"TMPDIR": str(bed.folder)},
                stdout=subprocess.DEVNULL,
                timeout=TIMEOUT_S,
                check=True,
            )
            yield cluster
        finally:
            bed.remove()


def _config(roles: tuple[str, ...]) -> dict[str, object]:
    resources = {"CPU": 1, "object_store_memory": testbed.OBJECT_STORE_BYTES}
    worker = {
        "resources": resources,
        "node_config": {},
        "min_workers": 0,
        "max_workers": WORKERS_MAX,
    }
    return {
        "cluster_name": "autoscaled",
        "max_workers": WORKERS_MAX,
        **{f"{nodes}setup_commands": [] for nodes in ("", "head_", "worker_")},
        "cluster_synced_files": [],
        "file_mounts": {},
        "upscaling_speed": 100,
        "idle_timeout_minutes": IDLE_TIMEOUT_S / 60,
        "provider": {
            "type": "external",  # Ray's wheel lacks the defaults of the type `fake_multinode`.
            "module": f"{StuckProvider.__module__}.{StuckProvider.__name__}",
            "gcs_address": GCS,
            "use_node_id_as_ip": True,
            "disable_node_updaters": True,
            "disable_launch_config_check": True,
            "launch_multiple": True,
        },
        "head_node_type": FAKE_HEAD_NODE_TYPE,
        "available_node_types": {
            FAKE_HEAD_NODE_TYPE: {"resources": {"CPU": 0}, "node_config": {}, "max_workers": 0},
            "gpu": worker | {"resources": {"GPU": 1}},
            **{role: worker | {"labels": {"paxoscope": role}} for role in roles},
        },
    }
