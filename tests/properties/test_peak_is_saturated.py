"""A run counts as a peak only if it saturates a resource or reaches the computed capacity."""

import pytest

from experiments.metrics.bottlenecks.detection import is_at_capacity
from experiments.schema.bottleneck import SATURATED_SHARE, is_peak
from tests.properties.drawn import Draw, loaded, row, steady
from tests.support.simulated import point


@pytest.mark.system
def test_a_peak_is_saturated(draw: Draw) -> None:
    run = row(point(**steady(loaded(draw))), with_cause=True)
    assert (run["outcome"], run["safety"]) == ("ok", "ok")
    assert run["busiest_share"] >= SATURATED_SHARE or is_at_capacity(run) or not is_peak(run)
