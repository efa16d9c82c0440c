"""Records the milestones of one node, in bounded memory and without long pauses.

A node only filters: it appends the marks of its `TracedClients` to a backlog.

- A single request is filtered at once. An untraced one costs only a table lookup.
- A larger batch needs array operations, which are slow if they run once per message. So it is held.
  `_extract_ids` copies the ids of many batches, and `_filter_batches` filters them together.

The backlog is sampled after the run (`RawTrace`). Only a node with a full backlog samples it
itself, one block at a time. All marks of a block predate the next block.
"""

import struct
from collections import deque
from collections.abc import Callable
from copy import copy

import numpy as np
from numpy.typing import NDArray

from actors.protocols.clients.arrivals import Floats
from actors.protocols.clients.client_pool import Load
from actors.protocols.config import WorkloadConfig
from actors.protocols.milestones import DUE, REPLIED, Milestone, Traceable, Tracer
from actors.protocols.request_batch import HEADER_BYTES, REQUEST_HEADER_BYTES, U32s
from actors.protocols.types import NodeId, ReplicaId
from actors.runtime.tracing.id_buffer import IdBuffer
from actors.runtime.tracing.priority_sample import PrioritySample
from actors.runtime.tracing.raw_trace import MARK, RawTrace, decode_marks, encode_marks
from actors.runtime.tracing.trace import CLIENT_PERIOD, is_traced
from actors.runtime.tracing.traced_clients import TracedClients

HELD_BYTES = 1 << 19
"""How many bytes of batches wait for `_extract_ids`."""

BUFFERED_REQUESTS = 65_536
BUFFERED_BATCHES = 256
"""Filtering begins at either limit. More would pause the node for longer."""

BLOCK_BYTES = 4096 * MARK.size
"""The size at which a block joins the backlog."""

BACKLOG_BYTES = 4_000_000

_read_head = struct.Struct("<I4xH6x").unpack_from
"""Returns a batch's request count and its first client modulo `CLIENT_PERIOD`."""
_ONLY_ID = slice(HEADER_BYTES, HEADER_BYTES + REQUEST_HEADER_BYTES)
_encode_mark = MARK.pack


class SamplingTracer(Tracer):
    """The tracer of the node at `address`, which reads the time from `clock`.

    On a modelled host, `execution_s` returns the CPU time that the requests just executed will
    take. Their replies are ready that much later.
    """

    def __init__(
        self,
        address: NodeId,
        config: WorkloadConfig,
        clock: Callable[[], float],
        execution_s: Callable[[], float] | None,
    ) -> None:
        self._address = address
        self._host = address.number
        self._clock = clock
        self._created_at = clock()
        self._execution_s = execution_s
        self._load: Load | None = None
        self._traced = TracedClients(config.clients, config.replicas)
        self._is_traced = self._traced.table
        self._held: list[bytes] = []
        self._held_bytes = 0
        self._ids = IdBuffer()
        # One entry per batch, until it is filtered. Tuples would keep the garbage collector busy.
        self._milestones: list[Milestone] = []
        self._hosts: list[ReplicaId] = []
        self._times: list[float] = []
        self._arrivals: list[tuple[U32s, U32s, Floats]] = []
        self._block = bytearray()
        self._charged_bytes = 0  # The part of the block that `_traced` has counted.
        self._backlog: deque[bytes] = deque()
        self._sample = PrioritySample()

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
        try:
            count, client = _read_head(batch)
        except struct.error:
            return  # It is too short to hold a request.
        if count == 1 and not self._is_traced[client]:
            return
        if at is None:
            host, at = self._host, self._clock()
            if self._execution_s is not None and milestone == REPLIED:
                at += self._execution_s()
        if count == 1:
            self._block += _encode_mark(batch[_ONLY_ID], milestone, host, at)
            if len(self._block) >= BLOCK_BYTES:
                self._flush()
            return
        self._held.append(batch)
        self._milestones.append(milestone)
        self._hosts.append(host)
        self._times.append(at)
        self._held_bytes += len(batch)
        if len(self._times) >= BUFFERED_BATCHES:
            self._flush()
        elif self._held_bytes >= HELD_BYTES:
            self._extract_ids()
            if self._ids.requests >= BUFFERED_REQUESTS:
                self._flush()

    def mark_due(self, clients: U32s, sequences: U32s, due_at: Floats) -> None:
        """Record when the open-loop requests that were just sent had arrived."""
        if len(clients) > 1:
            self._arrivals.append((clients, sequences, due_at))
            if len(self._arrivals) >= BUFFERED_BATCHES:
                self._flush()
        elif self._is_traced[clients.item() % CLIENT_PERIOD]:
            request = clients.tobytes() + sequences.tobytes()
            self._block += _encode_mark(request, DUE, -1, due_at.item())

    def raw_trace(self) -> RawTrace:
        """Return the marks so far, without sampling them. Tracing continues."""
        self._flush()
        return RawTrace(
            self._address,
            copy(self._sample),
            (*self._backlog, bytes(self._block)),
            self._traced.share,
            self._load.started_at if self._load else 0.0,
        )

    def _flush(self) -> None:
        """Move all buffered marks to the block, and a full block to the backlog."""
        self._charge((len(self._block) - self._charged_bytes) // MARK.size)
        if self._times:
            self._filter_batches()
        if self._arrivals:
            self._filter_arrivals()
        if len(self._block) >= BLOCK_BYTES:
            self._backlog.append(bytes(self._block))
            self._block.clear()
            while sum(map(len, self._backlog)) > BACKLOG_BYTES:
                self._sample.add(decode_marks(self._backlog.popleft()), self._traced.share)
        self._charged_bytes = len(self._block)

    def _extract_ids(self) -> None:
        self._ids.extend(self._held)
        self._held, self._held_bytes = [], 0

    def _filter_batches(self) -> None:
        self._extract_ids()
        counts, clients, sequences = self._ids.take()
        rows = self._traced_rows(clients)
        traced = rows.searchsorted(counts.cumsum())
        traced[1:] = traced[1:] - traced[:-1]  # Per batch.
        self._block += encode_marks(
            clients[rows],
            sequences[rows],
            np.frombuffer(bytes(self._milestones), np.int8).repeat(traced),
            np.fromiter(self._hosts, np.int16).repeat(traced),
            np.fromiter(self._times, np.float64).repeat(traced),
        )
        self._milestones, self._hosts, self._times = [], [], []

    def _filter_arrivals(self) -> None:
        clients, sequences, due_at = map(np.concatenate, zip(*self._arrivals, strict=True))
        rows = self._traced_rows(clients)
        self._block += encode_marks(clients[rows], sequences[rows], DUE, -1, due_at[rows])
        self._arrivals = []

    def _traced_rows(self, clients: U32s) -> NDArray[np.intp]:
        """Charge for the rows of traced clients, and return those that are still traced then."""
        rows = np.flatnonzero(is_traced(clients, self._traced.share))
        self._charge(len(rows))
        return rows[is_traced(clients[rows], self._traced.share)]

    def _charge(self, marks: int) -> None:
        self._traced.charge(marks, self._clock() - self._created_at)
