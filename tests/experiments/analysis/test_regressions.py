"""Comparison of two result sets: matching points, changes, intervals and verdicts."""

import math

import pandas as pd
import pytest

from experiments.analysis import regressions
from experiments.analysis.estimates.points import aggregate_repeats
from experiments.analysis.estimates.ratio import times_of
from experiments.analysis.regressions import THRESHOLD, VERDICTS
from experiments.analysis.sweep import Sweep
from experiments.analysis.sweep_context import NO_SUITE
from experiments.schema.rows import points_in
from tests.support.results.result_set import failed, runs_of


def one_point(throughputs: list[float], **columns: object) -> pd.DataFrame:
    """Return the runs of one point with these throughputs, a repeat each."""
    runs = runs_of(("jpaxos",), clients=(100,), repeats=len(throughputs))
    return runs.assign(throughput_rps=throughputs, **columns)


def compare(a: pd.DataFrame, b: pd.DataFrame, threshold: float = THRESHOLD) -> pd.DataFrame:
    return regressions.compare(Sweep(a, NO_SUITE), Sweep(b, NO_SUITE), threshold)


def changes(a: pd.DataFrame, b: pd.DataFrame) -> pd.DataFrame:
    return regressions.changes(Sweep(a, NO_SUITE), Sweep(b, NO_SUITE))


def point_of(a: pd.DataFrame, b: pd.DataFrame, threshold: float = 0.05) -> dict[str, object]:
    (row,) = compare(a, b, threshold).to_dict("records")
    return {str(key): value for key, value in row.items()}


# --- Matching points ----------------------------------------------------------------------------


def test_a_result_set_does_not_differ_from_itself() -> None:
    runs = runs_of(clients=(1, 100))
    points = compare(runs, runs)
    assert list(points["point"]) == [
        f"protocol={protocol} clients={clients}"
        for protocol in ("jpaxos", "spaxos")
        for clients in (1, 100)
    ]
    assert set(points["throughput_rps_change"]) == set(points["latency_ms_p99_change"]) == {0.0}
    assert set(points["verdict"]) == {"within"}
    assert changes(runs, runs).empty


def test_the_numbers_of_a_point_match_its_summary() -> None:
    runs = runs_of(("jpaxos",), clients=(100,))
    row, point = point_of(runs, runs), aggregate_repeats(runs).iloc[0]
    assert row["repeats_a"] == point["repeats"] == 3
    for measure in ("throughput_rps", "latency_ms_p50", "latency_ms_p99", "cpu_us_per_request"):
        assert row[f"{measure}_a"] == row[f"{measure}_b"] == point[measure]


def test_points_match_although_a_fixed_setting_differs() -> None:
    a, b = runs_of(clients=(1, 100)), runs_of(clients=(1, 100)).assign(replicas=5, window=8)
    assert list(compare(a, b)["verdict"]) == ["within"] * 4
    reported = changes(a, b)
    assert list(reported.itertuples(index=False, name=None)) == [
        ("configuration", "replicas", "3", "5"),
        ("configuration", "window", "2", "8"),
    ]


def test_a_setting_that_one_set_sweeps_matches_only_equal_values() -> None:
    a, b = runs_of(("jpaxos",), clients=(100,)), runs_of(("jpaxos",), clients=(1, 100, 1000))
    points = compare(a, b)
    assert list(zip(points["point"], points["verdict"], strict=True)) == [
        ("clients=100", "within"),
        ("clients=1", "only in B"),
        ("clients=1,000", "only in B"),
    ]


@pytest.mark.sampled(every=3)
@pytest.mark.parametrize(
    ("name", "setting"),
    [("case", "egress_mbit_s"), ("profile", "egress_mbit_s"), ("workload", "kv_zipf_skew")],
)
def test_points_match_by_name_although_the_named_settings_differ(name: str, setting: str) -> None:
    """The name "second" stands for another value in B, which is reported."""
    first = runs_of(("jpaxos",), clients=(1, 100)).assign(**{name: "first", setting: 3.0})
    a, b = (
        pd.concat([first, first.assign(**{name: "second", setting: value})]) for value in (2.0, 1.0)
    )
    assert list(compare(a, b)["verdict"]) == ["within"] * 4
    (reported,) = changes(a, b).to_dict("records")
    assert (reported["what"], reported["a"], reported["b"]) == (setting, "2", "1")


