"""Beside peaks, the figures of throughput mark the points that are none."""

import pandas as pd

from dashboards.paper import images
from dashboards.plots import headline
from dashboards.plots.layout import View
from experiments.results.estimates.points import aggregate_repeats
from tests.dashboards.findings.sweeps import sweep_of


def with_one_below_its_peak(runs: pd.DataFrame) -> pd.DataFrame:
    return aggregate_repeats(runs.assign(limited_by=["clients", "CPU", "CPU", "CPU"]))


def test_only_a_marker_below_the_peak_is_hollow_also_on_paper() -> None:
    points = with_one_below_its_peak(sweep_of(replicas=[3, 5]))
    figure = headline.throughput(None, points, View(x="replicas"))
    for drawn in (figure, images.for_paper(figure, 8.4)):
        symbols = [symbol for trace in drawn.data for symbol in trace.marker.symbol]
        assert [symbol.endswith("-open") for symbol in symbols] == [True, False, False, False]


def test_only_a_bar_below_the_peak_has_an_asterisk() -> None:
    points = with_one_below_its_peak(sweep_of(case=["a", "b"]))
    figure = headline.throughput(None, points, View(x="case"))
    texts = [text for trace in figure.select_traces({"mode": "text"}) for text in trace.text]
    assert [text.endswith("*") for text in texts] == [True, False, False, False]
