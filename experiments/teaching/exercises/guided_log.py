"""The log of JPaxos, of which an exercise replaces a part. See `exercises.paxos`.

It lets an exercise do anything, because the checkers report what is wrong.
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
    """Calls the methods that an exercise defines."""

    _replica: Any = None
    _defined: Collection[str] = ()
    _answers: tuple[tuple[ReplicaId, PrepareOk], ...] = ()
    """Promises that the exercise does not know yet."""

    def follow(self, replica: Any, defined: Collection[str]) -> None:
        """Call the methods that a replica defines."""
        self._replica, self._defined = replica, defined

    # --- Elections ---

    def start_view(self, now: float) -> None:
        """Start this replica's own next view."""
        if "start_view" not in self._defined:
            super().start_view(now)
            return
        self._replica.start_view(self.next_own_view)

    def request_promises(self, view: View, now: float) -> None:
        """Start phase 1: send `Prepare` to all replicas."""
        self._advance_view(view)
        self._promises = {}
        self._request_promises(now)
        undecided = self._log.first_undecided
        accepted = self._log.accepted_from(undecided)
        own = PrepareOk(self.view, undecided, accepted, self._epochs.vector())
        self.on_prepare_ok(self._me, own, now)

    def on_prepare_ok(self, sender: ReplicaId, message: PrepareOk, now: float) -> None:
        """Collect promises."""
        if "on_promise" in self._defined:
            self._answers = (*self._answers, (sender, message))
        super().on_prepare_ok(sender, message, now)
        self.try_become_leader(now)

    def try_become_leader(self, now: float) -> None:
        """Pass on the promises of replicas that know no more decisions than this one."""
        if "on_promise" not in self._defined:
            super().try_become_leader(now)
            return
        undecided = self._log.first_undecided
        due = [
            (sender, promise) for sender, promise in self._answers if promise.undecided <= undecided
        ]
        self._answers = tuple(answer for answer in self._answers if answer not in due)
        for sender, promise in due:
            accepted = _as_batches(promise.accepted)
            self._replica.on_promise(NodeId("replica", sender), promise.view, accepted)

    def lead(self, batches: Mapping[Instance, bytes], now: float) -> None:
        """Lead the current view, and begin with these values."""
        self._promises = None
        self.is_leader = True
        self._next = self._log.first_undecided
        for instance in range(self._next, max(batches, default=-1) + 1):
            self._propose(instance, batches.get(instance, NO_OP), now)
        self.first_of_view = self._next

    def _merge_accepted(
        self, promises: Mapping[ReplicaId, PrepareOk]
    ) -> dict[Instance, messages.Accepted]:
        if "choose" not in self._defined:
            return super()._merge_accepted(promises)
        undecided = self._log.first_undecided
        answers = [
            self._log.accepted_from(undecided),
            *(promise.accepted for promise in promises.values()),
        ]
        chosen = self._replica.choose([_as_batches(accepted) for accepted in answers if accepted])
        return {
            instance: messages.Accepted(instance, self.view, value)
            for instance, value in chosen.items()
            if instance >= undecided
        }

    # --- Votes ---

    def on_propose(self, sender: ReplicaId, message: messages.Propose, now: float) -> None:
        """Vote for the leader's value."""
        proposal = NodeId("replica", sender), message.view, message.instance, message.value
        if "on_propose" in self._defined:
            self._replica.on_propose(*proposal)
        elif "vote" in self._defined and message.view >= self.view:
            self._advance_view(message.view)
            self._replica.vote(*proposal)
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
        entry = self._log.entry(instance)
        if (view, value) != (entry.accepted_view, entry.value):
            self._journal.vote(instance, view, value)
        self._log.accept(instance, view, value)


class _LenientLog(Log):
    """A log without assertions."""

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
    """Counts replicas as an exercise does."""

    is_quorum: Callable[[int], bool]

    def can_promise(self, replicas: int) -> bool:
        """Return whether some replicas, given as a bit for each, are a quorum."""
        return bool(self.is_quorum(replicas.bit_count()))

    can_decide = can_promise


class GuidedLog(ReplicatedLog):
    """The log of JPaxos, with a part of an exercise."""

    _entries_type = _LenientLog
    _consensus_type = GuidedPaxos
    _consensus: GuidedPaxos
    quorums: GuidedQuorums

    def _create_rules(self, context: Context, *, announce_at_once: bool) -> None:  # noqa: ARG002 - always.
        super()._create_rules(context, announce_at_once=True)

    def follow(self, replica: Any, defined: Collection[str]) -> GuidedPaxos:
        """Leave to a replica what it defines. Return the rest of Paxos."""
        self.quorums.is_quorum = replica.is_quorum
        self._consensus.follow(replica, defined)
        return self._consensus


def _as_batches(accepted: Iterable[messages.Accepted]) -> Batches:
    return {entry.instance: (entry.view, entry.value) for entry in accepted}


def merge(guided: GuidedPaxos, promises: Iterable[Batches]) -> dict[Instance, bytes]:
    """Return what JPaxos would propose again after these promises."""
    answers = {}
    for sender, batches in enumerate(promises):
        accepted = [messages.Accepted(instance, *vote) for instance, vote in batches.items()]
        answers[sender] = PrepareOk(0, 0, accepted, [])
    merged = Paxos._merge_accepted(guided, answers)
    return {instance: entry.value for instance, entry in merged.items()}
