"""Figures that once broke in a browser are sound, on a screen and on paper."""

import shutil
import subprocess
from collections.abc import Iterator
from itertools import pairwise
from pathlib import Path

import numpy as np
import pandas as pd
import plotly.graph_objects as go
import pytest
from playwright.sync_api import Browser, Page

from actors.protocols.clients import latency_histogram
from dashboards.export import fonts, images
from dashboards.figures.drawing.view import View
from dashboards.figures.latency import delays
from dashboards.figures.scatter import LATENCY, custom
from dashboards.figures.throughput import throughput_by_clients, throughput_by_request_size
from dashboards.figures.time_series.faults import runs_with_faults
from experiments.analysis.estimates.points import aggregate_repeats
from experiments.text.markup import plain_text
from tests.support.figure_faults import (
    draw_figure,
    drawing_page,
    faults_on_screen_and_paper,
    figure_faults,
)
from tests.support.results.result_set import results_with_faults, runs_of

SITES = ("東京データセンター三台構成", "大阪データセンター三台構成", "third site")


@pytest.fixture(scope="module")
def page(browser: Browser) -> Iterator[Page]:
    with drawing_page(browser) as page:
        yield page


def test_panels_that_share_names_and_a_scale_show_their_markers(page: Page) -> None:
    runs = runs_of(replicas=(3, 5), clients=(16_000,), repeats=1)
    both = pd.concat([runs.assign(reads_from=path) for path in ("log", "any_replica")])
    figure = custom(aggregate_repeats(both.reset_index()), x="reads_from", y=LATENCY)
    assert faults_on_screen_and_paper(page, figure) == []


def varied(key: str, values: tuple[int | str, ...], clients: tuple[int, ...]) -> pd.DataFrame:
    runs = runs_of(clients=clients, repeats=1)
    tables = [runs.assign(**{key: value}) for value in values]
    return aggregate_repeats(pd.concat(tables, ignore_index=True))


def japanese_figures() -> list[go.Figure]:
    """Return figures with the sites as headings, and as names on an axis."""
    return [
        throughput_by_clients(varied("case", SITES, (1, 2))),
        custom(varied("case", SITES, (1,)), x="case"),
    ]


def test_japanese_labels_are_whole_and_apart(page: Page) -> None:
    for figure in japanese_figures():
        assert faults_on_screen_and_paper(page, figure) == []
        # Without a font, the browser's boxes are narrower than the characters.
        layout = images.for_paper(figure, images.COLUMN_CM).layout
        texts = [*(note.text for note in layout.annotations), *layout.xaxis.ticktext]
        for site in SITES[:2]:
            (text,) = (each for each in texts if plain_text(each).replace(" ", "") == site)
            longest = max(map(len, text.split("<br>")))
            assert longest * layout.xaxis.tickfont.size < layout.width / len(SITES)


@pytest.mark.system
@pytest.mark.skipif(not shutil.which("fc-list"), reason="there is no fontconfig on this machine")
def test_only_characters_that_no_font_has_are_reported() -> None:
    linear_b = "\N{LINEAR B SYLLABLE B008 A}"
    figure = throughput_by_clients(varied("case", ("Zürich", linear_b), (1, 2)))
    missing = fonts.without_font([images.for_paper(figure, images.COLUMN_CM)])
    has_font = subprocess.check_output(["fc-list", f":charset={ord(linear_b):x}"])
    assert missing == ("" if has_font else linear_b)


@pytest.mark.long
def test_a_missing_font_is_one_line_of_warning(
    browser: Browser,
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
    caplog: pytest.LogCaptureFixture,
) -> None:
    monkeypatch.setattr(fonts, "_covered_ranges", lambda: [range(0x2500)])
    images.save({tmp_path / "figure.svg": japanese_figures()[0]}, images.COLUMN_CM)
    (warning,) = (each.getMessage() for each in caplog.records if each.name == images.__name__)
    assert "東京" in warning
    assert "\n" not in warning


def test_a_setting_of_zero_has_a_place_unless_the_axis_must_be_logarithmic(page: Page) -> None:
    points = varied("request_bytes", (0, 100, 1000, 10_000), (2,))
    usual = throughput_by_request_size(points)
    assert faults_on_screen_and_paper(page, usual) == []
    markers = page.locator(".scatterlayer .trace").first.locator(".point")
    places = markers.evaluate_all("all => all.map(each => each.getBoundingClientRect())")
    assert len(places) == 4
    assert all(one["right"] < other["left"] for one, other in pairwise(places))

    logarithmic = throughput_by_request_size(points, View(log_x=True))
    assert faults_on_screen_and_paper(page, logarithmic) == []
    assert np.nanmin(logarithmic.data[0].x) == 100


def test_a_narrow_logarithmic_axis_has_three_ticks_that_are_apart(page: Page) -> None:
    runs, timeline, latency, events = results_with_faults("2 kill host leader")
    steady = latency.assign(bucket=latency_histogram.buckets_of(np.array([0.42]))[0])
    figure = runs_with_faults(runs, timeline, steady, events)
    assert faults_on_screen_and_paper(page, figure) == []
    assert page.locator(".y2tick text").count() >= 3


def test_numbers_on_narrow_bars_give_way_to_each_other(page: Page) -> None:
    figure = delays(varied("window", tuple(range(1, 13)), (1,)))
    faults = figure_faults(draw_figure(page, figure, width=500))
    assert [fault for fault in faults if "overlaps" in fault] == []
