import pytest

from tests.experiments.reproduction.made_up_points import by_replicas, saturating, score, table
from tests.support.results.claim_points import on_ray


@pytest.mark.parametrize(
    ("off", "verdict"), [(1.0, "reproduced"), (1.03, "trend"), (0.9, "not reproduced")]
)
def test_littles_law_must_hold_within_two_percent(off: float, verdict: str) -> None:
    points = saturating(1000)
    points["srds12_clients"].loc[3, "latency_ms_mean"] *= off
    assert score("littles-law", points)["verdict"] == verdict


@pytest.mark.parametrize(
    ("jpaxos_rps", "spaxos_rps", "verdict"),
    [
        (98.0, 92.0, "reproduced"),
        (98.0, 83.0, "trend"),
        (98.0, 79.0, "not reproduced"),
        (130.0, 92.0, "not reproduced"),
        (float("nan"), 92.0, "not measured"),
    ],
)
def test_the_model_is_judged_by_its_worst_point(
    jpaxos_rps: float, spaxos_rps: float, verdict: str
) -> None:
    rows = table("backend", ("simulation", "ray"), jpaxos=[99, jpaxos_rps], spaxos=[95, spaxos_rps])
    points = {"ethernet_100mbit": rows.assign(capacity_rps=100.0)}
    assert score("model-simulation", points)["verdict"] == "reproduced"
    assert score("model-ray", points)["verdict"] == verdict


@pytest.mark.parametrize(
    ("spaxos_rps", "verdict"), [(364e3, "reproduced"), (320e3, "trend"), (200e3, "not reproduced")]
)
def test_ray_actors_must_come_near_the_simulated_ratio(spaxos_rps: float, verdict: str) -> None:
    assert score("ray-ratio", on_ray(spaxos_rps))["verdict"] == verdict


def test_the_main_claim_has_the_ratio_on_ray_beside_the_simulated_one() -> None:
    found = score("spaxos-ratio", by_replicas() | on_ray(364e3))
    assert found["ours"].startswith("5.4 times")
    assert "5.2 times" in found["reason"]
