"""Tests of the simulator: messages, timers, restarts, pauses, clocks and disks."""

from collections.abc import Sequence

import pytest

from actors.protocols.messages import Alive, Message
from actors.protocols.node import Effect, EffectBuffer, Throttle
from actors.protocols.types import NodeId
from actors.simulation.network import Network
from actors.simulation.simulator import Simulator
from actors.simulation.trace import Event
from tests.actors.protocols.manual_network import CLIENT_ACTOR, coordinator, replica

R0, R1, C0 = replica(0), replica(1), coordinator(0)
HELLO = Alive(0, 0, 0)


class Recorder:
    """A node that records its events. At its start it stores records, and sends `HELLO` to `to`."""

    def __init__(
        self,
        to: Sequence[NodeId] = (),
        timers: Sequence[tuple[str, float]] = (),
        records: Sequence[bytes] = (),
    ) -> None:
        self.events: list[tuple[float, object]] = []
        self._to = to
        self._timers = timers
        self._records = records
        self._out = EffectBuffer()

    def start(self, now: float) -> None:
        for record in self._records:
            self._out.store(record)
        for to in self._to:
            self._out.send(to, HELLO)
        for name, at in self._timers:
            self._out.set_timer(name, at)

    def on_message(self, sender: NodeId, message: Message, now: float) -> None:
        self.events.append((now, sender))

    def on_timer(self, name: str, now: float) -> None:
        self.events.append((now, name))

    def drain(self) -> Sequence[Effect]:
        return self._out.drain()

    def gauges(self) -> dict[str, float]:
        return {}

    def counts(self) -> dict[str, float]:
        return {}


def test_a_message_arrives_after_its_delay() -> None:
    world = Simulator(1, Network(delay_min_s=0.25, delay_max_s=0.25))
    receiver = Recorder()
    world.add(R1, receiver)
    world.add(R0, Recorder(to=[R1]))
    world.run(1.0)
    assert receiver.events == [(0.25, R0)]
    assert world.sent == {Alive: 1}
    assert world.now == 1.0


def test_a_message_within_a_host_has_no_delay_and_is_never_lost() -> None:
    world = Simulator(1, Network(loss=1.0))
    receiver = Recorder()
    world.add(C0, receiver)
    world.add(R0, Recorder(to=[C0]))
    world.run(0.0)
    assert receiver.events == [(0.0, R0)]


def test_a_timer_replaces_an_earlier_one_with_the_same_name() -> None:
    world = Simulator(1)
    node = Recorder(timers=[("a", 1.0), ("b", 1.5), ("a", 2.0)])
    world.add(R0, node)
    world.run(10.0)
    assert node.events == [(1.5, "b"), (2.0, "a")]


def test_a_timer_in_the_past_expires_at_once() -> None:
    world = Simulator(1)
    world.run(5.0)
    node = Recorder(timers=[("a", 1.0)])
    world.add(R0, node)
    world.run(1.0)
    assert node.events == [(5.0, "a")]


def test_a_crashed_node_receives_no_messages_or_timers() -> None:
    world = Simulator(1)
    node = Recorder(timers=[("a", 1.0)])
    world.add(R1, node)
    world.add(R0, Recorder(to=[R1]))
    world.crash(R1)
    world.run(5.0)
    assert node.events == []


def test_messages_sent_before_a_crash_still_arrive() -> None:
    """The last messages of a crashed leader are an important case."""
    world = Simulator(1)
    receiver = Recorder()
    world.add(R1, receiver)
    world.add(R0, Recorder(to=[R1]))
    world.crash(R0)
    world.run(1.0)
    assert [sender for _, sender in receiver.events] == [R0]


def test_actions_happen_in_order_of_time_and_then_of_creation() -> None:
    world, done = Simulator(1), []
    for name, at in (("c", 2.0), ("a", 1.0), ("b", 1.0)):
        world.schedule(at, lambda name=name: done.append((world.now, name)))
    world.run(1.5)
    assert done == [(1.0, "a"), (1.0, "b")]
    world.run(1.0)
    assert done[2:] == [(2.0, "c")]


def test_a_run_ends_as_soon_as_its_condition_is_true() -> None:
    world, done = Simulator(1), []
    for at in (1.0, 2.0, 3.0):
        world.schedule(at, lambda at=at: done.append(at))
    assert world.run(10.0, lambda: len(done) == 2)
    assert world.now == 2.0
    assert not world.run(10.0, lambda: len(done) == 9)
    assert world.now == 12.0


# --- Restarts -----------------------------------------------------------------------------------

FIXED = {"delay_min_s": 0.25, "delay_max_s": 0.25}


def test_timers_of_a_former_incarnation_do_not_expire() -> None:
    world = Simulator(1)
    world.add(R0, Recorder(timers=[("a", 1.0), ("b", 2.0)]))
    world.crash(R0)
    node = Recorder(timers=[("b", 3.0)])
    world.add(R0, node)
    world.run(5.0)
    assert node.events == [(3.0, "b")]


