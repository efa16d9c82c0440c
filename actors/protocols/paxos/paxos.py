"""Multi-Paxos: each instance is decided independently. Values are opaque bytes.

- The leader of view v is replica v mod n.
- Phase 1 runs once per view, for all instances. A promise (`PrepareOk`) contains the values that
  its sender has last accepted, from its `undecided` on. A candidate leads once a quorum has
  promised and it knows every decision that these replicas knew.
- In phase 2, a new leader first proposes again the values accepted in the highest view, and fills
  gaps with no-ops. Only then does it open new instances.
- A value is decided once a quorum has accepted it in one view. A proposal is also the vote of the
  leader, unless votes must be synced first. Then the leader sends `Accept` like any other replica.
- A replica accepts the proposals of a view in any order, but only so far ahead that everything it
  has accepted fits one promise. It keeps later ones until it has caught up (`log.postponed`).
"""

from collections.abc import Mapping

from actors.protocols.log.consensus import ACCEPTED_BYTES, NO_OP, RETRANSMIT, Consensus
from actors.protocols.log.context import Context
from actors.protocols.log.durable_state import PromiseRecord
from actors.protocols.log.log import Log
from actors.protocols.log.postponed import Postponed
from actors.protocols.log.recovery import IncarnationVector
from actors.protocols.messages import (
    Accept,
    Accepted,
    Decide,
    Prepare,
    PrepareOk,
    Propose,
    TimeoutNow,
)
from actors.protocols.quorums import bits
from actors.protocols.types import Instance, NodeId, RemoteProtocolError, ReplicaId, View, leader_of

__all__ = ["ACCEPTED_BYTES", "NO_OP", "RETRANSMIT", "Paxos"]

PHASE_1: Instance = -1
"""Stands for `Prepare` among the instances whose proposals are retransmitted."""


