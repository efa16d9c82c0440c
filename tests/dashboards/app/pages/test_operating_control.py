"""One control on "Results" chooses the operating point, and the whole page follows its link."""

import re
from pathlib import Path
from urllib.parse import parse_qs, urlsplit

import pytest
from playwright.sync_api import Browser, expect

import paxoscope
from dashboards.app import server
from dashboards.app.figure_table import figure_to_table
from dashboards.app.pages import point_panel, results
from dashboards.app.result_index import ResultIndex
from dashboards.report.sweep_view import SweepView
from experiments.analysis import OperatingPoint
from tests.dashboards.app.browsing import open_site
from tests.support.figure_faults import figure_faults
from tests.support.page_content import drawn_by_code, graphs, texts, traces
from tests.support.results.folders import write_results
from tests.support.results.two_settings import automatic
from tests.support.views import cards_at, copy_curves, exported, shown_at


@pytest.fixture(scope="module")
def root(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Return a root with whole curves, curves with a limit of 150 ms, and a map."""
    root = tmp_path_factory.mktemp("curves")
    copy_curves(root)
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
        ("folder=limit&p99_limit_ms=0", OperatingPoint()),
        ("folder=limit&at=limit&p99_limit_ms=0", None),
        ("folder=peaks&at=nonsense", None),
        ("folder=grid&rate_rps=90", None),
    ],
)
def test_a_link_chooses_the_operating_point(root: Path, query: str, chosen) -> None:
    assert shown_at(ResultIndex(root), query).operating_point == chosen


def test_a_bad_number_is_named_and_replaced_by_the_default(root: Path) -> None:
    index, query = ResultIndex(root), "folder=limit&p99_limit_ms=soon"
    assert shown_at(index, query).number == 150
    assert "soon" in texts(results.layout(index, query))


@pytest.mark.parametrize(("chosen", "measure"), [("", "p95"), ("latency_ms_p99", "p99")])
def test_at_a_rate_the_answer_and_the_bars_follow_the_percentile(
    root: Path, chosen: str, measure: str
) -> None:
    query = f"folder=peaks&rate_rps=100&percentile=p95&measure={chosen}"
    shown = shown_at(ResultIndex(root), query)
    assert measure in shown.headline.answer
    assert shown.first_figures[0].place.choice.options["measure"] == f"latency_ms_{measure}"


@pytest.mark.system
@pytest.mark.parametrize(
    ("chosen", "reason", "change"),
    [
        ("rate_rps=200", "overloaded at 200", None),
        ("rate_rps=5", "not measured at 5", {"arrival_rate_rps": "5"}),
        ("p99_limit_ms=20", "no measured rate meets", {"p99_limit_ms": "20"}),
    ],
)
def test_a_missing_reading_has_its_reason_and_its_fix_everywhere(
    root: Path, chosen: str, reason: str, change
) -> None:
    index, query = ResultIndex(root), f"folder=peaks&{chosen}"
    (caveat,) = (each for each in shown_at(index, query).texts().caveats if reason in each.label)
    assert (caveat.fix and caveat.fix.change) == change
    assert all(reason in text.lower() for text in exported(index, query).values())


@pytest.mark.system
@pytest.mark.parametrize(
    ("chosen", "is_stand_in"),
    [("p99_limit_ms=100", True), ("rate_rps=100", True), ("rate_rps=50", False)],
)
def test_the_panel_says_when_its_run_is_only_the_nearest(
    root: Path, chosen: str, is_stand_in: bool
) -> None:
    index, query = ResultIndex(root), f"folder=peaks&{chosen}"
    point = shown_at(index, query).texts().rows[0].point["point"]
    _, body = point_panel.content(index, SweepView.parse(f"{query}&point={point}"))
    assert ("nearest measured run" in texts(body)) == is_stand_in


def test_the_latency_figure_draws_the_percentile_that_is_compared(root: Path) -> None:
    shown = shown_at(ResultIndex(root), "folder=peaks&measure=latency_ms_p95")
    assert shown.figure_choice("latency").options["percentile"] == "p95"


def test_the_data_of_the_curves_has_no_guides_and_tells_the_readings_apart(root: Path) -> None:
    _, curves = shown_at(ResultIndex(root), "folder=peaks&rate_rps=100").first_figures
    table = figure_to_table(curves.figure.to_dict())
    assert all(re.match("(JPaxos|S-Paxos), (median|p99)", name) for name in table["trace"])
    readings = table[table["marks"] == "~"]
    assert len(readings) == readings["trace"].nunique() == 4


def test_a_second_request_for_a_view_repeats_no_work(root: Path) -> None:
    index = ResultIndex(root)
    first = shown_at(index, "folder=peaks&rate_rps=100")
    assert shown_at(index, first.view.query) is first
    other = shown_at(index, "folder=peaks&rate_rps=100&measure=latency_ms_p50")
    assert not other.has_switched_cards
    cards_at(index, first.view.query)
    assert "usage-of-hosts" in graphs(results.layout(index, other.view.query))
    assert other.sweep is first.sweep
    assert other.first_figures[1].figure is first.first_figures[1].figure


@pytest.mark.parametrize(
    ("query", "rates_rps"),
    [
        ("folder=limit", {128, 265}),
        ("folder=peaks&rate_rps=100", {93}),
        ("folder=limit&at=peak", {0}),
    ],
)
def test_the_load_per_host_is_of_the_nearest_runs(root: Path, query: str, rates_rps) -> None:
    index, view = ResultIndex(root), SweepView.parse(query)
    card = graphs(cards_at(index, view.query))["usage-of-hosts"]
    shown = index.runs(view.folders).set_index("run_id").loc[card.layout.meta["run_ids"]]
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
        cards_at(index, query),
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
        field.fill("0.1055 s")
        field.press("Enter")
        expect(answer).to_contain_text("105.5 ms")
        expect(page.locator("#further-figures")).to_contain_text("nearest measured rate")
        assert parse_qs(urlsplit(page.url).query)["p99_limit_ms"] == ["0.1055 s"]
        expect(field).to_have_value("105.5")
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


def test_a_figure_is_exported_for_a_paper_as_the_view_shows_it(
    browser: Browser, root: Path
) -> None:
    with open_site(browser, root) as site:
        page = site.open("/", folder="peaks", rate_rps="100", percentile="p95")
        page.get_by_role("radiogroup", name="Host load scale").get_by_text("Per request").click()
        expect(page.locator("#further-figures")).to_contain_text("/request")
        page.locator(".actions").get_by_text("Export").click()
        report = page.get_by_role("menuitem", name="Report")
        expect(report).to_have_attribute("href", re.compile("rate_rps=100.*scale=per_request"))
        page.get_by_role("menuitem", name="For a paper").first.click()
        caption = page.locator("#result-paper-caption")
        expect(caption).to_contain_text(re.compile("100 requests/s.*simulated"))
        expect(page.locator("#result-paper-code")).to_contain_text("latency_ms_p95")
        with page.expect_download() as download:
            page.get_by_role("button", name="PDF", exact=True).click()
        page.keyboard.press("Escape")
        expect(caption).to_be_hidden()
        page.locator("#further-figures").get_by_text("Export").last.click()
        page.get_by_role("menuitem", name="For a paper").click()
        expect(page.locator("#result-paper-code")).to_contain_text("scale='per_request'")
        box = re.search(rb"/MediaBox \[0 0 ([\d.]+)", download.value.path().read_bytes())
    assert float(box[1]) / 72 * 2.54 == pytest.approx(8.4, abs=0.1)
