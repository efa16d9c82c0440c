"""Tests of suggestions, skips and revocation, with scripts of deliveries."""

from itertools import takewhile
from typing import Any, cast

import pytest

from actors.protocols.config import AcceptTo
from actors.protocols.log.consensus import NO_OP
from actors.protocols.log.durable_state import CommitRecord, SkipRecord
from actors.protocols.mencius.messages import (
    Fill,
    Filled,
    FillOk,
    Learn,
    Refuse,
    Revoke,
    RevokeOk,
    Skip,
    Suggest,
    SuggestOk,
)
from actors.protocols.mencius.replica import MenciusReplica
from actors.protocols.messages import CatchUpResponse, Message
from actors.protocols.node import Store
from actors.protocols.types import RemoteProtocolError, ReplicaId
from tests.actors.protocols.manual_network import Envelope, replica, replied, requests
from tests.actors.protocols.restartable_system import RestartableSystem, commands

R0, R1, R2, R3, R4 = map(replica, range(5))
A, B, C = (1, 1), (2, 1), (3, 1)
SUSPECT_S = 1.0


class Hosts(RestartableSystem):
    def __init__(self, **settings: Any) -> None:
        super().__init__("mencius", **settings)

    def node(self, host: ReplicaId) -> MenciusReplica:
        return cast(MenciusReplica, self.replicas[host])

    def revoke(self, revoker: ReplicaId, owner: ReplicaId) -> None:
        self.node(revoker).shared.revocation.revoke_ahead(owner, self.now)
        self.drain(replica(revoker))

    def suggested(self, owner: ReplicaId) -> set[int]:
        """Return the instances of the suggestions in flight."""
        sent = self.on_wire(Suggest, sender=replica(owner))
        return {cast(Suggest, each.message).instance for each in sent}

    def revocations(self) -> list[float]:
        return [each.counts()["revocations_begun"] for each in self.replicas.values()]


# --- Suggestions and skips ------------------------------------------------------------------------


def test_each_host_suggests_in_its_own_instances() -> None:
    hosts = Hosts()
    for host, asked in ((2, C), (0, A), (1, B), (0, (4, 1))):
        hosts.ask(host, asked)
    assert [hosts.suggested(host) for host in range(3)] == [{0, 3}, {1}, {2}]
    hosts.settle_for_clients()
    assert all(hosts.executed(host) == commands(A, B, C, (4, 1)) for host in range(3))


@pytest.mark.parametrize("accept_to", ["all", "leader"])
def test_a_lone_request_takes_one_round_trip_because_votes_carry_the_skips(
    accept_to: AcceptTo,
) -> None:
    hosts = Hosts(replicas=5, accept_to=accept_to)
    hosts.ask(4, A)
    hosts.deliver(Suggest)
    hosts.deliver(SuggestOk, to=R4)
    assert hosts.executed(4) == commands(A)


def test_a_chosen_request_waits_for_the_skip_of_the_slowest_host() -> None:
    hosts = Hosts()
    hosts.ask(2, A)
    hosts.deliver(Suggest)
    hosts.deliver(SuggestOk, sender=R1)
    assert hosts.executed(2) == []
    hosts.deliver(SuggestOk, sender=R0)
    assert hosts.executed(2) == commands(A)


def test_skips_that_no_message_has_carried_follow_after_a_delay() -> None:
    hosts = Hosts(accept_to="leader")
    assert hosts.serve(2, A) == [A]
    assert hosts.executed(0) == []
    hosts.pass_time(0.051)
    assert hosts.executed(0) == hosts.executed(1) == commands(A)


def test_a_lost_suggestion_does_not_look_like_a_skip() -> None:
    hosts = Hosts(accept_to="leader")
    hosts.ask(0, A)
    hosts.lose(Suggest, to=R2)
    hosts.ask(0, B)
    hosts.settle_for_clients()
    assert hosts.executed(2) == []
    hosts.pass_time(0.5)
    assert hosts.executed(2) == commands(A, B)


