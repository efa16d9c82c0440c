"""The specification of the replicated log: Paxos without messages, timers and failures.

After a simulated run, the checker passes the steps of all replicas to `broken_by`, in order. A step
is a record of a replica's journal, such as a promise or a vote, or a message that it has sent. The
specification knows the promises and votes of all replicas. So it sees when a rule is broken, even
if no replica executes anything wrong in the end.

The methods that take a step update this global state, and yield a description of each rule that the
step breaks. A set of replicas is an int with one bit for each.
"""

from collections import defaultdict
from collections.abc import Iterator
from typing import NamedTuple

from actors.protocols.log.durable_state import (
    AcceptRecord,
    AnyRecord,
    CommitRecord,
    LearnRecord,
    PromiseRecord,
    StartRecord,
)
from actors.protocols.messages import (
    Accept,
    Accepted,
    Alive,
    Lease,
    Message,
    Prepare,
    PrepareOk,
    Propose,
    ReadIndex,
    RecoveryResponse,
    Replies,
)
from actors.protocols.quorums import Quorums, bits
from actors.protocols.spaxos.messages import BatchAck, BatchStatus
from actors.protocols.types import BatchId, Instance, ReplicaId, View, leader_of

LEASE_SHARE = 0.8
"""The share of a lease that a leader relies on."""
NEVER = 1 << 62
"""The promise of a replica that has forgotten its votes. It casts none until it rejoins."""

VOUCHING = (
    *(Prepare, PrepareOk, Propose, Accept, Lease, ReadIndex),
    *(Alive, RecoveryResponse, BatchAck, BatchStatus),
)
"""The messages by which others rely on what their sender knows or stores."""


class Rejoin(NamedTuple):
    """A replica ends its recovery."""

    responders: int
    """The others that have responded, and have not restarted since as far as it knows."""


class LostCopy(NamedTuple):
    """A replica counts a copy of a batch, although it knows of the restart that has erased it."""

    holder: ReplicaId
    batch: BatchId

    def __str__(self) -> str:
        origin, sequence = self.batch
        return f"counts replica {self.holder} as a holder of batch {sequence} of origin {origin}"


