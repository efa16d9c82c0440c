"""Scores a heuristic, or a property that holds only approximately, on a fixed corpus.

A corpus is a file in `corpus` with one case per line. A test records how many cases it misses, and
that number may not rise. A judge returns a miss, and raises an error for anything that must never
happen, such as a safety violation.
"""

import json
from collections.abc import Callable
from pathlib import Path
from typing import NamedTuple

import pytest

from tests.properties.drawn import Settings

Judge = Callable[[Settings], str | None]
"""Returns why a case is a miss, or None for a hit."""


class Corpus(NamedTuple):
    """Fixed cases, and the recorded number of misses among them."""

    cases: list[Settings]
    misses_max: int

    def score(self, judge: Judge) -> None:
        """Assert that the miss rate has not risen. `pytest -rP` shows the current misses."""
        verdicts = enumerate(map(judge, self.cases), 1)
        misses = [f"line {line}: {reason}" for line, reason in verdicts if reason is not None]
        print(f"{len(misses)} of {len(self.cases)} cases miss", *misses, sep="\n")
        assert len(misses) <= self.misses_max, f"recorded misses: {self.misses_max}; now: {misses}"


def scored_on(name: str, *, misses: int, of: int) -> pytest.MarkDecorator:
    """Give a test the first `of` cases of a corpus, as the fixture `corpus`."""
    lines = (Path(__file__).with_name("corpus") / f"{name}.jsonl").read_text().splitlines()
    assert len(lines) >= of, f"{name} has only {len(lines)} cases"
    corpus = Corpus([json.loads(line) for line in lines[:of]], misses)
    return pytest.mark.parametrize("corpus", [corpus], ids=[name], indirect=True)
