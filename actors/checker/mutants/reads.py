"""Deliberate bugs in local reads, which bypass the log: quorum reads and lease reads."""

# ruff: noqa: D401 - the docstrings of mutants describe bugs.

from msgspec.structs import replace

from actors.checker.mutant import BOTH, COMPARTMENTALIZED, mutant
from actors.protocols.jpaxos.replica import JPaxosReplica
from actors.protocols.log.consensus import Consensus
from actors.protocols.log.reads import USABLE, LeaderLease, LocalReads
from actors.protocols.messages import Lease, Message, ReadIndex, ReadIndexQuery
from actors.protocols.paxos.replicated_log import ReplicatedLog
from actors.protocols.request_batch import RequestBatch
from actors.protocols.types import Instance, NodeId, ReplicaId

# --- Reads at any replica -------------------------------------------------------------------------


def _all_replicas(reads: LocalReads) -> int:
    """Return the set of all replicas, with one bit for each."""
    replicas = len(reads._others) + 1
    return (1 << replicas) - 1


@mutant(LocalReads._conclude, "reads", protocols=BOTH)
def read_from_one_replica(self: LocalReads) -> None:
    """A replica reads without waiting for the read index of a quorum."""
    self._answered = _all_replicas(self)
    read_from_one_replica.original(self)


@mutant(LocalReads.answer, "reads", protocols=BOTH)
def read_before_execution(self: LocalReads, _executed: Instance) -> None:
    """A replica reads before it has executed what others know."""
    read_before_execution.original(self, 1 << 32)  # As if it had executed every instance.


@mutant(LocalReads.on_heartbeat, "reads", protocols=BOTH)
def read_index_asked_once(_self: LocalReads, _now: float) -> None:
    """A replica whose query is lost does not ask again."""


@mutant(Consensus.fill_up_to, "plots-reads")
def awaited_instance_left_open(_self: Consensus, _instance: Instance, _now: float) -> None:
    """Reads wait forever for an instance that its leader has given up."""


@mutant(LeaderLease.is_granted, "reads")
def promise_during_a_lease(_self: LeaderLease, _now: float) -> bool:
    """A replica that has granted a lease promises another candidate's view at once."""
    return False


@mutant(LeaderLease.restart, "reads")
def lease_forgotten(_self: LeaderLease, _now: float) -> None:
    """A replica that restarts forgets the lease that it has granted."""


@mutant(LeaderLease.is_held, "reads")
def lease_without_end(self: LeaderLease, _now: float) -> bool:
    """A leader relies on a lease after it has expired."""
    return any(requested_s > 0 for requested_s in self._requested_at)


@mutant(LocalReads.on_query, "reads", protocols=BOTH)
def decisions_only(
    self: LocalReads, sender: ReplicaId, message: ReadIndexQuery, now: float
) -> None:
    """A replica names the instances that it knows to be decided, not all that it has accepted."""
    end, self._log.end = self._log.end, self._log.first_undecided
    decisions_only.original(self, sender, message, now)
    self._log.end = end


@mutant(LocalReads._conclude, "plots-reads", protocols=COMPARTMENTALIZED, replicas=(5, 7))
def read_after_a_column(self: LocalReads) -> None:
    """A replica reads after the answers of a column, which need not know what another decided."""
    if self._quorums.can_decide(self._answered):
        self._answered = _all_replicas(self)
    read_after_a_column.original(self)


@mutant(LocalReads.on_index, "plots-reads", protocols=BOTH)
def late_read_index(self: LocalReads, sender: ReplicaId, message: ReadIndex) -> None:
    """A replica takes the answer to a former query for one to its latest query."""
    late_read_index.original(self, sender, replace(message, number=self._query))


@mutant(ReplicatedLog.on_message, "reads", protocols=BOTH, replicas=(5,))
def answered_while_recovering(
    self: ReplicatedLog, sender: NodeId, message: Message, now: float, **options: bool
) -> None:
    """A replica that has forgotten its votes reports a read index (epoch)."""
    if self.is_recovering and isinstance(message, ReadIndexQuery):
        self.reads.on_query(sender.number, message, now)
    else:
        answered_while_recovering.original(self, sender, message, now, **options)


# --- Reads at the leader --------------------------------------------------------------------------


@mutant(ReplicatedLog._on_lease, "plots-reads")
def lease_since_its_grant(
    self: ReplicatedLog, sender: ReplicaId, message: Lease, now: float
) -> None:
    """A leader counts its lease from the arrival of the grants, not from its request."""
    message = replace(message, sent_s=now) if self.is_leader else message
    lease_since_its_grant.original(self, sender, message, now)


@mutant(LocalReads._read_at_leader, "plots-reads")
def read_at_a_new_leader(self: LocalReads, now: float) -> None:
    """A new leader reads before it has decided what it has taken over."""
    self._consensus.first_of_view = 0
    read_at_a_new_leader.original(self, now)


@mutant(LocalReads._read_at_leader, "plots-reads")
def lease_needed_until_the_answer(self: LocalReads, now: float) -> None:
    """A leader answers a read only if it still has the lease that it had when the read arrived."""
    self._asked_at = now
    lease_needed_until_the_answer.original(self, now)


@mutant(ReplicatedLog._on_lease, "plots-reads")
def lease_for_a_former_leader(
    self: ReplicatedLog, sender: ReplicaId, message: Lease, now: float
) -> None:
    """A replica grants a lease to the leader of a view that it has left."""
    if message.view < self.view and not self.is_leader:
        self._lease.grant(sender, message, now)
    else:
        lease_for_a_former_leader.original(self, sender, message, now)


@mutant(LeaderLease.grant, "plots-reads")
def lease_not_extended(self: LeaderLease, leader: ReplicaId, message: Lease, now: float) -> None:
    """A replica that grants a lease again does not promise to wait longer."""
    until = self.granted_until
    lease_not_extended.original(self, leader, message, now)
    if now < until:
        self.granted_until = until


@mutant(LeaderLease.grant, "plots-reads")
def lease_without_margin(self: LeaderLease, leader: ReplicaId, message: Lease, now: float) -> None:
    """A replica waits no longer than the leader relies on its lease, by a clock that is faster."""
    lease_without_margin.original(self, leader, message, now)
    self.granted_until = now + USABLE * self._lease_s


@mutant(JPaxosReplica._send_due, "plots-reads")
def candidate_replies(self: JPaxosReplica, replies: RequestBatch) -> None:
    """A candidate replies to writes while the leader still reads by its lease."""
    self._sessions.send_replies(replies)
