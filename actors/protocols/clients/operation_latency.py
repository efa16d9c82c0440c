"""Latencies of reads and of writes, from the requests that a client actor has kept.

So clients do not spend time on it while they run. If they have kept the requests of some keys only,
these are a fair sample.
"""

from typing import NamedTuple

import numpy as np

from actors.protocols.clients.answer_log import Answers
from actors.protocols.clients.latency_histogram import BUCKETS, Counts, buckets_of
from actors.protocols.execution.service import OUTCOMES, ClassifiedWorkload, Workload

_ROWS_AT_ONCE = 1 << 18


class OperationLatencies(NamedTuple):
    """Histograms: how many requests there are in a bin, of an operation and in a bucket.

    There may be several rows of the same.
    """

    bins: Counts
    """Counted from 0, when the clients started."""
    operations: Counts
    """Indices of `OUTCOMES`."""
    buckets: Counts
    counts: Counts


def operation_latencies(
    workload: Workload, answers: Answers, started_s: float, bin_s: float = 0.1
) -> OperationLatencies:
    """Return the latencies since requests were sent, or none if reads cannot be identified."""
    cells, counts = [np.empty(0, np.int64)], [np.empty(0, np.int64)]
    for start in range(0, len(answers.rows), _ROWS_AT_ONCE):
        if not isinstance(workload, ClassifiedWorkload):
            break
        some = answers.rows[start : start + _ROWS_AT_ONCE]
        outcomes = workload.outcomes(some["client"], some["sequence"], some["reply"])
        bins = ((some["replied_s"] - started_s) / bin_s).astype(np.int64)
        operations = bins * len(OUTCOMES) + outcomes
        buckets = buckets_of(some["replied_s"] - some["sent_s"])
        distinct, repeated = np.unique(operations * BUCKETS + buckets, return_counts=True)
        cells.append(distinct)
        counts.append(repeated)
    operations, buckets = np.divmod(np.concatenate(cells), BUCKETS)
    return OperationLatencies(
        *np.divmod(operations, len(OUTCOMES)), buckets, np.concatenate(counts)
    )
