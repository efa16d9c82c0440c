"""Tests of links between simulated hosts: when messages, and the ends of connections, arrive."""

from types import SimpleNamespace

import pytest

from actors.faults.schedule import FaultSchedule, parse
from actors.host_limits.backlogs import SOCKET_BUFFER_BYTES
from actors.protocols.config import WorkloadConfig
from actors.protocols.messages import Message, Redirect, Requests
from actors.protocols.node import Effect, EffectBuffer
from actors.protocols.types import NodeId
from actors.simulation.host_simulator import HostSimulator
from actors.simulation.run import simulate_run

REGIONS = "paris tokyo 220, paris ohio 90, tokyo ohio 150"
PARIS, TOKYO, OHIO = (NodeId("coordinator", host) for host in range(3))
CLIENTS_IN_OHIO = NodeId("client_actor", 2)


class Peer:
    """Records what arrives, and when. Sends numbered messages."""

    def __init__(self, world: HostSimulator) -> None:
        self.arrived: list[tuple[int | str, float]] = []
        self._world = world
        self._out = EffectBuffer()
        self.executor = SimpleNamespace(executed_here=0)

    def send(self, to: NodeId, number: int) -> None:
        self._out.send(to, Redirect(number))

    def fill_buffer_of(self, to: NodeId) -> None:
        self._out.send(to, Requests(bytes(SOCKET_BUFFER_BYTES)))

    def start(self, now: float) -> None:
        """Do nothing."""

    def on_message(self, sender: NodeId, message: Message, now: float) -> None:
        if isinstance(message, Redirect):
            self.arrived.append((message.leader, self._now_ms))

    def on_disconnect(self, peer: NodeId, now: float) -> None:
        self.arrived.append((f"{peer} is gone", self._now_ms))

    @property
    def _now_ms(self) -> float:
        return round(1e3 * self._world.now, 3)

    def on_timer(self, name: str, now: float) -> None:
        """Do nothing."""

    def drain(self) -> list[Effect]:
        return list(self._out.drain())

    def gauges(self) -> dict[str, float]:
        return {}

    def counts(self) -> dict[str, float]:
        return {}


class Hosts:
    """Three hosts in three regions, 1 ms from the network, and clients in the last region."""

    def __init__(self, **settings: object) -> None:
        settings = {"network_delay_ms": 1.0, "regions": REGIONS, **settings}
        self.world = HostSimulator(WorkloadConfig(**settings))  # type: ignore[arg-type]
        self.peers = {each: Peer(self.world) for each in (PARIS, TOKYO, OHIO, CLIENTS_IN_OHIO)}
        for address, peer in self.peers.items():
            self.world.add(address, peer)

    def send(self, sender: NodeId, to: NodeId, number: int) -> None:
        self.peers[sender].send(to, number)
        self.world.drain(sender)


def test_a_crash_is_noticed_behind_the_messages_sent_before_it() -> None:
    """They take 1 ms and half the round trip of the regions.

    In virtual time, clients also wait here for the 1 ms that their requests do not take.
    """
    hosts = Hosts()
    hosts.send(PARIS, TOKYO, 7)
    hosts.world.crash(PARIS)
    hosts.world.run(1.0)
    assert hosts.peers[TOKYO].arrived == [(7, 111.0), ("coordinator-0 is gone", 111.0)]
    assert hosts.peers[OHIO].arrived == [("coordinator-0 is gone", 46.0)]
    assert hosts.peers[CLIENTS_IN_OHIO].arrived == [("coordinator-0 is gone", 47.0)]


def test_messages_that_had_not_left_the_host_are_lost_with_it() -> None:
    """At 1 Mbit/s, each of these takes more than 10 us to leave."""
    hosts = Hosts(egress_mbit_s=1.0)
    hosts.send(PARIS, TOKYO, 7)
    hosts.world.crash(PARIS)
    hosts.world.run(1.0)
    assert hosts.peers[TOKYO].arrived == [("coordinator-0 is gone", 111.0)]


