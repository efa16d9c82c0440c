"""The verdict on "up to 5 times", from made-up runs."""

from collections.abc import Collection, Mapping, Sequence

import pandas as pd
import pytest

from experiments.reproduction.claim import AGAINST
from experiments.reproduction.claims import Points
from experiments.reproduction.main_claim import ratios_by_hosts
from experiments.reproduction.of_real_hosts import scorecard
from experiments.reproduction.readings import measured, points_of, ratios_by
from experiments.suite.measured_suites import REPLICAS
from tests.experiments.reproduction.made_up_points import score, table
from tests.experiments.reproduction.real_hosts.made_up import cluster, with_interval
from tests.support.results.result_set import at_peak, runs_of

Repeats = Mapping[int, Sequence[float]]
"""The throughputs of a protocol's repeats, by host count."""

STEADY_JPAXOS = dict.fromkeys((3, 5, 7, 11), (99, 101))
STEADY_SPAXOS = {3: (248, 252), 5: (366, 374), 7: (465, 475), 11: (644, 656)}

IN_USE_JPAXOS = {
    3: (20722, 19164, 25811), 5: (13295, 12346, 23742),
    7: (18044, 18993, 19943), 11: (12346, 20893, 20893),
}  # fmt: skip
IN_USE_SPAXOS = {
    3: (46363, 53961, 50357), 5: (68742, 78652, 83835),
    7: (83651, 97207, 95795), 11: (75405, 78651, 119400),
}  # fmt: skip
IN_USE_BUSY = {("jpaxos", 3, 0), ("jpaxos", 5, 1), ("spaxos", 7, 0), ("spaxos", 11, 0)}
"""A measurement of release 1.2 on a laptop in use, and its disturbed runs."""


def peaks(jpaxos: Repeats, spaxos: Repeats, busy: Collection[tuple] = ()) -> Points:
    """Return the points of runs on real hosts. `busy` runs are (protocol, hosts, repeat)."""
    rates = {"jpaxos": jpaxos, "spaxos": spaxos}
    runs = runs_of(tuple(rates), tuple(jpaxos), (4000,), repeats=len(jpaxos[3]))
    keys = list(runs[["protocol", "replicas", "repeat"]].itertuples(index=False, name=None))
    runs["throughput_rps"] = [float(rates[name][hosts][repeat]) for name, hosts, repeat in keys]
    runs["disturbance"] = [5.0 * (key in busy) for key in keys]
    return {REPLICAS: points_of(at_peak(runs))}


def all_runs_of(*protocols: str) -> set[tuple]:
    return {(name, n, repeat) for name in protocols for n in STEADY_JPAXOS for repeat in (0, 1)}


def judged(rows: pd.DataFrame) -> tuple[float | None, str]:
    row = score("real-spaxos-ratio", {REPLICAS: rows})
    return row["evidence"].judged_x, row["verdict"]


@pytest.mark.parametrize(
    ("ratio", "share", "verdict"),
    [
        (6, 0.05, "reproduced"),
        (5.6, 0.2, "reproduced"),
        (4.6, 0.05, "reproduced"),
        (4, 0.05, "trend"),
        (5, 0.5, "undecided"),
        (2.1, 0.05, "undecided"),
        (1, 0.05, "not reproduced"),
    ],
)
def test_an_interval_that_includes_five_is_consistent_unless_it_includes_a_refutation(
    ratio: float, share: float, verdict: str
) -> None:
    rows = with_interval(table("replicas", (7,), jpaxos=[100], spaxos=[100 * ratio]), share)
    row = score("real-spaxos-ratio", {REPLICAS: rows})
    assert row["verdict"] == verdict
    low, high = ratio * (1 - share) / (1 + share), ratio * (1 + share) / (1 - share)
    assert row["ours"].startswith(f"{ratio:.1f} times ({low:.1f} to {high:.1f}) on 7 hosts")
    assert row["evidence"].series[0].intervals == (pytest.approx((low, high)),)


@pytest.mark.parametrize(
    ("spaxos", "hosts", "verdict"),
    [
        ([200, 440, 230, 900], 5, "trend"),
        ([200, 510, 230, 900], 5, "reproduced"),
        ([200, 510, 0, 900], 5, "reproduced"),
        ([200, 440, 0, 900], 5, "undecided"),
    ],
)
def test_one_host_count_up_to_eleven_confirms_the_claim_and_only_all_speak_against_it(
    spaxos: list[float], hosts: int, verdict: str
) -> None:
    rows = table("replicas", (3, 5, 7, 15), jpaxos=[100] * 4, spaxos=spaxos)
    assert judged(rows) == (hosts, verdict)


