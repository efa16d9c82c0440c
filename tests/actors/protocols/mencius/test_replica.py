"""What Mencius reaches on modelled hosts, and what a slow host costs it."""

import pytest

from actors.checker.scenarios import Case, run_case
from experiments.model.capacity import capacity
from tests.support.simulated import measure, point

LIMITED = {"profile": "tcp-10mbit", "request_bytes": 4000, "window": 12, "batch_bytes_max": 16_384}
SATURATED = {**LIMITED, "clients": 240, "warmup_s": 1, "duration_s": 2}


@pytest.mark.system
def test_five_owners_reach_their_capacity_and_beat_raft_over_three_and_a_half_times() -> None:
    reached_rps = measure(**SATURATED, protocol="mencius", replicas=5)["throughput_rps"]
    mencius, raft = (
        capacity(point(**LIMITED, protocol=protocol, replicas=5)).throughput_rps
        for protocol in ("mencius", "raft")
    )
    assert reached_rps == pytest.approx(mencius, rel=0.1)
    assert reached_rps > 3.5 * raft


@pytest.mark.long
def test_three_sites_reach_the_throughput_of_the_paper() -> None:
    """Its clients do not cross the link of their site, so ours get a wider downlink."""
    sites = {"replicas": 3, "network_delay_ms": 50, "ingress_mbit_s": 15}
    measured = measure(**SATURATED, **sites, protocol="mencius")
    assert measured["throughput_rps"] == pytest.approx(430, rel=0.15)


@pytest.mark.long
def test_one_slow_host_delays_the_clients_of_all_hosts() -> None:
    settings = {"replicas": 5, "clients": 5, "network_delay_ms": 25, "duration_s": 1}
    healthy, slow = (
        measure(**settings, protocol="mencius", faults=faults)["latency_ms_p50"]
        for faults in ("", "0 slow host 4 by 100ms")
    )
    assert (healthy, slow) == pytest.approx((100, 200), rel=0.1)


def test_an_own_suggestion_after_a_restart_decides_the_skips_before_it() -> None:
    """The journal restores a skip, but not that later instances are in use."""
    case = Case(700328, "mencius", 3, "checkpoints")
    assert not run_case(case).problems
