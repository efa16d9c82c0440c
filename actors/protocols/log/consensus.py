"""What Multi-Paxos and Raft have in common: views, promises, and the open instances of a leader.

- A view is a ballot of Paxos, or a term of Raft. The leader of view v is replica v mod n. View 0
  needs no phase 1, because nothing was accepted before it.
- A replica joins a view on any message of that view, and ignores messages of lower views.
- Phase 1: a promise (`PrepareOk`) covers the instances from its `undecided` on. A candidate leads
  once a quorum has promised and it knows every decision that these replicas knew.
- A replica accepts only so far ahead that everything it has accepted fits one promise.
- Phase 2: `Propose` includes the leader's vote. A value is decided (chosen) once a quorum has
  accepted it in one view. With `accept_to = "all"`, each replica counts the votes. With `"leader"`,
  the leader counts them and announces its first undecided instance.
- Safety does not depend on time. Timers only retransmit messages that may have been lost.

A subclass says what a promise contains, what a new leader does with it, and which proposals a
replica accepts.
"""

from collections.abc import Collection, Mapping

from actors.protocols.config import Config
from actors.protocols.log.durable_state import DurableState
from actors.protocols.log.log import Entry, Log
from actors.protocols.log.peers import Peers
from actors.protocols.log.quorums import Quorums, bits
from actors.protocols.log.recovery import IncarnationVector
from actors.protocols.log.retransmission import Retransmitter
from actors.protocols.messages import Accept, Decide, Message, Prepare, PrepareOk, Propose
from actors.protocols.node import EffectBuffer
from actors.protocols.types import (
    Instance,
    RemoteProtocolError,
    ReplicaId,
    View,
    leader_of,
    other_replicas,
)

NO_OP = b""
"""The value that fills a gap. Protocols never propose it."""

RETRANSMIT = "retransmit"

PHASE_1: Instance = -1
"""Stands for `Prepare` among the instances whose proposals are retransmitted."""

ACCEPTED_BYTES = 64
"""Upper bound for the size of an `Accepted`, not counting its value."""


