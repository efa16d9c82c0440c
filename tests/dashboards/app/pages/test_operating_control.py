"""One control on "Results" chooses the operating point, and the whole page follows its link."""

import shutil
from pathlib import Path
from urllib.parse import parse_qs, urlsplit

import pytest
from playwright.sync_api import Browser, expect

import paxoscope
from dashboards.app import server
from dashboards.app.pages import result_cards, results
from dashboards.app.pages.result_choices import Choices
from dashboards.app.result_index import ResultIndex
from experiments.analysis import OperatingPoint
from tests import released
from tests.dashboards.app.browsing import open_site
from tests.support.figure_faults import figure_faults
from tests.support.page_content import drawn_by_code, graphs, traces
from tests.support.results.folders import write_results
from tests.support.results.two_settings import automatic


@pytest.fixture(scope="module")
def root(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Return a root with whole curves, curves with a limit of 150 ms, and a map."""
    root, stored = tmp_path_factory.mktemp("curves"), Path(released.__file__).parent
    shutil.copytree(stored / "results-f4669713", root / "peaks")
    shutil.copytree(stored / "results-3c4e4c06", root / "limit")
    write_results(root / "grid", automatic())
    return root


@pytest.mark.parametrize(
    ("query", "chosen"),
    [
        ("folder=peaks", None),
        ("folder=limit", None),
        ("folder=limit&at=limit", None),
        ("folder=limit&at=peak&p99_limit_ms=90", OperatingPoint()),
        ("folder=peaks&p99_limit_ms=90", OperatingPoint(90)),
        ("folder=peaks&at=rate&p99_limit_ms=90", OperatingPoint(rate_rps=50)),
        ("folder=peaks&at=nonsense", None),
        ("folder=grid&rate_rps=90", None),
    ],
)
def test_a_link_chooses_the_operating_point(root: Path, query: str, chosen) -> None:
    assert Choices.parse(query).operating_point(ResultIndex(root)) == chosen


def test_a_bad_number_is_named_and_replaced_by_the_default(root: Path) -> None:
    control = Choices.parse("folder=limit&p99_limit_ms=soon").control(ResultIndex(root))
    assert control.number == 150
    assert "soon" in control.error


@pytest.mark.parametrize(
    ("query", "rates_rps"),
    [
        ("folder=limit", {128, 265}),
        ("folder=peaks&rate_rps=100", {93}),
        ("folder=limit&at=peak", {0}),
    ],
)
def test_the_load_per_host_is_of_the_nearest_runs(root: Path, query: str, rates_rps) -> None:
    index, choices = ResultIndex(root), Choices.parse(query)
    card = graphs(result_cards.below_table(index, choices))["usage-of-hosts"]
    shown = index.runs(choices.folders).set_index("run_id").loc[card.layout.meta["run_ids"]]
    assert set(shown["arrival_rate_rps"]) == rates_rps
    assert all(str(rate) in str(card.layout.annotations) for rate in rates_rps)


def test_python_draws_the_load_at_the_peaks_unless_it_is_asked(root: Path) -> None:
    stored = paxoscope.load(root / "limit")
    run_ids = stored.figure("usage_of_hosts").layout.meta["run_ids"]
    assert set(stored.runs.set_index("run_id").loc[run_ids, "peak_role"]) == {"at"}


@pytest.mark.system
@pytest.mark.parametrize("chosen", ["rate_rps=100", "p99_limit_ms=100"])
def test_the_exported_code_draws_the_same_figures(root: Path, chosen: str, monkeypatch) -> None:
    index, query = ResultIndex(root), f"folder=peaks&{chosen}"
    for shown in (
        results.layout(index, query),
        result_cards.below_table(index, Choices.parse(query)),
    ):
        assert traces(drawn_by_code(shown, monkeypatch)) == traces(graphs(shown))


def test_a_download_refuses_a_bad_operating_point_in_one_line(root: Path) -> None:
    client = server.create(ResultIndex(root)).server.test_client()
    response = client.get("/table.csv?folder=peaks&rate_rps=-1")
    assert (response.status_code, len(response.text.splitlines())) == (404, 1)


def test_the_page_its_exports_and_the_form_follow_the_control(browser: Browser, root: Path) -> None:
    with open_site(browser, root) as site:
        page = site.open("/", folder="peaks")
        control, answer = page.locator("#operating-point"), page.locator(".answer")
        control.get_by_text("rate").click()
        expect(answer).to_contain_text("At 50 requests/s")
        control.get_by_text("p99 limit").click()
        field = control.get_by_label("p99 limit (ms)")
        field.fill("105.5")
        field.press("Enter")
        expect(answer).to_contain_text("105.5 ms")
        expect(page.locator("#further-figures")).to_contain_text("nearest measured rate")
        assert parse_qs(urlsplit(page.url).query)["p99_limit_ms"] == ["105.5"]
        assert figure_faults(page) == []

        page.locator(".actions").get_by_text("Export").click()
        for name, mark in {"Table (CSV)": "~", "Table (LaTeX)": r"\sim", "Report": "~"}.items():
            address = page.locator("a", has_text=name).evaluate("link => link.href")
            text = page.request.get(address).text()
            assert mark in text
            assert "105.5" in text
        page.keyboard.press("Escape")
        page.get_by_text("Edit and rerun").click()
        expect(page.get_by_label("p99 limit").first).to_have_value("105.5")
