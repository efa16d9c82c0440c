"""The page Design in a browser: its form, its address, and its simulation."""

import re
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from threading import Event

import psutil
import pytest
from playwright.sync_api import Browser, Page, expect

from dashboards.app.pages import design
from tests.dashboards.app.browsing import open_site

SMALL = {"replicas": "3", "link_mbit_s": "100", "request_bytes": "8000", "load_rps": "1000"}


@contextmanager
def _answers_held(monkeypatch: pytest.MonkeyPatch) -> Iterator[None]:
    """Keep the server from computing any answer until the block ends."""
    may_compute = Event()
    compute = design._computed
    monkeypatch.setattr(design, "_computed", lambda text: may_compute.wait() and compute(text))
    try:
        yield
    finally:
        may_compute.set()


def _simulations() -> list[psutil.Process]:
    children = psutil.Process().children(recursive=True)
    alive = (each for each in children if each.status() != psutil.STATUS_ZOMBIE)
    return [each for each in alive if "advise" in each.cmdline()]


def _first_peak(page: Page):
    return page.locator("#design-bars b").first


@pytest.mark.sampled(every=2)
@pytest.mark.parametrize("width", [1280, 390])
def test_a_dashboard_without_results_answers_and_its_address_holds_the_form(
    browser: Browser, tmp_path: Path, width: int
) -> None:
    with open_site(browser, tmp_path / "missing") as site:
        site.page.set_viewport_size({"width": width, "height": 800})
        page = site.open("/")
        page.get_by_role("link", name="Choose a design").click()
        page.get_by_label("Link (Mbit/s)").fill("2.5")
        page.get_by_label("Request (bytes)").fill("2 kB")
        # 2.5 Mbit/s / (2 * 2,008 bytes) is 77.8, less the headers of messages.
        expect(_first_peak(page)).to_contain_text(re.compile(r"7[67]\."))
        expect(page.locator("#design-bars .computed")).to_have_count(5)
        expect(page.locator(".scatterlayer .trace")).to_have_count(5)
        expect(page.locator("#design-time")).to_contain_text(re.compile(r"\d+ s"))
        expect(page).to_have_url(re.compile(r"/design\?.*request_bytes=2000"))
        assert page.evaluate("document.documentElement.scrollWidth") <= width
        page.reload()
        expect(_first_peak(page)).to_contain_text(re.compile(r"7[67]\."))
        expect(page.locator("#design-command")).to_contain_text("--request 2000")


