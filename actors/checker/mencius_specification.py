"""The specification of Mencius, and the monitor that records the steps for it in a simulation.

The instances of each owner have views of their own, which Mencius calls ballots. Only the owner may
bring a request: in ballot 0 it suggests a value, or skips. Another replica may revoke the instance
in a higher ballot b, which belongs to replica b mod n.

`MenciusMonitor` reads these steps from the journals of all replicas. `MenciusSpecification` applies
them in order, and its methods yield a description of each rule that a step breaks. So it sees a
broken rule even if no replica executes anything wrong. A set of replicas is an int with one bit for
each.
"""

from collections import defaultdict
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from functools import partial
from typing import NamedTuple

from actors.checker.monitor import LogStep, Monitor
from actors.protocols.log.consensus import NO_OP
from actors.protocols.log.durable_state import (
    AcceptNoOpsRecord,
    AcceptRecord,
    AnyRecord,
    LearnRecord,
    PromiseRangeRecord,
    SkipRecord,
    StartRecord,
    decode,
)
from actors.protocols.mencius.messages import Ballot
from actors.protocols.mencius.replica import MenciusReplica
from actors.protocols.mencius.turns import TurnLog
from actors.protocols.node import Effect
from actors.protocols.quorums import Quorums, bits
from actors.protocols.registry import ReplicaNode, quorums_of
from actors.protocols.types import Instance, ReplicaId
from actors.simulation.process import DrainObserver, Process, WriteState


class _Promise(NamedTuple):
    """A promise to accept no lower ballot in the instances of one owner below `end`."""

    ballot: Ballot = 0
    end: Instance = 0


class MenciusSpecification:
    """The state that the steps of all replicas lead to."""

    def __init__(self, replicas: int, quorums: Quorums) -> None:
        self._replicas = replicas
        self._quorums = quorums
        self._promises = [[_Promise()] * replicas for _ in range(replicas)]
        """The latest promise, by owner and by the replica that has made it."""
        self._proposed: defaultdict[Instance, dict[Ballot, bytes]] = defaultdict(dict)
        """The value proposed in each ballot, by instance. A skip is the no-op in ballot 0."""
        self._voters: defaultdict[tuple[Instance, Ballot], int] = defaultdict(int)
        self.decided: dict[Instance, bytes] = {}
        """The values that are skipped, or that a quorum has accepted in one ballot."""

    def broken_by(self, replica: ReplicaId, step: AnyRecord, _at_s: float = 0.0, /) -> str:
        """Apply a step of a replica. Return the first rule that it breaks, or an empty string.

        A step is applied only up to that first violation, because the generator is not resumed.
        The monitor also passes the time of the step, on which no rule of Mencius depends.
        """
        return next(self._apply_record(replica, step), "")

    def _apply_record(self, replica: ReplicaId, record: AnyRecord) -> Iterator[str]:
        match record:
            case SkipRecord(first, end):
                for instance in range(first, end, self._replicas):
                    yield from self._skip(replica, instance)
            case PromiseRangeRecord(ballot, end):
                owner = end % self._replicas  # The end is an instance of the revoked owner.
                promises = self._promises[owner]
                earlier = promises[replica]
                if ballot < earlier.ballot or end < earlier.end:
                    yield f"takes back its promise of ballot {earlier.ballot}"
                promises[replica] = _Promise(ballot, end)
            case AcceptRecord(instance, ballot, value):
                yield from self._accept(replica, instance, ballot, value)
            case AcceptNoOpsRecord(ballot, first, end):
                for instance in range(first, end, self._replicas):
                    yield from self._accept(replica, instance, ballot, NO_OP)
            case LearnRecord(instance, value) if self.decided.get(instance) != value:
                what = "a no-op" if value == NO_OP else "a value"
                yield f"learns {what} in instance {instance} that is neither skipped nor decided"

    def _skip(self, replica: ReplicaId, instance: Instance) -> Iterator[str]:
        if instance % self._replicas != replica:
            yield f"skips instance {instance}, which it does not own"
        if self._proposed[instance].setdefault(0, NO_OP) != NO_OP:
            yield f"skips instance {instance}, in which it has suggested a value"
        self.decided.setdefault(instance, NO_OP)

    def _accept(
        self, replica: ReplicaId, instance: Instance, ballot: Ballot, value: bytes
    ) -> Iterator[str]:
        """Record a vote. The first vote in a ballot is its proposal."""
        if not self._able_to_vote(instance, ballot) & (1 << replica):
            yield f"accepts in instance {instance} in ballot {ballot} after promising a higher one"
        proposed = self._proposed[instance]
        if ballot not in proposed:
            owner = instance % self._replicas
            proposer = owner if ballot == 0 else ballot % self._replicas
            if replica != proposer:
                yield f"accepts a value in instance {instance} that nobody has proposed"
            if ballot != 0:
                yield from self._check_revocation(instance, ballot, value)
            proposed[ballot] = value
        if proposed[ballot] != value:
            had = "has a no-op" if proposed[ballot] == NO_OP else "has proposed another one"
            yield f"accepts a value in instance {instance}, although ballot {ballot} {had}"
        self._voters[instance, ballot] |= 1 << replica
        if self._quorums.can_decide(self._voters[instance, ballot]):
            self.decided.setdefault(instance, value)  # The other rules prevent a second value.

    def _check_revocation(self, instance: Instance, ballot: Ballot, value: bytes) -> Iterator[str]:
        """Check a revoker's proposal. No lower ballot may have decided, or decide, another one."""
        proposed = self._proposed[instance]
        if value not in (NO_OP, proposed.get(0)):
            yield f"proposes a request in instance {instance} that its owner has not suggested"
        # Whoever can vote in any lower ballot can also vote in the one just below.
        able_in_lower_ballot = self._able_to_vote(instance, ballot - 1)
        if self._quorums.can_decide(able_in_lower_ballot):
            yield f"revokes instance {instance}, although a quorum can still accept a lower ballot"
        for lower, other in proposed.items():
            if lower < ballot and other != value:
                voters = self._voters[instance, lower] | self._able_to_vote(instance, lower)
                if self._quorums.can_decide(voters):
                    yield (
                        f"proposes a new value in instance {instance} in ballot {ballot}, although "
                        f"ballot {lower} has decided another one, or still can"
                    )

    def _able_to_vote(self, instance: Instance, ballot: Ballot) -> int:
        """Return the replicas that have not promised a higher ballot for this instance."""
        promises = self._promises[instance % self._replicas]
        return bits(
            replica
            for replica, promise in enumerate(promises)
            if promise.ballot <= ballot or instance >= promise.end
        )


