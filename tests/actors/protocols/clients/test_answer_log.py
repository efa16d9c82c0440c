"""The log of answered requests keeps all of them, or all of those that use some of the keys."""

import numpy as np
import pytest

from actors.protocols.clients import answer_log
from actors.protocols.clients.answer_log import AnswerLog
from actors.protocols.execution.accesses import Accesses
from actors.protocols.request_batch import U32, Bytes, ByteStringArray, RequestBatch, U32s


class _Workload:
    """Each client uses a key of its own."""

    def commands(self, clients: U32s, sequences: U32s) -> ByteStringArray:
        return ByteStringArray.from_bytes_list([b""] * len(clients))

    def accesses(self, clients: U32s, sequences: U32s, replies: Bytes) -> Accesses:
        keys = clients.astype(np.uint64)
        return Accesses(keys, keys, keys)


def _replies(count: int, sequence: int = 1) -> RequestBatch:
    numbers = np.arange(count, dtype=U32)
    payloads = ByteStringArray.from_bytes_list([b"\0"] * count)
    return RequestBatch(numbers, np.full(count, sequence, U32), payloads)


def test_answers_are_stored_in_order_however_many_wait(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(answer_log, "PENDING_ROWS", 4)
    log = AnswerLog(1, _Workload())
    for now, count in enumerate((3, 3, 1)):
        log.add(_replies(count), np.arange(count) / 10, now, np.full(count, now, np.int16))
    rows, answered, halvings = log.answers()
    assert rows["client"].tolist() == [0, 1, 2, 0, 1, 2, 0]
    assert rows["sent_s"].tolist() == [0, 0.1, 0.2, 0, 0.1, 0.2, 0]
    assert rows["replied_s"].tolist() == rows["host"].tolist() == [0, 0, 0, 1, 1, 1, 2]
    assert (answered, halvings) == (7, 0)


def test_a_full_log_keeps_the_complete_history_of_fewer_keys(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(answer_log, "ANSWERS_MAX", 10_000)
    monkeypatch.setattr(answer_log, "PENDING_ROWS", 100)
    log = AnswerLog(2, _Workload())  # It may keep half of that.
    for sequence in range(1, 301):
        log.add(_replies(100, sequence), np.zeros(100), 1.0, np.zeros(100, np.int16))
        assert log._count < 5_300
    rows, answered, halvings = log.answers()
    clients, counts = np.unique(rows["client"], return_counts=True)
    assert answered == 30_000
    assert set(counts) == {300}
    assert len(clients) == pytest.approx(100 / 2**halvings, abs=1)
    assert halvings == 3
