import math

import numpy as np
import pandas as pd
import pytest

from experiments.analysis.estimates.points import medians
from experiments.analysis.estimates.precision import Exactness, exactness, reaches_apart
from experiments.suite.randomness import is_random
from experiments.suite.run_config import RunConfig
from tests.benchmarks.precision.coverage import DEVIATIONS, HARD_SCATTERS, SCATTERS, coverage

SIMULATED = {"backend": "simulation", "profile": "srds12"}


def _rows(*throughputs: float) -> list[dict[str, float]]:
    return [{"throughput_rps": each, "latency_ms_p99": 4.0} for each in throughputs]


@pytest.mark.parametrize("difference", [0.0, 0.08])
@pytest.mark.parametrize("name", SCATTERS)
@pytest.mark.long
def test_95_of_100_intervals_contain_the_true_median_whatever_the_scatter(
    name: str, difference: float
) -> None:
    """Even if comparisons decide how often a point is repeated."""
    found = [coverage(SCATTERS[name], each, difference, 5.0, 4000) for each in DEVIATIONS]
    assert min(each.share for each in found) >= 0.95
    if not difference:
        assert max(each.told_apart for each in found) <= 0.05


@pytest.mark.parametrize("name", HARD_SCATTERS)
@pytest.mark.long
def test_equal_protocols_are_seldom_told_apart_even_if_their_median_is_uncertain(name: str) -> None:
    found = [coverage(HARD_SCATTERS[name], each, 0.0, 5.0, 4000) for each in DEVIATIONS]
    assert max(each.told_apart for each in found) <= 0.07


@pytest.mark.parametrize("repeats", [3, 5, 6, 9, 20])
def test_reports_show_the_interval_that_ended_a_sweep(repeats: int) -> None:
    values = np.random.default_rng(repeats).choice([90.0, 100.0, 101.0], repeats)
    runs = pd.DataFrame({"key": 1, "precision": 5.0, "throughput_rps": values})
    (point,) = medians(runs, ["key"], ["throughput_rps"]).to_dict("records")
    known = exactness(_rows(*values), "throughput_rps", 0.05, 3, 30)
    assert point["throughput_rps_high"] == pytest.approx(known.median * (1 + known.share))


def test_overlapping_intervals_need_to_shrink_only_until_they_touch() -> None:
    assert reaches_apart([100, 108], [5, 5], 0.05).tolist() == [4, 4]
    assert reaches_apart([100, 106], [1.5, 5], 0.05).tolist() == [3, 4.5]


@pytest.mark.parametrize(
    ("medians", "reaches"),
    [([100, 108], [3, 4]), ([100, 104], [5, 5]), ([100, 108], [1, 20])],
    ids=["apart", "near", "inexact"],
)
def test_a_clear_small_or_impossible_comparison_is_not_inconclusive(
    medians: list[float], reaches: list[float]
) -> None:
    assert reaches_apart(medians, reaches, 0.05).tolist() == [math.inf, math.inf]


def test_the_scatter_and_the_rounding_of_repeats_make_a_measure_inexact() -> None:
    known = exactness(_rows(98, 100, 102), "throughput_rps", 0.05, 3, 30)
    assert str(known) == "throughput within 7.4%"
    assert known.repeats_needed == 4
    known = exactness(_rows(100, 100, 100), "latency_ms_p99", 0.05, 3, 30)
    assert str(known) == "p99 within 0.9%"


def test_the_reason_names_the_largest_source_of_error() -> None:
    bursts = [{"throughput_rps": each, "burst_share": 0.04} for each in (99, 100, 101)]
    assert "longer" in exactness(bursts, "throughput_rps", 0.03, 3, 30).reason
    known = exactness(_rows(90, 100, 110), "throughput_rps", 0.05, 3, 30)
    assert known.reason == "single runs differ by 10%"


def test_coarsely_rounded_repeats_continue_until_rounding_error_dominates() -> None:
    bursts = [{"throughput_rps": each, "burst_share": 0.02} for each in (97, 100, 103)]
    known = exactness(bursts, "throughput_rps", 0.01, 3, 30)
    assert known.repeats_needed == 22, "t(21) * 1.48 * 3% / 22**0.5 is less than 2%"
    bursts += [{"throughput_rps": 100, "burst_share": 0.02}] * 9
    known = exactness(bursts, "throughput_rps", 0.01, 3, 30)
    assert (known.repeats_needed, "longer" in known.reason) == (12, True)


def test_a_share_is_rounded_up() -> None:
    """Within 5.0% would be wrong, and no reason for another run at a precision of 5%."""
    assert str(Exactness(0.0501, "p99")) == "p99 within 5.1%"
    assert [Exactness(each, "p99").percent for each in (0.07, math.inf)] == ["7.0", "-"]


def test_the_throughput_is_exact_if_a_system_answers_what_arrives() -> None:
    def share(rate: float) -> float:
        run = {"arrival_rate_rps": rate, "duration_s": 20.0}
        rows = [run | {"throughput_rps": each} for each in (95, 100, 102)]
        return exactness(rows, "throughput_rps", 0.05, 3, 30).share

    assert share(100) == 0
    assert share(120) > 0.05, "overloaded"


def test_a_large_scatter_needs_at_most_the_allowed_repeats() -> None:
    rows = _rows(50, 100, 150)
    assert exactness(rows, "throughput_rps", 0.05, 3, 12).repeats_needed == 12


def test_fewer_runs_than_needed_are_not_exact_whatever_they_measured() -> None:
    assert exactness(_rows(100, 100), "throughput_rps", 0.05, 3, 30).share == math.inf


def test_a_point_without_replies_gets_no_extra_repeats() -> None:
    known = exactness(_rows(0, 0, 0), "throughput_rps", 0.05, 3, 30)
    assert (known.share, known.repeats_needed) == (math.inf, 3)


@pytest.mark.parametrize(
    "settings",
    [{"backend": "ray"}, {"jitter_ms": 1.0}, {"service": "kv"}, {"faults": "1..2 kill host 0"}],
)
def test_a_simulated_run_is_exact_unless_its_settings_are_random(
    settings: dict[str, object],
) -> None:
    assert not is_random(RunConfig(**SIMULATED))
    assert is_random(RunConfig(**{**SIMULATED, **settings}))
