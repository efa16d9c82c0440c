"""Records the milestones of one node, at a small cost per batch and in bounded memory.

The hot path only appends a batch to a list. Code that runs once per message finds the CPU's caches
cold, so each later step handles many batches at once:

1. `_extract_ids` copies their request ids, and releases the batches.
2. `_filter` keeps the requests of the *traced clients*. At first these are all clients. Their share
   shrinks while tracing would cost too much.
3. `_sample` passes these requests to the `PrioritySample`.
"""

from collections.abc import Callable

import numpy as np
from numpy.typing import NDArray

from actors.protocols.clients.arrivals import Floats
from actors.protocols.clients.client_pool import Load
from actors.protocols.milestones import DUE, REPLIED, Milestone, Traceable, Tracer
from actors.protocols.request_batch import U32s
from actors.protocols.types import NodeId, ReplicaId
from actors.runtime.tracing.id_buffer import IdBuffer
from actors.runtime.tracing.priority_sample import PrioritySample
from actors.runtime.tracing.trace import Marks, Trace, is_traced, request_ids

HELD_BYTES = 1 << 19
"""How many bytes of batches wait for `_extract_ids`."""

BUFFERED_REQUESTS = 131_072
BUFFERED_BATCHES = 1024
"""Filtering begins at either limit."""

_BYTES_PER_BATCH = 256
"""Added to the size of each held batch, which bounds the number of tiny ones."""

BLOCK_MARKS = 8192
"""How many marks are sampled together. More would pause the node for too long."""

TRACED_PER_BATCH = 8
"""How many requests per batch are traced on average. More add little: they share its milestones."""

SPARE_MARKS = 8192
"""How many marks a node may trace beyond that average, so that a burst costs no traced clients."""

OPEN_MARKS_MAX = 8192
"""Limits the traced clients, each of which has an open request with a few marks."""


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
        self._held: list[bytes] = []
        self._room_bytes = HELD_BYTES
        self._ids = IdBuffer()
        # One entry per batch, until it is filtered. Tuples would keep the garbage collector busy.
        self._milestones: list[Milestone] = []
        self._hosts: list[ReplicaId] = []
        self._times: list[float] = []
        self._arrivals: list[tuple[U32s, U32s, Floats]] = []
        self._block: list[Marks] = []
        self._block_marks = 0
        self._allowance = SPARE_MARKS
        self._kept = PrioritySample()

    def attach_to(self, node: object) -> None:
        """Trace a node. One that reports no milestones leaves an empty trace."""
        if isinstance(node, Traceable):
            node.attach_tracer(self)
        if isinstance(node, Load):
            self._load = node

    def mark(
        self, milestone: Milestone, batch: bytes, host: ReplicaId = 0, at: float | None = None
    ) -> None:
        """Record that a batch passes a milestone."""
        if at is None:
            host, at = self._host, self._clock()
            if milestone == REPLIED and self._execution_s is not None:
                at += self._execution_s()
        self._held.append(batch)
        self._milestones.append(milestone)
        self._hosts.append(host)
        self._times.append(at)
        self._room_bytes -= len(batch) + _BYTES_PER_BATCH
        if self._room_bytes < 0:
            self._extract_ids()
            if self._ids.requests >= BUFFERED_REQUESTS or len(self._times) >= BUFFERED_BATCHES:
                self._filter()
            if self._block_marks >= BLOCK_MARKS:
                self._sample()

    def mark_due(self, clients: U32s, sequences: U32s, due_at: Floats) -> None:
        """Record when the open-loop requests that were just sent had arrived."""
        self._arrivals.append((clients, sequences, due_at))

    def trace(self) -> Trace:
        """Return the sample so far. Tracing continues."""
        self._extract_ids()
        self._filter()
        self._sample()
        return Trace(
            self._address,
            *self._kept.contents(),
            self._kept.threshold_s,
            self._client_share,
            self._load.started_at if self._load else 0.0,
        )

    def _extract_ids(self) -> None:
        self._ids.extend(self._held)
        self._held, self._room_bytes = [], HELD_BYTES

    def _filter(self) -> None:
        """Move the buffered requests of traced clients to the block."""
        counts, clients, sequences = self._ids.take()
        rows = self._traced_rows(clients, len(counts))
        traced = rows.searchsorted(counts.cumsum())
        traced[1:] = traced[1:] - traced[:-1]  # Per batch.
        marks = Marks(
            request_ids(clients[rows], sequences[rows]),
            np.frombuffer(bytes(self._milestones), np.int8).repeat(traced),
            np.fromiter(self._hosts, np.int16).repeat(traced),
            np.fromiter(self._times, np.float64).repeat(traced),
        )
        self._add_to_block(marks)
        self._milestones, self._hosts, self._times = [], [], []
        if self._arrivals:
            self._filter_arrivals()

    def _traced_rows(self, clients: U32s, batches: int) -> NDArray[np.intp]:
        """Return the rows of traced clients. Trace fewer clients if the rows are too many."""
        allowance = self._allowance + TRACED_PER_BATCH * batches
        mask = is_traced(clients, self._client_share)
        if np.count_nonzero(mask) > allowance:
            while np.count_nonzero(mask) > TRACED_PER_BATCH * batches:
                self._client_share /= 2
                mask = is_traced(clients, self._client_share)
        rows = np.flatnonzero(mask)
        self._allowance = min(SPARE_MARKS, allowance - len(rows))
        return rows

    def _filter_arrivals(self) -> None:
        clients, sequences, due_at = map(np.concatenate, zip(*self._arrivals, strict=True))
        rows = np.flatnonzero(is_traced(clients, self._client_share))
        requests = request_ids(clients[rows], sequences[rows])
        milestones, no_hosts = np.full(len(rows), DUE, np.int8), np.full(len(rows), -1, np.int16)
        self._add_to_block(Marks(requests, milestones, no_hosts, due_at[rows]))
        self._arrivals = []

    def _add_to_block(self, marks: Marks) -> None:
        if len(marks.at):
            self._block.append(marks)
            self._block_marks += len(marks.at)

    def _sample(self) -> None:
        """Pass the block on to the sample. Trace fewer clients if too many requests are open."""
        self._kept.add(Marks.concatenate(self._block))
        self._block, self._block_marks = [], 0
        self._kept.restrict_clients(self._client_share)
        while self._kept.open_marks > OPEN_MARKS_MAX:
            self._client_share /= 2
            self._kept.restrict_clients(self._client_share)
