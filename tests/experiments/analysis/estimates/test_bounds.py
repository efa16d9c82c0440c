from typing import get_args

import pytest

from experiments.analysis.estimates.bounds import Bounded
from experiments.schema.bottleneck import Bound

TRUE_VALUES = {"exact": [6], "at least": [6, 12], "at most": [6, 3], "unknown": [3, 6, 12]}
"""What the true value may be if 6 was measured."""


@pytest.mark.parametrize("above", get_args(Bound))
@pytest.mark.parametrize("below", get_args(Bound))
def test_a_ratio_may_deviate_exactly_where_its_parts_allow(above: Bound, below: Bound) -> None:
    ratio = Bounded(6, above).over(Bounded(6, below))
    possible = [a / b for a in TRUE_VALUES[above] for b in TRUE_VALUES[below]]
    assert ratio.value == 1
    assert ratio.may_be_higher == (max(possible) > 1)
    assert ratio.may_be_lower == (min(possible) < 1)


def test_only_an_exact_value_is_written_as_a_plain_number() -> None:
    texts = {bound: Bounded(6, bound).qualify("6") for bound in get_args(Bound)}
    assert texts["exact"] == "6"
    assert len(set(texts.values())) == len(texts)
