"""Beside peaks, throughput figures mark the points that are below their peak."""

import pandas as pd

from dashboards.export import images
from dashboards.figures import headline
from dashboards.figures.drawing.layout import View
from dashboards.figures.throughput import throughput_by_replicas
from experiments.analysis.estimates.estimate import AT_LEAST
from experiments.analysis.estimates.points import aggregate_repeats
from tests.support.results.result_set import with_data
from tests.support.sweeps import sweep_of


def with_one_below_its_peak(runs: pd.DataFrame) -> pd.DataFrame:
    runs = runs.assign(peak_role="at", tuned="clients")
    return aggregate_repeats(runs.assign(limited_by=["clients", "CPU", "CPU", "CPU"]))


def test_only_a_marker_below_the_peak_is_hollow_also_on_paper() -> None:
    points = with_one_below_its_peak(sweep_of(replicas=[3, 5]))
    figure = headline.throughput(None, points, View(x="replicas"))
    for drawn in (figure, images.for_paper(figure, 8.4)):
        symbols = [symbol for trace in with_data(drawn) for symbol in trace.marker.symbol]
        assert [symbol.endswith("-open") for symbol in symbols] == [True, False, False, False]


def test_only_a_bar_below_the_peak_is_marked_as_a_bound() -> None:
    points = with_one_below_its_peak(sweep_of(case=["a", "b"]))
    figure = headline.throughput(None, points, View(x="case"))
    texts = [text for trace in figure.select_traces({"mode": "text"}) for text in trace.text]
    assert [text.startswith(AT_LEAST) for text in texts] == [True, False, False, False]


def test_the_legend_has_no_hollow_marker_for_a_protocol() -> None:
    points = with_one_below_its_peak(sweep_of(replicas=[3, 5]))
    figure = throughput_by_replicas(points, View(log_y=True))
    in_legend = [trace.marker.symbol for trace in figure.data if trace.showlegend]
    first_symbols = [each if isinstance(each, str) else each[0] for each in in_legend]
    assert [each.endswith("-open") for each in first_symbols] == [False, False]


def test_a_throughput_at_a_chosen_load_is_hollow_only_if_presented_as_a_peak() -> None:
    searched = with_one_below_its_peak(sweep_of(replicas=[3, 5]))
    chosen = searched.assign(peak_role="", tuned="")
    for points, count in ((searched, 1), (chosen, 0), (chosen.assign(suite="real_links"), 1)):
        symbols = [trace.marker.symbol for trace in with_data(throughput_by_replicas(points))]
        assert str(symbols).count("-open") == count