def test_hosts_that_have_missed_each_others_skips_repeat_them() -> None:
    hosts = Hosts(accept_to="leader")
    hosts.give(R2, R0, Skip([], 3000, 0))
    hosts.give(R2, R1, Skip([], 3000, 0))
    hosts.lose()
    hosts.pass_time(0.5)
    assert [hosts.node(host).status().decided for host in range(3)] == [3000] * 3


def test_the_window_counts_suggestions_but_no_skips() -> None:
    hosts = Hosts(window=2)
    hosts.give(R1, R0, Skip([], 300, 0))
    for asked in (A, B, C):
        hosts.ask(0, asked)
    assert hosts.suggested(0) == {300, 303}


def test_a_replica_that_is_far_behind_stores_no_more_suggestions_but_still_skips() -> None:
    hosts = Hosts(replicas=5, frame_bytes_max=1000)
    for instance in range(5, 1005, 5):
        hosts.give(R0, R1, Suggest(instance, requests(A), instance, undecided=instance))
    assert len(hosts.node(1).shared.log) < 25
    assert hosts.on_wire(Skip, to=R0)[-1].message == Skip([(1, 1001)], 1000, 0)


def test_an_owner_that_is_far_behind_still_counts_the_votes_for_its_suggestion() -> None:
    hosts = Hosts(replicas=5, accept_to="leader", frame_bytes_max=1000)
    for instance in range(5, 205, 5):
        hosts.give(R0, R1, Suggest(instance, requests(A), instance, undecided=instance))
    hosts.ask(1, B)
    (instance,) = hosts.suggested(1)
    for voter in (R2, R3):
        hosts.give(voter, R1, SuggestOk(instance, voter.number, undecided=instance))
    assert {each.message for each in hosts.on_wire(Learn)} == {Learn(instance)}


@pytest.mark.parametrize(
    "message",
    [
        Suggest(0, b"a", 0, 0),
        Suggest(1, b"", 1, 0),
        SuggestOk(3, 2, 0),
        Skip([(1, 5)], 5, 0),
        Revoke(5, 0, 30),
        Revoke(1, 0, 30),
        Fill(4, 0, 31, []),
    ],
    ids=str,
)
def test_a_replica_may_use_only_its_own_instances_and_ballots(message: Message) -> None:
    with pytest.raises(RemoteProtocolError):
        Hosts().give(R1, R0, message)


# --- Revocation -----------------------------------------------------------------------------------


def test_a_crash_stalls_all_hosts_until_the_next_one_has_revoked_it() -> None:
    hosts = Hosts()
    hosts.crash(R0)
    hosts.ask(2, A)
    assert replied(hosts.pass_time(0.99 * SUSPECT_S)) == []
    assert replied(hosts.pass_time(0.02 * SUSPECT_S)) == [A]
    assert hosts.revocations() == [0, 1, 0]


def test_a_revoker_stays_ahead_of_the_log() -> None:
    hosts = Hosts(retained_log_bytes_max=1)
    hosts.crash(R0)
    hosts.pass_time(2 * SUSPECT_S)
    asked = [(1, sequence) for sequence in range(1, 101)]
    assert hosts.serve(2, *asked) == asked  # No time passes.
    assert 2 < sum(hosts.revocations()) < 10
    hosts.pass_time(SUSPECT_S)
    turns = hosts.node(2).shared.log.turns[0]
    assert len(hosts.node(2).shared.log) == 0
    assert len([*turns.no_ops]) == 1
    assert len(turns.accepted_no_ops) <= 3


def test_one_broken_link_revokes_nobody() -> None:
    def is_cut(envelope: Envelope) -> bool:
        return {envelope.sender, envelope.receiver} == {R0, R1}

    hosts = Hosts()
    hosts.pass_time(2 * SUSPECT_S, is_cut)
    hosts.ask(0, A)
    hosts.ask(1, B)
    assert sorted(replied(hosts.pass_time(SUSPECT_S, is_cut))) == [A, B]
    assert hosts.revocations() == [0, 0, 0]


