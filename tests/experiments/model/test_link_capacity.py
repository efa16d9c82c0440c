"""What surveyed links allow agrees with arithmetic on 10 kB requests, whose headers are small."""

import math

import pytest

from actors.protocols.config import WorkloadConfig
from experiments.model.link_capacity import link_capacity_rps
from tests.support.links import links_of


@pytest.mark.parametrize(
    ("protocol", "rates_mbit_s", "expected_rps"),
    [
        pytest.param("jpaxos", (80, 80, 80, 80), 500, id="the leader sends two copies"),
        pytest.param("jpaxos", (80, 80, 80, 80, 80, 80), 250, id="the leader sends four"),
        pytest.param("spaxos", (80, 80, 80, 800), 1000, id="each host receives one"),
        pytest.param("spaxos", (80, 80, 80, 8), 100, id="the clients send one"),
        pytest.param("jpaxos", (80, 20, 80, 80), 250, id="a slow follower receives one"),
    ],
)
def test_the_first_full_link_sets_the_capacity(protocol, rates_mbit_s, expected_rps) -> None:
    config = WorkloadConfig(protocol=protocol, replicas=len(rates_mbit_s) - 1, request_bytes=10_000)
    capacity_rps = link_capacity_rps(config, links_of(*rates_mbit_s))
    assert capacity_rps == pytest.approx(expected_rps, rel=0.01)


def test_without_links_or_a_cost_the_capacity_is_unknown() -> None:
    assert link_capacity_rps(WorkloadConfig(), []) == math.inf
    assert link_capacity_rps(WorkloadConfig(replicas=1, groups=2), links_of(8, 8)) == math.inf
