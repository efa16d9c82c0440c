"""The leader and the other hosts each show their busiest resource, in the compared runs."""

import pytest

from dashboards.figures.compared_pair import largest_speedup
from dashboards.figures.host_load import compared_runs, host_load, host_usage
from experiments.analysis.sweep import Sweep
from experiments.analysis.sweep_context import NO_SUITE
from tests.support.results.result_set import counters_of, runs_of

LINKS = {"egress_mbit_s": 100.0, "ingress_mbit_s": 100.0}


def test_without_limits_and_cpu_the_hosts_show_their_traffic() -> None:
    runs = runs_of(clients=(1_000,), repeats=1)
    load = host_load(runs, counters_of(runs).assign(cpu_s=0.0))
    assert load.unit == "Mbit/s"
    assert (load.hosts["used"] > 0).all()


def test_each_protocol_shows_its_bottleneck() -> None:
    runs = runs_of(clients=(1000,)).assign(**LINKS)
    counters = counters_of(runs)
    is_spaxos = counters["run_id"].isin(runs.loc[runs["protocol"] == "spaxos", "run_id"])
    busy = {"network_bytes_in": 1e5 * is_spaxos, "network_bytes_out": 1e5 * ~is_spaxos}
    hosts = host_load(runs, counters.assign(**busy)).hosts
    assert {*zip(hosts["protocol"], hosts["resource"], strict=True)} == {
        ("jpaxos", "uplink"),
        ("spaxos", "downlink"),
    }


def test_followers_show_their_own_busiest_resource() -> None:
    runs = runs_of(("jpaxos",), clients=(1000,)).assign(**LINKS)
    counters = counters_of(runs)
    leads = counters["host"] == 0
    busy = {"network_bytes_in": 5e4 * ~leads, "network_bytes_out": 1e5 * leads}
    hosts = host_load(runs, counters.assign(**busy)).hosts
    assert [*zip(hosts["leads"], hosts["resource"], strict=True)] == [
        (True, "uplink"),
        (False, "downlink"),
    ]


@pytest.mark.system
def test_at_the_highest_throughput_the_leader_has_a_bar_and_the_others_share_one() -> None:
    runs = runs_of(clients=(10, 1000), replicas=(7,))
    compared = compared_runs(runs, largest_speedup(Sweep(runs, NO_SUITE).table()))
    assert (set(compared["clients"]), len(compared)) == ({1000}, 6)
    (bars,) = host_usage(host_load(compared, counters_of(compared))).data
    assert ["leader" in name for name in bars.y] == [True, False] * 2