def test_a_revoker_keeps_a_suggestion_that_may_be_chosen() -> None:
    hosts = Hosts(accept_to="leader")
    hosts.ask(0, A)
    hosts.deliver(Suggest, to=R2)
    hosts.lose()
    hosts.crash(R0)
    hosts.revoke(1, 0)
    hosts.settle_for_clients()
    assert hosts.executed(1) == commands(A)


def test_an_owner_suggests_a_revoked_value_again_after_the_revoked_range() -> None:
    hosts = Hosts()
    hosts.ask(0, A)
    late = hosts.lose(Suggest)
    hosts.revoke(1, 0)
    hosts.lose(Revoke, to=R0)
    hosts.deliver(Revoke)
    hosts.deliver(RevokeOk)
    hosts.arrive(late)
    assert len(hosts.on_wire(Refuse, to=R0)) == 2
    end = cast(Fill, hosts.on_wire(Fill)[0].message).end
    assert replied(hosts.settle_for_clients()) == [A]
    assert hosts.node(0).shared.log.entry(end).value == requests(A)


def test_a_no_op_in_a_higher_ballot_beats_the_suggestion() -> None:
    hosts = Hosts()
    hosts.ask(0, A)
    hosts.lose()
    hosts.give(R1, R2, Fill(4, 0, 30, []))  # Chosen, with the vote of replica 1.
    hosts.give(R1, R0, Refuse(4, 30))
    hosts.lose()
    hosts.revoke(0, 0)
    hosts.deliver(Revoke, to=R2)
    hosts.deliver(RevokeOk)
    assert [cast(Fill, each.message).kept for each in hosts.on_wire(Fill)] == [[], []]


def test_an_owner_finishes_the_revocation_of_a_revoker_that_has_stopped() -> None:
    hosts = Hosts()
    hosts.ask(0, A)
    hosts.lose()
    for each in (R0, R2):
        hosts.give(R1, each, Revoke(4, 0, 30))
    hosts.lose()
    assert replied(hosts.pass_time(1.2 * SUSPECT_S)) == [A]
    assert hosts.revocations() == [1, 0, 0]


def test_of_two_revokers_the_one_with_the_lower_ballot_gives_up() -> None:
    hosts = Hosts(replicas=5)
    hosts.revoke(1, 0)
    hosts.revoke(2, 0)
    hosts.deliver(Revoke, sender=R2)
    hosts.deliver(Revoke)
    hosts.deliver(RevokeOk, Refuse)
    assert {each.sender for each in hosts.on_wire(Fill)} == {R2}
    hosts.deliver(Fill)
    hosts.deliver(FillOk)
    assert len(hosts.on_wire(Filled)) == 4


def test_suggestions_that_do_not_fit_one_message_are_revoked_in_turn() -> None:
    hosts = Hosts(replicas=5, accept_to="leader", window=5, frame_bytes_max=400)
    asked = [(client, 1) for client in range(5)]
    for each in asked:
        hosts.ask(0, each)
    hosts.deliver(Suggest)
    hosts.lose()
    hosts.crash(R0)
    kept: list[int] = []

    def count(envelope: Envelope) -> bool:
        if type(envelope.message) is Fill and envelope.receiver == R2:
            kept.append(len(envelope.message.kept))
        return False

    hosts.pass_time(2 * SUSPECT_S, count)
    assert kept == [2, 2, 1]
    assert hosts.executed(4) == commands(*asked)


# --- Restarts -------------------------------------------------------------------------------------

journals = pytest.mark.parametrize("journal_bytes_max", [1, 1 << 20], ids=["checkpoint", "records"])


@journals
def test_a_restarted_owner_does_not_use_an_instance_that_it_has_skipped(
    journal_bytes_max: int,
) -> None:
    hosts = Hosts(crash_model="full", journal_bytes_max=journal_bytes_max)
    hosts.give(R2, R1, Skip([], 30, 0))
    assert SkipRecord(1, 31) in hosts.written(R1)
    hosts.restart(R1)
    hosts.ask(1, A)
    assert hosts.suggested(1) == {31}


