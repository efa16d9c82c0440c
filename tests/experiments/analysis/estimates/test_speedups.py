"""A ratio of peaks knows whether it is exact or a bound, and which guarantees it costs."""

from math import nan

import pandas as pd
import pytest

from experiments.analysis.estimates.estimate import Estimate
from experiments.analysis.estimates.guarantees import Loss, guarantees
from experiments.analysis.estimates.ratio import Verdict, compare
from experiments.analysis.estimates.speedups import best_of, exceeds_capacity, speedup
from experiments.metrics.offered_load import overload_sign
from experiments.schema.bottleneck import RESOURCES, Bottleneck, Cause, Place, is_peak
from experiments.schema.bottleneck_names import describe_bottleneck, short_name
from experiments.text.numbers import cautious_times
from tests.support.simulated import point


def _point(throughput_rps: float, cause: Cause, **more: object) -> dict[str, object]:
    return {
        "protocol": "raft",
        "replicas": 5,
        "throughput_rps": throughput_rps,
        "throughput_noise_share": 0.0,
        "limited_by": cause.value,
        "busiest_resource": "uplink of the leader",
        **more,
    }


@pytest.mark.parametrize(
    ("of_design", "of_baseline", "bound", "words"),
    [
        (Cause.CPU, Cause.UPLINK, "exact", "2.5 times"),
        (Cause.WINDOW, Cause.UPLINK, "at least", "at least 2.4 times"),
        (Cause.CPU, Cause.CLIENTS, "at most", "at most 2.5 times"),
        (Cause.MACHINE, Cause.CLIENTS, "unknown", "2.5 times (not at the peaks)"),
        (Cause.MACHINE, Cause.LAGGING_FOLLOWER, "at least", "at least 2.4 times"),
        (Cause.LAGGING_FOLLOWER, Cause.UPLINK, "at most", "at most 2.5 times"),
    ],
)
def test_a_speedup_is_exact_only_between_two_peaks(
    of_design: Cause, of_baseline: Cause, bound: str, words: str
) -> None:
    gain = speedup(_point(248.0, of_design), _point(100.0, of_baseline))
    assert gain.times == Estimate.single(2.48, bound)
    assert cautious_times(gain.times) == words
    assert gain.as_measured is Verdict.BETTER
    assert (gain.verdict is Verdict.BETTER) == (bound in ("exact", "at least"))


def test_a_slower_design_is_not_ahead() -> None:
    gain = speedup(_point(50.0, Cause.CPU), _point(100.0, Cause.CPU))
    assert gain.verdict is Verdict.WORSE


def test_groups_of_three_give_up_a_crash_and_the_total_order() -> None:
    groups = _point(300.0, Cause.CPU, groups=0, group_replicas=3)
    plain = guarantees(_point(100.0, Cause.CPU))
    assert not Loss(plain, plain)
    loss = Loss(guarantees(groups), plain)
    assert (loss.tolerates_fewer_crashes, loss.loses_total_order) == (True, True)


def test_downtime_until_the_end_of_the_run_makes_its_ratio_a_bound() -> None:
    ended = {"unavailability_s": 1.0}
    endless = {"unavailability_s": 3.0, "unrecovered": 1.0}
    assert compare(endless, ended, "unavailability_s").times.bound == "at least"


@pytest.mark.parametrize("cause", Cause)
def test_every_bottleneck_is_read_as_stored_and_has_a_description(cause: Cause) -> None:
    places = set(Place) - {Place.NOWHERE} if cause in RESOURCES else {Place.NOWHERE}
    config = point()
    settings = {key: getattr(config, key) for key in config.__struct_fields__}
    for place in places:
        limit = Bottleneck(cause, place)
        run = settings | {"limited_by": cause.value, "busiest_resource": limit.name}
        assert Bottleneck.named(limit.name) == Bottleneck.of(run) == limit
        assert (
            bool(describe_bottleneck(run))
            == bool(short_name(limit))
            == (cause is not Cause.UNKNOWN)
        )


@pytest.mark.parametrize("cause", [Cause.DOWNLINK, Cause.CLIENTS])
def test_a_saturated_link_is_named_although_more_clients_would_get_more(cause: Cause) -> None:
    """S-Paxos on 7 hosts with 24 clients: ten times the clients reach 17% more."""
    link = {"busiest_resource": "downlink of every host", "busiest_share": 0.96}
    row = _point(980.0, cause, capacity_rps=1239.0, **link)
    limit = Bottleneck.of(row)
    assert limit == Bottleneck(Cause.DOWNLINK, Place.EVERY_HOST, is_untuned=True)
    assert limit == Bottleneck.named(limit.name)
    assert not is_peak(row)
    assert short_name(limit) != short_name(limit.once_tuned)


def test_throughputs_on_either_side_of_saturation_are_both_lower_bounds() -> None:
    """S-Paxos with reads in and outside the log: ten times the clients reach 12% and 5% more."""
    in_log = _point(5013.0, Cause.UPLINK, capacity_rps=5733.0, busiest_share=0.921)
    outside = _point(5006.0, Cause.CLIENTS, capacity_rps=5909.0, busiest_share=0.898)
    assert not is_peak(in_log)
    assert not is_peak(outside)


@pytest.mark.parametrize(
    "columns",
    [{"capacity_rps": 105.0}, {"capacity_rps": 200.0, "tuned": "clients"}, {"capacity_rps": nan}],
)
def test_a_saturated_resource_is_a_peak_unless_there_is_untried_room(columns: dict) -> None:
    assert is_peak(_point(100.0, Cause.UPLINK, **columns))


@pytest.mark.parametrize(("throughput_rps", "is_burst"), [(1015.0, False), (1025.0, True)])
def test_the_capacity_and_overload_checks_share_one_burst_threshold(
    throughput_rps: float, *, is_burst: bool
) -> None:
    row = _point(throughput_rps, Cause.UPLINK, capacity_rps=1000.0, arrival_rate_rps=1030.0)
    assert exceeds_capacity(row) == is_burst
    assert (overload_sign(pd.DataFrame([row | {"window_s": 1.0}])).item() == "") == is_burst


@pytest.mark.parametrize(
    ("curve", "best"),
    [
        ([(500, Cause.CLIENTS), (800, Cause.CLIENTS), (700, Cause.WINDOW)], 800),
        ([(500, Cause.CLIENTS), (990, Cause.UPLINK), (950, Cause.UPLINK)], 990),
        ([(1000, Cause.OFFERED_RATE), (990, Cause.UPLINK)], 990),
        ([(1000, Cause.OFFERED_RATE), (920, Cause.UPLINK)], 1000),
        ([(990, Cause.UPLINK), (1100, Cause.UPLINK)], 990),
        ([(910, Cause.UPLINK), (1030, Cause.UPLINK)], 1030),
        ([(500, Cause.CLIENTS), (1100, Cause.UPLINK)], 1100),
        ([(nan, Cause.UNKNOWN), (500, Cause.CLIENTS)], 500),
    ],
)
def test_the_best_point_of_a_curve_is_its_highest_credible_one(curve: list, best: float) -> None:
    points = [_point(rps, cause, capacity_rps=1000.0) for rps, cause in curve]
    assert best_of(points)["throughput_rps"] == best


def test_unsaturated_open_and_closed_loops_have_the_same_label() -> None:
    assert short_name(Bottleneck(Cause.OFFERED_RATE)) == short_name(Bottleneck(Cause.CLIENTS))
