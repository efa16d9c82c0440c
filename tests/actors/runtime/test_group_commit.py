"""Tests of `GroupCommit`: messages wait until earlier records are durable. Tests end each sync."""

import asyncio
from collections.abc import Callable, Coroutine, Sequence
from concurrent.futures import Future, ThreadPoolExecutor

from hypothesis import given
from hypothesis import strategies as st

from actors.protocols.messages import Accept
from actors.protocols.node import Effect, ReplaceRecords, Send, SetTimer, Store, Throttle
from actors.protocols.types import NodeId
from actors.runtime.group_commit import GroupCommit

A = NodeId("replica", 1)


def send(number: int) -> Send:
    return Send((A,), Accept(0, number))


class ManualExecutor(ThreadPoolExecutor):
    """An executor that keeps each call until the test runs it."""

    def __init__(self) -> None:
        super().__init__()
        self.waiting: list[tuple[Callable[[], object], Future[object]]] = []

    def submit(self, fn: Callable[[], object]) -> Future[object]:
        future: Future[object] = Future()
        self.waiting.append((fn, future))
        return future


class Journal:
    """A journal in memory. Writes fail if it `is_broken`."""

    def __init__(self) -> None:
        self.writes: list[tuple[list[bytes], bool]] = []
        self.is_broken = False

    def read(self) -> list[bytes]:
        return []

    def write(self, records: Sequence[bytes], *, replace: bool, sync: bool) -> None:
        assert sync
        if self.is_broken:
            raise OSError("broken")
        self.writes.append((list(records), replace))


class Rig:
    """A `GroupCommit` with a fake journal, and the effects that it has released."""

    def __init__(self) -> None:
        self.journal = Journal()
        self.stored = self.durable = 0
        """The number of effects that stored records, and how many of them are durable."""
        self.released: list[Effect] = []
        self.errors: list[Exception] = []
        self._commit = GroupCommit(self.journal, self.released.extend, self.errors.append)
        self._executor = self._commit._thread = ManualExecutor()
        self._covers: list[int] = []

    @property
    def is_syncing(self) -> bool:
        return bool(self._executor.waiting)

    def admit(self, *effects: Effect) -> None:
        before = len(self._executor.waiting)
        self.stored += sum(isinstance(effect, Store | ReplaceRecords) for effect in effects)
        self.released += self._commit.process(effects)
        self._record_new_sync(before)

    async def complete_sync(self) -> None:
        """Complete the current sync. It covers only records that were stored before it began."""
        [(sync, future)] = self._executor.waiting
        self._executor.waiting.clear()
        covers = self._covers.pop()
        try:
            sync()
        except OSError as error:
            future.set_exception(error)
        else:
            self.durable = covers
            future.set_result(None)
        await self.run_event_loop()
        self._record_new_sync(0)

    async def run_event_loop(self) -> None:
        """Give the event loop time to run pending callbacks."""
        for _ in range(4):
            await asyncio.sleep(0)

    def _record_new_sync(self, before: int) -> None:
        assert len(self._executor.waiting) <= 1, "two syncs at a time"
        if len(self._executor.waiting) > before:
            self._covers.append(self.stored)


def run(test: Callable[[Rig], Coroutine[None, None, None]]) -> None:
    async def main() -> None:
        await test(Rig())

    asyncio.run(main())


def test_messages_after_a_record_are_sent_after_the_sync() -> None:
    async def test(rig: Rig) -> None:
        rig.admit(send(0), Store(b"a"), send(1), send(2))
        assert rig.released == [send(0)]
        rig.admit(send(3))
        assert rig.released == [send(0)]
        await rig.complete_sync()
        assert rig.released == [send(0), send(1), send(2), send(3)]
        rig.admit(send(4))
        assert rig.released[-1] == send(4)
        assert not rig.is_syncing

    run(test)


def test_messages_also_wait_for_replaced_records() -> None:
    async def test(rig: Rig) -> None:
        rig.admit(ReplaceRecords((b"a", b"b")), send(1))
        assert rig.released == []
        await rig.complete_sync()
        assert rig.released == [send(1)]
        assert rig.journal.writes == [([b"a", b"b"], True)]

    run(test)


def test_timers_and_throttling_do_not_wait() -> None:
    async def test(rig: Rig) -> None:
        rig.admit(Store(b"a"), send(1), SetTimer("t", 1.0), Throttle(True))
        assert rig.released == [SetTimer("t", 1.0), Throttle(True)]

    run(test)


def test_records_stored_during_a_sync_share_the_next_one() -> None:
    async def test(rig: Rig) -> None:
        rig.admit(Store(b"0"), send(0))
        for number in range(1, 100):
            rig.admit(Store(b"%d" % number), send(number))
        await rig.complete_sync()
        assert rig.released == [send(0)]
        await rig.complete_sync()
        assert rig.released == [send(number) for number in range(100)]
        assert len(rig.journal.writes) == 2
        assert not rig.is_syncing

    run(test)


def test_lazy_records_delay_no_message_and_share_the_next_sync() -> None:
    async def test(rig: Rig) -> None:
        rig.admit(Store(b"a", lazy=True), send(1))
        assert rig.released == [send(1)]
        assert not rig.is_syncing
        rig.admit(Store(b"b"))
        rig.admit(Store(b"c", lazy=True), send(2))
        await rig.complete_sync()
        assert rig.released == [send(1), send(2)]
        assert rig.durable == 2
        assert not rig.is_syncing

    run(test)


def test_no_message_is_sent_after_a_failed_sync() -> None:
    async def test(rig: Rig) -> None:
        rig.journal.is_broken = True
        rig.admit(Store(b"a"), send(1), Store(b"b"), send(2))
        rig.admit(Store(b"c"), send(3))
        await rig.complete_sync()
        assert [str(error) for error in rig.errors] == ["broken"]
        rig.admit(send(4), Store(b"d"), send(5))
        assert rig.released == []
        assert not rig.is_syncing

    run(test)


EFFECTS = st.lists(
    st.sampled_from(["send", "send", "store", "lazy", "rewrite", "timer", "end of drain", "synced"])
)


@given(EFFECTS)
def test_messages_are_sent_in_order_after_earlier_records_are_durable(words) -> None:
    """Check this for random sequences of effects, drains and syncs."""

    async def test(rig: Rig) -> None:
        drain: list[Effect] = []
        waits_for: list[int] = []
        stored = required = 0

        def check() -> None:
            released = [effect for effect in rig.released if isinstance(effect, Send)]
            assert released == [send(number) for number in range(len(released))], "out of order"
            assert all(needed <= rig.durable for needed in waits_for[: len(released)])
            kept = waits_for[len(released) : admitted]
            assert not kept or kept[0] > rig.durable, "held back for nothing"

        admitted = 0
        for word in [*words, "end of drain"]:
            if word == "send":
                drain.append(send(len(waits_for)))
                waits_for.append(required)
            elif word == "timer":
                drain.append(SetTimer("t", 1.0))
            elif word in {"store", "lazy", "rewrite"}:
                drain.append(
                    ReplaceRecords(()) if word == "rewrite" else Store(b"", lazy=word == "lazy")
                )
                stored += 1
                required = required if word == "lazy" else stored
            elif word == "synced" and rig.is_syncing:
                await rig.complete_sync()
            elif word == "end of drain":
                rig.admit(*drain)
                drain, admitted = [], len(waits_for)
            check()
        while rig.is_syncing:
            await rig.complete_sync()
            check()
        assert sum(isinstance(effect, Send) for effect in rig.released) == len(waits_for)
        assert rig.durable >= required

    run(test)
