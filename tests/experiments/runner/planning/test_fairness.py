"""What some nodes allow: pinning, client actors, and a request size that fills their links."""

import pytest

from experiments.runner.planning import fairness
from experiments.suite.definition import Survey
from tests.experiments.reproduction.real_hosts.made_up import machines


@pytest.mark.parametrize(
    ("nodes", "survey"),
    [
        pytest.param(machines(4, 4), Survey(True, 4), id="a fourth machine"),
        pytest.param(machines(3, 2), Survey(True, 3), id="clients beside the hosts"),
        pytest.param(machines(1, 8), Survey(True, 5), id="a workstation"),
        pytest.param(machines(1, 2), Survey(False, 1), id="a small laptop"),
        pytest.param(machines(1, 8, can_pin=False), Survey(False, 5), id="macOS"),
        pytest.param(
            [node._replace(quota_cores=0.25) for node in machines(4, 4)],
            Survey(False, 1),
            id="a quota",
        ),
        pytest.param(machines(4, 4, takes_hosts=False), Survey(False, 1), id="no node for hosts"),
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
