"""Raft: the rules in the docstring of `actors.protocols.raft.raft`."""

import pytest

from actors.protocols.log.consensus import NO_OP, RETRANSMIT
from actors.protocols.log.failure_detector import HEARTBEAT
from actors.protocols.messages import (
    Alive,
    AppendEntries,
    AppendOk,
    AppendRejected,
    CatchUpQuery,
    LogTruncated,
)
from actors.protocols.raft.entries import encode_entry
from actors.protocols.types import NodeId
from tests.support.protocols.raft_cluster import R0, R1, R2, RaftCluster, cluster, without


def test_a_replica_is_a_follower_then_a_candidate_and_then_the_leader() -> None:
    nodes = cluster()
    log = nodes.replicas[1].ordering
    assert log._consensus.role == "follower"
    nodes.promote(1)
    assert (log._consensus.role, log.leader_of(1)) == ("candidate", None)
    nodes.settle()
    assert (log._consensus.role, log.leader_of(1)) == ("leader", 1)


def test_a_heartbeat_of_the_leader_commits_the_last_entry() -> None:
    nodes = cluster()
    nodes.propose(0, b"a")
    nodes.deliver(AppendEntries)
    nodes.deliver(AppendOk)
    nodes.lose()
    assert nodes.ordered(1) == []
    nodes.expire(R0, HEARTBEAT)
    nodes.deliver(Alive)
    assert nodes.ordered(1) == [b"a"]


# --- Entries --------------------------------------------------------------------------------------


@pytest.mark.parametrize("n", [1, 3, 5])
def test_entries_are_decided_in_order_on_all_replicas(n: int) -> None:
    nodes = cluster(n)
    nodes.propose(0, b"a", b"b")
    nodes.settle()
    nodes.propose(0, b"c")
    nodes.settle()
    assert [nodes.ordered(i) for i in range(n)] == [[b"a", b"b", b"c"]] * n


def test_a_vote_for_an_entry_decides_all_before_it() -> None:
    nodes = cluster()
    nodes.propose(0, b"a", b"b")
    nodes.deliver(AppendEntries)
    nodes.arrive([each for each in nodes.lose(AppendOk) if each.message.match_index == 1])
    assert nodes.ordered(0) == [b"a", b"b"]


def test_a_late_message_removes_no_newer_entries() -> None:
    nodes = cluster()
    nodes.propose(0, b"a", b"b")
    first = nodes.on_wire(AppendEntries, to=R1)[0]
    nodes.deliver(AppendEntries, to=R1)
    nodes.arrive([first])
    assert nodes.entries(1) == [(0, b"a"), (0, b"b")]


def test_an_entry_that_conflicts_with_the_leaders_is_dropped_with_all_after_it() -> None:
    nodes = cluster()
    nodes.propose(0, b"lost", b"too")  # Only replica 0 has them.
    nodes.elect(1, 2)
    nodes.deliver(AppendEntries, to=R0)
    assert nodes.entries(0) == [(1, NO_OP)]


def test_a_leader_without_a_committed_entry_is_noticed() -> None:
    nodes = cluster()
    nodes.propose(0, b"a")
    nodes.settle()
    with pytest.raises(AssertionError, match="index 0 is committed with term 0"):
        nodes.give(R1, R2, AppendEntries(4, 1, 0, 2, [encode_entry(4, b"b")], 0))


def test_a_follower_commits_only_as_far_as_its_log_is_known_to_match() -> None:
    nodes = cluster()
    nodes.propose(0, b"a", b"stale")
    nodes.deliver(AppendEntries, to=R2)
    nodes.give(R1, R2, AppendEntries(1, 1, 0, 0, [], 1))
    assert nodes.ordered(2) == [b"a"]


def test_entries_of_an_earlier_term_are_rejected_and_depose_their_leader() -> None:
    nodes = cluster()
    nodes.elect(1, 2)
    nodes.lose()
    nodes.propose(0, b"late")
    nodes.deliver(AppendEntries, to=R2)
    assert nodes.entries(2) == []
    nodes.deliver(AppendRejected)
    assert (nodes.replicas[0].ordering.term, nodes.replicas[0].ordering.is_leader) == (1, False)


def test_entries_keep_their_term_under_a_new_leader_which_begins_with_a_no_op() -> None:
    nodes = cluster()
    nodes.propose(0, b"a")
    nodes.deliver(AppendEntries, to=R1)
    nodes.elect(1, 2)
    assert nodes.entries(1) == [(0, b"a"), (1, NO_OP)]


def test_a_leader_does_not_commit_an_entry_of_an_earlier_term_by_counting() -> None:
    """Figure 8 of the paper: a later leader could still replace it."""
    nodes = cluster()
    nodes.propose(0, b"a")
    nodes.deliver(AppendEntries)
    nodes.elect(1, 2)
    nodes.lose()
    for follower in (R0, R2):
        nodes.give(follower, R1, AppendOk(1, 0))
    assert nodes.ordered(1) == []
    nodes.expire(R1, RETRANSMIT)
    nodes.settle()
    assert nodes.ordered(1) == [b"a", NO_OP]


# --- Repair ---------------------------------------------------------------------------------------


def test_a_follower_with_a_gap_rejects_and_the_leader_backs_up_once() -> None:
    nodes = cluster()
    nodes.propose(0, b"a", b"b", b"c", b"d")
    first, _, *later = nodes.lose(AppendEntries, to=R1)
    nodes.lose()
    nodes.arrive([first, *later])
    assert [each.message for each in nodes.on_wire()] == [
        AppendOk(0, 0),
        AppendRejected(0, 1, 1),
        AppendRejected(0, 2, 1),
    ]
    nodes.deliver(to=R0)
    (repair,) = nodes.on_wire(AppendEntries)
    peer = nodes.replicas[0].ordering.peers[1]
    assert (repair.message.prev_log_index, len(repair.message.entries), peer.next_index) == (
        0,
        3,
        1,
    )
    nodes.settle()
    assert (peer.next_index, peer.match_index) == (4, 3)
    assert nodes.ordered(0) == nodes.ordered(1) == [b"a", b"b", b"c", b"d"]


