"""The source of a snapshot retains its log for as long as the receiver depends on it."""

from itertools import product

import pytest

from actors.checker.settings import STEADY_LOAD
from actors.protocols.config import WorkloadConfig
from actors.simulation.network import Network
from actors.simulation.system import System


def _behind_a_cut_link(protocol: str, replicas: int, sender: int) -> System:
    """Return a system whose last host has had to fetch the values of `sender` for a second."""
    settings = STEADY_LOAD | {"clients": 3, "retained_log_bytes_max": 1}
    config = WorkloadConfig(protocol=protocol, replicas=replicas, client_actors=1, **settings)
    system = System(config, Network(0.008, 0.008))
    system.cut(sender, replicas - 1)
    system.world.run(1.0)
    return system


def _snapshots(system: System) -> float:
    return sum(each.counts()["snapshots_installed"] for each in system.replicas.values())


@pytest.mark.parametrize(
    ("protocol", "replicas", "sender"),
    [
        *product(["mencius", "jpaxos", "spaxos"], [3, 5], [0]),
        ("mandator", 3, 1),  # It reaches the leader, and fetches only payloads.
    ],
)
def test_a_replica_behind_a_cut_link_keeps_up_without_further_snapshots(
    protocol: str, replicas: int, sender: int
) -> None:
    system = _behind_a_cut_link(protocol, replicas, sender)
    snapshots = _snapshots(system)
    system.world.run(1.0)
    batches = max(each.executor.batches for each in system.replicas.values())
    system.world.run(0.4)
    assert _snapshots(system) == snapshots > 0
    assert all(each.executor.batches >= batches for each in system.replicas.values())


def test_the_reserve_ends_under_load_once_the_link_is_repaired() -> None:
    system = _behind_a_cut_link("mencius", 3, sender=0)
    source = system.replicas[1].shared.peers
    assert source.reserved_bytes > 0
    system.reconnect()
    system.world.run(3 * source.suspect_s)
    assert source.reserved_bytes == 0
