"""One host serves a given share of the clients, in closed and in open loops."""

import numpy as np
import pytest

from actors.protocols.clients.hot_host import uses_hot_host
from experiments.model.capacity import capacity
from experiments.runner.simulated.simulated_backend import simulate
from tests.support.simulated import measure, point

HOSTS = {"profile": "ethernet-10mbit", "replicas": 5, "request_bytes": 1000}
WINDOWS = {"window": 4, "dissemination_window": 4, "batch_bytes_max": 8192}
JPAXOS_RPS = 10e6 / 8 / (4 * 1008)
"""A leader that sends four copies of each request, with its header."""


@pytest.mark.parametrize("fraction", [0.1, 0.5, 1])
def test_the_share_holds_for_each_round_and_for_each_client(fraction):
    many = np.arange(1000)
    assert uses_hot_host(fraction, many, 7).mean() == pytest.approx(fraction, abs=0.005)
    assert uses_hot_host(fraction, 7, many).mean() == pytest.approx(fraction, abs=0.005)


@pytest.mark.parametrize("protocol", ["spaxos", "mencius", "sraft", "mandator"])
@pytest.mark.parametrize("fraction", [0.5, 1])
def test_the_hot_hosts_uplink_limits_the_capacity(protocol, fraction):
    config = point(**HOSTS, protocol=protocol, hot_host_fraction=fraction)
    assert capacity(config).throughput_rps == pytest.approx(JPAXOS_RPS / fraction, rel=0.02)


@pytest.mark.system
@pytest.mark.parametrize("fraction", [0.5, 1])
def test_spaxos_falls_to_the_throughput_of_jpaxos_divided_by_the_share(fraction):
    load = {"clients": 200, "warmup_s": 1.5, "duration_s": 4, "hot_host_fraction": fraction}
    run = measure(**HOSTS, **WINDOWS, **load, protocol="spaxos")
    assert run["throughput_rps"] == pytest.approx(JPAXOS_RPS / fraction, rel=0.07)


@pytest.mark.sampled(every=4)
@pytest.mark.parametrize(
    "settings", [{}, {"arrival_rate_rps": 200}, {"client_actors": 3}, {"hosts_down": "0"}], ids=str
)
def test_the_other_hosts_share_the_rest_evenly(settings):
    load = {"clients": 12, "network_delay_ms": 10, "warmup_s": 0, "duration_s": 1}
    config = point(**HOSTS | WINDOWS | load | settings, protocol="spaxos", hot_host_fraction=0.7)
    served = simulate(config).tables["counters"].groupby("host")["batch_requests"].sum()
    hot, *others = served[served > 0] / served.sum()
    assert hot == pytest.approx(0.7, abs=0.04)
    assert others == pytest.approx([0.3 / len(others)] * (4 - len(config.down_hosts)), abs=0.04)


@pytest.mark.system
def test_clients_leave_a_hot_host_that_has_crashed():
    load = {"clients": 6, "network_delay_ms": 10, "warmup_s": 0.2, "duration_s": 1.5}
    faults = {"faults": "0.2 kill host 0", "hot_host_fraction": 1}
    assert measure(**HOSTS, **WINDOWS, **load, **faults, protocol="spaxos")["recovery_s"] < 0.5


def test_the_capacity_has_a_hot_host_among_the_hosts_that_are_up():
    config = point(**HOSTS, protocol="spaxos", hot_host_fraction=1, hosts_down="3 4")
    assert capacity(config).throughput_rps == pytest.approx(2 * JPAXOS_RPS, rel=0.02)
