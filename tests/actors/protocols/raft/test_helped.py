"""Elections in turn: the rules in the docstring of `actors.protocols.raft.helped`."""

from functools import partial

from actors.protocols.log.consensus import NO_OP
from actors.protocols.log.durable_state import AcceptRecord, decode
from actors.protocols.messages import Alive, AppendEntries, Decide, RequestVote, VoteWithEntries
from actors.protocols.raft.entries import encode_entry
from tests.support.protocols.raft_cluster import R1, R2, R3, R4, cluster, without

helped = partial(cluster, protocol_options="elections=helped")


def test_a_candidate_fetches_the_committed_entries_that_it_lacks() -> None:
    nodes = helped()
    nodes.propose(0, b"a")
    nodes.settle(without(R1))
    nodes.promote(1)
    nodes.settle()
    assert nodes.ordered(1) == [b"a", NO_OP]


def test_a_candidate_gets_the_entries_that_a_newer_log_has() -> None:
    nodes = helped()
    nodes.propose(0, b"a", b"b")
    nodes.deliver(AppendEntries, to=R2)
    nodes.elect(1, 2)
    assert nodes.entries(1) == [(0, b"a"), (0, b"b"), (1, NO_OP)]


def test_a_shorter_log_with_a_later_term_is_newer() -> None:
    nodes = helped()
    nodes.propose(0, b"a", b"b", b"c")  # Only replica 0 has them.
    nodes.elect(1, 2)
    nodes.deliver(AppendEntries, to=R2)  # The no-op of term 1.
    nodes.elect(0, 2)
    assert nodes.entries(0) == [(1, NO_OP), (3, NO_OP)]


def test_a_new_leader_never_replaces_a_decided_entry_on_its_way_to_the_newest_log() -> None:
    """The first voter's log is newer than the leader's, but lacks `a`. A crash could keep it."""
    nodes = helped(5, crash_model="full")
    nodes.propose(0, b"a")
    nodes.deliver(AppendEntries, to=R2)
    nodes.elect(1, 3, 4)
    nodes.elect(2, 3, 4)
    nodes.lose(to=R4)
    nodes.settle(lambda each: without(R1, R4)(each) or isinstance(each.message, Decide))
    nodes.give(R2, R4, AppendEntries(2, 2, -1, 0, [encode_entry(0, b"a")], -1))
    assert nodes.ordered(2) == [b"a", NO_OP]
    assert (nodes.entries(1), nodes.entries(4)) == ([(1, NO_OP)], [(0, b"a")])
    nodes.elect(4, 1, 3)
    records = decode(store.record for store in nodes.stored[R4])
    stored = [(each.instance, each.view) for each in records if isinstance(each, AcceptRecord)]
    assert stored == [(0, 0), (1, 2), (2, 4)]


def test_a_voter_sends_no_entries_to_a_candidate_whose_log_is_as_new() -> None:
    nodes = helped()
    nodes.propose(0, b"a")
    nodes.deliver(AppendEntries)
    nodes.lose()
    nodes.promote(1)
    nodes.deliver(RequestVote, to=R2)
    (vote,) = nodes.on_wire(VoteWithEntries)
    assert vote.message == VoteWithEntries(1, -1, [])


def test_a_replica_votes_for_no_candidate_of_an_earlier_term() -> None:
    nodes = helped(5)
    nodes.promote(2)
    nodes.deliver(RequestVote, to=R3)
    nodes.lose(VoteWithEntries)
    nodes.give(R1, R3, RequestVote(1, -1, 0))
    assert nodes.on_wire(VoteWithEntries) == []


def test_an_election_without_a_lost_leader_sends_no_further_heartbeats() -> None:
    nodes = helped()
    nodes.lose()
    nodes.promote(1)
    assert nodes.on_wire(Alive) == []
