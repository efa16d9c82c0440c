"""A store that cannot fit is refused before its run, by the memory of the place where it runs."""

import re
import tracemalloc
from pathlib import Path

import numpy as np
import pytest

from actors.cluster import ray_nodes
from actors.services.kv import KvService
from actors.services.kv_size import store_size
from actors.services.kv_workload import LoadedKvWorkload
from experiments.errors import EXIT_USAGE, InputError
from experiments.runner import backends, store_memory
from experiments.runner.backends import Backends, check_runs
from experiments.runner.on_ray.ray_backend import RayBackend
from experiments.runner.on_ray.ray_connection import RayConnection
from experiments.runner.planning.simulation_cost import run_s
from experiments.runner.simulated.simulated_backend import SimulatedBackend
from experiments.suite import RunSpec, expand, parse
from tests.support.fake_backend import leave_backends_closed
from tests.support.fake_reproduction import invoke

SIMULATED = {"backend": "simulation", "profile": "ethernet-100mbit"}
HUGE = 224_000_000
CLUSTER = "127.0.0.1:1"
"""Nothing connects to it."""


@pytest.fixture(autouse=True)
def memory_of_16_gb(monkeypatch: pytest.MonkeyPatch) -> None:
    for module in (store_memory, backends):
        monkeypatch.setattr(module, "available_memory_bytes", lambda: 16 * 10**9)
    # An earlier test may have left this process connected to Ray, which would lift the limit.
    monkeypatch.setattr(backends, "connected_cluster", lambda: None)


def run_with(**settings: object) -> RunSpec:
    base = {"workload": "ycsb-c", "request_bytes": 240, "clients": 100, **settings}
    return expand(parse({"name": "store", "base": base}))[0]


@pytest.mark.parametrize("value_bytes", [20, 1000])
def test_the_estimate_matches_the_memory_of_a_loaded_store(value_bytes: int) -> None:
    config = run_with(kv_keys=10_000, clients=1000, request_bytes=value_bytes).config
    workload, service = LoadedKvWorkload(config), KvService()
    clients = np.arange(1000, dtype=np.uint32)
    batches = [workload.commands(clients, np.full_like(clients, 1 + turn)) for turn in range(10)]
    tracemalloc.start()
    try:
        for batch in batches:
            service.execute(batch)
        resident_bytes, _ = tracemalloc.get_traced_memory()
    finally:
        tracemalloc.stop()
    # Tracing omits the padding of the allocator, about 16 bytes for each of two objects.
    assert store_size(config).resident_bytes == pytest.approx(resident_bytes, abs=32 * 10_000)


@pytest.mark.parametrize("settings", [{}, SIMULATED], ids=["ray", "simulation"])
def test_a_huge_store_is_refused_with_a_size_that_fits(settings: dict[str, str]) -> None:
    with pytest.raises(InputError, match="16 GB") as refusal:
        Backends("local").open_next([run_with(kv_keys=HUGE, **settings)])
    (keys,) = re.findall(r"kv_keys=(\d+)", str(refusal.value))
    check_runs([run_with(kv_keys=keys, **settings)], "local")


def test_only_stored_copies_count() -> None:
    check_runs([run_with(kv_keys=HUGE, kv_writes="mixed")], "local")
    whole = run_with(replicas=9).config
    sharded = run_with(replicas=9, groups=3, group_replicas=3).config
    assert store_memory.needed_bytes(whole) == pytest.approx(3 * store_memory.needed_bytes(sharded))


def test_a_trace_counts_with_the_keys_that_it_preloads(tmp_path: Path) -> None:
    (path := tmp_path / "trace.csv").write_text("op,key,size\nget,a,100\nget,b,200\nput,c,9\n")
    config = run_with(workload="none", service="kv", kv_trace=str(path)).config
    assert store_size(config) == (2, 150)
    with pytest.raises(InputError, match="kv_trace"):
        store_memory.check_fits(config, 3, 1000, "a small machine")


def test_this_machine_does_not_limit_a_cluster(monkeypatch: pytest.MonkeyPatch) -> None:
    live, simulated = run_with(kv_keys=HUGE), run_with(kv_keys=HUGE, **SIMULATED)
    check_runs([live, simulated], CLUSTER)
    monkeypatch.setattr(backends, "connected_cluster", lambda: CLUSTER)  # As after `ray.init`.
    monkeypatch.setattr(RayConnection, "is_any_open", False)
    check_runs([live], "local")


def test_hosts_may_spread_over_nodes_but_a_simulation_needs_one() -> None:
    live, simulated = (run_with(kv_keys=HUGE, **each).config for each in ({}, SIMULATED))
    store_memory.check_fits_on_any(live, [200e9] * 3)
    for config, nodes_bytes in ((live, [200e9, 200e9, 100e9]), (simulated, [200e9] * 3)):
        with pytest.raises(InputError, match="200 GB"):
            store_memory.check_fits_on_any(config, nodes_bytes)


def test_large_simulations_take_turns() -> None:
    leave_backends_closed()
    opened = Backends("local", at_once=8)
    for keys, at_once in ((2_000_000, 2), (10_000_000, 1), (1000, 8)):
        backend, _ = opened.open_next([run_with(kv_keys=keys, **SIMULATED)])
        assert isinstance(backend, SimulatedBackend)
        assert backend.at_once == at_once


@pytest.mark.ray
@pytest.mark.parametrize("profile", ["none", "ethernet-100mbit"])
def test_a_cluster_refuses_a_store_by_the_memory_of_its_nodes(
    live: RayBackend, monkeypatch: pytest.MonkeyPatch, profile: str
) -> None:
    declared = ray_nodes.memory_bytes()
    assert min(declared.values()) > 100e6
    monkeypatch.setattr(ray_nodes, "memory_bytes", lambda: dict.fromkeys(declared, 1e6))
    run = run_with(kv_keys=1000, profile=profile, client_actors=1)
    with RayBackend() as backend, pytest.raises(InputError, match=r"Ray node.* 1 MB"):
        next(backend.run_all([run]))  # The backend shares the Ray of `live`.


def test_loading_counts_towards_the_time_on_ray() -> None:
    """100 clients have loaded 200,000 keys in 5 to 13 s."""
    small, large = (run_s(run_with(kv_keys=keys, warmup_s=0).config) for keys in (1, 200_000))
    assert 5 < large - small < 13
    assert run_s(run_with(kv_keys=200_000, clients=2).config) > 5 * large


@pytest.mark.system
def test_a_dry_run_refuses_a_huge_store_and_shortens_a_large_one(tmp_path: Path) -> None:
    (path := tmp_path / "store.toml").write_text('[base]\nworkload = "ycsb-c"\nclients = 2\n')
    command = "run", str(path), "--dry-run", f"--out={tmp_path / 'out'}", "--set"
    assert invoke(*command, f"kv_keys={HUGE}").exit_code == EXIT_USAGE
    assert "--set kv_keys=10000" in invoke(*command, "kv_keys=2000000").output
    assert "500 GB" in invoke(*command, f"kv_keys={HUGE}", f"--address={CLUSTER}").output
