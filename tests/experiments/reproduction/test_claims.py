"""The scorecard, on made-up results."""

import numpy as np
import pandas as pd
import pytest

from experiments.reproduction import claims
from experiments.reproduction.claims import CLAIMS, Points, points_of, scorecard
from tests.dashboards.result_set import runs_of

OTHERS_SHARE = 0.1


def points(**throughputs: dict[tuple[object, ...], float]) -> Points:
    """Return the points of suites from throughputs by (protocol, value of the swept setting)."""
    keys = {"srds12_clients": "clients", "srds12_replicas": "replicas", "srds12_split": "case"}
    tables = {}
    for suite, by_point in throughputs.items():
        rows = [
            {
                "protocol": protocol,
                "clients": 4000,
                "replicas": 3,
                "case": "",
                keys[suite]: value,
                "throughput_rps": rate,
                "cpu_cores_leader_host": 1.0,
                "cpu_cores_other_hosts": OTHERS_SHARE,
            }
            for (protocol, value), rate in by_point.items()
        ]
        table = tables[suite] = pd.DataFrame(rows)
        table["latency_ms_mean"] = 1e3 * table["clients"] / table["throughput_rps"]
    return tables


def score(claim_id: str, of: Points) -> dict[str, str]:
    """Judge a single claim, because some of the others take a second."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(claims, "CLAIMS", [each for each in CLAIMS if each.claim_id == claim_id])
        (found,) = scorecard(of)
    return found


def saturating(peak: float, at: int) -> Points:
    """Return points where JPaxos reaches `peak` at `at` clients and stays there."""
    rates = {("jpaxos", each): peak * min(1.0, each / at) for each in (10, 100, 1000, 2000, 4000)}
    spaxos = {("spaxos", each): 2 * rate for (_, each), rate in rates.items()}
    return points(srds12_clients=rates | spaxos)


def by_replicas(jpaxos: list[float], spaxos: list[float]) -> Points:
    sizes = (3, 7, 11)
    rates = {("jpaxos", n): rate for n, rate in zip(sizes, jpaxos, strict=True)}
    rates |= {("spaxos", n): rate for n, rate in zip(sizes, spaxos, strict=True)}
    return points(srds12_replicas=rates)


def test_a_claim_is_not_measured_if_one_of_its_points_has_no_valid_run() -> None:
    """Otherwise S-Paxos would not grow with the replicas, because the largest system failed."""
    runs = runs_of(replicas=(3, 5), clients=(1,))
    is_lost = (runs["protocol"] == "spaxos") & (runs["replicas"] == 5)
    of = {
        "srds12_replicas": points_of(runs.assign(safety=np.where(is_lost, "executed twice", "ok")))
    }
    found = score("spaxos-grows", of)
    assert (found["ours"], found["verdict"]) == ("nothing", "not measured")
    assert "spaxos in srds12_replicas" in found["reason"]
    assert score("jpaxos-replicas", of)["verdict"] != "not measured"


def test_a_claim_is_judged_only_if_its_suite_has_been_run() -> None:
    needs_nothing = {claim.claim_id for claim in CLAIMS if not claim.suites}
    assert {each["id"] for each in scorecard({})} == needs_nothing
    assert "jpaxos-peak" in {each["id"] for each in scorecard(saturating(70e3, 1000))}


def test_a_claim_depends_only_on_its_chosen_points() -> None:
    of = saturating(70e3, 1000)
    for claim in CLAIMS:
        if claim.suites == ("srds12_clients",):
            only = {suite: claim.chosen(table) for suite, table in of.items()}
            assert score(claim.claim_id, only) == score(claim.claim_id, of)


@pytest.mark.parametrize(
    ("peak", "verdict"), [(70e3, "fitted"), (66e3, "fitted"), (50e3, "not reproduced")]
)
def test_the_fitted_peak_is_no_evidence_but_must_match(peak: float, verdict: str) -> None:
    found = score("jpaxos-peak", saturating(peak, 1000))
    assert found["verdict"] == verdict
    assert "fitted" in found["reason"]


@pytest.mark.parametrize(
    ("at", "verdict"), [(1000, "reproduced"), (100, "trend"), (10, "not reproduced")]
)
def test_jpaxos_saturates_at_the_first_point_near_its_peak(at: int, verdict: str) -> None:
    found = score("jpaxos-saturates", saturating(70e3, at))
    assert (found["ours"], found["verdict"]) == (f"{at:,} clients", verdict)


def test_the_cpu_of_followers_is_judged_as_a_share_of_the_leaders() -> None:
    found = score("jpaxos-followers", saturating(70e3, 1000))
    assert (found["ours"], found["verdict"]) == ("10% of the leader's CPU", "reproduced")


@pytest.mark.parametrize(
    ("last", "verdict"), [(66e3, "reproduced"), (70e3, "trend"), (90e3, "not reproduced")]
)
def test_only_a_slight_decrease_counts_as_slightly_lower(last: float, verdict: str) -> None:
    rates = by_replicas([70e3, 69e3, last], [100e3, 200e3, 300e3])
    assert score("jpaxos-replicas", rates)["verdict"] == verdict


@pytest.mark.parametrize(
    ("spaxos", "peak", "ratio", "growth"),
    [
        ([200e3, 400e3, 500e3], "reproduced", "reproduced", "reproduced"),
        ([170e3, 260e3, 300e3], "trend", "trend", "reproduced"),
        ([60e3, 61e3, 60e3], "not reproduced", "not reproduced", "not reproduced"),
    ],
)
def test_s_paxos_is_judged_by_its_peak_its_ratio_and_its_growth(
    spaxos: list[float], peak: str, ratio: str, growth: str
) -> None:
    rates = by_replicas([70e3, 70e3, 70e3], spaxos)
    verdicts = [
        score(each, rates)["verdict"] for each in ("spaxos-peak", "spaxos-ratio", "spaxos-grows")
    ]
    assert verdicts == [peak, ratio, growth]


def test_the_peak_of_s_paxos_is_shown_with_its_range_over_cpu_splits() -> None:
    rates = dict(by_replicas([70e3] * 3, [170e3, 260e3, 300e3]))
    rates |= points(srds12_split={("spaxos", "0 %"): 525e3, ("spaxos", "40 %"): 142e3})
    assert "142.0 kreq/s to 525.0 kreq/s" in score("spaxos-peak", rates)["reason"]


@pytest.mark.parametrize(
    ("off", "verdict"), [(1.0, "reproduced"), (1.03, "trend"), (0.9, "not reproduced")]
)
def test_littles_law_must_hold_within_two_percent(off: float, verdict: str) -> None:
    of = saturating(70e3, 1000)
    of["srds12_clients"].loc[3, "latency_ms_mean"] *= off
    assert score("littles-law", of)["verdict"] == verdict


def ethernet(**rates: float) -> Points:
    """Return points with a capacity of 100 requests/s, from rates by names like `jpaxos_ray_3`."""
    rows = []
    for name, rate in rates.items():
        protocol, backend, replicas = name.split("_")
        point = {"protocol": protocol, "backend": backend, "replicas": int(replicas)}
        rows.append({**point, "throughput_rps": rate, "capacity_rps": 100.0})
    return {"ethernet_100mbit": pd.DataFrame(rows)}


SIMULATED = {"jpaxos_simulation_3": 99.0, "spaxos_simulation_3": 95.0}


@pytest.mark.parametrize(
    ("on_ray", "verdict"),
    [
        ({"jpaxos_ray_3": 98.0, "spaxos_ray_3": 92.0}, "reproduced"),
        ({"jpaxos_ray_3": 98.0, "spaxos_ray_3": 83.0}, "trend"),
        ({"jpaxos_ray_3": 98.0, "spaxos_ray_3": 79.0}, "not reproduced"),
        ({"jpaxos_ray_3": 130.0, "spaxos_ray_3": 92.0}, "not reproduced"),
        ({}, "not measured"),
    ],
)
def test_the_model_is_judged_by_its_worst_point(on_ray: dict[str, float], verdict: str) -> None:
    of = ethernet(**SIMULATED, **on_ray)
    assert score("model-simulation", of)["verdict"] == "reproduced"
    assert score("model-ray", of)["verdict"] == verdict


@pytest.mark.parametrize("backend", ["ray", "simulation"])
def test_the_network_claim_can_be_judged_by_either_backend(backend: str) -> None:
    rates = {f"jpaxos_{backend}_3": 40.0, f"spaxos_{backend}_3": 96.0}
    found = score("leader-network", ethernet(**rates))
    assert (found["ours"], found["verdict"]) == ("2.4 times at n = 3, 100 Mbit/s", "reproduced")


@pytest.mark.parametrize(
    ("spaxos_ms", "verdict"),
    [
        ({3: 0.53, 5: 0.58}, "reproduced"),
        ({3: 0.53, 5: 0.67}, "trend"),
        ({3: 0.53, 5: 0.9}, "not reproduced"),
    ],
)
def test_latency_is_judged_by_its_mean_for_every_number_of_replicas(
    spaxos_ms: dict[int, float], verdict: str
) -> None:
    rows = [
        {"protocol": protocol, "replicas": n, "latency_ms_mean": ms, "throughput_rps": 100.0}
        for n, slower in spaxos_ms.items()
        for protocol, ms in (("jpaxos", 0.43), ("spaxos", slower))
    ]
    assert score("latency", {"srds12_unloaded": pd.DataFrame(rows)})["verdict"] == verdict


def test_messages_are_counted_for_the_claims_about_them() -> None:
    assert score("formulas", {})["ours"] == "16 of 16 counts"
    assert score("network-load", {})["verdict"] == "reproduced"
