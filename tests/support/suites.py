"""Chooses which run of a suite comes first. The seed of a suite determines the order of runs."""

import itertools
from collections.abc import Callable, Sequence
from pathlib import Path

from experiments.suite import expand, load_suite
from experiments.suite.run_config import RunConfig


def begin_with(
    suite: Path, is_first: Callable[[RunConfig], bool], overrides: Sequence[str]
) -> list[str]:
    """Return `overrides` with a seed for which the first run satisfies `is_first`."""
    for seed in itertools.count():
        seeded = [*overrides, f"seed={seed}"]
        if is_first(expand(load_suite(str(suite), seeded))[0].config):
            return seeded
    raise AssertionError
