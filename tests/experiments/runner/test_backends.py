"""The choice of the backend for each run."""

import sys
from types import SimpleNamespace

import pytest
from msgspec.structs import replace

from experiments.errors import InputError
from experiments.runner.backends import Backends
from experiments.runner.on_ray import ray_connection
from experiments.runner.on_ray.ray_backend import RayBackend
from experiments.runner.on_ray.ray_pool import RayWorkerPool
from experiments.runner.simulated.local_pool import LocalWorkerPool
from experiments.runner.simulated.simulated_backend import SimulatedBackend
from experiments.suite import RunSpec
from experiments.suite.run_config import RunConfig
from tests.support.fake_backend import FakeBackend, leave_backends_closed, use_fake_backends

LIVE = RunSpec("live", RunConfig(), 0)
SIM = RunSpec("sim", RunConfig(backend="simulation", network_delay_ms=1.0), 0)
NULL = RunSpec(
    "null",
    RunConfig(backend="null_actor", protocol="unreplicated", replicas=1, transport="ray"),
    0,
)


@pytest.fixture(autouse=True)
def closed():
    leave_backends_closed()


def test_each_run_goes_to_its_backend_and_simulated_runs_come_first() -> None:
    simulated, first = Backends(None).open_next([NULL, SIM, LIVE, SIM])
    live, then = Backends(None).open_next([NULL, LIVE])
    assert (type(simulated), first) == (SimulatedBackend, [SIM, SIM])
    assert (type(live), then) == (RayBackend, [NULL, LIVE])


def test_without_a_cluster_the_simulated_backend_needs_no_ray(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    for module in ("experiments.runner.on_ray.ray_backend", "experiments.runner.on_ray.ray_pool"):
        monkeypatch.setitem(sys.modules, module, None)
    backend, _ = Backends(None).open_next([SIM])
    assert isinstance(backend, SimulatedBackend)
    assert isinstance(backend._workers, LocalWorkerPool)


def test_on_a_cluster_runs_are_simulated_as_ray_tasks() -> None:
    backend, _ = Backends("head:6379").open_next([SIM])
    assert isinstance(backend, SimulatedBackend)
    assert isinstance(backend._workers, RayWorkerPool)


def test_killing_a_node_is_refused_on_a_local_ray(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("ray.is_initialized", lambda: False)  # Other tests leave a connection.
    lost = RunSpec("lost", RunConfig(faults="2 cut host 0; +1 kill node leader"), 0)
    with pytest.raises(InputError) as refusal:
        Backends(None).open_next([LIVE, lost])
    reason = "needs a multi-node Ray cluster: pass its --address"
    assert str(refusal.value) == f"faults: kill node leader {reason}"
    Backends("somewhere:6379").open_next([LIVE, lost])


def test_a_malformed_range_of_ports_is_refused_before_any_run(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setenv("PAXOSCOPE_PORTS", "19000")
    with pytest.raises(InputError, match="PAXOSCOPE_PORTS"):
        Backends(None).open_next([LIVE])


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
        assert Backends(address).open_next([LIVE])[1] == [LIVE]
    connections.append("the user's")
    with pytest.raises(InputError, match="6379"):
        Backends(address).open_next([LIVE])


def test_a_changed_file_of_the_user_gets_new_workers():
    use_fake_backends(lambda _: FakeBackend())
    backends = Backends("local")
    first, _ = backends.open_next([SIM])
    second, _ = backends.open_next([SIM._replace(config=replace(SIM.config, own_files="other"))])
    assert (first.is_open, second.is_open) == (False, True)


@pytest.mark.parametrize("address", ["local", "head:6379"])
def test_only_a_cluster_has_one_open_backend_at_a_time(address):
    use_fake_backends(lambda _: FakeBackend())
    backends = Backends(address)
    first, again, live = (backends.open_next([run])[0] for run in (SIM, SIM, LIVE))
    assert first is again
    assert (first.is_open, live.is_open) == (address == "local", True)
