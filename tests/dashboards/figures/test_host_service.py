"""The figures that show a slow host, drawn from a simulated sweep."""

import pytest

from paxoscope._results import Results
from tests.properties.drawn import stored
from tests.support.slow_hosts import RUN, SLOW, WAIT


@pytest.fixture(scope="module")
def results(tmp_path_factory: pytest.TempPathFactory) -> Results:
    folder = tmp_path_factory.mktemp("slow")
    return stored(folder, RUN | SLOW | WAIT, axes={"protocol": ["jpaxos", "spaxos"]})[1]


@pytest.mark.system
def test_each_host_that_has_clients_has_a_bar_and_their_sum_is_the_throughput(results) -> None:
    jpaxos, spaxos, _, spaxos_latency = results.figure("service_by_host").data
    assert (len(jpaxos.x), len(spaxos.x)) == (1, 3)
    assert sum(jpaxos.x) + sum(spaxos.x) == pytest.approx(
        results.runs["throughput_rps"].sum(), rel=0.02
    )
    assert max(spaxos_latency.x) == spaxos_latency.x[1]
    assert spaxos.x[0] == pytest.approx(spaxos.x[2], rel=0.25), "healthy hosts share equally"


@pytest.mark.system
def test_the_load_of_a_slow_host_is_relative_to_its_own_limits(results) -> None:
    (bars,) = results.figure("host_usage").data
    of_slow_host = [used for name, used in zip(bars.y, bars.x, strict=True) if "host 1" in name]
    assert of_slow_host == pytest.approx([100, 100], abs=5)
