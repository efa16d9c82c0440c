"""Chooses the tests of `make test`. With `--long`, as in `make test-long`, all tests run.

It leaves out the tests that are marked `long`. Of the variants of a test that is marked
`sampled(every=5, first=2)`, it runs only the third, the eighth and so on.
"""

from collections import Counter
from collections.abc import Iterator, Sequence

import pytest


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