@pytest.mark.parametrize(("chance", "received"), [(0.0, []), (1.0, [(0.25, R0)])])
def test_messages_to_a_former_incarnation_arrive_with_a_given_probability(
    chance: float, received: list[tuple[float, NodeId]]
) -> None:
    world = Simulator(1, Network(**FIXED, delivery_after_restart=chance))
    world.add(R1, Recorder())
    world.add(R0, Recorder(to=[R1]))
    world.crash(R1)
    node = Recorder()
    world.add(R1, node)
    world.run(1.0)
    assert node.events == received


def test_crashing_a_crashed_node_has_no_effect() -> None:
    world = Simulator(1)
    world.crash(R0)
    world.add(R0, Recorder())
    world.crash(R0)
    world.crash(R0)
    assert world.nodes == {}


# --- Pauses and slow nodes ----------------------------------------------------------------------


def test_a_paused_node_handles_missed_events_later_and_in_order() -> None:
    world = Simulator(1, Network(**FIXED))
    node = Recorder(timers=[("a", 0.5), ("b", 2.0)])
    world.add(R1, node)
    world.pause(R1)
    world.add(R0, Recorder(to=[R1, R1]))
    world.run(1.0)
    assert node.events == []
    world.resume(R1)
    world.run(2.0)
    assert node.events == [(1.0, R0), (1.0, R0), (1.0, "a"), (2.0, "b")]


def test_the_missed_events_of_a_paused_node_are_lost_in_a_crash() -> None:
    world = Simulator(1, Network(**FIXED))
    world.add(R1, Recorder())
    world.pause(R1)
    world.add(R0, Recorder(to=[R1]))
    world.run(1.0)
    world.crash(R1)
    node = Recorder()
    world.add(R1, node)
    world.resume(R1)
    world.run(1.0)
    assert node.events == []
    assert not world.process(R1).is_paused


def test_a_slow_node_needs_time_for_each_event() -> None:
    world = Simulator(1, Network(**FIXED))
    node = Recorder()
    world.add(R1, node)
    world.process(R1).busy_per_event_s = 1.0
    world.add(R0, Recorder(to=[R1, R1, R1]))
    world.run(10.0)
    assert node.events == [(0.25, R0), (1.25, R0), (2.25, R0)]


def test_a_pause_does_not_make_a_slow_node_faster() -> None:
    world = Simulator(1, Network(**FIXED))
    node = Recorder()
    world.add(R1, node)
    world.process(R1).busy_per_event_s = 1.0
    world.add(R0, Recorder(to=[R1, R1, R1, R1]))
    world.schedule(1.5, lambda: world.pause(R1))
    world.schedule(1.75, lambda: world.resume(R1))
    world.run(10.0)
    assert [at for at, _ in node.events] == [0.25, 1.25, 1.75, 2.75]


# --- Clocks -------------------------------------------------------------------------------------


@pytest.mark.parametrize("rate", [0.8, 1.25])
def test_a_node_uses_its_own_clock(rate: float) -> None:
    world = Simulator(1)
    world.process(R0).set_clock(world.now, rate, ahead_s=10.0)
    node = Recorder(timers=[("a", 11.0)])
    world.add(R0, node)
    world.run(0.99 / rate)
    assert node.events == []
    world.run(0.02 / rate)
    assert node.events == [(11.0, "a")]
    assert world.process(R0).clock_s(world.now) == pytest.approx(10.0 + rate * world.now)


def test_a_clock_never_goes_back() -> None:
    world = Simulator(1)
    node = Recorder(timers=[("a", 1.0)])
    world.add(R0, node)
    world.run(2.0)
    world.process(R0).set_clock(world.now, 0.5, ahead_s=-1.0)
    assert world.process(R0).clock_s(world.now) == 2.0
    world.crash(R0)
    world.run(1.0)
    assert world.process(R0).clock_s(world.now) == 2.0
    world.run(2.0)
    assert world.process(R0).clock_s(world.now) == 2.5


def test_a_timer_never_expires_early_on_the_clock_of_its_node() -> None:
    """With a rounding error, a node could set the same timer for ever without time passing."""
    for step in range(1, 200):
        world = Simulator(1)
        world.process(R0).set_clock(world.now, 0.7, ahead_s=1e-3 * step)
        node = Recorder(timers=[("a", 0.1 * step)])
        world.add(R0, node)
        world.run(100.0)
        ((at, _),) = node.events
        assert at >= 0.1 * step


# --- Disks --------------------------------------------------------------------------------------


def synced_world(node: Recorder) -> tuple[Simulator, Recorder]:
    """Return a simulation with `node` as R0, and the node that receives its messages as R1."""
    world = Simulator(1, Network(**FIXED))
    world.sync_max_s = 0.1
    receiver = Recorder()
    world.add(R1, receiver)
    world.add(R0, node)
    return world, receiver


