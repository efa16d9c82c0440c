"""Tests of the log in which hosts take turns, and of its ranges of no-ops."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from actors.protocols.log.consensus import NO_OP
from actors.protocols.mencius.turns import Ranges, TurnLog
from actors.protocols.types import RemoteProtocolError


@given(st.lists(st.tuples(st.integers(0, 30), st.integers(1, 8)), max_size=8))
def test_ranges_contain_what_was_added_and_do_not_touch(added: list[tuple[int, int]]) -> None:
    ranges = Ranges()
    for first, length in added:
        ranges.add(first, first + length)
    expected = {i for first, length in added for i in range(first, first + length)}
    assert {i for i in range(40) if i in ranges} == expected
    bounds = [bound for each in ranges for bound in each]
    assert bounds == sorted({*bounds})


def test_no_ops_ahead_of_the_log_take_no_entries() -> None:
    log = TurnLog(3)
    log.decide_no_ops(1, 3_000_001)
    assert (len(log), log.first_undecided_of(1)) == (0, 3_000_001)


def test_no_ops_are_delivered_up_to_the_last_instance_in_use() -> None:
    log = TurnLog(3)
    log.decide_no_ops(0, 300)
    log.decide(2, b"a")
    assert log.first_undecided == 1
    log.decide_no_ops(1, 301)
    assert [*log.drain_decided()] == [(0, NO_OP), (1, NO_OP), (2, b"a")]


def test_a_response_to_a_lagging_replica_has_a_bounded_number_of_no_ops() -> None:
    log = TurnLog(1)
    log.decide_no_ops(0, 1000)
    log.extend(1000)
    assert len(log.decided_values(0, 1000, bytes_max=100)) == 50


@pytest.mark.parametrize(("first", "end"), [(0, 4), (6, 3), (-3, 3)])
def test_a_range_must_belong_to_one_owner(first: int, end: int) -> None:
    with pytest.raises(RemoteProtocolError):
        TurnLog(3).owner_of(first, end)
