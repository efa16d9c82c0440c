"""Tests of the journal that the groups of a host share."""

import asyncio
import random
import tracemalloc
from pathlib import Path

import pytest

from actors.protocols.groups.journal import SharedJournal
from actors.protocols.messages import Accept
from actors.protocols.node import ReplaceRecords, Send, Store
from actors.protocols.types import NodeId, RestartError
from actors.runtime.group_commit import GroupCommit
from actors.runtime.journal import RecordFile


def test_each_group_reads_back_what_a_journal_of_its_own_would_hold() -> None:
    rng, journal = random.Random(1), SharedJournal(())
    own: list[list[bytes]] = [[], [], []]
    file: list[bytes] = []
    for step in range(300):
        group, record = rng.randrange(3), b"%d" % step
        if rng.random() < 0.8:
            own[group].append(record)
            write: Store | ReplaceRecords = journal.store(group, Store(record))
        else:
            own[group] = [record, record]
            write = journal.replace(group, ReplaceRecords((record, record)))
        file = [*file, write.record] if isinstance(write, Store) else write.applied_to(file)
        assert isinstance(write, Store) or write.size == sum(map(len, file))
        restarted = SharedJournal(file)
        assert [restarted.records_of(each) for each in range(3)] == own
        journal = rng.choice((journal, restarted))
    assert len(file) < 100  # It was rewritten.


def test_a_checkpoint_does_not_write_the_many_records_of_another_group_again() -> None:
    journal = SharedJournal(())
    journal.store(0, Store(bytes(1000)))
    journal.store(1, Store(bytes(100)))
    write = journal.replace(1, ReplaceRecords((b"checkpoint",)))
    assert isinstance(write, Store)
    assert not write.lazy


def test_a_host_keeps_no_records_in_memory() -> None:
    tracemalloc.start()
    journal = SharedJournal([SharedJournal(()).store(0, Store(bytes(1 << 20))).record])
    for number in range(100):
        journal.store(number % 2, Store(bytes(100_000)))
    held_bytes, _ = tracemalloc.get_traced_memory()
    tracemalloc.stop()
    assert held_bytes < 100_000


def test_a_rewritten_file_keeps_the_synced_and_the_unsynced_records_of_others(
    tmp_path: Path,
) -> None:
    journal, vote = SharedJournal(()), Send((NodeId("replica", 1),), Accept(0, 0))
    writes = [
        [journal.store(0, Store(b"synced")), journal.store(1, Store(bytes(1000)))],
        [
            journal.store(0, Store(b"unsynced")),
            journal.replace(1, ReplaceRecords((bytes(500),))),
            journal.replace(1, ReplaceRecords((b"checkpoint",))),
            journal.store(1, Store(b"later")),
        ],
    ]

    async def store() -> None:
        released: asyncio.Queue[object] = asyncio.Queue()
        commit = GroupCommit(file := RecordFile(tmp_path), released.put_nowait, released.put_nowait)
        for drain in writes:
            commit.process([*drain, vote])
            assert await released.get() == [vote]
        commit.close()
        file.close()

    asyncio.run(store())
    (file := RecordFile(tmp_path)).close()
    restarted = SharedJournal(file.records)
    assert restarted.records_of(0) == [b"synced", b"unsynced"]
    assert restarted.records_of(1) == [b"checkpoint", b"later"]
    assert len(file.records) == 4


def test_a_host_does_not_restart_from_a_journal_without_groups() -> None:
    with pytest.raises(RestartError):
        SharedJournal([b"\x92\x01\x01"])
