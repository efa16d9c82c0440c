"""Neither a quarter nor four times a chosen window is much better, in 9 of 10 settings."""

from collections.abc import Iterator
from itertools import islice

import pytest

from experiments.runner.simulated.pilots import with_piloted_windows
from tests.benchmarks.windows import generated, misses
from tests.laws.drawn import Draw

pytestmark = [pytest.mark.slow, pytest.mark.long]


def test_no_other_window_is_much_better(draws: Iterator[Draw]) -> None:
    """Even if 1 setting in 10 misses, 3 of 5 do so by chance in under 1% of test runs."""
    found = [misses(with_piloted_windows(generated(draw))) for draw in islice(draws, 5)]
    assert sum(map(bool, found)) <= 2, found
