"""Keeps the answered requests of a client actor, to check the replies when the run has ended.

To bound its memory when the requests become too many, the actor keeps only those on half of the
keys, then on a quarter, and so on. Linearizability is checked key by key, so the remaining keys can
still be checked.
"""

from collections import deque
from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray

from actors.protocols.clients.arrivals import Floats
from actors.protocols.execution.service import REPLY_PREFIX_BYTES, CheckedWorkload
from actors.protocols.request_batch import U32, RequestBatch

ANSWER = np.dtype(
    [
        ("client", U32),
        ("sequence", U32),
        ("sent_s", np.float64),
        ("replied_s", np.float64),
        ("host", np.int16),
        ("reply", np.uint8, REPLY_PREFIX_BYTES),
    ]
)
NO_HOST = -1
"""In place of the host that answered."""

ANSWERS_MAX = 4_000_000
"""How many requests all client actors keep, in 140 MB. Beyond that they keep only some keys."""

PENDING_ROWS = 4096
"""How many answers wait at most until they are stored together."""
PENDING_BYTES = 1 << 22
"""The size of their replies at which they are stored earlier."""

Rows = NDArray[np.void]
"""A row of `ANSWER` for each request."""
Hosts = NDArray[np.int16]


class Answers(NamedTuple):
    """The answered requests of one client actor, or all of those that use some of the keys."""

    rows: Rows
    answered: int
    """The number of all answered requests."""
    halvings: int = 0
    """How often the set of keys was halved. See `sample`."""


NO_ANSWERS = Answers(np.empty(0, ANSWER), 0)


def sample(rows: Rows, workload: CheckedWorkload, halvings: int) -> Rows:
    """Return the rows whose key remains after `halvings` halvings.

    All client actors choose the same keys, so each remaining key has its complete history.
    """
    if not halvings:
        return rows
    keys = workload.accesses(rows["client"], rows["sequence"], rows["reply"]).keys
    # A key remains if the highest `halvings` bits of its 64-bit hash are zero.
    is_kept = ((keys + 1) * _GOLDEN_RATIO) >> (64 - halvings) == 0
    kept_rows: Rows = rows[is_kept]
    return kept_rows


_GOLDEN_RATIO = 0x9E37_79B9_7F4A_7C15
"""2^64 divided by the golden ratio. Its multiples spread evenly, modulo 2^64."""


class AnswerLog:
    """The answered requests of one client actor, which has a share of `ANSWERS_MAX`.

    If they become too many, it halves the set of keys. It drops the requests of the other half in
    small steps, so that clients do not wait.
    """

    def __init__(self, client_actors: int, workload: CheckedWorkload) -> None:
        self._workload = workload
        self._count_max = ANSWERS_MAX // client_actors
        self._blocks: deque[Rows] = deque()
        self._count = 0
        self._answered = 0
        self._halvings = 0
        self._blocks_to_halve = 0  # How many leading blocks predate the latest halving.
        # Many small batches are stored at once, which takes a tenth of the time.
        self._pending: list[tuple[RequestBatch, Floats, float, Hosts]] = []
        self._pending_rows = self._pending_bytes = 0

    def add(self, replies: RequestBatch, sent_s: Floats, now: float, hosts: Hosts) -> None:
        """Add requests that these hosts have answered now. Keeps the arrays."""
        self._pending.append((replies, sent_s, now, hosts))
        self._pending_rows += len(replies)
        self._pending_bytes += len(replies.payloads.buffer)
        if self._pending_rows >= PENDING_ROWS or self._pending_bytes >= PENDING_BYTES:
            self._store()

    def _store(self) -> None:
        """Turn the pending replies into one block of rows."""
        batches, sent_s, replied_s, hosts = zip(*self._pending, strict=True)
        self._pending.clear()
        self._pending_rows = self._pending_bytes = 0
        replies = RequestBatch.concatenate(batches)
        rows: Rows = np.empty(len(replies), ANSWER)
        rows["client"], rows["sequence"] = replies.clients, replies.sequences
        rows["sent_s"], rows["host"] = np.concatenate(sent_s), np.concatenate(hosts)
        rows["replied_s"] = np.repeat(replied_s, list(map(len, batches)))
        rows["reply"] = replies.payloads.prefixes(REPLY_PREFIX_BYTES)
        self.add_rows(rows)

    def add_rows(self, rows: Rows) -> None:
        """Add a block of requests, at best of `PENDING_ROWS`."""
        self._answered += len(rows)
        self._append(rows)
        for _ in range(2):  # Two for each new block, so that halving outpaces the arrivals.
            if self._count > self._count_max:
                self._halve_first()

    def _append(self, rows: Rows) -> None:
        self._blocks.append(sample(rows, self._workload, self._halvings))
        self._count += len(self._blocks[-1])

    def _halve_first(self) -> None:
        """Drop rows of the first block, and move it to the end. Begin a halving if none runs."""
        if not self._blocks_to_halve:
            self._halvings += 1
            self._blocks_to_halve = len(self._blocks)
        self._blocks_to_halve -= 1
        first = self._blocks.popleft()
        self._count -= len(first)
        self._append(first)

    def answers(self) -> Answers:
        """Return the requests so far."""
        if self._pending:
            self._store()
        while self._blocks_to_halve:
            self._halve_first()
        rows = np.concatenate([NO_ANSWERS.rows, *self._blocks])
        return Answers(rows, self._answered, self._halvings)
