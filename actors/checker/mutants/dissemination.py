"""Deliberate bugs in how S-Paxos and Mandator disseminate batches, and in client sessions."""

# ruff: noqa: D401 - the docstrings of mutants describe bugs.

from collections import defaultdict
from collections.abc import Iterator, Sequence
from typing import Any

import msgspec
from msgspec.structs import replace

from actors.checker.mutant import BOTH, MANDATOR, SPAXOS, mutant
from actors.protocols.config import Config
from actors.protocols.execution.client_sessions import ClientSessions
from actors.protocols.execution.executor import Executor
from actors.protocols.log.durable_state import DurableState
from actors.protocols.log.recovery import IncarnationVector
from actors.protocols.request_batch import RequestBatch
from actors.protocols.spaxos.batch_ids import SequenceSet, decode_ids
from actors.protocols.spaxos.coordinator import SPaxosCoordinator
from actors.protocols.spaxos.dissemination import Dissemination
from actors.protocols.spaxos.executor import BatchExecutor
from actors.protocols.spaxos.mandator import LaneDissemination, MandatorReplica
from actors.protocols.spaxos.messages import BatchAck, BatchPayload, BatchStatus
from actors.protocols.spaxos.replica import SPaxosReplica
from actors.protocols.spaxos.stability import Stability
from actors.protocols.types import BatchId, NodeId, ReplicaId, origin_of

# --- Dissemination --------------------------------------------------------------------------------


@mutant(Stability.__init__, "network", protocols=SPAXOS)
def unstable_proposed(self: Stability, *arguments: Any) -> None:
    """The leader proposes batches that only one replica stores."""
    unstable_proposed.original(self, *arguments)
    self._quorum = 1


@mutant(Dissemination._acknowledge, "network", protocols=SPAXOS)
def acknowledged_before_held(self: Dissemination) -> None:
    """A replica acknowledges batches that it has not received."""
    self._ack_since = None
    # For each origin, the highest batch that any replica is known to store.
    known = [max(held) for held in zip(*self.stability.held, strict=True)]
    self._out.broadcast(self._others, BatchAck(known, self._epochs.vector()))


@mutant(Stability.__init__, "network", protocols=SPAXOS, replicas=(5,))
def stable_at_two(self: Stability, *arguments: Any) -> None:
    """Two replicas make a batch stable, however many there are."""
    stable_at_two.original(self, *arguments)
    self._quorum = 2


@mutant(Dissemination.on_payload, "full", protocols=(*SPAXOS, *MANDATOR))
def fetched_but_not_durable(
    self: Dissemination, sender: NodeId, message: BatchPayload, now: float
) -> None:
    """A replica does not store the payloads that it gets from other replicas (full)."""
    if sender.role == "replica":
        self.payloads.add(message.origin, message.sequence, message.requests)
        self._advance(message.origin)
    fetched_but_not_durable.original(self, sender, message, now)


@mutant(SPaxosCoordinator._retransmit, "plots-restarts", protocols=SPAXOS)
def own_replica_left_out(_self: SPaxosCoordinator) -> None:
    """A coordinator does not retransmit batches to its own replica, which may not know it."""


@mutant(DurableState.payload, "full", "plots-full", protocols=SPAXOS)
def acknowledged_before_durable(_self: DurableState, *_: object) -> None:
    """A replica acknowledges a payload before storing it (full)."""


@mutant(Dissemination.on_heartbeat, "views", "plots", protocols=SPAXOS)
def acknowledged_then_dropped(self: Dissemination) -> None:
    """A replica drops batches that it has acknowledged and not executed."""
    for batch in list(self.unexecuted()):
        del self.payloads._entries[batch.origin, batch.sequence]
    acknowledged_then_dropped.original(self)


@mutant(SPaxosCoordinator.__init__, "epoch", "full", protocols=SPAXOS)
def origin_reused(
    self: SPaxosCoordinator, me: ReplicaId, config: Config, records: Sequence[bytes] = ()
) -> None:
    """A restarted coordinator reuses batch ids (epoch, full)."""
    origin_reused.original(self, me, config, records)
    self._origin = origin_of(me, 1, config.replicas)


@mutant(Stability.reset_replica, "plots-epoch", protocols=SPAXOS, replicas=(5,))
def former_holder_counted(_self: Stability, _replica: ReplicaId) -> None:
    """A batch counts as stored by a replica that lost it in a crash (epoch)."""


