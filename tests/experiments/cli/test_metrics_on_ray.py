"""Runs as Ray's own tools show them: its Prometheus endpoint, lists of actors and logs."""

import json
import re
import subprocess
import time
import urllib.request
from collections import defaultdict
from pathlib import Path
from typing import Any

import numpy as np
import pytest

from actors.protocols.clients import latency_histogram
from experiments.runner.progress.monitor import BOUNDS, METRICS
from experiments.storage import store
from tests.support import ray_head
from tests.support.command import Command, Ended
from tests.support.on_ray import TIMEOUT_S
from tests.support.ray_head import BIN, Head
from tests.support.safety import assert_no_stored_violation

pytestmark = pytest.mark.ray(own_cluster=True)

ROOT = Path(__file__).parents[3]

SUITE = """
repeats = 1
[base]
soft_quota_cores = 0
requests_per_frame_max = 0
warmup_s = 0.5
duration_s = 2.0
cooldown_s = 0.0
clients = 8
arrival_rate_rps = 200.0
protocol = "jpaxos"
"""

Series = dict[str, list[tuple[dict[str, str], float]]]


class Observed:
    """A finished run on a cluster, with its metrics, actors and logs there."""

    def __init__(self, head: Head, folder: Path) -> None:
        self._head = head
        suite = folder / "observed.toml"
        suite.write_text(SUITE)
        self.folder = folder / "out"
        where = f"--address={head.gcs}", f"--out={self.folder}", "--no-report"
        command = Command(
            "run", str(suite), *where, folder=ROOT, environment=ray_head.environment()
        )
        self.ended: Ended = command.ended()
        assert_no_stored_violation(self.folder)
        assert self.ended.code == 0, self.ended
        self.run_id: str = store.read_runs(self.folder)["run_id"].item()

    def series(self) -> Series:
        """Wait until Ray has exported all metrics of the run, and return them by name."""
        deadline_s = time.monotonic() + TIMEOUT_S
        while (found := self._exported()).keys() != METRICS.keys():
            assert time.monotonic() < deadline_s, f"only {list(found)} are exported"
            time.sleep(0.5)
        return found

    def _exported(self) -> Series:
        with urllib.request.urlopen(self._head.metrics, timeout=TIMEOUT_S) as answer:  # noqa: S310
            lines = answer.read().decode().splitlines()
        found: Series = defaultdict(list)
        for line in lines:
            if line.startswith("ray_paxoscope_") and f'run_id="{self.run_id}"' in line:
                name, labels, value = re.fullmatch(r"ray_(\w+)\{(.*)\} (\S+)", line).groups()  # type: ignore[union-attr]
                found[name].append((dict(re.findall(r'(\w+)="([^"]*)"', labels)), float(value)))
        return found

    def ray(self, *arguments: str) -> str:
        """Return the output of a `ray` command."""
        done = subprocess.run(
            [str(BIN / "ray"), *arguments],
            env=ray_head.environment() | {"RAY_ADDRESS": self._head.gcs},
            capture_output=True,
            text=True,
            timeout=3 * TIMEOUT_S,
            check=False,
        )
        assert done.returncode == 0, done.stdout + done.stderr
        return done.stdout

    def replicas(self) -> list[dict[str, Any]]:
        """Return the entries of all replicas in Ray's list of actors."""
        only = "--filter", "class_name=ReplicaActor"
        return json.loads(self.ray("list", "actors", *only, "--format=json"))


@pytest.fixture(scope="module")
def observed(head: Head, tmp_path_factory: pytest.TempPathFactory) -> Observed:
    return Observed(head, tmp_path_factory.mktemp("observed"))


def test_the_metrics_at_rays_endpoint_match_the_results(observed: Observed) -> None:
    series = observed.series()
    for found in series.values():
        for labels, _ in found:
            assert (labels["suite"], labels["protocol"]) == ("observed", "jpaxos")

    # The tables may have more, because they include the end of the run.
    latency = store.latency(observed.folder)
    counts = latency_histogram.merge(latency["bucket"].to_numpy(), latency["count"].to_numpy())
    ends_s = latency_histogram.bucket_end_s(np.arange(latency_histogram.BUCKETS))
    within = {labels["le"]: value for labels, value in series["paxoscope_latency_seconds_bucket"]}
    assert within.keys() == set(BOUNDS)
    for bound, count in within.items():
        assert count <= counts[ends_s <= float(bound) * 1.001].sum(), bound
    ((_, answered),) = series["paxoscope_latency_seconds_count"]
    assert 0 < answered == within["+Inf"] <= counts.sum()
    ((_, sum_s),) = series["paxoscope_latency_seconds_sum"]
    slowest_s = ends_s[np.flatnonzero(counts)[-1]]
    assert 0 < sum_s <= answered * slowest_s

    counters = store.counters(observed.folder)
    replicas = counters[counters["role"] == "replica"]
    views = {labels["host"]: value for labels, value in series["paxoscope_view"]}
    assert views.keys() == {"0", "1", "2"}
    for host, view in views.items():
        assert view in set(replicas[replicas["host"] == int(host)]["view"])
    assert all(cores > 0 for _, cores in series["paxoscope_cpu_cores"])
    assert len(series["paxoscope_network_bytes_per_second"]) == 6

    # The exported throughput is a mean over the latest bins of the one client actor.
    ((_, throughput_rps),) = series["paxoscope_throughput_rps"]
    client = counters[counters["role"] == "client_actor"]
    bins_rps = client["completed"] / client["time_s"].diff()
    assert throughput_rps <= bins_rps.max() * 1.001
    # If the run was slow to end, those bins follow the load, and may not be stored. Live counts
    # omit the open bin, and the last bin never closes.
    load_has_ended = answered >= latency[latency["bin"] < latency["bin"].max()]["count"].sum()
    assert throughput_rps >= bins_rps.min() * 0.999 or load_has_ended


@pytest.mark.long
def test_ray_lists_actors_by_name_and_shows_their_logs(observed: Observed) -> None:
    for actor in observed.replicas():
        log = observed.ray("logs", "actor", "--id", actor["actor_id"], "--err")
        lines = [json.loads(line) for line in log.splitlines() if line.startswith("{")]
        if (observed.run_id, "replica-1") in {(line["run_id"], line["actor"]) for line in lines}:
            break
    assert lines
    for line in lines:
        assert (line["run_id"], line["actor"]) == (observed.run_id, "replica-1")
        assert line.keys() >= {"asctime", "timestamp_ns", "levelname", "message"}
        assert line["actor_id"] == actor["actor_id"]
    messages = [line["message"] for line in lines]
    assert "replica-1 starts" in messages
    assert "replica-1 is connected to replica-2" in messages


def test_the_command_itself_prints_no_logs(observed: Observed) -> None:
    (warning,) = observed.ended.err.splitlines()
    assert "share 1 node" in warning, "this cluster has only its head"
    assert "is connected" not in observed.ended.out
