"""A ratio has two or three digits, and rounding never makes a bound claim more."""

import pytest

from experiments.schema.bottleneck import Bound
from experiments.text.numbers import times_text


@pytest.mark.parametrize(
    ("times", "bound", "text"),
    [
        *((0.0, "exact", "0.00"), (0.0432, "exact", "0.043"), (0.999, "exact", "1.00")),
        *((1.234, "exact", "1.23"), (3.453, "exact", "3.5"), (9.97, "exact", "10")),
        *((1234.0, "exact", "1,200"), (3.453, "at least", "3.4"), (3.41, "at most", "3.5")),
        *((0.29, "at least", "0.29"), (1.1, "at most", "1.10")),
    ],
)
def test_a_ratio_is_rounded_to_its_safe_side(times: float, bound: Bound, text: str) -> None:
    assert times_text(times, bound) == text
