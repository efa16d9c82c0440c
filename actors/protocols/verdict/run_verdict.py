"""Collects the client histories of a run, whose linearizability `history_verdict` checks."""

from collections.abc import Sequence

from actors.protocols.clients.answer_log import Answers
from actors.protocols.execution.service import Workload
from actors.protocols.request_batch import U32s
from actors.protocols.verdict.history_verdict import Histories, History
from actors.protocols.verdict.safety_check import ExecutionSummary, most_advanced


def histories_of(
    replicas: Sequence[ExecutionSummary],
    reads: U32s,
    workload: Workload,
    clocks: Sequence[Sequence[Answers]],
) -> Histories:
    """Return the histories of the client actors that share each clock.

    `clocks` holds the answered requests of each client actor, grouped by the clock that timed them.
    `reads` counts each client's requests that were answered without the log. The histories are
    complete if as many requests were answered as were executed or read locally.
    """
    ordered = sum(replica.requests for replica in most_advanced(replicas).values())
    histories = [[History(log, log.answered) for log in clock] for clock in clocks]
    answered = sum(log.answered for clock in clocks for log in clock)
    return Histories(workload, histories, is_complete=answered >= ordered + int(reads.sum()))