@pytest.mark.parametrize(("protocol", "verdict"), [("jpaxos", "trend"), ("spaxos", "undecided")])
def test_a_lower_bound_at_another_host_count_may_hide_the_claimed_speedup(
    protocol: str, verdict: str
) -> None:
    rows = table("replicas", (7, 11), jpaxos=[100, 100], spaxos=[400, 300])
    rows.loc[(rows["protocol"] == protocol) & (rows["replicas"] == 11), "limited_by"] = "clients"
    assert judged(rows) == (7, verdict)


def test_the_best_of_several_speedups_has_a_wider_interval() -> None:
    points = peaks(STEADY_JPAXOS, STEADY_SPAXOS)
    chosen = ratios_by_hosts(points, REPLICAS)[11]
    spaxos, jpaxos = (measured(points, REPLICAS, name) for name in ("spaxos", "jpaxos"))
    fixed = ratios_by("replicas", spaxos, jpaxos)[11]
    assert chosen.low < fixed.low < fixed.value == chosen.value < fixed.high < chosen.high


@pytest.mark.system
def test_two_repeats_decide_the_verdicts_if_they_agree() -> None:
    jpaxos = STEADY_JPAXOS | {11: (88, 89)}
    points = peaks(jpaxos, STEADY_SPAXOS)
    ratio = score("real-spaxos-ratio", points)
    assert (ratio["verdict"], "exceeds" in ratio["ours"]) == ("reproduced", True)
    assert score("real-spaxos-grows", points)["verdict"] == "reproduced"
    assert score("real-jpaxos-replicas", points)["verdict"] != "undecided"
    slower = {hosts: [rate / 2 for rate in rates] for hosts, rates in STEADY_SPAXOS.items()}
    assert score("real-spaxos-ratio", peaks(jpaxos, slower))["verdict"] == "trend"


def test_two_repeats_decide_nothing_if_they_disagree() -> None:
    spaxos = {hosts: (0.6 * low, 1.4 * high) for hosts, (low, high) in STEADY_SPAXOS.items()}
    points = peaks(dict.fromkeys(spaxos, (60, 140)), spaxos)
    for claim_id in ("real-spaxos-ratio", "real-spaxos-grows", "real-jpaxos-replicas"):
        assert score(claim_id, points)["verdict"] == "undecided"


def test_of_two_host_counts_that_confirm_the_claim_the_more_certain_one_is_judged() -> None:
    points = peaks(STEADY_JPAXOS, STEADY_SPAXOS | {7: (590, 770)})
    speedups = ratios_by_hosts(points, REPLICAS)
    assert speedups[7].value > speedups[11].value > speedups[11].low > speedups[7].low > 2
    assert judged(points[REPLICAS]) == (11, "reproduced")


def test_a_noisy_outlier_does_not_hide_a_host_count_that_confirms_the_claim() -> None:
    points = peaks(IN_USE_JPAXOS, IN_USE_SPAXOS, IN_USE_BUSY)
    assert judged(points[REPLICAS]) == (7, "reproduced")


@pytest.mark.parametrize(
    ("busy", "bound", "verdict"),
    [
        (all_runs_of("spaxos"), "at least", "reproduced"),
        (all_runs_of("jpaxos"), "at most", "undecided"),
        (all_runs_of("jpaxos", "spaxos"), "unknown", "undecided"),
    ],
)
def test_disturbed_runs_give_only_a_bound(busy: set[tuple], bound: str, verdict: str) -> None:
    row = score("real-spaxos-ratio", peaks(STEADY_JPAXOS, STEADY_SPAXOS, busy))
    assert (row["evidence"].series[0].bounds[-1], row["verdict"]) == (bound, verdict)
    assert "disturbed" in row["caveat"]


@pytest.mark.system
@pytest.mark.parametrize("busy", [(), {(name, 3, 0) for name in ("jpaxos", "spaxos")}])
def test_a_disturbed_run_never_counts_against_a_claim(busy: Collection[tuple]) -> None:
    flat = dict.fromkeys(STEADY_JPAXOS, (99, 100, 101))
    scores = scorecard(cluster(), peaks(flat, flat, busy))
    assert any(row["verdict"] in AGAINST for row in scores) == (not busy)
