import math

import numpy as np
import pandas as pd
import pytest

from actors.host_limits.profiles import PROFILES
from experiments.reproduction.claims import points_of
from experiments.reproduction.of_paper import ASSUMED_SHARE
from tests.experiments.reproduction.made_up_points import (
    by_replicas,
    saturating,
    score,
    table,
    with_too_few_clients,
)
from tests.support.mentions import numbers
from tests.support.results.result_set import runs_of


def test_a_claim_is_not_measured_if_one_of_its_points_has_no_valid_run() -> None:
    """Otherwise S-Paxos would not grow with the replicas, because the largest system failed."""
    runs = runs_of(replicas=(3, 5), clients=(1,))
    is_lost = (runs["protocol"] == "spaxos") & (runs["replicas"] == 5)
    unsafe = runs.assign(safety=np.where(is_lost, "executed twice", "ok"))
    points = {"srds12_replicas": points_of(unsafe)}
    found = score("spaxos-grows", points)
    assert (found["ours"], found["verdict"]) == ("nothing", "not measured")
    assert "spaxos in srds12_replicas" in found["reason"]
    assert score("jpaxos-replicas", points)["verdict"] != "not measured"


@pytest.mark.parametrize(
    ("spaxos", "peak", "ratio", "growth"),
    [
        ([200e3, 400e3, 500e3], "reproduced", "reproduced", "reproduced"),
        ([170e3, 260e3, 300e3], "trend", "trend", "reproduced"),
        ([170e3, 400e3, 300e3], "trend", "reproduced", "trend"),
        ([60e3, 61e3, 60e3], "not reproduced", "not reproduced", "not reproduced"),
    ],
)
def test_s_paxos_is_judged_by_its_peak_its_ratio_and_its_growth(
    spaxos: list[float], peak: str, ratio: str, growth: str
) -> None:
    points = by_replicas(spaxos=spaxos)
    claim_ids = ("spaxos-peak", "spaxos-ratio", "spaxos-grows")
    assert [score(claim_id, points)["verdict"] for claim_id in claim_ids] == [peak, ratio, growth]


@pytest.mark.parametrize(
    ("limited", "most_rps", "ours", "verdict"),
    [
        ("spaxos", 378e3, "at least 5.4 times on 11 hosts, which exceeds the claim", "reproduced"),
        ("spaxos", 301e3, "at least 4.3 times on 11 hosts", "undecided"),
        ("spaxos", 77e3, "at least 1.1 times on 11 hosts", "undecided"),
        ("jpaxos", 378e3, "at most 5.4 times on 11 hosts", "undecided"),
        ("jpaxos", 77e3, "at most 1.1 times on 11 hosts", "not reproduced"),
    ],
)
def test_a_client_bound_run_gives_only_a_bound(
    limited: str, most_rps: float, ours: str, verdict: str
) -> None:
    points = with_too_few_clients(by_replicas(spaxos=[70e3, 70e3, most_rps]), limited)
    found = score("spaxos-ratio", points)
    assert (found["ours"], found["verdict"]) == (ours, verdict)
    assert "(4,000)" in found["caveat"]


@pytest.mark.parametrize(
    "claim_id", ["jpaxos-bottleneck", "jpaxos-peak", "jpaxos-replicas", "jpaxos-saturates"]
)
def test_no_claim_on_the_peak_of_jpaxos_is_decided_by_a_bound(claim_id: str) -> None:
    points = with_too_few_clients(by_replicas() | saturating(1000), "jpaxos")
    assert score(claim_id, points)["verdict"] == "undecided"


def test_the_verdicts_on_s_paxos_come_with_their_range_over_the_assumed_share() -> None:
    parts = [
        table("replicas", [11], jpaxos=[70e3], spaxos=[rate]).assign(
            cpu_us_per_executed_request=execution_us, cpu_us_per_client_request=10 - execution_us
        )
        for execution_us, rate in ((0, 700e3), (1, 378e3), (4, 140e3))
    ]
    points = by_replicas() | {"srds12_split": pd.concat(parts, ignore_index=True)}
    ratio, peak = score("spaxos-ratio", points), score("spaxos-peak", points)
    assert all(fact in ratio["caveat"] for fact in ("2.0 times", "40%", "10.0 times", " 0%"))
    assert all(fact in peak["caveat"] for fact in ("140,000", "700,000"))
    assert [series.y[-1] for series in ratio["evidence"].series] == pytest.approx([5.4, 10, 2])


def test_the_peak_is_judged_on_as_many_hosts_as_the_ratio() -> None:
    rows = table("replicas", (3, 11, 15), jpaxos=[70e3] * 3, spaxos=[170e3, 368e3, 460e3])
    found = score("spaxos-peak", {"srds12_replicas": rows})
    assert (found["ours"], found["verdict"]) == ("368,000 requests/s on 11 hosts", "trend")


