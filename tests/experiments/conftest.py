"""The Ray cluster, with a dashboard, that the tests of this package share."""

from collections.abc import Iterator
from typing import TYPE_CHECKING

import pytest

if TYPE_CHECKING:
    from tests.support.ray_head import Head


@pytest.fixture(scope="package")
def head() -> Iterator[Head]:
    """Return a cluster of one node."""
    from tests.support import ray_head  # Imports Ray, which takes seconds.

    with ray_head.head() as started:
        yield started
