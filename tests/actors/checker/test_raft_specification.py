"""The specification accepts correct steps of Raft and describes the first incorrect one."""

from collections.abc import Sequence

from actors.checker.raft_specification import RaftSpecification
from actors.protocols.log.durable_state import (
    AcceptRecord,
    AnyRecord,
    CommitRecord,
    LearnRecord,
    TermRecord,
)
from actors.protocols.messages import Message, ReadIndex
from actors.protocols.quorums import Majority
from actors.protocols.raft.entries import encode_entry
from actors.protocols.types import Instance, ReplicaId, View
from tests.support.protocols.violation_facts import facts

Step = tuple[ReplicaId, AnyRecord | Message]


def append(
    *replicas: ReplicaId, view: View, instance: Instance = 0, value: bytes = b""
) -> list[Step]:
    entry = encode_entry(view, value)
    return [(replica, AcceptRecord(instance, view, entry)) for replica in replicas]


def join(*replicas: ReplicaId, view: View, of: int = 3) -> list[Step]:
    """Vote for replica `view % of`."""
    return [(replica, TermRecord(view, view % of)) for replica in replicas]


def broken(steps: Sequence[Step], replicas: int = 3) -> str:
    """Return the violation of the last step. The steps before it must be correct."""
    log = RaftSpecification(replicas, Majority(replicas))
    found = [log.broken_by(*step) for step in steps]
    assert not any(found[:-1]), found
    return found[-1]


def test_an_entry_and_all_before_it_are_decided_by_a_quorum() -> None:
    first, second = append(0, 1, view=0), append(0, 1, view=0, instance=1)
    assert facts(broken([*first[:1], (0, CommitRecord(1))])) == {"treats", "instance 0"}
    assert not broken([*first, *second, (0, CommitRecord(2))])


def test_the_votes_for_an_entry_of_an_earlier_view_decide_nothing() -> None:
    steps = [*append(0, 1, view=0)[:1], *join(1, 2, view=2), *append(0, view=0, instance=1)]
    assert not broken(steps)
    steps = [*append(0, view=0), *join(0, 1, view=3), *append(1, view=0)]
    assert facts(broken([*steps, (0, CommitRecord(1))])) == {"treats", "instance 0"}
    own = append(0, 1, view=3, instance=1)
    assert not broken([*steps, *own, (0, CommitRecord(2))])


def test_a_leader_has_each_entry_that_may_be_decided() -> None:
    steps = [*append(0, 2, view=0), *join(1, 2, view=1), *append(1, view=1)]
    assert facts(broken(steps)) == {"leads", "view 1", "instance 0", "view 0"}


def test_a_replica_leads_only_after_a_quorum_has_joined_its_view() -> None:
    assert facts(broken([*join(1, view=1), *append(1, view=1)])) == {"appends", "view 1"}


def test_only_the_leader_creates_entries_and_one_for_each_instance() -> None:
    assert facts(broken(append(1, view=0))) == {"appends", "view 0"}
    steps = [*append(0, view=0, value=b"a"), *append(1, view=0, value=b"b")]
    assert facts(broken(steps)) == {"appends", "instance 0", "view 0"}


def test_a_replica_appends_an_entry_to_the_one_that_the_leader_has_before_it() -> None:
    steps = [
        *append(0, 4, view=0),
        *join(1, 2, 3, 4, view=1),
        *append(1, view=1),
        *append(1, view=1, instance=1),
    ]
    assert "log matching" in broken([*steps, *append(4, view=1, instance=1)], 5)
    assert not broken([*steps, *append(4, view=1), *append(4, view=1, instance=1)], 5)


def test_only_decided_entries_are_learnt() -> None:
    steps = [*append(0, 1, view=0, value=b"a"), (0, LearnRecord(0, encode_entry(3, b"b")))]
    assert facts(broken(steps)) == {"learns", "instance 0"}


def test_a_replica_may_store_decisions_out_of_order() -> None:
    decided = [*append(1, 2, view=1), *append(1, 2, view=1, instance=1)]
    steps = [*append(0, view=0, value=b"a"), *join(1, 2, view=1), *decided, *join(0, view=1)]
    learnt = [(0, LearnRecord(instance, encode_entry(1, b""))) for instance in (1, 0)]
    assert not broken([*steps, *learnt])


def test_a_replica_names_all_decided_entries_to_readers() -> None:
    steps = append(0, 1, view=0)
    assert facts(broken([*steps, (1, ReadIndex(1, 0))])) == {"reports", "instance 0"}
    assert not broken([*steps[:1], (0, ReadIndex(1, 0))])


def test_a_replica_of_an_earlier_view_may_drop_what_a_later_one_has_decided() -> None:
    steps = [*join(1, 3, 4, view=1), *append(1, 4, view=1), *join(0, 2, 3, 4, view=2)]
    steps += [*append(2, view=2), *join(0, 1, 3, view=6, of=5), *append(0, 3, view=1)]
    steps += append(1, 0, 3, view=6, instance=1)
    assert not broken([*steps, (0, CommitRecord(2)), *append(4, view=2)], 5)
    # It has helped to decide neither of them.
    assert not broken([*steps, (4, ReadIndex(1, 1))], 5)


def test_a_replica_may_have_dropped_an_entry_in_place_of_which_another_one_was_decided() -> None:
    steps = [*append(0, view=0), *join(1, 2, view=1), *append(1, 2, view=1)]
    assert not broken([*steps, (0, ReadIndex(1, 0))])


def test_an_entry_counts_as_decided_in_the_lowest_view_in_which_a_quorum_stores_it() -> None:
    """A replica of that view may learn the decision, although a later view has repeated it."""
    steps = [*append(0, view=0), *join(0, 1, view=3), *append(1, view=0)]
    steps += [*append(0, 1, view=3, instance=1), *append(2, view=0)]
    assert not broken([*steps, (2, CommitRecord(1))])


def test_a_replica_votes_for_one_candidate_in_a_term() -> None:
    votes = [(1, None), (1, 1), (1, 1), (1, 2)]
    assert "term 1" in broken([(0, TermRecord(*each)) for each in votes])


def test_only_the_candidate_with_the_votes_of_a_quorum_creates_entries() -> None:
    steps = [(2, TermRecord(1, 2)), *join(0, 1, view=1)]
    assert not broken([*steps, *append(1, 2, view=1)])
    assert facts(broken([*steps, *append(2, view=1)])) == {"appends", "view 1"}
