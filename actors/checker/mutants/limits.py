"""Deliberate bugs that show only once a limit on catching up, or on a checkpoint, is reached."""

# ruff: noqa: D401 - the docstrings of mutants describe bugs.

from math import inf
from typing import Any
from unittest import mock

from actors.checker.mutant import SPAXOS, mutant
from actors.protocols.log.learner import Learner
from actors.protocols.log.retention import Retention
from actors.protocols.log.snapshot_transfer import SnapshotTransfer
from actors.protocols.messages import (
    CatchUpResponse,
    LogTruncated,
    Message,
    Propose,
    SnapshotQuery,
)
from actors.protocols.spaxos.backlog import Backlog
from actors.protocols.spaxos.dissemination import Dissemination
from actors.protocols.spaxos.fetching import Fetcher
from actors.protocols.spaxos.messages import BatchAck, BatchQuery
from actors.protocols.spaxos.payloads import Payloads
from actors.protocols.spaxos.replica import SPaxosReplica
from actors.protocols.types import BatchId, NodeId, ReplicaId

_LOADED = "backlogs", "limits"
_IDLE = "backlogs-idle", "limits"


@mutant(Learner._on_snapshot_chunk, "backlogs", "backlogs-idle", "limits", protocols=SPAXOS)
def checkpoint_of_a_snapshot_postponed(self: Learner, *arguments: Any) -> None:
    """The checkpoint that must follow an installed snapshot is postponed like any other (full)."""
    write = self._write_checkpoint

    def write_unless_postponed() -> None:
        if not self.journal.postpone_checkpoint(self._records_after_snapshot()):
            write()

    with mock.patch.object(self, "_write_checkpoint", write_unless_postponed):
        checkpoint_of_a_snapshot_postponed.original(self, *arguments)


# --- A replica never catches up while the load goes on --------------------------------------------


@mutant(Payloads.prune, *_LOADED, protocols=SPAXOS)
def batches_dropped_during_a_transfer(self: Payloads) -> None:
    """The source of a snapshot retains the ids that its receiver needs next, but no batches."""
    reserved_bytes, self._peers.reserved_bytes = self._peers.reserved_bytes, 0
    batches_dropped_during_a_transfer.original(self)
    self._peers.reserved_bytes = reserved_bytes


@mutant(Learner._truncate, *_LOADED, protocols=SPAXOS)
def ids_dropped_during_a_transfer(self: Learner) -> None:
    """The source of a snapshot retains the batches that its receiver needs next, but no ids."""
    reserved_bytes, self.peers.reserved_bytes = self.peers.reserved_bytes, 0
    ids_dropped_during_a_transfer.original(self)
    self.peers.reserved_bytes = reserved_bytes


@mutant(Retention.reserve, *_LOADED, protocols=SPAXOS)
def reserve_of_one_frame(self: Retention, receiver: ReplicaId, _bytes: int, *rest: Any) -> None:
    """The source of a snapshot retains only one frame more, however long the transfer takes."""
    reserve_of_one_frame.original(self, receiver, 0, *rest)


@mutant(Retention.record_query, *_LOADED, protocols=SPAXOS)
def reserve_ends_despite_queries(_self: Retention, _receiver: ReplicaId, _now: float) -> None:
    """The source of a snapshot stops retaining batches for a receiver that still fetches them."""


@mutant(Backlog.last_wanted, *_LOADED, protocols=SPAXOS)
def full_replica_fetches_one_window(self: Backlog, origin: int, now: float) -> float:
    """A full replica fetches one window per round trip, and not all that it executes next."""
    if full_replica_fetches_one_window.original(self, origin, now) == inf:
        return inf
    return self.payloads.executed[origin].contiguous_up_to + self._config.dissemination_window


@mutant(Fetcher._fetch, *_LOADED, protocols=SPAXOS)
def one_response_per_fetch(self: Fetcher, origin: int, *arguments: Any, **options: Any) -> None:
    """A replica fetches only the batches that fit one response in each round trip."""
    self._bursts[origin].reset()
    one_response_per_fetch.original(self, origin, *arguments, **options)


@mutant(SnapshotTransfer.on_query, *_LOADED, protocols=SPAXOS)
def longest_burst_refused(
    self: SnapshotTransfer, sender: ReplicaId, query: SnapshotQuery, *rest: Any, **options: Any
) -> object:
    """The source of a snapshot ignores a query for the longest burst that is allowed."""
    if query.chunks >= self._chunks_max and sender in self._outgoing:
        return None
    return longest_burst_refused.original(self, sender, query, *rest, **options)


# --- A replica never catches up after the load has ended ------------------------------------------


@mutant(Dissemination.on_ack, *_IDLE, protocols=SPAXOS)
def fetch_resumed_only_by_news(
    self: Dissemination, sender: ReplicaId, message: BatchAck, now: float
) -> None:
    """A replica that was full resumes fetching only when a new batch is acknowledged."""
    if message.held != self.stability.held[sender]:
        fetch_resumed_only_by_news.original(self, sender, message, now)


@mutant(Fetcher.on_query, *_IDLE, protocols=SPAXOS)
def no_snapshot_for_a_dropped_batch(self: Fetcher, sender: ReplicaId, query: BatchQuery) -> None:
    """A replica that asks for a dropped batch gets no snapshot, until it also lacks dropped ids."""
    no_snapshot_for_a_dropped_batch.original(self, sender, query)


@mutant(Fetcher.on_query, "fetches", protocols=SPAXOS)
def query_beyond_a_frame_refused(self: Fetcher, sender: ReplicaId, query: BatchQuery) -> object:
    """A query whose batches exceed a frame gets none of them, instead of the first ones."""
    found = (self._payloads.find((query.origin, sequence)) for sequence in query.sequences)
    if sum(len(requests) for requests in found if requests) > self._frame_bytes_max:
        return None
    return query_beyond_a_frame_refused.original(self, sender, query)


@mutant(Fetcher.on_query, "fetches", protocols=SPAXOS)
def longest_query_refused(self: Fetcher, sender: ReplicaId, query: BatchQuery) -> object:
    """A query for as many batches as are allowed gets no answer, unless they are dropped."""
    first = BatchId(query.origin, query.sequences[0])
    if len(query.sequences) >= self._batches_max and self._payloads.find(first):
        return None
    return longest_query_refused.original(self, sender, query)


@mutant(Fetcher.on_query, "fetches", protocols=SPAXOS)
def batch_beyond_a_response_withheld(self: Fetcher, sender: ReplicaId, query: BatchQuery) -> object:
    """A batch that is larger than a response is never sent to a replica that asks for it."""
    fitting = [
        sequence
        for sequence in query.sequences
        if len(self._payloads.find((query.origin, sequence)) or b"") <= self._response_bytes_max
    ]
    return batch_beyond_a_response_withheld.original(
        self, sender, BatchQuery(query.origin, fitting)
    )


@mutant(SPaxosReplica.on_message, *_IDLE, protocols=SPAXOS)
def dropped_ids_await_a_proposal(
    self: SPaxosReplica, sender: NodeId, message: Message, now: float
) -> None:
    """A replica that has dropped decisions at its limit fetches none until a proposal arrives."""
    if isinstance(message, Propose):
        vars(self)["has_dropped"] = len(self._queue) > self._queue_max
    is_catch_up = isinstance(message, CatchUpResponse | LogTruncated) and not self._queue
    if not (is_catch_up and vars(self).get("has_dropped")):
        dropped_ids_await_a_proposal.original(self, sender, message, now)
