"""Figures can be shared as a link, images, data and Python code."""

import re
from collections.abc import Iterator
from io import StringIO
from pathlib import Path

import pandas as pd
import plotly.graph_objects as go
import pytest
from dash import html
from playwright.sync_api import Browser, Download, Page, expect

from dashboards.app import server
from dashboards.app.components import graph
from dashboards.app.figure_table import figure_to_table, to_csv
from dashboards.figures.host_usage import usage_of_hosts
from dashboards.figures.latency import latency_by_clients
from dashboards.figures.style import theme
from dashboards.figures.throughput import throughput_by_clients
from dashboards.figures.tuning import ablation, throughput_by_batch_and_window
from experiments.analysis.estimates.points import aggregate_repeats
from tests.dashboards.app.browsing import open_site
from tests.support.results.grids import grid_runs
from tests.support.results.result_set import counters_of, runs_of

CODE = "print('drawn')"


@pytest.fixture(scope="module")
def page(browser: Browser, root: Path) -> Iterator[Page]:
    """Open a page with a figure that has code, and one that has none."""
    figure = throughput_by_clients(aggregate_repeats(runs_of()))
    conditions = html.P(f"Measured on hosts of a test. {'<long> ' * 60}simulated", id="conditions")
    shown = [graph("with-code", figure, CODE), graph("without-code", figure), conditions]
    sample = server.Page("Sample", lambda _library, _query: shown)
    with pytest.MonkeyPatch.context() as patch, open_site(browser, root) as site:
        patch.setitem(server.PAGES, "/sample", sample)
        page = site.open("/sample")
        expect(page.locator(".legendtext")).to_have_count(4)
        yield page


def open_menu(page: Page, name: str) -> None:
    page.get_by_role("button", name=f"Export the figure {name}").click()


def export(page: Page, item: str) -> Download:
    open_menu(page, "with-code")
    with page.expect_download() as download:
        page.get_by_role("menuitem", name=item).click()
    return download.value


def test_a_figure_is_exported_as_png(page: Page) -> None:
    download = export(page, "Image (PNG)")
    assert download.suggested_filename == "paxoscope-with-code-throughput-vs-clients.png"
    assert Path(download.path()).read_bytes().startswith(b"\x89PNG")


def test_an_exported_svg_contains_the_texts_and_the_conditions(page: Page) -> None:
    download = export(page, "Image (SVG)")
    assert download.suggested_filename.endswith(".svg")
    image = Path(download.path()).read_text()
    assert "Measured on hosts of a test." in image
    assert image.startswith("<svg")
    assert "Throughput (requests/s)" in image


def test_an_image_of_a_dark_page_is_light_and_has_room_for_its_conditions(page: Page) -> None:
    page.emulate_media(color_scheme="dark")
    expect(page.locator(".main-svg").first).not_to_have_css(
        "background-color", "rgb(255, 255, 255)"
    )
    image = Path(export(page, "Image (SVG)").path()).read_text()
    page.emulate_media(color_scheme="light")
    viewer = page.context.new_page()
    viewer.set_content(image)
    expect(viewer.locator("svg > rect").first).to_have_css("fill", "rgb(255, 255, 255)")
    whole, head = (viewer.locator(each).bounding_box() for each in ("svg", ".g-gtitle"))
    expect(viewer.locator(".g-gtitle")).to_contain_text("<long> simulated")
    viewer.close()
    assert whole["x"] + 8 < head["x"] < head["x"] + head["width"] < whole["x"] + whole["width"]
    assert whole["y"] + 8 < head["y"]


def test_the_data_can_be_exported_as_csv_repeatedly(page: Page) -> None:
    export(page, "Data (CSV)")
    download = export(page, "Data (CSV)")
    assert download.suggested_filename == "paxoscope-with-code-throughput-vs-clients.csv"
    table = pd.read_csv(StringIO(Path(download.path()).read_text()))
    assert set(table["trace"]) == {"JPaxos", "S-Paxos"}
    assert len(table) == 12
    assert table["Throughput (requests/s), low"].notna().all()


def test_the_code_of_a_figure_can_be_copied(page: Page) -> None:
    open_menu(page, "with-code")
    page.get_by_role("menuitem", name="Python code").click()
    expect(page.get_by_role("dialog")).to_contain_text(CODE)
    expect(page.get_by_role("button", name="Copy code")).to_be_visible()
    page.keyboard.press("Escape")
    expect(page.get_by_role("dialog")).to_have_count(0)


def test_the_link_of_a_figure_is_copied(page: Page) -> None:
    open_menu(page, "without-code")
    page.get_by_role("menuitem", name="Copy link").click()
    # Browsers may refuse to copy without a window.
    expect(page.get_by_text(re.compile("Link copied|See the address bar"))).to_be_visible()


