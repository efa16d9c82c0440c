"""Pages and exports tell the peaks under a chosen quota from the light load without it."""

import math

import pytest

from actors.cluster.inventory import Node
from dashboards.app.pages.runs.figure_menu import select_figure
from dashboards.app.pages.runs_state import RunsState
from dashboards.app.result_index import ResultIndex
from dashboards.export import captions
from dashboards.figures import headline
from dashboards.figures.throughput import has_workloads
from experiments.analysis import Sweep
from experiments.analysis.sweep_context import SweepContext
from experiments.schema import at_rates
from tests.support.fake_real_hosts import FakeRealHosts

BOTH = {"protocol": ["jpaxos", "spaxos"], "repeats": 1}


@pytest.fixture
def laptop(tmp_path):
    hosts = FakeRealHosts(tmp_path / "plain")
    hosts.node = Node("machine", frozenset(range(2)), math.inf, "Z80")
    return hosts


def test_a_caption_states_only_the_hosts_of_its_figure(laptop):
    results = laptop.run(None, **BOTH)
    sweep = Sweep(results.runs, SweepContext.read(results.folder), results.folder)

    of_peaks, of_price = (
        captions.of_sweep_figure(plot, results.figure(plot.__name__), sweep)
        for plot in (headline.throughput, headline.latency)
    )

    assert ("0.2" in of_peaks, "open-loop" in of_peaks) == (True, False)
    assert ("0.2" in of_price, "open-loop" in of_price) == (False, True)


def test_one_rate_makes_no_curve_and_no_figure_of_workloads(laptop, tmp_path):
    laptop.run(None, **BOTH)
    points = ResultIndex(tmp_path).points(["plain"])
    assert select_figure(RunsState(folders=("plain",)), points) != "latency_by_throughput"
    assert not has_workloads(at_rates(points))


def test_what_a_search_chose_is_not_asked_beside_another_sweep(laptop, tmp_path):
    laptop.run(None, **BOTH)
    laptop.folder = tmp_path / "clients"
    laptop.run(None, clients=[10, 100], **BOTH)
    assert "warmup_s" not in ResultIndex(tmp_path).origins(["plain", "clients"]).asked
