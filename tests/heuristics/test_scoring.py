"""A score tolerates the recorded misses, and nothing else."""

import pytest

from tests.heuristics.scoring import Corpus

CASES = [{"miss": None}, {"miss": "too slow"}, {"miss": "too slow"}]


def test_the_miss_rate_may_not_rise() -> None:
    Corpus(CASES, misses_max=2).score(lambda case: case["miss"])
    with pytest.raises(AssertionError):
        Corpus(CASES, misses_max=1).score(lambda case: case["miss"])


def test_a_failed_assertion_never_counts_as_a_miss() -> None:
    def unsafe(case):
        raise AssertionError("diverged")

    with pytest.raises(AssertionError, match="diverged"):
        Corpus(CASES, misses_max=3).score(unsafe)
