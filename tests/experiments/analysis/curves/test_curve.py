"""A curve's readings are measured or interpolated, and never extrapolated, whatever its shape."""

import math
from itertools import pairwise
from random import Random

import pytest

from experiments.analysis.curves.curve import Curve
from experiments.analysis.estimates.estimate import INTERPOLATED_MEASURES, Estimate
from experiments.analysis.estimates.noise import Noise
from experiments.schema.measures import MEDIAN, P99, THROUGHPUT
from tests.support.curves import curve_of, overloaded_at, point_at

SHAPES = {
    "queueing": lambda load, _: 10 / (1 - load),
    "flat": lambda *_: 10.0,
    "falling": lambda load, _: 100 - 90 * load,
    "batch delay": lambda load, _: 2 / load + 10 / (1 - load),
    "cliff": lambda load, _: 20.0 if load < 0.6 else 89.0,
    "noisy": lambda load, random: random.lognormvariate(0, 0.3) * 10 / (1 - load / 2),
}
"""The p99 at a share of the peak."""


def generated(shape: str, seed: int) -> Curve:
    """Return a curve of 2 to 8 rates in any order. Its peak may be unknown, or too low."""
    random = Random(seed)
    rates_rps = random.sample(range(20, 960, 10), random.randint(2, 8))
    p99s_ms = {rate: SHAPES[shape](rate / 1000, random) for rate in rates_rps}
    return curve_of(p99s_ms, random.choice([1000.0, 1000.0, 900.0, math.inf]))


@pytest.fixture(params=SHAPES)
def curves(request: pytest.FixtureRequest) -> list[Curve]:
    return [generated(request.param, seed) for seed in range(25)]


def limits_ms(curve: Curve) -> list[float]:
    return [factor * point[P99] for point in curve.points for factor in (0.9, 1, 1.1)]


def test_a_measured_rate_reads_as_measured(curves: list[Curve]) -> None:
    for curve in curves:
        assert all(curve.at(point["arrival_rate_rps"]) is point for point in curve.points)


def test_nothing_is_read_beyond_the_measured_rates(curves: list[Curve]) -> None:
    for curve in curves:
        first, *_, last = (point["arrival_rate_rps"] for point in curve.points)
        for rate_rps in first - 1, last + 1, 2000:
            reading = Estimate.of(curve.at(rate_rps), P99)
            assert math.isnan(reading.value)
            assert reading.is_overloaded == (rate_rps > curve.peak_rps)


def test_an_interpolated_value_is_between_its_neighbours_and_less_certain(
    curves: list[Curve],
) -> None:
    for curve in curves:
        for lower, upper in pairwise(curve.points):
            point = curve.at((lower["arrival_rate_rps"] + upper["arrival_rate_rps"]) / 2)
            for measure in MEDIAN, P99:
                least, most = sorted([lower[measure], upper[measure]])
                value, low, high = Estimate.of(point, measure).interval
                assert measure in point[INTERPOLATED_MEASURES]
                assert least - 1e-9 <= value <= most + 1e-9
                assert low < value < high
                assert Noise.of(point, measure).variance > Noise.of(lower, measure).variance


def test_the_highest_rate_meets_the_limit_and_all_higher_ones_miss_it(curves: list[Curve]) -> None:
    for curve in curves:
        p99s_ms = {point["arrival_rate_rps"]: point[P99] for point in curve.points}
        for limit_ms in limits_ms(curve):
            reading = curve.within(limit_ms)
            met_rps = [rate for rate, p99_ms in p99s_ms.items() if p99_ms <= limit_ms]
            assert reading.met_rps == max(met_rps, default=0)
            higher_rps = [rate for rate in p99s_ms if rate > reading.met_rps]
            assert reading.missed_rps == min([*higher_rps, curve.peak_rps])
            assert (reading.crossing is not None) == bool(met_rps and higher_rps)


