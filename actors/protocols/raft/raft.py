"""Raft: entries are committed (decided) in order, and keep the view in which they were created.

The rules are those of the paper (Ongaro and Ousterhout, USENIX ATC 2014). Its terms are views here.

- A replica appends an entry only if it has the one before it (log matching). So its vote for an
  entry is also one for all earlier entries.
- A new leader has a log that contains all entries of a quorum that may be decided.
- A leader counts only the votes for entries of its own view, which decide all earlier ones. So it
  begins its view with a no-op entry.

By itself, this class elects as `elections=helped` says, which differs from the paper in two ways.
`published` and `elections` replace both:

- Views belong to replicas in turn. So two candidates never split the votes of a view.
- A replica whose log is newer than that of a candidate sends what the candidate lacks.
"""

import heapq
from collections.abc import Mapping
from typing import Any

from actors.protocols.log.consensus import NO_OP, Consensus
from actors.protocols.log.log import Entry
from actors.protocols.messages import (
    Accept,
    Accepted,
    Append,
    Prepare,
    PrepareOk,
    Propose,
    RequestVote,
)
from actors.protocols.raft.entries import RaftEntries, encode_entry, value_of, view_of
from actors.protocols.types import Instance, NodeId, ReplicaId, View


class Raft(Consensus):
    """One replica's part in elections and in the replication of entries."""

    prepare_type = RequestVote
    propose_type = Append
    _log: RaftEntries

    def __init__(self, *arguments: Any, **options: Any) -> None:
        super().__init__(*arguments, **options)
        self._matching: Instance = 0
        """All entries below are those of the leader of this view."""
        self._decided_below: Instance = 0
        """The leader of this view has announced that all entries below are decided."""
        self._early: dict[Instance, Append] = {}
        """Proposals that have overtaken earlier ones, by instance."""
        self._early_instances: list[Instance] = []  # A heap, because there may be thousands.

    # --- Becoming leader ---

    def _prepare(self) -> RequestVote:
        return RequestVote(self.view, self._log.first_undecided, *self._log.last)

    def on_prepare(self, sender: ReplicaId, message: Prepare) -> None:
        """Join the view, and send the entries that a candidate with an older log lacks."""
        assert isinstance(message, RequestVote)
        if not self._follow(sender, message.view):
            return
        undecided = self._log.first_undecided
        is_newer = self._log.last > (message.last_view, message.end)
        newer = self._log.accepted_from(max(message.first, undecided)) if is_newer else []
        promise = PrepareOk(self.view, undecided, newer, self._epochs.vector())
        self._out.send(NodeId("replica", sender), promise)

    def _take_over(self, promises: Mapping[ReplicaId, PrepareOk], now: float) -> None:
        undecided = self._log.first_undecided
        logs = [each.accepted for each in promises.values() if each.undecided <= undecided]
        # Only the newest one, because another may lack entries that are decided.
        newest = max(logs, key=_end_of, default=[])
        if _end_of(newest) > self._log.last:
            for each in newest:
                self._store(each.instance, each.value)
        self._next = undecided
        for instance in range(undecided, self._log.end):
            self._open(instance, self._log.entry(instance).value, now)
        self._propose(self._next, NO_OP, now)

    # --- Ordering ---

    def _propose(self, instance: Instance, value: bytes, now: float) -> None:
        entry = encode_entry(self.view, value)
        self._store(instance, entry)
        self._open(instance, entry, now)

    def _proposal(self, instance: Instance, value: bytes) -> Append:
        previous_view = self._log.view_before(instance)
        return Append(self.view, instance, value, self._log.first_undecided, previous_view)

    def proposed_values(self) -> list[bytes]:
        """Return the values of the undecided entries of this leader, in order."""
        return [value_of(entry) for entry in super().proposed_values()]

    def on_propose(self, sender: ReplicaId, message: Propose, now: float) -> None:  # noqa: ARG002 - as in Paxos.
        """Append an entry, and those after it that have arrived before."""
        assert isinstance(message, Append)
        if not self._follow(sender, message.view):
            return
        self.learn_decided_below(message.view, message.undecided)
        if not self.is_too_far_ahead(message.instance, message.value):
            if message.instance not in self._early:
                heapq.heappush(self._early_instances, message.instance)
            self._early[message.instance] = message
            self.learn_decided_below(message.view, message.undecided)

    def _append(self) -> None:
        """Append proposals in order, as long as none is missing."""
        while self._early:
            message = self._early[self._early_instances[0]]
            if not self._log.follows(message.instance, message.previous_view):
                return  # The leader retransmits the missing one, or catch-up fetches it.
            del self._early[heapq.heappop(self._early_instances)]
            self._store(message.instance, message.value)
            self._matching = max(self._matching, message.instance + 1)
            self._out.send(NodeId("replica", self.leader), Accept(message.view, message.instance))

    def is_too_far_ahead(self, instance: Instance, value: bytes) -> bool:
        """Return whether to wait for the entries before this one.

        The next entry is always accepted, because a new leader decides nothing before its last one.
        """
        return super().is_too_far_ahead(instance, value) and instance > self._log.end

    def _store(self, instance: Instance, entry: bytes) -> None:
        """Store an entry, unless it is here or was dropped after its execution."""
        found, view = self._log.find(instance), view_of(entry)
        if instance >= self._log.first_undecided and (found is None or found.accepted_view != view):
            self._journal.vote(instance, view, entry)
            self._log.accept(instance, view, entry)

    def _record_votes(
        self, instance: Instance, view: View, voters: tuple[ReplicaId, ...], now: float
    ) -> None:
        if self.is_leader and instance < self._next:
            super()._record_votes(instance, view, voters, now)

    def _decide(self, instance: Instance, entry: Entry, now: float) -> None:
        for earlier in range(self._log.first_undecided, instance):
            super()._decide(earlier, self._log.entry(earlier), now)
        super()._decide(instance, entry, now)

    def learn_decided_below(self, view: View, undecided: Instance) -> None:  # noqa: ARG002 - always this one.
        """Record decisions that the leader has announced, as far as its entries are here.

        Later ones count once the entries arrive. So the open entries of each replica fit a promise.
        """
        self._append()  # Catch-up may have filled a gap.
        self._decided_below = max(self._decided_below, undecided)
        for instance in range(self._log.first_undecided, min(self._decided_below, self._matching)):
            self._log.decide(instance, self._log.entry(instance).value)

    def _enter_view(self, view: View) -> None:
        self._matching = self._decided_below = 0
        self._early.clear()
        self._early_instances.clear()
        super()._enter_view(view)


def _end_of(entries: list[Accepted]) -> tuple[View, Instance]:
    """Return what `RaftEntries.last` is for the log that ends with these entries."""
    return (entries[-1].view, entries[-1].instance + 1) if entries else (-1, 0)
