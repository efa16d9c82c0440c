"""The marks of an estimate, and the one rule for whether two points differ."""

import math
from typing import get_args

import pytest

from actors.notation.formatting import MISSING_VALUE
from experiments.analysis.estimates.estimate import Estimate, is_at_most
from experiments.analysis.estimates.ratio import Verdict, compare, leading, ranked
from experiments.metrics.run_metrics import run_metrics
from experiments.schema.bottleneck import Bound
from experiments.schema.measures import DIAGNOSTICS, MEASURES, THROUGHPUT
from experiments.text.numbers import relative_text, spelled_out
from tests.support.fake_backend import measured
from tests.support.simulated import point

P99 = "latency_ms_p99"


def p99(value: float, low: float = 0, high: float = 0, **marks: float) -> dict[str, float]:
    """Return a point that is exact, unless it has the interval of three repeats."""
    ends = {f"{P99}_low": low or value, f"{P99}_high": high or value}
    return {P99: value, **ends, "repeats": 3 if low else 1, "noise_share": 0.0, **marks}


@pytest.mark.parametrize(
    ("better", "worse", "verdict"),
    [
        (p99(100), p99(109), Verdict.TIE),
        (p99(100), p99(111), Verdict.BETTER),
        (p99(100, 90, 130), p99(125, 120, 140), Verdict.INCONCLUSIVE),
        (p99(100), p99(50, overloaded=1), Verdict.BETTER),
        (p99(100), p99(200, lower_bound_percentile=95), Verdict.BETTER),
        (p99(100), p99(105, lower_bound_percentile=95), Verdict.INCONCLUSIVE),
        (p99(100, lower_bound_percentile=95), p99(200), Verdict.INCONCLUSIVE),
    ],
)
def test_a_ratio_and_a_ranking_agree(better: dict, worse: dict, verdict: Verdict) -> None:
    for pair in ((better, worse), (worse, better)):
        assert ranked(pair, P99)[0] is better
        assert len(leading(pair, P99)) == (1 if verdict == Verdict.BETTER else 2)
    assert compare(better, worse, P99).as_measured is verdict
    assert compare(worse, better, P99).as_measured is (
        Verdict.WORSE if verdict.is_clear else verdict
    )


def test_a_ratio_with_a_lower_bound_is_a_bound() -> None:
    exact = p99(100)
    cut_short = p99(200, lower_bound_percentile=95)
    assert relative_text(p99(200), exact, P99) == "2.0 times"
    assert relative_text(cut_short, exact, P99) == "at least 2 times"
    assert relative_text(exact, cut_short, P99) == "at most 0.5 times"
    assert relative_text(cut_short, cut_short, P99) == MISSING_VALUE
    assert relative_text(p99(200, overloaded=1), exact, P99) == MISSING_VALUE


def test_only_a_known_latency_is_within_a_bound() -> None:
    points = p99(10), p99(10, overloaded=1), p99(10, lower_bound_percentile=99), p99(math.nan)
    assert [is_at_most(each, P99, 20) for each in points] == [True, False, False, False]


def test_zero_throughput_does_not_tie_for_the_best() -> None:
    assert leading([{THROUGHPUT: 0.0}, {THROUGHPUT: 100.0}], THROUGHPUT) == [{THROUGHPUT: 100.0}]


def test_a_low_throughput_is_not_shown_as_zero() -> None:
    assert float(Estimate.of({THROUGHPUT: 0.05}, THROUGHPUT).number) == 0.05


def test_every_computed_column_is_declared() -> None:
    """Otherwise, results that are older than the column could not be read."""
    config = point(network_delay_ms=1)
    undeclared = run_metrics(config, measured(config).tables).keys() - {*MEASURES, *DIAGNOSTICS}
    assert undeclared == {"service_ms_p95", "service_ms_p999"}, "all results have these two"


TRUE_VALUES = {"exact": [6], "at least": [6, 12], "at most": [6, 3], "unknown": [3, 6, 12]}
"""What the true value may be if 6 was measured."""


@pytest.mark.parametrize("above", get_args(Bound))
@pytest.mark.parametrize("below", get_args(Bound))
def test_a_ratio_may_deviate_exactly_where_its_parts_allow(above: Bound, below: Bound) -> None:
    ratio = Estimate.single(6, above).over(Estimate.single(6, below))
    possible = [a / b for a in TRUE_VALUES[above] for b in TRUE_VALUES[below]]
    assert ratio.value == 1
    assert ratio.may_be_higher == (max(possible) > 1)
    assert ratio.may_be_lower == (min(possible) < 1)


def test_only_an_exact_value_is_written_as_a_plain_number() -> None:
    texts = {bound: spelled_out(Estimate.single(6, bound), str) for bound in get_args(Bound)}
    assert texts["exact"] == "6"
    assert len(set(texts.values())) == len(texts)
