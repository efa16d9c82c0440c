"""The one test for whether two values differ: how often it errs, and what it assumes."""

from functools import cache

import numpy as np
import pandas as pd
import pytest

from experiments.analysis.estimates.estimate import Estimate
from experiments.analysis.estimates.noise import with_pooled_prior
from experiments.analysis.estimates.points import aggregate_repeats, medians
from experiments.analysis.estimates.ratio import Verdict, compare, times_of
from experiments.analysis.estimates.speedups import speedup
from experiments.schema.measures import THROUGHPUT
from experiments.schema.rows import Point, points_in
from tests.support.results.result_set import runs_of

BETTER, WORSE, TIE, INCONCLUSIVE = Verdict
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


def share_called(wanted: set[Verdict], ones: list[Point], others: list[Point]) -> float:
    verdicts = [compare(*pair, THROUGHPUT).as_measured for pair in zip(ones, others, strict=True)]
    return sum(verdict in wanted for verdict in verdicts) / DRAWS


def point_of(*throughputs: float, **columns: object) -> Point:
    runs = runs_of(("jpaxos",), clients=(100,), repeats=len(throughputs))
    (point,) = points_in(aggregate_repeats(runs.assign(throughput_rps=throughputs, **columns)))
    return point


@pytest.mark.parametrize(("few", "many"), REPEATS)
def test_equal_protocols_have_a_false_winner_in_at_most_5_percent_of_draws(
    few: int, many: int
) -> None:
    assert share_called({BETTER, WORSE}, drawn(0, few), drawn(1, many)) <= 0.05


@pytest.mark.parametrize(("few", "many"), REPEATS)
def test_a_ratio_interval_has_95_percent_coverage(few: int, many: int) -> None:
    pairs = zip(drawn(0, few), drawn(1, many), strict=True)
    ratios = [times_of(*pair, THROUGHPUT) for pair in pairs]
    assert np.mean([times.low <= 1 <= times.high for times in ratios]) >= 0.95


@pytest.mark.system
@pytest.mark.parametrize("noise", [0.02, 0.1, 0.2])
def test_the_best_of_four_ratios_with_pooled_priors_has_95_percent_coverage(noise: float) -> None:
    def pooled(side: int, first: int) -> list[Point]:
        points = drawn(side, 2, noise=noise)[first : first + 4]
        return points_in(with_pooled_prior(pd.DataFrame(points)))

    def best_ratio(first: int) -> Estimate:
        pairs = zip(pooled(0, first), pooled(1, first), strict=True)
        return max(times_of(*pair, THROUGHPUT, choices=4) for pair in pairs)

    best = map(best_ratio, range(0, 1200, 4))
    assert np.mean([times.low <= 1 <= times.high for times in best]) >= 0.95


def test_a_disturbed_point_does_not_widen_the_intervals_of_the_others() -> None:
    quiet = pd.DataFrame(drawn(0, 2, noise=0.02)[:3])
    wild = {f"{THROUGHPUT}_low": 0.4, f"{THROUGHPUT}_high": 1.0, "disturbance": 1.4}
    with_disturbed = pd.concat([quiet, quiet[:1].assign(**wild)], ignore_index=True)

    prior = "throughput_noise_share"
    expected = with_pooled_prior(quiet)[prior].tolist()
    assert with_pooled_prior(with_disturbed)[prior][:3].tolist() == expected


@pytest.mark.parametrize(("few", "many"), REPEATS)
def test_a_twofold_speedup_is_nearly_always_stated(few: int, many: int) -> None:
    assert share_called({WORSE}, drawn(0, few), drawn(1, many, median=2.0)) >= 0.98


@pytest.mark.parametrize(("noise", "share_max"), [(0.2, 0.05), (0.3, 0.1)])
def test_many_quiet_repeats_lend_no_confidence_to_two_noisy_ones(
    noise: float, share_max: float
) -> None:
    """At three times the prior, two repeats underestimate their variance, so 5% is exceeded."""
    assert (
        share_called({BETTER, WORSE}, drawn(0, 2, noise=noise), drawn(1, 10, noise=0.02))
        <= share_max
    )


@pytest.mark.parametrize("repeats", [1, 2, 3])
def test_a_25_percent_speedup_is_rarely_called_a_tie(repeats: int) -> None:
    assert share_called({TIE}, drawn(0, repeats), drawn(1, repeats, median=1.25)) <= 0.025


def test_three_quiet_repeats_of_equal_protocols_usually_tie() -> None:
    assert share_called({TIE}, drawn(0, 3, noise=0.02), drawn(1, 3, noise=0.02)) >= 0.9


