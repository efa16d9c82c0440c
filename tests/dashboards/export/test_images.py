"""Figures for papers are readable at the width of a column, and without colours."""

import re
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pandas as pd
import plotly.graph_objects as go
import pytest
from playwright.sync_api import Browser, Page

from dashboards.export import images
from dashboards.figures.designs import designs
from dashboards.figures.distribution import latency_cdf
from dashboards.figures.drawing.guides import legend_entry
from dashboards.figures.host_usage import usage_of_hosts
from dashboards.figures.latency import latency_by_clients, latency_by_throughput, latency_map
from dashboards.figures.offloading import relief
from dashboards.figures.selection import figures as of_folder
from dashboards.figures.style import theme
from dashboards.figures.throughput import throughput_by_clients
from dashboards.figures.time_series.events import MAX_RUNS
from dashboards.figures.time_series.faults import runs_with_faults
from dashboards.figures.tuning import ablation
from experiments.analysis.estimates.points import aggregate_repeats
from experiments.errors import InputError
from tests.support.figure_faults import draw_figure, drawing_page, figure_faults
from tests.support.results.designs import PEAKS, PRICES, REGIONS, offloaded_runs
from tests.support.results.folders import write_results
from tests.support.results.grids import grids
from tests.support.results.result_set import (
    SCENARIOS,
    counters_of,
    legend_of,
    results_with_faults,
    runs_of,
)


@pytest.fixture(scope="module")
def page(browser: Browser) -> Iterator[Page]:
    with drawing_page(browser) as page:
        yield page


def figures() -> Iterator[go.Figure]:
    runs = runs_of(replicas=(3, 5), repeats=2)
    points = aggregate_repeats(runs)
    for plot in (throughput_by_clients, latency_by_clients, latency_by_throughput):
        yield plot(points)
    few = runs_of(clients=(1000,))
    yield usage_of_hosts(few, counters_of(few))
    yield ablation(aggregate_repeats(few.assign(case="a case with a long name")))
    yield runs_with_faults(*results_with_faults("2 kill host leader", "2 cut host leader; +3 heal"))
    yield latency_cdf(*results_with_faults("")[:3])
    cases = ("constrained election", "follower without a quorum", "quorum loss", *"abcd")
    yield ablation(
        aggregate_repeats(pd.concat([few.assign(case=each) for each in cases]).reset_index())
    )
    tied = [
        REGIONS[:1].assign(region=region, protocol=protocol)
        for region in ("oregon", "california", "virginia", "ireland", "tokyo")
        for protocol in ("jpaxos", "pigpaxos", "raft")
    ]
    yield latency_map(pd.concat(tied, ignore_index=True))
    yield designs(aggregate_repeats(pd.concat([PEAKS, PRICES], ignore_index=True)))
    yield relief(aggregate_repeats(offloaded_runs()))


def test_the_labels_of_an_axis_depend_only_on_its_own_values() -> None:
    """A throughput of 100,000 beside a latency of 0.5 to 2 ms leaves space for all labels."""
    tables = results_with_faults("2 kill host leader", protocols=("jpaxos",))
    figure = runs_with_faults(*tables)
    latencies = [trace for trace in figure.data if trace.yaxis == "y2"]
    for trace in latencies:
        trace.y = [0.7, 1.8]
    figure.layout.yaxis2.update(range=None, tickvals=None, dtick="D2")
    ticks = images.for_paper(figure, 13).layout.yaxis2.tickvals
    assert len(ticks) >= 3
    assert 0.5 <= min(ticks) < max(ticks) <= 2


TEXTS = """() => [...document.querySelectorAll("svg text")]
    .map(text => ({text: text.textContent, bottom: text.getBoundingClientRect().bottom}))
    .filter(each => each.text.trim())"""


def shown_texts(page: Page, figure: go.Figure) -> list[dict[str, Any]]:
    """Draw a figure, and return each of its texts with its lower edge in pixels."""
    texts: list[dict[str, Any]] = draw_figure(page, figure).evaluate(TEXTS)
    return texts


# --- In a browser -------------------------------------------------------------------------------