class ReplicatedLogSpecification:
    """The state that the steps of all replicas lead to."""

    def __init__(self, replicas: int, quorums: Quorums, lease_s: float = 0.0) -> None:
        self._quorums = quorums
        self._lease_s = lease_s
        self._leased_until_s = [0.0] * replicas
        """Until when a leader relies on the lease that each replica has granted."""
        self._supporters: defaultdict[View, int] = defaultdict(int)
        """The replicas that have started or promised each view."""
        self._promised: list[View] = [0] * replicas
        """The lowest view in which each replica may still vote."""
        self._proposed: defaultdict[Instance, dict[View, bytes]] = defaultdict(dict)
        """The value that the leader of each view has proposed, by instance."""
        self._voters: defaultdict[tuple[Instance, View], int] = defaultdict(int)
        self._last_votes: list[dict[Instance, View]] = [{} for _ in range(replicas)]
        """The view in which each replica has last accepted a value, by instance."""
        self._asked_from: defaultdict[View, Instance] = defaultdict(int)
        """The first instance that each candidate has asked for."""
        self.decided: dict[Instance, bytes] = {}
        """The values that a quorum has accepted in one view."""
        self._decided_in: dict[Instance, View] = {}
        """The lowest view in which each instance was decided."""
        self._first_undecided: Instance = 0

    def broken_by(
        self, replica: ReplicaId, step: AnyRecord | Message | Rejoin | LostCopy, at_s: float = 0.0
    ) -> str:
        """Apply a step of a replica. Return the first rule that it breaks, or an empty string."""
        if isinstance(step, LostCopy):
            return f"{step}, although it knows of its restart"
        if isinstance(step, Rejoin):
            is_quorum = self._quorums.can_promise(step.responders)
            return "" if is_quorum else "rejoins without a quorum of current responses"
        if isinstance(step, VOUCHING) and self._promised[replica] == NEVER:
            return f"sends {type(step).__name__} before it has recovered"
        if isinstance(step, Message):
            return next(self._apply_message(replica, step, at_s), "")
        return next(self._apply_record(replica, step), "")

    def _apply_record(self, replica: ReplicaId, record: AnyRecord) -> Iterator[str]:
        match record:
            case StartRecord():
                self._promised[replica] = NEVER
                self._last_votes[replica].clear()
            case PromiseRecord(view):
                yield from self._join_view(replica, view)
            case AcceptRecord(instance, view, value):
                yield from self._accept(replica, instance, view, value)
            case LearnRecord(instance, value):
                if self.decided.get(instance) != value:
                    yield f"learns a value in instance {instance} that is not chosen"
                else:
                    yield from self._check_learner_view(replica, instance)
            case CommitRecord(undecided):
                while self._first_undecided in self.decided:
                    self._first_undecided += 1
                if undecided > self._first_undecided:
                    yield f"treats instance {self._first_undecided} as chosen, but it is not"
                elif undecided:
                    yield from self._check_learner_view(replica, undecided - 1)

    def _join_view(self, replica: ReplicaId, view: View) -> Iterator[str]:
        """Record a promise. Even after losing its votes, a replica must not undo a decision."""
        promised = self._promised[replica]
        if promised == NEVER:
            last = self._last_deciding_view(replica)
            if view < last:
                yield f"rejoins in view {view}, but was in a quorum of view {last}"
        elif view < promised:
            yield f"returns from view {promised} to view {view}"
        self._promised[replica] = view

    def _apply_message(self, replica: ReplicaId, message: Message, at_s: float) -> Iterator[str]:
        """Check a proposal, a message of phase 1, or one that reads rely on outside the log."""
        match message:
            case Propose(view, instance, value):
                yield from self._propose(replica, instance, view, value)
            case ReadIndex(_, end):
                if end < self._end_of_votes(replica):
                    yield f"reports that its log ends at instance {end}, but has voted beyond it"
            case Lease(view) if replica != self._leader_of(view):
                if view < self._promised[replica]:
                    yield f"grants a lease to the leader of view {view}, but has left that view"
                self._leased_until_s[replica] = at_s + LEASE_SHARE * self._lease_s
            case Prepare(view, first):
                self._asked_from[view] = max(first, self._asked_from[view])
                yield from self._record_support(replica, view, at_s)
            case PrepareOk(view):
                yield from self._check_promise(replica, message)
                yield from self._record_support(replica, view, at_s)
            case Replies() if view := self._promised[replica]:  # View 0 needs no promises.
                if not self._quorums.can_promise(self._supporters[view]):
                    yield f"answers clients in view {view}, which no quorum has promised"

    def _record_support(self, replica: ReplicaId, view: View, at_s: float) -> Iterator[str]:
        """Record that a replica starts or promises a view. Its lease must have expired by then."""
        self._supporters[view] |= 1 << replica
        if at_s < self._leased_until_s[replica]:
            yield f"promises view {view} while its lease to another leader is still valid"

    def _end_of_votes(self, replica: ReplicaId) -> Instance:
        """Return the first instance after all in which a replica has voted."""
        return max(self._last_votes[replica], default=-1) + 1

    def _check_learner_view(self, replica: ReplicaId, instance: Instance) -> Iterator[str]:
        """Check that a replica which learns a decision has joined the view of that decision."""
        if self._decided_in[instance] > self._promised[replica]:
            yield (
                f"learns a decision of view {self._decided_in[instance]}, but stays in "
                f"view {self._promised[replica]}"
            )

    def _check_promise(self, replica: ReplicaId, promise: PrepareOk) -> Iterator[str]:
        """Check that a promise reports the last vote, or the decision, of each open instance."""
        sent = {accepted.instance: accepted for accepted in promise.accepted}
        first = max(promise.undecided, self._asked_from[promise.view])
        for instance, view in self._last_votes[replica].items():
            if instance >= first and view < promise.view:
                last = sent.get(instance)
                if last is None or last.view < view or not self._is_known(replica, last):
                    yield (
                        f"promises view {promise.view}, but omits the value that it accepted in "
                        f"instance {instance}"
                    )

    def _is_known(self, replica: ReplicaId, accepted: Accepted) -> bool:
        """Return whether the value was proposed in this view, or decided."""
        proposed = self._proposed[accepted.instance]
        if accepted.view not in proposed and replica == self._leader_of(accepted.view):
            return True  # What a leader has proposed may not be on its disk yet.
        return accepted.value in (proposed.get(accepted.view), self.decided.get(accepted.instance))

    def _accept(
        self, replica: ReplicaId, instance: Instance, view: View, value: bytes
    ) -> Iterator[str]:
        if view < self._promised[replica]:
            yield f"accepts a value in view {view} after promising view {self._promised[replica]}"
        yield from self._propose(replica, instance, view, value)
        if self._proposed[instance][view] != value:
            yield f"accepts a value in instance {instance} that view {view} has not proposed"
            return
        self._last_votes[replica][instance] = view
        self._voters[instance, view] |= 1 << replica
        if self._quorums.can_decide(self._voters[instance, view]):
            self.decided.setdefault(instance, value)  # The other rules prevent a second value.
            self._decided_in[instance] = min(view, self._decided_in.get(instance, view))

    def _propose(
        self, replica: ReplicaId, instance: Instance, view: View, value: bytes
    ) -> Iterator[str]:
        """Record the first value of a view in an instance, which must come from its leader."""
        proposed = self._proposed[instance]
        if view not in proposed:
            if replica != self._leader_of(view):
                yield f"accepts a value in view {view} that its leader has not proposed"
            yield from self._check_proposal(instance, view, value)
            proposed[view] = value

    def _check_proposal(self, instance: Instance, view: View, value: bytes) -> Iterator[str]:
        """Check a proposal. No lower view may have decided another value, or still be able to."""
        if self._quorums.can_decide(self._able_to_vote(view - 1)):
            yield f"proposes in view {view}, although a quorum can still accept in a lower one"
        for lower, other in self._proposed[instance].items():
            if lower < view and other != value:
                voters = self._voters[instance, lower] | self._able_to_vote(lower)
                if self._quorums.can_decide(voters):
                    yield (
                        f"proposes a new value in instance {instance} in view {view}, although "
                        f"view {lower} has chosen another one, or still can"
                    )

    def _last_deciding_view(self, replica: ReplicaId) -> View:
        """Return the last view in which a replica was in a quorum that chose a value."""
        decided = (
            view
            for (_, view), voters in self._voters.items()
            if voters >> replica & 1 and self._quorums.can_decide(voters)
        )
        return max(decided, default=0)

    def _leader_of(self, view: View) -> ReplicaId | None:
        """Return the only replica that may propose in a view."""
        return leader_of(view, len(self._promised))

    def _able_to_vote(self, view: View) -> int:
        """Return the replicas that have not promised a view above this one."""
        return bits(replica for replica, promised in enumerate(self._promised) if promised <= view)
