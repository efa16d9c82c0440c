"""The specification accepts correct steps of Paxos and describes the first incorrect one."""

from collections.abc import Sequence

import pytest

from actors.checker.specification import Rejoin, ReplicatedLogSpecification
from actors.protocols.log.durable_state import (
    AcceptRecord,
    AnyRecord,
    CommitRecord,
    LearnRecord,
    PromiseRecord,
    StartRecord,
)
from actors.protocols.messages import (
    Accepted,
    Lease,
    Message,
    Prepare,
    PrepareOk,
    ReadIndex,
    Replies,
)
from actors.protocols.quorums import Grid, Majority, Quorums
from actors.protocols.spaxos.messages import BatchAck, BatchStatus
from actors.protocols.types import Instance, ReplicaId, View
from tests.support.protocols.violation_facts import facts

Step = tuple[ReplicaId, AnyRecord | Message]


def accept(*replicas: ReplicaId, view: View, value: bytes, instance: Instance = 0) -> list[Step]:
    return [(replica, AcceptRecord(instance, view, value)) for replica in replicas]


def promise(*replicas: ReplicaId, view: View) -> list[Step]:
    return [(replica, PromiseRecord(view)) for replica in replicas]


def broken(steps: Sequence[Step], replicas: int = 3, quorums: Quorums | None = None) -> str:
    """Return the violation of the last step. The steps before it must be correct."""
    log = ReplicatedLogSpecification(replicas, quorums or Majority(replicas))
    found = [log.broken_by(*step) for step in steps]
    assert not any(found[:-1]), found
    return found[-1]


def test_a_new_leader_may_repeat_a_value_that_may_be_decided() -> None:
    steps = [
        *accept(0, 2, view=0, value=b"a"),
        *promise(1, 2, view=1),
        *accept(1, 2, view=1, value=b"a"),
        (1, CommitRecord(1)),
        (0, LearnRecord(0, b"a")),
    ]
    assert broken(steps) == ""


def test_a_new_leader_may_propose_any_value_if_none_can_be_decided() -> None:
    steps = [
        *accept(0, view=0, value=b"a"),
        *promise(1, 2, view=1),
        *accept(1, view=1, value=b"b"),
    ]
    assert broken(steps) == ""


def test_a_new_leader_must_not_replace_a_value_that_may_be_decided() -> None:
    steps = [
        *accept(0, 2, view=0, value=b"a"),
        *promise(1, 2, view=1),
        *accept(1, view=1, value=b"b"),
    ]
    assert facts(broken(steps)) == {"proposes", "instance 0", "view 0", "view 1"}


def test_a_leader_proposes_only_after_a_quorum_has_joined_its_view() -> None:
    steps = [*promise(1, view=1), *accept(1, view=1, value=b"b")]
    assert facts(broken(steps)) == {"proposes", "view 1"}


def test_a_replica_does_not_vote_below_its_promise() -> None:
    steps = [*accept(0, view=0, value=b"a"), *promise(2, view=2), *accept(2, view=0, value=b"a")]
    assert facts(broken(steps)) == {"accepts", "view 0", "view 2"}


def test_only_the_leader_proposes_and_only_one_value_in_a_view() -> None:
    assert facts(broken(accept(1, view=0, value=b"a"))) == {"accepts", "view 0"}
    steps = [*accept(0, view=0, value=b"a"), *accept(1, view=0, value=b"b")]
    assert facts(broken(steps)) == {"accepts", "instance 0", "view 0"}


@pytest.mark.parametrize("record", [CommitRecord(1), LearnRecord(0, b"a")])
def test_a_value_is_decided_only_after_a_quorum_has_accepted_it(record: AnyRecord) -> None:
    first, second = accept(0, 1, view=0, value=b"a")
    assert broken([first, (0, record)])
    assert not broken([first, second, (0, record)])


def test_a_replica_that_lost_its_votes_does_not_vote_until_it_rejoins() -> None:
    steps = [*accept(0, view=0, value=b"a"), (1, StartRecord(2))]
    assert broken([*steps, *accept(1, view=0, value=b"a")])
    assert not broken([*steps, *promise(1, view=0), *accept(1, view=0, value=b"a")])


def test_the_specification_uses_the_quorums_of_the_protocol() -> None:
    column = accept(0, 2, view=0, value=b"a")
    assert broken([*column, (0, CommitRecord(1))], 4)
    assert not broken([*column, (0, CommitRecord(1))], 4, Grid(4))


def test_views_only_grow() -> None:
    problem = broken([*promise(1, view=2), *promise(1, view=1)])
    assert facts(problem) == {"returns", "view 2", "view 1"}


def test_a_replica_that_rejoins_has_not_helped_to_decide_in_a_later_view() -> None:
    steps = [*promise(1, 2, view=1), *accept(1, 2, view=1, value=b"a"), (2, StartRecord(2))]
    problem = broken([*steps, *promise(2, view=0)])
    assert facts(problem) == {"rejoins", "view 0", "view 1"}
    assert not broken([*steps, *promise(2, view=1)])


