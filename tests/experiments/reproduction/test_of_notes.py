import pytest

from tests.experiments.reproduction.made_up_points import saturating, score
from tests.support.results.claim_points import with_curves


@pytest.mark.parametrize(
    ("spaxos_ms", "ours", "verdict"),
    [
        ([8, 14], "3.0 times", "reproduced"),
        ([5, 10.1], "5.6 times", "not reproduced"),
        ([5, 8], "at least 5.7 times", "undecided"),
        ([12, 14], "nothing", "not measured"),
    ],
)
def test_throughputs_are_compared_where_both_curves_cross_the_same_latency(
    spaxos_ms: list[float], ours: str, verdict: str
) -> None:
    found = score("equal-latency", with_curves(spaxos_ms))
    assert found["ours"].startswith(ours)
    assert found["verdict"] == verdict


def test_the_ratio_at_equal_latency_is_also_given_against_the_peak_of_jpaxos() -> None:
    """S-Paxos has 180,000 requests/s at 10 ms, and the peak of JPaxos is 70,000."""
    assert "2.6 times" in score("equal-latency", with_curves([8, 14]))["caveat"]


def test_a_faster_system_gets_more_load_from_the_same_clients() -> None:
    assert score("different-workloads", saturating(1000))["verdict"] == "reproduced"


def test_messages_are_counted_for_the_claims_about_them() -> None:
    assert score("formulas", {})["ours"] == "16 of 16 counts"
    assert score("network-load", {})["verdict"] == "reproduced"
