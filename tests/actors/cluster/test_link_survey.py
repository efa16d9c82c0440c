"""A measured rate is exact only if nothing but the link can have limited it."""

import pytest

from actors.cluster import link_survey
from actors.cluster.errors import ClusterError
from actors.cluster.layout import Layout
from actors.cluster.link_probe import Transfer
from actors.cluster.links import Rate, slower_links
from tests.support.links import address_of, links_of

IDLE = Transfer(interface_mbit_s=19.34, socket_mbit_s=16.0, busy_share=0.02)


def surveyed(monkeypatch, *rates_mbit_s: float, round_trip_s: float = 1e-4):
    measured = [link_survey._Measured(Rate(r), Rate(r), round_trip_s) for r in rates_mbit_s]
    monkeypatch.setattr(link_survey, "_measure", lambda *_: measured)
    nodes = [f"node {number}" for number in range(len(measured))]
    ports = {node: (address_of(number), 1) for number, node in enumerate(nodes)}
    return link_survey.measure_links(Layout(tuple(nodes[:-1]), (nodes[-1],)), ports)


def test_the_interface_gives_the_rate() -> None:
    assert link_survey.rate_of([IDLE, IDLE], "a") == Rate(19.3)


def test_a_busy_cpu_at_either_end_makes_a_lower_bound() -> None:
    busy = IDLE._replace(busy_share=0.9)
    assert link_survey.rate_of([busy, IDLE], "a").is_lower_bound
    assert link_survey.rate_of([IDLE, busy], "a").is_lower_bound


def test_traffic_that_bypasses_the_interface_gives_a_lower_bound() -> None:
    assert link_survey.rate_of([IDLE._replace(interface_mbit_s=0.01)], "a") == Rate(16, True)


def test_a_dead_link_fails_the_survey() -> None:
    with pytest.raises(ClusterError, match=address_of(1)):
        link_survey.rate_of([Transfer(0, 0, 0)], address_of(1))


def test_a_link_that_fills_those_of_its_peers_may_be_faster(monkeypatch) -> None:
    links = surveyed(monkeypatch, 100, 100, 100, 300)
    assert [link.up.is_lower_bound for link in links] == [False, False, False, True]
    assert [(link.hosts, link.has_clients) for link in links[2:]] == [((2,), False), ((), True)]


def test_a_distant_node_gives_a_lower_bound(monkeypatch) -> None:
    links = surveyed(monkeypatch, 100, 100, 100, 100, round_trip_s=0.08)
    assert all(link.up.is_lower_bound and link.round_trip_ms == 80 for link in links)


@pytest.mark.parametrize("addresses", [("192.0.2.1", "192.0.2.1"), ("127.0.0.1", "127.0.0.2")])
def test_nodes_on_one_machine_have_no_links(addresses) -> None:
    ports = {node: (address, 1) for node, address in zip("ab", addresses, strict=True)}
    assert link_survey.measure_links(Layout(("a",), ("b",)), ports) == []


def test_only_a_clearly_slower_link_is_named() -> None:
    assert not list(slower_links(links_of(100, 95, 90, 1000)))
    assert not list(slower_links(links_of(100, 100, 100, 1000, 1000)))
    assert not list(slower_links(links_of(100, 50, 100, 100, is_lower_bound=True)))
    ((link, share),) = slower_links(links_of(100, 50, 100, 1000))
    assert (link.hosts, share) == ((1,), 0.5)