def test_a_replica_joins_the_view_of_the_decisions_that_it_learns() -> None:
    steps = [*promise(1, 2, view=1), *accept(1, 2, view=1, value=b"a")]
    problem = broken([*steps, (0, LearnRecord(0, b"a"))])
    assert facts(problem) == {"learns", "view 1", "view 0"}
    assert not broken([*steps, *promise(0, view=1), (0, LearnRecord(0, b"a"))])


def test_a_replica_that_takes_over_decisions_has_joined_their_view() -> None:
    steps = [*promise(1, 2, view=1), *accept(1, 2, view=1, value=b"a")]
    assert facts(broken([*steps, (0, CommitRecord(1))])) == {"learns", "view 1", "view 0"}
    assert not broken([*steps, *promise(0, view=1), (0, CommitRecord(1))])


# --- Promises -----------------------------------------------------------------------------------

VOTES = [*accept(0, 1, view=0, value=b"a"), *accept(0, 1, view=0, value=b"b", instance=1)]


def promise_ok(*accepted: Accepted, undecided: Instance = 0) -> Step:
    return 1, PrepareOk(2, undecided, [*accepted], [])


def test_a_promise_contains_everything_that_the_replica_has_accepted() -> None:
    complete = Accepted(0, 0, b"a"), Accepted(1, 0, b"b")
    assert not broken([*VOTES, promise_ok(*complete)])
    problem = broken([*VOTES, promise_ok(complete[1])])
    assert facts(problem) == {"promises", "view 2", "instance 0"}
    assert broken([*VOTES, promise_ok(complete[0], Accepted(1, 0, b"a"))])


def test_a_promise_may_omit_what_the_candidate_knows() -> None:
    assert not broken([*VOTES, promise_ok(Accepted(1, 0, b"b"), undecided=1)])
    assert not broken([*VOTES, (2, Prepare(2, 2)), promise_ok()])


def test_a_promise_contains_the_last_value_of_an_instance() -> None:
    steps = [
        *accept(0, 1, view=0, value=b"a"),
        *promise(1, 2, 3, view=1),
        *accept(1, 3, view=1, value=b"a"),
    ]
    assert not broken([*steps, promise_ok(Accepted(0, 1, b"a"))], 5)
    assert broken([*steps, promise_ok(Accepted(0, 0, b"a"))], 5)


def test_a_promise_may_contain_what_the_replica_has_proposed_but_not_stored_yet() -> None:
    steps = [*accept(0, 1, view=0, value=b"a"), *promise(1, 2, view=1)]
    assert not broken([*steps, promise_ok(Accepted(0, 1, b"a"))])


# --- Messages that reads rely on ----------------------------------------------------------------


def test_a_replica_names_all_instances_in_which_it_has_voted_to_readers() -> None:
    votes = accept(0, 1, view=0, value=b"a", instance=3)
    assert not broken([*votes, (1, ReadIndex(1, 4))])
    assert facts(broken([*votes, (1, ReadIndex(1, 3))])) == {"reports", "instance 3"}
    assert broken([(2, StartRecord(2)), (2, ReadIndex(1, 0))])


def test_a_replica_grants_a_lease_only_to_the_leader_of_its_view() -> None:
    problem = broken([*promise(1, view=1), (1, Lease(0, 0.0))])
    assert facts(problem) == {"grants", "view 0"}


@pytest.mark.parametrize("message", [Prepare(1, 0), PrepareOk(1, 0, [], [])])
def test_a_replica_helps_nobody_else_during_a_lease(message: Message) -> None:
    log = ReplicatedLogSpecification(3, Majority(3), lease_s=1.0)
    assert not log.broken_by(1, Lease(0, 0.0), 5.0)
    assert "lease" in log.broken_by(1, message, 5.7)
    assert not log.broken_by(1, message, 5.9)


def test_only_a_leader_with_a_quorum_answers_clients() -> None:
    steps: list[Step] = [*promise(1, view=1), (1, Prepare(1, 0))]
    assert facts(broken([*steps, (1, Replies(b""))])) == {"answers", "view 1"}
    assert not broken([*steps, (2, PrepareOk(1, 0, [], [])), (1, Replies(b""))])


@pytest.mark.parametrize("message", [BatchAck([1, 0, 0], [1, 2, 1]), BatchStatus(1, [1, 1, 0])])
def test_a_replica_vouches_for_batches_only_once_it_has_recovered(message: Message) -> None:
    restart = 1, StartRecord(2)
    assert type(message).__name__ in broken([restart, (1, message)])
    assert not broken([restart, *promise(1, view=0), (1, message)])


def test_a_replica_rejoins_only_with_current_responses_of_a_majority() -> None:
    assert broken([(0, Rejoin(0b00110))], replicas=5)
    assert not broken([(0, Rejoin(0b10110))], replicas=5)