@dataclass
class _Incarnation:
    """The log of one incarnation of a replica, and how far its decisions are recorded."""

    host: ReplicaId
    log: TurnLog
    decided: Instance = 0


class MenciusMonitor(Monitor):
    """Records the journal, and a `LearnRecord` for each decision, however a replica learns it."""

    def watch(
        self, host: ReplicaId, replica: ReplicaNode, process: Process, _: Callable[[], bool]
    ) -> DrainObserver:
        """Begin to record a new incarnation. Raise TypeError if it is not a replica of Mencius."""
        if not isinstance(replica, MenciusReplica):
            name = type(replica).__name__
            raise TypeError(f'{name} is no MenciusReplica, so its specification must be "none"')
        journal = replica.shared.journal
        if journal.persists_votes:
            # A crash may undo a write. So a step counts only once the disk has made it durable.
            process.disk.observer = lambda record: self._record_step(host, *decode([record]))
        else:
            # In this crash model, votes never reach the disk. The journal reports them at once.
            journal.observer = partial(self._record_step, host)
        return partial(self._observe, _Incarnation(host, replica.shared.log))

    def rules(self) -> MenciusSpecification:
        """Return the specification in its initial state."""
        return MenciusSpecification(self._config.replicas, quorums_of(self._config))

    def _record_step(self, host: ReplicaId, record: AnyRecord) -> None:
        # As a step, a `StartRecord` would claim that the replica has forgotten its votes.
        if not isinstance(record, StartRecord):
            self.steps.append(LogStep(self._clock(), host, record))

    def _observe(self, watched: _Incarnation, _: Sequence[Effect], writes: WriteState) -> None:
        """Record new decisions once the disk is synced. Until then, a crash could undo them."""
        log = watched.log
        if writes == "synced":
            for instance in range(max(watched.decided, log.first_retained), log.first_undecided):
                self._record_step(watched.host, LearnRecord(instance, log.entry(instance).value))
            watched.decided = log.first_undecided