class Paxos(Consensus):
    """One replica's acceptor and learner and, in its own views, proposer."""

    _syncs_before_proposing = False
    """For a protocol that counts each proposal as the leader's vote. It costs a sync of latency."""

    def __init__(
        self, context: Context, log: Log, epochs: IncarnationVector, *, announce_at_once: bool
    ) -> None:
        super().__init__(context, log, announce_at_once=announce_at_once)
        self._epochs = epochs
        self._is_proposal_a_vote = self._syncs_before_proposing or context.config.is_proposal_a_vote
        self._promises: dict[ReplicaId, PrepareOk] | None = None  # Only candidates collect them.
        self._last_decide = Decide(-1, 0)
        self._postponed = Postponed[Propose](context.config)  # For the current view only.

    @property
    def promises(self) -> int:
        """The replicas that have promised this candidate's view, with one bit for each."""
        return bits(self._promises or ())

    @property
    def is_candidate(self) -> bool:
        """Whether this replica is in phase 1 of its own view."""
        return self._promises is not None

    @property
    def next_own_view(self) -> View:
        """The lowest higher view that this replica leads."""
        view = self.view + 1
        return view + (self._me - view) % self._replicas

    # --- Becoming leader ---

    def start_view(self, now: float) -> None:
        """Start this replica's own next view."""
        self.views_started += 1
        self._advance_view(self.next_own_view)
        self._promises = {self._me: PrepareOk(self.view, self._log.first_undecided, [], [])}
        self._request_promises(now)
        self.try_become_leader(now)

    def _request_promises(self, now: float) -> None:
        self._out.broadcast(self._others, Prepare(self.view, self._log.first_undecided))
        self.retransmitter.record_sent(PHASE_1, self._numbers, now)

    def on_prepare(self, sender: ReplicaId, message: Prepare) -> None:
        """Phase 1a: join the view and send what this replica has accepted."""
        if not self._follow(sender, message.view):
            return
        accepted = self._log.accepted_from(max(message.first, self._log.first_undecided))
        self._out.send(
            NodeId("replica", sender),
            PrepareOk(self.view, self._log.first_undecided, accepted, self._epochs.vector()),
        )

    def on_prepare_ok(self, sender: ReplicaId, message: PrepareOk, now: float) -> None:
        """Collect promises."""
        self._epochs.learn_all(sender, message.epochs)
        if message.view == self.view and self._promises is not None:
            self._promises[sender] = message
            self.try_become_leader(now)

    def try_become_leader(self, now: float) -> None:
        """Lead, if this candidate knows all decisions that a quorum of its promises knew.

        It does not wait for all promises, because a replica that knew more may have crashed. If it
        must still catch up, the catch-up calls this again.
        """
        if self._promises is None:
            return
        promises = self._promises = {
            replica: promise
            for replica, promise in self._promises.items()
            if not self._is_stale_promise(replica, promise)
        }
        usable_promises = bits(
            replica for replica, promise in promises.items() if self._has_decisions_of(promise)
        )
        if not self._quorums.can_promise(usable_promises):
            return
        self._promises = None
        self.retransmitter.cancel(PHASE_1)
        self.is_leader = True
        self.views_won += 1
        self._take_over(promises, now)
        self.first_of_view = self._next

    def _has_decisions_of(self, promise: PrepareOk) -> bool:
        """Return whether this candidate has what the sender of a promise knew to be decided."""
        return promise.undecided <= self._log.first_undecided

    def _is_stale_promise(self, replica: ReplicaId, promise: PrepareOk) -> bool:
        """Return whether a former incarnation of `replica` made this promise."""
        return bool(promise.epochs) and promise.epochs[replica] < self._epochs[replica]

    def _take_over(self, promises: Mapping[ReplicaId, PrepareOk], now: float) -> None:
        """Propose again, as a new leader, what earlier views may have decided."""
        self._next = self._log.first_undecided
        highest = self._merge_accepted(promises)
        for instance in range(self._log.first_undecided, max(highest, default=-1) + 1):
            accepted = highest.get(instance)
            self._propose(instance, accepted.value if accepted else NO_OP, now)

    def _merge_accepted(self, promises: Mapping[ReplicaId, PrepareOk]) -> dict[Instance, Accepted]:
        """Return for each undecided instance the value that was accepted in the highest view."""
        accepted_here = self._log.accepted_from(self._log.first_undecided)
        highest: dict[Instance, Accepted] = {
            accepted.instance: accepted for accepted in accepted_here
        }
        for promise in promises.values():
            for accepted in promise.accepted:
                best = highest.get(accepted.instance)
                if best is None or accepted.view > best.view:
                    highest[accepted.instance] = accepted
        return {
            instance: accepted
            for instance, accepted in highest.items()
            if instance >= self._log.first_undecided
        }

    def transfer_leadership(self, successor: ReplicaId) -> None:
        """Have another replica start phase 1. The promises bring it all that it lacks."""
        self._out.send(NodeId("replica", successor), TimeoutNow(self.view))

    # --- Ordering ---

    def _propose(self, instance: Instance, value: bytes, now: float) -> None:
        self._next = instance + 1
        self.retransmitter.record_sent(instance, self._numbers, now)
        proposal = Propose(self.view, instance, value, self._log.first_undecided)
        if self._is_proposal_a_vote:
            self._accept(instance, self.view, value)
            self._out.broadcast(self._others, proposal)
        else:
            self._out.broadcast(self._others, proposal)
            self._accept(instance, self.view, value)
            if self._config.leader_sends_accept:
                self._out.broadcast(self._others, Accept(self.view, instance))
        self._record_votes(instance, self.view, (self._me,), now)

    def on_propose(self, sender: ReplicaId, message: Propose, now: float) -> None:
        """Phase 2a: accept the leader's value."""
        if not self._follow(sender, message.view):
            return
        if message.undecided > self._log.first_undecided:  # Saves most proposals a call.
            self.learn_decided_below(message.view, message.undecided)
        if self.is_too_far_ahead(message.instance, message.value):
            self._postpone(message)  # Catch-up is in progress.
            return
        if message.instance >= self._log.first_retained:
            self._accept(message.instance, message.view, message.value)
        accept = Accept(message.view, message.instance)
        if self._config.accept_to == "all":
            self._out.broadcast(self._others, accept)
        else:
            self._out.send(NodeId("replica", sender), accept)
        voters = (sender, self._me) if self._is_proposal_a_vote else (self._me,)
        self._record_votes(message.instance, message.view, voters, now)
        decide = self._last_decide
        if decide.view == message.view and message.instance < decide.undecided:
            # The decision has overtaken this proposal, which came through a relay.
            self.learn_decided_below(decide.view, decide.undecided)

    def _postpone(self, proposal: Propose) -> None:
        """Keep a proposal that is too far ahead, unless it is a copy or was overtaken."""
        last = self._postponed.last
        if last is None or proposal.instance > last.instance:
            self._postponed.add(proposal, len(proposal.value))

    def accept_postponed(self, now: float) -> None:
        """Accept the proposals that came too early, as far as this replica has caught up."""
        while (proposal := self._postponed.first) is not None:
            self.learn_decided_below(proposal.view, proposal.undecided)
            if self.is_too_far_ahead(proposal.instance, proposal.value):
                return
            self._postponed.drop_first()
            if proposal.instance >= self._log.first_undecided:
                self.on_propose(self.leader, proposal, now)

    def _accept(self, instance: Instance, view: View, value: bytes) -> None:
        entry = self._log.entry(instance)
        if view > entry.accepted_view:
            self._journal.vote(instance, view, value)
        entry.accept(view, value)

    def on_accept(self, sender: ReplicaId, message: Accept, now: float) -> None:
        """Count the vote."""
        if message.view < self.view:
            return  # A newer leader has learned of the values that these votes could decide.
        if message.view > self.view:  # Saves most votes a call.
            self._advance_view(message.view)
        if self.is_leader:
            self._peers[sender].record_vote(message.instance, now + self._peers.suspect_s)
            self.retransmitter.record_answer(message.instance, sender, now)
        self._record_votes(message.instance, message.view, (sender,), now)

    def on_decide(self, sender: ReplicaId, message: Decide) -> None:
        """Learn decisions that the leader has announced (`accept_to = "leader"`)."""
        if self._follow(sender, message.view):
            self._last_decide = message
            self.learn_decided_below(message.view, message.undecided)

    def _record_votes(
        self, instance: Instance, view: View, voters: tuple[ReplicaId, ...], now: float
    ) -> None:
        if instance < self._log.first_undecided:
            return
        if instance >= self._log.end and self.is_too_far_ahead(instance, b""):
            return  # Votes of an unreachable leader's followers would fill the memory.
        entry = self._log.entry(instance)
        for voter in voters:
            entry.votes.add(view, voter)
        if not entry.decided and entry.has_quorum(self._quorums):
            self._log.decide(instance, entry.value)
            self.retransmitter.complete(instance, now)

    def learn_decided_below(self, view: View, undecided: Instance) -> None:
        """Record that the values accepted in `view` below `undecided` are decided.

        A value accepted in another view may differ from the decided one. Catch-up fetches those.
        """
        for instance in range(self._log.first_undecided, undecided):
            entry = self._log.find(instance)
            if entry is None or not (entry.decided or entry.accepted_view == view):
                return
            self._log.decide(instance, entry.value)

    # --- Views and time ---

    def restore(self, record: PromiseRecord) -> None:
        """Continue in a view as a follower, after a restart."""
        self.view = max(self.view, record.view)
        self.leader = leader_of(self.view, self._replicas)
        self.leader_epoch = self._epochs[self.leader]
        self.is_leader = False

    def observe_view(self, view: View, _sender: ReplicaId | None = None) -> None:
        """Join `view` if it is higher than the current one. It names its leader."""
        self._advance_view(view)

    def _follow(self, leader: ReplicaId, view: View) -> bool:
        """Join the view of a leader or candidate. Return false if it is lower than this one."""
        if view == self.view and leader == self.leader:
            return True
        if view < self.view:
            return False  # The sender learns of the newer view from a Prepare or Alive.
        if leader_of(view, self._replicas) != leader:
            raise RemoteProtocolError(f"replica {leader} is not the leader of view {view}")
        self._advance_view(view)
        return True

    def _advance_view(self, view: View) -> None:
        if view > self.view:
            self._journal.promise(PromiseRecord(view))
            self.view = view
            self.leader = leader_of(view, self._replicas)
            self.leader_epoch = self._epochs[self.leader]
            self.is_leader = False
            self._promises = None
            self._postponed.clear()
            self.retransmitter.unanswered.clear()

    def on_retransmit(self, now: float) -> None:
        """Send `Prepare` or proposals again to the replicas for which they are due."""
        undecided = self._log.first_undecided
        for instance, receivers in self.retransmitter.due(now):
            entry = self._log.find(instance)
            if instance == PHASE_1 and self._promises is not None:
                # A restart may undo decisions that this candidate waits for. Then it asks again.
                have_promised = {
                    replica
                    for replica, promise in self._promises.items()
                    if self._has_decisions_of(promise)
                }
                self._resend(
                    instance, Prepare(self.view, undecided), {*receivers} - have_promised, now
                )
            elif entry is not None and not entry.decided:
                proposal = Propose(self.view, instance, entry.value, undecided)
                self._resend(instance, proposal, receivers, now)
            else:
                self.retransmitter.cancel(instance)  # Phase 1 is over, or catch-up has decided it.
