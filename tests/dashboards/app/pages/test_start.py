"""A sweep is set up, started, watched, stopped and resumed in a real browser."""

import re
from pathlib import Path

import psutil
import pytest
from playwright.sync_api import Browser, expect

from dashboards.app import activity_bar
from dashboards.export import images
from experiments.storage import store
from experiments.storage.generated_files import LEDGER_FILE
from experiments.storage.progress_file import PROGRESS_FILE
from experiments.suite import expand, load_suite
from experiments.text.summary import SUMMARY_FILE
from tests.dashboards.app.browsing import TRACES, Site, open_site
from tests.support.polling import wait_until

SUITE = "srds12_unloaded"
"""The shortest simulated suite."""


@pytest.mark.long
def test_an_empty_dashboard_offers_the_form_like_the_demo(browser: Browser, tmp_path: Path) -> None:
    look = "each => [each.getBoundingClientRect().y, getComputedStyle(each).backgroundColor]"
    with open_site(browser, tmp_path) as site:
        page = site.open("/")
        demo = page.get_by_role("button", name="Run the demo")
        form = page.get_by_role("link", name="Set up your own sweep")
        assert form.evaluate(look) == demo.evaluate(look)


@pytest.mark.long
def test_the_form_shows_only_the_chosen_load_and_explains_its_choices(site: Site) -> None:
    page = site.open("/start")
    clients, rates = page.get_by_label("Clients", exact=True), page.get_by_label("Offered load")
    toml = page.locator("#form-toml")
    expect(toml).to_contain_text('load = "auto"')
    expect(clients).to_be_hidden()
    page.get_by_role("radio", name="Client counts").check()
    expect(rates).to_be_hidden()
    clients.fill("3")
    page.get_by_role("radio", name="Request rates").check()
    rates.fill("550")
    page.wait_for_url("**/start?load=rates&arrival_rate_rps=550")
    expect(clients).to_be_hidden()
    expect(toml).not_to_contain_text("clients")

    page.locator("input[id*=profile]").focus()
    expect(page.get_by_role("option", name="srds12")).to_contain_text("1,000 Mbit/s")
    search = page.locator("#form-search")
    search.evaluate("input => input.scrollIntoView({ block: 'center' })")
    for word, key in {"wan": "delay_ms", "cores": "modelled_cores", "rtt": "delay_ms"}.items():
        search.fill(word)
        expect(page.get_by_role("option").first).to_contain_text(key)


def test_the_form_computes_the_capacity_of_each_modelled_point(site: Site) -> None:
    rows = site.open("/start", suite="more_hosts").locator("#form-capacities tr")
    expect(rows).to_have_count(6)
    expect(rows.first).to_contain_text(re.compile(r"JPaxos, 3 hosts.*uplink.*6\d\d requests/s"))


def test_the_form_describes_the_hardware_and_takes_a_p99_limit(site: Site) -> None:
    page = site.open("/start", profile="srds12")
    expect(page.get_by_label("CPU per message")).to_have_attribute("placeholder", "5 µs")
    page.get_by_label("Link rate").fill("40")
    page.get_by_label("p99 limit").fill("50")
    page.wait_for_url("**link_mbit_s=40&p99_limit_ms=50")
    expect(page.locator("#form-toml")).to_contain_text("ingress_mbit_s = 40")
    page.get_by_role("radio", name="Client counts").check()
    expect(page.get_by_label("p99 limit")).to_be_hidden()
    search = page.locator("#form-search")
    search.evaluate("input => input.scrollIntoView({ block: 'center' })")
    for words in ("reply size", "reply_bytes"):
        search.fill(words)
        expect(page.get_by_role("option").first).to_contain_text("overhead_bytes_per_reply")


def test_the_form_warns_at_a_doubtful_field_and_in_the_summary(site: Site) -> None:
    page = site.open("/start", network_delay_ms="5", p99_limit_ms="15", modelled_cores="8")
    warnings = page.get_by_role("complementary", name="Summary").get_by_role("alert")
    expect(warnings).to_have_count(2)
    expect(page.locator(".reading .doubt")).to_have_count(2)
    expect(page.get_by_role("button", name="Start the sweep")).to_be_enabled()
    page.get_by_role("textbox", name="p99 limit").fill("80")
    expect(warnings).to_have_count(1)


