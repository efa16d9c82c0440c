"""A Ray client may learn of its lost head in any call. That is never reported as bad input."""

from typing import NoReturn

import pytest
import ray

from actors.cluster import ray_client, ray_nodes
from experiments.errors import ConnectionFailed
from experiments.runner.on_ray import ray_pool
from experiments.runner.on_ray.ray_backend import RayBackend
from experiments.runner.on_ray.ray_pool import RayWorkerPool
from experiments.suite import RunSpec
from experiments.suite.run_config import RunConfig
from tests.support.fake_backend import measured


class Reconnecting:
    """A Ray client whose head is gone. It counts as connected until a call has waited in vain."""

    def __init__(self, monkeypatch: pytest.MonkeyPatch) -> None:
        self.is_connected = True
        monkeypatch.setattr(ray, "is_initialized", lambda: self.is_connected)
        monkeypatch.setattr(ray_client, "is_connected", lambda: self.is_connected)
        monkeypatch.setattr(ray_client, "call_on_cluster", self.call)
        monkeypatch.setattr(ray, "put", self.call)

    def call(self, *_: object) -> NoReturn:
        self.is_connected = False
        raise ConnectionError("Failed to reconnect within the reconnection grace period")


@pytest.fixture
def client(monkeypatch: pytest.MonkeyPatch) -> Reconnecting:
    return Reconnecting(monkeypatch)


def test_ray_is_gone_if_a_client_fails_to_reconnect(client: Reconnecting) -> None:
    assert ray_nodes.is_ray_gone()


def test_a_task_that_never_gets_its_id_reports_the_head(
    client: Reconnecting, monkeypatch: pytest.MonkeyPatch
) -> None:
    """`remote` returns at once. Hashing the reference is the first thing that needs the head."""

    class Task:
        __hash__ = client.call

        def remote(self, _: object) -> Task:
            return self

    monkeypatch.setattr(ray_pool, "_as_task", lambda _: Task())
    with pytest.raises(ConnectionFailed):
        RayWorkerPool(None).submit(abs, 1)


def test_a_pool_that_is_opening_reports_the_head(client: Reconnecting) -> None:
    with pytest.raises(ConnectionFailed):
        RayWorkerPool(None).__enter__()


def test_a_backend_reports_the_head_between_its_steps(
    client: Reconnecting, monkeypatch: pytest.MonkeyPatch
) -> None:
    backend, config = RayBackend(), RunConfig()
    monkeypatch.setattr(backend, "_prepare", list)
    monkeypatch.setattr(backend, "_run_together", lambda _: [measured(config)])
    monkeypatch.setattr(backend._nodes, "with_layouts", client.call)
    with pytest.raises(ConnectionFailed):
        list(backend.run_all([RunSpec("a", config, 0)]))


def test_a_backend_that_is_closing_reports_the_head(
    client: Reconnecting, monkeypatch: pytest.MonkeyPatch
) -> None:
    backend = RayBackend()
    monkeypatch.setattr(backend._pool, "shut_down", client.call)
    with pytest.raises(ConnectionFailed):
        backend.__exit__()