def test_a_figure_without_code_has_no_menu_item_for_it(page: Page) -> None:
    open_menu(page, "without-code")
    expect(page.get_by_role("menuitem", name="Data (CSV)")).to_be_visible()
    expect(page.get_by_role("menuitem", name="Python code")).to_be_hidden()
    page.keyboard.press("Escape")
    expect(page.get_by_role("menu")).to_have_count(0)


def test_the_menu_works_with_the_keyboard(page: Page) -> None:
    page.get_by_role("button", name="Export the figure with-code").focus()
    page.keyboard.press("Enter")
    # Mantine moves the focus into the menu after a delay.
    expect(page.get_by_role("menu").locator(":focus")).to_have_count(1)
    for name in ("Copy link", "Image (PNG)", "Image (SVG)"):
        page.keyboard.press("ArrowDown")
        expect(page.get_by_role("menuitem", name=name)).to_be_focused()
    with page.expect_download() as download:
        page.keyboard.press("Enter")
    assert download.value.suggested_filename.endswith(".svg")


@pytest.fixture
def points() -> pd.DataFrame:
    return aggregate_repeats(runs_of())


def test_each_point_has_a_row_and_columns_are_named_by_axes(points: pd.DataFrame) -> None:
    table = figure_to_table(throughput_by_clients(points).to_dict())
    assert list(table) == [
        "trace",
        "Clients",
        "Throughput (requests/s)",
        "Throughput (requests/s), low",
        "Throughput (requests/s), high",
    ]
    jpaxos = table[table["trace"] == "JPaxos"]
    found = points[points["protocol"] == "jpaxos"]
    assert jpaxos["Clients"].tolist() == found["clients"].tolist()
    columns = ["Throughput (requests/s)", "Throughput (requests/s), low"]
    measures = ["throughput_rps", "throughput_rps_low"]
    assert jpaxos[columns].to_numpy() == pytest.approx(found[measures].to_numpy())


def test_panels_have_names_and_inner_axes_use_the_outer_titles(
    points: pd.DataFrame,
) -> None:
    table = figure_to_table(latency_by_clients(points).to_dict())
    latency = ["Latency (ms)", "Latency (ms), high", "Latency (ms), low"]
    x, *y = sorted({*table} - {"panel", "trace"})
    assert (x, y) == ("Clients", latency)
    assert list(table["panel"].unique()) == ["p50", "p95", "p99", "p99.9"]
    assert table.notna().all(axis=None)


def test_a_grid_with_own_scales_is_exported_with_the_settings_of_every_point() -> None:
    points = aggregate_repeats(grid_runs(request_bytes=(20, 200), window=(2, 5, 8)))
    table = figure_to_table(throughput_by_clients(points).to_dict())
    assert list(table)[:5] == [
        "window", "panel", "trace", "Clients", "Throughput (requests/s)"
    ]  # fmt: skip
    assert len(table.dropna().drop_duplicates(list(table)[:4])) == len(points) / 3


@pytest.mark.system
def test_bars_are_exported_with_the_names_of_their_groups() -> None:
    runs = runs_of(clients=(100,), repeats=1)
    table = figure_to_table(usage_of_hosts(runs, counters_of(runs)).to_dict())
    assert "JPaxos: host 0 (leader)" in set(table["y"])
    cases = aggregate_repeats(runs.assign(case="<b>all</b>"))
    assert set(figure_to_table(ablation(cases).to_dict())["x"]) == {"<b>all</b>"}


def test_each_cell_of_a_heat_map_has_a_row() -> None:
    runs = runs_of(("jpaxos",), clients=(100,), repeats=1)
    both = pd.concat([runs, runs.assign(window=20)])
    table = figure_to_table(throughput_by_batch_and_window(aggregate_repeats(both)).to_dict())
    assert list(table)[1:] == ["Ordering window", "Batch size (bytes)", "requests/s"]
    assert table["requests/s"].tolist() == both["throughput_rps"].tolist()


def test_legend_entries_and_text_labels_are_not_exported() -> None:
    figure = theme.figure("").add_traces(
        [
            go.Scatter(x=[None], y=[None], name="of the legend"),
            go.Scatter(x=[1], y=[2], mode="text", text=["2"], name="a number"),
        ]
    )
    assert figure_to_table(figure.to_dict()).empty
    assert figure_to_table(theme.figure("").to_dict()).empty


def test_no_text_becomes_a_formula_in_a_spreadsheet() -> None:
    table = pd.DataFrame({"trace": ["=1+1", "+1", "-1", "@x", "a=1"], "number": [-1.5, 0, 1, 2, 3]})
    lines = to_csv(table).splitlines()
    assert lines[1:] == ["'=1+1,-1.5", "'+1,0.0", "'-1,1.0", "'@x,2.0", "a=1,3.0"]
