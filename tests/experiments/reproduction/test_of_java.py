"""The main claims with measured costs, on made-up peaks and the stored measurements."""

import pytest

from tests.experiments.reproduction.made_up_points import score, table, with_too_few_clients

POINTS = {"java17_replicas": table("replicas", (3, 11), jpaxos=[20, 20], spaxos=[45, 90])}


def test_the_peak_ratio_is_shown_beside_the_measured_cpu_time_ratio() -> None:
    found = score("java-ratio", POINTS)
    assert (found["ours"], found["verdict"]) == ("4.5 times on 11 hosts", "trend")
    _, real = found["evidence"].series
    assert real.x == (3, 5, 7)
    assert real.y == pytest.approx([49.4 / 16.0, 49.2 / 13.1, 52.1 / 10.7])


def test_a_ratio_whose_baseline_has_not_reached_its_peak_decides_nothing() -> None:
    assert score("java-ratio", with_too_few_clients(POINTS, "jpaxos"))["verdict"] == "undecided"


def test_the_followers_and_the_latency_are_judged_by_the_measurements_themselves() -> None:
    followers, latency = score("java-followers", POINTS), score("java-latency", POINTS)
    assert followers["verdict"] == "reproduced"
    assert followers["evidence"].series[0].y[0] == pytest.approx(100 * 5.1 / 49.4)
    assert latency["verdict"] == "trend"


def test_the_latency_of_s_paxos_is_compared_with_jpaxos_of_the_same_year() -> None:
    percents = score("java-latency", POINTS)["evidence"].series[0].y
    assert percents == pytest.approx([100 * (11.71 / 8.11 - 1), 100 * (12.04 / 8.29 - 1)])
