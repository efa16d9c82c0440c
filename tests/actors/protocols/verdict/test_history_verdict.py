"""The verdict from histories alone, compared with a brute-force search and with a real store."""

import math
import pickle
import random
import re
from collections import Counter
from collections.abc import Sequence
from typing import Any, NamedTuple, get_args

import numpy as np
import pytest

from actors.protocols.clients import answer_log
from actors.protocols.config import WorkloadConfig, Writes
from actors.protocols.execution.accesses import INITIAL, NOTHING, Accesses
from actors.protocols.request_batch import Bytes, ByteStringArray, U32s
from actors.protocols.verdict.history_verdict import (
    Histories,
    History,
    HistoryRecorder,
    HistoryVerdict,
)
from actors.services.registry import SERVICES
from tests.benchmarks.histories import record_store


class Op(NamedTuple):
    """An operation of the client whose number is its place in a list."""

    sent_s: float
    replied_s: float
    written: int = NOTHING
    read: int = NOTHING
    outcome: str = "ok"
    key: int = 0
    clock: int = 0


class _Script:
    """A workload in which each client has one given operation."""

    def __init__(self, ops: Sequence[Op], *, repeats_values: bool) -> None:
        self._table = np.array([(op.key, op.written, op.read) for op in ops], np.uint64)
        self._repeats_values = repeats_values

    def commands(self, clients: U32s, sequences: U32s) -> ByteStringArray:
        return ByteStringArray.from_bytes_list([b""] * len(clients))

    def accesses(self, clients: U32s, sequences: U32s, replies: Bytes) -> Accesses:
        keys, written, read = self._table[clients].T
        return Accesses(keys, written, read, self._repeats_values)


def _judge(*ops: Op, repeats_values: bool = False, is_complete: bool = True) -> HistoryVerdict:
    workload = _Script(ops, repeats_values=repeats_values)
    recorders = {op.clock: HistoryRecorder(workload, 2) for op in ops}
    for client, op in enumerate(ops):
        recorder = recorders[op.clock]
        recorder.sent(client, 1, op.sent_s)
        if op.outcome == "ok":
            recorder.ok(client, 1, b"", op.replied_s)
        elif op.outcome != "open":
            getattr(recorder, op.outcome)(client, 1)
    clocks = [[recorder.history()] for recorder in recorders.values()]
    return Histories(workload, clocks, is_complete=is_complete).judge()


def _has_an_order(ops: Sequence[Op], store: tuple[int, ...] = (INITIAL, INITIAL)) -> bool:
    """Try every order of the ok operations and of any subset of the unknown ones."""
    first_reply_s = min((op.replied_s for op in ops if op.outcome == "ok"), default=math.inf)
    if first_reply_s == math.inf:
        return True
    for place, op in enumerate(ops):
        is_explained = op.outcome != "ok" or op.read in (NOTHING, store[op.key])
        if op.outcome == "failed" or op.sent_s > first_reply_s or not is_explained:
            continue
        after = list(store)
        after[op.key] = store[op.key] if op.written == NOTHING else op.written
        if _has_an_order([*ops[:place], *ops[place + 1 :]], tuple(after)):
            return True
    return False


def _draw(seed: int, *, exchanges: float = 0, repeats_values: bool = False) -> list[Op]:
    """Draw up to 7 operations on two keys. Reads return any value of their key."""
    rng = random.Random(seed)
    count = rng.randint(2, 7)
    times = rng.sample(range(2 * count), 2 * count)
    keys = rng.choices([0, 1], [5, 1], k=count)
    values = [rng.randrange(3) if repeats_values else number + 1 for number in range(count)]
    written = [rng.choice([value, NOTHING]) for value in values]
    outcomes = ["ok", *rng.choices(["ok", "unknown", "failed"], [6, 3, 1], k=count - 1)]
    ops = []
    for number, (key, value) in enumerate(zip(keys, written, strict=True)):
        known = [w for k, w in zip(keys, written, strict=True) if k == key and w != NOTHING]
        is_read = value == NOTHING or rng.random() < exchanges
        read = rng.choice([INITIAL, *known]) if is_read else NOTHING
        sent_s, replied_s = sorted(times[2 * number : 2 * number + 2])
        ops.append(Op(sent_s, replied_s, value, read, outcomes[number], key))
    return ops


def _clients(verdict: HistoryVerdict) -> list[int]:
    return [int(client) for client in re.findall(r"client (\d+)", " ".join(verdict.proof))]


@pytest.mark.system
def test_the_verdict_on_reads_and_writes_matches_a_brute_force_search() -> None:
    """And the operations of each proof are not linearizable by themselves."""
    decisions: Counter[str] = Counter()
    for seed in range(2000):
        ops = _draw(seed)
        verdict = _judge(*ops)
        decisions[verdict.decision] += 1
        assert (verdict.safety == "ok") == _has_an_order(ops), seed
        if verdict.decision == "not linearizable":
            assert len(verdict.proof) <= 6
            assert not _has_an_order([ops[client] for client in _clients(verdict)]), seed
    assert min(decisions["linearizable"], decisions["not linearizable"]) > 300


@pytest.mark.long
@pytest.mark.parametrize("repeats_values", [False, True])
def test_the_verdict_on_exchanges_matches_a_brute_force_search(*, repeats_values: bool) -> None:
    violations = 0
    for seed in range(1000):
        ops = _draw(seed, exchanges=0.4, repeats_values=repeats_values)
        is_found = _judge(*ops, repeats_values=repeats_values).safety != "ok"
        assert is_found != _has_an_order(ops), seed
        violations += is_found
    assert violations > 200


