"""The maps show the table's ratios, and only conclusive differences have a colour."""

from pathlib import Path

import pytest
from playwright.sync_api import Browser

import paxoscope
from dashboards.app.figure_table import figure_to_table
from dashboards.export import document, images
from dashboards.figures.ratio_maps import gain_map, price_map
from dashboards.figures.selection.choices import leading_map
from experiments.analysis.sweep import Sweep
from experiments.analysis.sweep_context import NO_SUITE, SweepContext
from experiments.errors import InputError
from tests.support.figure_faults import draw_figure, drawing_page, faults_on_screen_and_paper
from tests.support.results.folders import write_results
from tests.support.results.two_settings import GAINS, TOP, automatic
from tests.support.sweeps import below_peak, context_of

TEN_BY_TEN = {"replicas": range(3, 13), "request_bytes": range(100, 1100, 100)}


def test_both_maps_share_a_logarithmic_scale_around_one() -> None:
    points = Sweep(automatic(), NO_SUITE).points
    gain, price = gain_map(points).data[0], price_map(points).data[0]
    assert gain.z == ([0, -1], [1, 2])
    assert [2**each for each in price.z[0]] == pytest.approx([1.2, 1.6])
    assert (gain.zmin, gain.zmax) == (price.zmin, price.zmax) == (-2, 2)
    assert gain.colorscale[-1][1] == price.colorscale[0][1], "a hue stands for the winner"


def test_the_subject_is_on_the_x_axis() -> None:
    assert gain_map(Sweep(automatic(), NO_SUITE).points, "request_bytes").data[0].z == (
        [0, 1],
        [-1, 2],
    )


def test_an_inconclusive_cell_has_only_an_outline_and_a_missing_one_has_nothing() -> None:
    runs = below_peak(automatic(), f"{TOP} and peak_role == 'at'")
    figure = gain_map(Sweep(runs.query("replicas == 3 or request_bytes == 1000"), NO_SUITE).points)
    assert figure.data[0].z == ([0, None], [1, None])
    (outline,) = figure.layout.shapes
    assert min(outline.x0, outline.y0) > 0.5


def test_a_map_without_a_conclusive_cell_still_shows_its_numbers(browser: Browser) -> None:
    figure = gain_map(Sweep(below_peak(automatic(), "peak_role == 'at'"), NO_SUITE).points)
    with drawing_page(browser) as page:
        assert draw_figure(page, figure).locator(".heatmap-label").count() == len(GAINS)


def test_each_further_protocol_has_a_panel() -> None:
    figure = gain_map(Sweep(automatic(protocol=["jpaxos", "pigpaxos", "spaxos"]), NO_SUITE).points)
    assert [each.z[1] for each in figure.select_traces({"type": "heatmap"})] == [[0, 1], [1, 2]]


def test_a_map_that_would_not_fit_does_not_lead() -> None:
    protocols = ["jpaxos", "spaxos", "raft", "sraft", "pigpaxos", "mencius"]
    for runs in (automatic(protocol=protocols), automatic(replicas=range(3, 16))):
        assert leading_map(Sweep(runs, NO_SUITE).table()) is None


def test_a_cell_names_the_only_protocol_that_meets_a_latency_limit() -> None:
    context = context_of(load="auto", p99_limit_ms=15)
    figure = gain_map(Sweep(automatic(), context).points, context=context)
    assert "15 ms" in figure.layout.title.text
    assert ["JPaxos" in text for text in figure.data[0].text[0]] == [False, True]


def test_the_csv_has_the_ratios_and_not_their_colours() -> None:
    table = figure_to_table(gain_map(Sweep(automatic(), NO_SUITE).points).to_dict())
    assert table.set_index(["replicas", "request_bytes"])["ratio"].to_dict() == GAINS


@pytest.mark.system
def test_the_maps_lead_and_the_released_figures_and_options_still_work(tmp_path: Path) -> None:
    write_results(tmp_path, automatic())
    results = paxoscope.load(tmp_path)
    leading = ["gain_map", "price_map", "throughput", "latency"]
    assert results.figures[:4] == leading
    assert [
        name
        for name, *_ in document._figures(
            Sweep(results.runs, SweepContext.read(tmp_path), tmp_path)
        )
    ][:4] == leading
    assert results.figure() == results.figure("gain_map")
    for options in ({"log_y": True}, {"where": {"replicas": 3}}):
        assert results.figure(**options) == results.figure("throughput", **options)


@pytest.mark.system
def test_a_third_setting_needs_a_filter_which_the_map_prints(tmp_path: Path) -> None:
    write_results(tmp_path, automatic(window=[1, 7]))
    results = paxoscope.load(tmp_path)
    with pytest.raises(InputError, match="two"):
        results.figure("gain_map")
    assert "7" in results.figure("gain_map", where={"window": 7}).layout.meta["notes"][0]


def test_a_hundred_cells_fit_a_column_but_ask_for_more_width(browser: Browser) -> None:
    figure = price_map(Sweep(automatic(**TEN_BY_TEN), NO_SUITE).points)
    with drawing_page(browser) as page:
        assert faults_on_screen_and_paper(page, figure) == []
    assert images.size_problem(images.for_paper(figure, images.COLUMN_CM))
    assert not images.size_problem(images.for_paper(figure, 2 * images.COLUMN_CM))
