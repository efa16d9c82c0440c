"""Joins the traces of all nodes into the phases of each sampled request.

A request may pass a milestone several times, and on several hosts. The join follows the attempt
that succeeded, backwards from the first reply that its client received.
"""

from collections.abc import Sequence
from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray

from actors.protocols import milestones
from actors.protocols.clients.arrivals import Floats
from actors.protocols.milestones import Milestone
from actors.runtime.tracing.trace import (
    Marks,
    RequestIds,
    Trace,
    clients_of,
    is_traced,
    uniform_hash,
)

Hosts = NDArray[np.int16]

_REQUIRED = milestones.ANSWERED, milestones.BATCHED, milestones.DECIDED
"""A protocol that never reports one of these has bypassed the shared code."""


class SampledRequests(NamedTuple):
    """A table with one row per sampled request."""

    host: Hosts
    """The serving host, which admitted the attempt that succeeded."""
    answered_s: Floats
    """When the client had the reply, since its client actor started."""
    weight: Floats
    """The inverse of the request's sampling probability, given that its client is traced."""
    phases_s: Floats
    """Shape (requests, 7): client wait, to host, batching, dissemination, ordering, execution and
    to client. They add up to the latency."""


def join_traces(traces: Sequence[Trace], request_delay_s: float) -> SampledRequests | None:
    """Return the sampled requests of a run, or None if its protocol does not report milestones.

    The traces must share one clock, and a node's incarnations must be in order. `request_delay_s`
    is the modelled delay that both backends move from a request to its reply. It is moved back.
    """
    marks = Marks.concatenate([trace.marks for trace in traces])
    if not all(milestone in marks.milestone for milestone in _REQUIRED):
        return None
    requests, weights, started_at = _common_sample(traces)
    hosts, times = _successful_attempts(_Lookup(requests, marks), traces)
    answered_s = times[:, -1] - started_at
    sampled = SampledRequests(hosts, answered_s, weights, _phases_s(times, request_delay_s))
    is_complete = np.isfinite(sampled.phases_s).all(axis=1)
    return SampledRequests._make(column[is_complete] for column in sampled)


def clock_error_s(traces: Sequence[Trace]) -> float:
    """Return the error bound of the difference between a client's time and a host's."""
    clients = [trace.clock_error_s for trace in traces if trace.node.role == "client_actor"]
    hosts = [trace.clock_error_s for trace in traces if trace.node.role != "client_actor"]
    return max(clients, default=0.0) + max(hosts, default=0.0)


def _common_sample(traces: Sequence[Trace]) -> tuple[RequestIds, Floats, Floats]:
    """Return the answered requests that all nodes kept, their weights, and their actors' starts."""
    threshold_s = max(trace.threshold_s for trace in traces)
    client_share = min(trace.client_share for trace in traces)
    parts = []
    for trace in traces:
        is_kept = (trace.marks.milestone == milestones.ANSWERED) & (
            trace.priorities_s > threshold_s
        )
        is_kept &= is_traced(clients_of(trace.marks.request), client_share)
        started_at = np.full(is_kept.sum(), trace.started_at)
        parts.append((trace.marks.request[is_kept], trace.priorities_s[is_kept], started_at))
    answered, priorities_s, started_at = map(np.concatenate, zip(*parts, strict=True))
    requests, rows = np.unique(answered, return_index=True)
    spans_s = priorities_s[rows] * uniform_hash(requests)
    return requests, np.maximum(1.0, threshold_s / spans_s), started_at[rows]


class _Lookup:
    """Finds when each of the sorted `requests` passed a milestone; nan if it did not.

    The arguments `on`, `since` and `until` restrict the host and the time, per request.
    """

    def __init__(self, requests: RequestIds, marks: Marks) -> None:
        self._count = len(requests)
        rows = requests.searchsorted(marks.request)
        is_sampled = np.append(requests, np.uint64(0))[rows] == marks.request
        is_sampled &= rows < len(requests)
        self._marks, self._rows = marks.take(is_sampled), rows[is_sampled]

    def first(
        self, milestone: Milestone, on: Hosts | None = None, *, since: Floats | None = None
    ) -> Floats:
        rows, at, _ = self._select(milestone, on)
        times = np.full(self._count, np.nan)
        np.fmin.at(times, rows, at if since is None else np.where(at >= since[rows], at, np.nan))
        return times

    def last(self, milestone: Milestone, on: Hosts | None = None, *, until: Floats) -> Floats:
        rows, at, _ = self._select(milestone, on)
        times = np.full(self._count, np.nan)
        np.fmax.at(times, rows, np.where(at <= until[rows], at, np.nan))
        return times

    def host(self, milestone: Milestone, times: Floats) -> Hosts:
        """Return the host of the milestone that each request passed at its time, or -1."""
        rows, at, hosts = self._select(milestone, None)
        matches = at == times[rows]
        found = np.full(self._count, -1, np.int16)
        np.maximum.at(found, rows[matches], hosts[matches])
        return found

    def _select(
        self, milestone: Milestone, on: Hosts | None
    ) -> tuple[NDArray[np.intp], Floats, Hosts]:
        chosen = np.flatnonzero(self._marks.milestone == milestone)
        if on is not None:
            chosen = chosen[self._marks.host[chosen] == on[self._rows[chosen]]]
        return self._rows[chosen], self._marks.at[chosen], self._marks.host[chosen]


