"""The headline of a sweep on real hosts says what limited its peaks, and how good they are."""

import re

import pytest

from experiments.analysis.sweep import Sweep
from experiments.text.headline import headline_of
from tests.support.curves import curves
from tests.support.sweeps import context_of

LINK = {"limited_by": "uplink", "busiest_resource": "uplink of the leader"}
CPU = {"limited_by": "CPU", "busiest_resource": "CPU of the leader"}


def headline(jpaxos, spaxos, *, is_real=True, **suite):
    runs = curves()
    if is_real:
        runs = runs.assign(egress_mbit_s=0.0, ingress_mbit_s=0.0, network_delay_ms=0.0)
        runs = runs.assign(backend="ray", host_cores=1.0, own_node=1.0)
    for protocol, columns in {"jpaxos": jpaxos, "spaxos": spaxos}.items():
        is_peak = (runs["protocol"] == protocol) & (runs["peak_role"] == "at")
        for column, value in {"latency_ms_p50": 100.0, **columns}.items():
            runs.loc[is_peak, column] = value
    sweep = Sweep(runs, context_of(**{"load": "auto", **suite}))
    return headline_of(sweep, sweep.table())


def first_facts(answer: str) -> list[str]:
    return re.findall(r"JPaxos|S-Paxos|uplink|CPU|link|host \d", answer.partition(". ")[0])


@pytest.mark.parametrize(
    ("peaks", "suite", "facts"),
    [
        ((LINK, CPU), "fills_cpu", ["CPU", "JPaxos", "uplink"]),
        ((LINK, LINK), "fills_cpu", ["CPU", "JPaxos", "S-Paxos", "uplink"]),
        ((LINK, CPU), "fills_link", ["link", "S-Paxos", "CPU"]),
    ],
)
def test_another_bottleneck_than_the_suite_asks_about_comes_first(peaks, suite, facts) -> None:
    assert first_facts(headline(*peaks, **{suite: True}).answer) == facts


def test_a_slow_host_is_not_the_leader_that_a_suite_asks_about() -> None:
    slow = {"limited_by": "downlink", "busiest_resource": "downlink of host 2"}
    assert first_facts(headline(slow, slow, fills_link=True).answer)[-1] == "host 2"


def test_the_link_of_the_clients_may_limit_only_the_protocol_that_offloads_its_leader() -> None:
    clients = LINK | {"limited_by": "client link"}
    assert headline(LINK, clients, fills_link=True).answer == headline(LINK, clients).answer
    assert first_facts(headline(clients, clients, fills_link=True).answer) == ["JPaxos", "link"]


@pytest.mark.parametrize(("peak", "suite"), [(CPU, "fills_cpu"), (LINK, "fills_link")])
def test_the_expected_bottleneck_adds_nothing(peak, suite) -> None:
    assert headline(peak, peak, **{suite: True}).answer == headline(peak, peak).answer


@pytest.mark.parametrize(
    ("median_ms", "is_real", "is_shown"),
    [(987, True, True), (287, True, False), (987, False, False)],
)
def test_very_different_latencies_at_real_peaks_are_shown(median_ms, is_real, is_shown) -> None:
    answer = headline(CPU, CPU | {"latency_ms_p50": median_ms}, is_real=is_real).answer
    assert (f"{median_ms} ms" in answer) == is_shown


def test_link_bound_peaks_are_given_as_a_share_of_what_the_links_allow() -> None:
    peaks = LINK | {"link_capacity_rps": 310.0}, LINK | {"link_capacity_rps": 640.0}
    (tag,) = (each for each in headline(*peaks).tags if "%" in each.text)
    assert re.findall(r"\d+", tag.text) == ["94", "97"]
    assert {"310", "640"} <= {*re.findall(r"\d+", tag.detail)}
    cpu_bound = CPU | {"link_capacity_rps": 640.0}
    assert not any("%" in each.text for each in headline(cpu_bound, cpu_bound).tags)
