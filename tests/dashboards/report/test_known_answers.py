"""The figures of a report show the right numbers for runs whose results follow from their settings.

All messages take `DELAY_MS`, and nothing else takes time unless a test says so. JPaxos needs four
message delays: request, proposal, vote and reply. A read by a leader with a lease needs two.
"""

from pathlib import Path
from typing import Any

import numpy as np
import plotly.graph_objects as go
import pytest

from dashboards.figures import headline
from dashboards.figures.catalogue import entry_of
from dashboards.figures.host_load import compared_runs, host_load
from dashboards.figures.host_usage import usage_of_hosts
from dashboards.figures.latency import (
    latency_by_clients,
    latency_by_region,
    latency_by_throughput,
    latency_map,
    waits_after_faults,
)
from dashboards.figures.open_loop import latency_at_equal_load
from dashboards.figures.selection import figures
from dashboards.figures.style import theme
from dashboards.figures.throughput import throughput_by_clients, throughput_by_workload
from dashboards.figures.time_series.faults import runs_with_faults
from dashboards.figures.tuning import best_settings, readers, reads_and_writes
from dashboards.summary import findings_of
from experiments.analysis.sweep import Sweep
from experiments.analysis.sweep_context import SweepContext
from experiments.runner.simulated.simulated_backend import simulate
from experiments.storage import store
from experiments.storage.store import ResultsWriter
from experiments.suite import Suite, expand
from tests.support.fake_backend import FakeBackend
from tests.support.fixed_runs import run_all
from tests.support.results.result_set import with_data

pytestmark = pytest.mark.system


DELAY_MS = 2.0
JPAXOS_MS = 4 * DELAY_MS

HOSTS = ("0 (leader)", "os: host 1", "os: host 2")


def simulated(folder: Path, axes: dict[str, list[Any]] | None = None, **base: object) -> Path:
    """Write the results of runs of 1 s, by default of JPaxos with 3 hosts and 1 client."""
    settings = {"backend": "simulation", "network_delay_ms": DELAY_MS, "clients": 1}
    times = {"warmup_s": 0.2, "duration_s": 1.0, "cooldown_s": 0.1}
    suite = Suite(name="known", base={**settings, **times, **base}, axes=axes or {})
    with ResultsWriter(folder, suite) as results, FakeBackend(simulate) as backend:
        run_all(suite, expand(suite), backend=backend, results=results)
    assert {*store.read_runs(folder)["outcome"]} == {"ok"}
    return folder


def lines(plot: theme.FigureType[...], folder: Path) -> list[Any]:
    """Return the traces of a figure of the report that have data."""
    figure: go.Figure = entry_of(plot).draw_all(Sweep.read(folder))
    return [trace for trace in figure.data if trace.x is not None and trace.x[0] is not None]


def near(*values: float, share: float = 0.01) -> Any:
    """Match values within the width of a latency bucket, or another share."""
    return pytest.approx(values, rel=share)