@pytest.mark.parametrize("width_cm", [8.4, 17.0])
@pytest.mark.long
def test_no_text_overlaps_another_or_is_cut(page: Page, width_cm: float) -> None:
    for figure in figures():
        assert_is_legible(page, images.for_paper(figure, width_cm))


@pytest.mark.system
def test_no_part_of_a_heading_keeps_its_screen_size() -> None:
    figure = designs(aggregate_repeats(pd.concat([PEAKS, PRICES], ignore_index=True)))
    texts = [note.text for note in images.for_paper(figure, 17).layout.annotations]
    assert any("hosts" in text for text in texts)
    assert not any("font-size" in text for text in texts)


@pytest.mark.long
def test_no_text_is_cut_on_a_machine_without_a_font_like_helvetica(
    page: Page, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(images, "_FONT", images._FONT.partition("'Liberation Sans', ")[2])
    for figure in figures():
        assert_is_legible(page, images.for_paper(figure, 8.4))


@pytest.mark.long
@pytest.mark.parametrize("width_cm", [8.4, pytest.param(17, marks=pytest.mark.long)])
def test_no_text_of_a_grid_overlaps_another_or_is_cut(page: Page, width_cm: float) -> None:
    for figure in grids():
        drawn = images.for_paper(figure, width_cm)
        assert_is_legible(page, drawn)
        assert not images.size_problem(drawn)


def assert_is_legible(page: Page, drawn: go.Figure) -> None:
    texts = shown_texts(page, drawn)
    assert len(texts) >= 5
    assert figure_faults(page) == []
    assert {*legend_of(drawn)} - {None} <= {each["text"] for each in texts}


@pytest.mark.long
def test_the_figures_of_the_headline_name_their_protocols(page: Page, tmp_path: Path) -> None:
    write_results(tmp_path, runs_of(clients=(10, 1000)))
    for name in ("throughput", "host_usage"):
        drawn = images.for_paper(of_folder.figure(tmp_path, name), 8.4)
        assert_is_legible(page, drawn)
        assert any("S-Paxos" in each["text"] for each in shown_texts(page, drawn))


def test_a_crash_has_a_readable_time_axis_and_one_heading_for_each_row(page: Page) -> None:
    tables = results_with_faults("2 kill host leader", duration_s=10.0)
    drawn = images.for_paper(runs_with_faults(*tables), 8.4)
    shown_texts(page, drawn)
    for axis in ("x3", "x4"):
        assert page.locator(f".{axis}tick text").all_text_contents() == [
            "0",
            "2",
            "4",
            "6",
            "8",
            "10",
        ]
    texts = [note.text for note in drawn.layout.annotations]
    assert [texts.count(text) for text in ("<b>JPaxos</b>", "<b>S-Paxos</b>", "Time (s)")] == [
        1
    ] * 3


@pytest.mark.long
def test_the_most_runs_with_faults_fit_on_a_page(page: Page) -> None:
    drawn = images.for_paper(runs_with_faults(*results_with_faults(*[*SCENARIOS][:6])), 17)
    assert len([*drawn.select_yaxes()]) == 2 * MAX_RUNS
    assert drawn.layout.height / 96 * 2.54 < 23
    assert_is_legible(page, drawn)


@pytest.mark.long
def test_long_headings_of_runs_with_faults_leave_the_titles_of_columns_free(page: Page) -> None:
    runs, timeline, latency, events = results_with_faults(*list(SCENARIOS)[:4])
    longer = runs.assign(suspect_timeout_ms=300.0 + runs.index)
    drawn = images.for_paper(runs_with_faults(longer, timeline, latency, events), 8.4)
    assert_is_legible(page, drawn)
    assert not images.size_problem(drawn)


@pytest.mark.long
def test_the_legend_takes_less_than_a_sixth_of_the_height(page: Page) -> None:
    points = aggregate_repeats(runs_of(("jpaxos", "spaxos", "multipaxos")).assign(capacity_rps=2e6))
    for plot in (throughput_by_clients, latency_by_clients, latency_by_throughput):
        drawn = images.for_paper(plot(points), 8.4)
        entries = [each for each in shown_texts(page, drawn) if each["text"] in legend_of(drawn)]
        assert max(each["bottom"] for each in entries) < drawn.layout.height / 6


def test_a_pdf_is_as_wide_as_the_column(browser: Browser, tmp_path: Path) -> None:
    figure, path = next(figures()), tmp_path / "figure.PDF"
    images.save({path: figure}, 8.4)
    left, _, right, _ = map(
        float, re.findall(rb"/MediaBox \[([^]]*)", path.read_bytes())[0].split()
    )
    assert right - left == pytest.approx(8.4 / 2.54 * 72, abs=1)


# --- Without one --------------------------------------------------------------------------------


def test_a_narrow_range_of_latencies_has_labels_with_decimals() -> None:
    runs, timeline, latency, _ = results_with_faults("", protocols=("jpaxos",))
    steady = latency.assign(bucket=latency["bucket"].min())
    axis = images.for_paper(latency_cdf(runs, timeline, steady), 17).layout.xaxis
    assert [*map(float, axis.ticktext)] == pytest.approx(axis.tickvals)


def test_curves_and_bars_differ_without_colours() -> None:
    points = aggregate_repeats(runs_of(("jpaxos", "spaxos", "multipaxos"), clients=(10, 1000)))
    curves = images.for_paper(throughput_by_clients(points), 8.4)
    symbols = {trace.marker.symbol for trace in curves.data}
    assert len(symbols) == 3
    assert not any("open" in symbol for symbol in symbols), "a hollow marker means a bound"
    bars = images.for_paper(ablation(points[points["clients"] == 10]), 8.4)
    assert len({trace.marker.pattern.shape for trace in bars.select_traces({"type": "bar"})}) == 3


def test_special_marks_keep_their_shape_and_bars_show_their_pattern_in_the_legend() -> None:
    traces = []
    for name in ("a", "b"):
        point = {"x": ["x"], "y": [1], "name": name, "legendgroup": name, "showlegend": False}
        mark = {"symbol": "line-ew", "size": [12], "line": {"width": 2}}
        entry = legend_entry(name, marker={"color": "red"}).update(legendgroup=name)
        traces += [go.Bar(point), go.Scatter(point, mode="markers", marker=mark), entry]
    figure = theme.figure("", traces, xaxis=theme.categories(pd.Series(["x"])))
    printed = images.for_paper(figure, 8.4)
    assert len({each.marker.pattern.shape for each in printed.data if each.showlegend}) == 2
    marks = [each.marker for each in printed.data[1::3]]
    assert all(mark.symbol == "line-ew" and mark.line.width for mark in marks)


@pytest.mark.system
def test_a_shared_axis_without_a_grid_keeps_its_labels() -> None:
    figure = runs_with_faults(*results_with_faults("2 kill host leader"))
    printed = images.for_paper(figure.update_xaxes(showgrid=False), 8.4)
    assert printed.layout.xaxis4.ticktext


def test_the_figure_for_a_screen_is_unchanged() -> None:
    figure = next(figures())
    before = figure.to_json()
    images.for_paper(figure, 8.4)
    assert figure.to_json() == before


@pytest.mark.parametrize(("text", "cm"), [("8.4cm", 8.4), ("84 MM", 8.4), ("7in", 17.78)])
def test_a_width_accepts_the_units_of_publishers(text: str, cm: float) -> None:
    assert images.parse_width(text) == pytest.approx(cm)


@pytest.mark.parametrize("text", ["", "wide", "8.4 furlongs", "1cm", "-8cm", "1e9cm"])
def test_an_invalid_width_is_refused(text: str) -> None:
    with pytest.raises(InputError, match="such as"):
        images.parse_width(text)


def test_without_a_browser_one_line_says_how_to_get_one(
    monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    monkeypatch.setenv("BROWSER_PATH", str(tmp_path / "missing"))
    with pytest.raises(InputError, match=r"needs Chrome or Chromium.*kaleido_get_chrome"):
        images.save({tmp_path / "figure.pdf": next(figures())}, 8.4)


def test_other_formats_are_refused(tmp_path: Path) -> None:
    with pytest.raises(InputError, match="must end with"):
        images.save({tmp_path / "figure.gif": next(figures())}, 8.4)
