"""Histograms of the latencies of reads and of writes, by time.

They are computed afterwards, from the requests that a client actor has kept (`answer_log`), so that
clients spend no time on them while they run. If only the requests of some keys were kept, these are
a fair sample.
"""

from typing import NamedTuple

import numpy as np

from actors.protocols.clients.answer_log import Answers
from actors.protocols.clients.latency_histogram import BUCKETS, Counts, buckets_of
from actors.protocols.execution.service import OUTCOMES, ClassifiedWorkload, Workload

_ROWS_AT_ONCE = 1 << 18
"""How many requests are counted in one step, which bounds the memory of temporary arrays."""


class OperationLatencies(NamedTuple):
    """Sparse histograms. A row counts the requests of one time bin, operation and latency bucket.

    Several rows may have the same bin, operation and bucket. Their counts add up.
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
        rows = answers.rows[start : start + _ROWS_AT_ONCE]
        outcomes = workload.outcomes(rows["client"], rows["sequence"], rows["reply"])
        bins = ((rows["replied_s"] - started_s) / bin_s).astype(np.int64)
        bin_and_outcome = bins * len(OUTCOMES) + outcomes
        buckets = buckets_of(rows["replied_s"] - rows["sent_s"])
        # A cell packs bin, outcome and bucket into one integer, so that `unique` can count them.
        new_cells, new_counts = np.unique(bin_and_outcome * BUCKETS + buckets, return_counts=True)
        cells.append(new_cells)
        counts.append(new_counts)
    bin_and_outcome, buckets = np.divmod(np.concatenate(cells), BUCKETS)
    return OperationLatencies(
        *np.divmod(bin_and_outcome, len(OUTCOMES)), buckets, np.concatenate(counts)
    )
