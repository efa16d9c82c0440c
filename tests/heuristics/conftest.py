"""Fixtures: the part of a corpus that this run scores."""

import pytest

from tests.heuristics.scoring import Corpus


@pytest.fixture
def corpus(request: pytest.FixtureRequest) -> Corpus:
    """Return the corpus of `scored_on`. Without `--long`, return its first case, which must hit."""
    whole = request.param
    return whole if request.config.getoption("--long") else Corpus(whole.cases[:1], misses_max=0)