def test_two_sets_with_one_protocol_each_compare_the_protocols() -> None:
    jpaxos, spaxos = (runs_of((name,), clients=(1, 4_000)) for name in ("jpaxos", "spaxos"))
    points = compare(jpaxos, spaxos)
    assert list(points["point"]) == ["clients=1", "clients=4,000"]
    assert list(changes(jpaxos, spaxos)["what"]) == ["protocol"]


# --- Changes and their intervals ----------------------------------------------------------------


@pytest.mark.parametrize(
    ("before", "after", "change"),
    [(100, 80, -0.2), (100, 100, 0), (0, 0, 0), (0, 1, math.inf), (5, 0, -1)],
)
def test_a_change_is_relative_to_the_first_value(
    before: float, after: float, change: float
) -> None:
    row = point_of(one_point([before]), one_point([after]))
    assert row["throughput_rps_change"] == pytest.approx(change)


@pytest.mark.parametrize(("before", "after"), [(math.nan, 1.0), (1.0, math.nan), (0.0, math.nan)])
def test_a_missing_measurement_has_no_change(before: float, after: float) -> None:
    assert pd.isna(point_of(one_point([before]), one_point([after]))["throughput_rps_change"])


@pytest.mark.parametrize("columns", [{}, {"precision": 5.0}])
def test_a_change_and_its_interval_match_the_comparison_table(columns: dict) -> None:
    a, b = one_point([99.0, 100.0, 101.0], **columns), one_point([80.0, 84.0], **columns)
    (before,), (after,) = (points_in(aggregate_repeats(runs)) for runs in (a, b))
    row = point_of(a, b)
    found = [row[f"throughput_rps_change{end}"] for end in ("", "_low", "_high")]
    assert found == pytest.approx(
        [times - 1 for times in times_of(after, before, "throughput_rps").interval]
    )


@pytest.mark.parametrize(("after", "verdict"), [(94.0, "worse"), (95.0, "within")])
def test_without_randomness_the_change_alone_decides(after: float, verdict: str) -> None:
    a, b = (one_point([rps], backend="simulation", service="null") for rps in (100.0, after))
    assert point_of(a, b)["verdict"] == verdict


def test_the_interval_always_includes_the_change_of_the_medians() -> None:
    a, b = one_point([100.0, 100.0, 100.0]), one_point([100.0, 100.0, 100.0, 130.0, 130.0])
    row = point_of(a, b)
    assert row["throughput_rps_change"] == 0
    assert row["throughput_rps_change_low"] <= 0 <= row["throughput_rps_change_high"]  # type: ignore[operator] # Numbers.


def test_a_difference_of_one_histogram_bucket_is_inconclusive() -> None:
    """A bucket is 1.8% wide, and the repeats may all lie at its edge."""
    a, b = one_point([1.0] * 3, latency_ms_p99=1.0), one_point([1.0] * 3, latency_ms_p99=1.018)
    assert point_of(a, b, threshold=0.01)["verdict"] == "unclear"


# --- Verdicts -----------------------------------------------------------------------------------


@pytest.mark.sampled(every=5)
@pytest.mark.parametrize(
    ("a", "b", "verdict"),
    [
        ([100, 101, 99], [80, 81, 79], "worse"),
        ([100, 101, 99], [96, 97, 95], "within"),
        ([100, 101, 99], [120, 121, 119], "better"),
        ([100, 150, 50], [80, 130, 30], "unclear"),
        ([100], [80], "unclear"),
        ([100], [50], "worse"),
        ([100], [95], "within"),
        ([100, 101, 99], [0, 0, 0], "worse"),
        ([0], [100], "better"),
    ],
)
def test_the_throughput_verdict_depends_on_threshold_and_interval(
    a: list[float], b: list[float], verdict: str
) -> None:
    row = point_of(one_point(a), one_point(b))
    assert row["throughput_rps_verdict"] == verdict


def test_a_higher_99th_percentile_is_worse_whatever_the_throughput() -> None:
    a = one_point([100.0] * 3, latency_ms_p99=10.0)
    b = one_point([200.0] * 3, latency_ms_p99=11.5)
    row = point_of(a, b)
    assert row["throughput_rps_verdict"] == "better"
    assert row["latency_ms_p99_verdict"] == row["verdict"] == "worse"
    assert point_of(a, b, threshold=0.2)["verdict"] == "within"


def test_a_point_without_valid_runs_in_b_is_lost_with_the_reasons() -> None:
    a = one_point([100.0, 100.0])
    b = failed(failed(a, 0, outcome="no quorum"), 1, safety="executed twice")
    row = point_of(a, b)
    assert (row["verdict"], row["runs_b"], row["repeats_b"]) == ("lost", 2, 0)
    assert row["failures_b"] == "failed: no quorum; unsafe: executed twice"


