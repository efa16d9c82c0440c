"""Tests of `Clock` and `DelayQueue`, with a time that the test sets."""

import asyncio
from collections.abc import Callable
from unittest.mock import Mock

import pytest
from hypothesis import given
from hypothesis import strategies as st

from actors.transport import clock as clock_module
from actors.transport.clock import TIMER_RESOLUTION_S, Clock, DelayQueue
from tests.support.virtual_clock import VirtualClock


class Machine:
    """A clock that stands still, and an event loop that records calls and their delays."""

    def __init__(self) -> None:
        self.time_s = 100.0
        self.calls: list[tuple[float, Callable[..., object], tuple[object, ...]]] = []

    def monotonic(self) -> float:
        return self.time_s

    def call_later(self, delay_s: float, act: Callable[..., object], *arguments: object) -> Mock:
        self.calls.append((delay_s, act, arguments))
        return Mock(cancel=self.calls.pop)


@pytest.fixture
def machine(monkeypatch: pytest.MonkeyPatch) -> Machine:
    machine = Machine()
    monkeypatch.setattr(clock_module, "time", machine)
    monkeypatch.setattr(asyncio, "get_running_loop", lambda: machine)
    return machine


def test_the_clock_uses_the_monotonic_time_of_the_machine(machine: Machine) -> None:
    clock = Clock()
    assert clock.now() == 100.0
    clock.call_at(100.25, print, "due")
    assert machine.calls == [(0.25, print, ("due",))]


def test_a_second_of_a_dilated_run_takes_longer(machine: Machine) -> None:
    clock = Clock(dilation=4.0)
    began_at = clock.now()
    clock.call_at(began_at + 0.5, print)
    assert [delay_s for delay_s, _, _ in machine.calls] == [2.0]
    machine.time_s += 2.0
    assert clock.now() == began_at + 0.5


def test_dilation_makes_timers_finer_in_time_of_the_run(machine: Machine) -> None:
    assert Clock(dilation=4.0).resolution_s == TIMER_RESOLUTION_S / 4


def test_a_call_for_a_past_time_is_made_at_once(machine: Machine) -> None:
    Clock(dilation=4.0).call_at(0.0, print)
    assert [delay_s for delay_s, _, _ in machine.calls] == [0.0]


def test_a_call_can_be_cancelled(machine: Machine) -> None:
    Clock().call_at(101.0, print).cancel()
    assert machine.calls == []


# --- Queues, in virtual time ---


class Rig:
    """A queue whose deliveries are recorded with their times."""

    def __init__(self, resolution_s: float = 0.0) -> None:
        self.clock = VirtualClock()
        self.clock.resolution_s = resolution_s
        self.delivered: list[tuple[float, str]] = []
        self.queue = DelayQueue(self.clock)
        self.then: dict[str, str] = {}
        """The item to put when another one is delivered, by that item."""

    def put(self, due_at: float, thing: str, size: int) -> None:
        self.queue.put(due_at, size, lambda: self.deliver(thing))

    def deliver(self, thing: str) -> None:
        self.delivered.append((self.clock.now(), thing))
        if thing in self.then:
            self.put(self.clock.now(), self.then[thing], 1)
        if thing == "bad":
            raise ValueError(thing)


def test_an_item_is_delivered_when_it_is_due() -> None:
    rig = Rig()
    rig.put(1.0, "a", 1)
    rig.put(3.0, "b", 1)
    rig.clock.run(2.0)
    assert rig.delivered == [(1.0, "a")]
    rig.clock.run(3.0)
    assert rig.delivered == [(1.0, "a"), (3.0, "b")]


def test_items_that_are_due_now_are_delivered_immediately() -> None:
    rig = Rig()
    rig.put(0.0, "a", 1)
    assert rig.delivered == [(0.0, "a")]


def test_no_item_overtakes_an_earlier_one() -> None:
    rig = Rig()
    rig.put(2.0, "a", 1)
    rig.put(1.0, "b", 1)
    rig.clock.run(5.0)
    assert rig.delivered == [(2.0, "a"), (2.0, "b")]


