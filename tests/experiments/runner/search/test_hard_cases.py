"""Suites on which a search could stop early, run away or measure a backlog."""

import pytest
from msgspec.structs import replace

import paxoscope
from experiments.runner.preparation import prepare_sweep
from experiments.runner.search.equal_load import EqualLoadPlan
from experiments.schema.bottleneck import SATURATED_SHARE
from experiments.storage.history import History
from experiments.suite import parse
from experiments.suite.run_config import config_of
from experiments.terminal import Terminal
from tests.properties.drawn import row

HOSTS = {"backend": "simulation", "profile": "ethernet-10mbit", "network_delay_ms": 5}
LINK_BYTES_PER_S = 10e6 / 8


def suite_of(cases=None, **base):
    return parse({"name": "x", "load": "auto", "base": base, "cases": cases or {}})


def searched(suite) -> EqualLoadPlan:
    plan = EqualLoadPlan(suite, History())
    for search in plan.searches:
        while search.next:
            search.add(row(search.next.config, with_cause=True))
    return plan


def notes(suite, tmp_path) -> str:
    with (console := Terminal()).capture() as printed:
        prepare_sweep(suite, tmp_path, console)
    return printed.get()


@pytest.mark.long
def test_a_leader_with_a_faster_link_fills_the_links_of_its_followers() -> None:
    slow = "; ".join(f"{host} link 25%" for host in range(1, 5))
    links = {"egress_mbit_s": 40, "ingress_mbit_s": 40, "slow_hosts": slow}
    (search,) = searched(suite_of(**HOSTS, **links, replicas=5, request_bytes=1000)).searches
    assert search.peak_rps == pytest.approx(LINK_BYTES_PER_S / 1008, rel=0.03)
    assert len(search.trials) <= 4


@pytest.mark.system
def test_a_search_goes_on_from_a_slower_trial_rather_than_end_unsaturated() -> None:
    hosts = HOSTS | {"network_delay_ms": 0.1, "cpu_us_per_executed_request": 1000}
    (search,) = searched(suite_of(**hosts, protocol="spaxos", request_bytes=1000)).searches
    assert search.peak_rps >= SATURATED_SHARE * 1000


def test_a_case_without_a_peak_is_named_at_once_and_keeps_its_clients(tmp_path) -> None:
    cases = {"three": {"replicas": 3}, "single": {"protocol": "unreplicated", "replicas": 1}}
    costs = {"network_delay_ms": 5, "cpu_us_per_replicated_request": 3000}
    suite = suite_of(cases, backend="simulation", **costs)
    said = notes(suite, tmp_path)
    assert "single" in said
    assert "three" not in said
    three, single = EqualLoadPlan(suite, History()).searches
    single.add(row(single.next.config, with_cause=True))
    assert single.next is None
    assert (three.has_peak, single.has_peak) == (True, False)


def test_a_search_stops_shedding_clients_if_that_leaves_it_above_the_capacity() -> None:
    suite = suite_of(**HOSTS, request_bytes=1000, warmup_s=1, duration_s=2)
    (search,) = EqualLoadPlan(suite, History()).searches
    first = row(search.next.config, with_cause=True)
    rate_rps = 1.03 * first["capacity_rps"]
    while search.next:
        search.add(first | {"throughput_rps": rate_rps, "completed": 2 * rate_rps})
    assert len(search.trials) == 3
    assert search.peak.clients == search.trials[-1][0].clients


def test_slow_execution_gets_about_as_many_clients_as_it_needs() -> None:
    suite = suite_of(**HOSTS, cpu_us_per_executed_request=300_000)
    (trial,) = EqualLoadPlan(suite, History()).ready()
    assert trial.config.clients <= 16


@pytest.mark.parametrize(("writes", "is_slow"), [("mixed", True), ("put", False)])
def test_a_store_that_fills_slowly_is_announced_with_its_remedy(writes, is_slow, tmp_path) -> None:
    suite = suite_of(
        **HOSTS, service="kv", kv_get_fraction=0.95, kv_writes=writes, kv_start="empty"
    )
    assert ("kv_writes=put" in notes(suite, tmp_path)) == is_slow


def test_an_open_loop_measures_no_backlog_of_the_preload(tmp_path) -> None:
    # The leader loads 78 keys/s, and serves the later requests at 314 requests/s.
    store = {"workload": "ycsb-b", "kv_keys": 600, "request_bytes": 4000, "replicas": 5}
    load = {"arrival_rate_rps": 150, "clients": 30, "window": 8, "warmup_s": 1, "duration_s": 2}
    run = row(next(parse({"name": "x", "base": HOSTS | store | load}).points()))
    assert run["throughput_rps"] == pytest.approx(150, rel=0.15)
    assert run["latency_ms_p50"] < 50


def test_the_window_after_a_preload_begins_with_requests_in_flight() -> None:
    store = {"workload": "ycsb-b", "kv_keys": 100, "backend": "simulation", "network_delay_ms": 200}
    load = {"arrival_rate_rps": 200, "window": 256, "warmup_s": 0.1, "duration_s": 1}
    run = row(next(parse({"name": "x", "base": store | load}).points()))
    assert run["throughput_rps"] == pytest.approx(200, rel=0.2), "a latency is 0.8 of the window"


@pytest.mark.long
def test_the_last_rate_of_the_flagship_is_no_worse_than_with_the_windows_of_its_peak(tmp_path):
    runs = paxoscope.run("gain_and_price", out=tmp_path, protocol="spaxos").runs
    (peak,) = runs.query("peak_role == 'at'").to_dict("records")
    last = config_of(runs.nlargest(1, "arrival_rate_rps").to_dict("records")[0])
    windows = {key: peak[key] for key in ("window", "dissemination_window")}
    with_those = row(replace(last, **windows))
    assert not runs["overloaded"].any()
    assert runs.query("peak_role == 'rate'")["latency_ms_p50"].max() <= (
        1.1 * with_those["latency_ms_p50"]
    )
