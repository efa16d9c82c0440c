"""Tests of `NodeRunner` with a scripted node and a transport that records messages."""

import asyncio
import math
import threading
import time
from collections import deque
from collections.abc import Callable, Coroutine, Iterable, Sequence
from pathlib import Path

import pytest

from actors.protocols.messages import Accept, Alive, Decide, Message, Replies
from actors.protocols.node import Effect, ReplaceRecords, Send, SetTimer, Store, Throttle
from actors.protocols.types import LocalProtocolError, NodeId, RemoteProtocolError
from actors.runtime.journal import RecordFile
from actors.runtime.node_runner import NodeRunner
from actors.transport.codec import FrameDecoder, encode
from actors.transport.transport import TransportAddress

ME, A, B = (NodeId("replica", number) for number in range(3))
CLIENT_ACTOR = NodeId("client_actor", 0)
COORDINATOR = NodeId("coordinator", ME.number)
TIMEOUT_S = 120.0
"""Timeout of each test, in seconds."""


class ScriptedNode:
    """A node that logs its events. Each drain returns the next list of effects in `script`."""

    def __init__(self, *drains: list[Effect]) -> None:
        self.script: deque[list[Effect]] = deque(drains)
        self.log: list[object] = []
        self.refused: Message | None = None
        self.bug: Exception | None = None
        self.sampled = 0
        self.change = asyncio.Event()

    def start(self, now: float) -> None:
        self._log_event("start")

    def on_message(self, sender: NodeId, message: Message, now: float) -> None:
        if message == self.refused:
            raise RemoteProtocolError("no correct peer would say that")
        self._log_event(message)

    def on_timer(self, name: str, now: float) -> None:
        self._log_event(name)

    def drain(self) -> Sequence[Effect]:
        self._log_event("drain")
        return self.script.popleft() if self.script else []

    def gauges(self) -> dict[str, float]:
        self.sampled += 1
        self.change.set()
        if self.bug:
            raise self.bug
        return {"queue": 7.0}

    def counts(self) -> dict[str, float]:
        return {"steps": float(len(self.log))}

    async def until(self, claim: Callable[[], bool]) -> None:
        """Wait until `claim` is true. It is checked after each event."""
        while not claim():
            self.change.clear()
            await self.change.wait()

    def _log_event(self, event: object) -> None:
        self.log.append(event)
        self.change.set()
        if self.bug:
            raise self.bug


class ObservingNode(ScriptedNode):
    """A node that handles broken connections."""

    def on_disconnect(self, peer: NodeId, now: float) -> None:
        self._log_event(peer)


class MemoryTransport:
    """A transport that records its calls."""

    def __init__(self) -> None:
        self.sent: list[tuple[NodeId, list[bytes], bool]] = []
        self.throttled: list[bool] = []
        self.too_large = False
        self.decoder = FrameDecoder()
        self.sent_more = asyncio.Event()

    async def listen(self, host: str, port: int = 0) -> TransportAddress:
        return TransportAddress(host, port)

    def dial(self, peers: dict[NodeId, TransportAddress]) -> None:
        pass

    async def wait_connected(self, peers: Iterable[NodeId], timeout_s: float) -> None:
        pass

    def send(self, to: NodeId, encoded: Sequence[bytes], *, apart: bool = False) -> bool:
        if self.too_large:
            raise LocalProtocolError("larger than a frame may be")
        self.sent.append((to, list(encoded), apart))
        self.sent_more.set()
        return True

    def throttle(self, on: bool) -> None:
        self.throttled.append(on)

    def queued_bytes(self) -> int:
        return 11

    def gauges(self) -> dict[str, float]:
        return {"unix_buffer_bytes": 13}

    def counts(self) -> dict[str, float]:
        return {"network_frames_out": float(len(self.sent))}

    async def close(self) -> None:
        pass

    async def until_sent(self, calls: int) -> None:
        """Wait until `send` has been called this many times."""
        while len(self.sent) < calls:
            self.sent_more.clear()
            await self.sent_more.wait()


class SlowJournal:
    """A journal in memory. Each write waits until the test releases `may_end`."""

    def __init__(self) -> None:
        self.durable: list[bytes] = []
        self.may_end = threading.Semaphore(0)
        self.is_broken = False

    def write(self, records: Sequence[bytes], *, replace: bool, sync: bool = True) -> None:
        assert self.may_end.acquire(timeout=TIMEOUT_S)
        if self.is_broken:
            raise OSError("cannot store: the disk is full")
        self.durable = [*([] if replace else self.durable), *records]

    def counts(self) -> dict[str, float]:
        return {"syncs": 3.0}