class Consensus:
    """One replica's acceptor and learner and, in its own views, proposer."""

    prepare_type: type[Prepare] = Prepare
    """The message that requests a promise."""
    propose_type: type[Propose] = Propose
    """The message that proposes a value."""
    views_per_term = 1
    """How many candidates may compete in a term. Their views differ, but only one may lead."""

    def __init__(
        self,
        me: ReplicaId,
        config: Config,
        log: Log,
        out: EffectBuffer,
        *,
        peers: Peers,
        journal: DurableState,
        epochs: IncarnationVector,
        quorums: Quorums,
        announce_at_once: bool,
    ) -> None:
        self.view: View = 0
        self.leader: ReplicaId = 0
        """Leader of the current view."""
        self.is_leader = me == 0 and journal.epoch == 1
        """Whether this replica leads and has completed phase 1."""
        self._promises: dict[ReplicaId, PrepareOk] | None = None  # Only candidates collect them.
        self._next: Instance = 0
        self.first_of_view: Instance = 0
        """The first instance that this leader has not taken over from earlier views."""
        self._me = me
        self._replicas = config.replicas
        self._quorums = quorums
        self._window = config.window
        self._ahead_bytes_max = config.frame_bytes_max // 2
        self._value_bytes_max = 0  # The largest value so far.
        self._log = log
        self._journal = journal
        self._epochs = epochs
        self._out = out
        self._others = other_replicas(me, config.replicas)
        self._accepts_to_all = config.accept_to == "all"
        self._announce_at_once = announce_at_once and not self._accepts_to_all
        self._are_reads_waiting = config.reads_from == "any_replica" and not self._accepts_to_all
        self._announced: Instance = 0
        self._last_decide = Decide(-1, 0)
        self._numbers = [other.number for other in self._others]
        self.retransmitter = Retransmitter[Instance](
            RETRANSMIT, config.retransmit_timeout_ms, peers, out
        )
        """Knows the `Prepare` of a candidate, or the open proposals of a leader."""
        self.views_started = 0
        """Views that this replica has started."""

    # --- What a protocol defines ---

    def on_prepare(self, sender: ReplicaId, message: Prepare) -> None:
        """Join the view of a candidate, and send it a promise."""
        raise NotImplementedError

    def on_propose(self, sender: ReplicaId, message: Propose, now: float) -> None:
        """Accept the leader's value, if that is allowed."""
        raise NotImplementedError

    def learn_decided_below(self, view: View, undecided: Instance) -> None:
        """Record decisions that the leader of `view` has announced, as far as they are here."""
        raise NotImplementedError

    def _prepare(self) -> Prepare:
        """Return the request for promises of the current view."""
        return Prepare(self.view, self._log.first_undecided)

    def _take_over(self, promises: Mapping[ReplicaId, PrepareOk], now: float) -> None:
        """Propose again, as a new leader, what earlier views may have decided."""
        raise NotImplementedError

    def _propose(self, instance: Instance, value: bytes, now: float) -> None:
        """Accept a value as the leader, and open its instance."""
        raise NotImplementedError

    def _proposal(self, instance: Instance, value: bytes) -> Propose:
        """Return the proposal of an open instance."""
        return Propose(self.view, instance, value, self._log.first_undecided)

    # --- State ---

    def term_of(self, view: View) -> int:
        """Return the ballot or term of a view."""
        return view // self.views_per_term

    @property
    def is_candidate(self) -> bool:
        """Whether this replica is in phase 1 of its own view."""
        return self._promises is not None

    @property
    def promises(self) -> int:
        """The replicas that have promised this candidate's view, with one bit for each."""
        return bits(self._promises or ())

    @property
    def owns_orphaned_view(self) -> bool:
        """Whether this replica should lead the current view, but neither does nor tries.

        A former incarnation has started that view, and nobody else would end it.
        """
        return self.leader == self._me and not self.is_leader and self._promises is None

    @property
    def next_own_view(self) -> View:
        """The lowest higher view that this replica leads."""
        view = self.view + 1
        return view + (self._me - view) % self._replicas

    @property
    def next_instance(self) -> Instance:
        """The instance that this leader will open next."""
        return self._next

    @property
    def open_instances(self) -> int:
        """Undecided instances that this leader has opened."""
        return self._next - self._log.first_undecided if self.is_leader else 0

    @property
    def can_propose(self) -> bool:
        """Whether this replica leads and its window has a free slot."""
        return self.is_leader and self._next - self._log.first_undecided < self._window

    def proposed_values(self) -> list[bytes]:
        """Return the values of the instances that this leader has opened, in order."""
        return [
            entry.value
            for i in range(self._log.first_undecided, self._next)
            if (entry := self._log.find(i)) is not None
        ]

    def propose(self, value: bytes, now: float) -> None:
        """Propose `value` in the next instance. Requires `can_propose`."""
        assert self.can_propose, "the window is full, or this replica does not lead"
        assert value != NO_OP, "empty bytes are reserved for the no-op"
        self._propose(self._next, value, now)

    def fill_up_to(self, instance: Instance, now: float) -> None:
        """Propose the no-op in all instances below `instance` that this leader has not opened."""
        while self.is_leader and self._next < instance:
            self._propose(self._next, NO_OP, now)

    # --- Becoming leader ---

    def start_view(self, now: float) -> None:
        """Start this replica's own next view."""
        self.views_started += 1
        self._advance_view(self.next_own_view)
        self._promises = {self._me: PrepareOk(self.view, self._log.first_undecided, [], [])}
        self._request_promises(now)
        self.try_become_leader(now)

    def _request_promises(self, now: float) -> None:
        self._out.broadcast(self._others, self._prepare())
        self.retransmitter.record_sent(PHASE_1, self._numbers, now)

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
            r: promise
            for r, promise in self._promises.items()
            if not self._is_stale_promise(r, promise)
        }
        known = bits(r for r, promise in promises.items() if self._has_decisions_of(promise))
        if not self._quorums.can_promise(known):
            return
        self._promises = None
        self.retransmitter.cancel(PHASE_1)
        self.is_leader = True
        self._take_over(promises, now)
        self.first_of_view = self._next

    def _has_decisions_of(self, promise: PrepareOk) -> bool:
        """Return whether this candidate has what the sender of a promise knew to be decided."""
        return promise.undecided <= self._log.first_undecided

    def _is_stale_promise(self, replica: ReplicaId, promise: PrepareOk) -> bool:
        """Return whether a former incarnation of `replica` made this promise."""
        return bool(promise.epochs) and promise.epochs[replica] < self._epochs[replica]

    # --- Ordering ---

    def _open(self, instance: Instance, value: bytes, now: float) -> None:
        """Send a proposal that this leader has accepted, and count its vote."""
        self._next = instance + 1
        self.retransmitter.record_sent(instance, self._numbers, now)
        self._out.broadcast(self._others, self._proposal(instance, value))
        self._record_votes(instance, self.view, (self._me,), now)

    def is_too_far_ahead(self, instance: Instance, value: bytes) -> bool:
        """Return whether the values up to this instance might not fit a promise."""
        self._value_bytes_max = max(self._value_bytes_max, len(value))
        fitting = self._ahead_bytes_max // (self._value_bytes_max + ACCEPTED_BYTES)
        return instance >= self._log.first_undecided + max(self._window, fitting)

    def on_accept(self, sender: ReplicaId, message: Accept, now: float) -> None:
        """Count the vote."""
        if message.view < self.view:
            return  # A newer leader has learned of the values that these votes could decide.
        self._advance_view(message.view)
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
            self._decide(instance, entry, now)

    def _decide(self, instance: Instance, entry: Entry, now: float) -> None:
        self._log.decide(instance, entry.value)
        self.retransmitter.complete(instance, now)

    def broadcast_commit(self) -> None:
        """Announce new decisions, if the other replicas do not count the votes.

        Reads at followers wait for them. While instances are open, the next proposal will do.
        """
        if not self.is_leader or self._log.first_undecided <= self._announced:
            return
        if self._announce_at_once or (self._are_reads_waiting and not self.open_instances):
            self._announced = self._log.first_undecided
            self._out.broadcast(self._others, Decide(self.view, self._log.first_undecided))

    # --- Views and time ---

    def restore(self, view: View) -> None:
        """Continue in `view` as a follower, after a restart."""
        self.view = max(self.view, view)
        self.leader = leader_of(self.view, self._replicas)
        self.is_leader = False

    def observe_view(self, view: View) -> None:
        """Join `view` if it is higher than the current one."""
        self._advance_view(view)

    def _follow(self, leader: ReplicaId, view: View) -> bool:
        """Join the view of a leader or candidate. Return false if it is lower than this one."""
        if view < self.view:
            return False  # The sender learns of the newer view from a Prepare or Alive.
        if leader_of(view, self._replicas) != leader:
            raise RemoteProtocolError(f"replica {leader} is not the leader of view {view}")
        self._advance_view(view)
        return True

    def _advance_view(self, view: View) -> None:
        if view > self.view:
            self._enter_view(view)

    def _enter_view(self, view: View) -> None:
        self._journal.promise(view)
        self.view = view
        self.leader = leader_of(view, self._replicas)
        self.is_leader = False
        self._promises = None
        self.retransmitter.unanswered.clear()

    def on_retransmit(self, now: float) -> None:
        """Send `Prepare` or proposals again to the replicas for which they are due."""
        for instance, receivers in self.retransmitter.due(now):
            entry = self._log.find(instance)
            if instance == PHASE_1 and self._promises is not None:
                # A restart may undo decisions that this candidate waits for. Then it asks again.
                enough = {r for r, each in self._promises.items() if self._has_decisions_of(each)}
                self._resend(instance, self._prepare(), {*receivers} - enough, now)
            elif entry is not None and not entry.decided:
                self._resend(instance, self._proposal(instance, entry.value), receivers, now)
            else:
                self.retransmitter.cancel(instance)  # Phase 1 is over, or catch-up has decided it.

    def _resend(
        self, instance: Instance, message: Message, receivers: Collection[ReplicaId], now: float
    ) -> None:
        if receivers:
            self._out.broadcast(
                [each for each in self._others if each.number in receivers], message
            )
            self.retransmitter.record_resent(instance, receivers, now)
