"""Multi-Paxos in which a student's code replaces, or *guides*, single steps.

A student subclasses `exercises.paxos.Paxos` and defines some of the methods `is_quorum`,
`start_view`, `on_promise`, `choose`, `on_propose` and `vote`. The classes here extend the JPaxos
implementation. At each step they call the student's method if there is one, and otherwise do what
JPaxos does. `GuidedLog` puts them together.

They do not stop a student's unsafe step, because the checkers of the test cases report it.
"""

from collections.abc import Callable, Collection, Iterable, Mapping
from typing import Any

from actors.protocols import messages
from actors.protocols.log.context import Context
from actors.protocols.log.log import Log
from actors.protocols.messages import PrepareOk
from actors.protocols.paxos.paxos import NO_OP, Paxos
from actors.protocols.paxos.replicated_log import ReplicatedLog
from actors.protocols.quorums import Majority
from actors.protocols.types import Instance, NodeId, ReplicaId, View

Batches = dict[int, tuple[int, bytes]]
"""Accepted batches, by number, each with the view in which it was accepted."""


class GuidedPaxos(Paxos):
    """One replica's Paxos, which leaves a step to the student's method if there is one."""

    _student_replica: Any = None
    _student_methods: Collection[str] = ()
    _pending_promises: tuple[tuple[ReplicaId, PrepareOk], ...] = ()
    """Promises, with their senders, that the student's `on_promise` has not received yet."""

    def follow(self, replica: Any, defined: Collection[str]) -> None:
        """Attach the student's replica. `defined` names the methods that the student wrote."""
        self._student_replica, self._student_methods = replica, defined

    # --- Elections ---

    def start_view(self, now: float) -> None:
        """Start this replica's own next view."""
        if "start_view" not in self._student_methods:
            super().start_view(now)
            return
        self._student_replica.start_view(self.next_own_view)

    def request_promises(self, view: View, now: float) -> None:
        """Start phase 1: send `Prepare` to all replicas."""
        self._advance_view(view)
        self._promises = {}
        self._request_promises(now)
        undecided = self._log.first_undecided
        accepted = self._log.accepted_from(undecided)
        own_promise = PrepareOk(self.view, undecided, accepted, self._epochs.vector())
        self.on_prepare_ok(self._me, own_promise, now)

    def on_prepare_ok(self, sender: ReplicaId, message: PrepareOk, now: float) -> None:
        """Collect promises."""
        if "on_promise" in self._student_methods:
            self._pending_promises = (*self._pending_promises, (sender, message))
        super().on_prepare_ok(sender, message, now)
        self.try_become_leader(now)

    def try_become_leader(self, now: float) -> None:
        """Pass the pending promises to the student's `on_promise`, which decides when to lead.

        A promise stays pending until this replica has learned all decisions that its sender knew.
        """
        if "on_promise" not in self._student_methods:
            super().try_become_leader(now)
            return
        undecided = self._log.first_undecided
        usable = [
            (sender, promise)
            for sender, promise in self._pending_promises
            if promise.undecided <= undecided
        ]
        self._pending_promises = tuple(
            pending for pending in self._pending_promises if pending not in usable
        )
        for sender, promise in usable:
            accepted = _as_batches(promise.accepted)
            self._student_replica.on_promise(NodeId("replica", sender), promise.view, accepted)

    def lead(self, batches: Mapping[Instance, bytes], now: float) -> None:
        """Lead the current view. First propose `batches` again, with no-ops in their gaps."""
        self._promises = None
        self.is_leader = True
        self._next = self._log.first_undecided
        for instance in range(self._next, max(batches, default=-1) + 1):
            self._propose(instance, batches.get(instance, NO_OP), now)
        self.first_of_view = self._next

    def _merge_accepted(
        self, promises: Mapping[ReplicaId, PrepareOk]
    ) -> dict[Instance, messages.Accepted]:
        """Return the values that a new leader proposes again, as the student's `choose` says."""
        if "choose" not in self._student_methods:
            return super()._merge_accepted(promises)
        undecided = self._log.first_undecided
        accepted_by_replica = [
            self._log.accepted_from(undecided),
            *(promise.accepted for promise in promises.values()),
        ]
        reported_batches = [_as_batches(accepted) for accepted in accepted_by_replica if accepted]
        chosen = self._student_replica.choose(reported_batches)
        return {
            instance: messages.Accepted(instance, self.view, value)
            for instance, value in chosen.items()
            if instance >= undecided
        }

    # --- Votes ---

    def on_propose(self, sender: ReplicaId, message: messages.Propose, now: float) -> None:
        """Handle a proposal with the student's `on_propose` or `vote`, or else as JPaxos does."""
        proposal = NodeId("replica", sender), message.view, message.instance, message.value
        if "on_propose" in self._student_methods:
            self._student_replica.on_propose(*proposal)
        elif "vote" in self._student_methods and message.view >= self.view:
            self._advance_view(message.view)
            self._student_replica.vote(*proposal)
        else:
            super().on_propose(sender, message, now)
            return
        self.learn_decided_below(message.view, message.undecided)

    def vote(self, leader: NodeId, proposal: messages.Propose) -> None:
        """Accept a proposal, even an old one."""
        self._advance_view(proposal.view)
        self.accept(proposal.instance, proposal.view, proposal.value)
        self._out.send(leader, messages.Accept(proposal.view, proposal.instance))

    def accept(self, instance: Instance, view: View, value: bytes) -> None:
        """Accept a value, unless every replica has executed its instance."""
        if instance >= self._log.first_retained:
            self._accept(instance, view, value)

    def _accept(self, instance: Instance, view: View, value: bytes) -> None:
        """Accept a value, and journal every change: a student may accept in a lower view."""
        entry = self._log.entry(instance)
        if (view, value) != (entry.accepted_view, entry.value):
            self._journal.vote(instance, view, value)
        self._log.accept(instance, view, value)


