"""Tests of journals in a real folder, including truncated files and full disks."""

import errno
import itertools
import os
import resource
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest
from hypothesis import given
from hypothesis import strategies as st

from actors.runtime.journal import FILE, RecordFile


@pytest.fixture
def folder(tmp_path: Path) -> Path:
    return tmp_path / "of" / "replica-0"


def store(folder: Path, *records: bytes) -> None:
    RecordFile(folder).write(records)


def stored(folder: Path) -> list[bytes]:
    return list(RecordFile(folder).records)


# --- Records ------------------------------------------------------------------------------------


def test_records_survive_in_order_over_many_incarnations(folder: Path) -> None:
    assert stored(folder) == []
    store(folder, b"a", b"", b"b" * 100_000)
    store(folder, b"c")
    journal = RecordFile(folder)
    assert list(journal.records) == [b"a", b"", b"b" * 100_000, b"c"]
    size = (folder / FILE).stat().st_size
    journal.write([b"d", b"e"])
    grown = (folder / FILE).stat().st_size - size
    counts = dict(journal.counts())
    assert counts.pop("disk_s") > 0
    assert counts == {"syncs": 1, "stored_bytes": grown, "stored_records": 2}
    assert list(journal.records) == [], "they take memory"
    assert stored(folder)[3:] == [b"c", b"d", b"e"]


def test_a_write_can_replace_all_earlier_records(folder: Path) -> None:
    store(folder, b"old")
    journal = RecordFile(folder)
    journal.write([b"new", b"newer"], replace=True)
    journal.write([b"later"])
    assert stored(folder) == [b"new", b"newer", b"later"]
    journal.write([], replace=True)
    assert stored(folder) == []
    assert os.listdir(folder) == [FILE]


def test_new_records_follow_the_last_complete_entry(folder: Path) -> None:
    store(folder, b"a", b"b")
    with (folder / FILE).open("ab") as file:
        file.write(b"\x05\x00\x00")
    assert stored(folder) == [b"a", b"b"]
    store(folder, b"c")
    assert stored(folder) == [b"a", b"b", b"c"]
    os.truncate(folder / FILE, 7)  # Within the first entry.
    store(folder, b"d")
    assert stored(folder) == [b"d"]


WRITES = st.lists(st.lists(st.binary(max_size=20), max_size=3), max_size=4)


@pytest.mark.system
@given(WRITES)
def test_a_truncated_journal_keeps_its_complete_entries(writes) -> None:
    with tempfile.TemporaryDirectory() as directory:
        folder, ends = Path(directory), [0]
        journal = RecordFile(folder)
        for records in writes:
            journal.write(records)
            ends.append((folder / FILE).stat().st_size)
        content = (folder / FILE).read_bytes()
        for cut in range(len(content) + 1):
            (folder / FILE).write_bytes(content[:cut])
            complete = sum(end <= cut for end in ends[1:])
            assert stored(folder) == list(itertools.chain(*writes[:complete]))
            assert (folder / FILE).stat().st_size == ends[complete]


def test_synced_records_survive_a_killed_process(folder: Path) -> None:
    writer = f"""
from pathlib import Path
from actors.runtime.journal import RecordFile
journal = RecordFile(Path({str(folder)!r}))
number = 0
while True:
    number += 1
    journal.write([str(number).encode() * 50])
    if number % 100 == 0:
        journal.write([str(n).encode() * 50 for n in range(1, number + 1)], replace=True)
    print(number, flush=True)
"""
    with subprocess.Popen([sys.executable, "-c", writer], stdout=subprocess.PIPE) as process:
        assert process.stdout is not None
        *_, synced = (int(process.stdout.readline()) for _ in range(250))
        process.kill()
    records = stored(folder)
    assert len(records) >= synced
    assert records == [str(n).encode() * 50 for n in range(1, len(records) + 1)]


# --- Failing folders and disks ------------------------------------------------------------------


@contextmanager
def file_size_limit(file_bytes_max: int) -> Iterator[None]:
    """Limit the size of files that this process writes, to simulate a full disk."""
    soft, hard = resource.getrlimit(resource.RLIMIT_FSIZE)
    resource.setrlimit(resource.RLIMIT_FSIZE, (file_bytes_max, hard))
    try:
        yield
    finally:
        resource.setrlimit(resource.RLIMIT_FSIZE, (soft, hard))


@pytest.mark.parametrize("replace", [False, True])
def test_earlier_records_survive_a_full_disk(folder: Path, replace: bool) -> None:
    store(folder, b"a" * 1000)
    journal = RecordFile(folder)
    with file_size_limit(2000), pytest.raises(OSError, match="File too large"):
        journal.write([b"b" * 50_000], replace=replace)
    assert stored(folder) == [b"a" * 1000]


@pytest.mark.parametrize(("owner", "step"), [(os, "fdatasync"), (Path, "rename")])
def test_records_remain_if_their_replacement_fails(
    folder: Path, monkeypatch: pytest.MonkeyPatch, owner: object, step: str
) -> None:
    store(folder, b"old")

    def fail(*_: object) -> None:
        raise OSError(errno.EIO, os.strerror(errno.EIO))

    journal = RecordFile(folder)
    monkeypatch.setattr(owner, step, fail)
    with pytest.raises(OSError, match="Input/output error"):
        journal.write([b"new", b"newer"], replace=True)
    assert stored(folder) == [b"old"]
