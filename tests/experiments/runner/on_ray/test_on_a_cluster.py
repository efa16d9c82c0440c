"""Sweeps on a cluster of `ray start` with three nodes, of which one is draining."""

import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest

from experiments.storage import store
from tests.support import ray_head
from tests.support.command import Command
from tests.support.ray_head import Head

pytestmark = [pytest.mark.ray(own_cluster=True), pytest.mark.long]

SUITE = """
repeats = 1
[base]
soft_quota_cores = 0
requests_per_frame_max = 0
warmup_s = 0.1
duration_s = 0.3
cooldown_s = 0.0
clients = 8
client_actors = 1
replicas = 3
[axes]
protocol = ["jpaxos", "multipaxos"]
"""

DRAIN = """
import sys
import ray
from ray.core.generated.autoscaler_pb2 import DrainNodeReason
from ray.util.scheduling_strategies import NodeAffinitySchedulingStrategy

@ray.remote(num_cpus=1)
class Busy:
    def ping(self):
        pass

ray.init(sys.argv[1])
head = "node:__internal_head__"
nodes = [node["NodeID"] for node in ray.nodes() if head not in node["Resources"]]
# An idle node would end at once.
busy = Busy.options(scheduling_strategy=NodeAffinitySchedulingStrategy(nodes[0], False)).remote()
ray.get(busy.ping.remote())
reason = DrainNodeReason.DRAIN_NODE_REASON_PREEMPTION
accepted, _ = ray._private.worker.global_worker.gcs_client.drain_node(nodes[0], reason, "spot", 0)
print(accepted, flush=True)
sys.stdin.read()
"""

LOCK = """
import sys
import ray
from actors.cluster.node_locks import NAMESPACE, NodeLocks
from experiments.runner.on_ray.ray_connection import RayConnection

def this_node(_=None):
    return ray.get_runtime_context().get_node_id()

with RayConnection(sys.argv[1]):
    sweeps = {name: NodeLocks() for name in "abcd"}
    assert all(locks.try_take(name) for name, locks in sweeps.items())
    names = [actor["name"] for actor in ray.util.list_named_actors(all_namespaces=True)]
    actors = [ray.get_actor(name, NAMESPACE) for name in names if "lock-keeper" in name]
    nodes = ray.get([actor.__ray_call__.remote(this_node) for actor in actors])
    print(nodes.count(this_node()), "of", len(nodes))
    for locks in sweeps.values():
        locks.release()
"""

EXCLUDE = """
import sys
from actors.cluster.node_locks import NodeLocks
from experiments.runner.on_ray.ray_connection import RayConnection

with RayConnection(sys.argv[1]):
    first, second = NodeLocks("first"), NodeLocks("second")
    assert first.try_take("xy") and first.try_take("xy")
    assert not second.try_take("wy")
    assert first.rivals("xy") == {}
    assert second.rivals("yz")["y"].startswith("first")
    first.release()
"""


@pytest.fixture(scope="module")
def draining() -> Iterator[Head]:
    with ray_head.head() as head, ray_head.further_node(head), ray_head.further_node(head):
        command, pipe = [sys.executable, "-c", DRAIN, head.gcs], subprocess.PIPE
        with subprocess.Popen(
            command, stdin=pipe, stdout=pipe, env=ray_head.environment()
        ) as drain:
            assert drain.stdout is not None
            assert drain.stdout.readline() == b"True\n"
            yield head


@pytest.mark.parametrize("connection", ["gcs", "client"])
def test_hosts_share_the_non_draining_nodes_and_get_no_other_warning(
    draining: Head, tmp_path: Path, connection: str
) -> None:
    """A Ray client must not print a traceback for each call that is cancelled after a run."""
    (tmp_path / "tiny.toml").write_text(SUITE)
    address = getattr(draining, connection)
    ended = Command(
        "run", "tiny.toml", f"--address={address}", "--no-report", folder=tmp_path
    ).ended()
    assert ended.code == 0, ended
    assert address in ended.out.splitlines()[0]
    assert ended.out.count("will talk over") == 1
    assert store.read_runs(tmp_path / "results/tiny")["nodes"].to_list() == [2, 2]
    (warning,) = ended.err.splitlines()
    assert warning.startswith("3 hosts share 2 nodes")


def test_locks_run_on_the_drivers_node_and_so_take_no_cpu_from_hosts(draining: Head) -> None:
    ended = Command(draining.gcs, program=(sys.executable, "-c", LOCK)).ended()
    assert (ended.code, ended.out) == (0, "4 of 4\n"), ended


def test_the_locks_of_a_ray_client_exclude_others(draining: Head) -> None:
    ended = Command(draining.client, program=(sys.executable, "-c", EXCLUDE)).ended()
    assert (ended.code, ended.err) == (0, ""), ended