@mutant(Stability.reset_replica, "epoch", "plots-epoch", "swarm", protocols=SPAXOS)
def former_holder_of_a_new_origin(self: Stability, replica: ReplicaId) -> None:
    """A restarted replica still counts for the batches of restarted coordinators (epoch)."""
    held = self.held[replica]
    former_holder_of_a_new_origin.original(self, replica)
    for origin in range(len(self.held), len(held)):
        if held[origin]:
            self.record(replica, origin, held[origin])


@mutant(IncarnationVector.learn_all, "plots-epoch", protocols=SPAXOS, replicas=(5,))
def restarts_not_passed_on(self: IncarnationVector, sender: ReplicaId, epochs: list[int]) -> bool:
    """A replica learns of a restart only from the restarted replica (epoch)."""
    return not epochs or self.learn(sender, epochs[sender])


@mutant(IncarnationVector.learn_all, "forgotten", protocols=SPAXOS, replicas=(5,))
def ack_of_former_life(self: IncarnationVector, sender: ReplicaId, epochs: list[int]) -> bool:
    """An ack sent before a crash counts after the restart (epoch)."""
    ack_of_former_life.original(self, sender, epochs)
    return True


@mutant(SPaxosReplica._newly_ordered, protocols=SPAXOS)
def id_executed_twice(self: SPaxosReplica, value: bytes) -> list[BatchId]:
    """A batch ordered twice is executed twice."""
    id_executed_twice.original(self, value)
    return decode_ids(value)


@mutant(SequenceSet.to_ranges, "out-of-sequence", protocols=SPAXOS)
def snapshot_ends_at_a_gap(self: SequenceSet) -> tuple[int, list[int]]:
    """A snapshot leaves out the batches that were executed before an earlier one."""
    return self.contiguous_up_to, []


@mutant(SequenceSet.to_ranges, "out-of-sequence", protocols=SPAXOS)
def snapshot_hides_a_gap(self: SequenceSet) -> tuple[int, list[int]]:
    """A snapshot names only the highest executed batch of each origin, as if none were missing."""
    return max(self._sparse, default=self.contiguous_up_to), []


# --- Lanes and cuts -------------------------------------------------------------------------------


@mutant(MandatorReplica._iter_stable_unproposed, "network", protocols=MANDATOR)
def cut_beyond_stable(
    self: MandatorReplica, proposed: defaultdict[int, SequenceSet]
) -> Iterator[BatchId]:
    """The leader orders batches that it stores, stable or not."""
    for origin, held in enumerate(self._dissemination.held_up_to()):
        if proposed[origin].contiguous_up_to < held:
            yield BatchId(origin, held)


@mutant(LaneDissemination._send_status, "network", protocols=MANDATOR)
def holders_invented(self: LaneDissemination, status: BatchStatus) -> None:
    """A host reports that all replicas store what one of them stores."""
    everywhere = [max(status.held)] * len(status.held)
    holders_invented.original(self, replace(status, held=everywhere))


@mutant(MandatorReplica._newly_ordered, protocols=MANDATOR)
def cut_without_its_past(self: MandatorReplica, value: bytes) -> list[BatchId]:
    """A replica executes only the last batch of each lane in a cut."""
    return SPaxosReplica._newly_ordered(self, value)


@mutant(BatchExecutor.snapshot, "crash", "plots", protocols=MANDATOR)
def snapshot_without_lanes(self: BatchExecutor) -> bytes:
    """A snapshot does not say which batches of each lane are executed."""
    return msgspec.msgpack.encode((Executor.snapshot(self), []))


@mutant(MandatorReplica._newly_ordered, protocols=MANDATOR)
def own_lane_first(self: MandatorReplica, value: bytes) -> list[BatchId]:
    """A replica executes the batches of its own host before the others of a cut."""
    return sorted(own_lane_first.original(self, value), key=lambda batch: batch.origin != self._me)


# --- Clients --------------------------------------------------------------------------------------


@mutant(SPaxosReplica._reply, "network", "views", protocols=SPAXOS)
def host_answers_nobody(self: SPaxosReplica, replies: RequestBatch) -> None:
    """One host executes requests and sends no replies."""
    if self._me != 1:
        host_answers_nobody.original(self, replies)


@mutant(ClientSessions._throttle, "tight", protocols=BOTH)
def reads_no_more(self: ClientSessions) -> None:
    """A host that applies backpressure to clients never releases it."""
    if self.pending >= self._pending_max and not self._throttled:
        self._throttled = True
        self._out.throttle(True)