@pytest.mark.long
def test_no_answer_is_shown_for_an_earlier_form_and_a_computed_one_is_preliminary(
    browser: Browser, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    with open_site(browser, tmp_path) as site:
        page = site.open("/design")
        headline, figure = page.locator("#design-answer h1"), page.locator("#design-figure .legend")
        expect(figure).to_be_visible()
        expect(page.locator("#design-answer .preliminary")).to_be_visible()
        with _answers_held(monkeypatch):
            page.get_by_label("Load (req/s)").fill("9000000")
            expect(page.locator("#design-wait")).to_be_visible()
            expect(headline).to_be_hidden()
            expect(figure).to_be_hidden()
        expect(page.get_by_role("heading", level=1)).to_contain_text("9,000,000")
        expect(page.locator("#design-wait")).to_be_hidden()
        for load, has_figure in (("much", False), ("9000000", True)):
            page.get_by_label("Load (req/s)").fill(load)
            expect(page.get_by_role("alert")).to_have_count(0 if has_figure else 1)
            expect(figure).to_be_visible(visible=has_figure)


@pytest.mark.long
def test_a_link_sets_the_needs_and_invalid_values_are_refused(
    browser: Browser, tmp_path: Path
) -> None:
    with open_site(browser, tmp_path) as site:
        page = site.open("/design", replicas="5", one_order="yes")
        expect(page.locator("#design-bars > div", has_text="excluded")).to_have_count(2)
        for wrong in ({"replicas": "201"}, {"regions": "/etc/passwd"}, {"link_mbit_s": "1e9"}):
            page = site.open("/design", **wrong)
            expect(page.get_by_role("alert")).to_contain_text("must be")
            expect(page.get_by_role("button", name="Simulate")).to_be_disabled()


@pytest.mark.long
def test_a_wrong_value_stays_in_its_field_and_is_marked(browser: Browser, tmp_path: Path) -> None:
    with open_site(browser, tmp_path) as site:
        page = site.open("/design")
        request = page.get_by_label("Request (bytes)")
        request.fill("2 kg")
        expect(page.get_by_role("alert")).to_contain_text("Request")
        expect(request).to_have_attribute("aria-invalid", "true")
        expect(request).to_have_value("2 kg")
        request.fill("2 kB")
        expect(request).not_to_have_attribute("aria-invalid", "true")


@pytest.mark.long
def test_a_late_answer_does_not_replace_a_newer_one(
    browser: Browser, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    with open_site(browser, tmp_path) as site:
        with _answers_held(monkeypatch):
            with site.page.expect_request(
                lambda each: "design-answer" in (each.post_data or "")
            ) as late:
                page = site.open("/design")
            page.get_by_label("Request (bytes)").fill("2 kg")
            expect(page.get_by_role("alert")).to_be_visible()
            # Dash applies the responses of the callbacks that it still watches.
            page.wait_for_function("() => !dash_stores[0].getState().callbacks.watched.length")
        assert "design-bars" in late.value.response().text()
        expect(page.get_by_role("alert")).to_be_visible()
        expect(page.get_by_role("button", name="Simulate")).to_be_disabled()


@pytest.mark.long
def test_the_page_has_no_cli_syntax_and_no_empty_column(browser: Browser, tmp_path: Path) -> None:
    with open_site(browser, tmp_path) as site:
        page = site.open("/design", replicas="5", load_rps="9000000")
        expect(page.get_by_role("heading", level=1)).to_contain_text("9,000,000")
        expect(page.locator("#design-bars .recommended")).to_have_count(0)
        assert not re.search("`|--", page.locator("#design-answer").inner_text())
        for table in page.locator("#design-answer table").all():
            rows = [row.locator("td").all_inner_texts() for row in table.locator("tbody tr").all()]
            assert all(any(column) for column in zip(*rows, strict=True))
        for name in ("groups", "groups of three"):
            lesson = f"/playground?lesson={name.replace(' ', '-')}"
            expect(page.get_by_role("link", name=name, exact=True)).to_have_attribute(
                "href", lesson
            )


@pytest.mark.long
def test_a_simulation_of_more_than_five_minutes_is_refused(
    browser: Browser, tmp_path: Path
) -> None:
    slow = {"replicas": "9", "link_mbit_s": "0.2", "request_bytes": "64000"}
    with open_site(browser, tmp_path) as site:
        page = site.open("/design", p99_ms="9000", **slow)
        expect(page.locator("#design-status")).to_contain_text("5 minutes")
        expect(page.get_by_role("button", name="Simulate")).to_be_disabled()


@pytest.mark.long
def test_one_simulation_runs_at_a_time_can_be_cancelled_and_confirms_the_bars(
    browser: Browser, tmp_path: Path
) -> None:
    with open_site(browser, tmp_path) as site:
        page = site.open("/design", **SMALL)
        simulate = page.get_by_role("button", name="Simulate")
        cancel = page.locator("#design-status").get_by_role("button", name="Stop")
        simulate.click()
        expect(cancel).to_be_enabled()
        page.get_by_label("Request (bytes)").fill("4000")
        expect(page.locator("#design-status")).to_contain_text("--request 4000")
        expect(cancel).to_contain_text("--request 8000")
        expect(simulate).to_be_disabled()
        cancel.click()
        expect(simulate).to_be_enabled()
        assert not _simulations()
        simulate.click()
        expect(page.get_by_role("link", name="Report")).to_be_visible(timeout=300_000)
        expect(page.locator("#design-bars .simulated")).to_have_count(5)
        expect(page.locator("#design-answer .preliminary")).to_have_count(0)
        expect(page.locator("#design-answer .legend")).to_contain_text("one leader")
        page.get_by_label("Load (req/s)").fill("500")  # Another need keeps the simulated peaks.
        expect(page.get_by_role("heading", level=1)).to_contain_text("500 requests/s")
        expect(page.locator("#design-bars .simulated")).to_have_count(5)
        expect(simulate).to_be_enabled()
        findings = site.open("/")
        expect(findings.get_by_role("heading", level=1)).to_contain_text("Keep your single leader")
        expect(findings.locator("#design-bars .simulated")).to_have_count(5)
        expect(findings.get_by_text("Warnings")).to_have_count(0)
