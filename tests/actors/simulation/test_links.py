"""Tests with a host that loses its network link for a while, under full load.

As with TCP no message is lost: delayed messages arrive when the link is back. Data that nodes then
request waits behind them, and must not be requested again and again.
"""

import pytest

from actors.host_limits.profiles import PROFILES
from actors.protocols.config import WorkloadConfig
from actors.protocols.types import NodeId
from actors.simulation.host_simulator import HostSimulator
from actors.simulation.network import Pair
from actors.simulation.system import System

CUT_S = 1.0
LOAD_S = 6.0
BINS_PER_S = 10


class CutLink(dict[Pair, float]):
    """Delays the messages from and to a host until its link is restored."""

    def __init__(self, world: HostSimulator, host: int, seconds: float) -> None:
        super().__init__({(NodeId("replica", host), NodeId("replica", host)): 0.0})
        self._world = world
        self._host = host
        self._restored_s = CUT_S + seconds

    def get(self, pair: Pair, _: float = 0.0) -> float:  # type: ignore[override] # Always a float.
        hosts = {-1 if each.role == "client_actor" else each.number for each in pair}
        return max(0.0, self._restored_s - self._world.now) if self._host in hosts else 0.0


def run_with_cut_link(protocol: str, host: int, seconds: float) -> tuple[System, list[int]]:
    """Load hosts of 100 Mbit/s. Return the system and the number of replies in each second."""
    config = WorkloadConfig(
        **PROFILES["ethernet-100mbit"],  # type: ignore[arg-type]
        protocol=protocol,
        clients=1000,
        request_bytes=1024,
        window=4,
        dissemination_window=4,
    )
    world = HostSimulator(config)
    system = System(config, world=world)
    world.run(CUT_S)
    world.network.slowed_s = CutLink(world, host, seconds)
    world.run(LOAD_S - CUT_S)
    assert system.settle(60.0)
    assert system.verdict() == "ok"
    (clients,) = system.clients
    bins = clients.latencies.table().completed.tolist()
    return system, [sum(bins[i : i + BINS_PER_S]) for i in range(0, len(bins), BINS_PER_S)]


@pytest.mark.parametrize("protocol", ["jpaxos", "spaxos"])
@pytest.mark.parametrize(("host", "seconds"), [(0, 1.5), (1, 0.5)])
@pytest.mark.long
def test_throughput_recovers_after_a_link_is_restored(
    protocol: str, host: int, seconds: float
) -> None:
    """Interfaces of 100 Mbit/s once stayed full of responses that were no longer needed."""
    _, completed_rps = run_with_cut_link(protocol, host, seconds)
    assert completed_rps[int(LOAD_S) - 2] > 0.8 * completed_rps[0], completed_rps


@pytest.mark.long
def test_delayed_payloads_are_not_fetched() -> None:
    system, _ = run_with_cut_link("spaxos", 1, 3.0)
    fetched = sum(each.counts()["payloads_fetched"] for each in system.replicas.values())
    assert fetched < 50


@pytest.mark.system
@pytest.mark.parametrize(("protocol", "rps"), [("jpaxos", 150), ("spaxos", 600), ("mandator", 600)])
@pytest.mark.sampled(every=3)
def test_slow_links_are_not_filled_with_copies(protocol: str, rps: int) -> None:
    """Once, batches were resent before the first copy had left. Then hardly any was ordered."""
    config = WorkloadConfig(
        **PROFILES["ethernet-10mbit"],  # type: ignore[arg-type]
        protocol=protocol,
        replicas=5,
        clients=1000,
        request_bytes=1024,
    )
    world = HostSimulator(config)
    system = System(config, world=world)
    world.run(8.0)
    before = system.completed
    world.run(4.0)
    assert system.completed - before > 4.0 * rps