def test_a_message_is_sent_when_the_record_before_it_is_synced() -> None:
    world, receiver = synced_world(Recorder(to=[R1], records=[b"a", b"b"]))
    assert world.process(R0).disk.records == []
    world.run(1.0)
    ((at, _),) = receiver.events
    assert 0.25 < at < 0.35
    assert world.process(R0).disk.records == [b"a", b"b"]


def test_an_observer_is_notified_when_a_record_is_synced() -> None:
    """Otherwise decisions that a node loses in a crash would count as violations."""
    notified: list[tuple[int, str]] = []
    world = Simulator(1, Network(**FIXED))
    node = Recorder(to=[R1], records=[b"a"])
    world.add(R0, node, lambda effects, writes: notified.append((len(effects), writes)))
    stored, no_effects = notified
    assert stored[0] > 0
    assert stored[1] == "unsynced"
    assert no_effects == (0, "unsynced")
    world.run(1.0)
    assert notified[-1] == (0, "synced")


def test_events_before_the_next_drain_count_as_not_synced() -> None:
    notified: list[str] = []
    world = Simulator(1, Network(**FIXED, coalesced_delivery=1.0))
    world.add(R1, Recorder(), lambda _, writes: notified.append(writes))
    assert notified == ["synced"]
    world.add(R0, Recorder(to=[R1]))
    world.run(FIXED["delay_max_s"])
    assert notified == ["synced", "unwritten"]
    world.run(1.0)
    assert notified == ["synced", "unwritten", "synced"]


def test_messages_that_wait_for_a_sync_are_lost_in_a_crash() -> None:
    world, receiver = synced_world(Recorder(to=[R1], records=[b"a"]))
    world.crash(R0)
    world.add(R0, Recorder())
    world.run(1.0)
    assert receiver.events == []
    assert world.process(R0).disk.records in ([], [b"a"])


def test_a_sync_of_a_paused_node_ends_when_it_is_resumed() -> None:
    world, receiver = synced_world(Recorder(to=[R1], records=[b"a"]))
    world.pause(R0)
    world.run(1.0)
    assert receiver.events == []
    world.resume(R0)
    world.run(1.0)
    assert receiver.events == [(1.25, R0)]


def test_a_node_with_a_full_disk_stops_and_sends_nothing() -> None:
    world = Simulator(1, Network(**FIXED))
    receiver = Recorder()
    world.add(R1, receiver)
    world.process(R0).disk.fill()
    world.add(R0, Recorder(to=[R1], records=[b"a"]))
    world.run(1.0)
    assert R0 not in world.nodes
    assert receiver.events == []
    assert world.process(R0).disk.records == []


# --- The log ------------------------------------------------------------------------------------


def test_the_log_has_starts_crashes_timers_and_received_and_lost_messages() -> None:
    seen: list[Event] = []
    world = Simulator(1, Network(**FIXED), log=seen.append)
    world.add(R1, Recorder(timers=[("a", 0.1)]))
    world.add(R0, Recorder(to=[R1, C0]))
    world.run(0.3)
    world.network.loss = 1.0
    world.crash(R0)
    world.add(R0, Recorder(to=[R1]))
    assert [(event.verb, event.address, event.sender) for event in seen] == [
        ("start", R1, None),
        ("start", R0, None),
        ("lose", C0, R0),  # C0 does not exist.
        ("timer", R1, None),
        ("receive", R1, R0),
        ("crash", R0, None),
        ("start", R0, None),
        ("lose", R1, R0),
    ]
    assert str(seen[4]) == f"   0.250000 replica-1     receive   from replica-0: {HELLO}"


def test_requests_wait_while_a_node_throttles_clients() -> None:
    world = Simulator(1, Network(delay_min_s=0.1, delay_max_s=0.1))
    host = Recorder()
    effects = [Throttle(True)]
    host.drain = lambda: [effects.pop()] if effects else []  # type: ignore[method-assign] # To stop reading.
    world.add(R0, host)
    world.add(CLIENT_ACTOR, Recorder(to=[R0, R0]))
    world.add(R1, Recorder(to=[R0]))
    world.run(0.5)
    assert host.events == [(0.1, R1)]
    effects.append(Throttle(False))
    world.drain(R0)
    world.run(0.5)
    assert host.events == [(0.1, R1), (0.5, CLIENT_ACTOR), (0.5, CLIENT_ACTOR)]


def test_encoded_messages_arrive_as_copies() -> None:
    world = Simulator(1, frame_bytes_max=1000)
    messages: list[Message] = []
    receiver = Recorder()
    receiver.on_message = lambda sender, message, now: messages.append(message)  # type: ignore[method-assign] # To see the message itself.
    world.add(R1, receiver)
    world.add(R0, Recorder(to=[R1]))
    world.run(1.0)
    assert messages == [HELLO]
    assert messages[0] is not HELLO


def test_a_message_larger_than_a_frame_is_an_error() -> None:
    world = Simulator(1, frame_bytes_max=2)
    with pytest.raises(AssertionError, match="fits no frame"):
        world.add(R0, Recorder(to=[R1]))
