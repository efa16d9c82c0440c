"""The specification of the replicated log: Paxos without messages, timers and failures.

Every replica of every protocol takes only steps that this specification allows. It knows the
promises and votes of all replicas. So it sees when a rule is broken, even if no replica executes
anything wrong in the end.
"""

from collections import defaultdict
from collections.abc import Iterator

from actors.protocols.log.durable_state import (
    AcceptRecord,
    AnyRecord,
    CommitRecord,
    LearnRecord,
    PromiseRecord,
    StartRecord,
)
from actors.protocols.messages import (
    Accepted,
    Lease,
    Message,
    Prepare,
    PrepareOk,
    ReadIndex,
    Replies,
)
from actors.protocols.quorums import Quorums, bits
from actors.protocols.types import Instance, ReplicaId, View, leader_of

LEASE_SHARE = 0.8
"""The share of a lease that a leader relies on."""
NEVER = 1 << 62
"""The promise of a replica that has forgotten its votes. It casts none until it rejoins."""


class ReplicatedLogSpecification:
    """The state that the steps of all replicas lead to."""

    def __init__(self, replicas: int, quorums: Quorums, lease_s: float = 0.0) -> None:
        self._quorums = quorums
        self._lease_s = lease_s
        self._leased_until_s = [0.0] * replicas
        self._helpers: defaultdict[View, int] = defaultdict(int)
        self._promised: list[View] = [0] * replicas
        """The lowest view in which each replica may still vote."""
        self._proposed: defaultdict[Instance, dict[View, bytes]] = defaultdict(dict)
        self._voters: defaultdict[tuple[Instance, View], int] = defaultdict(int)
        self._last_votes: list[dict[Instance, View]] = [{} for _ in range(replicas)]
        """The view in which each replica has last accepted a value, by instance."""
        self._asked_from: defaultdict[View, Instance] = defaultdict(int)
        """The first instance that each candidate has asked for."""
        self.decided: dict[Instance, bytes] = {}
        """The values that a quorum has accepted in one view."""
        self._decided_in: dict[Instance, View] = {}
        self._first_undecided: Instance = 0

    def broken_by(self, replica: ReplicaId, step: AnyRecord | Message, at_s: float = 0.0) -> str:
        """Take a step of a replica. Return what it does wrong, or nothing."""
        if isinstance(step, Message):
            return next(self._send(replica, step, at_s), "")
        return next(self._take(replica, step), "")

    def _take(self, replica: ReplicaId, record: AnyRecord) -> Iterator[str]:
        match record:
            case StartRecord():
                self._promised[replica] = NEVER
                self._last_votes[replica].clear()
            case PromiseRecord(view):
                if view < self._promised[replica] < NEVER:
                    yield f"returns from view {self._promised[replica]} to view {view}"
                if self._promised[replica] == NEVER and view < (last := self._helped_in(replica)):
                    yield f"rejoins in view {view}, but was in a quorum of view {last}"
                self._promised[replica] = view
            case AcceptRecord(instance, view, value):
                yield from self._accept(replica, instance, view, value)
            case LearnRecord(instance, value):
                if self.decided.get(instance) != value:
                    yield f"learns a value in instance {instance} that is not chosen"
                else:
                    yield from self._know(replica, instance)
            case CommitRecord(undecided):
                while self._first_undecided in self.decided:
                    self._first_undecided += 1
                if undecided > self._first_undecided:
                    yield f"treats instance {self._first_undecided} as chosen, but it is not"
                elif undecided:
                    yield from self._know(replica, undecided - 1)

    def _send(self, replica: ReplicaId, message: Message, at_s: float) -> Iterator[str]:
        """Send a promise, or a message that local reads rely on."""
        match message:
            case ReadIndex(_, end):
                if self._promised[replica] == NEVER or end < self._end_of_votes(replica):
                    yield f"reports that its log ends at instance {end}, but has voted beyond it"
            case Lease(view) if replica != self._leader_of(view):
                if view < self._promised[replica]:
                    yield f"grants a lease to the leader of view {view}, but has left that view"
                self._leased_until_s[replica] = at_s + LEASE_SHARE * self._lease_s
            case Prepare(view, first):
                self._asked_from[view] = max(first, self._asked_from[view])
                yield from self._help(replica, view, at_s)
            case PrepareOk(view):
                yield from self._send_promise(replica, message)
                yield from self._help(replica, view, at_s)
            case Replies() if view := self._promised[replica]:
                if not self._quorums.can_promise(self._helpers[view]):
                    yield f"answers clients in view {view}, which no quorum has promised"

    def _help(self, replica: ReplicaId, view: View, at_s: float) -> Iterator[str]:
        """Support the candidate of a view."""
        self._helpers[view] |= 1 << replica
        if at_s < self._leased_until_s[replica]:
            yield f"promises view {view} while its lease to another leader is still valid"

    def _end_of_votes(self, replica: ReplicaId) -> Instance:
        """Return the first instance after all in which a replica has voted."""
        return max(self._last_votes[replica], default=-1) + 1

    def _know(self, replica: ReplicaId, instance: Instance) -> Iterator[str]:
        """Know a decision. Whoever does has joined the view in which it was made."""
        if self._decided_in[instance] > self._promised[replica]:
            yield (
                f"learns a decision of view {self._decided_in[instance]}, but stays in "
                f"view {self._promised[replica]}"
            )

    def _send_promise(self, replica: ReplicaId, promise: PrepareOk) -> Iterator[str]:
        """Send a promise. It contains what the replica has last accepted, or a decision."""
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
        proposed = self._proposed[instance]
        if view not in proposed:
            if replica != self._leader_of(view):
                yield f"accepts a value in view {view} that its leader has not proposed"
            yield from self._propose(instance, view, value)
            proposed[view] = value
        if proposed[view] != value:
            yield f"accepts a value in instance {instance} that view {view} has not proposed"
            return
        self._last_votes[replica][instance] = view
        self._voters[instance, view] |= 1 << replica
        if self._quorums.can_decide(self._voters[instance, view]):
            self.decided.setdefault(instance, value)  # The other rules prevent a second value.
            self._decided_in[instance] = min(view, self._decided_in.get(instance, view))

    def _propose(self, instance: Instance, view: View, value: bytes) -> Iterator[str]:
        """Propose a value. No lower view may have decided another one, or still be able to."""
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

    def _helped_in(self, replica: ReplicaId) -> View:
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
        return bits(r for r, each in enumerate(self._promised) if each <= view)