def test_the_crossing_has_the_p99_of_the_limit(curves: list[Curve]) -> None:
    for curve in curves:
        for limit_ms in limits_ms(curve):
            reading = curve.within(limit_ms)
            if reading.crossing:
                rate_rps, low_rps, high_rps = Estimate.of(reading.crossing, THROUGHPUT).interval
                assert reading.met_rps <= rate_rps == reading.crossing_rps
                assert curve.sustained[0]["arrival_rate_rps"] <= low_rps <= rate_rps <= high_rps
                assert low_rps < high_rps
                assert THROUGHPUT in reading.crossing[INTERPOLATED_MEASURES]
                # The rate has three digits.
                p99s_ms = [curve.at(rate_rps + step)[P99] for step in (-0.5, 0, 0.5)]
                known_ms = [each for each in p99s_ms if each > 0]
                assert min(known_ms) <= limit_ms <= max(known_ms)


def test_a_looser_limit_never_gives_a_lower_rate(curves: list[Curve]) -> None:
    for curve in curves:
        readings = map(curve.within, sorted(limits_ms(curve)))
        rates_rps = [each.crossing_rps or each.met_rps for each in readings]
        assert rates_rps == sorted(rates_rps)


def test_the_order_of_two_curves_does_not_matter(curves: list[Curve]) -> None:
    for curve in curves:
        other = curve_of({point["arrival_rate_rps"]: 25.0 for point in curve.points})
        lead, reverse = curve.against(other), other.against(curve)
        assert lead == (reverse and reverse._replace(is_first=not reverse.is_first))
        assert curve.against(curve) is None


def test_a_queue_is_interpolated_exactly() -> None:
    curve = curve_of({100: 10 / 0.9, 900: 10 / 0.1})
    assert curve.at(750)[P99] == pytest.approx(40)
    assert curve.within(20).crossing_rps == 500


def test_a_bend_widens_the_interval_between_equal_neighbours() -> None:
    def width(p99s_ms: dict[float, float]) -> float:
        estimate = Estimate.of(curve_of(p99s_ms).at(400), P99)
        return estimate.high / estimate.low

    assert width({100: 60, 300: 20, 500: 20, 700: 60}) > 2 * width({300: 20, 500: 20})


def test_nothing_is_interpolated_towards_an_overloaded_rate() -> None:
    curve = Curve([point_at(100, 10), overloaded_at(500), point_at(600, 50)], 1000)
    assert math.isnan(curve.at(300)[P99])
    assert math.isnan(curve.at(550)[P99])
    reading = curve.within(20)
    assert (reading.met_rps, reading.missed_rps, reading.crossing) == (100, 500, None)


def test_a_lower_bound_carries_over_to_an_interpolated_value() -> None:
    curve = Curve([point_at(100, 10), point_at(500, 50, lower_bound_percentile=99.0)])
    bounds = [Estimate.of(curve.at(150), measure).bound for measure in (MEDIAN, P99)]
    assert bounds == ["exact", "at least"]


def test_the_interval_of_a_limit_that_only_high_rates_meet_stays_among_them() -> None:
    curve = curve_of({6: 114.0, 100: 89.0, 204: 56.7, 216: 59.9, 226: 61.0, 272: 90.6}, 308.0)
    estimate = Estimate.of(curve.within(60).met, THROUGHPUT)
    assert 204 <= estimate.low <= estimate.value == 216
    assert Noise.of(curve.within(60).met, THROUGHPUT).standard_error < 0.2


def test_nothing_is_interpolated_between_hosts_with_and_without_a_quota() -> None:
    light, *others = curve_of({100: 1.0, 600: 50.0, 800: 90.0}, 1000.0).points
    curve = Curve([light, *(each | {"soft_quota_cores": 0.2} for each in others)], 1000.0)
    assert math.isnan(curve.at(300)[P99])
    assert 50 < curve.at(700)[P99] < 90
    assert (curve.within(10).met_rps, curve.within(10).crossing) == (100, None)
