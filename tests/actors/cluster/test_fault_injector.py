"""Tests of `FaultInjector` with fake actors, without Ray, in virtual time."""

import asyncio
from collections.abc import Callable, Collection

import pytest
from msgspec.structs import replace

from actors.cluster import fault_injector
from actors.cluster.actor_group import ActorGroup, Member
from actors.cluster.fault_injector import LOAD_HAS_ENDED, FaultInjector
from actors.cluster.slow_hosts import SlowHosts, refuse_real_speeds
from actors.faults.schedule import EventRow, FaultSchedule, parse
from actors.protocols.config import WorkloadConfig
from actors.protocols.types import NodeId
from actors.transport.transport import DROP, TransportAddress
from tests.support.fake_actors import Actor
from tests.support.virtual_clock import TIME_OF_LOOP, run_in_virtual_time

HOSTS = 3
TIMEOUT_S = 120.0
"""Timeout of each test, in seconds."""
LOAD_S = 0.3


@pytest.fixture(autouse=True)
def _virtual_time(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(fault_injector, "time", TIME_OF_LOOP)


CONFIGS = {
    protocol: WorkloadConfig(protocol=protocol, replicas=HOSTS, crash_model="epoch")
    for protocol in ("jpaxos", "spaxos")
}


def replica(number: int) -> NodeId:
    return NodeId("replica", number)


class Lifecycle:
    """Replaces `ActorLifecycle`: starts and kills fake actors at once, and logs the calls."""

    leader = view = 0

    def __init__(self, addresses: Collection[NodeId]) -> None:
        self.group = ActorGroup()
        self.log: list[tuple[str, list[NodeId]]] = []
        self.actors: dict[NodeId, Actor] = {}
        self.lost: set[int] = set()
        for address in addresses:
            self._join(address)

    def _join(self, address: NodeId) -> None:
        self.actors[address] = Actor(wait_recovered=True, is_leader=True)
        self._add(address, self.actors[address])

    def _add(self, address: NodeId, actor: Actor) -> None:
        self.group.members[address] = Member(actor, "n1", 7, TransportAddress("", 0))

    async def kill(self, addresses: Collection[NodeId]) -> bool:
        killed = [address for address in addresses if address in self.group.members]
        self.log.append(("kill", killed))
        for address in killed:
            self.group.members.pop(address).handle.die()
        return bool(killed)

    def actors_on_node_of(self, host: int) -> list[NodeId]:
        """Return the actors on the Ray node of a host. The client actor shares the last node."""
        client_actors = [NodeId("client_actor", 0)] if host == HOSTS - 1 else []
        both = [NodeId("replica", host), NodeId("coordinator", host)]
        return [each for each in [*both, *client_actors] if each in self.group.members]

    async def kill_node(self, host: int) -> bool:
        self.log.append(("kill node", self.actors_on_node_of(host)))
        for address in self.actors_on_node_of(host):
            self.group.members.pop(address).handle.die()
        is_new = host not in self.lost
        self.lost.add(host)
        return is_new

    def can_restart(self, address: NodeId) -> bool:
        return address not in self.group.members and address.number not in self.lost

    async def create(self, addresses: Collection[NodeId]) -> None:
        self.log.append(("create", list(addresses)))
        for address in addresses:
            self._join(address)

    async def join_run(self, addresses: Collection[NodeId], ago_s: float) -> None:
        assert 0 < ago_s < TIMEOUT_S
        self.log.append(("admit", list(addresses)))

    async def set_paused(self, addresses: Collection[NodeId], is_paused: bool) -> bool:
        running = [self.group.members[address] for address in self.group.running(addresses)]
        changed = [member for member in running if member.is_paused != is_paused]
        for member in changed:
            member.is_paused = is_paused
        return bool(changed)


class Play:
    """Injects the faults in `words` during a load, and records the events."""

    def __init__(
        self,
        words: str,
        protocol: str = "jpaxos",
        begin: Callable[[Lifecycle], None] = lambda _: None,
        window_start_s: float = 0.0,
        egress_mbit_s: float = 0.0,
    ) -> None:
        self.collected: list[NodeId] = []
        self.events: list[EventRow] = []
        config = replace(CONFIGS[protocol], egress_mbit_s=egress_mbit_s)
        schedule = FaultSchedule(parse(words), window_s=LOAD_S, replicas=HOSTS)

        async def collect(addresses: Collection[NodeId]) -> None:
            group = self.lifecycle.group
            running = group.running(addresses)
            self.collected += [each for each in running if not group.members[each].is_paused]

        async def run() -> None:
            roles = ("replica", "coordinator") if protocol == "spaxos" else ("replica",)
            hosts = [NodeId(role, host) for host in range(HOSTS) for role in roles]
            self.lifecycle = Lifecycle([*hosts, NodeId("client_actor", 0)])
            injector = FaultInjector(
                self.lifecycle,
                schedule,
                config,
                window_start_s=window_start_s,
                collect=collect,
                events=self.events,
                slow_hosts=SlowHosts(config, self.lifecycle, refuse_real_speeds),
            )
            begin(self.lifecycle)
            async with asyncio.timeout(TIMEOUT_S), self.lifecycle.group.run_supervised():
                await injector.run(window_start_s + LOAD_S)

        run_in_virtual_time(run())

    @property
    def logged(self) -> list[tuple[str, ...]]:
        """The event, its target and its details, if any, of each row, in order."""
        assert self.events == sorted(self.events, key=lambda row: row[0])
        return [tuple(filter(None, row[1:])) for row in self.events]


def test_an_empty_schedule_has_no_effect() -> None:
    assert Play("").logged == []


def test_faults_are_timed_from_the_window_and_events_from_the_load() -> None:
    ((time_s, *_),) = Play("0.1 kill host 1", window_start_s=0.1).events
    assert time_s >= 0.2


def test_killing_a_host_collects_measurements_and_kills_both_actors() -> None:
    both = [replica(1), NodeId("coordinator", 1)]
    play = Play("0 kill host 1", "spaxos")
    assert play.logged == [("kill", "host-1")]
    assert play.lifecycle.log == [("kill", both)]
    assert play.collected == both


def test_an_actor_that_is_killed_during_a_pause_was_measured_before() -> None:
    play = Play("0 pause replica 1; 0.05 kill it")
    assert play.logged == [("pause", "replica-1"), ("kill", "replica-1")]
    assert play.collected == [replica(1)]


def test_killing_a_ray_node_kills_every_actor_on_it() -> None:
    all_actors = [replica(2), NodeId("coordinator", 2), NodeId("client_actor", 0)]
    play = Play("0 kill node 2; +0 kill it", "spaxos")
    assert play.logged == [("kill", "node-2")]
    assert play.lifecycle.log == [("kill node", all_actors), ("kill node", [])]
    assert play.collected == all_actors


def test_an_actor_does_not_restart_on_a_killed_node() -> None:
    play = Play("0 kill host 1; 0.05 kill node 1; 0.1 restart host 1; +0 kill host 2")
    assert play.logged == [("kill", "host-1"), ("kill", "node-1"), ("kill", "host-2")]


def test_faults_of_killed_actors_and_restarts_of_running_ones_have_no_effect() -> None:
    words = "; ".join(
        f"0.0{time} {verb} replica 1"
        for time, verb in enumerate(["kill", "kill", "pause", "resume", "suspect"], 1)
    )
    play = Play(f"0 restart replica 1; {words}; 0.06 resume replica 2")
    assert play.logged == [("kill", "replica-1")]


def test_the_next_event_waits_until_a_restarted_host_has_rejoined() -> None:
    play = Play("0 kill host 1; +0 restart it; +0 kill it", "spaxos")
    both = [replica(1), NodeId("coordinator", 1)]
    assert play.lifecycle.log == [("kill", both), ("create", both), ("admit", both), ("kill", both)]
    logged = [
        ("kill", "host-1"),
        ("restart", "host-1"),
        ("recovered", "host-1"),
        ("kill", "host-1"),
    ]
    assert play.logged == logged


def test_nothing_follows_a_restart_that_never_completes() -> None:
    def begin(lifecycle: Lifecycle) -> None:
        lifecycle._join = lambda address: lifecycle._add(address, Actor(wait_recovered=False))

    play = Play("0 kill host 1; +0 restart it; +0 kill host 2", begin=begin)
    assert play.logged == [("kill", "host-1"), ("restart", "host-1")]


def test_a_host_killed_during_its_restart_is_not_recorded_as_restarted() -> None:
    def begin(lifecycle: Lifecycle) -> None:
        create = lifecycle.create

        async def create_and_kill(addresses: Collection[NodeId]) -> None:
            await create(addresses)
            await lifecycle.kill(addresses)

        lifecycle.create = create_and_kill

    play = Play("0 kill host 1; +0 restart it; +0 kill host 2", begin=begin)
    assert play.logged == [("kill", "host-1")]


def test_the_leader_is_chosen_when_the_event_is_due() -> None:
    def begin(lifecycle: Lifecycle) -> None:
        lifecycle.actors[replica(2)].open["wait_for_leadership"].set_result(5)

    play = Play("0.1 kill replica leader; 0.1 kill replica follower", begin=begin)
    assert play.logged == [
        ("view", "replica-2", "view 5"),
        ("kill", "replica-2"),
        ("kill", "replica-0"),
    ]


def test_older_views_are_not_recorded() -> None:
    def begin(lifecycle: Lifecycle) -> None:
        lifecycle.actors[replica(2)].open["wait_for_leadership"].set_result(5)
        lifecycle.actors[replica(1)].open["wait_for_leadership"].set_result(4)

    logged = Play("0.1 kill client_actor 0", begin=begin).logged
    assert [event for event in logged if event[0] == "view"][-1] == ("view", "replica-2", "view 5")


def test_a_suspicion_is_sent_to_the_replica() -> None:
    play = Play("0 suspect replica follower")
    assert play.logged == [("suspect", "replica-1")]
    assert play.lifecycle.actors[replica(1)].called("suspect_leader") == [[]]


def test_equal_faults_that_are_due_together_run_in_parallel() -> None:
    """All three kills begin before the first one ends."""
    order = []

    def begin(lifecycle: Lifecycle) -> None:
        kill = lifecycle.kill

        async def kill_slowly(addresses: Collection[NodeId]) -> None:
            order.append("begin")
            await asyncio.sleep(0)
            await kill(addresses)
            order.append("end")

        lifecycle.kill = kill_slowly

    Play("0.1 kill host 0; 0.1 kill host 1; 0.1 kill host 2", begin=begin)
    assert order == ["begin"] * HOSTS + ["end"] * HOSTS


# --- Links ----------------------------------------------------------------------------------------


def delays(play: Play, sender: NodeId) -> dict[NodeId, set[float]]:
    """Return all delays that were set at a replica, by receiver."""
    found: dict[NodeId, set[float]] = {}
    for (links,) in play.lifecycle.actors[sender].called("set_link_delays"):
        for (host, receiver), delay_ms in links.items():
            if host == sender.number:
                found.setdefault(replica(receiver), set()).add(delay_ms)
    return found


def cuts(play: Play, sender: NodeId) -> set[NodeId]:
    return {receiver for receiver, delays_ms in delays(play, sender).items() if DROP in delays_ms}


R0, R1, R2 = map(replica, range(HOSTS))


@pytest.mark.parametrize(
    ("words", "expected"),
    [
        ("cut host 0", [{R1, R2}, {R0}, {R0}]),
        ("cut host 0 from host 2", [{R2}, set(), {R0}]),
        ("cut host 0 from host 2 one-way", [{R2}, set(), set()]),
    ],
)
def test_a_cut_drops_messages_at_the_sender(words: str, expected: list[set[NodeId]]) -> None:
    play = Play(f"0 {words}")
    assert [cuts(play, each) for each in (R0, R1, R2)] == expected
    assert not play.lifecycle.actors[NodeId("client_actor", 0)].calls


def test_a_slow_link_has_one_direction_and_its_latest_delay() -> None:
    play = Play("0 slow host 0 by 5ms; 0.05 slow host 0 to host 1 by 7ms", "spaxos")
    assert delays(play, R0) == {R1: {5.0, 7.0}, R2: {5.0}}
    assert delays(play, R1) == delays(play, R2) == {}
    calls = play.lifecycle.actors[R0].called("set_link_delays")
    assert play.lifecycle.actors[NodeId("coordinator", 0)].called("set_link_delays") == calls
    details = [detail for *_, detail in play.events]
    assert details == ["by 5ms", "to host 1 by 7ms", LOAD_HAS_ENDED]


def test_a_restarted_host_has_the_current_link_faults() -> None:
    play = Play("0 cut host 0 from host 2; 0.05 slow host 0 by 5ms; 0.1 kill host 0; +0 restart it")
    assert cuts(play, R0) == {R2}
    assert delays(play, R0)[R1] == {5.0}


def test_a_host_that_restarts_after_a_heal_has_no_link_faults() -> None:
    play = Play("0 kill host 0; 0 cut host 0; 0.05 heal; 0.1 restart host 0")
    assert ("heal",) in play.logged
    assert delays(play, R0) == {}


def test_the_injector_does_not_wait_for_paused_actors() -> None:
    def begin(lifecycle: Lifecycle) -> None:
        answers, set_paused = lifecycle.actors[R0].answers, lifecycle.set_paused
        answers["set_link_delays"] = ...

        async def answer_if_resumed(addresses: Collection[NodeId], is_paused: bool) -> bool:
            if not is_paused:
                answers.pop("set_link_delays", None)
            return await set_paused(addresses, is_paused)

        lifecycle.set_paused = answer_if_resumed

    play = Play("0 pause replica 0; 0.05 cut host 0; 0.1 resume replica 0", begin=begin)
    assert play.logged[:2] == [("pause", "replica-0"), ("cut", "host-0")]
    assert cuts(play, R0) == {R1, R2}


@pytest.mark.parametrize("end", ["; 0.1 resume it", "; 0.1 kill it", ""])
def test_modelled_hosts_are_told_when_a_pause_begins_and_ends(end: str) -> None:
    play = Play(f"0 pause host 1{end}", egress_mbit_s=10)
    assert play.lifecycle.actors[R0].called("set_paused_peers") == [[{R1}], [set()]]


def test_a_restarted_modelled_host_is_told_who_is_paused() -> None:
    play = Play("0 kill host 0; 0.05 pause host 1; 0.1 restart host 0", egress_mbit_s=10)
    assert play.lifecycle.actors[R0].called("set_paused_peers") == [[{R1}], [set()]]


def test_the_end_of_the_load_resumes_actors_and_restores_links() -> None:
    play = Play("0 pause host 1; 0 cut host 2; 0.1 kill host 0")
    assert play.logged[-2:] == [("resume", "replica-1", LOAD_HAS_ENDED), ("heal", LOAD_HAS_ENDED)]
    assert play.events[-2][0] >= LOAD_S
    assert not any(each.is_paused for each in play.lifecycle.group.members.values())
    for up in (R1, R2):
        assert play.lifecycle.actors[up].calls[-1] == ("set_link_delays", {})
