"""Tests of the rule that every replica catches up under load."""

import pytest

from actors.checker.redundancy import await_catch_up
from actors.protocols.config import WorkloadConfig
from actors.simulation.network import Network
from actors.simulation.system import System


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
