"""The choice of the backend for each run."""

import sys
from types import SimpleNamespace

import pytest

from experiments.errors import InputError
from experiments.runner.backends import backends_for
from experiments.runner.on_ray import ray_connection
from experiments.runner.on_ray.ray_backend import RayBackend
from experiments.runner.on_ray.ray_pool import RayWorkerPool
from experiments.runner.simulated.local_pool import LocalWorkerPool
from experiments.runner.simulated.simulated_backend import SimulatedBackend
from experiments.suite import RunSpec
from experiments.suite.run_config import RunConfig

LIVE = RunSpec("live", RunConfig(), 0)
SIM = RunSpec("sim", RunConfig(backend="simulation", network_delay_ms=1.0), 0)
NULL = RunSpec(
    "null",
    RunConfig(backend="null_actor", protocol="unreplicated", replicas=1, transport="ray"),
    0,
)


def test_each_run_goes_to_its_backend_and_simulated_runs_come_first() -> None:
    (simulated, first), (live, then) = backends_for([NULL, SIM, LIVE, SIM], None)
    assert (type(simulated), first) == (SimulatedBackend, [SIM, SIM])
    assert (type(live), then) == (RayBackend, [NULL, LIVE])


def test_without_a_cluster_the_simulated_backend_needs_no_ray(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    for module in ("experiments.runner.on_ray.ray_backend", "experiments.runner.on_ray.ray_pool"):
        monkeypatch.setitem(sys.modules, module, None)
    ((backend, _),) = backends_for([SIM], None)
    assert isinstance(backend, SimulatedBackend)
    assert isinstance(backend._workers, LocalWorkerPool)


def test_on_a_cluster_runs_are_simulated_as_ray_tasks() -> None:
    ((backend, _),) = backends_for([SIM], "head:6379")
    assert isinstance(backend, SimulatedBackend)
    assert isinstance(backend._workers, RayWorkerPool)


def test_killing_a_node_is_refused_on_a_local_ray(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("ray.is_initialized", lambda: False)  # Other tests leave a connection.
    lost = RunSpec("lost", RunConfig(faults="2 cut host 0; +1 kill node leader"), 0)
    with pytest.raises(InputError) as refusal:
        backends_for([LIVE, lost], None)
    reason = "needs a multi-node Ray cluster: pass its --address"
    assert str(refusal.value) == f"faults: kill node leader {reason}"
    backends_for([LIVE, lost], "somewhere:6379")


def test_a_malformed_range_of_ports_is_refused_before_any_run(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setenv("PAXOSCOPE_PORTS", "19000")
    with pytest.raises(InputError, match="PAXOSCOPE_PORTS"):
        backends_for([LIVE], None)


def test_a_later_stage_does_not_mistake_our_connection_for_the_users(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """The port of a Ray client differs from the GCS port that Ray reports."""
    address, connections = "ray://127.0.0.1:10001", []
    monkeypatch.setattr(ray_connection, "_connect", lambda to, _: connections.append(to))
    monkeypatch.setattr("ray.is_initialized", lambda: bool(connections))
    monkeypatch.setattr("ray.shutdown", connections.clear)
    context = SimpleNamespace(gcs_address="127.0.0.1:6379")
    monkeypatch.setattr("ray.get_runtime_context", lambda: context)
    monkeypatch.setattr(ray_connection.RayConnection, "is_any_open", False)
    with ray_connection.RayConnection(address):
        assert len(backends_for([LIVE], address)) == 1
    connections.append("the user's")
    with pytest.raises(InputError, match="6379"):
        backends_for([LIVE], address)
