"""The verdicts on real hosts, on made-up results."""

import pytest

from experiments.reproduction import of_paper, of_real_hosts
from experiments.reproduction.real_hosts import suites
from experiments.reproduction.real_hosts.hardware import Hardware
from experiments.storage.reproduction_files import Score
from experiments.suite.measured_suites import LINKS, REPLICAS, UNLOADED
from tests.experiments.reproduction.made_up_points import score, table, with_too_few_clients
from tests.experiments.reproduction.real_hosts.made_up import (
    all_points,
    cluster,
    laptop,
    peaks,
    with_interval,
)


def _scores(hardware: Hardware, points: dict) -> dict[str, Score]:
    scores = of_real_hosts.scorecard(hardware, points)
    return {row["id"].removeprefix(of_real_hosts.PREFIX): row for row in scores}


def _not_testable(hardware: Hardware) -> set[str]:
    points = {
        name: rows
        for name, rows in all_points().items()
        if name not in suites.why_left_out(hardware)
    }
    scores = _scores(hardware, points)
    assert len(scores) == len(of_real_hosts.CLAIMS)
    return {name for name, row in scores.items() if row["verdict"] == "not testable"}


def test_every_claim_of_the_paper_is_judged_on_real_hosts() -> None:
    assert _scores(cluster(), all_points()).keys() >= {each.claim_id for each in of_paper.CLAIMS}


@pytest.mark.sampled(every=5)
@pytest.mark.parametrize(
    "claim_id",
    ["spaxos-ratio", "spaxos-grows", "spaxos-peak", "latency", "leader-network", "jpaxos-replicas"],
)
def test_equal_points_get_equal_verdicts_on_real_and_on_modelled_hosts(claim_id: str) -> None:
    real = all_points()
    modelled = {
        "srds12_replicas": real[REPLICAS],
        "srds12_request_size": real[LINKS],
        "srds12_unloaded": real[UNLOADED],
    }
    on_real_hosts, on_model = _scores(cluster(), real)[claim_id], score(claim_id, modelled)
    assert (on_real_hosts["ours"], on_real_hosts["verdict"]) == (
        on_model["ours"],
        on_model["verdict"],
    )


def test_no_verdict_on_real_hosts_rests_on_an_assumption() -> None:
    for row in _scores(cluster(), all_points()).values():
        assert row["verdict"] not in ("fitted", "assumed")
        assert "assume" not in row["reason"] + row["caveat"]


@pytest.mark.system
def test_hardware_gives_no_verdict_on_what_it_cannot_test() -> None:
    assert _not_testable(cluster()) == set()
    assert _not_testable(laptop(2, is_root=True)) == {
        "spaxos-peak",
        "jpaxos-peak",
        "jpaxos-saturates",
        "latency",
    }
    assert _not_testable(laptop(2)) - _not_testable(laptop(2, is_root=True)) == {"leader-network"}
    assert _not_testable(cluster(1, 12)) == {"leader-network"}
    by_hosts = {"spaxos-ratio", "spaxos-grows", "jpaxos-replicas", "model"}
    assert _not_testable(cluster(1, 6)) == {*by_hosts, "leader-network"}


def test_links_that_one_core_cannot_fill_do_not_test_the_claim_on_them() -> None:
    rows = all_points()[LINKS].assign(limited_by="CPU")
    assert score("real-leader-network", {LINKS: rows})["verdict"] == "not testable"


def test_a_claim_without_a_verdict_keeps_its_value_and_says_why() -> None:
    row = _scores(laptop(2, is_root=True), all_points())["spaxos-peak"]
    assert "438,000" in row["ours"]
    assert "0.08 cores" in row["reason"]


def test_an_interval_around_a_claimed_range_does_not_refute_it() -> None:
    rows = with_interval(table("replicas", (3, 7), jpaxos=[100, 105]), 0.3)
    assert score("real-jpaxos-replicas", {REPLICAS: rows})["verdict"] == "undecided"


def test_the_model_predicts_hosts_that_have_only_its_own_costs() -> None:
    row = score("real-model", {REPLICAS: peaks()})
    assert row["verdict"] == "reproduced"
    assert [series.y[0] for series in row["evidence"].series] == pytest.approx([0, 0], abs=1)


def test_the_predicted_peaks_do_not_enter_the_fit() -> None:
    rows = peaks()
    rows.loc[rows["replicas"] == 7, "throughput_rps"] /= 2
    row = score("real-model", {REPLICAS: rows})
    assert row["verdict"] == "not reproduced"
    assert [series.y[0] for series in row["evidence"].series] == pytest.approx([100, 100], abs=2)


def test_the_model_is_not_tested_by_throughputs_below_the_peak() -> None:
    points = with_too_few_clients({REPLICAS: peaks()}, "spaxos")
    assert score("real-model", points)["verdict"] == "not measured"


def test_noise_makes_the_model_and_saturation_claims_inconclusive() -> None:
    points = {name: with_interval(rows, 0.3) for name, rows in all_points().items()}
    assert score("real-model", points)["verdict"] == "undecided"
    assert score("real-jpaxos-saturates", points)["verdict"] == "undecided"


@pytest.mark.parametrize(
    ("protocol", "bound", "verdict"),
    [("jpaxos", "at least", "reproduced"), ("spaxos", "at most", "undecided")],
)
@pytest.mark.parametrize("limited_by", ["uplink", "lagging follower"])
def test_a_protocol_that_leaves_a_follower_behind_is_overrated(
    protocol: str, bound: str, verdict: str, limited_by: str
) -> None:
    rows = all_points()[LINKS]
    rows = rows.assign(busiest_resource="uplink of the leader", follower_lag_share=0.0)
    rows.loc[rows["protocol"] == protocol, ["limited_by", "follower_lag_share"]] = limited_by, 0.3
    row = score("real-leader-network", {LINKS: rows})
    assert (row["evidence"].series[0].bounds[-1], row["verdict"]) == (bound, verdict)


def test_the_bottleneck_of_jpaxos_and_its_peak_are_judged_separately() -> None:
    def verdicts(hardware: Hardware, rps: float, **limit: str) -> list[str]:
        rows = table("replicas", (3,), jpaxos=[rps]).assign(**limit)
        scores = _scores(hardware, {REPLICAS: rows})
        return [scores[name]["verdict"] for name in ("jpaxos-bottleneck", "jpaxos-peak")]

    assert verdicts(laptop(2, is_root=True), 8000) == ["reproduced", "not testable"]
    assert verdicts(cluster(), 8000) == ["reproduced", "not reproduced"]
    assert verdicts(cluster(), 70_000, limited_by="uplink") == ["not reproduced", "reproduced"]
