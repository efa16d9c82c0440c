"""Checks the safety of a run.

All replicas of a group must have executed the same requests, and have the same state after them.
Each acknowledged request must have been executed exactly once, by one group. The check uses
summaries that replicas return at the end of a run, so it works on all backends.
`actors.protocols.verdict.run_verdict` checks the replies, too.
"""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from operator import itemgetter

import numpy as np
from numpy.typing import NDArray

from actors.protocols.execution.digests import Digest
from actors.protocols.execution.executor import Executor
from actors.protocols.types import ReplicaId

OK = "ok"


@dataclass(frozen=True)
class ExecutionSummary:
    """What one replica has executed. Arrays are indexed by client."""

    host: ReplicaId
    batches: int
    requests: int
    """Requests that the service has executed."""
    digests: dict[int, Digest]
    """Checksums of all batches and of all replies so far, by the number of executed batches.

    A replica stores them only for some numbers.
    """
    executions: NDArray[np.uint32]
    """Requests that the service has executed, by client."""
    last: NDArray[np.uint32]
    """Sequence number of the last executed request, by client."""
    group: int = 0
    state_digest: int | None = None
    """A checksum of the stored replies, and of the service's snapshot if it is canonical."""

    @classmethod
    def of(cls, host: ReplicaId, executor: Executor, group: int = 0) -> ExecutionSummary:
        """Return the summary of a replica."""
        return cls(
            host,
            executor.batches,
            executor.requests,
            executor.digests.by_batch_count(),
            executor.execution_count.copy(),
            executor.last_sequence.copy(),
            group,
            executor.state_digest(),
        )


def check_safety(
    replicas: Sequence[ExecutionSummary],
    acknowledged: NDArray[np.uint32],
    reads: NDArray[np.uint32] | int = 0,
) -> str:
    """Return "ok", or the violations in one line.

    `acknowledged` holds the number of answered requests of each client. `reads` holds how many of
    these were local reads, which bypass the log and so are not among a replica's executions.
    """
    furthest_by_group = most_advanced(replicas)
    if len(furthest_by_group) < 2:
        return _check_group(replicas, acknowledged, outside_log=reads)
    handled = reads + sum(replica.executions for replica in furthest_by_group.values())
    problems = []
    for group, furthest in furthest_by_group.items():
        members = [replica for replica in replicas if replica.group == group]
        # Both the local reads and the requests of other groups are outside this group's log.
        outside_log = (handled - furthest.executions).astype(np.uint32)
        verdict = _check_group(members, acknowledged, outside_log)
        if verdict != OK:
            problems.append(f"group {group}: {verdict}")
    return join_problems(*problems)


def check_agreement(replicas: Sequence[ExecutionSummary]) -> str:
    """Return "ok", or how replicas of a group have diverged. They may lag by any amount."""
    problems = []
    for group in sorted({replica.group for replica in replicas}):
        members = [replica for replica in replicas if replica.group == group]
        problems.append(_different_digests(members) or _different_outcomes(members))
    return join_problems(*problems)


def most_advanced(replicas: Iterable[ExecutionSummary]) -> dict[int, ExecutionSummary]:
    """Return the replica of each group that has executed the most batches, by group."""
    ordered = sorted(replicas, key=lambda replica: (replica.group, replica.batches))
    return {replica.group: replica for replica in ordered}


def _check_group(
    replicas: Sequence[ExecutionSummary],
    acknowledged: NDArray[np.uint32],
    outside_log: NDArray[np.uint32] | int,
) -> str:
    """Return "ok", or the violations among the replicas of one group."""
    replicas = sorted(replicas, key=lambda replica: replica.host)
    problems = [
        _different_digests(replicas) or _too_far_behind(replicas) or _different_outcomes(replicas),
        _check_exactly_once(replicas, acknowledged, outside_log),
    ]
    return join_problems(*problems)


def join_problems(*problems: str) -> str:
    """Return "ok", or all problems in one line."""
    return "; ".join(problem for problem in problems if problem not in ("", OK)) or OK


def _different_digests(replicas: Sequence[ExecutionSummary]) -> str:
    """Compare all digests that at least two replicas have stored."""
    if not replicas:
        return "no replica is left to check"
    first_with_count: dict[int, ExecutionSummary] = {}
    differing = []
    for replica in replicas:
        for count, digest in replica.digests.items():
            first = first_with_count.setdefault(count, replica)
            if digest != first.digests[count]:
                differing.append((count, first, replica))
    if not differing:
        return ""
    count, one, other = min(differing, key=itemgetter(0))
    digest_of_batches, _ = one.digests[count]
    other_digest_of_batches, _ = other.digests[count]
    what = "gave different replies" if digest_of_batches == other_digest_of_batches else "diverged"
    return f"hosts {one.host} and {other.host} {what} within the first {count} batches"


def _too_far_behind(replicas: Sequence[ExecutionSummary]) -> str:
    """Find a replica whose last digest cannot be compared, because no other has stored it."""
    for replica in replicas:
        ahead = [other for other in replicas if other.batches > replica.batches]
        if ahead and not any(replica.batches in other.digests for other in ahead):
            return f"host {replica.host} lags too far behind for its final state to be compared"
    return ""


def _different_outcomes(replicas: Sequence[ExecutionSummary]) -> str:
    """Compare the requests and the states of replicas that have executed equally many batches."""
    first_with_count: dict[int, ExecutionSummary] = {}
    for replica in replicas:
        other = first_with_count.setdefault(replica.batches, replica)
        if (replica.executions != other.executions).any() or (replica.last != other.last).any():
            return (
                f"hosts {other.host} and {replica.host} executed different requests "
                f"of the same {replica.batches} batches"
            )
        if len({replica.state_digest, other.state_digest} - {None}) > 1:
            return (
                f"hosts {other.host} and {replica.host} have different states "
                f"after the same {replica.batches} batches"
            )
    return ""


def _check_exactly_once(
    replicas: Sequence[ExecutionSummary],
    acknowledged: NDArray[np.uint32],
    outside_log: NDArray[np.uint32] | int,
) -> str:
    """Find a request that was lost, executed twice or never sent, by counting for each client.

    A client numbers its requests from 1, and sends the next one only after a reply. So if it has
    k replies, k requests were handled, or k + 1 with the one that it waits for. A request is
    *handled* if the replica has executed it, or if it is among those `outside_log`.
    """
    batches_max = max((replica.batches for replica in replicas), default=0)
    for replica in replicas:
        executions = replica.executions.astype(np.int64)
        handled = executions + outside_log
        lost = np.count_nonzero(handled < acknowledged)
        if lost and replica.batches == batches_max:  # A lagging replica may still execute them.
            return f"{lost} clients have an acknowledged request that host {replica.host} skipped"
        # `executions` counts a client once per batch, so a repeat within a batch shows in the sum.
        if executions.sum() != replica.requests or (executions > replica.last).any():
            return f"host {replica.host} executed a request more than once"
        if (handled < replica.last).any():
            return f"host {replica.host} skipped a request and executed a later one"
        if (handled > acknowledged.astype(np.int64) + 1).any():
            return f"host {replica.host} executed a request that its client cannot have sent"
    return ""
