"""The verdict on a run of a protocol: the safety of its replicas, and its clients' histories.

`safety_check` compares what the replicas have executed, and `history_verdict` checks that the
replies are linearizable. In all functions here, `clocks` holds the answered requests of each client
actor, grouped by the clock that has timed them. `reads` counts for each client its requests that
were answered without the log.
"""

from collections.abc import Sequence

from actors.protocols.clients.answer_log import Answers
from actors.protocols.execution.service import Workload
from actors.protocols.request_batch import U32s
from actors.protocols.verdict.history_verdict import Histories, History
from actors.protocols.verdict.safety_check import (
    OK,
    ExecutionSummary,
    check_safety,
    join_problems,
    most_advanced,
)


def histories_of(
    replicas: Sequence[ExecutionSummary],
    reads: U32s,
    workload: Workload,
    clocks: Sequence[Sequence[Answers]],
) -> Histories:
    """Return the histories of the client actors that share each clock.

    They are complete if as many requests were answered as were executed or read locally.
    """
    ordered = sum(replica.requests for replica in most_advanced(replicas).values())
    return _histories(workload, clocks, executed=ordered + int(reads.sum()))


def _histories(workload: Workload, clocks: Sequence[Sequence[Answers]], executed: int) -> Histories:
    histories = [[History(log, log.answered) for log in clock] for clock in clocks]
    answered = sum(log.answered for clock in clocks for log in clock)
    return Histories(workload, histories, is_complete=answered >= executed)


def check_run(
    replicas: Sequence[ExecutionSummary],
    acknowledged: U32s,
    reads: U32s,
    workload: Workload,
    clocks: Sequence[Sequence[Answers]],
) -> tuple[str, float]:
    """Return "ok" or all problems, and the share of the operations that were checked.

    Programs that were written for release 0.1.0 call this.
    """
    verdict = histories_of(replicas, reads, workload, clocks).judge()
    safety = check_safety(replicas, acknowledged, reads)
    return join_problems(safety, verdict.safety), verdict.checked


def check_answers(
    workload: Workload, clocks: Sequence[Sequence[Answers]], executed: int
) -> tuple[str, float]:
    """Return the violation of linearizability or "", and the share of operations that were checked.

    Programs that were written for release 0.1.0 call this.
    """
    verdict = _histories(workload, clocks, executed).judge()
    violation = "" if verdict.safety == OK else verdict.safety
    return violation, verdict.checked
