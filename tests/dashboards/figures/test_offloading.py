"""The figure of leader offloading."""

import pandas as pd
import pytest

from dashboards.app.pages.runs.figure_menu import select_figure
from dashboards.app.pages.runs_state import RunsState
from dashboards.figures.offloading import SPEEDUP, has_offloading, relief, speedups
from dashboards.figures.selection.questions import of_report
from experiments.analysis.estimates.points import aggregate_repeats
from experiments.analysis.sweep_context import NO_SUITE
from experiments.schema.peak_roles import AT
from tests.support.results.designs import offloaded_runs
from tests.support.results.result_set import at_peak

TIMES = "\N{MULTIPLICATION SIGN}"


@pytest.fixture
def points() -> pd.DataFrame:
    return aggregate_repeats(offloaded_runs())


def test_a_speedup_compares_runs_on_the_same_hosts(points: pd.DataFrame) -> None:
    found = speedups(points)
    assert {*found["protocol"]} == {"pigraft"}
    assert len(found) == 2 * 2 * 2
    helped = found[[gain.times.value > 1 for gain in found[SPEEDUP]]]
    assert {*zip(helped["request_bytes"], helped["egress_mbit_s"], strict=True)} == {(4000, 1000.0)}


def test_the_figure_has_a_map_for_each_network_and_the_latency_below(points: pd.DataFrame) -> None:
    figure = relief(points)
    slow, fast = (trace for trace in figure.data if trace.type == "heatmap")
    assert slow.text.tolist() == [[f"1.00{TIMES}"] * 2, [f"<b>2.0{TIMES}</b>"] * 2]
    assert fast.text.tolist() == [[f"1.00{TIMES}"] * 2] * 2
    bars = [trace for trace in figure.data if trace.type == "bar"]
    assert [(bar.name, *bar.y) for bar in bars] == [("Raft", 0.4, 0.4), ("PigRaft", 0.6, 0.6)]


def test_the_bars_compare_latencies_whatever_a_search_chose_for_each(points: pd.DataFrame) -> None:
    figure = relief(points.assign(window=range(1, len(points) + 1), tuned="window"))
    bars = [trace for trace in figure.data if trace.type == "bar"]
    assert [(bar.name, *bar.y) for bar in bars] == [("Raft", 0.4, 0.4), ("PigRaft", 0.6, 0.6)]


def test_the_figure_needs_a_baseline_and_a_low_load(points: pd.DataFrame) -> None:
    assert has_offloading(points)
    assert not has_offloading(points[points["protocol"] == "pigraft"])
    assert not has_offloading(points[points["protocol"] == "raft"])
    assert not has_offloading(points[points["clients"] == 1000])
    assert not has_offloading(points.assign(window=range(len(points))))


@pytest.mark.long
def test_without_a_peak_search_the_figure_is_shown_only_on_request(points: pd.DataFrame) -> None:
    points = points.assign(folder="results")
    assert relief not in of_report(points, NO_SUITE)
    assert select_figure(RunsState(), points) != "relief"
    assert select_figure(RunsState(figure="relief"), points) == "relief"
    runs = offloaded_runs()
    is_busy = runs["clients"] > 1
    idle = runs[~is_busy].assign(tuned="window")
    found = at_peak(runs[is_busy]).assign(tuned="clients window", peak_role=AT)
    runs = pd.concat([idle, found], ignore_index=True)
    peaks = aggregate_repeats(runs).assign(folder="results")
    assert relief in of_report(peaks, NO_SUITE)
    assert select_figure(RunsState(), peaks) == "relief"