def _successful_attempts(lookup: _Lookup, traces: Sequence[Trace]) -> tuple[Hosts, Floats]:
    """Return each request's serving host, and the boundaries of its phases; shape (requests, 8)."""
    error_s = clock_error_s(traces)
    answered = lookup.first(milestones.ANSWERED)
    replier = lookup.host(milestones.ANSWERED, answered)
    # A reply may be lost in a crash, and be repeated by the next incarnation.
    last_replied = lookup.last(milestones.REPLIED, replier, until=answered + error_s)
    restarted = _last_restart(traces, replier, last_replied)
    replied = lookup.first(milestones.REPLIED, replier, since=restarted)
    redirected = lookup.last(milestones.READ_REDIRECTED, replier, until=replied)
    kept_since = np.fmax(restarted, np.nextafter(redirected, np.inf))
    read = lookup.first(milestones.READ_RECEIVED, replier, since=kept_since)
    is_read = np.isfinite(read)

    # A proxy replies to requests that the leader has admitted.
    is_proxied = np.isnan(_admitted_at(lookup, replier, replied)) & ~is_read
    last_batched = lookup.last(milestones.BATCHED, until=replied + error_s)
    host = np.where(is_proxied, lookup.host(milestones.BATCHED, last_batched), replier)
    admitted = _admitted_at(lookup, host, np.where(is_proxied, last_batched, replied))
    admitted = np.where(is_read, read, admitted)

    # Retransmissions may be on their way while the first attempt still waits in a queue.
    is_first_attempt = admitted == lookup.first(milestones.ADMITTED, host)
    first_sent = lookup.first(milestones.SENT)
    began_at_host = first_sent == lookup.first(milestones.SENT, host)
    is_first_attempt |= is_read & began_at_host & (first_sent > restarted) & np.isnan(redirected)
    last_sent = lookup.last(milestones.SENT, host, until=np.minimum(admitted + error_s, answered))
    sent = np.where(is_first_attempt, first_sent, last_sent)
    due = np.fmin(lookup.first(milestones.DUE), first_sent)

    # A cached reply or a snapshot lets a request skip milestones, and a decision may overtake the
    # acknowledgements. The phase in progress then lasts until the next milestone that was passed.
    replied = np.maximum(replied, admitted)
    decided = np.fmin(lookup.first(milestones.DECIDED, replier), replied).clip(admitted)
    batched = np.fmin(lookup.first(milestones.BATCHED, host, since=admitted), decided)
    stable = lookup.first(milestones.STABLE, host, since=batched)
    is_disseminated = np.isfinite(stable).any() & ~is_read
    stable = np.where(is_disseminated, np.fmin(stable, decided), batched)
    return host, np.column_stack((due, sent, admitted, batched, stable, decided, replied, answered))


def _last_restart(traces: Sequence[Trace], host: Hosts, until: Floats) -> Floats:
    """Return when a node that replies on each `host` last resumed after a crash, or -inf."""
    restarted = np.full(len(host), -np.inf)
    seen = set()
    for trace in traces:
        if trace.node in seen and milestones.REPLIED in trace.marks.milestone:
            at = trace.marks.at.min()
            restarted[(host == trace.node.number) & (restarted < at) & (at <= until)] = at
        seen.add(trace.node)
    return restarted


def _admitted_at(lookup: _Lookup, host: Hosts, until: Floats) -> Floats:
    """Return when a host last admitted each request. A view change drops the pending ones."""
    admitted: Floats = np.fmax(
        lookup.last(milestones.ADMITTED, host, until=until),
        lookup.last(milestones.RETRY_ADMITTED, host, until=until),
    )
    return admitted


def _phases_s(times: Floats, request_delay_s: float) -> Floats:
    """Return the phases between boundaries. A clock error never makes a leg negative."""
    due, sent, admitted, *_, answered = times.T
    round_trip_s = answered - sent
    since_admission_s = np.minimum(times[:, 2:-1] - admitted[:, None], round_trip_s[:, None])
    both_legs_s = round_trip_s - since_admission_s[:, -1]
    to_host_s = np.clip(admitted - sent + request_delay_s, 0.0, both_legs_s)
    on_host_s = np.diff(since_admission_s, axis=1)
    return np.column_stack((sent - due, to_host_s, on_host_s, both_legs_s - to_host_s))