@pytest.mark.parametrize("repeats_values", [False, True])
@pytest.mark.parametrize("outcome", ["unknown", "open"])
def test_an_unknown_write_may_take_effect_late_or_never(
    outcome: str, *, repeats_values: bool
) -> None:
    writes = Op(0, 1, written=1, outcome=outcome), Op(2, 3, written=2)
    for value in (1, 2):
        verdict = _judge(*writes, Op(100, 101, read=value), repeats_values=repeats_values)
        assert (verdict.decision, verdict.checked) == ("linearizable", 1.0)


def test_an_unknown_write_takes_effect_only_once() -> None:
    unknown, write = Op(0, 1, written=1, outcome="unknown"), Op(4, 5, written=2)
    verdict = _judge(unknown, Op(2, 3, read=1), write, Op(6, 7, read=1))
    assert _clients(verdict) == [0, 1, 2, 3]


@pytest.mark.parametrize("repeats_values", [False, True])
def test_a_read_of_a_failed_write_is_shown_with_that_write(*, repeats_values: bool) -> None:
    ops = Op(0, 1, written=1, outcome="failed"), Op(2, 3, read=1)
    verdict = _judge(*ops, repeats_values=repeats_values)
    assert _clients(verdict) == [0, 1]
    assert "failed" in verdict.proof[0]


@pytest.mark.parametrize("repeats_values", [False, True])
def test_a_stale_read_is_proved_by_three_of_many_operations(*, repeats_values: bool) -> None:
    others = [Op(10 + n, 11 + n, written=n + 3, key=1) for n in range(50)]
    ops = Op(10, 11, written=1), Op(12, 13, written=2), Op(14.5, 15, read=1)
    verdict = _judge(*ops, *others, repeats_values=repeats_values)
    assert _clients(verdict) == [0, 1, 2]
    assert re.findall(r"\d[\d.]*", verdict.proof[2]) == ["4.500000", "2", "0", "1", "5.000000"]
    assert verdict.safety.startswith("not linearizable: ")
    assert all(sentence in verdict.safety for sentence in verdict.proof)


def test_clocks_of_different_machines_are_not_compared() -> None:
    assert _judge(Op(8, 9, written=1), Op(0, 1, read=1)).decision == "not linearizable"
    assert _judge(Op(8, 9, written=1), Op(0, 1, read=1, clock=1)).decision == "linearizable"
    reads = Op(0, 1, read=1, clock=1), Op(2, 3, read=INITIAL, clock=1)
    assert _clients(_judge(Op(8, 9, written=1), *reads)) == [0, 1, 2]


def test_a_request_follows_the_reply_at_which_it_is_sent() -> None:
    """As in a closed loop in virtual time."""
    assert _judge(Op(0, 1, written=1), Op(1, 2, read=INITIAL)).decision == "not linearizable"


def test_a_missing_history_may_hold_the_write_of_a_value() -> None:
    assert _judge(Op(0, 1, read=7)).decision == "not linearizable"
    assert _judge(Op(0, 1, read=7), is_complete=False).decision == "linearizable"


def test_what_cannot_be_checked_is_undecided() -> None:
    null = SERVICES.find("null").workload(WorkloadConfig())
    recorder = HistoryRecorder(null, 1)
    recorder.sent(0, 1, 0.0)
    recorder.ok(0, 1, b"", 1.0)
    verdicts = [
        Histories(null, [[recorder.history()]]).judge(),
        _judge(Op(0, 1, written=1, outcome="unknown")),
        _judge(Op(0, 1, written=1)),
        _judge(Op(0, 1, read=1), repeats_values=True, is_complete=False),
        _judge(Op(0, 1, read=1), Op(0, 1, written=1, clock=1), repeats_values=True),
    ]
    assert {(v.decision, v.safety, v.checked) for v in verdicts} == {("undecided", "ok", 0.0)}


def _store(writes: Any, *, is_stale: bool = False) -> tuple[HistoryVerdict, History]:
    config = WorkloadConfig(service="kv", kv_writes=writes, kv_keys=20, clients=8, request_bytes=16)
    history = record_store(config, 5000, unknown=20, failed=30, is_stale=is_stale)
    sent = pickle.loads(pickle.dumps(history))  # noqa: S301 - our own bytes, as Ray sends them
    return Histories(SERVICES.find("kv").workload(config), [[sent]]).judge(), history


@pytest.mark.parametrize("writes", get_args(Writes))
def test_a_correct_store_passes_with_unknown_and_failed_operations(writes: str) -> None:
    verdict, history = _store(writes)
    assert verdict.decision == "linearizable"
    assert 0.5 < verdict.checked <= 1  # Without the writes that nobody has read since.
    assert (history.ok, history.failed, history.unknown) == (4950, 30, 20)


@pytest.mark.parametrize("writes", ["mixed", "put", "exchange"])
def test_a_store_that_reads_from_a_stale_copy_is_caught(writes: str) -> None:
    assert _store(writes, is_stale=True)[0].decision == "not linearizable"


def test_a_share_of_the_keys_is_judged_if_there_are_too_many_operations(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(answer_log, "ANSWERS_MAX", 2000)
    verdict, _ = _store("put")
    assert verdict.decision == "undecided"
    assert 0 < verdict.checked < 0.6
