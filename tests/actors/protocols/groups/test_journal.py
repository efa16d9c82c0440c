"""Tests of the journal that the groups of a host share."""

import random

import pytest

from actors.protocols.groups.journal import SharedJournal
from actors.protocols.node import ReplaceRecords, Store
from actors.protocols.types import RestartError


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
        file = [*file, write.record] if isinstance(write, Store) else [*write.records]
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


def test_a_host_does_not_restart_from_a_journal_without_groups() -> None:
    with pytest.raises(RestartError):
        SharedJournal([b"\x92\x01\x01"])
