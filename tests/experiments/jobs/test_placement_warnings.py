"""The warnings about a cluster with too few nodes."""

import pytest

from actors.cluster.demand import RayNode
from experiments.jobs.placement_warnings import placement_warnings
from experiments.suite import RunConfig


@pytest.mark.parametrize(
    ("nodes", "words"),
    [(0, "will fail"), (4, "5 hosts will share 4 nodes"), (5, "clients will share"), (6, "")],
)
def test_the_point_that_fits_worst_is_named(nodes: int, words: str) -> None:
    points = [RunConfig(replicas=3), RunConfig(replicas=5)]
    cluster = {str(number): RayNode({}, 8) for number in range(nodes)}
    warnings = list(placement_warnings(points, cluster))
    assert [words in warning for warning in warnings] == ([True] if words else [])