FIGURE_7_LEADER = [1, 1, 1, 4, 4, 5, 5, 6, 6, 6]
FIGURE_7 = {
    "a": ([1, 1, 1, 4, 4, 5, 5, 6, 6], 1),
    "b": ([1, 1, 1, 4], 1),
    "c": ([1, 1, 1, 4, 4, 5, 5, 6, 6, 6, 6], 0),
    "d": ([1, 1, 1, 4, 4, 5, 5, 6, 6, 6, 7, 7], 0),
    "e": ([1, 1, 1, 4, 4, 4, 4], 2),
    "f": ([1, 1, 1, 2, 2, 2, 3, 3, 3, 3, 3], 2),
}
"""The terms in each follower's log, and its rejections: one for a gap, and one for each term."""


@pytest.mark.parametrize("follower", FIGURE_7)
def test_the_leader_repairs_each_log_of_figure_7(follower: str) -> None:
    nodes, (terms, rejections) = cluster(), FIGURE_7[follower]
    for address, log in {R1: FIGURE_7_LEADER, R2: terms}.items():
        entries = [encode_entry(term, b"x") for term in log]
        nodes.give(R0, address, AppendEntries(7, 0, -1, 0, entries, -1))
    nodes.elect(1, 0)
    sent = []
    nodes.settle(lambda envelope: sent.append(type(envelope.message)) or without(R0)(envelope))
    log = nodes.replicas[2].ordering.log
    assert [log.term_at(index) for index in range(log.end)] == [*FIGURE_7_LEADER, 8]
    assert sent.count(AppendRejected) == rejections
    assert CatchUpQuery not in sent


def heartbeats(nodes: RaftCluster, follower: NodeId, count: int) -> None:
    for _ in range(count):
        nodes.expire(follower, HEARTBEAT)
        nodes.settle()


def test_an_idle_leader_repairs_a_follower_whose_heartbeats_show_no_progress() -> None:
    nodes = cluster()
    nodes.propose(0, b"a")
    nodes.settle(without(R2))
    heartbeats(nodes, R2, 1)
    assert nodes.ordered(2) == [], "the entry may be in flight"
    heartbeats(nodes, R2, 2)
    assert nodes.ordered(2) == [b"a"]


def test_a_lost_repair_is_repeated() -> None:
    nodes = cluster()
    nodes.propose(0, b"a")
    nodes.settle(without(R2))
    nodes.propose(0, b"b")
    nodes.deliver(AppendEntries)
    nodes.deliver(AppendRejected)
    nodes.settle(without(R2))
    heartbeats(nodes, R2, 3)
    assert nodes.ordered(2) == [b"a", b"b"]


def test_a_long_repair_gains_on_the_leader_however_fast_that_appends() -> None:
    nodes, large = cluster(frame_bytes_max=1600), b"x" * 100  # A repair carries one such entry.
    nodes.propose(0, *[large] * 6)
    nodes.settle(without(R2))
    gaps = []
    for _ in range(8):
        nodes.propose(0, *[large] * 4)
        nodes.deliver(AppendEntries)
        gaps.append(nodes.replicas[0].ordering.log.end - nodes.replicas[2].ordering.log.end)
        nodes.deliver(to=R0)
    assert gaps[2] > gaps[3] >= gaps[-1] == 0
    nodes.settle()
    assert len(nodes.ordered(2)) == 38


def test_a_snapshot_serves_a_follower_whose_entries_are_dropped() -> None:
    nodes = cluster(retained_log_bytes_max=1)
    nodes.propose(0, b"a", b"b")
    nodes.settle(without(R2))
    nodes.expire(R0, HEARTBEAT)
    nodes.lose()
    nodes.propose(0, b"c")
    nodes.deliver(AppendEntries)
    nodes.deliver(AppendRejected)
    assert nodes.on_wire(LogTruncated, to=R2)
    nodes.settle()
    nodes.propose(0, b"d")
    nodes.settle()
    assert nodes.ordered(2) == [b"a", b"b", b"c", b"d"]
    assert nodes.replicas[2].counts()["snapshots_installed"] == 1


def test_a_follower_that_knows_no_leader_gets_an_empty_message() -> None:
    nodes = cluster()
    nodes.give(R2, R0, Alive(0, 0, 0, has_leader=False))
    assert [each.message.entries for each in nodes.on_wire(AppendEntries)] == [[]]


# --- Snapshots ------------------------------------------------------------------------------------


def test_a_snapshot_says_in_which_term_its_last_entry_was_created() -> None:
    nodes = cluster()
    nodes.promote(1)
    nodes.settle()
    other = cluster().replicas[2].ordering
    other._install_snapshot(nodes.replicas[1].ordering._take_snapshot())
    assert other.log.last == (1, 0)
    assert other.log.contains(0, 1)


def test_a_snapshot_replaces_entries_that_do_not_lead_to_it() -> None:
    nodes = cluster()
    nodes.promote(1)
    nodes.settle()
    other = cluster().replicas[0].ordering
    for instance in range(3):
        other.log.accept(instance, 0, encode_entry(0, b"stale"))
    other._install_snapshot(nodes.replicas[1].ordering._take_snapshot())
    assert other.log.accepted_from(0) == []
