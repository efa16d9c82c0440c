"""Deliberate bugs in how a lagging replica catches up under load, and in what that may cost."""

# ruff: noqa: D401 - the docstrings of mutants describe bugs.

from collections.abc import Sequence
from math import inf
from typing import Any

from msgspec.structs import replace

from actors.checker.mutant import BOTH, RAFT, SPAXOS, mutant
from actors.protocols.clients.router import Router
from actors.protocols.log.burst import Burst
from actors.protocols.log.leader_log import LeaderLog
from actors.protocols.log.postponed import Postponed
from actors.protocols.log.retention import Retention
from actors.protocols.log.retransmission import Retransmitter
from actors.protocols.log.snapshot_transfer import SnapshotId, SnapshotTransfer
from actors.protocols.messages import LogTruncated, Message, SnapshotChunk
from actors.protocols.spaxos.backlog import Backlog
from actors.protocols.spaxos.fetching import Fetcher
from actors.protocols.spaxos.replica import SPaxosReplica
from actors.protocols.types import NodeId, ReplicaId


@mutant(Retention.reserve, "lagging")
def log_truncated_during_a_transfer(_self: Retention, *_: object) -> None:
    """The source of a snapshot truncates the log that its receiver needs next."""


@mutant(Burst.end, "lagging")
def one_chunk_per_round_trip(_self: Burst, _now: float) -> None:
    """A lagging replica gets a single response for each round trip, however far behind it is."""


@mutant(LeaderLog.on_message, "lagging", protocols=RAFT)
def snapshot_without_its_leader(
    self: LeaderLog, sender: NodeId, message: Message, now: float, *, is_relayed: bool = False
) -> None:
    """A follower that gets only a snapshot does not learn who leads, and helps to depose it."""
    if isinstance(message, LogTruncated):
        message = replace(message, leader_term=None)
    if isinstance(message, SnapshotChunk):
        message = replace(message, is_from_leader=False)
    snapshot_without_its_leader.original(self, sender, message, now, is_relayed=is_relayed)


@mutant(SnapshotTransfer._reset, "transfers", protocols=BOTH + RAFT)
def chunks_of_two_snapshots(self: SnapshotTransfer, expected: SnapshotId) -> None:
    """Chunks that have overtaken others are kept for the snapshot of the next source."""
    early = dict(self._early)
    chunks_of_two_snapshots.original(self, expected)
    self._early = early


@mutant(Retransmitter.choose_receiver, "detours", protocols=BOTH)
def same_holder_asked_again(
    self: Retransmitter[Any], key: object, holders: Sequence[ReplicaId], now: float
) -> NodeId:
    """A query goes to the same replica for as long as that one's heartbeats arrive."""
    heard = [holder for holder in holders if holder not in self._peers.suspects(now)]
    receiver: NodeId = same_holder_asked_again.original(self, key, (heard or holders)[:1], now)
    return receiver


@mutant(Router._leader_timeout_s, "crash", replicas=(5,))
def dead_host_awaited(self: Router) -> float:
    """Clients that look for the leader wait for twenty timeouts at a dead host."""
    timeout_s: float = dead_host_awaited.original(self)
    return 20 * timeout_s if self._leader_choice.is_switching else timeout_s


# --- Memory and work ------------------------------------------------------------------------------


@mutant(Postponed.add, "lasting")
def proposals_kept_without_limit(self: Postponed[Any], item: object, value_bytes: int = 0) -> None:
    """A replica that cannot catch up keeps all later proposals."""
    self._free_bytes = 1 << 30
    proposals_kept_without_limit.original(self, item, value_bytes)


@mutant(Backlog.last_wanted, "lasting", protocols=SPAXOS)
def batches_kept_without_limit(_self: Backlog, _origin: int, _now: float) -> float:
    """A replica that cannot fetch a batch stores all later ones."""
    return inf


@mutant(Backlog.__init__, "lasting", protocols=SPAXOS)
def ids_kept_without_limit(self: Backlog, *arguments: Any) -> None:
    """A replica that cannot fetch a batch queues all later decisions."""
    ids_kept_without_limit.original(self, *arguments)
    self.queue_max = 1 << 30


@mutant(SPaxosReplica.on_message, "starved", protocols=SPAXOS)
def ids_kept_while_recovering(self: SPaxosReplica, *arguments: Any) -> None:
    """A recovering replica that cannot fetch a batch queues all later decisions (epoch)."""
    limit = self._dissemination.backlog.queue_max
    self._queue_max = 1 << 30 if self.ordering.is_recovering else limit
    ids_kept_while_recovering.original(self, *arguments)


@mutant(SnapshotTransfer.keep_only, "snapshots", "plots", protocols=BOTH)
def snapshot_kept_for_a_dead_receiver(_self: SnapshotTransfer, _receivers: object) -> None:
    """The source keeps the snapshot of a receiver that has crashed for good."""


@mutant(Fetcher._may_be_lost, "lasting", protocols=SPAXOS)
def lost_batch_queried_for_ever(_self: Fetcher, _origin: int, _now: float) -> bool:
    """Replicas never give up a batch that was lost with its host."""
    return False
