"""Two curves say at which measured rates each has the lower median, and whether they cross."""

import pytest

from experiments.analysis.curves.curve import Curve
from tests.support.curves import curve_of, overloaded_at, point_at

RATES_RPS = [100, 180, 240, 270]
FLAT = curve_of(dict.fromkeys(RATES_RPS, 20.0))


def with_p99s(*p99s_ms: float) -> Curve:
    return curve_of(dict(zip(RATES_RPS, p99s_ms, strict=False)), peak_rps=300)


@pytest.mark.parametrize(
    ("p99s_ms", "crossover_rps"),
    [
        ((10, 12, 20, 40), [240]),
        ((10, 20, 20.2, 40), [180]),
        ((10, 12, 40, 60), [180, 240]),
        ((40, 10, 40, 60), [180, 240]),
    ],
)
def test_the_crossover_is_as_exact_as_the_rates_allow(p99s_ms, crossover_rps) -> None:
    lead = FLAT.against(with_p99s(*p99s_ms))
    assert (lead.is_first, lead.crossover_rps) == (True, crossover_rps)


@pytest.mark.parametrize(("p99_ms", "crossover_rps"), [(30, [100, 240]), (21, [180])])
def test_a_noisy_rate_widens_the_bracket_unless_its_medians_meet(p99_ms, crossover_rps) -> None:
    noisy = Curve([point_at(100, 10), point_at(180, p99_ms, noise_share=1.0), point_at(240, 40)])
    assert FLAT.against(noisy).crossover_rps == crossover_rps


def test_a_lower_peak_or_an_overload_is_no_crossover() -> None:
    lower = Curve([point_at(100, 10), point_at(180, 12), overloaded_at(240)], peak_rps=250)
    lead = lower.against(FLAT)
    assert (lead.is_first, lead.lower_rps, lead.crossover_rps) == (True, [100, 180], ())


def test_a_lower_median_counts_even_where_it_is_not_conclusive() -> None:
    lead = FLAT.against(with_p99s(21, 21.5, 30, 40))
    assert (lead.lower_rps, lead.clear_rps, lead.crossover_rps) == (RATES_RPS, [240, 270], ())


def test_one_shared_rate_is_no_curve() -> None:
    assert FLAT.against(with_p99s(10)) is None
