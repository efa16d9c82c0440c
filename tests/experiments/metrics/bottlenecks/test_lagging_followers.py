"""Leaving a follower behind inflates throughput, and is not always the bottleneck."""

import math

import pandas as pd
import pytest

from dashboards.figures import headline
from experiments.analysis.comparison_table.answer_form import answer
from experiments.analysis.estimates.estimate import AT_MOST
from experiments.analysis.estimates.points import aggregate_repeats
from experiments.analysis.estimates.ratio import Verdict
from experiments.analysis.estimates.speedups import best_of
from experiments.analysis.sweep import Sweep
from experiments.analysis.sweep_context import NO_SUITE
from experiments.analysis.warnings.result_checks import check_results
from experiments.schema.bottleneck import Bottleneck, Cause
from experiments.schema.rows import points_in, runs_in
from experiments.text.text_table import text_table_of
from tests.support.results.diagnosed import with_detected_bottlenecks
from tests.support.sweeps import analysed, sweep_of

SLOW = "follower link 5%"


def saturated(resource: str, lag_share: float, **columns: object) -> pd.DataFrame:
    runs = sweep_of(protocol=["jpaxos"]).assign(
        busiest_resource=resource, busiest_share=0.99, follower_lag_share=lag_share, **columns
    )
    return with_detected_bottlenecks(runs)


def with_bottleneck(runs: pd.DataFrame) -> Bottleneck:
    (point,) = points_in(aggregate_repeats(runs))
    return Bottleneck.of(point)


@pytest.mark.parametrize("link", ["uplink of the leader", "downlink of every host"])
@pytest.mark.parametrize(("lag_share", "bound"), [(0.08, "exact"), (0.3, "at most")])
def test_on_equal_hosts_a_saturated_link_is_the_bottleneck_whatever_the_lag(
    link: str, lag_share: float, bound: str
) -> None:
    runs = saturated(link, lag_share)
    limit = with_bottleneck(runs)
    assert (limit.name, limit.bound) == (link, bound)
    assert ("not-sustainable" in set(check_results(runs, NO_SUITE)["rule"])) == (bound == "at most")


def test_a_small_lag_does_not_turn_an_offered_rate_into_a_peak() -> None:
    rates = {"arrival_rate_rps": 500.0, "throughput_rps": 500.0}
    assert (
        with_bottleneck(saturated("uplink of the leader", 0.08, **rates)).cause
        is Cause.OFFERED_RATE
    )


def test_the_faster_of_two_repeats_can_inflate_their_median() -> None:
    steady = saturated("uplink of the leader", 0.0, throughput_rps=570.0)
    lagging = saturated("uplink of the leader", 0.3, throughput_rps=670.0)
    assert with_bottleneck(pd.concat([steady, lagging], ignore_index=True)).bound == "at most"


def test_a_sustainable_peak_wins_over_a_higher_load_that_lags() -> None:
    real = {"capacity_rps": math.inf}
    (peak,) = runs_in(saturated("uplink of the leader", 0.0, throughput_rps=570.0, **real))
    (inflated,) = runs_in(saturated("uplink of the leader", 0.3, throughput_rps=670.0, **real))
    assert best_of([peak, inflated]) is peak


def test_a_host_that_is_measured_to_be_slow_is_named() -> None:
    limit = with_bottleneck(saturated("downlink of host 2", 0.08))
    assert (limit.cause, limit.host, limit.bound) == (Cause.LAGGING_FOLLOWER, 2, "at most")


def test_a_saturated_link_does_not_hide_the_lag_of_a_slowed_host() -> None:
    runs = saturated("uplink of the leader", 0.08, slow_hosts="2 link 50%")
    assert with_bottleneck(runs).cause is Cause.LAGGING_FOLLOWER


@pytest.fixture(scope="module")
def sweep() -> Sweep:
    """Return a sweep in which JPaxos doubles its throughput by leaving a slow follower behind."""

    def results(protocol: str, slow_hosts: str) -> dict[str, object]:
        if slow_hosts:
            return {"throughput_rps": 1140.0, "limited_by": Cause.LAGGING_FOLLOWER.value}
        return {"throughput_rps": 600.0 if protocol == "jpaxos" else 1500.0}

    return analysed(results, slow_hosts=["", SLOW])


def test_an_upper_bound_proves_a_slowdown_but_no_speedup(sweep: Sweep) -> None:
    table = sweep.table()
    ratios = [table.against_first(row) for row in table.rows if row.origin]
    assert [(ratio.times.bound, ratio.verdict) for ratio in ratios] == [
        ("at most", Verdict.INCONCLUSIVE),
        ("at most", Verdict.WORSE),
    ]


def test_the_answer_line_quotes_only_sustainable_throughput(sweep: Sweep) -> None:
    ((row, ratio),) = answer(sweep.table()).form.ends
    assert (row.settings["slow_hosts"], ratio.times.value) == ("", 2.5)


def test_the_table_marks_upper_bounds_and_offers_to_wait(sweep: Sweep) -> None:
    texts = text_table_of(sweep, sweep.table(), 10)
    assert [row.bound for row in texts.rows] == ["exact", "exact", "at most", "at most"]
    remedies = {note.mark: note.fix.change for note in texts.footnotes if note.fix}
    assert remedies[AT_MOST] == {"lagging_replicas": "wait"}


def test_the_figure_hatches_upper_bounds(sweep: Sweep) -> None:
    figure = headline.throughput(None, sweep.table().points)
    bars = [trace for trace in figure.data if trace.type == "bar" and trace.showlegend is False]
    assert [list(map(bool, bar.marker.pattern.shape)) for bar in bars] == [[False, True]] * 2
