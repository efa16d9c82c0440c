"""Properties that all figures of closed-loop points share."""

import pandas as pd
import pytest

from dashboards.figures.latency import latency_by_clients, latency_by_throughput
from dashboards.figures.style import theme
from dashboards.figures.throughput import (
    throughput_by_clients,
    throughput_by_replicas,
    throughput_by_request_size,
)
from experiments.analysis.estimates.points import aggregate_repeats
from tests.support.results.result_set import runs_of, unchanged

FIGURES = (throughput_by_clients, latency_by_clients, latency_by_throughput)
LINES = (*FIGURES, throughput_by_replicas, throughput_by_request_size)


@pytest.fixture
def points() -> pd.DataFrame:
    return aggregate_repeats(runs_of())


@pytest.mark.parametrize("plot", LINES)
def test_a_figure_has_a_title_and_units_on_its_axes(
    plot: theme.FigureType[...], points: pd.DataFrame
) -> None:
    figure = plot(points)
    assert figure.layout.title.text == plot.title
    titles = {axis.title.text for axis in (*figure.select_xaxes(), *figure.select_yaxes())} - {""}
    assert titles
    assert all(title.endswith(")") and "(" in title for title in titles - {"Clients", "Hosts"})


@pytest.mark.parametrize("plot", LINES)
def test_every_trace_has_the_colour_of_its_protocol(
    plot: theme.FigureType[...], points: pd.DataFrame
) -> None:
    traces = [trace for trace in plot(points).data if trace.legendgroup]
    assert traces
    for trace in traces:
        protocol = "spaxos" if trace.name.startswith("S-Paxos") else "jpaxos"
        assert {trace.line.color, trace.marker.color} - {None} == {theme.colour(protocol)}


@pytest.mark.parametrize("plot", LINES)
def test_drawing_does_not_change_the_table(
    plot: theme.FigureType[...], points: pd.DataFrame
) -> None:
    with unchanged(points):
        plot(points)


@pytest.mark.parametrize("plot", LINES)
def test_every_mark_with_a_hover_label_refers_to_its_row(
    plot: theme.FigureType[...], points: pd.DataFrame
) -> None:
    points = points.set_axis([f"point {number}" for number in range(len(points))])
    pointed = [trace for trace in plot(points).data if trace.hoverinfo == "text"]
    for trace in pointed:
        clients = points.loc[list(trace.customdata), "clients"]
        labels = zip(clients, trace.hovertext, strict=True)
        assert all(f", {count:,} client" in text for count, text in labels)
    assert {name for trace in pointed for name in trace.customdata} == {*points.index}


@pytest.mark.parametrize("plot", LINES)
def test_hover_labels_are_short(plot: theme.FigureType[...], points: pd.DataFrame) -> None:
    pointed = [trace for trace in plot(points.assign(window=77)).data if trace.hoverinfo == "text"]
    assert all(text.count("<br>") < 5 for trace in pointed for text in trace.hovertext)


@pytest.mark.parametrize("plot", FIGURES)
def test_the_legend_names_each_curve_once(
    plot: theme.FigureType[...], points: pd.DataFrame
) -> None:
    names = [trace.name for trace in plot(points).data if trace.showlegend is not False]
    assert len(names) == len(set(names))
    assert {name.partition(",")[0] for name in names} - {"knee", "p50", "p99"} == {
        "JPaxos",
        "S-Paxos",
    }


@pytest.mark.parametrize("plot", FIGURES)
def test_curves_of_one_protocol_have_their_own_panels(plot: theme.FigureType[...]) -> None:
    figure = plot(aggregate_repeats(runs_of(("jpaxos",), replicas=(3, 5))))
    titles = {panel["xaxis"]: panel["title"] for panel in figure.layout.meta["panels"]}
    for trace in figure.select_traces({"hoverinfo": "text"}):
        assert all(f"{titles[trace.xaxis][0]} hosts" in text for text in trace.hovertext)
