"""The specification of the replicated log under Raft's rules.

It knows the log of each replica, entry by entry. Names and messages are those of the specification
of Paxos, which this one refines: a view is a term.
"""

from collections import defaultdict
from collections.abc import Iterator

from actors.checker.specification import ReplicatedLogSpecification
from actors.protocols.log.durable_state import AnyRecord, LearnRecord, TermRecord
from actors.protocols.messages import Message, RequestVote, VoteGranted, VoteWithEntries
from actors.protocols.quorums import Quorums, bits
from actors.protocols.raft.entries import term_of
from actors.protocols.types import Instance, ReplicaId, Term, View

EntryId = tuple[Instance, View]
"""Names an entry: its leader creates one for each instance."""


class RaftSpecification(ReplicatedLogSpecification):
    """The entries of all replicas, and what a quorum of them has decided."""

    def __init__(self, replicas: int, quorums: Quorums, lease_s: float = 0.0) -> None:
        super().__init__(replicas, quorums, lease_s)
        self._logs: defaultdict[ReplicaId, dict[Instance, View]] = defaultdict(dict)
        """The view of each entry that a replica has appended, except those in a snapshot."""
        self._values: dict[EntryId, bytes] = {}
        self._previous: dict[EntryId, View | None] = {}
        """The view of the entry before each one, if that is known."""
        self._first_of_view: dict[View, Instance] = {0: 0}
        self._voted_for: defaultdict[Term, dict[ReplicaId, ReplicaId]] = defaultdict(dict)
        """The candidate for which each replica has stored its vote."""
        self._elected: dict[Term, ReplicaId] = {0: 0}

    def _take(self, replica: ReplicaId, record: AnyRecord) -> Iterator[str]:
        yield from super()._take(replica, record)
        match record:
            case TermRecord(term, candidate) if candidate is not None:
                yield from self._vote(replica, term, candidate)
            case LearnRecord(instance, entry):
                yield from self._append(replica, instance, term_of(entry), is_decided=True)

    def _vote(self, replica: ReplicaId, term: Term, candidate: ReplicaId) -> Iterator[str]:
        """Vote once in a term. So at most one candidate is elected."""
        votes = self._voted_for[term]
        if votes.setdefault(replica, candidate) != candidate:
            yield f"votes for two candidates in term {term}"
        if self._quorums.can_promise(bits(r for r, each in votes.items() if each == candidate)):
            self._elected.setdefault(term, candidate)

    def _leader_of(self, view: View) -> ReplicaId | None:
        return self._elected.get(view)

    def _send(self, replica: ReplicaId, message: Message, at_s: float) -> Iterator[str]:
        """Send a message. A candidate votes for itself."""
        if isinstance(message, RequestVote | VoteGranted | VoteWithEntries):
            yield from self._help(replica, message.term, at_s)
        yield from super()._send(replica, message, at_s)

    def _end_of_votes(self, replica: ReplicaId) -> Instance:
        """Count only decided entries, because a replica may have dropped others."""
        decided = (
            entry[0] for entry in self._last_votes[replica].items() if self._has_quorum(entry)
        )
        return max(decided, default=-1) + 1

    def _accept(
        self, replica: ReplicaId, instance: Instance, view: View, value: bytes
    ) -> Iterator[str]:
        joined = self._promised[replica]
        entry = instance, view
        if entry not in self._values:
            if replica != self._leader_of(view) or joined != view:
                yield f"appends an entry of view {view} that its leader has not created"
            yield from self._create(replica, instance, view)
            self._values[entry] = value
            self._previous[entry] = self._logs[replica].get(instance - 1)
        if self._values[entry] != value:
            yield f"appends an entry in instance {instance} that differs from that of view {view}"
        yield from self._append(replica, instance, view)
        if joined == view:  # Under a later leader, this is no vote.
            self._last_votes[replica][instance] = view
            self._voters[entry] |= 1 << replica
            if self._has_quorum(entry):
                self._decide(entry)

    def _has_quorum(self, entry: EntryId) -> bool:
        return self._quorums.can_decide(self._voters[entry])

    def _create(self, leader: ReplicaId, instance: Instance, view: View) -> Iterator[str]:
        """Create an entry. Before the first one of a view, the leader's log must be complete."""
        if view in self._first_of_view:
            return
        self._first_of_view[view] = instance
        if self._quorums.can_decide(self._able_to_vote(view - 1)):
            yield f"leads view {view}, although a quorum can still commit in a lower one"
        for (other, lower), voters in self._voters.items():
            if lower < view and self._quorums.can_decide(voters | self._able_to_vote(lower)):
                known = self._logs[leader].get(other, lower)  # Unknown ones are in a snapshot.
                if other >= instance or (known != lower and other not in self.decided):
                    yield (
                        f"leads view {view} without the entry of instance {other} that view "
                        f"{lower} has committed or can still commit"
                    )

    def _append(
        self, replica: ReplicaId, instance: Instance, view: View, *, is_decided: bool = False
    ) -> Iterator[str]:
        """Append an entry to the log of a replica, in place of another one and all after that.

        A replica may store the decision of an entry after those of later ones, which stay.
        """
        log = self._logs[replica]
        if log.get(instance, view) != view:
            for other in [each for each in log if each >= instance]:
                if self._is_final(replica, other):
                    if is_decided:
                        continue
                    yield f"drops the entry of instance {other}, which is committed"
                del log[other]
        previous, expected = log.get(instance - 1), self._previous.get((instance, view))
        # A snapshot may have replaced a decided entry.
        is_open = instance - 1 not in self.decided
        if is_open and None not in (previous, expected) and previous != expected:
            yield (
                f"violates log matching: its entry of view {view} in instance {instance} follows "
                f"one of view {previous}, but the leader's follows one of view {expected}"
            )
        log[instance] = view

    def _is_final(self, replica: ReplicaId, instance: Instance) -> bool:
        """Return whether an entry of a replica was decided in its view, or in a lower one.

        In a lower view than that of the decision, the replica may still follow another leader.
        """
        is_decided = self._is_decided(instance, self._logs[replica][instance])
        return is_decided and self._decided_in[instance] <= self._promised[replica]

    def _is_decided(self, instance: Instance, view: View) -> bool:
        """Return whether the entry of an instance that was created in `view` is decided."""
        decided = self.decided.get(instance)
        return decided is not None and term_of(decided) == view

    def _decide(self, entry: EntryId) -> None:
        """Decide an entry and all before it. A later leader may have decided them already."""
        (instance, view), decided_in = entry, entry[1]
        while (instance, view) in self._values and (
            instance not in self.decided or decided_in < self._decided_in[instance]
        ):
            self.decided.setdefault(instance, self._values[instance, view])
            self._decided_in[instance] = decided_in
            previous = self._previous[instance, view]
            instance, view = instance - 1, -1 if previous is None else previous