class Rig:
    """A `NodeRunner` between a scripted node and a fake transport."""

    def __init__(
        self, *drains: list[Effect], me: NodeId = ME, journal: RecordFile | None = None
    ) -> None:
        self.node = ScriptedNode(*drains)
        self.transport = MemoryTransport()
        self.runner = NodeRunner(me, self.node, lambda _: self.transport, journal)

    def receive(self, *messages: Message, sender: NodeId = A) -> None:
        self.runner._has_started = True  # `start` would drain the node and use up a script entry.
        self.runner.received(sender, list(messages), [len(encode(each)) for each in messages])


def run(test: Callable[[], Coroutine[None, None, None]]) -> None:
    asyncio.run(asyncio.wait_for(test(), TIMEOUT_S))


# --- Events and effects ---------------------------------------------------------------------------


def test_starting_drains_the_node_until_nothing_is_left() -> None:
    async def test() -> None:
        rig = Rig([Send((A,), Accept(0, 0))], [Send((A,), Accept(0, 1))], [])
        rig.runner.start()
        assert rig.node.log == ["start", "drain", "drain", "drain"]
        assert [encoded for _, encoded, _ in rig.transport.sent] == [
            [encode(Accept(0, 0))],
            [encode(Accept(0, 1))],
        ]

    run(test)


def test_a_node_handles_all_messages_of_a_read_before_it_is_drained() -> None:
    async def test() -> None:
        rig = Rig()
        rig.receive(Accept(0, 0), Accept(0, 1), Decide(0, 2))
        assert rig.node.log == [Accept(0, 0), Accept(0, 1), Decide(0, 2), "drain"]

    run(test)


def test_messages_before_the_start_are_dropped() -> None:
    """Otherwise a restarted coordinator could send batches with ids that it has used before."""

    async def test() -> None:
        rig = Rig()
        rig.runner.received(A, [Accept(0, 0)], [len(encode(Accept(0, 0)))])
        rig.runner.start()
        assert rig.node.log == ["start", "drain"]

    run(test)


def test_started_nodes_with_on_disconnect_are_notified_of_broken_connections() -> None:
    async def test() -> None:
        node = ObservingNode()
        runner = NodeRunner(ME, node, lambda _: MemoryTransport())
        runner.disconnected(A)
        runner.start()
        runner.disconnected(B)
        assert node.log == ["start", "drain", B, "drain"]
        Rig().runner.disconnected(A)

    run(test)


def test_a_message_is_encoded_once_for_several_receivers() -> None:
    async def test() -> None:
        rig = Rig([Send((A, B), Decide(0, 1))])
        rig.runner.start()
        [(_, [to_a], _), (_, [to_b], _)] = rig.transport.sent
        assert to_a is to_b

    run(test)


def test_messages_of_one_drain_to_one_peer_are_sent_together_and_in_order() -> None:
    async def test() -> None:
        one, two, three = Accept(0, 0), Accept(0, 1), Alive(0, 0, 0)
        rig = Rig([Send((A,), one), Send((B,), two), Send((A, B), three)])
        rig.runner.start()
        assert rig.transport.sent == [
            (A, [encode(one), encode(three)], False),
            (B, [encode(two), encode(three)], False),
        ]

    run(test)


@pytest.mark.parametrize(
    ("me", "to", "apart"),
    [(ME, A, False), (ME, COORDINATOR, False), (ME, CLIENT_ACTOR, True), (CLIENT_ACTOR, ME, True)],
)
def test_messages_between_client_actors_and_hosts_have_their_own_frames(me, to, apart) -> None:
    """Requests and replies were already grouped according to `requests_per_frame_max`."""

    async def test() -> None:
        rig = Rig([Send((to,), Replies(b"1")), Send((to,), Replies(b"2"))], me=me)
        rig.runner.start()
        assert rig.transport.sent == [(to, [encode(Replies(b"1")), encode(Replies(b"2"))], apart)]

    run(test)


def test_throttling_reaches_the_transport() -> None:
    async def test() -> None:
        rig = Rig([Throttle(True)], [Throttle(False)])
        rig.runner.start()
        assert rig.transport.throttled == [True, False]

    run(test)


# --- Timers ---------------------------------------------------------------------------------------


