"""Raft: the rules in the docstring of `actors.protocols.raft.raft`."""

import pytest

from actors.protocols.config import Config, CrashModel
from actors.protocols.log.consensus import NO_OP, RETRANSMIT
from actors.protocols.log.durable_state import AcceptRecord, decode
from actors.protocols.messages import Accept, Append, PrepareOk, RequestVote
from actors.protocols.raft.entries import encode_entry, value_of
from actors.protocols.raft.replicated_log import RaftLog
from actors.protocols.types import ReplicaId
from tests.actors.protocols.manual_network import OrderingCluster, OrderingNode, replica

R0, R1, R2, R3, R4 = map(replica, range(5))


class RaftNode(OrderingNode):
    log_type = RaftLog


class RaftCluster(OrderingCluster):
    node_type = RaftNode

    def entries(self, number: ReplicaId) -> list[tuple[int, bytes]]:
        """Return the view and the value of each undecided entry of a replica."""
        log = self.replicas[number].ordering.log
        return [
            (each.view, value_of(each.value)) for each in log.accepted_from(log.first_undecided)
        ]

    def elect(self, candidate: ReplicaId, *voters: ReplicaId) -> None:
        """Let a candidate lead with the votes of these replicas, which arrive in this order."""
        self.lose()
        self.promote(candidate)
        for voter in voters:
            self.deliver(RequestVote, to=replica(voter))
        self.deliver(PrepareOk)


def cluster(n: int = 3, crash_model: CrashModel = "crash_stop") -> RaftCluster:
    return RaftCluster(
        Config(replicas=n, window=8, crash_model=crash_model, protocol_options="elections=helped")
    )


# --- Entries --------------------------------------------------------------------------------------


@pytest.mark.parametrize("n", [1, 3, 5])
def test_entries_are_decided_in_order_on_all_replicas(n: int) -> None:
    nodes = cluster(n)
    nodes.propose(0, b"a", b"b")
    nodes.settle()
    nodes.propose(0, b"c")
    nodes.settle()
    assert [nodes.ordered(i) for i in range(n)] == [[b"a", b"b", b"c"]] * n


def test_a_replica_appends_an_entry_only_after_the_one_before() -> None:
    nodes = cluster()
    nodes.propose(0, b"a", b"b")
    first, second = nodes.lose(Append, to=R1)
    nodes.arrive([second])
    assert nodes.entries(1) == []
    assert nodes.on_wire(Accept, sender=R1) == []
    nodes.arrive([first])
    assert nodes.entries(1) == [(0, b"a"), (0, b"b")]
    assert [each.message.instance for each in nodes.on_wire(Accept, sender=R1)] == [0, 1]


def test_a_vote_for_an_entry_decides_all_before_it() -> None:
    nodes = cluster()
    nodes.propose(0, b"a", b"b")
    nodes.deliver(Append)
    nodes.arrive([each for each in nodes.lose(Accept) if each.message.instance == 1])
    assert nodes.ordered(0) == [b"a", b"b"]


def test_a_late_message_removes_no_newer_entries() -> None:
    nodes = cluster()
    nodes.propose(0, b"a", b"b")
    first = nodes.on_wire(Append, to=R1)[0]
    nodes.deliver(Append, to=R1)
    nodes.arrive([first])
    assert nodes.entries(1) == [(0, b"a"), (0, b"b")]


def test_an_entry_that_conflicts_with_the_leaders_is_dropped_with_all_after_it() -> None:
    nodes = cluster()
    nodes.propose(0, b"lost", b"too")  # Only replica 0 has them.
    nodes.elect(1, 2)
    nodes.deliver(Append, to=R0)
    assert nodes.entries(0) == [(1, NO_OP)]


def test_a_leader_without_a_decided_entry_is_noticed() -> None:
    nodes = cluster()
    nodes.propose(0, b"a")
    nodes.settle()
    with pytest.raises(AssertionError, match="instance 0 is decided in view 0"):
        nodes.give(R1, R2, Append(4, 1, encode_entry(4, b"b"), 1, 2))


# --- Elections ------------------------------------------------------------------------------------


