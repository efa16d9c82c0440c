"""Compares what a replica would restore after a restart with what it holds now.

A bug in a journal or a checkpoint breaks agreement only if the replica crashes at the right moment,
and the next quorum depends on what it has lost. So the checker does not wait for that. It creates a
second replica from the journal of a running one, and compares the two. The copy never runs.

A replica's journal has its votes only with the crash model "full". `JournalInspector` schedules the
comparisons during a simulated run, `restore` makes one, and `_facts` lists what is compared for
each protocol.
"""

from collections.abc import Iterator
from functools import partial

from actors.checker.recorded_service import RecordedService
from actors.checker.violations import checker
from actors.protocols.config import WorkloadConfig
from actors.protocols.groups.nodes import create_replica, replicas_by_group
from actors.protocols.log.leader_log import LeaderLog
from actors.protocols.log.learner import Learner
from actors.protocols.mencius.replica import MenciusReplica
from actors.protocols.mencius.replicated_log import MenciusLog
from actors.protocols.raft.raft import Raft
from actors.protocols.registry import PROTOCOLS, ReplicaNode
from actors.protocols.spaxos.replica import SPaxosReplica
from actors.protocols.status import log_of
from actors.protocols.types import BatchId, Instance, NodeId, ReplicaId
from actors.services.registry import SERVICES
from actors.simulation.disk import Disk
from actors.simulation.system import System

Facts = Iterator[tuple[str, object]]
"""What a replica must not forget: the name of each part, and its value."""

INSPECTION_INTERVAL_S = 0.02
INSPECTIONS = 20
"""The number of inspections in a case. They cover the time of its faults."""


class JournalInspector:
    """Inspects one host after the other, until it finds a violation. It never alters the run."""

    def __init__(self, system: System) -> None:
        self.violations: list[str] = []
        self._system = system

    def begin(self) -> None:
        """Schedule the periodic inspections."""
        for number in range(1, INSPECTIONS + 1):
            host = number % self._system.config.replicas
            inspect = partial(self._inspect, host)
            self._system.world.schedule(number * INSPECTION_INTERVAL_S, inspect)

    def inspect_soon(self, host: ReplicaId) -> None:
        """Inspect a host as soon as it has handled the current event."""
        self._system.world.schedule(self._system.world.now, partial(self._inspect, host))

    def _inspect(self, host: ReplicaId) -> None:
        if self._system.config.crash_model != "full":
            return
        world = self._system.world
        replica = self._system.replicas.get(host)
        process = world.process(NodeId("replica", host))
        if replica is not None and process.is_drained and not self.violations:
            self.violations = restore(host, replica, process.disk, self._system.config, world.now)


@checker
def restore(
    host: ReplicaId, replica: ReplicaNode, disk: Disk, config: WorkloadConfig, at_s: float
) -> Iterator[str]:
    """Report a promise, vote, decision or payload that a replica would lose in a restart.

    The replica must be drained, which means that it has handed all its writes to the disk. Writes
    that are not synced yet count, because the specification checks that no message overtakes them.
    A protocol without a specification is skipped, since its internal state is unknown.
    """
    running = replicas_by_group(replica)
    protocol = PROTOCOLS.find(config.protocol)
    if any(protocol.specification_of(member) == "none" for member in running.values()):
        return
    restarted = replicas_by_group(_restart_copy(host, disk, config))
    for group, member in running.items():
        name = f"host {host} in group {group}" if config.group_count > 1 else f"replica {host}"
        for part, held, restored in _differences(member, restarted[group]):
            yield f"at {at_s:.6f} s, {name} has {part}: {held}, but its journal gives: {restored}"
            return


def _restart_copy(host: ReplicaId, disk: Disk, config: WorkloadConfig) -> ReplicaNode:
    """Return the replica that would restart from a disk, once all its writes are synced."""

    def create_service(_group: int) -> RecordedService:
        return RecordedService(SERVICES.find(config.service).service(), lambda: 0)

    return create_replica(host, config, create_service, disk.records_once_synced())


def _differences(running: ReplicaNode, restarted: ReplicaNode) -> Iterator[tuple[str, str, str]]:
    """Yield the name of each part that differs, and its two values."""
    first = max(_learner_of(running).log.first_retained, _learner_of(restarted).log.first_retained)
    held = dict(_facts(running, first))
    restored = dict(_facts(restarted, first))
    for part in held | restored:
        if held.get(part) != restored.get(part):
            yield part, _describe(held.get(part)), _describe(restored.get(part))


def _learner_of(replica: ReplicaNode) -> Learner:
    """Return the part of a replica that has its view and its log."""
    if isinstance(replica, MenciusReplica):
        return replica.shared
    ordering: LeaderLog = log_of(replica)
    return ordering


def _facts(replica: ReplicaNode, first: Instance) -> Facts:
    """Yield what a replica must not forget. Decisions below `first` may be in a checkpoint."""
    learner = _learner_of(replica)
    yield "the view", learner.view
    yield from _entries(learner, first)
    if isinstance(learner, LeaderLog) and isinstance(learner._consensus, Raft):
        yield "the candidate of its vote", learner._consensus.voted_for
    if isinstance(learner, MenciusLog):
        yield from _revocations(learner)
    if isinstance(replica, SPaxosReplica):
        yield from _batches(replica)


def _entries(learner: Learner, first: Instance) -> Facts:
    """Yield the decisions up to the first gap, and the votes after it."""
    log = learner.log
    yield "the first undecided instance", log.first_undecided
    for instance, entry in log.entries_from(first):
        if instance < log.first_undecided:
            yield f"the decision of instance {instance}", entry.value
        elif entry.accepted_view >= 0:
            yield f"the view of its vote in instance {instance}", entry.accepted_view
            yield f"the value of its vote in instance {instance}", entry.value


def _revocations(learner: MenciusLog) -> Facts:
    """Yield Mencius's promises for each owner's instances, and its votes for undecided no-ops."""
    log = learner.log
    for owner, turns in enumerate(log.turns):
        yield f"the ballot promised for owner {owner}", turns.promised
        yield f"the end of the promise for owner {owner}", turns.promised_end
        first_open = log.next_turn(owner, log.first_undecided)
        for vote in turns.accepted_no_ops:
            if vote.end > first_open:
                yield (
                    f"the ballot of its no-ops in instances {vote.first} to {vote.end}",
                    vote.ballot,
                )


def _batches(replica: SPaxosReplica) -> Facts:
    """Yield the batches that are stored or executed, also those after a gap."""
    payloads = replica._payloads
    batches = [BatchId(record.origin, record.sequence) for record in payloads.unexecuted()]
    for origin, executed in payloads.executed.items():
        sequences = [*range(1, executed.contiguous_up_to + 1), *executed._sparse]
        batches += [BatchId(origin, sequence) for sequence in sequences]
    for batch in sorted(batches):
        yield f"batch {batch.sequence} of origin {batch.origin}", "stored or executed"


def _describe(value: object) -> str:
    if value is None:
        return "nothing"
    if isinstance(value, bytes):
        return f"0x{value.hex()}" if value else "a no-op"
    return str(value)
