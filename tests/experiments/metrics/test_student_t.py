"""The quantiles of simultaneous intervals match the published tables."""

import pytest

from experiments.metrics.student_t import simultaneous_t


@pytest.mark.parametrize(
    ("freedom", "intervals", "tabulated"),
    [(4, 1, 2.776), (1, 5, 63.657), (2, 5, 9.925), (4, 5, 4.604), (10, 10, 3.581), (30, 5, 2.750)],
)
def test_each_interval_gets_its_share_of_the_error_rate(
    freedom: int, intervals: int, tabulated: float
) -> None:
    assert simultaneous_t(freedom, intervals) == pytest.approx(tabulated, rel=1e-3)
