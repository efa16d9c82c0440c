"""PigRaft: a relay can vote only if it has the entries that the relays before it passed on."""

import pytest

from actors.protocols.config import WorkloadConfig
from actors.protocols.messages import Votes
from actors.protocols.relays.pigraft import PROTOCOL, RelayedAppend, RelayEntry
from actors.simulation.network import Network
from actors.simulation.recording import Recording
from actors.simulation.simulator import Simulator
from actors.simulation.system import System
from tests.actors.protocols.manual_network import replica, replied
from tests.actors.protocols.restartable_system import RestartableSystem
from tests.support.simulated import measure


def test_a_relay_votes_for_an_early_entry_as_soon_as_the_one_before_arrives() -> None:
    nodes = RestartableSystem("pigraft", window=2)
    nodes.ask(0, (1, 1))
    nodes.ask(0, (2, 1))
    first, second = nodes.lose(RelayEntry)
    assert first.receiver != second.receiver
    nodes.arrive([second])
    nodes.lose(RelayedAppend)
    assert nodes.on_wire(to=replica(0)) == []
    nodes.arrive([first])
    nodes.deliver(RelayedAppend)
    votes = [each.message for each in nodes.on_wire(sender=second.receiver, to=replica(0))]
    assert votes == [Votes(0, 1, [second.receiver.number])]
    assert replied(nodes.settle_for_clients()) == [(1, 1), (2, 1)]


def replies_in(system: System, seconds: float) -> int:
    before = system.completed
    system.world.run(seconds)
    return system.completed - before


@pytest.mark.parametrize("setting", [{}, {"retransmit_timeout_ms": 500}, {"catch_up_delay_ms": 20}])
def test_a_broken_link_between_relays_costs_no_throughput(setting: dict[str, int]) -> None:
    """If catch-up is faster than the timeout of the leader, no relay is ever late."""
    config = WorkloadConfig(protocol="pigraft", replicas=3, clients=2, **setting)
    system = System(config, Network(0.005, 0.005))
    before = replies_in(system, 1)
    system.cut(1, 2)
    system.world.run(1.5)
    assert replies_in(system, 1) >= 0.95 * before


def relays_in(system: System, recording: Recording, seconds: float) -> set[int]:
    first = len(recording.messages)
    system.world.run(seconds)
    sent = recording.messages[first:]
    return {each.receiver.number for each in sent if isinstance(each.message, RelayEntry)}


def recorded(replicas: int) -> tuple[System, Recording]:
    config = WorkloadConfig(
        protocol="pigraft",
        replicas=replicas,
        clients=1,
        catch_up_delay_ms=20,
        protocol_options="relay_groups=1",
    )
    recording = Recording()
    world = Simulator(1, Network(0.005, 0.005), recording=recording, messages=PROTOCOL.messages)
    return System(config, world=world), recording


def test_relays_take_turns_again_once_their_link_is_back() -> None:
    system, recording = recorded(5)
    system.cut(1, 2)
    system.world.run(2.5)
    assert relays_in(system, recording, 0.5) == {3, 4}
    system.reconnect()
    system.world.run(0.5)
    assert relays_in(system, recording, 0.5) == {1, 2, 3, 4}


def test_the_other_members_take_turns_if_one_has_crashed() -> None:
    system, recording = recorded(5)
    system.crash(2)
    system.world.run(1.5)
    assert relays_in(system, recording, 0.5) == {1, 3, 4}


@pytest.mark.long
def test_a_full_window_on_slow_disks_needs_no_retransmission() -> None:
    """Followers learn commits late, so the leader's window reaches beyond theirs."""
    hosts = {"replicas": 9, "network_delay_ms": 0.1, "disk": "cloud-volume", "crash_model": "full"}
    batches = {"window": 16, "batch_bytes_max": 2**17, "frame_bytes_max": 2**22}
    load = {"clients": 200, "request_bytes": 16_000, "warmup_s": 0.1, "duration_s": 0.4}
    run = measure(protocol="pigraft", **hosts, **batches, **load)
    assert run["latency_ms_p99"] < WorkloadConfig().catch_up_delay_ms
