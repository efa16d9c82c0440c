"""The sentences that open a reproduction follow from its results."""

from pathlib import Path

import pytest
from msgspec.structs import replace

from experiments.analysis.estimates.estimate import Estimate
from experiments.reproduction.claims import Points
from experiments.reproduction.headline import SECOND_HAND, Headline, headline_of, read_headline
from experiments.reproduction.main_result import MainResult
from experiments.storage.reproduction_files import read_scores, write_scores
from experiments.suite.measured_suites import REPLICAS
from tests.experiments.reproduction.made_up_points import (
    by_replicas,
    score,
    table,
    with_too_few_clients,
)
from tests.experiments.reproduction.real_hosts.made_up import with_interval
from tests.support.mentions import numbers
from tests.support.results.folders import SCORES
from tests.support.results.measurement import HOSTS, PEAK_CLIENTS, peak_runs, write_measurement


def of_model(folder: Path, points: Points) -> Headline:
    return read_headline(folder, [score("spaxos-ratio", points)])


def test_the_finding_has_the_fewest_hosts_and_the_judged_ones(tmp_path: Path) -> None:
    rows = table("replicas", (3, 7, 11, 15), jpaxos=[100] * 4, spaxos=[250, 430, 540, 690])
    finding = of_model(tmp_path, {"srds12_replicas": rows}).finding
    assert [ratio in finding for ratio in ("2.5", "4.3", "5.4", "6.9")] == [True, False] * 2


@pytest.mark.parametrize(
    ("ratio", "share", "client_bound", "exceeds"),
    [
        (6.5, 0.05, "", True),
        (6.5, 0.05, "spaxos", True),
        (6.5, 0.05, "jpaxos", False),
        (5.3, 0.04, "", False),
        (5.02, 0, "", False),
        (4.1, 0, "", False),
    ],
)
def test_a_speedup_exceeds_the_claim_only_if_its_interval_and_its_bound_do(
    tmp_path: Path, ratio: float, share: float, client_bound: str, *, exceeds: bool
) -> None:
    rows = with_interval(table("replicas", (11,), jpaxos=[100], spaxos=[100 * ratio]), share)
    row = score("real-spaxos-ratio", with_too_few_clients({REPLICAS: rows}, client_bound))
    assert ("exceeds" in row["ours"]) == exceeds
    assert ("exceeds" in read_headline(tmp_path, [row]).finding) == exceeds
    assert row["verdict"] == "reproduced" or not exceeds


@pytest.mark.parametrize(
    ("client_bound", "stated"), [("spaxos", "at least 5.8 "), ("jpaxos", "at most 7.2 ")]
)
def test_a_bound_states_the_safe_end_of_its_interval(
    tmp_path: Path, client_bound: str, stated: str
) -> None:
    rows = with_interval(table("replicas", (11,), jpaxos=[100], spaxos=[650]), 0.05)
    points = with_too_few_clients({"srds12_replicas": rows}, client_bound)
    assert stated in of_model(tmp_path, points).finding


def test_a_scorecard_of_release_1_2_keeps_the_host_count_that_it_has_judged(tmp_path: Path) -> None:
    row = score("spaxos-ratio", by_replicas(spaxos=[170e3, 420e3, 280e3]))
    assert "6.0" in read_headline(tmp_path, [row]).finding
    row["evidence"] = replace(row["evidence"], judged_x=None)
    assert "4.0" in read_headline(tmp_path, [row]).finding


@pytest.mark.system
def test_a_first_pair_of_peaks_gives_a_speedup_without_a_verdict(tmp_path: Path) -> None:
    runs = peak_runs().query("repeat == 0 and (replicas == 7 or protocol == 'jpaxos')")
    jpaxos_rps, spaxos_rps = runs.query("replicas == 7")["throughput_rps"]
    finding = read_headline(write_measurement(tmp_path, runs), []).finding
    assert numbers(finding) == [*numbers(f"{spaxos_rps / jpaxos_rps:.1f}"), 7]


def test_two_bounds_give_no_speedup(tmp_path: Path) -> None:
    points = with_too_few_clients(with_too_few_clients(by_replicas(), "jpaxos"), "spaxos")
    assert "5.4" not in of_model(tmp_path, points).finding


def test_failed_runs_and_missing_suites_are_told_apart_and_give_no_speedup(tmp_path: Path) -> None:
    failed = of_model(tmp_path, by_replicas(spaxos=[0, 0, 0]))
    missing = read_headline(tmp_path, [])
    assert len({failed.finding, missing.finding, ""}) == 3
    for headline in (failed, missing):
        assert "reaches" not in headline.finding
        assert headline.premises == [SECOND_HAND]


def test_a_scorecard_without_evidence_has_no_finding(tmp_path: Path) -> None:
    write_scores(tmp_path, SCORES)
    assert not read_headline(tmp_path, read_scores(tmp_path)).finding


def test_the_evaluation_of_other_papers_has_no_headline(tmp_path: Path) -> None:
    (tmp_path / "kind.json").write_text('{"evaluation": "family"}')
    assert read_headline(tmp_path, []) == Headline()


def test_only_the_model_names_an_assumption_with_its_effect() -> None:
    shares = [(0.4, Estimate.single(2.2)), (0.0, Estimate.single(9.9))]
    modelled = MainResult(
        "reproduced",
        is_modelled=True,
        speedups={11: Estimate.single(5.4)},
        hosts=11,
        other_shares=shares,
    )
    second_hand, assumption = headline_of(modelled).premises
    assert all(fact in assumption for fact in ("10%", "2.2", "40%", "9.9", " 0%"))
    assert headline_of(modelled._replace(is_modelled=False)).premises == [second_hand]


@pytest.mark.system
def test_both_peaks_have_their_clients_and_latency_beside_the_ratio(tmp_path: Path) -> None:
    runs = peak_runs()
    runs.loc[runs["protocol"] == "spaxos", "throughput_rps"] *= runs["replicas"]
    runs["latency_ms_p50"] = 10.0 * runs["replicas"] + 100 * (runs["protocol"] == "spaxos")
    folder = write_measurement(tmp_path, runs)
    ratio, *_ = scores = read_scores(folder)
    loads = read_headline(folder, scores).loads
    in_order = [
        *(f"{max(HOSTS)} hosts", ratio["ours"].partition(" on ")[0]),
        *("S-Paxos", f"{PEAK_CLIENTS['spaxos']:,} clients", "170 ms"),
        *("JPaxos", f"{PEAK_CLIENTS['jpaxos']:,} clients", "70.0 ms"),
    ]
    places = [loads.index(part) for part in in_order]
    assert places == sorted(places)


@pytest.mark.system
@pytest.mark.parametrize("background_share", [0, 0.77])
def test_a_busy_machine_is_named_with_the_finding(tmp_path: Path, background_share: float) -> None:
    conditions = {"background_cpu_share": background_share, "disturbance": 10 * background_share}
    folder = write_measurement(tmp_path, peak_runs().assign(**conditions))
    warnings = read_headline(folder, read_scores(folder)).warnings
    assert ("busy machine" in warnings) == (background_share > 0)


@pytest.mark.system
def test_damaged_runs_cost_only_the_loads(tmp_path: Path) -> None:
    folder = write_measurement(tmp_path)
    whole = read_headline(folder, read_scores(folder))
    (folder / REPLICAS / "runs.parquet").write_text("damaged")
    headline = read_headline(folder, read_scores(folder))
    assert (headline.finding, headline.loads) == (whole.finding, "")
