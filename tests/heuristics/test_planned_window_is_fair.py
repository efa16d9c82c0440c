"""No combination of windows from 1 to 64 is much better than the chosen one."""

import pytest

from experiments.runner.simulated.window_pilots import with_piloted_windows
from tests.benchmarks.windows import full_scan, measure, miss, with_fixed_length
from tests.heuristics.scoring import Corpus, scored_on
from tests.properties.drawn import PATIENT, Settings
from tests.support.simulated import point


def better_windows(load: Settings) -> str | None:
    config = with_piloted_windows(with_fixed_length(point(**load, **PATIENT)))
    return miss(measure(config), full_scan(config))


@pytest.mark.long
@scored_on("free_windows", misses=0, of=10)
def test_no_other_window_is_much_better(corpus: Corpus) -> None:
    corpus.score(better_windows)
