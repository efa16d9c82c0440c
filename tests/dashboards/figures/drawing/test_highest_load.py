"""Figures drawn from the tables of runs name the settings of everything they show."""

from itertools import product

import pandas as pd
import plotly.graph_objects as go
import pytest

from dashboards.export import captions
from dashboards.figures.distribution import latency_cdf
from dashboards.figures.drawing.grid import facts_of
from dashboards.figures.drawing.layout import View
from dashboards.figures.host_usage import usage_of_hosts
from dashboards.figures.time_series.faults import runs_with_faults
from experiments.analysis.sweep_context import NO_SUITE
from experiments.text.setting_names import setting_phrase
from tests.support.results.result_set import counters_of, results_with_faults, with_data

AXES = {"request_bytes": (100, 400), "window": (13, 17), "clients": (24, 130)}


@pytest.fixture(scope="module")
def tables() -> list[pd.DataFrame]:
    """Return the runs, the timeline, the latency and the events of a sweep over `AXES`."""
    runs, *others = results_with_faults("2 kill host leader")
    parts = []
    for values in product(*AXES.values()):
        varied = runs.assign(**dict(zip(AXES, values, strict=True)))
        parts.append(
            [each.assign(run_id=each["run_id"] + str(values)) for each in (varied, *others)]
        )
    return [pd.concat(part, ignore_index=True) for part in zip(*parts, strict=True)]


def text_around(figure: go.Figure, axis: str) -> str:
    """Return the notes, and the heading of the panel with this x axis or of its row."""
    facts = facts_of(figure)
    if "panels" in facts:
        (heading,) = (panel["title"] for panel in facts["panels"] if panel["xaxis"] == axis)
    else:
        headings = [note.text for note in figure.layout.annotations if note.text.startswith("<b>")]
        heading = headings[(int(axis[1:] or 1) - 1) // 2]
    return " ".join([heading, *facts["notes"]])


@pytest.mark.system
@pytest.mark.sampled(every=2, first=1)
@pytest.mark.parametrize(
    "view", [View(), View(rows="window", where={"clients": 24})], ids=["", "view"]
)
def test_each_line_and_bar_can_be_traced_to_its_settings(
    tables: list[pd.DataFrame], view: View
) -> None:
    runs, timeline, latency, events = tables
    for figure in (
        latency_cdf(runs, timeline, latency, view),
        usage_of_hosts(runs, counters_of(runs), view),
        runs_with_faults(runs, timeline, latency, events, view),
    ):
        marks = [each for each in with_data(figure) if getattr(each, "mode", "") != "text"]
        assert marks
        for trace in marks:
            text = text_around(figure, trace.xaxis)
            for key, values in AXES.items():
                named = {value for value in values if setting_phrase(key, value, ["null"]) in text}
                assert named == set(runs.loc[list(trace.customdata), key]), (key, text)


def test_a_filter_may_name_loads_below_the_highest(tables: list[pd.DataFrame]) -> None:
    runs, timeline, latency, _ = tables
    view = View(where={"clients": AXES["clients"]})
    figure = latency_cdf(runs, timeline, latency, view)
    assert "130 clients" in text_around(figure, "x")


def test_each_case_has_its_own_highest_load_which_is_named(tables: list[pd.DataFrame]) -> None:
    runs, timeline, latency, _ = tables
    runs = runs[runs["window"] == 13]
    runs = runs.assign(
        case=runs["request_bytes"].map({100: "small", 400: "large"}),
        arrival_rate_rps=1.0 * runs["request_bytes"] * runs["clients"],
        clients=500,
    )
    figure = latency_cdf(runs, timeline, latency)
    drawn = runs.loc[[trace.customdata[0] for trace in with_data(figure)]]
    assert set(drawn["arrival_rate_rps"]) == {13_000, 52_000}
    notes = " ".join(facts_of(figure)["notes"])
    assert "small: 13,000" in notes
    assert "large: 52,000" in notes
    assert "130 clients" not in captions.of_figure(latency_cdf, figure, runs, NO_SUITE)


@pytest.mark.system
def test_loads_can_have_panels_and_the_caption_names_only_a_shared_one(
    tables: list[pd.DataFrame],
) -> None:
    runs, timeline, latency, _ = tables
    by_clients = latency_cdf(runs, timeline, latency, View(rows="clients"))
    assert {runs["clients"][trace.customdata[0]] for trace in with_data(by_clients)} == {24, 130}
    caption = captions.of_figure(latency_cdf, by_clients, runs, NO_SUITE)
    assert "with 130 clients" not in caption
    assert "24 or 130" in caption
    highest = latency_cdf(runs, timeline, latency)
    assert "with 130 clients" in captions.of_figure(latency_cdf, highest, runs, NO_SUITE)