def test_the_assumed_share_matches_the_profile() -> None:
    profile = PROFILES["srds12"]
    execution_us = profile["cpu_us_per_executed_request"]
    share = execution_us / (execution_us + profile["cpu_us_per_client_request"])
    assert share == pytest.approx(ASSUMED_SHARE, abs=0.001)


@pytest.mark.parametrize(
    ("peak", "verdict"), [(70e3, "fitted"), (66e3, "fitted"), (50e3, "not reproduced")]
)
def test_the_fitted_peak_is_no_evidence_but_must_match(peak: float, verdict: str) -> None:
    assert score("jpaxos-peak", by_replicas(jpaxos=[peak] * 3))["verdict"] == verdict


def test_the_light_load_of_followers_is_assumed_and_not_reproduced() -> None:
    found = score("jpaxos-followers", saturating(1000))
    assert (found["ours"], found["verdict"]) == ("10% of the leader's CPU on 3 hosts", "assumed")


@pytest.mark.parametrize(
    ("at", "ours", "verdict"),
    [
        (1000, "about 880 clients", "reproduced"),
        (4000, "about 3,700 clients", "trend"),
        (10, "about 10 clients", "not reproduced"),
        (8000, "over 4,000 clients", "not reproduced"),
    ],
)
def test_jpaxos_saturates_where_it_comes_near_its_peak(at: int, ours: str, verdict: str) -> None:
    found = score("jpaxos-saturates", by_replicas() | saturating(at))
    assert (found["ours"], found["verdict"]) == (ours, verdict)


@pytest.mark.parametrize("highest_rps", [70e3, 60e3])
def test_jpaxos_may_decline_beyond_its_peak_as_in_the_source(highest_rps: float) -> None:
    """The curve has fixed batches, so it may also turn below the peak that a search finds."""
    rates = [share * highest_rps for share in (0.1, 1, 0.9, 0.7)]
    curve = table("clients", (100, 1000, 2000, 4000), jpaxos=rates)
    found = score("jpaxos-saturates", by_replicas() | {"srds12_clients": curve})
    assert (found["ours"], found["verdict"]) == ("about 880 clients", "reproduced")
    assert "70%" in found["reason"]
    assert ("70,000" in found["caveat"]) == (highest_rps < 70e3)


def test_a_plateau_of_jpaxos_has_a_caveat_because_the_source_has_a_decline() -> None:
    assert score("jpaxos-saturates", by_replicas() | saturating(1000))["caveat"]


@pytest.mark.parametrize(
    ("last", "verdict"),
    [(66e3, "reproduced"), (69e3, "trend"), (70e3, "trend"), (90e3, "not reproduced")],
)
def test_only_a_slight_decrease_counts_as_slightly_lower(last: float, verdict: str) -> None:
    assert score("jpaxos-replicas", by_replicas(jpaxos=[70e3, 69e3, last]))["verdict"] == verdict


@pytest.mark.parametrize(("limit", "verdict"), [("uplink", "reproduced"), ("CPU", "undecided")])
def test_the_network_claim_needs_a_leader_whose_uplink_is_saturated(
    limit: str, verdict: str
) -> None:
    rows = table("request_bytes", (20, 8192), jpaxos=[70e3, 7e3], spaxos=[170e3, 14e3])
    found = score("leader-network", {"srds12_request_size": rows.assign(limited_by=limit)})
    assert found["ours"].startswith("2.0 times")
    assert found["verdict"] == verdict


@pytest.mark.parametrize(
    ("spaxos_ms", "verdict"), [(0.58, "reproduced"), (0.67, "trend"), (0.9, "not reproduced")]
)
def test_latency_is_judged_by_its_mean_for_every_number_of_replicas(
    spaxos_ms: float, verdict: str
) -> None:
    rows = table("replicas", (3, 5), jpaxos=[100, 100], spaxos=[100, 100])
    rows["latency_ms_mean"] = [0.43, 0.43, 0.53, spaxos_ms]
    assert score("latency", {"srds12_unloaded": rows})["verdict"] == verdict


@pytest.mark.parametrize(
    ("latencies_ms", "verdict", "stated"),
    [
        ([0.4, 0.4, 0.52, math.nan], "undecided", [30, 3, 5]),
        ([0.4, math.nan, 0.52, 0.52], "undecided", [30, 3, 5]),
        ([0.4, 0.4, 0.9, math.nan], "not reproduced", [125, 3, 5]),
        ([0.4, 0.4, math.nan, math.nan], "not measured", []),
    ],
)
def test_overloaded_hosts_have_no_latency_and_an_inconclusive_verdict(
    latencies_ms, verdict, stated
):
    rows = table("replicas", (3, 5), jpaxos=[100, 100], spaxos=[100, 100])
    found = score("latency", {"srds12_unloaded": rows.assign(latency_ms_mean=latencies_ms)})
    assert (found["verdict"], numbers(found["ours"])) == (verdict, stated)
    assert "nan" not in found["ours"]
