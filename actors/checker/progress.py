"""Checkers of progress, which apply only while no fault excuses the system."""

from collections import Counter
from collections.abc import Iterable, Iterator
from itertools import pairwise

from actors.checker.history import History
from actors.checker.violations import Fact, Violation, checker
from actors.protocols.log.durable_state import PromiseRangeRecord, PromiseRecord, TermRecord
from actors.protocols.types import leader_of


@checker
def liveness(
    history: History, clients: Iterable[int], healed_at_s: float, bound_s: float, requests: int
) -> Iterator[str]:
    """Each client gets `requests` replies within `bound_s` after the faults have ended.

    One reply would prove little, because it may have been sent before.
    """
    acknowledged = Counter(
        call.replied.request.client
        for call in history.calls.values()
        if call.replied and healed_at_s <= call.replied.at_s <= healed_at_s + bound_s
    )
    for client in clients:
        if acknowledged[client] < requests:
            yield (
                f"client {client} has {acknowledged[client]} requests acknowledged, "
                f"not {requests}, within {bound_s:g} s after {healed_at_s:.6f} s"
            )


@checker
def leadership(history: History, since_s: float, until_s: float) -> Iterator[str]:
    """Nobody replaces a leader or owner in this interval, in which it is connected to a quorum."""
    for at_s, host, record in history.steps:
        match record:
            case PromiseRecord(view) | PromiseRangeRecord(view) if since_s <= at_s < until_s:
                owner = leader_of(view, history.replicas)
                # A replica starts a view if it promises itself: in Raft, by its own vote.
                candidate = record.voted_for if isinstance(record, TermRecord) else owner
                if host == candidate:
                    starts = f"replica {host} starts view {view}"
                    yield Violation(
                        f"{starts} at {at_s:.6f} s, although the leader is connected to a quorum",
                        [Fact(at_s, starts, host)],
                    )


@checker
def availability(history: History, since_s: float, until_s: float, gap_s: float) -> Iterator[str]:
    """In this interval, in which nothing disturbs the leader, no `gap_s` passes without a reply."""
    if since_s >= until_s:
        return
    replies_s = [call.replied.at_s for call in history.calls.values() if call.replied]
    within_s = sorted(at_s for at_s in replies_s if since_s < at_s < until_s)
    for begin_s, end_s in pairwise([since_s, *within_s, until_s]):
        if end_s - begin_s > gap_s:
            yield (
                f"no client gets a reply from {begin_s:.6f} s to {end_s:.6f} s, "
                "although the leader is connected to a quorum"
            )
