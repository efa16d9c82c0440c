"""Hosts with a soft quota, as real Ray actors."""

import asyncio
import subprocess
import sys
from pathlib import Path

import pandas as pd
import psutil
import pytest

from actors.operating_system import allowed_cores
from actors.runtime.steady_cores import SteadyCores
from experiments.metrics.measurement_window import sums_in_window
from experiments.runner.on_ray.ray_backend import RayBackend
from experiments.runner.run_rows import with_bottleneck
from experiments.schema.bottleneck import Bottleneck
from experiments.schema.rows import Run
from experiments.storage import store
from experiments.suite import Suite
from experiments.suite.run_config import RunConfig
from tests.support.command import Command
from tests.support.on_ray import run_until_valid

pytestmark = pytest.mark.ray

CORES = 0.05
BUSY = {
    "soft_quota_cores": CORES, "clients": 1000, "request_bytes": 20, "requests_per_frame_max": 1,
    "warmup_s": 1, "duration_s": 3, "suspect_timeout_ms": 5000, "client_timeout_ms": 5000,
}  # fmt: skip


def run(live: RayBackend, **settings: object) -> tuple[Run, pd.DataFrame]:
    """Return a valid run's row and counters."""
    ended = run_until_valid(live, RunConfig(**BUSY | settings))
    return with_bottleneck(ended.run.config, ended.result), ended.result.tables["counters"]


def cores_by_host(row: Run, counters: pd.DataFrame, column: str) -> pd.Series[float]:
    hosts = counters[counters["host"] >= 0]
    sums = sums_in_window(hosts, row["warmup_s"], row["duration_s"], by="host", columns=[column])
    return sums[column] / row["duration_s"]


def busy_loops() -> list[psutil.Process]:
    family = psutil.Process().children(recursive=True)
    return [
        each for each in family if "getppid" in " ".join(each.as_dict(["cmdline"])["cmdline"] or [])
    ]


def test_a_node_that_shares_its_machine_leaves_the_cores_to_the_other_nodes() -> None:
    async def conditions(*, shares_machine: bool):
        cores = SteadyCores(shares_machine=shares_machine)
        return len(busy_loops()), cores.stop().were_awake

    assert asyncio.run(conditions(shares_machine=True)) == (0, False)


def test_both_actors_of_a_host_share_its_quota_and_reach_other_hosts_by_tcp(live) -> None:
    row, counters = run(live, protocol="spaxos")
    assert cores_by_host(row, counters, "charged_s").max() == pytest.approx(CORES, rel=0.1)
    assert (cores_by_host(row, counters, "cpu_s") < 3 * CORES).all(), "as Linux counts it"
    assert (row["host_cores"], row["ray_cores"], row["cores_kept_awake"]) == (CORES, 0, 1)
    assert row["throttled_share"] > 0.5
    assert row["excess_quota_share"] == 0
    by_unix = counters.groupby("role")["unix_connections"].sum()
    assert by_unix.to_dict() == {"client_actor": 0, "coordinator": 3, "replica": 3}
    assert busy_loops() == []


@pytest.mark.long
def test_hosts_with_journals_survive_faults_and_a_restart_keeps_the_quota(live) -> None:
    faults = "0.2 pause replica 2; 0.7 resume replica 2; 1 kill host 1; 1.2 restart host 1"
    row, counters = run(live, protocol="spaxos", crash_model="full", faults=faults, duration_s=8)
    assert cores_by_host(row, counters, "charged_s").max() == pytest.approx(CORES, rel=0.1)
    restarted = counters.query("actor == 'replica-1' and time_s > 3")
    assert set(restarted["quota_cores"]) == {CORES}


@pytest.mark.long
def test_a_slow_cpu_is_a_smaller_quota_and_needs_no_test_bed(live) -> None:
    row, counters = run(live, slow_hosts="leader cpu 50%")
    assert cores_by_host(row, counters, "charged_s")[0] == pytest.approx(CORES / 2, rel=0.1)
    assert row["host_cores"] == CORES


