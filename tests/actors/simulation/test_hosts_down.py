"""Hosts that have crashed before the load: the run shows only the state after the failover."""

import pytest

from experiments.errors import InputError
from experiments.model.capacity import capacity
from experiments.suite.run_config import check_setting, first_conflict
from tests.support.simulated import measure, point

HOSTS = {"replicas": 5, "network_delay_ms": 1, "warmup_s": 0.2, "duration_s": 0.5}


@pytest.mark.sampled(every=3)
@pytest.mark.parametrize(
    "design",
    [
        {"protocol": "raft"},
        {"protocol": "jpaxos"},
        {"protocol": "sraft"},
        {"protocol": "pigraft"},
        {"protocol": "mencius"},
        {"protocol": "raft", "groups": 0},
    ],
)
def test_no_request_waits_for_the_failover(design: dict) -> None:
    run = measure(**HOSTS, **design, hosts_down="0 3", arrival_rate_rps=400, window=16)
    assert run["throughput_rps"] == pytest.approx(400, rel=0.2)
    assert run["latency_ms_p999"] < 15  # No request crosses the network 15 times.


def test_the_latency_is_that_long_after_a_crash() -> None:
    load = {"protocol": "raft", "regions": "a b 20, a c 80, b c 70", "clients": 1}
    hosts = HOSTS | load | {"replicas": 3, "duration_s": 2}
    after_crash = measure(**hosts, faults="0 kill host 1")["latency_ms_p50"]
    assert after_crash == pytest.approx(80 + 4, rel=0.02)
    assert measure(**hosts, hosts_down="1")["latency_ms_p50"] == after_crash


@pytest.mark.system
@pytest.mark.sampled(every=2)
@pytest.mark.parametrize(
    ("limits", "peak_rps"),
    [
        ({"protocol": "raft", "egress_mbit_s": 16}, 1000),  # Two copies of 1,000 bytes, not four.
        ({"protocol": "sraft", "cpu_us_per_client_request": 1000}, 3000),  # Three CPUs, not five.
    ],
)
def test_the_peak_counts_only_the_hosts_that_are_up(limits: dict, peak_rps: float) -> None:
    load = {"request_bytes": 1000, "clients": 300, "warmup_s": 1, "duration_s": 4}
    settings = HOSTS | load | limits | {"hosts_down": "3 4", "window": 8, "batch_bytes_max": 8192}
    assert capacity(point(**settings)).throughput_rps == pytest.approx(peak_rps, rel=0.02)
    assert measure(**settings)["throughput_rps"] == pytest.approx(peak_rps, rel=0.07)


def test_the_hosts_have_one_spelling() -> None:
    assert check_setting("hosts_down", "4, 3 4") == "3 4"
    assert check_setting("hosts_down", 0) == "0"
    with pytest.raises(InputError, match="hosts_down"):
        check_setting("hosts_down", "leader")


@pytest.mark.parametrize(
    "wrong",
    [
        {"hosts_down": "5"},
        {"hosts_down": "1 2 3"},
        {"hosts_down": "1 2", "protocol": "raft", "groups": 0, "group_replicas": 3},
        {"hosts_down": "1", "faults": "0.1 kill host 2"},
        {"hosts_down": "1", "backend": "ray"},
    ],
)
def test_what_cannot_run_is_refused(wrong: dict) -> None:
    assert first_conflict(point(**HOSTS | wrong)).startswith("hosts_down")
