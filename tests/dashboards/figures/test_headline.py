"""The figures of the first screen follow the rules for places, lines, scales and marks."""

from typing import Any

import plotly.graph_objects as go
import pytest

from dashboards.export import images
from dashboards.figures import headline
from dashboards.figures.drawing import crossings
from dashboards.figures.drawing.view import View
from dashboards.figures.latency import latency_by_throughput
from experiments.analysis.sweep import Sweep
from experiments.analysis.sweep_context import NO_SUITE
from tests.support.results.result_set import legend_of, with_data
from tests.support.sweeps import (
    analysed,
    below_peak,
    context_of,
    missed_peaks,
    speedup_by_hosts,
    sweep_of,
)


def throughput(sweep: Sweep) -> go.Figure:
    return headline.throughput(None, sweep.points, context=sweep.context)


def along_windows(*spaxos_rps: float) -> go.Figure:
    def results(protocol: str, window: int) -> dict[str, Any]:
        return {"throughput_rps": spaxos_rps[window - 1] if protocol == "spaxos" else 100.0}

    return throughput(analysed(results, window=range(1, len(spaxos_rps) + 1)))


@pytest.mark.parametrize(("clients", "x"), [([10, 20], "window"), ([10, 20, 40], "clients")])
def test_the_x_axis_has_the_subject_unless_the_load_has_more_values(
    clients: list[int], x: str
) -> None:
    facts = throughput(analysed(window=[1, 2], clients=clients)).layout.meta
    assert (facts["x"], facts["shape"]) == (x, [1, 2])


def test_numbers_get_lines_and_categories_get_bars() -> None:
    for axes, has_lines in (({"window": [1, 2]}, True), ({"case": ["a", "b"]}, False)):
        traces = with_data(throughput(analysed(**axes)))
        assert any(trace.type == "bar" for trace in traces) != has_lines
        assert any("lines" in getattr(trace, "mode", "") for trace in traces) == has_lines


def test_one_protocol_has_shades_for_the_next_setting() -> None:
    figure = throughput(analysed(protocol=["raft"], replicas=[3, 5, 7], window=[1, 2]))
    assert figure.layout.meta["shape"] == [1, 1]
    assert len({trace.line.color for trace in with_data(figure)}) > 1


@pytest.mark.system
def test_values_that_span_more_than_a_factor_of_20_get_a_logarithmic_axis() -> None:
    assert along_windows(100, 1900).layout.yaxis.type != "log"
    axis = along_windows(100, 2100).layout.yaxis
    assert (axis.type, len(axis.tickvals) >= 3) == ("log", True)


def test_only_a_bound_has_a_hollow_marker() -> None:
    runs = missed_peaks(
        sweep_of(speedup_by_hosts, replicas=[3, 5]), "protocol == 'spaxos' and replicas == 5"
    )
    traces = with_data(throughput(Sweep(runs, NO_SUITE)))
    hollow = [["open" in each for each in trace.marker.symbol] for trace in traces]
    assert hollow == [[False, False], [False, True]]


@pytest.mark.system
def test_a_crossover_is_marked_where_the_lines_cross() -> None:
    (cross,) = along_windows(200, 200, 50).select_traces({"meta": crossings.NAME})
    assert (cross.x[0], cross.y[0]) == pytest.approx((2 + 100 / 150, 100))
    assert crossings.NAME not in legend_of(along_windows(200, 200, 97)), "that is a tie"


@pytest.mark.parametrize(
    ("log_x", "log_y", "clients"),
    [(False, False, 18.18), (True, False, 12.33), (False, True, 55), (True, True, 31.62)],
)
def test_the_crossover_is_on_both_lines_on_any_scale(
    log_x: bool, log_y: bool, clients: float
) -> None:
    """A line from 10 to 1,000 passes 100 after 1/11 of the way, or halfway on a log axis."""

    def results(protocol: str, clients: int) -> dict[str, Any]:
        return {"throughput_rps": clients**2 / 10 if protocol == "spaxos" else 100.0}

    points = analysed(results, clients=[10, 100]).points
    figure = headline.throughput(None, points, View(log_x=log_x, log_y=log_y))
    (cross,) = figure.select_traces({"meta": crossings.NAME})
    assert (cross.x[0], cross.y[0]) == pytest.approx((clients, 100), rel=1e-3)


def test_hover_labels_show_the_chosen_percentile() -> None:
    points, view = analysed(clients=[10, 100]).points, View(percentile="p95")
    figures = [
        headline.throughput(None, points, view),
        headline.latency(points, view),
        latency_by_throughput(points, "p95"),
    ]
    labels = [text for each in figures for trace in with_data(each) for text in trace.hovertext]
    assert {("p95" in text, "p99" in text) for text in labels} == {(True, False)}


def test_latency_against_throughput_names_the_clients_on_screen_and_on_paper() -> None:
    def results(clients: int, **_: object) -> dict[str, Any]:
        return {"throughput_rps": 10.0 * clients, "latency_ms_p50": clients / 10}

    figure = headline.latency(analysed(results, protocol=["raft"], clients=[10, 20, 40]).points)
    for styled in (figure, images.for_paper(figure, images.COLUMN_CM)):
        assert [trace.text for trace in styled.data if trace.text] == [("10", "20", "40")]
        assert any("clients" in note.text for note in styled.layout.annotations)


def test_the_latency_has_the_median_and_the_p99() -> None:
    points = analysed(protocol=["raft"], window=[1, 2]).points
    drawn = [list(trace.y) for trace in with_data(headline.latency(points))]
    assert drawn == [list(points[column]) for column in ("latency_ms_p50", "latency_ms_p99")]


def test_the_only_bar_of_a_category_is_not_offset() -> None:
    assert {trace.offsetgroup for trace in throughput(analysed()).data} == {None}


def test_a_low_load_in_its_own_panel_is_not_marked_as_a_bound() -> None:
    def results(clients: int, **_: Any) -> dict[str, Any]:
        return {"throughput_rps": float(clients)}

    runs = below_peak(sweep_of(results, replicas=[3, 5, 7], clients=[20, 900]), "clients == 20")
    assert "lower bound" not in legend_of(throughput(Sweep(runs, NO_SUITE)))


def test_each_bar_has_its_own_name_if_only_one_protocol_has_two_variants() -> None:
    runs = sweep_of(lambda **_: {}, case=["jpaxos", "fast leader", "spaxos"])
    runs = runs[(runs["protocol"] == "spaxos") == (runs["case"] == "spaxos")]
    bars = [trace for trace in with_data(throughput(Sweep(runs, NO_SUITE))) if trace.type == "bar"]
    assert len({bar.x[0] for bar in bars}) == 3
    assert {bar.offsetgroup for bar in bars} == {None}


def test_the_suite_s_percentile_is_drawn_with_the_interval_of_its_run() -> None:
    interval = {"p999_interval_low_ms": 30.0, "p999_interval_high_ms": 90.0}
    runs = sweep_of(window=[1, 2]).assign(latency_ms_p999=40.0, run_length="as_needed", **interval)
    context = context_of(measure="latency_ms_p999")
    figure = headline.latency(Sweep(runs, context).points, View(log_y=False), context=context)
    tail = next(figure.select_traces({"name": "JPaxos, p99.9"}))
    assert (tail.y, tail.error_y.arrayminus, tail.error_y.array) == ((40, 40), (10, 10), (50, 50))
    assert figure.layout.yaxis.range[1] > 90