@pytest.mark.long
@pytest.mark.alone
def test_a_quota_limits_hosts_whose_modelled_links_have_room(live) -> None:
    row, _ = run(live, egress_mbit_s=1000, network_delay_ms=1)
    assert Bottleneck.of(row).name == "CPU of the leader"
    assert row["dilation"] == 1


THREADED_SERVICE = """
import hashlib
from concurrent.futures import ThreadPoolExecutor
from actors.services.registry import SERVICES
from paxoscope.protocol import ServiceDefinition

NULL, POOL = SERVICES.find("null"), ThreadPoolExecutor(1)

class Verifier(NULL.service):
    def execute(self, commands):
        POOL.submit(hashlib.pbkdf2_hmac, "sha256", b"", b"", 1000 * commands.count).result()
        return super().execute(commands)

SERVICE = ServiceDefinition(
    name="verifier", description="hashes in a thread", service=Verifier, workload=NULL.workload
)
"""


@pytest.mark.long
def test_the_thread_of_a_service_stays_within_the_quota(tmp_path: Path) -> None:
    (tmp_path / "verifier.py").write_text(THREADED_SERVICE)
    alone = {"protocol": "unreplicated", "replicas": 1, "service": "verifier", "clients": 50}
    (tmp_path / "s.toml").write_text(Suite(name="s", repeats=1, base=BUSY | alone).to_toml())
    ended = Command("run", "s.toml", "--no-report", "--out=out", folder=tmp_path).ended()
    assert ended.code == 0, ended
    row = store.read_runs(tmp_path / "out").iloc[0]
    charged = cores_by_host(row, store.counters(tmp_path / "out"), "charged_s")
    assert charged[0] == pytest.approx(CORES, rel=0.1)
    assert row["excess_quota_share"] == 0


LONG_STEP = """
import time
from actors.protocols.registry import PROTOCOLS

SPAXOS = PROTOCOLS.find("spaxos")

def coordinator(host, config, records):
    node = SPAXOS.coordinator(host, config, records)
    on_message, due_at = node.on_message, time.monotonic() + 4

    def with_long_step(*arguments):
        nonlocal due_at
        if host == 0 and time.monotonic() > due_at:
            due_at, until_s = float("inf"), time.thread_time() + 0.15
            while time.thread_time() < until_s:
                pass
        on_message(*arguments)

    node.on_message = with_long_step
    return node

PROTOCOL = SPAXOS._replace(name="long_step", coordinator=coordinator)
"""


@pytest.mark.long
@pytest.mark.alone
def test_a_long_step_of_the_leaders_coordinator_causes_no_election(tmp_path: Path) -> None:
    """The step takes 3 s of the quota, which is three timeouts."""
    (tmp_path / "long_step.py").write_text(LONG_STEP)
    light = {"clients": 30, "arrival_rate_rps": 10, "suspect_timeout_ms": 1000, "duration_s": 8}
    suite = Suite(name="s", repeats=1, base=BUSY | light | {"protocol": "long_step"})
    (tmp_path / "s.toml").write_text(suite.to_toml())
    ended = Command("run", "s.toml", "--no-report", "--out=out", folder=tmp_path).ended()
    assert ended.code == 0, ended
    counters = store.counters(tmp_path / "out")
    assert counters.query("actor == 'coordinator-0'")["sampled_late_s"].max() > 2
    assert store.read_runs(tmp_path / "out")["leader_changes"].item() == 0


@pytest.mark.long
@pytest.mark.alone
def test_only_other_programs_count_as_background_load_even_at_the_lowest_priority(live) -> None:
    assert run(live)[0]["background_cpu_share"] < 0.1
    with subprocess.Popen(["nice", "-n19", sys.executable, "-c", "while True: pass"]) as other:
        try:
            row, _ = run(live)
        finally:
            other.kill()
    assert row["background_cpu_share"] > 0.5 / len(allowed_cores())
