"""Deliberate bugs in how Paxos counts votes, elects leaders and detects failures.

An entry whose `accepted_view` is -1 has accepted nothing. A set of voters is an int with one bit
for each.
"""

# ruff: noqa: D401 - the docstrings of mutants describe bugs.

from collections.abc import Iterable, Iterator
from typing import Any

from actors.checker.mutant import BOTH, mutant
from actors.protocols.log.failure_detector import FailureDetector
from actors.protocols.log.learner import Learner
from actors.protocols.log.log import Entry, Log, VoteSet
from actors.protocols.log.peers import Peers
from actors.protocols.log.retransmission import Retransmitter, Unanswered
from actors.protocols.messages import Accept, Accepted, Prepare, PrepareOk, Propose
from actors.protocols.paxos.paxos import NO_OP, Paxos
from actors.protocols.quorums import Quorums
from actors.protocols.types import Instance, ReplicaId, View, leader_of

# --- Quorums and votes ----------------------------------------------------------------------------


@mutant(Entry.has_quorum)
def quorum_short(self: Entry, quorums: Quorums) -> bool:
    """One vote fewer than a quorum decides."""
    voters = self.votes.voters
    return self.votes.view == self.accepted_view and any(
        quorums.can_decide(voters | 1 << missing) for missing in range(voters.bit_length() + 1)
    )


@mutant(Entry.has_quorum, replicas=(5,))
def vote_for_another_value(self: Entry, quorums: Quorums) -> bool:
    """Votes of a higher view decide the value accepted in a lower one."""
    return self.accepted_view >= 0 and quorums.can_decide(self.votes.voters)


@mutant(VoteSet.add, "plots", "views", replicas=(5,))
def vote_counted_twice(self: VoteSet, view: View, replica: ReplicaId) -> None:
    """A repeated vote counts as one more."""
    while view == self.view and replica in self:  # Credit it to a replica that has not voted.
        replica += 1
    vote_counted_twice.original(self, view, replica)


@mutant(Paxos.on_accept, "plots", "views", replicas=(5,))
def stale_accept(self: Paxos, sender: ReplicaId, message: Accept, now: float) -> None:
    """An Accept of a lower view counts in the present one."""
    self._advance_view(message.view)
    self._record_votes(message.instance, self.view, (sender,), now)


@mutant(Paxos.on_propose)
def accept_in_lower_view(self: Paxos, sender: ReplicaId, message: Propose, now: float) -> None:
    """A replica accepts proposals of a view that it has left."""
    if message.instance < self._log.first_retained:
        return
    entry = self._log.entry(message.instance)
    if message.view >= self.view:
        accept_in_lower_view.original(self, sender, message, now)
    elif message.view > entry.accepted_view and not entry.decided:
        entry.accept(message.view, message.value)
        self._out.broadcast(self._others, Accept(message.view, message.instance))


@mutant(Paxos.on_propose, "full", replicas=(3,))
def unsynced_vote_counted(self: Paxos, sender: ReplicaId, message: Propose, now: float) -> None:
    """A follower counts a proposal as the leader's vote, although that may not be synced."""
    unsynced_vote_counted.original(self, sender, message, now)
    if message.view == self.view:
        self._record_votes(message.instance, message.view, (sender,), now)


@mutant(Paxos.on_accept, "plots", replicas=(5,))
def accepted_erased(self: Paxos, sender: ReplicaId, message: Accept, now: float) -> None:
    """An Accept that overtakes its Propose erases the accepted value."""
    entry = self._log.find(message.instance)
    if entry is not None and not entry.decided and message.view > entry.accepted_view:
        entry.accepted_view = -1
        entry.value = b""
    accepted_erased.original(self, sender, message, now)


@mutant(Paxos.on_accept)
def accepted_moved_up(self: Paxos, sender: ReplicaId, message: Accept, now: float) -> None:
    """An Accept that overtakes its Propose moves the accepted value to its view."""
    entry = self._log.find(message.instance)
    if entry is not None and 0 <= entry.accepted_view < message.view:
        entry.accepted_view = message.view
    accepted_moved_up.original(self, sender, message, now)


@mutant(Paxos._propose, protocols=BOTH)
def decided_when_proposed(self: Paxos, instance: Instance, value: bytes, now: float) -> None:
    """The leader executes requests that are only proposed."""
    decided_when_proposed.original(self, instance, value, now)
    self._log.decide(instance, value)


@mutant(Log.drain_decided)
def executed_when_accepted(self: Log) -> Iterator[tuple[Instance, bytes]]:
    """Replicas execute values that are only accepted."""
    while (entry := self.find(self._next_to_deliver)) and (
        entry.decided or entry.accepted_view >= 0
    ):
        instance = self._next_to_deliver
        self._next_to_deliver += 1
        yield instance, entry.value


@mutant(Paxos.learn_decided_below)
def learnt_from_any_view(self: Paxos, _view: View, undecided: Instance) -> None:
    """A replica treats a value accepted in an old view as decided."""
    for instance in range(self._log.first_undecided, undecided):
        entry = self._log.find(instance)
        if entry is None or entry.accepted_view < 0:
            return
        self._log.decide(instance, entry.value)


# --- New leaders ----------------------------------------------------------------------------------


@mutant(Paxos._advance_view)
def accepted_forgotten(self: Paxos, view: View) -> None:
    """A replica that joins a higher view forgets accepted values."""
    if view > self.view:
        for _, entry in self._log.entries_from(self._log.first_undecided):
            if not entry.decided:
                entry.accepted_view = -1
                entry.value = b""
    accepted_forgotten.original(self, view)


