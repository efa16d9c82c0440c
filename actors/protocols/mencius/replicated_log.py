"""The replicated log of Mencius: passes messages and timers to its parts, and restores them.

`Mencius` suggests and skips, `LostOwners` decides which owners are lost, and `Revocation` fills
their instances. The base class `Learner` adds snapshots and catch-up.

A replica calls `owner.suggest` while `can_suggest`, executes the values from `take_decided`, and
calls `mark_executed`.

The journal does not repeat decided values: after a restart, a decided instance holds the value that
this replica has accepted there, or else the no-op. The journal has a `LearnRecord` for each
exception.
"""

from collections.abc import Iterable, Iterator

from actors.protocols.config import Config
from actors.protocols.execution.executor import Executor
from actors.protocols.log.consensus import NO_OP, RETRANSMIT
from actors.protocols.log.context import Context
from actors.protocols.log.durable_state import (
    AcceptNoOpsRecord,
    AnyRecord,
    DurableState,
    PromiseRangeRecord,
    SkipRecord,
)
from actors.protocols.log.failure_detector import HEARTBEAT, SUSPECT
from actors.protocols.log.flow_control import FlowControl
from actors.protocols.log.learner import Learner
from actors.protocols.log.peers import Peers
from actors.protocols.mencius.lost_owners import LostOwners
from actors.protocols.mencius.mencius import ANNOUNCE, Mencius
from actors.protocols.mencius.messages import (
    AcceptedNoOps,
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
from actors.protocols.mencius.revocation import REVOKE, Revocation
from actors.protocols.mencius.turns import TurnLog
from actors.protocols.messages import Alive, CatchUpResponse, Message
from actors.protocols.node import EffectBuffer
from actors.protocols.registry import quorums_of
from actors.protocols.types import Instance, NodeId, ReplicaId


class MenciusLog(Learner):
    """One replica's copy of the log. It takes snapshots of `executor`, and restores them there."""

    log: TurnLog

    def __init__(
        self,
        me: ReplicaId,
        config: Config,
        journal: DurableState,
        out: EffectBuffer,
        executor: Executor,
    ) -> None:
        context = Context(config, Peers(me, config), quorums_of(config), journal, out)
        super().__init__(context, TurnLog(config.replicas), executor)
        self.owner = Mencius(context, self.log)
        """This replica as the owner of its instances."""
        self.revocation = Revocation(context, self.log)
        self.lost_owners = LostOwners(context, self)
        self._flow_control = FlowControl(
            context, self.log, config.window * config.replicas, executor
        )
        self._stored_undecided: Instance = 0  # The journal has the decisions below it.
        self._reported_undecided: Instance = 0  # The first undecided one at the last heartbeat.
        self._handlers |= {
            Suggest: self.owner.on_suggest,
            SuggestOk: self.owner.on_suggest_ok,
            Learn: self.owner.on_learn,
            Skip: self.owner.on_skip,
            Revoke: self.revocation.on_revoke,
            RevokeOk: self._on_revoke_ok,
            Fill: self.revocation.on_fill,
            FillOk: self.revocation.on_fill_ok,
            Filled: self.revocation.on_filled,
            Refuse: self.revocation.on_refuse,
            Alive: self._on_alive,
        }
        self._timers |= {
            HEARTBEAT: self._on_heartbeat,
            SUSPECT: self.lost_owners.check,
            ANNOUNCE: self.owner.on_announce,
            RETRANSMIT: self.owner.on_retransmit,
            REVOKE: self.revocation.on_retransmit,
        }
        self._restore(journal.recovered_records)

    # --- Interface for the replica ---

    def start(self, now: float) -> None:
        """Start the timers, and continue what former incarnations have begun."""
        self.journal.start()
        self.lost_owners.start(now)
        self.owner.start(now)

    @property
    def can_suggest(self) -> bool:
        """Whether this replica's window has a free slot, and it waits for no other replica."""
        if self._flow_control.is_on and self._flow_control.must_wait:
            return False
        return self.owner.can_suggest

    def mark_executed(self, instance: Instance) -> None:
        """Record that this replica has executed all instances up to `instance`."""
        super().mark_executed(instance)
        if self._flow_control.is_on:
            self._flow_control.record_executed(self.executed, self._executor.batches)

    def suspect_owner(self, now: float) -> None:
        """Revoke the next other owner that the log waits for, as if it had timed out."""
        if self._others:
            waited_for = min(self.log.first_undecided_of(other.number) for other in self._others)
            self.revocation.revoke_ahead(waited_for % len(self.peers), now)

    def finish_step(self, now: float) -> None:
        """Skip and revoke as needed, and store new decisions. Call it after handling events."""
        self.revocation.finish_step(self.lost_owners.to_revoke, self.owner.next, now)
        self.owner.finish_step(now)
        if not self._compact_journal() and self.log.first_undecided > self._stored_undecided:
            self._store_decisions()
        self._stored_undecided = self.log.first_undecided
        if self._flow_control.is_on and self._flow_control.take_due_report():
            self.lost_owners.check(now, is_heartbeat=True)

    def counts(self) -> dict[str, float]:
        """Return the numbers of decisions, skips, revocations and transferred snapshots."""
        return {
            **super().counts(),
            "instances_skipped": self.owner.skipped,
            "revocations_begun": self.revocation.started,
        }

    # --- Events ---

    def on_message(self, sender: NodeId, message: Message, now: float) -> None:
        """Handle a message of another replica."""
        if not self.accepts(message) or sender not in self._others:
            raise self._refusal(sender, message)
        self.peers[sender.number].heard_at = now
        self._handlers[type(message)](sender.number, message, now)

    def on_disconnect(self, peer: NodeId, now: float) -> None:
        """Suspect a replica soon if its connection has broken."""
        if peer in self._others:
            self.lost_owners.on_disconnect(peer.number, now)

    def _on_heartbeat(self, now: float) -> None:
        self.owner.handle_postponed(now)
        self._truncate()
        self._measure_lag(now)
        self.log.drop_decided_ranges()
        self.lost_owners.on_heartbeat(now)
        self._flow_control.read_reports(self.view, now)
        undecided = self.log.first_undecided
        if undecided < min(self.log.end, self._reported_undecided + len(self.peers)):
            self.owner.repeat_no_ops(self._others)  # The log has not advanced by a whole turn.
        self._reported_undecided = undecided

    def _on_alive(self, sender: ReplicaId, message: Alive, now: float) -> None:
        self.catch_up.record_peer_progress(sender, message.undecided, now)
        self._record_progress(sender, message, now)
        self.lost_owners.on_alive(sender, message, now)
        self._flow_control.read_reports(self.view, now)

    def _on_catch_up_response(
        self, sender: ReplicaId, message: CatchUpResponse, now: float
    ) -> None:
        super()._on_catch_up_response(sender, message, now)
        self.owner.handle_postponed(now)

    def _on_revoke_ok(self, sender: ReplicaId, message: RevokeOk, now: float) -> None:
        self.catch_up.record_peer_progress(sender, message.undecided, now)
        self.revocation.on_revoke_ok(sender, message, now)
        if message.undecided > self.log.first_undecided_of(message.end % len(self.peers)):
            self.catch_up.request_now(sender, now)  # The owner will not send these decisions.

    # --- The journal ---

    def _store_decisions(self) -> None:
        first = max(self._stored_undecided, self.log.first_retained)
        for instance in range(first, self.log.first_undecided):
            entry = self.log.entry(instance)
            if entry.value == NO_OP and entry.accepted_view >= 0:  # A revoked suggestion.
                self.journal.learn(instance, NO_OP)
        self.journal.decide(self.log.first_undecided)

    def _restore_decided(self, undecided: Instance) -> None:
        for instance in range(self.log.first_undecided, undecided):
            self.log.decide(instance, self.log.entry(instance).value)

    def _restore(self, records: Iterable[AnyRecord]) -> None:
        records = list(records)
        super()._restore(records)
        for record in records:
            match record:
                case SkipRecord(first, end):
                    self.owner.restore_skips(first, end)
                case PromiseRangeRecord(ballot, end):
                    self.revocation.restore_promise(ballot, end)
                case AcceptNoOpsRecord(ballot, first, end):
                    self.revocation.restore_vote(AcceptedNoOps(ballot, first, end))
                case _:
                    pass

    def _records_beside_entries(self) -> Iterator[AnyRecord]:
        """Yield the skips, promises and votes for no-ops that a rewritten journal must keep."""
        for first, end in self.log.turns[self._me].no_ops:
            if first < self.owner.next:
                yield SkipRecord(first, min(end, self.owner.next))
        for turns in self.log.turns:
            if turns.promised:
                yield PromiseRangeRecord(turns.promised, turns.promised_end)
            for vote in turns.accepted_no_ops:
                yield AcceptNoOpsRecord(vote.ballot, vote.first, vote.end)
