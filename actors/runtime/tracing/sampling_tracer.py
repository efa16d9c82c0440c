"""Records the milestones of one node, at a small cost per batch and in bounded memory.

The hot path only copies a batch's request ids. Everything else handles many batches at once:

1. `_filter` keeps the requests of the *traced clients*. At first these are all clients. Their share
   shrinks while tracing would cost too much.
2. `_sample` passes these requests to the `PrioritySample`.
"""

from collections.abc import Callable

import numpy as np

from actors.protocols.clients.arrivals import Floats
from actors.protocols.clients.client_pool import Load
from actors.protocols.milestones import DUE, REPLIED, Milestone, Traceable, Tracer
from actors.protocols.request_batch import HEADER, HEADER_BYTES, U32, U32s
from actors.protocols.types import NodeId, ReplicaId
from actors.runtime.tracing.priority_sample import PrioritySample
from actors.runtime.tracing.trace import Marks, Trace, clients_of, is_traced, request_ids

BUFFERED_BATCHES = 2048
BUFFERED_REQUESTS = 32_768
"""Filtering begins at either limit, while the buffers still fit the CPU's cache."""

BLOCK_MARKS = 8192
"""How many marks are sampled together. More would pause the node for over a millisecond or two."""

TRACED_PER_BATCH = 8
"""How many requests per batch are traced on average. More add little: they share its milestones."""

OPEN_MARKS_MAX = 8192
"""Limits the traced clients, each of which has an open request with a few marks."""

_ID_BYTES = U32.itemsize
_FIELDS = 4


class SamplingTracer(Tracer):
    """The tracer of the node at `address`, which reads the time from `clock`.

    On a modelled host, `execution_s` returns the CPU time that the requests just executed will
    take. Their replies are ready that much later.
    """

    def __init__(
        self, address: NodeId, clock: Callable[[], float], execution_s: Callable[[], float] | None
    ) -> None:
        self._address = address
        self._host = address.number
        self._clock = clock
        self._execution_s = execution_s
        self._load: Load | None = None
        self._client_share = 1.0
        self._clients, self._sequences = bytearray(), bytearray()
        self._batches: list[float] = []
        """`_FIELDS` numbers per batch. Tuples would keep the garbage collector busy."""
        self._arrivals: list[tuple[U32s, U32s, Floats]] = []
        self._block: list[Marks] = []
        self._block_batches = self._block_marks = 0
        self._kept = PrioritySample()

    def attach_to(self, node: object) -> None:
        """Trace a node. One that reports no milestones leaves an empty trace."""
        if isinstance(node, Traceable):
            node.attach_tracer(self)
        if isinstance(node, Load):
            self._load = node

    def mark(self, milestone: Milestone, batch: bytes) -> None:
        """Record that an encoded `RequestBatch` passes a milestone on this host now."""
        at = self._clock()
        if milestone == REPLIED and self._execution_s is not None:
            at += self._execution_s()
        self.mark_at(milestone, batch, self._host, at)

    def mark_at(self, milestone: Milestone, batch: bytes, host: ReplicaId, at: float) -> None:
        """Record a milestone with its host and time. Ignore values that are no batches."""
        if len(batch) < HEADER_BYTES:  # A no-op.
            return
        count, _ = HEADER.unpack_from(batch)
        middle = HEADER_BYTES + _ID_BYTES * count
        end = middle + _ID_BYTES * count
        if len(batch) < end:  # A user's protocol may order values of its own.
            return
        self._clients += batch[HEADER_BYTES:middle]
        self._sequences += batch[middle:end]
        self._batches += count, milestone, host, at
        if (
            len(self._batches) >= _FIELDS * BUFFERED_BATCHES
            or len(self._clients) >= _ID_BYTES * BUFFERED_REQUESTS
        ):
            self._filter()
            if self._block_marks >= BLOCK_MARKS:
                self._sample(TRACED_PER_BATCH * self._block_batches)

    def mark_due(self, clients: U32s, sequences: U32s, due_at: Floats) -> None:
        """Record when the open-loop requests that were just sent had arrived."""
        self._arrivals.append((clients, sequences, due_at))

    def trace(self) -> Trace:
        """Return the sample so far. Tracing continues."""
        self._filter()
        self._sample(self._block_marks)
        return Trace(
            self._address,
            *self._kept.contents(),
            self._kept.threshold_s,
            self._client_share,
            self._load.started_at if self._load else 0.0,
        )

    def _filter(self) -> None:
        """Move the buffered requests of traced clients to the block."""
        counts, milestones, hosts, times = np.array(self._batches, float).reshape(-1, _FIELDS).T
        clients, sequences = np.frombuffer(self._clients, U32), np.frombuffer(self._sequences, U32)
        rows = np.flatnonzero(is_traced(clients, self._client_share))
        traced_counts = np.diff(rows.searchsorted(counts.astype(np.intp).cumsum()), prepend=0)
        marks = Marks(
            request_ids(clients[rows], sequences[rows]),
            milestones.astype(np.int8).repeat(traced_counts),
            hosts.astype(np.int16).repeat(traced_counts),
            times.repeat(traced_counts),
        )
        self._add_to_block(marks, len(counts))
        self._clients, self._sequences, self._batches = bytearray(), bytearray(), []
        if self._arrivals:
            self._filter_arrivals()

    def _filter_arrivals(self) -> None:
        clients, sequences, due_at = map(np.concatenate, zip(*self._arrivals, strict=True))
        rows = np.flatnonzero(is_traced(clients, self._client_share))
        requests = request_ids(clients[rows], sequences[rows])
        milestones, no_hosts = np.full(len(rows), DUE, np.int8), np.full(len(rows), -1, np.int16)
        self._add_to_block(Marks(requests, milestones, no_hosts, due_at[rows]), len(self._arrivals))
        self._arrivals = []

    def _add_to_block(self, marks: Marks, batches: int) -> None:
        if len(marks.at):
            self._block.append(marks)
        self._block_marks += len(marks.at)
        self._block_batches += batches

    def _sample(self, affordable_marks: int) -> None:
        """Pass the block on to the sample. Trace fewer clients if the block has cost too much."""
        block = Marks.concatenate(self._block)
        if self._block_marks > affordable_marks:
            self._halve_clients()
            block = block.take(is_traced(clients_of(block.request), self._client_share))
        self._kept.add(block)
        while self._kept.open_marks > OPEN_MARKS_MAX and self._client_share > 0:
            self._halve_clients()
        self._block, self._block_batches, self._block_marks = [], 0, 0

    def _halve_clients(self) -> None:
        self._client_share /= 2
        self._kept.restrict_clients(self._client_share)