def test_a_sweep_goes_from_the_new_form_to_an_exported_pdf(
    browser: Browser, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(activity_bar, "POLL_MS", dict.fromkeys(activity_bar.POLL_MS, 200))
    with open_site(browser, tmp_path) as site:
        page = site.open("/start")
        summary = page.get_by_role("complementary", name="Summary")
        start = summary.get_by_role("button", name="Start the sweep")
        clients = page.get_by_label("Clients", exact=True)
        page.get_by_role("radio", name="Client counts").check()
        clients.fill("3,100")
        expect(clients).to_have_attribute("aria-invalid", "true")
        expect(start).to_be_disabled()
        clients.fill("3, 6")
        page.get_by_label("Request size").fill("2kB 4kB")
        page.get_by_label("Warm-up").fill("100 ms")
        page.get_by_label("Duration").fill("0.3")
        search = page.locator("#form-search")
        search.evaluate("input => input.scrollIntoView({ block: 'center' })")
        for words in ("batch size", "size batch"):
            search.fill(words)
            expect(page.get_by_role("option").first).to_contain_text("(batch_bytes_max)")
        search.fill("cooldown")
        page.get_by_role("option", name="cooldown_s").click()
        page.get_by_label("Cool-down").fill("0")
        page.get_by_label("Folder name").fill("thesis")
        page.wait_for_url("**name=thesis*")
        page.reload()  # The address keeps the entries.
        expect(page.get_by_text("4,000 bytes", exact=True)).to_be_visible()
        expect(summary).to_contain_text("8 runs")
        with page.expect_download() as toml:
            summary.get_by_role("button", name="Download the suite").click()

        start.click()
        expect(page).to_have_title("Results - Paxoscope")
        wait_until(lambda: site.results.background.running is None)
        page.get_by_role("link", name="Runs", exact=True).click()
        expect(page.locator("#runs-count")).to_have_text("8 rows")
        expect(page.locator(TRACES).first).to_be_attached()
        page.get_by_role("button", name="Export the figure runs").click()
        page.get_by_role("menuitem", name="For a paper").click()
        preview = page.locator(".paper-preview")
        for text in ("JPaxos", "S-Paxos", "2 kB", "4 kB"):
            expect(preview).to_contain_text(text)
        with page.expect_download() as pdf:
            page.get_by_role("button", name="PDF", exact=True).click()
        content = Path(pdf.value.path()).read_bytes()
        suite = load_suite(str(toml.value.path()))

    assert content.startswith(b"%PDF")
    left, _, right, _ = map(float, re.findall(rb"/MediaBox \[([^]]*)", content)[0].split())
    assert right - left == pytest.approx(images.COLUMN_CM / 2.54 * 72, abs=1)
    runs = store.read_runs(tmp_path / "thesis")
    assert set(runs["run_id"]) == {run.run_id for run in expand(suite)}, "the download ran"
    assert set(runs["outcome"]) == {"ok"}
    assert (set(runs["warmup_s"]), set(runs["cooldown_s"])) == ({0.1}, {0})


@pytest.mark.long
def test_a_sweep_is_started_watched_stopped_and_resumed(
    browser: Browser, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(activity_bar, "POLL_MS", dict.fromkeys(activity_bar.POLL_MS, 200))
    count = len(expand(load_suite(SUITE)))
    with open_site(browser, tmp_path) as site:
        page = site.open("/")
        bar = page.get_by_role("region", name="Running commands")
        page.get_by_role("link", name="Set up your own sweep").click()
        page.locator("#form-start-from").fill(SUITE)
        page.get_by_role("option", name=f"({SUITE})").click()
        expect(page.locator("#form-size")).to_contain_text(f"{count} runs")
        page.get_by_role("button", name="Start the sweep").click()
        files = [tmp_path / SUITE / name for name in (store.RUNS_FILE, PROGRESS_FILE)]
        wait_until(lambda: all(file.exists() for file in files))
        started = site.results.background._started
        assert started is not None
        sweep = psutil.Process(started.process.pid)
        sweep.suspend()  # Otherwise it might end before a slow browser has stopped it.
        expect(bar).to_contain_text(f"of {count} runs")
        expect(page.locator(".preliminary")).to_be_visible()

        bar.get_by_role("button", name=f"Stop {SUITE}").click()
        wait_until(lambda: started.is_stopped_by_user)
        sweep.resume()
        expect(page.get_by_role("button", name="Resume")).to_be_enabled()
        before = store.read_runs(tmp_path / SUITE).set_index("run_id")["started_at"]
        assert 0 < len(before) < count
        expect(page.locator(TRACES).first).to_be_attached()

        page.get_by_role("radiogroup", name="Latency percentile").get_by_text("p95").click()
        page.wait_for_url("**percentile=p95")
        with page.expect_response("**/activity/start"):
            page.locator(".preliminary").get_by_role("button", name="Resume").click()
        if resumed := site.results.background._started:  # Unless it has ended already.
            resumed.process.wait()  # Minutes, if the cores are busy.
        expect(bar).to_be_hidden()
        expect(page.locator(".preliminary")).to_have_count(0)
        assert page.url.endswith("percentile=p95"), "resuming keeps the reader's choices"
    after = store.read_runs(tmp_path / SUITE).set_index("run_id")["started_at"]
    assert len(after) == count
    assert {path.name for path in tmp_path.rglob(".*")} == {SUMMARY_FILE, LEDGER_FILE}
    assert after[before.index].equals(before), "no finished run was repeated"


@pytest.mark.long
def test_a_second_tab_names_the_folder_that_it_will_write(browser: Browser, tmp_path: Path) -> None:
    with open_site(browser, tmp_path) as site, browser.new_page() as first:
        second = site.open(
            "/start", protocol="jpaxos", duration_s="0.2", warmup_s="0.1", clients="2"
        )
        first.context.add_cookies(second.context.cookies())
        first.goto(second.url.replace("clients=2", "clients=1"), timeout=120_000)
        promise = second.get_by_text("The results go to")
        taken = promise.inner_text()
        first.locator("#form-start").click(timeout=120_000)
        expect(promise).to_have_text(taken.removesuffix(".") + "-2.")
