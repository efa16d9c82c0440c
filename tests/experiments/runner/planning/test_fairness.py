"""What some nodes allow: pinning, client actors, and a request size that fills their links."""

import pytest

from experiments.runner.planning import fairness
from experiments.suite.definition import Survey
from tests.experiments.reproduction.real_hosts.made_up import machines
from tests.support.links import links_of


def cluster(host_cores: int, client_cores: int, **of_hosts: float):
    hosts = [node._replace(**of_hosts) for node in machines(3, host_cores, takes_clients=False)]
    return [*hosts, machines(4, client_cores, takes_hosts=False)[3]]


@pytest.mark.parametrize(
    ("nodes", "survey"),
    [
        pytest.param(cluster(2, client_cores=16), Survey(True, 16), id="a fourth machine"),
        pytest.param(
            [*machines(3, 8, takes_clients=False)[:2], machines(3, 8)[2]],
            Survey(True, 7),
            id="clients beside a host",
        ),
        pytest.param(machines(1, 8), Survey(True, 5), id="a workstation"),
        pytest.param(machines(1, 2), Survey(False, 1), id="a small laptop"),
        pytest.param(machines(1, 8, can_pin=False), Survey(False, 5), id="macOS"),
        pytest.param(cluster(4, 2, quota_cores=0.25), Survey(False, 2), id="a quota"),
        pytest.param([], Survey(False, 1), id="a run that does not fit"),
    ],
)
def test_hosts_are_pinned_only_if_each_gets_a_core(nodes, survey: Survey) -> None:
    assert fairness.survey_of(nodes, hosts=3) == survey


def test_faster_links_get_larger_requests() -> None:
    sizes = [fairness.large_request_bytes(rate) for rate in (10.0, 1000.0, 100_000.0, None)]
    assert sizes == [1024, 32_768, 65_536, 65_536]


def test_the_slowest_link_of_a_host_counts() -> None:
    nodes = machines(1, 4, link_mbit_s=10.0, takes_hosts=False) + machines(1, 4)
    assert fairness.slowest_link_mbit_s(nodes) is None
    nodes += machines(1, 4, link_mbit_s=1000.0) + machines(1, 4, link_mbit_s=100.0)
    assert fairness.slowest_link_mbit_s(nodes) == 100


@pytest.mark.parametrize(("is_lower_bound", "link_mbit_s"), [(False, 200), (True, 1000)])
def test_only_an_exact_measurement_overrules_a_stated_rate(is_lower_bound, link_mbit_s) -> None:
    links = links_of(200, 300, 300, 10, is_lower_bound=is_lower_bound)
    survey = fairness.survey_of(cluster(2, 2, link_mbit_s=1000.0), hosts=3, links=links)
    assert survey.link_mbit_s == link_mbit_s
