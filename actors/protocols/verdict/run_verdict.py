"""The verdict of a run: its safety, and whether the replies to clients are linearizable."""

from collections.abc import Sequence

import numpy as np

from actors.protocols.clients.answer_log import Answers, sample
from actors.protocols.execution.accesses import NOTHING
from actors.protocols.execution.service import CheckedWorkload, Workload
from actors.protocols.request_batch import U32s
from actors.protocols.verdict.linearizability import find_violation
from actors.protocols.verdict.safety_check import (
    ExecutionSummary,
    check_safety,
    join_problems,
    most_advanced,
)


def check_run(
    replicas: Sequence[ExecutionSummary],
    acknowledged: U32s,
    reads: U32s,
    workload: Workload,
    clocks: Sequence[Sequence[Answers]],
) -> tuple[str, float]:
    """Return "ok" or all problems of a run, and the share of its requests with checked replies.

    The arguments are those of `check_safety` and `check_answers`.
    """
    executed = sum(each.requests for each in most_advanced(replicas).values()) + int(reads.sum())
    violation, checked = check_answers(workload, clocks, executed)
    return join_problems(check_safety(replicas, acknowledged, reads), violation), checked


def check_answers(
    workload: Workload, clocks: Sequence[Sequence[Answers]], executed: int
) -> tuple[str, float]:
    """Return how replies violate linearizability, or nothing, and the share that was checked.

    `clocks` holds the answers to the client actors that share each clock. Times of different clocks
    are not compared. `executed` is the number of all requests.
    """
    if not isinstance(workload, CheckedWorkload) or not executed:
        return "", 0.0
    logs = [log for clock in clocks for log in clock]
    halvings = max(log.halvings for log in logs)
    is_complete = sum(log.answered for log in logs) == executed
    groups = [
        np.concatenate([sample(log.rows, workload, halvings) for log in clock]) for clock in clocks
    ]
    together = np.concatenate(groups)
    if len(clocks) == 1:
        checks = [(together, together["sent_s"], together["replied_s"], is_complete)]
    else:  # Together they are checked as if all requests were sent at once.
        checks = [(rows, rows["sent_s"], rows["replied_s"], False) for rows in groups]
        checks.append((together, np.zeros(len(together)), np.ones(len(together)), is_complete))
    violations = []
    for rows, sent_s, replied_s, has_all in checks:
        accesses = workload.accesses(rows["client"], rows["sequence"], rows["reply"])
        if accesses.repeats_values and not has_all:
            return "", 0.0
        violations.append(find_violation(accesses, sent_s, replied_s, is_complete=has_all))
    checked = np.count_nonzero((accesses.written != NOTHING) | (accesses.read != NOTHING))
    violation = next(filter(None, violations), "")
    return violation and f"not linearizable: {violation}", checked / executed