def test_a_crash_behind_a_cut_is_noticed_when_the_link_is_back() -> None:
    """TCP repeats the end of a connection, here every 200 ms."""
    hosts = Hosts()
    hosts.world.network.partition([PARIS], [TOKYO])
    hosts.world.crash(PARIS)
    hosts.world.run(0.5)
    assert not hosts.peers[TOKYO].arrived
    hosts.world.network.reconnect()
    hosts.world.run(0.5)
    assert hosts.peers[TOKYO].arrived == [("coordinator-0 is gone", 711.0)]


def test_messages_do_not_overtake_earlier_ones_on_a_link_that_was_slow() -> None:
    hosts = Hosts()
    hosts.world.network.slow([PARIS], [TOKYO], 0.5)
    hosts.send(PARIS, TOKYO, 1)
    hosts.world.run(0.1)
    hosts.world.network.reconnect()
    hosts.send(PARIS, TOKYO, 2)
    hosts.world.run(1.0)
    assert hosts.peers[TOKYO].arrived == [(1, 611.0), (2, 611.0)]


def test_messages_within_a_host_keep_their_order() -> None:
    """The first waits for the CPU time of an executed request, and the second for none."""
    hosts = Hosts(cpu_us_per_executed_request=5000.0)
    replica = NodeId("replica", 0)
    hosts.peers[replica] = Peer(hosts.world)
    hosts.world.add(replica, hosts.peers[replica])
    hosts.peers[replica].executor.executed_here = 1
    hosts.send(replica, PARIS, 1)
    hosts.send(replica, PARIS, 2)
    hosts.world.run(1.0)
    assert hosts.peers[PARIS].arrived == [(1, 5.0), (2, 5.0)]


def with_backlog_for_tokyo() -> Hosts:
    """Return hosts on which message 7 from paris waits behind a full socket buffer."""
    hosts = Hosts(egress_mbit_s=100.0)
    hosts.world.pause(TOKYO)
    hosts.peers[PARIS].fill_buffer_of(TOKYO)
    hosts.world.drain(PARIS)
    hosts.send(PARIS, TOKYO, 7)
    hosts.world.run(1.0)
    return hosts


def test_a_backlog_leaves_only_while_both_ends_run() -> None:
    hosts = with_backlog_for_tokyo()
    hosts.world.pause(PARIS)
    hosts.world.resume(TOKYO)
    hosts.world.run(1.0)
    hosts.world.resume(PARIS)
    hosts.world.run(1.0)
    assert hosts.peers[TOKYO].arrived == [(7, pytest.approx(2111.0, abs=0.01))]


@pytest.mark.parametrize("crashed", [PARIS, TOKYO], ids=["sender", "receiver"])
def test_a_backlog_is_lost_in_a_crash_of_either_end(crashed: NodeId) -> None:
    hosts = with_backlog_for_tokyo()
    hosts.world.crash(crashed)
    hosts.peers[crashed] = Peer(hosts.world)
    hosts.world.add(crashed, hosts.peers[crashed])
    hosts.world.resume(TOKYO)
    hosts.send(PARIS, TOKYO, 8)
    hosts.world.run(1.0)
    assert [what for what, _ in hosts.peers[TOKYO].arrived if isinstance(what, int)] == [8]


def test_a_new_leader_in_another_region_takes_as_long_as_its_messages() -> None:
    """Computed by hand. Heartbeats are 100 ms apart.

    After 46 ms ohio notices, waits for two heartbeats, and says so to tokyo, which hears it 76 ms
    later. Tokyo has lost the leader by then. It leads after a round trip of 152 ms to ohio.
    """
    config = WorkloadConfig(clients=3, client_actors=3, network_delay_ms=1.0, regions=REGIONS)
    for kill_s in (1.0, 1.037, 1.441):
        faults = FaultSchedule(parse(f"{kill_s} kill host leader"), window_s=3.0, replicas=3)
        (killed_s, *_), (leads_s, *_) = simulate_run(config, 3.0, faults).events
        assert leads_s - killed_s == pytest.approx(0.474, abs=0.002)
