"""A bounded sample of requests that favours slow ones, and on which nodes agree without talking.

A uniform sample would miss the one request that waited for a failover. So a request's priority is
`span / uniform_hash(request)`, and a node keeps the highest priorities. A request survives with the
probability `min(1, span / threshold)`.

A host does not know a request's latency. But a client has one request outstanding, so any node can
bound it by the *span*: the time from the last milestone of the client's previous request to the
first one of its next. The span on the serving host encloses the span at the client. So at the same
threshold, the host keeps every request that the client keeps.

A request is *open* until its client's next one appears, and open requests are always kept.
"""

import numpy as np
from numpy.typing import NDArray

from actors.protocols.clients.arrivals import Floats
from actors.protocols.milestones import DUE
from actors.runtime.tracing.trace import NO_MARKS, Marks, clients_of, is_traced, uniform_hash

KEPT_MARKS = 32_768
"""How many marks survive thinning, which happens at twice this size. A mark takes 27 bytes."""

OPEN_MARKS_MAX = 8192
"""Limits the sampled clients, each of which has an open request with a few marks."""


class PrioritySample:
    """The sampled marks of one node. Nothing changes in place, so a shallow copy is a snapshot."""

    def __init__(self) -> None:
        self.threshold_s = 0.0
        self.client_share = 1.0
        self._closed: list[tuple[Marks, Floats]] = []  # With the priority of each mark.
        self._open = NO_MARKS
        self._open_since: Floats = np.empty(0)  # For each open mark, when its span began.

    def add(self, marks: Marks, client_share: float) -> None:
        """Add the next marks. Keep `client_share` of the clients, or less if too many are open."""
        self._restrict_clients(client_share)
        self._prioritise(marks.take(is_traced(clients_of(marks.request), self.client_share)))
        while len(self._open_since) > OPEN_MARKS_MAX:
            self._restrict_clients(self.client_share / 2)

    def contents(self) -> tuple[Marks, Floats]:
        """Return all marks and their priorities, which are infinite for open requests."""
        marks, priorities_s = self._merge_closed()
        open_priorities_s = np.full(len(self._open_since), np.inf)
        return Marks.concatenate((marks, self._open)), np.append(priorities_s, open_priorities_s)

    def _prioritise(self, new_marks: Marks) -> None:
        """Add marks, and drop the requests whose priority turns out to be too low."""
        if not len(new_marks.at):
            return
        marks = Marks.concatenate((self._open, new_marks))
        order = np.argsort(marks.request)
        marks = marks.take(order)
        known_since = np.append(self._open_since, np.zeros(len(new_marks.at)))[order]
        starts = np.flatnonzero(np.append(True, marks.request[1:] != marks.request[:-1]))
        marks_per_request = np.diff(starts, append=len(order))
        since, until = _spans(marks, starts, known_since)
        priorities_s = (until - since) / uniform_hash(marks.request[starts])
        priorities_s = priorities_s.repeat(marks_per_request)

        is_open = np.isinf(priorities_s)
        self._open, self._open_since = marks.take(is_open), since.repeat(marks_per_request)[is_open]
        kept = np.flatnonzero(~is_open & (priorities_s > self.threshold_s))
        if len(kept):
            self._closed = [*self._closed, (marks.take(kept), priorities_s[kept])]
        if sum(len(priorities) for _, priorities in self._closed) > 2 * KEPT_MARKS:
            self._thin()

    def _restrict_clients(self, share: float) -> None:
        """Drop all clients outside the traced `share`."""
        if share >= self.client_share:
            return
        self.client_share = share
        stays = is_traced(clients_of(self._open.request), share)
        self._open, self._open_since = self._open.take(stays), self._open_since[stays]
        marks, priorities_s = self._merge_closed()
        stays = is_traced(clients_of(marks.request), share)
        self._closed = [(marks.take(stays), priorities_s[stays])]

    def _thin(self) -> None:
        marks, priorities_s = self._merge_closed()
        self.threshold_s = float(np.partition(priorities_s, -KEPT_MARKS)[-KEPT_MARKS])
        kept = np.flatnonzero(priorities_s > self.threshold_s)
        self._closed = [(marks.take(kept), priorities_s[kept])]

    def _merge_closed(self) -> tuple[Marks, Floats]:
        marks, priorities_s = zip((NO_MARKS, np.empty(0)), *self._closed, strict=True)
        return Marks.concatenate(marks), np.concatenate(priorities_s)


def _spans(marks: Marks, starts: NDArray[np.intp], known_since: Floats) -> tuple[Floats, Floats]:
    """Return when the span of each request begins and ends. An open one ends at infinity.

    `marks` are sorted by request, and `starts` has the first row of each. `known_since` has, for
    each mark, the beginning that an earlier call has found, or 0.
    """
    # An open-loop request may be due while its client is still busy with earlier ones.
    first_at = np.minimum.reduceat(np.where(marks.milestone == DUE, np.inf, marks.at), starts)
    last_at = np.maximum.reduceat(marks.at, starts)
    clients = clients_of(marks.request[starts])
    is_same_client = clients[1:] == clients[:-1]
    previous_at = np.append(0.0, np.where(is_same_client, last_at[:-1], 0.0))
    next_at = np.append(np.where(is_same_client, first_at[1:], np.inf), np.inf)
    since = np.maximum(previous_at, np.maximum.reduceat(known_since, starts))
    return np.minimum(since, first_at), next_at  # A late duplicate must not shorten the span.
