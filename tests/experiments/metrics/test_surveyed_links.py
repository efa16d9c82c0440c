"""Runs use the surveyed rates of the nodes that they were on."""

import math

import pytest

from actors.cluster.links import slower_links
from experiments.metrics.bottlenecks.unequal_hosts import capacities_by_host, slow_resources
from tests.support.links import links_of
from tests.support.node_samples import measured_with, traffic

JPAXOS = {"protocol": "jpaxos", "request_bytes": 10_000}
LEADER = traffic(78, 39)


def test_a_link_without_a_stated_rate_is_seen_to_be_full() -> None:
    run, tables = measured_with(leader=LEADER, links=links_of(80, 80, 80, 80), **JPAXOS)
    assert (run["busiest_resource"], run["limited_by"]) == ("uplink of the leader", "uplink")
    assert run["busiest_share"] == pytest.approx(78 / 80)
    assert run["link_capacity_rps"] == pytest.approx(80e6 / 8 / 20_000, rel=0.01)
    assert [*capacities_by_host(run, tables["counters"])["network_mbit_s_out"]] == [80] * 3


def test_a_surveyed_rate_is_not_what_identifies_the_hardware() -> None:
    run, _ = measured_with(links=links_of(80, 79, 81, 80))
    assert run["surveyed_uplink_mbit_s"] == 79
    assert math.isnan(run["link_mbit_s"])


def test_a_surveyed_rate_overrules_a_higher_stated_one() -> None:
    hosts = {"link_mbit_s": 10_000}
    run, _ = measured_with(hosts, LEADER, links=links_of(80, 80, 80, 80), **JPAXOS)
    assert run["limited_by"] == "uplink"


def test_a_slow_node_is_named_as_the_bottleneck() -> None:
    run, _ = measured_with(traffic(1, 19), traffic(38, 19), links=links_of(80, 80, 20, 80))
    assert run["busiest_resource"] == "downlink of host 2"


def test_one_fast_node_does_not_make_the_others_slow() -> None:
    run, tables = measured_with(links=links_of(80, 78, 120, 80))
    assert not slow_resources(run, tables["counters"])


@pytest.mark.parametrize(
    ("rates_mbit_s", "slow_hosts"),
    [((80, 50, 50, 80), {1, 2}), ((80, 80, 60, 60), {2}), ((80, 70, 60, 60), set())],
)
def test_a_run_and_the_survey_name_the_same_slow_links(rates_mbit_s, slow_hosts) -> None:
    links = links_of(*rates_mbit_s)
    run, tables = measured_with(links=links)
    assert {host for link, _ in slower_links(links) for host in link.hosts} == slow_hosts
    assert {each.host for each in slow_resources(run, tables["counters"])} == slow_hosts


def test_a_further_node_for_clients_limits_nothing() -> None:
    run, _ = measured_with(links=links_of(80, 80, 80, 80)[:3], **JPAXOS)
    assert run["link_capacity_rps"] == pytest.approx(500, rel=0.01)


def test_a_lower_bound_limits_nothing() -> None:
    run, _ = measured_with(leader=LEADER, links=links_of(80, 80, 80, 80, is_lower_bound=True))
    assert math.isnan(run["surveyed_uplink_mbit_s"])
    assert math.isnan(run["link_capacity_rps"])
    assert run["limited_by"] != "uplink"


def test_a_run_on_a_node_that_was_not_surveyed_has_no_link_capacity() -> None:
    run, _ = measured_with(links=links_of(80, 80, 80, 80)[1:])
    assert math.isnan(run["link_capacity_rps"])