@journals
def test_a_restarted_owner_sends_its_open_suggestions_again(journal_bytes_max: int) -> None:
    hosts = Hosts(crash_model="full", accept_to="leader", journal_bytes_max=journal_bytes_max)
    hosts.ask(0, A)
    hosts.lose()
    hosts.restart(R0)
    hosts.deliver(Suggest)
    hosts.deliver(SuggestOk)
    assert {each.message for each in hosts.on_wire(Learn)} == {Learn(0)}
    assert hosts.executed(0) == commands(A)


@journals
def test_a_restarted_replica_keeps_its_promise_and_its_votes(journal_bytes_max: int) -> None:
    hosts = Hosts(crash_model="full", journal_bytes_max=journal_bytes_max)
    hosts.give(R1, R2, Fill(4, 0, 30, []))
    hosts.restart(R2)
    hosts.lose()
    hosts.give(R0, R2, Suggest(27, requests(A), 27, 0), Revoke(6, 0, 60))
    assert [each.message for each in hosts.on_wire(Refuse, SuggestOk)] == [Refuse(4, 30)]
    (promise,) = (cast(RevokeOk, each.message) for each in hosts.on_wire(RevokeOk))
    assert [(vote.ballot, vote.first, vote.end) for vote in promise.no_ops] == [(4, 0, 30)]


def test_a_restarted_replica_does_not_execute_a_suggestion_that_was_revoked() -> None:
    hosts = Hosts(replicas=5, crash_model="full", accept_to="leader")
    hosts.give(R0, R2, Suggest(0, requests(A), 0, 0))
    hosts.give(R1, R2, Filled(6, 0, 50, []))
    hosts.give(R1, R2, Suggest(1, requests(B), 1, 0))  # Its vote syncs the decision.
    hosts.restart(R2)
    assert (hosts.node(2).status().decided, hosts.executed(2)) == (1, [])


def test_a_crash_may_leave_fetched_no_ops_in_the_journal_but_not_the_skips_before_them() -> None:
    """The replica must neither suggest a fetched no-op, nor fail on a late suggestion there."""
    hosts = Hosts(replicas=5, crash_model="full")
    hosts.give(R0, R1, Skip([(0, 5)], 1, 0), CatchUpResponse(0, 1, [NO_OP, NO_OP]))
    written = zip(hosts.stored[R1], hosts.written(R1), strict=True)
    fetched = takewhile(lambda each: type(each[1]) not in (SkipRecord, CommitRecord), written)
    hosts.stored[R1] = [Store(store.record) for store, _ in fetched]
    hosts.lose()
    hosts.restart(R1)
    hosts.give(R2, R1, Suggest(2, requests(A), 2, 0), Skip([(0, 5)], 3, 0))
    assert hosts.on_wire(Suggest) == []
    assert (hosts.node(1).status().decided, hosts.executed(1)) == (3, [])


# --- Memory ---------------------------------------------------------------------------------------


def test_a_suggestion_that_catch_up_has_decided_awaits_no_votes() -> None:
    hosts = Hosts()
    hosts.ask(0, A)
    suggestion, _ = hosts.lose(Suggest)
    hosts.give(R1, R0, CatchUpResponse(0, 0, [cast(Suggest, suggestion.message).value]))
    assert hosts.executed(0) == commands(A)
    assert not hosts.node(0).shared.owner._retransmitter.unanswered


FAR = 3 * 10**12


@pytest.mark.parametrize(
    "message",
    [
        Skip([(1, FAR + 1), (2, FAR + 2)], 3, 0),
        Skip([], FAR, 0),
        Revoke(4, 0, FAR),
        Fill(4, 0, FAR, []),
        Filled(4, 0, FAR, []),
    ],
)
def test_a_range_far_beyond_the_log_changes_nothing(message: Message) -> None:
    hosts = Hosts()
    hosts.give(R1, R0, message)
    hosts.ask(0, A)
    assert hosts.suggested(0) == {0}
    assert not any([*turns.no_ops] for turns in hosts.node(0).shared.log.turns)