class _LenientLog(Log):
    """A log that tolerates conflicting values, where the usual log fails an assertion."""

    def accept(self, instance: Instance, view: View, value: bytes) -> None:
        """Accept a value. A decided one stays."""
        entry = self.entry(instance)
        entry.accepted_view = view
        if not entry.decided:
            entry.value = value

    def decide(self, instance: Instance, value: bytes) -> None:
        """Record the first decision of an instance."""
        if not self.entry(instance).decided:
            super().decide(instance, value)


class GuidedQuorums(Majority):
    """Quorums of both phases, as the student's `is_quorum` defines them."""

    is_quorum: Callable[[int], bool]

    def can_promise(self, replicas: int) -> bool:
        """Return whether the replicas in a bit mask are a quorum."""
        return bool(self.is_quorum(replicas.bit_count()))

    can_decide = can_promise


class GuidedLog(ReplicatedLog):
    """The replicated log of JPaxos, built from the classes that call the student's methods."""

    _entries_type = _LenientLog
    _consensus_type = GuidedPaxos
    _consensus: GuidedPaxos
    quorums: GuidedQuorums

    def _create_rules(self, context: Context, *, announce_at_once: bool) -> None:  # noqa: ARG002 - overridden.
        # In the exercises, the leader always announces a decision at once.
        super()._create_rules(context, announce_at_once=True)

    def follow(self, replica: Any, defined: Collection[str]) -> GuidedPaxos:
        """Attach the student's replica, and return the Paxos that calls its `defined` methods."""
        self.quorums.is_quorum = replica.is_quorum
        self._consensus.follow(replica, defined)
        return self._consensus


def _as_batches(accepted: Iterable[messages.Accepted]) -> Batches:
    return {entry.instance: (entry.view, entry.value) for entry in accepted}


def merge(guided: GuidedPaxos, promises: Iterable[Batches]) -> dict[Instance, bytes]:
    """Return what JPaxos would propose again after these promises."""
    # JPaxos merges `PrepareOk` messages, but reads only their accepted values.
    prepare_oks = {}
    for sender, batches in enumerate(promises):
        accepted = [
            messages.Accepted(instance, view, value) for instance, (view, value) in batches.items()
        ]
        prepare_oks[sender] = PrepareOk(0, 0, accepted, [])
    merged = Paxos._merge_accepted(guided, prepare_oks)
    return {instance: entry.value for instance, entry in merged.items()}