@pytest.fixture(scope="module")
def closed_loop(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Return runs with 1, 10 and 40 clients. By Little's law, each gets 125 replies/s.

    The clients send in lockstep, so that no request waits for the window.
    """
    folder = tmp_path_factory.mktemp("closed_loop")
    return simulated(folder, {"clients": [1, 10, 40]}, client_groups=1)


def test_throughput_is_the_number_of_clients_divided_by_the_latency(closed_loop: Path) -> None:
    (line,) = lines(throughput_by_clients, closed_loop)
    assert [*line.x] == [1, 10, 40]
    assert [*line.y] == near(125, 1_250, 5_000)


def test_all_percentiles_are_the_same_if_all_requests_take_the_same_steps(
    closed_loop: Path,
) -> None:
    for line in lines(latency_by_clients, closed_loop):
        assert [*line.y] == near(*[JPAXOS_MS] * 3)
    median, tail, *_ = lines(latency_by_throughput, closed_loop)
    assert [*median.x] == [*tail.x] == near(125, 1_250, 5_000)
    assert [*median.y] == [*tail.y] == near(*[JPAXOS_MS] * 3)


def test_the_line_of_best_settings_ends_at_the_highest_throughput(closed_loop: Path) -> None:
    best, _ = lines(best_settings, closed_loop)
    assert (best.x[-1], best.y[-1]) == near(JPAXOS_MS, 5_000)


def test_the_table_compares_the_message_delays_of_protocols(tmp_path: Path) -> None:
    """S-Paxos needs six: a majority stores a batch before it is proposed."""
    folder = simulated(tmp_path, {"protocol": ["jpaxos", "spaxos"]})
    runs = store.read_runs(folder)
    found = findings_of(Sweep(runs, SweepContext.read(folder), folder))
    assert [point["latency_ms_mean"] for point in found.points] == near(JPAXOS_MS, 6 * DELAY_MS)
    assert found.comparison is not None
    rates = {trace.name: trace.y[0] for trace in with_data(headline.throughput(found.comparison))}
    assert (rates["JPaxos"], rates["S-Paxos"]) == near(1e3 / JPAXOS_MS, 1e3 / (6 * DELAY_MS))


@pytest.mark.long
def test_usage_follows_from_the_load_and_the_costs(tmp_path: Path) -> None:
    """Each host executes every request for 100 µs. The leader sends it to two others."""
    costs = {"cpu_us_per_executed_request": 100.0, "request_bytes": 10_000}
    folder = simulated(tmp_path, {"protocol": ["jpaxos", "spaxos"]}, clients=5, **costs)
    runs = store.read_runs(folder).set_index("protocol")
    rate = runs["throughput_rps"]["jpaxos"]
    figure = usage_of_hosts(store.read_runs(folder), store.counters(folder), scale="absolute")
    used = {
        (trace.xaxis, host.removesuffix("</b>")[-10:]): value
        for trace in figure.select_traces({"type": "bar"})
        for host, value in zip(trace.y, trace.x, strict=True)
        if "JPaxos" in host
    }
    request_mbit = 10_000 * 8e-6
    cpu, received, sent = ([used[panel, host] for host in HOSTS] for panel in ("x", "x2", "x3"))
    assert cpu == near(*[100e-6 * rate] * 3)
    assert received == near(*[request_mbit * rate] * 3, share=0.02)
    assert sent[0] == pytest.approx(2 * request_mbit * rate, rel=0.01)
    assert max(sent[1:]) < 0.01 * sent[0]


@pytest.mark.long
def test_the_headline_shows_the_utilization_of_each_host(tmp_path: Path) -> None:
    """Of its 1,000 Mbit/s, the leader of JPaxos uses two copies of each request."""
    limits = {"egress_mbit_s": 1_000.0, "request_bytes": 10_000, "clients": 5}
    folder = simulated(tmp_path, {"protocol": ["jpaxos", "spaxos"]}, **limits)
    runs = store.read_runs(folder)
    found = findings_of(Sweep(runs, SweepContext.read(folder), folder))
    assert found.comparison is not None
    load = host_load(compared_runs(runs, found.comparison), store.counters(folder))
    shares = load.hosts.set_index(["protocol", "leads"])["used"]
    rate = runs.set_index("protocol")["throughput_rps"]["jpaxos"]
    assert shares["jpaxos", True] == pytest.approx(100 * 2 * 0.08 * rate / 1_000, rel=0.02)


def test_after_a_silent_crash_nobody_leads_until_the_timeout(tmp_path: Path) -> None:
    """The client has sent a request just before, and gets its reply from the next leader."""
    timeouts = {"suspect_timeout_ms": 300.0, "client_timeout_ms": 100.0}
    folder = simulated(
        tmp_path, faults="0.35 pause host leader", heartbeat_interval_ms=20.0, **timeouts
    )
    leaderless, waits = lines(waits_after_faults, folder)
    assert leaderless.x[0] == pytest.approx(0.3, abs=2 * DELAY_MS / 1e3)
    assert 0.3 <= waits.x[0] <= 0.3 + 2 * JPAXOS_MS / 1e3
    throughput, marks, median, _ = lines(runs_with_faults, folder)
    assert [*marks.x] == pytest.approx([0.35, 0.65], abs=2 * DELAY_MS / 1e3)
    silent = np.flatnonzero(throughput.y == 0)
    assert [*silent] == [4, 5], "the bins between 0.4 s and 0.6 s"
    assert np.isnan(median.y[silent]).all()


def test_clients_far_from_the_leader_wait_for_the_round_trip(tmp_path: Path) -> None:
    """Two of the three hosts are in Paris, so no request has to wait for a vote from Tokyo."""
    timeouts = {"suspect_timeout_ms": 1_000.0, "client_timeout_ms": 1_000.0}
    places = {"regions": "paris tokyo 220", "client_actors": 2, "clients": 2}
    folder = simulated(tmp_path, **places, **timeouts, duration_s=3.0)
    median, tail = lines(latency_by_region, folder)
    assert [*median.x] == ["Paris", "Tokyo"]
    assert [*median.y] == [*tail.y] == near(JPAXOS_MS, JPAXOS_MS + 220)
    labels = figures.figure_of(Sweep.read(folder), latency_map.__name__).layout.annotations
    assert {each.text.rpartition(">")[2] for each in labels} == {"7.99 ms", "227 ms"}


@pytest.mark.long
def test_half_of_the_requests_are_reads_that_take_half_as_long(tmp_path: Path) -> None:
    """A client that waits 4 ms or 8 ms, with equal probability, gets a reply every 6 ms."""
    mix = {"service": "kv", "kv_get_fraction": 0.5, "kv_writes": "put", "kv_keys": 10}
    axes = {"reads_from": ["log", "leader"]}
    throughput, _, median, _ = lines(readers, simulated(tmp_path, axes, duration_s=3.0, **mix))
    assert [*throughput.y] == near(125, 1e3 / 6, share=0.05), "in the order of the suite"
    assert median.y[0] == pytest.approx(JPAXOS_MS, rel=0.01)


def test_reads_of_a_leader_with_a_lease_take_half_as_long_as_writes(tmp_path: Path) -> None:
    mix = {"service": "kv", "kv_writes": "put", "kv_keys": 10, "reads_from": "leader"}
    reads, _, writes, _ = lines(reads_and_writes, simulated(tmp_path, **mix))
    assert [*reads.y, *writes.y] == near(JPAXOS_MS / 2, JPAXOS_MS)


@pytest.mark.long
def test_workloads_are_compared_with_the_fastest_protocol(tmp_path: Path) -> None:
    axes = {"protocol": ["jpaxos", "spaxos"], "workload": ["ycsb-a", "ycsb-c"]}
    folder = simulated(tmp_path, axes, kv_keys=10)
    jpaxos, _, spaxos, _ = lines(throughput_by_workload, folder)
    assert [*jpaxos.y] == [1, 1]
    assert [*spaxos.y] == near(4 / 6, 4 / 6, share=0.02)


@pytest.mark.long
def test_open_loop_clients_add_no_latency_below_saturation(tmp_path: Path) -> None:
    """A request waits at most until the batch before it is decided, which takes two delays."""
    axes = {"arrival_rate_rps": [100.0, 500.0]}
    median, *_ = lines(latency_at_equal_load, simulated(tmp_path, axes, clients=100))
    assert [*median.x] == [100, 500]
    assert all(JPAXOS_MS * 0.99 <= latency <= JPAXOS_MS + 2 * DELAY_MS for latency in median.y)
