"""Tests of simulated disks, which hold back messages until earlier records are synced."""

import random

import pytest

from actors.protocols.messages import Alive
from actors.protocols.node import ReplaceRecords, Send, Store
from actors.simulation.disk import Disk, DiskFullError
from tests.actors.protocols.manual_network import replica


def send(number: int) -> Send:
    return Send((replica(1),), Alive(number, 0, 0))


def synced(*effects: Store | ReplaceRecords) -> Disk:
    disk = Disk()
    for effect in effects:
        disk.write(effect)
    disk.begin_sync()
    disk.end_sync()
    return disk


def test_messages_after_a_record_wait_for_its_sync_and_keep_their_order() -> None:
    disk = Disk()
    disk.write(Store(b"a"))
    assert disk.needs_sync
    disk.delay_until_synced(send(1))
    disk.delay_until_synced(send(2))
    disk.begin_sync()
    assert disk.end_sync() == [send(1), send(2)]
    assert disk.records == [b"a"]
    assert not disk.needs_sync


def test_a_sync_covers_only_records_written_before_it_began() -> None:
    disk = Disk()
    disk.write(Store(b"a"))
    disk.delay_until_synced(send(1))
    disk.write(Store(b"b"))
    disk.delay_until_synced(send(2))
    disk.begin_sync()
    disk.write(Store(b"c"))
    disk.delay_until_synced(send(3))
    assert disk.end_sync() == [send(1), send(2)]
    assert disk.records == [b"a", b"b"]
    assert disk.needs_sync
    disk.begin_sync()
    assert disk.end_sync() == [send(3)]
    assert disk.records == [b"a", b"b", b"c"]


def test_a_lazy_record_delays_no_message_and_shares_the_next_sync() -> None:
    disk = Disk()
    disk.write(Store(b"lazy", lazy=True))
    assert not disk.needs_sync
    disk.write(Store(b"a"))
    disk.begin_sync()
    disk.end_sync()
    assert disk.records == [b"lazy", b"a"]


def test_a_rewrite_replaces_all_records() -> None:
    assert synced(Store(b"a"), ReplaceRecords((b"b", b"c")), Store(b"d")).records == [
        b"b",
        b"c",
        b"d",
    ]


def test_a_crash_keeps_a_random_prefix_of_the_unsynced_records() -> None:
    """Any prefix is possible, including none and all records. Synced records are never lost."""
    survivors = set()
    for seed in range(100):
        disk = synced(Store(b"a"))
        for effect in (Store(b"b"), ReplaceRecords((b"c",)), Store(b"d")):
            disk.write(effect)
        disk.crash(random.Random(seed))
        survivors.add(tuple(disk.records))
    assert survivors == {(b"a",), (b"a", b"b"), (b"c",), (b"c", b"d")}


def test_a_crash_drops_held_messages_and_the_current_sync() -> None:
    disk = synced(Store(b"a"))
    disk.write(Store(b"b"))
    disk.delay_until_synced(send(1))
    disk.begin_sync()
    disk.crash(random.Random(1))
    assert not disk.needs_sync
    kept = list(disk.records)
    disk.write(Store(b"c"))
    disk.begin_sync()
    assert disk.end_sync() == []
    assert disk.records == [*kept, b"c"]


def test_a_full_disk_refuses_records() -> None:
    disk = synced(Store(b"a"))
    disk.is_full = True
    with pytest.raises(DiskFullError):
        disk.write(Store(b"b"))
    assert disk.records == [b"a"]