def test_a_point_without_valid_runs_in_a_is_not_measured() -> None:
    a = failed(one_point([100.0]), 0, outcome="no quorum")
    assert point_of(a, one_point([100.0]))["verdict"] == "not measured"


def test_invalid_runs_do_not_count() -> None:
    a = one_point([100.0, 102.0])
    b = pd.concat([a, failed(one_point([1.0]), 0, safety="executed twice")])
    row = point_of(a, b)
    assert (row["repeats_b"], row["verdict"]) == (2, "within")


def test_points_are_sorted_by_verdict_worst_first() -> None:
    a = runs_of(("jpaxos",), clients=(1, 2, 3, 4, 5), repeats=1)
    a = a.assign(backend="simulation", service="null")
    b = a[a["clients"] != 5].assign(throughput_rps=a["throughput_rps"] * [1.0, 0.8, 1.2, 0.5, 1.0])
    points = compare(a, b)
    assert list(points["clients"]) == [4, 2, 1, 3, 5]
    ranks = [VERDICTS.index(verdict) for verdict in points["verdict"]]
    assert ranks == sorted(ranks)


# --- Differences between the sets ---------------------------------------------------------------


def test_different_code_versions_machines_and_seeds_are_reported() -> None:
    a = runs_of(("jpaxos",), clients=(1,))
    b = a.assign(commit="fedcba", ray_version="2.61.0", cores=8, seed=a["seed"] + 6, suite="late")
    assert list(changes(a, b).itertuples(index=False, name=None)) == [
        ("configuration", "suite", "synthetic", "late"),
        ("configuration", "seed", "1", "7"),
        ("code", "commit", "0123456789abcdef", "fedcba"),
        ("versions", "ray_version", "2.60.0", "2.61.0"),
        ("machine", "cores", "2", "8"),
    ]


def test_a_changed_user_protocol_is_reported_and_its_versions_are_told_apart() -> None:
    runs = runs_of(("jpaxos", "spaxos"), clients=(1,))
    first, second = (
        runs.assign(own_digests=(runs["protocol"] == "spaxos").map({True: digest, False: ""}))
        for digest in ("protocol 1", "protocol 2")
    )
    (reported,) = changes(first, second).to_dict("records")
    assert (reported["kind"], reported["a"], reported["b"]) == ("code", "protocol 1", "protocol 2")
    assert list(compare(first, second)["verdict"]) == ["within", "within"]
    earlier = first[first["protocol"] == "spaxos"].assign(own_files="version 1 of 2")
    both = pd.concat([earlier, second], ignore_index=True)
    assert list(compare(first, both)["verdict"]) == ["within", "within", "only in B"]


def test_more_repeats_do_not_count_as_another_seed() -> None:
    a, b = (runs_of(("jpaxos",), clients=(1,), repeats=repeats) for repeats in (1, 3))
    assert changes(a, b).empty


def test_sets_without_a_common_point_list_the_values_of_settings() -> None:
    reported = changes(
        runs_of(("jpaxos",), clients=(1, 10)), runs_of(("spaxos",), clients=(20, 30))
    )
    assert list(reported.itertuples(index=False, name=None)) == [
        ("configuration", "protocol", "jpaxos", "spaxos"),
        ("configuration", "clients", "1, 10", "20, 30"),
    ]


def test_equal_commits_with_uncommitted_changes_are_reported() -> None:
    runs = runs_of(("jpaxos",), clients=(1,)).assign(commit="0123-dirty")
    (reported,) = changes(runs, runs).to_dict("records")
    assert (reported["a"], reported["b"]) == ("0123-dirty", "0123-dirty")


def test_a_version_recorded_in_only_one_set_is_reported() -> None:
    a = runs_of(("jpaxos",), clients=(1,))
    (reported,) = changes(a.drop(columns="ray_version"), a).to_dict("records")
    assert (reported["what"], reported["a"], reported["b"]) == ("ray_version", "none", "2.60.0")


@pytest.mark.system
def test_leaving_a_follower_behind_is_no_improvement_and_hides_no_regression() -> None:
    fast, slow = (one_point([rps] * 3, limited_by="lagging follower") for rps in (1000.0, 100.0))
    assert point_of(one_point([500.0] * 3), fast)["verdict"] == "unclear"
    assert point_of(fast, fast)["verdict"] == "within"
    assert point_of(fast, slow)["verdict"] == "worse"
