"""Positions in the log convert to numbers of batches."""

from itertools import accumulate

from hypothesis import given
from hypothesis import strategies as st

from actors.protocols.log.batch_counts import BatchCounts
from actors.protocols.log.log import ENTRY_BYTES, Log

EXACT_BATCHES = 10


@given(st.lists(st.sampled_from([0, 0, 1, 7]), max_size=40), st.integers(0, 40))
def test_recent_and_retained_counts_are_exact_and_no_older_one_seems_recent(
    sizes: list[int], retained: int
) -> None:
    log = Log()
    counts = BatchCounts(log, retained * ENTRY_BYTES, EXACT_BATCHES)
    totals = [0, *accumulate(sizes)]
    for executed, total in enumerate(totals):
        if executed > retained:
            log.skip_to(executed - retained)
        counts.record(executed, total)
    for instance, total in enumerate(totals):
        if instance >= log.first_retained or total >= totals[-1] - EXACT_BATCHES:
            assert counts.below(instance) == total
        else:
            assert counts.below(instance) < totals[-1] - EXACT_BATCHES


def test_the_batches_of_a_snapshot_are_spread_over_its_instances() -> None:
    counts = BatchCounts(Log(), 0, EXACT_BATCHES)
    counts.record(100, 300)
    assert [counts.below(instance) for instance in (0, 50, 100, 200)] == [0, 150, 300, 300]