@pytest.mark.parametrize(
    ("slower", "faster", "columns", "verdict"),
    [
        ([100], [200], {}, BETTER),
        ([100], [101], {}, INCONCLUSIVE),
        ([100], [109], SIMULATED, TIE),
        ([100], [130], {}, INCONCLUSIVE),
        ([99, 100, 101], [119, 120, 121], {}, BETTER),
        ([70, 100, 130], [90, 120, 150], {}, INCONCLUSIVE),
        ([100], [111], SIMULATED, BETTER),
        ([100], [111], SIMULATED | {"protocol": "raft in 5x3"}, BETTER),
        ([100], [120], SIMULATED | {"protocol": "raft", "leader_changes": 1.0}, INCONCLUSIVE),
        ([100], [120], SIMULATED | EXACT_RUN | {"jitter_ms": 1.0}, BETTER),
        (
            [100],
            [120],
            SIMULATED | EXACT_RUN | {"jitter_ms": 1.0, "burst_share": 0.1},
            INCONCLUSIVE,
        ),
        ([100], [120], SIMULATED | EXACT_RUN | {"faults": "1..2 kill host 0"}, INCONCLUSIVE),
        ([100], [120], EXACT_RUN, INCONCLUSIVE),
    ],
)
def test_a_verdict_depends_on_what_is_random(
    slower: list[float], faster: list[float], columns: dict, verdict: Verdict
) -> None:
    one, other = point_of(*slower, **columns), point_of(*faster, **columns)
    assert compare(other, one, THROUGHPUT).as_measured == verdict
    assert speedup(other, one).as_measured is verdict
    assert speedup(one, other).as_measured is (WORSE if verdict.is_clear else verdict)


@pytest.mark.parametrize("faster", [103.0, 107.0, 109.0, 115.0])
def test_points_with_a_precision_differ_if_their_intervals_do_not_overlap(faster: float) -> None:
    one = point_of(99, 100, 101, precision=5.0)
    other = point_of(faster - 1, faster, faster + 1, precision=5.0)
    are_apart = other["throughput_rps_low"] > one["throughput_rps_high"]
    assert (times_of(other, one, THROUGHPUT).low > 1) == are_apart


def test_a_repeat_without_replies_makes_a_ratio_inconclusive() -> None:
    assert compare(point_of(0, 100, 100), point_of(150), THROUGHPUT).as_measured == INCONCLUSIVE


@pytest.mark.parametrize(("tail", "verdict"), [(1.2, BETTER), (3.0, INCONCLUSIVE)])
def test_one_simulation_shows_its_median_latency_if_requests_take_equally_long(
    tail: float, verdict: Verdict
) -> None:
    open_loop = SIMULATED | {"arrival_rate_rps": 100.0}
    one, other = (
        point_of(100, latency_ms_p50=median_ms, latency_ms_p99=tail * median_ms, **open_loop)
        for median_ms in (1.0, 1.25)
    )
    assert compare(one, other, "latency_ms_p50").as_measured == verdict
    assert compare(one, other, "latency_ms_p99").as_measured == INCONCLUSIVE


@pytest.mark.parametrize(
    ("columns", "share", "times", "verdict"),
    [
        (SIMULATED, 0.02, 1.15, BETTER),
        (SIMULATED, 0.3, 1.15, INCONCLUSIVE),
        (SIMULATED | {"jitter_ms": 1.0}, 0.05, 1.0, TIE),
        (SIMULATED | {"jitter_ms": 1.0}, 0.05, 1.25, BETTER),
        (SIMULATED | {"jitter_ms": 1.0}, np.nan, 1.25, INCONCLUSIVE),
        ({}, 0.05, 1.25, INCONCLUSIVE),
        ({}, 0.05, 2.0, BETTER),
        ({}, 1.0, 2.0, INCONCLUSIVE),
    ],
)
def test_single_runs_differ_in_their_p99_only_beyond_their_intervals(
    columns: dict, share: float, times: float, verdict: Verdict
) -> None:
    one, other = (
        point_of(100, latency_ms_p99=p99_ms, p99_interval_share=share, **columns)
        for p99_ms in (10.0, 10 * times)
    )
    assert compare(one, other, "latency_ms_p99").as_measured == verdict


def test_identical_repeats_do_not_narrow_a_p99_interval() -> None:
    one, other = (
        point_of(100, 100, 100, latency_ms_p99=p99_ms, p99_interval_share=0.2, **SIMULATED)
        for p99_ms in (10.0, 11.5)
    )
    assert compare(one, other, "latency_ms_p99").as_measured == INCONCLUSIVE
