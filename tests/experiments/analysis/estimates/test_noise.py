"""The one test for whether two values differ: how often it errs, and what it assumes."""

from functools import cache

import numpy as np
import pandas as pd
import pytest

from experiments.analysis.estimates.estimate import contrast
from experiments.analysis.estimates.intervals import ratio
from experiments.analysis.estimates.points import aggregate_repeats, medians
from experiments.analysis.estimates.speedups import gain_over
from experiments.schema.measures import THROUGHPUT
from experiments.schema.rows import Point, points_in
from tests.support.results.result_set import runs_of

DRAWS = 4000
REPEATS = [(1, 1), (2, 2), (3, 3), (5, 5), (10, 10), (1, 2), (1, 3), (1, 10), (2, 5), (3, 10)]
SIMULATED = {"backend": "simulation", "service": "null", "leader_changes": 0.0}
EXACT_RUN = {"throughput_error_share": 0.005, "burst_share": 0.005, "completed": 10_000.0}


@cache
def drawn(side: int, repeats: int, median: float = 1.0, noise: float = 0.1) -> list[Point]:
    """Return `DRAWS` points, whose runs are normally distributed."""
    values = median * np.random.default_rng([side, repeats]).normal(1, noise, DRAWS * repeats)
    runs = pd.DataFrame({"draw": np.arange(len(values)) // repeats, THROUGHPUT: values})
    return points_in(medians(runs, ["draw"], [THROUGHPUT]))


def share_called(verdict: str, ones: list[Point], others: list[Point]) -> float:
    verdicts = [contrast(*pair, THROUGHPUT).verdict for pair in zip(ones, others, strict=True)]
    return verdicts.count(verdict) / DRAWS


def point_of(*throughputs: float, **columns: object) -> Point:
    runs = runs_of(("jpaxos",), clients=(100,), repeats=len(throughputs))
    (point,) = points_in(aggregate_repeats(runs.assign(throughput_rps=throughputs, **columns)))
    return point


@pytest.mark.parametrize(("few", "many"), REPEATS)
def test_of_two_equal_protocols_one_is_ahead_in_at_most_5_percent(few: int, many: int) -> None:
    assert share_called("ahead", drawn(0, few), drawn(1, many)) <= 0.05


@pytest.mark.parametrize(("few", "many"), REPEATS)
def test_the_interval_of_a_ratio_contains_the_true_one_in_95_percent(few: int, many: int) -> None:
    pairs = zip(drawn(0, few), drawn(1, many), strict=True)
    ratios = [ratio(*pair, THROUGHPUT) for pair in pairs]
    assert np.mean([times.low <= 1 <= times.high for times in ratios]) >= 0.95


@pytest.mark.parametrize(("few", "many"), REPEATS)
def test_a_gain_of_two_is_nearly_always_stated(few: int, many: int) -> None:
    assert share_called("ahead", drawn(0, few), drawn(1, many, median=2.0)) >= 0.98


@pytest.mark.parametrize(("noise", "share_max"), [(0.2, 0.05), (0.3, 0.1)])
def test_many_quiet_repeats_lend_no_confidence_to_two_noisy_ones(
    noise: float, share_max: float
) -> None:
    """At three times the prior, two repeats underestimate their variance, so 5% is exceeded."""
    assert share_called("ahead", drawn(0, 2, noise=noise), drawn(1, 10, noise=0.02)) <= share_max


@pytest.mark.parametrize("repeats", [1, 2, 3])
def test_a_gain_of_a_quarter_is_rarely_called_a_tie(repeats: int) -> None:
    assert share_called("equal", drawn(0, repeats), drawn(1, repeats, median=1.25)) <= 0.025


def test_three_quiet_repeats_of_equal_protocols_usually_tie() -> None:
    assert share_called("equal", drawn(0, 3, noise=0.02), drawn(1, 3, noise=0.02)) >= 0.9


@pytest.mark.parametrize(
    ("slower", "faster", "columns", "verdict"),
    [
        ([100], [200], {}, "ahead"),
        ([100], [101], {}, "unclear"),
        ([100], [109], SIMULATED, "equal"),
        ([100], [130], {}, "unclear"),
        ([99, 100, 101], [119, 120, 121], {}, "ahead"),
        ([70, 100, 130], [90, 120, 150], {}, "unclear"),
        ([100], [111], SIMULATED, "ahead"),
        ([100], [111], SIMULATED | {"protocol": "raft in 5x3"}, "ahead"),
        ([100], [120], SIMULATED | {"protocol": "raft", "leader_changes": 1.0}, "unclear"),
        ([100], [120], SIMULATED | EXACT_RUN | {"jitter_ms": 1.0}, "ahead"),
        ([100], [120], SIMULATED | EXACT_RUN | {"jitter_ms": 1.0, "burst_share": 0.1}, "unclear"),
        ([100], [120], SIMULATED | EXACT_RUN | {"faults": "1..2 kill host 0"}, "unclear"),
        ([100], [120], EXACT_RUN, "unclear"),
    ],
)
def test_a_verdict_depends_on_what_is_random(
    slower: list[float], faster: list[float], columns: dict, verdict: str
) -> None:
    one, other = point_of(*slower, **columns), point_of(*faster, **columns)
    assert contrast(one, other, THROUGHPUT).verdict == verdict
    assert gain_over(one, other).verdict == gain_over(other, one).verdict == verdict


@pytest.mark.parametrize("faster", [103.0, 107.0, 109.0, 115.0])
def test_points_with_a_precision_differ_if_their_intervals_do_not_overlap(faster: float) -> None:
    one = point_of(99, 100, 101, precision=5.0)
    other = point_of(faster - 1, faster, faster + 1, precision=5.0)
    are_apart = other["throughput_rps_low"] > one["throughput_rps_high"]
    assert (ratio(other, one, THROUGHPUT).low > 1) == are_apart


def test_a_repeat_without_replies_leaves_a_ratio_open() -> None:
    assert contrast(point_of(0, 100, 100), point_of(150), THROUGHPUT).verdict == "unclear"


@pytest.mark.parametrize(("tail", "verdict"), [(1.2, "ahead"), (3.0, "unclear")])
def test_one_simulation_shows_its_median_latency_if_requests_take_equally_long(
    tail: float, verdict: str
) -> None:
    open_loop = SIMULATED | {"arrival_rate_rps": 100.0}
    one, other = (
        point_of(100, latency_ms_p50=median_ms, latency_ms_p99=tail * median_ms, **open_loop)
        for median_ms in (1.0, 1.25)
    )
    assert contrast(one, other, "latency_ms_p50").verdict == verdict
    assert contrast(one, other, "latency_ms_p99").verdict == "unclear"


@pytest.mark.parametrize(
    ("columns", "share", "times", "verdict"),
    [
        (SIMULATED, 0.02, 1.15, "ahead"),
        (SIMULATED, 0.3, 1.15, "unclear"),
        (SIMULATED | {"jitter_ms": 1.0}, 0.05, 1.0, "equal"),
        (SIMULATED | {"jitter_ms": 1.0}, 0.05, 1.25, "ahead"),
        (SIMULATED | {"jitter_ms": 1.0}, np.nan, 1.25, "unclear"),
        ({}, 0.05, 1.25, "unclear"),
        ({}, 0.05, 2.0, "ahead"),
        ({}, 1.0, 2.0, "unclear"),
    ],
)
def test_single_runs_differ_in_their_p99_only_beyond_their_intervals(
    columns: dict, share: float, times: float, verdict: str
) -> None:
    one, other = (
        point_of(100, latency_ms_p99=p99_ms, p99_interval_share=share, **columns)
        for p99_ms in (10.0, 10 * times)
    )
    assert contrast(one, other, "latency_ms_p99").verdict == verdict


def test_identical_repeats_do_not_narrow_a_p99_interval() -> None:
    one, other = (
        point_of(100, 100, 100, latency_ms_p99=p99_ms, p99_interval_share=0.2, **SIMULATED)
        for p99_ms in (10.0, 11.5)
    )
    assert contrast(one, other, "latency_ms_p99").verdict == "unclear"
