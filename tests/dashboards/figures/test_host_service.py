"""The figures that show a slow host, drawn from a simulated sweep."""

import math
from pathlib import Path

import numpy as np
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


@pytest.mark.system
def test_after_a_crash_no_host_has_a_latency_above_the_longest_wait(tmp_path: Path) -> None:
    crash = {"protocol": "raft", "faults": "0.5..1.5 kill host leader", "clients": 2}
    timing = {"network_delay_ms": 5, "suspect_timeout_ms": 500, "client_timeout_ms": 500}
    _, results = stored(tmp_path, crash | timing | {"warmup_s": 0.5, "duration_s": 3}, repeats=3)
    *_, latencies, reasons = results.figure("service_by_host").data
    missing = [name for name, ms in zip(latencies.y, latencies.x, strict=True) if math.isnan(ms)]
    assert list(reasons.y) == missing
    assert missing, "clients have waited for a follower that never answered"
    assert np.nanmax(latencies.x) <= 1e3 * results.runs["unavailability_s"].max()
