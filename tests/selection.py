"""Sorts the tests into tiers, by completing their markers.

- `make test` runs `-m "not system"`.
- `make test-system` runs `-m system`, which includes all tests with Ray, a test bed or a browser.
- `make test-long` runs `--long -m long`: the tests that `--long` adds or gives other inputs.

Of the variants of a test marked `sampled(every=5, first=2)`, all but the third, the eighth and so
on are long. Tests marked `release` run only if `-m` names that marker.
"""

from collections import Counter
from collections.abc import Sequence

import pytest
from hypothesis import is_hypothesis_test

from tests.scheduling import group_of

_WIDENED_FIXTURES = {"draw", "fresh_seeds", "corpus"}
"""The fixtures that give other inputs with `--long`."""


def mark_tiers(items: Sequence[pytest.Item], config: pytest.Config) -> None:
    """Add the markers `system` and `long` where other markers or fixtures imply them."""
    variants: Counter[str] = Counter()
    for item in items:
        function = item.nodeid.partition("[")[0]
        sample = item.get_closest_marker("sampled")
        is_left_out = sample and not _is_in_sample(variants[function], **sample.kwargs)
        variants[function] += 1
        if is_left_out or (config.getoption("--long") and _is_widened(item)):
            item.add_marker("long")
        if group_of(item):
            item.add_marker("system")


def is_requested(item: pytest.Item, config: pytest.Config) -> bool:
    """Return whether a test may run. Long tests and release tests run only on request."""
    if any("::" in each for each in config.args):
        return True
    if item.get_closest_marker("release"):
        return "release" in config.getoption("markexpr")
    return config.getoption("--long") or not item.get_closest_marker("long")


def _is_in_sample(variant: int, every: int, first: int = 0) -> bool:
    return variant % every == first


def _is_widened(item: pytest.Function) -> bool:
    return is_hypothesis_test(item.obj) or not _WIDENED_FIXTURES.isdisjoint(item.fixturenames)
