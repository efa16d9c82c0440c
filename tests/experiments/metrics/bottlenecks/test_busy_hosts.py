"""The bottleneck of hosts that are busy, but not saturated."""

import pytest

from experiments.analysis.sweep_context import NO_SUITE
from experiments.analysis.warnings.result_checks import check_results
from experiments.schema.bottleneck_names import describe_bottleneck
from experiments.schema.rows import runs_in
from tests.support.results.diagnosed import with_detected_bottlenecks
from tests.support.sweeps import speedup_by_hosts, sweep_of


@pytest.mark.parametrize(("busiest_share", "is_peak"), [(0.85, True), (0.7, False)])
def test_busy_hosts_at_their_capacity_are_at_their_peak(
    busiest_share: float, is_peak: bool
) -> None:
    runs = sweep_of(speedup_by_hosts).assign(capacity_rps=[302.0, 600.0], egress_mbit_s=10.0)
    runs = with_detected_bottlenecks(runs.assign(busiest_share=[busiest_share, 1.0]))
    assert (runs["limited_by"].iloc[0] != "clients") == is_peak
    assert ("client-bound" in set(check_results(runs, NO_SUITE)["rule"])) != is_peak


@pytest.mark.parametrize(("completed", "is_open"), [(60, True), (6000, False)])
def test_a_busy_run_of_few_batches_has_no_known_bottleneck(completed: int, is_open: bool) -> None:
    runs = sweep_of(speedup_by_hosts, replicas=[3, 5]).assign(
        egress_mbit_s=10.0, capacity_rps=700.0
    )
    runs = with_detected_bottlenecks(
        runs.assign(busiest_share=0.8, in_flight=30.0, completed=completed)
    )
    assert set(runs["limited_by"]) == {"undetermined" if is_open else "clients"}
    assert ("undetermined-limit" in set(check_results(runs, NO_SUITE)["rule"])) == is_open


def test_an_offered_rate_near_saturation_also_names_the_busiest_resource() -> None:
    runs = sweep_of(protocol=["spaxos"], limited_by=["offered rate"], busiest_share=[0.5, 0.93])
    runs = runs.assign(busiest_resource="downlink of every host", arrival_rate_rps=600.0)
    assert ["downlink" in describe_bottleneck(run) for run in runs_in(runs)] == [False, True]
