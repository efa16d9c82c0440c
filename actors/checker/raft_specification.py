"""The specification of the replicated log under Raft's rules.

After a simulated run, the checker passes the steps of all replicas to `broken_by` of the base
class, the specification of Paxos. This subclass also tracks the log of each replica, entry by
entry. It checks election safety, log matching, leader completeness, and that no committed entry is
dropped. Its methods update the state, and yield a description of each rule that a step breaks.

The names come from Paxos: a term is a view, and an index an instance. A *vote* is an entry that
a replica stores while it is in the entry's view. Raft's votes are *election votes* here. A set of
replicas is an int with one bit for each.

The base class keeps the current view of each replica (`_promised`), the votes by entry (`_voters`)
and by replica (`_last_votes`), and the decisions with their views (`decided`, `_decided_in`).
"""

from collections import defaultdict
from collections.abc import Iterator

from actors.checker.specification import ReplicatedLogSpecification
from actors.protocols.log.durable_state import AnyRecord, LearnRecord, TermRecord
from actors.protocols.messages import Message, RequestVote, VoteGranted, VoteWithEntries
from actors.protocols.quorums import Quorums, bits
from actors.protocols.raft.entries import term_of
from actors.protocols.types import Instance, ReplicaId, View

EntryId = tuple[Instance, View]
"""The instance and the view of an entry. They identify it, since a view has only one leader."""