def test_a_timer_expires_and_the_node_is_drained() -> None:
    async def test() -> None:
        rig = Rig([SetTimer("t", time.monotonic() + 0.01)], [], [Send((A,), Accept(0, 0))])
        rig.runner.start()
        await rig.node.until(lambda: "t" in rig.node.log)
        assert rig.node.log == ["start", "drain", "drain", "t", "drain", "drain"]
        assert len(rig.transport.sent) == 1

    run(test)


def test_a_timer_in_the_past_expires_right_after_the_drain() -> None:
    async def test() -> None:
        rig = Rig([SetTimer("t", time.monotonic() - 60)])
        rig.runner.start()
        assert "t" not in rig.node.log
        await rig.node.until(lambda: "t" in rig.node.log)

    run(test)


def test_a_timer_replaces_an_earlier_one_with_the_same_name() -> None:
    async def test() -> None:
        now = time.monotonic()
        sooner, later = SetTimer("t", now + 0.01), SetTimer("t", now + 3600)
        other = SetTimer("other", now + 0.02)
        rig = Rig([sooner, later, other])
        rig.runner.start()
        await rig.node.until(lambda: "other" in rig.node.log)
        assert "t" not in rig.node.log
        rig.node.script.append([later, sooner])
        rig.receive(Accept(0, 0))
        await rig.node.until(lambda: "t" in rig.node.log)

    run(test)


def test_a_timer_may_be_set_again_by_its_own_expiry() -> None:
    async def test() -> None:
        again = [SetTimer("t", 0.0)]
        rig = Rig(again, [], again, [], again)
        rig.runner.start()
        await rig.node.until(lambda: rig.node.log.count("t") == 3)

    run(test)


# --- Failures -------------------------------------------------------------------------------------


async def _assert_stopped_by(rig: Rig, bug: Exception) -> None:
    """Check that the runner has failed with `bug` and ignores further events."""
    assert rig.runner.failed.exception() is bug
    rig.node.bug = None
    steps, sent = list(rig.node.log), list(rig.transport.sent)
    rig.node.script.append([Send((A,), Accept(9, 9))])
    rig.receive(Accept(1, 1))
    await asyncio.sleep(0)  # A due timer would expire now.
    assert (rig.node.log, rig.transport.sent) == (steps, sent)


def test_an_error_in_a_message_handler_stops_the_runner() -> None:
    async def test() -> None:
        rig = Rig([SetTimer("t", 0.0)])
        rig.runner.start()
        rig.node.bug = bug = ZeroDivisionError("by zero")
        rig.receive(Accept(0, 0))
        await _assert_stopped_by(rig, bug)
        assert "t" not in rig.node.log

    run(test)


def test_an_error_in_a_timer_stops_the_runner() -> None:
    async def test() -> None:
        rig = Rig([SetTimer("t", time.monotonic() + 0.01)])
        rig.runner.start()
        rig.node.bug = bug = ZeroDivisionError("by zero")
        await rig.node.until(lambda: "t" in rig.node.log)
        await _assert_stopped_by(rig, bug)

    run(test)


def test_an_error_in_drain_stops_the_runner(monkeypatch: pytest.MonkeyPatch) -> None:
    async def test() -> None:
        rig = Rig()
        bug = ZeroDivisionError("by zero")

        def drain() -> Sequence[Effect]:
            raise bug

        with monkeypatch.context() as patched:
            patched.setattr(rig.node, "drain", drain)
            rig.receive(Accept(0, 0))
        await _assert_stopped_by(rig, bug)

    run(test)


