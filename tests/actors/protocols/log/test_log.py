"""The log of one replica: votes, decisions and truncation."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from actors.protocols.log.log import ENTRY_BYTES, Entry, Log, VoteSet
from actors.protocols.messages import Accepted
from actors.protocols.quorums import Majority


@given(st.lists(st.tuples(st.integers(0, 3), st.integers(0, 200))))
def test_only_distinct_votes_of_the_highest_view_count(cast: list[tuple[int, int]]) -> None:
    votes = VoteSet()
    for view, replica in cast:
        votes.add(view, replica)
    highest = max((view for view, _ in cast), default=-1)
    voters = {replica for view, replica in cast if view == highest}
    assert votes.view == highest
    assert votes.voters.bit_count() == len(voters)
    assert {replica for replica in range(201) if replica in votes} == voters


def decided(*instances: int) -> Log:
    log = Log()
    for instance in instances:
        log.decide(instance, b"%d" % instance)
    return log


def test_a_decided_value_never_changes() -> None:
    log = decided(0)
    log.decide(0, b"0")
    with pytest.raises(AssertionError):
        log.decide(0, b"other")
    with pytest.raises(AssertionError):
        log.entry(0).accept(5, b"other")


def test_a_view_has_one_value_per_instance() -> None:
    entry = Entry()
    entry.accept(3, b"a")
    entry.accept(3, b"a")
    with pytest.raises(AssertionError):
        entry.accept(3, b"b")


def test_no_value_of_a_lower_view_is_accepted() -> None:
    entry = Entry()
    entry.accept(3, b"a")
    with pytest.raises(AssertionError):
        entry.accept(2, b"a")


def test_votes_of_a_higher_view_do_not_change_the_accepted_value() -> None:
    """A future leader may find no other copy."""
    entry = Entry()
    entry.accept(0, b"a")
    for voter in range(3):
        entry.votes.add(4, voter)
    assert (entry.accepted_view, entry.value) == (0, b"a")
    assert not entry.has_quorum(Majority(3))
    entry.accept(4, b"b")
    assert entry.has_quorum(Majority(5))
    assert not entry.has_quorum(Majority(7))


@given(st.permutations(range(8)), st.lists(st.integers(0, 8), max_size=8))
def test_decisions_are_delivered_once_and_in_order(order: list[int], takes: list[int]) -> None:
    """Regardless of the order in which they are made."""
    log, taken, made = Log(), [], set[int]()
    for step, instance in enumerate(order):
        log.decide(instance, b"%d" % instance)
        made.add(instance)
        assert log.first_undecided == next(i for i in range(10) if i not in made)
        if step in takes:
            taken += list(log.drain_decided())
    taken += list(log.drain_decided())
    assert taken == [(i, b"%d" % i) for i in range(8)]
    assert list(log.drain_decided()) == []


def test_decisions_after_a_gap_are_delayed() -> None:
    log = decided(0, 2)
    assert [i for i, _ in log.drain_decided()] == [0]
    log.decide(1, b"1")
    assert [i for i, _ in log.drain_decided()] == [1, 2]


def test_truncation_drops_only_lower_instances() -> None:
    log = decided(0, 1, 2)
    list(log.drain_decided())
    log.truncate(2)
    assert (log.first_retained, log.first_undecided, len(log)) == (2, 3, 1)
    assert log.find(1) is None
    assert log.decided_values(2, 3, 100) == [b"2"]
    log.truncate(1)  # An old Alive that arrives late.
    assert log.first_retained == 2


def test_undelivered_decisions_are_not_truncated() -> None:
    log = decided(0, 1)
    with pytest.raises(AssertionError):
        log.truncate(1)


def test_a_truncated_instance_accepts_no_votes() -> None:
    log = decided(0)
    list(log.drain_decided())
    log.truncate(1)
    with pytest.raises(AssertionError):
        log.entry(0)


def test_accepted_values_do_not_include_instances_with_only_votes() -> None:
    log = Log()
    log.entry(3).accept(1, b"three")
    log.entry(1).accept(0, b"one")
    log.entry(2).votes.add(1, 0)
    assert log.accepted_from(1) == [Accepted(1, 0, b"one"), Accepted(3, 1, b"three")]
    assert log.accepted_from(2) == [Accepted(3, 1, b"three")]


@given(st.lists(st.integers(0, 12) | st.just(2**60)), st.integers(0, 14))
def test_entries_are_listed_in_order_across_any_gaps(instances: list[int], first: int) -> None:
    log = decided(*instances)
    expected = sorted({instance for instance in instances if instance >= first})
    assert log.entries_from(first) == [(instance, log.find(instance)) for instance in expected]


def test_listing_the_last_entries_does_not_scan_the_retained_log() -> None:
    """While a Mencius owner is down, the log is at its longest, and each revocation lists them."""
    comparisons = []

    class CountingInstance(int):
        def __le__(self, other: int) -> bool:
            comparisons.append(other)
            return int(self) <= other

    assert len(decided(*range(1000)).entries_from(CountingInstance(998))) == 2
    assert len(comparisons) <= 2


def test_decided_values_end_at_a_gap_or_at_a_requested_limit() -> None:
    log = decided(0, 1, 2, 4)
    assert log.decided_values(0, 100, 100) == [b"0", b"1", b"2"]
    assert log.decided_values(1, 2, 100) == [b"1"]
    assert log.decided_values(0, 3, 2) == [b"0", b"1"]
    assert log.decided_values(0, 3, 0) == [b"0"], "one at least, or a laggard never arrives"
    assert log.decided_values(3, 9, 100) == []


# --- Size limit -----------------------------------------------------------------------------------


def drained(*instances: int) -> Log:
    """Return a log whose decided values have been drained."""
    log = decided(*instances)
    list(log.drain_decided())
    return log


def test_the_log_is_truncated_to_its_size_limit() -> None:
    log = drained(*range(5))
    log.truncate_to_size(2 * (ENTRY_BYTES + 1), 5)
    assert (log.first_retained, len(log)) == (3, 2)
    log.truncate_to_size(2 * (ENTRY_BYTES + 1), 5)
    assert log.first_retained == 3


def test_unexecuted_instances_are_kept_regardless_of_their_size() -> None:
    log = drained(*range(5))
    log.truncate_to_size(0, 2)
    assert (log.first_retained, len(log)) == (2, 3)


def test_decisions_that_wait_for_execution_do_not_displace_executed_ones() -> None:
    """A replica that has missed only the last executed instance would then need a snapshot."""
    log = drained(0, 1, 3, 4, 5)
    log.truncate_to_size(2 * (ENTRY_BYTES + 1), 2)
    assert log.first_retained == 0


def test_truncated_instances_do_not_count_towards_the_limit() -> None:
    log = drained(*range(5))
    log.truncate(3)
    log.truncate_to_size(2 * (ENTRY_BYTES + 1), 5)
    assert log.first_retained == 3


def test_the_log_continues_at_the_instance_that_it_skips_to() -> None:
    log = Log()
    for instance in (1, 3, 4, 5):
        log.decide(instance, b"%d" % instance)
    log.entry(2).accept(0, b"undecided")
    log.skip_to(4)
    assert (log.first_retained, log.first_undecided, len(log)) == (4, 6, 2)
    assert list(log.drain_decided()) == [(4, b"4"), (5, b"5")]
    log.truncate_to_size(2 * (ENTRY_BYTES + 1), 6)
    assert log.first_retained == 4, "skipped instances use no memory"


def test_skipping_all_known_instances_leaves_an_empty_log() -> None:
    log = drained(0, 1)
    log.skip_to(9)
    assert (log.first_retained, log.first_undecided, len(log)) == (9, 9, 0)
    assert list(log.drain_decided()) == []
    log.decide(9, b"9")
    assert list(log.drain_decided()) == [(9, b"9")]