class RaftSpecification(ReplicatedLogSpecification):
    """The entries of all replicas, and what a quorum of them has decided."""

    def __init__(self, replicas: int, quorums: Quorums, lease_s: float = 0.0) -> None:
        super().__init__(replicas, quorums, lease_s)
        self._logs: defaultdict[ReplicaId, dict[Instance, View]] = defaultdict(dict)
        """The view of each entry that a replica has appended, except those in a snapshot."""
        self._values: dict[EntryId, bytes] = {}
        self._previous_view: dict[EntryId, View | None] = {}
        """The view of the entry before each one, if that is known."""
        self._first_of_view: dict[View, Instance] = {0: 0}
        """The first instance that the leader of each view has created."""
        self._election_votes: defaultdict[View, dict[ReplicaId, ReplicaId]] = defaultdict(dict)
        """For each view, the candidate that each replica has chosen."""
        self._leaders: dict[View, ReplicaId] = {0: 0}
        """The leader of each view. Replica 0 leads view 0 without an election."""

    # --- Overrides of the base class ---

    def _apply_record(self, replica: ReplicaId, record: AnyRecord) -> Iterator[str]:
        yield from super()._apply_record(replica, record)
        match record:
            case TermRecord(view, candidate) if candidate is not None:
                yield from self._record_election_vote(replica, view, candidate)
            case LearnRecord(instance, entry):
                yield from self._append(replica, instance, term_of(entry), is_decided=True)

    def _leader_of(self, view: View) -> ReplicaId | None:
        return self._leaders.get(view)

    def _apply_message(self, replica: ReplicaId, message: Message, at_s: float) -> Iterator[str]:
        """Check a message. With `RequestVote`, a candidate casts its election vote for itself."""
        if isinstance(message, RequestVote | VoteGranted | VoteWithEntries):
            yield from self._record_support(replica, message.term, at_s)
        yield from super()._apply_message(replica, message, at_s)

    def _end_of_votes(self, replica: ReplicaId) -> Instance:
        """Return the instance after a replica's last decided vote. It may have dropped others."""
        votes = self._last_votes[replica]
        decided = (
            instance for instance, view in votes.items() if self._has_quorum((instance, view))
        )
        return max(decided, default=-1) + 1

    def _accept(
        self, replica: ReplicaId, instance: Instance, view: View, value: bytes
    ) -> Iterator[str]:
        """Record that a replica stores an entry of `view`."""
        current_view = self._promised[replica]
        entry = instance, view
        yield from self._propose(replica, instance, view, value)
        if self._values[entry] != value:
            yield f"appends an entry in instance {instance} that differs from that of view {view}"
        yield from self._append(replica, instance, view)
        if current_view == view:  # In a later view, storing the entry is no vote.
            self._last_votes[replica][instance] = view
            self._voters[entry] |= 1 << replica
            if self._has_quorum(entry):
                self._decide(entry)

    def _propose(
        self, replica: ReplicaId, instance: Instance, view: View, value: bytes
    ) -> Iterator[str]:
        """Create an entry if it is new. Only the leader of its view may do so."""
        entry = instance, view
        if entry not in self._values:
            if replica != self._leader_of(view) or self._promised[replica] != view:
                yield f"appends an entry of view {view} that its leader has not created"
            yield from self._check_completeness(replica, instance, view)
            self._values[entry] = value
            self._previous_view[entry] = self._logs[replica].get(instance - 1)

    # --- Elections ---

    def _record_election_vote(
        self, replica: ReplicaId, view: View, candidate: ReplicaId
    ) -> Iterator[str]:
        """Record a replica's only election vote in a view, which may elect its candidate."""
        choices = self._election_votes[view]
        if choices.setdefault(replica, candidate) != candidate:
            yield f"votes for two candidates in term {view}"
        electors = bits(elector for elector, choice in choices.items() if choice == candidate)
        if self._quorums.can_promise(electors):
            self._leaders.setdefault(view, candidate)

    def _check_completeness(
        self, leader: ReplicaId, instance: Instance, view: View
    ) -> Iterator[str]:
        """Check leader completeness when a leader creates the first entry of its view.

        Its log must have every entry that a lower view has committed, or can still commit.
        """
        if view in self._first_of_view:
            return
        self._first_of_view[view] = instance
        if self._quorums.can_decide(self._able_to_vote(view - 1)):
            yield f"leads view {view}, although a quorum can still commit in a lower one"
        for (old_instance, old_view), voters in self._voters.items():
            if old_view >= view:
                continue
            may_be_committed = self._quorums.can_decide(voters | self._able_to_vote(old_view))
            if may_be_committed and not self._has_entry(leader, (old_instance, old_view), instance):
                yield (
                    f"leads view {view} without the entry of instance {old_instance} that view "
                    f"{old_view} has committed or can still commit"
                )

    def _has_entry(self, replica: ReplicaId, entry: EntryId, log_end: Instance) -> bool:
        """Return whether a replica has an entry, or the entry's instance is decided already."""
        instance, view = entry
        if instance >= log_end:
            return False
        log = self._logs[replica]
        is_in_snapshot = instance not in log
        return is_in_snapshot or log[instance] == view or instance in self.decided

    # --- Logs and decisions ---

    def _append(
        self, replica: ReplicaId, instance: Instance, view: View, *, is_decided: bool = False
    ) -> Iterator[str]:
        """Put an entry into the log of a replica. A conflict deletes the rest of that log.

        If the entry `is_decided`, later committed entries stay, because a replica may store
        decisions out of order.
        """
        log = self._logs[replica]
        if log.get(instance, view) != view:
            for dropped in [stored for stored in log if stored >= instance]:
                if self._is_final(replica, dropped):
                    if is_decided:
                        continue
                    yield f"drops the entry of instance {dropped}, which is committed"
                del log[dropped]
        previous, expected = log.get(instance - 1), self._previous_view.get((instance, view))
        # A snapshot may have replaced a decided entry.
        is_open = instance - 1 not in self.decided
        if is_open and None not in (previous, expected) and previous != expected:
            yield (
                f"violates log matching: its entry of view {view} in instance {instance} follows "
                f"one of view {previous}, but the leader's follows one of view {expected}"
            )
        log[instance] = view

    def _is_final(self, replica: ReplicaId, instance: Instance) -> bool:
        """Return whether a replica must keep its entry in an instance.

        That is so if the entry was decided in the replica's current view or before. A replica that
        is still in a lower view may follow an older leader, which overwrites the entry.
        """
        is_decided = self._is_decided(instance, self._logs[replica][instance])
        return is_decided and self._decided_in[instance] <= self._promised[replica]

    def _is_decided(self, instance: Instance, view: View) -> bool:
        """Return whether the entry of an instance that was created in `view` is decided."""
        decided = self.decided.get(instance)
        return decided is not None and term_of(decided) == view

    def _has_quorum(self, entry: EntryId) -> bool:
        return self._quorums.can_decide(self._voters[entry])

    def _decide(self, entry: EntryId) -> None:
        """Decide an entry and all before it. A later leader may have decided them already."""
        _, deciding_view = entry
        for instance, view in self._entry_and_predecessors(entry):
            if instance in self.decided and self._decided_in[instance] <= deciding_view:
                break
            self.decided.setdefault(instance, self._values[instance, view])
            self._decided_in[instance] = deciding_view

    def _entry_and_predecessors(self, entry: EntryId) -> Iterator[EntryId]:
        """Yield an entry, and then the known entries before it in its leader's log."""
        while entry in self._values:
            yield entry
            previous_view = self._previous_view[entry]
            if previous_view is None:
                return
            instance, _ = entry
            entry = instance - 1, previous_view