def test_entries_keep_their_view_under_a_new_leader_which_begins_with_an_empty_one() -> None:
    nodes = cluster()
    nodes.propose(0, b"a")
    nodes.deliver(Append, to=R1)
    nodes.elect(1, 2)
    assert nodes.entries(1) == [(0, b"a"), (1, NO_OP)]


def test_a_leader_does_not_count_the_votes_for_an_entry_of_an_earlier_view() -> None:
    """Figure 8 of the paper: a later leader could still replace it."""
    nodes = cluster()
    nodes.propose(0, b"a")
    nodes.deliver(Append, to=R1)
    nodes.elect(1, 2)
    nodes.arrive([each for each in nodes.lose(Append) if each.message.instance == 0])
    nodes.deliver(Accept)
    assert nodes.ordered(1) == []
    nodes.expire(R1, RETRANSMIT)
    nodes.settle()
    assert nodes.ordered(1) == [b"a", NO_OP]


def test_a_candidate_gets_the_entries_that_a_newer_log_has() -> None:
    nodes = cluster()
    nodes.propose(0, b"a", b"b")
    nodes.deliver(Append, to=R2)
    nodes.elect(1, 2)
    assert nodes.entries(1) == [(0, b"a"), (0, b"b"), (1, NO_OP)]


def test_a_shorter_log_with_a_later_view_is_newer() -> None:
    nodes = cluster()
    nodes.propose(0, b"a", b"b", b"c")  # Only replica 0 has them.
    nodes.elect(1, 2)
    nodes.deliver(Append, to=R2)  # The empty entry of view 1.
    nodes.elect(0, 2)
    assert nodes.entries(0) == [(1, NO_OP), (3, NO_OP)]


def test_a_new_leader_never_replaces_a_decided_entry_on_its_way_to_the_newest_log() -> None:
    """The first voter's log is newer than the leader's, but lacks `a`. A crash could keep it."""
    nodes = cluster(5, crash_model="full")
    nodes.propose(0, b"a")
    nodes.deliver(Append, to=R2)
    nodes.elect(1, 3, 4)
    nodes.elect(2, 3, 4)
    nodes.arrive(nodes.lose(Append, to=R4)[:1])
    nodes.deliver(Append, to=R0)
    nodes.deliver(Append, to=R3)
    nodes.deliver(Accept)
    assert nodes.ordered(2) == [b"a", NO_OP]
    assert (nodes.entries(1), nodes.entries(4)) == ([(1, NO_OP)], [(0, b"a")])
    nodes.elect(4, 1, 3)
    records = decode(store.record for store in nodes.stored[R4])
    stored = [(each.instance, each.view) for each in records if isinstance(each, AcceptRecord)]
    assert stored == [(0, 0), (1, 2), (2, 4)]


def test_a_voter_sends_no_entries_to_a_candidate_whose_log_is_as_new() -> None:
    nodes = cluster()
    nodes.propose(0, b"a")
    nodes.deliver(Append)
    nodes.lose()
    nodes.promote(1)
    nodes.deliver(RequestVote, to=R2)
    (vote,) = nodes.on_wire(PrepareOk)
    assert vote.message == PrepareOk(1, 0, [], [])


def test_a_replica_votes_for_no_candidate_of_an_earlier_view() -> None:
    nodes = cluster(5)
    nodes.promote(2)
    nodes.deliver(RequestVote, to=R3)
    nodes.lose(PrepareOk)
    nodes.give(R1, R3, RequestVote(1, 0, 0, 0))
    assert nodes.on_wire(PrepareOk) == []


# --- Snapshots ------------------------------------------------------------------------------------


def test_a_snapshot_says_in_which_view_its_last_entry_was_created() -> None:
    nodes = cluster()
    nodes.promote(1)
    nodes.settle()
    other = cluster().replicas[2].ordering
    other._install_snapshot(nodes.replicas[1].ordering._take_snapshot())
    assert other.log.last == (1, 1)
    assert other.log.follows(1, 1)


def test_a_snapshot_replaces_entries_that_do_not_lead_to_it() -> None:
    nodes = cluster()
    nodes.promote(1)
    nodes.settle()
    other = cluster().replicas[0].ordering
    for instance in range(3):
        other.log.accept(instance, 0, encode_entry(0, b"stale"))
    other._install_snapshot(nodes.replicas[1].ordering._take_snapshot())
    assert other.log.accepted_from(0) == []