def test_an_error_in_the_metrics_of_a_node_stops_the_runner(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """Otherwise a run would continue unnoticed without measurements."""
    monkeypatch.setattr("actors.runtime.sampled_runner.BIN_S", 0.01)

    async def test() -> None:
        rig = Rig()
        rig.runner.start()
        rig.runner.start_measuring()
        rig.node.bug = bug = ZeroDivisionError("by zero")
        await rig.node.until(lambda: rig.node.sampled == 2)
        await _assert_stopped_by(rig, bug)

    run(test)


def test_a_message_too_large_to_send_stops_the_runner() -> None:
    async def test() -> None:
        rig = Rig([Send((A,), Accept(0, 0))])
        rig.transport.too_large = True
        rig.runner.start()
        assert isinstance(rig.runner.failed.exception(), LocalProtocolError)

    run(test)


def test_a_protocol_violation_reaches_the_transport_after_earlier_messages() -> None:
    async def test() -> None:
        rig = Rig([Send((A,), Decide(0, 1))])
        rig.node.refused = Accept(6, 6)
        with pytest.raises(RemoteProtocolError, match="no correct peer"):
            rig.receive(Accept(0, 0), Accept(6, 6), Accept(0, 1))
        assert rig.node.log == [Accept(0, 0), "drain", "drain"]
        assert rig.transport.sent == [(A, [encode(Decide(0, 1))], False)]
        assert not rig.runner.failed.done()
        rig.receive(Accept(0, 2), sender=B)
        assert Accept(0, 2) in rig.node.log

    run(test)


# --- Storing --------------------------------------------------------------------------------------


def test_only_messages_after_a_record_wait_for_its_sync() -> None:
    async def test() -> None:
        early, later = Accept(0, 0), Accept(0, 1)
        journal = SlowJournal()
        rig = Rig(
            [Send((A,), early), Store(b"promise"), Send((A,), later), Throttle(True)],
            [SetTimer("t", 0.0)],
            journal=journal,
        )
        rig.runner.start()
        await rig.node.until(lambda: "t" in rig.node.log)
        assert rig.transport.sent == [(A, [encode(early)], False)]
        assert rig.transport.throttled == [True]
        journal.may_end.release()
        await rig.transport.until_sent(2)
        assert journal.durable == [b"promise"]
        assert rig.transport.sent[1:] == [(A, [encode(later)], False)]

    run(test)


def test_a_failed_sync_stops_the_runner_and_drops_held_messages() -> None:
    """Otherwise a replica could send a vote that it forgets in a crash."""

    async def test() -> None:
        journal = SlowJournal()
        journal.is_broken = True
        vote = [Store(b"vote"), Send((A,), Accept(0, 0))]
        rig = Rig(vote, [], vote, journal=journal)
        rig.runner.start()
        rig.receive(Accept(0, 0))
        waiting = asyncio.create_task(rig.runner.wait_for(lambda: False, TIMEOUT_S))
        journal.may_end.release()
        with pytest.raises(OSError, match="the disk is full") as raised:
            await waiting
        await _assert_stopped_by(rig, raised.value)
        assert rig.transport.sent == []

    run(test)


def test_an_error_during_a_sync_drops_held_messages() -> None:
    async def test() -> None:
        journal = SlowJournal()
        rig = Rig([Store(b"vote"), Send((A,), Accept(0, 0))], journal=journal)
        rig.runner.start()
        rig.node.bug = bug = ZeroDivisionError("by zero")
        rig.receive(Accept(0, 0))
        await _let_sync_end(rig, journal)
        await _assert_stopped_by(rig, bug)
        assert rig.transport.sent == []

    run(test)


def test_a_held_message_too_large_to_send_stops_the_runner() -> None:
    async def test() -> None:
        journal = SlowJournal()
        rig = Rig([Store(b"vote"), Send((A,), Accept(0, 0))], journal=journal)
        rig.transport.too_large = True
        rig.runner.start()
        journal.may_end.release()
        with pytest.raises(LocalProtocolError):
            await rig.runner.failed

    run(test)


async def _let_sync_end(rig: Rig, journal: SlowJournal) -> None:
    """Let the current sync end, and wait until the event loop has handled its result."""
    journal.may_end.release()
    await asyncio.to_thread(rig.runner._group_commit._thread.shutdown)
    await asyncio.sleep(0)


def test_storing_without_a_journal_is_a_bug() -> None:
    async def test() -> None:
        for effect in (Store(b"a"), ReplaceRecords((b"a",))):
            rig = Rig([effect])
            rig.runner.start()
            error = rig.runner.failed.exception()
            assert isinstance(error, AssertionError)
            assert str(error).startswith(f"{ME} has no journal for {type(effect).__name__}(")

    run(test)


def test_stored_records_are_available_to_the_next_incarnation(tmp_path: Path) -> None:
    async def test() -> None:
        votes = [Store(b"vote"), Send((A,), Accept(0, 0))]
        first = Rig(votes, journal=RecordFile(tmp_path))
        first.runner.start()
        await first.transport.until_sent(1)
        rewritten = [ReplaceRecords((b"state", b"vote")), Send((A,), Accept(0, 1)), *votes]
        second = Rig(rewritten, journal=RecordFile(tmp_path))
        second.runner.start()
        await second.transport.until_sent(1)
        second.runner.start_measuring()
        table = second.runner.metrics.table()
        counted = dict(zip(table.columns, table.rows[0], strict=True))
        assert counted["syncs"] == 1
        assert counted["stored_records"] == 3
        assert counted["stored_bytes"] > len(b"state" + 2 * b"vote")
        assert list(RecordFile(tmp_path).records) == [b"state", b"vote", b"vote"]

    run(test)


def test_only_a_runner_with_a_journal_counts_records() -> None:
    async def test() -> None:
        for journal in (None, SlowJournal()):
            rig = Rig(journal=journal)
            rig.runner.start_measuring()
            assert ("syncs" in rig.runner.metrics.table().columns) == (journal is not None)

    run(test)


# --- Waiting --------------------------------------------------------------------------------------


def test_wait_for_returns_if_the_condition_holds() -> None:
    async def test() -> None:
        assert await Rig().runner.wait_for(lambda: True, 0.0)

    run(test)


def test_wait_for_returns_when_its_condition_becomes_true() -> None:
    async def test() -> None:
        rig = Rig()
        first, second = (
            asyncio.create_task(
                rig.runner.wait_for(lambda wanted=wanted: wanted in rig.node.log, TIMEOUT_S)
            )
            for wanted in (Accept(0, 1), Accept(0, 2))
        )
        await asyncio.sleep(0)
        rig.receive(Accept(0, 1))
        assert await first
        assert not second.done()
        rig.receive(Accept(0, 2))
        assert await second

    run(test)


def test_wait_for_returns_false_after_a_timeout() -> None:
    async def test() -> None:
        rig = Rig()
        assert not await rig.runner.wait_for(lambda: False, 0.0)
        rig.receive(Accept(0, 0))
        assert not rig.runner.failed.done()

    run(test)


def test_wait_for_raises_the_error_that_stops_the_runner() -> None:
    """A stopped runner can never make the condition true."""

    async def test() -> None:
        rig = Rig()
        waiting = asyncio.create_task(rig.runner.wait_for(lambda: False, TIMEOUT_S))
        await asyncio.sleep(0)
        rig.node.bug = bug = ZeroDivisionError("by zero")
        rig.receive(Accept(0, 0))
        with pytest.raises(ZeroDivisionError) as raised:
            await waiting
        assert raised.value is bug

    run(test)


# --- Measuring ------------------------------------------------------------------------------------


def test_a_sample_is_taken_in_every_bin(monkeypatch: pytest.MonkeyPatch) -> None:
    bin_s = 0.01
    monkeypatch.setattr("actors.runtime.sampled_runner.BIN_S", bin_s)

    async def test() -> None:
        rig = Rig()
        rig.runner.start()
        assert len(rig.runner.metrics.table().rows) == 0
        rig.runner.start_measuring()
        await rig.node.until(lambda: rig.node.sampled == 4)
        await asyncio.sleep(0)
        table = rig.runner.metrics.table()
        column = dict(zip(table.columns, table.rows.T, strict=True))
        assert 3 <= len(table.rows) <= 4
        assert len(set(column["bin"])) == len(table.rows)
        for number, time_s in zip(column["bin"], column["time_s"], strict=True):
            assert number == math.floor(time_s / bin_s + 1e-3)
        assert set(column["queue"]) == {7.0}
        assert set(column["queued_bytes"]) == {11.0}
        assert set(column["unix_buffer_bytes"]) == {13.0}
        assert column["steps"].sum() == len(rig.node.log)

    run(test)


def test_an_actor_without_a_host_meter_counts_its_wait_for_a_core(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    totals_s = iter([5.0, 5.25])
    monkeypatch.setattr("actors.operating_system.CoreWait.total_s", lambda _: next(totals_s))

    async def test() -> None:
        runner = Rig().runner
        runner.start_measuring()
        assert runner.metrics.latest()["core_wait_s"] == 0.25

    run(test)


def test_messages_within_a_host_and_between_hosts_are_counted_separately() -> None:
    async def test() -> None:
        accept, alive = Accept(0, 0), Alive(0, 0, 0)
        rig = Rig([Send((A, B), accept), Send((COORDINATOR,), alive)])
        rig.runner.start()
        rig.receive(accept, alive)
        rig.receive(alive, sender=COORDINATOR)
        rig.runner.start_measuring()
        table = rig.runner.metrics.table()
        counted = dict(zip(table.columns, table.rows[0], strict=True))
        assert counted["network_messages_out.Accept"] == 2
        assert counted["network_bytes_out.Accept"] == 2 * len(encode(accept))
        assert counted["local_messages_out.Alive"] == 1
        assert counted["network_messages_in.Alive"] == counted["local_messages_in.Alive"] == 1
        assert counted["network_frames_out"] == len(rig.transport.sent)

    run(test)
