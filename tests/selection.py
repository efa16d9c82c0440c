"""Chooses the tests of `make test` and `make test-long`.

Without `--long`, tests marked `long` are left out. Of the variants of a test marked
`sampled(every=5, first=2)`, only the third, the eighth and so on run.

Release tests have their own targets, and run only if `-m` names their marker.
"""

from collections import Counter
from collections.abc import Iterator, Sequence

import pytest

RELEASE_MARKERS = "mutant_hunt", "published"


def release_tests(items: Sequence[pytest.Item], marker_expression: str) -> Iterator[pytest.Item]:
    """Yield the release tests that the expression of `-m` does not ask for."""
    unnamed = [name for name in RELEASE_MARKERS if name not in marker_expression]
    return (item for item in items if any(map(item.get_closest_marker, unnamed)))


def long_tests(items: Sequence[pytest.Item]) -> Iterator[pytest.Item]:
    """Yield the tests that only `--long` runs."""
    variants: Counter[str] = Counter()
    for item in items:
        function = item.nodeid.partition("[")[0]
        sample = item.get_closest_marker("sampled")
        is_left_out = sample and not _is_in_sample(variants[function], **sample.kwargs)
        if is_left_out or item.get_closest_marker("long"):
            yield item
        variants[function] += 1


def _is_in_sample(variant: int, every: int, first: int = 0) -> bool:
    return variant % every == first