def test_items_may_be_early_by_the_resolution_of_the_clock() -> None:
    rig = Rig(resolution_s=0.5)
    rig.put(0.5, "a", 1)
    rig.put(0.6, "b", 1)
    assert rig.delivered == [(0.0, "a")]


def test_waiting_bytes_and_delivered_items_are_counted() -> None:
    rig = Rig()
    rig.put(0.0, "at once", 7)
    rig.put(1.0, "a", 10)
    rig.put(2.0, "b", 5)
    assert (rig.queue.bytes, rig.queue.delivered) == (15, 1)
    rig.clock.run(1.0)
    assert (rig.queue.bytes, rig.queue.delivered) == (5, 2)
    rig.clock.run(2.0)
    assert (rig.queue.bytes, rig.queue.delivered) == (0, 3)


def test_lateness_adds_up_without_early_items() -> None:
    rig = Rig(resolution_s=0.5)
    rig.put(0.25, "early", 1)
    rig.clock.run(10.0)
    rig.put(7.0, "3 s late", 1)
    rig.put(9.0, "1 s late", 1)
    assert len(rig.delivered) == 3
    assert rig.queue.total_lateness_s == 4.0


def test_flush_delivers_every_item_once() -> None:
    rig = Rig()
    rig.put(5.0, "a", 1)
    rig.put(6.0, "b", 1)
    rig.queue.flush()
    assert rig.delivered == [(0.0, "a"), (0.0, "b")]
    rig.clock.run(10.0)
    assert len(rig.delivered) == 2


def test_a_delivery_may_add_another_item() -> None:
    rig = Rig()
    rig.then = {"a": "c"}
    rig.put(1.0, "a", 1)
    rig.put(1.0, "b", 1)
    rig.put(2.0, "d", 1)
    rig.clock.run(5.0)
    assert [thing for _, thing in rig.delivered] == ["a", "b", "d", "c"]


def test_a_long_chain_of_deliveries_does_not_recurse() -> None:
    rig = Rig()
    rig.then = {str(n): str(n + 1) for n in range(5000)}
    rig.put(0.0, "0", 1)
    assert len(rig.delivered) == 5001


def test_a_queue_has_no_more_than_one_timer() -> None:
    """Also if deliveries add items. Otherwise the number of timers could grow without end."""
    rig = Rig()

    def put_two_later(_: str) -> None:
        if len(rig.delivered) < 100:
            for after_s in (1.0, 2.0):
                rig.put(rig.clock.now() + after_s, "again", 1)
        rig.delivered.append((rig.clock.now(), ""))

    rig.deliver = put_two_later
    rig.put(1.0, "first", 1)
    for now in range(50):
        rig.clock.run(float(now))
        assert len(rig.clock._calls) <= 1


def test_a_delivery_that_fails_does_not_stop_the_others() -> None:
    rig = Rig()
    rig.put(1.0, "bad", 1)
    rig.put(1.0, "a", 1)
    rig.put(2.0, "b", 1)
    with pytest.raises(ValueError, match="bad"):
        rig.clock.run(5.0)
    rig.clock.run(5.0)
    assert [thing for _, thing in rig.delivered] == ["bad", "a", "b"]
    assert rig.queue.bytes == 0


@given(st.lists(st.tuples(st.floats(0, 10), st.floats(0, 10)), max_size=30))
def test_items_are_in_order_and_never_early(puts: list[tuple[float, float]]) -> None:
    """Items are added at random times and due at random times."""
    rig = Rig()
    for number, (at, due_at) in enumerate(puts):
        rig.clock.call_at(at, rig.put, due_at, str(number), 1)
    rig.clock.run(20.0)
    put_in_order = sorted(range(len(puts)), key=lambda number: puts[number][0])
    assert [thing for _, thing in rig.delivered] == [str(number) for number in put_in_order]
    assert all(time >= puts[int(thing)][1] for time, thing in rig.delivered)
