"""The linearizability check, compared with an exhaustive search and with a real store."""

from itertools import permutations
from typing import NamedTuple

import numpy as np
import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from actors.protocols.execution.accesses import INITIAL, NOTHING
from actors.protocols.verdict.linearizability import decide
from actors.protocols.verdict.operations import Operations, Wording


class Access(NamedTuple):
    """A request that writes `written` or reads `read`, or does both at once."""

    sent_s: float
    replied_s: float
    written: int = NOTHING
    read: int = NOTHING
    key: int = 0


def _violation(*accesses: Access, is_complete: bool = True, repeats_values: bool = False) -> str:
    sent_s, replied_s, written, read, keys = zip(*accesses, strict=True)
    columns = keys, written, read, [NOTHING] * len(accesses)
    numbers = (np.array(column, np.uint64) for column in columns)
    times = np.array(sent_s, np.float64), np.array(replied_s, np.float64)
    nobody = np.zeros(len(accesses), np.int64)
    operations = Operations(*numbers, *times, nobody, nobody)
    violation, _ = decide(operations, repeats_values=repeats_values, is_complete=is_complete)
    return Wording().reason(violation, operations) if violation else ""


def _has_an_order(accesses: list[Access]) -> bool:
    """Return whether some order that respects the times explains all values that were read."""
    return any(map(_is_possible, permutations(accesses)))


def _is_possible(order: tuple[Access, ...]) -> bool:
    current, latest_sent_s = INITIAL, -1.0
    for access in order:
        latest_sent_s = max(latest_sent_s, access.sent_s)
        if access.replied_s < latest_sent_s or access.read not in (current, NOTHING):
            return False
        current = access.written if access.written != NOTHING else current
    return True


@pytest.mark.system
@settings(max_examples=300)
@given(
    st.lists(
        st.tuples(
            st.integers(0, 9),
            st.integers(0, 9),
            st.sampled_from([NOTHING, INITIAL, 1, 2]),
            st.sampled_from([NOTHING, INITIAL, 1, 2]),
        ),
        min_size=1,
        max_size=5,
    )
)
def test_the_check_of_repeated_values_is_exact(drawn: list[tuple[int, int, int, int]]) -> None:
    accesses = [Access(*sorted((sent, replied)), *values) for sent, replied, *values in drawn]
    assert (not _violation(*accesses, repeats_values=True)) == _has_an_order(accesses)


@st.composite
def _histories(draw: st.DrawFn, *, distinct: bool) -> list[Access]:
    """Draw up to 5 requests with arbitrary results. Each value is written once."""
    count = draw(st.integers(1, 5))
    if distinct:
        times = draw(st.permutations(range(2 * count)))
    else:
        times = [draw(st.integers(0, 4)) for _ in range(2 * count)]
    writes = draw(st.integers(0, count))
    accesses = []
    for number in range(count):
        sent_s, replied_s = sorted(times[2 * number : 2 * number + 2])
        if number < writes:
            accesses.append(Access(sent_s, replied_s, written=number + 1))
        else:
            accesses.append(Access(sent_s, replied_s, read=draw(st.integers(INITIAL, writes))))
    return accesses


@pytest.mark.long
@settings(max_examples=300)
@given(_histories(distinct=True))
def test_the_check_agrees_with_an_exhaustive_search(
    accesses: list[Access],
) -> None:
    assert (not _violation(*accesses)) == _has_an_order(accesses)


@pytest.mark.system
@settings(max_examples=300)
@given(_histories(distinct=False))
def test_requests_sent_at_the_time_of_a_reply_cause_no_false_alarm(accesses: list[Access]) -> None:
    assert not _violation(*accesses) or not _has_an_order(accesses)


@given(st.lists(st.tuples(st.integers(0, 3), st.integers(0, 3), st.integers(0, 2)), min_size=1))
def test_a_real_store_is_linearizable(requests: list[tuple[int, int, int]]) -> None:
    """Each request takes effect at its own time, between sending and reply."""
    store, accesses = dict.fromkeys(range(2), INITIAL), []
    for time, (before, after, kind) in enumerate(requests, 1):
        key = (before + after) % 2
        read = store[key] if kind != 1 else NOTHING
        written = time if kind != 0 else NOTHING
        store[key] = time if kind != 0 else store[key]
        accesses.append(Access(time - before, time + after, written, read, key))
    assert not _violation(*accesses)


@pytest.mark.parametrize(
    ("reads", "expected"),
    [
        ([Access(4, 5, read=1)], "value 2 to key 0 was lost"),
        ([Access(4, 5, read=INITIAL)], "value 2 to key 0 was lost"),
        ([Access(4, 5, read=1), Access(6, 7, read=2)], "a stale value of key 0"),
        ([Access(4, 5, read=7)], "a client read a value of key 0 that nobody wrote"),
        ([Access(-2, -1, read=2)], "a client read a value of key 0 before it was written"),
        ([Access(4, 5, read=2)], ""),
    ],
)
def test_the_result_describes_the_violation(reads: list[Access], expected: str) -> None:
    writes = [Access(0, 1, written=1), Access(2, 3, written=2)]
    assert _violation(*writes, *reads).endswith(expected)
    assert bool(_violation(*writes, *reads)) == bool(expected)


def test_a_lost_update_is_detected() -> None:
    exchanges = Access(2, 5, written=2, read=1), Access(2, 5, written=3, read=1)
    expected = "two requests replaced the same value of key 0"
    assert _violation(Access(0, 1, written=1), *exchanges) == expected


def test_a_write_may_be_missing_if_not_all_requests_are_known() -> None:
    reads = Access(0, 1, read=7), Access(4, 5, read=7)
    assert _violation(*reads)
    assert not _violation(*reads, is_complete=False)
    stale = Access(2, 3, written=8)
    assert "key 0" in _violation(*reads, stale, is_complete=False)


@pytest.mark.parametrize(
    ("read", "is_violation"),
    [
        (Access(6, 7, read=1), True),  # Replaced by 2 before.
        (Access(6, 7, read=INITIAL), True),
        (Access(6, 7, read=3), True),  # Nobody wrote it.
        (Access(6, 7, read=2), False),
        (Access(4, 7, read=1), False),  # 2 may have come later.
        (Access(6, 7, read=1, key=1), False),
        (Access(6, 7, read=2, key=1), True),
    ],
)
def test_old_values_are_found_if_values_repeat(read: Access, is_violation: bool) -> None:
    writes = Access(0, 1, written=1), Access(2, 3, written=1), Access(4, 5, written=2)
    others = Access(0, 1, written=2, key=1), Access(2, 9, written=1, key=1)
    first = Access(3, 4, read=1, key=1)
    assert bool(_violation(*writes, *others, first, read, repeats_values=True)) == is_violation


def test_requests_that_access_no_key_are_ignored() -> None:
    assert not _violation(Access(0, 1))
