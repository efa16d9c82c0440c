"""Neither a quarter nor four times a chosen window is much better."""

import pytest

from experiments.runner.simulated.window_pilots import with_piloted_windows
from tests.benchmarks.windows import misses
from tests.heuristics.scoring import Corpus, scored_on
from tests.properties.drawn import PATIENT, Settings
from tests.support.simulated import point


def better_windows(load: Settings) -> str | None:
    return "; ".join(misses(with_piloted_windows(point(**load, **PATIENT)))) or None


@pytest.mark.long
@scored_on("free_windows", misses=1, of=10)
def test_no_other_window_is_much_better(corpus: Corpus) -> None:
    corpus.score(better_windows)
