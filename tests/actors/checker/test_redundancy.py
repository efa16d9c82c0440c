"""Tests of the rule that every replica catches up, with or without load."""

from collections.abc import Callable
from types import SimpleNamespace

import pytest

from actors.checker.redundancy import await_catch_up, await_idle_catch_up
from actors.protocols.config import WorkloadConfig
from actors.protocols.status import Status
from actors.simulation.network import Network
from actors.simulation.simulator import Simulator
from actors.simulation.system import System
from tests.support.completion import run_until


@pytest.mark.parametrize(("is_healed", "reported"), [(True, 0), (False, 1)])
def test_only_a_replica_that_stays_behind_is_reported(*, is_healed: bool, reported: int) -> None:
    config = WorkloadConfig(protocol="raft", clients=1, client_actors=1)
    system = System(config, Network(0.02, 0.02))
    system.cut(2)
    system.world.run(1.0)
    if is_healed:
        system.reconnect()
    found = list(await_catch_up(system, 4.0))
    assert [" replica 2 " in each for each in found] == reported * [True]


@pytest.mark.parametrize(("is_healed", "reported"), [(True, 0), (False, 1)])
def test_a_replica_must_also_catch_up_without_load(*, is_healed: bool, reported: int) -> None:
    system = System(WorkloadConfig(protocol="spaxos", clients=1, client_actors=1))
    system.cut(2)
    assert run_until(system, 5, 1.0)
    system.clients[0].stop()
    if is_healed:
        system.reconnect()
    found = list(await_idle_catch_up(system, 1.0))
    assert [" replica 2 " in each for each in found] == reported * [True]


class ScriptedReplica:
    """A replica whose progress is a function of the time, which is counted in timeouts."""

    def __init__(self, world: Simulator, progress: Callable[[int], tuple[float, int]]) -> None:
        self._progress = lambda: progress(round(world.now))

    @property
    def executor(self) -> SimpleNamespace:
        return SimpleNamespace(batches=self._progress()[0])

    def counts(self) -> dict[str, float]:
        return {"snapshots_installed": self._progress()[1]}

    def status(self) -> Status:
        return Status()


@pytest.mark.parametrize(
    ("progress", "reported"),
    [
        pytest.param(lambda now: (now - 2, 0), 0, id="steady lag"),
        pytest.param(lambda now: (now / 2, 0), 1, id="growing lag"),
        pytest.param(lambda now: (now, now // 2), 1, id="repeated snapshots"),
    ],
)
def test_a_replica_must_keep_up_for_several_periods(
    progress: Callable[[int], tuple[float, int]], reported: int
) -> None:
    world = Simulator(1)
    replicas = ScriptedReplica(world, lambda now: (now, 0)), ScriptedReplica(world, progress)
    config = WorkloadConfig(suspect_timeout_ms=1000)
    system = SimpleNamespace(world=world, config=config, replicas=dict(enumerate(replicas)))
    assert len(list(await_catch_up(system, 30.0, periods=3))) == reported