@mutant(Paxos.on_prepare)
def promise_broken(self: Paxos, sender: ReplicaId, message: Prepare) -> None:
    """A replica returns to a lower view when its candidate asks."""
    if message.view < self.view:
        self.view = message.view
        self.leader = leader_of(self.view, self._replicas)
        self.is_leader = False
        self._promises = None
    promise_broken.original(self, sender, message)


@mutant(Paxos.on_prepare_ok)
def stale_promise(self: Paxos, sender: ReplicaId, message: PrepareOk, now: float) -> None:
    """A candidate counts a promise for its former view."""
    if self._promises is not None:
        self._promises[sender] = message
        self.try_become_leader(now)


@mutant(Paxos._merge_accepted, protocols=BOTH)
def promises_ignored(self: Paxos, _: dict[ReplicaId, PrepareOk]) -> dict[Instance, Accepted]:
    """A new leader re-proposes only values that it has accepted itself."""
    return {vote.instance: vote for vote in self._log.accepted_from(self._log.first_undecided)}


@mutant(Paxos._merge_accepted, replicas=(5, 3))
def lowest_view_learnt(
    self: Paxos, promises: dict[ReplicaId, PrepareOk]
) -> dict[Instance, Accepted]:
    """A new leader re-proposes the value of the lowest view, not the highest."""
    first = self._log.first_undecided
    learned = {vote.instance: vote for vote in self._log.accepted_from(first)}
    for promise in promises.values():
        for accepted in promise.accepted:
            best = learned.get(accepted.instance)
            if best is None or accepted.view < best.view:
                learned[accepted.instance] = accepted
    return {instance: accepted for instance, accepted in learned.items() if instance >= first}


@mutant(Paxos._merge_accepted)
def last_instance_lost(
    self: Paxos, promises: dict[ReplicaId, PrepareOk]
) -> dict[Instance, Accepted]:
    """A new leader misses the last accepted instance."""
    learned: dict[Instance, Accepted] = last_instance_lost.original(self, promises)
    learned.pop(max(learned, default=-1), None)
    return learned


@mutant(Paxos._propose, "checkpoints", "views", "plots", replicas=(3,))
def gap_left(self: Paxos, instance: Instance, value: bytes, now: float) -> None:
    """A new leader opens instances after a gap without filling it."""
    self._next = instance + 1
    if value != NO_OP:
        gap_left.original(self, instance, value, now)


@mutant(Paxos.try_become_leader)
def lead_without_catch_up(self: Paxos, now: float) -> None:
    """A new leader proposes before it has caught up with its promises."""
    if self._promises is not None:
        self._promises = {
            replica: PrepareOk(promise.view, 0, promise.accepted, promise.epochs)
            for replica, promise in self._promises.items()
        }
    lead_without_catch_up.original(self, now)


@mutant(Paxos.is_too_far_ahead, "tight", replicas=(5,))
def promise_too_large(_self: Paxos, _instance: Instance, _value: bytes) -> bool:
    """A replica accepts more values after a gap than fit a promise."""
    return False


@mutant(FailureDetector.can_lead, "isolated", protocols=BOTH)
def deaf_leader_silent(_self: FailureDetector, _now: float, *, is_candidate: bool) -> bool:  # noqa: ARG001
    """A leader that has lost its quorum does not report that."""
    return True


@mutant(FailureDetector.should_start_view, "links", protocols=BOTH)
def leader_replaced_by_one(
    self: FailureDetector, view: View, now: float, *, is_behind: bool
) -> bool:
    """A replica that suspects the leader replaces it, although the others do not."""
    for peer in self._peers:
        peer.leaderless_in = view
    return bool(leader_replaced_by_one.original(self, view, now, is_behind=is_behind))


@mutant(FailureDetector.record_report, "links", protocols=BOTH, replicas=(5,))
def lost_leader_remembered(
    self: FailureDetector,
    replica: ReplicaId,
    view: View,
    silent: Iterable[ReplicaId],
    *,
    has_leader: bool,
) -> bool:
    """A replica that has lost the leader counts as leaderless for the rest of the view."""
    is_led = has_leader and self._peers[replica].leaderless_in != view
    return bool(lost_leader_remembered.original(self, replica, view, silent, has_leader=is_led))


@mutant(Retransmitter._is_due, "outages", protocols=BOTH)
def backoff_without_limit(
    self: Retransmitter[Any], message: Unanswered, receiver: ReplicaId, now: float
) -> bool:
    """Only a timer retransmits, whose time doubles without a limit."""
    wait_s = self.direct.base_s * 2.0**message.retransmissions
    self._out.wake_by(self._timer, now + self.direct.base_s)
    return now >= message.sent_at[receiver] + wait_s


@mutant(Learner._on_probe, "network", protocols=BOTH)
def probe_unanswered(_self: Learner, *_: object) -> None:
    """A replica answers no probe, so that lost messages count as queued for ever."""


@mutant(Peers.suspects, "outages", protocols=BOTH)
def timeout_never_reset(self: Peers, now: float) -> list[ReplicaId]:
    """The suspicion timeout grows to the longest silence so far, and stays there."""
    suspects: list[ReplicaId] = timeout_never_reset.original(self, now)
    self.suspect_s = max(self.suspect_s, *(now - peer.heard_at for peer in self))
    return suspects
