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
[base]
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
