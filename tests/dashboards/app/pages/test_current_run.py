"""The current run of a sweep is shown beside the table of runs, in a real browser."""

import math
import re
import time
from collections.abc import Iterator
from pathlib import Path

import msgspec
import pytest
from playwright.sync_api import Browser, Page, expect

from dashboards.app import activity_bar, sweep_watcher
from dashboards.app.pages import current_run
from dashboards.app.pages.runs import table
from dashboards.app.result_index import ResultIndex
from dashboards.app.sweep_watcher import WatchedSweep
from experiments.storage import progress_file
from experiments.storage.progress_file import PROGRESS_FILE, Progress
from experiments.suite import RunConfig
from tests.dashboards.app.browsing import POINTS, TRACES, open_site
from tests.support.page_content import texts
from tests.support.pages.live_figure import evaluate_on_figure, wait_until
from tests.support.placements import placement_of
from tests.support.progress import RUN, moment
from tests.support.results.result_set import runs_of

PERIOD_MS = 100
"""How often the pages look for changes."""

TITLES_OVER_PANELS = """{
    const boxes = (selector) => [...it.querySelectorAll(selector)].map(each => each.getBoundingClientRect());
    const overlap = (a, b) => a.left < b.right && b.left < a.right && a.top < b.bottom && b.top < a.bottom;
    return boxes(".infolayer [class^=g-y]").filter(title => boxes(".nsewdrag").some(panel => overlap(title, panel))).length;
}"""  # noqa: E501 - JavaScript.


@pytest.fixture(autouse=True)
def _short_periods(monkeypatch: pytest.MonkeyPatch) -> None:
    for name in ("POLL_MS", "REDRAW_MS"):
        periods_ms = dict.fromkeys(getattr(activity_bar, name), PERIOD_MS)
        monkeypatch.setattr(activity_bar, name, periods_ms)
    monkeypatch.setattr(sweep_watcher, "SEARCH_S", PERIOD_MS / 1e3)


RUN_WITH_SAMPLES = msgspec.structs.replace(RUN, moments=(moment(0.5), moment(1.0)))


def progress(**changes: object) -> Progress:
    given = Progress(
        suite="demo",
        runs=4,
        ended=1,
        failed=0,
        updated_at_s=time.time(),
        remaining_s=200.0,
        run=RUN_WITH_SAMPLES,
    )
    return msgspec.structs.replace(given, **changes)


@pytest.fixture
def folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """Return the folder of a sweep that never counts as killed, however slow the machine is."""
    monkeypatch.setattr(sweep_watcher, "STALE_AFTER_S", math.inf)
    folder = tmp_path / "sweep"
    folder.mkdir()
    return folder


@pytest.fixture
def page(browser: Browser, tmp_path: Path) -> Iterator[Page]:
    """Open the page of runs over an empty folder."""
    with open_site(browser, tmp_path) as site:
        yield site.open("/runs")


def test_the_first_run_of_a_sweep_is_shown_before_there_are_results(
    page: Page, folder: Path
) -> None:
    expect(page.get_by_text("paxoscope run intro")).to_be_visible()
    progress_file.write(folder, progress())
    expect(page.get_by_text("1 of 4 runs, about 3 min 20 s left")).to_be_visible()
    expect(page.get_by_text("1,000 requests/s")).to_be_visible()
    expect(page.locator(TRACES)).to_have_count(12)
    wait_until(page, "it.data?.every(line => line.x.length == 3)")
    more = (*RUN_WITH_SAMPLES.moments, moment(1.5, throughput_rps=2000.0))
    progress_file.write(
        folder, progress(run=msgspec.structs.replace(RUN_WITH_SAMPLES, moments=more))
    )
    expect(page.get_by_text("2,000 requests/s")).to_be_visible()
    wait_until(page, "it.data?.every(line => line.x.length == 4)")
    runs_of(("jpaxos",), clients=(10,), repeats=1).to_parquet(folder / "runs.parquet")
    expect(page.locator(".ag-floating-top").get_by_text("1 of 4 runs")).to_be_visible()


def test_the_row_of_a_sweep_in_another_folder_names_it_and_has_no_results(folder: Path) -> None:
    progress_file.write(folder, progress())
    results = ResultIndex(folder.parent)
    (own,), (other,) = (table.running_rows(results, [name]) for name in ("sweep", "another"))
    assert ("throughput_rps" in own, "throughput_rps" in other) == (True, False)
    assert "sweep" in other["protocol"]


@pytest.mark.long
def test_a_running_sweep_is_the_first_row_and_opens_its_current_run(
    browser: Browser, tmp_path: Path, folder: Path
) -> None:
    runs = runs_of(("jpaxos",), clients=(10, 100), repeats=1)
    runs.head(1).to_parquet(folder / "runs.parquet")
    progress_file.write(folder, progress())
    with open_site(browser, tmp_path) as site:
        page = site.open("/runs")
        first, others = page.locator(".ag-floating-top"), page.locator(".ag-center-cols-container")
        expect(first.locator("[col-id=clients]")).to_have_text("1,000")
        first.get_by_text("S-Paxos").click()
        expect(page.get_by_role("dialog").get_by_text(RUN.name)).to_be_visible()
        wait_until(page, "it.data?.length == 12")
        runs.to_parquet(folder / "runs.parquet")
        (folder / PROGRESS_FILE).unlink()
        expect(page.get_by_text("The sweep has ended")).to_be_visible()
        page.keyboard.press("Escape")
        expect(others.locator(".ag-row")).to_have_count(2)
        expect(first.get_by_text("S-Paxos")).to_have_count(0)


@pytest.mark.long
def test_runs_appear_although_the_page_never_saw_their_sweep(
    browser: Browser, tmp_path: Path, folder: Path
) -> None:
    runs = runs_of(("jpaxos",), clients=(10, 100), repeats=1)
    runs.head(1).to_parquet(folder / "runs.parquet")
    with open_site(browser, tmp_path) as site:
        page = site.open("/runs")
        expect(page.locator(POINTS)).to_have_count(1)
        runs.to_parquet(folder / "runs.parquet")
        expect(page.locator(POINTS)).to_have_count(2)


@pytest.mark.long
def test_the_figure_of_a_run_stays_until_the_next_run_has_samples(page: Page, folder: Path) -> None:
    starting = msgspec.structs.replace(RUN, run_id="ba9876543210", name="the next")
    progress_file.write(folder, progress(run=starting))
    expect(page.get_by_text("the next")).to_be_visible()
    expect(page.locator("#current-run")).to_be_hidden()
    progress_file.write(folder, progress(ended=2, run=starting, previous_run=RUN_WITH_SAMPLES))
    expect(page.get_by_text(f"previous run: {RUN.name}")).to_be_visible()
    wait_until(page, "it.data?.[0]?.y.at(-1) == 1000")
    moments = tuple(moment(time_s, throughput_rps=2e3) for time_s in (0.5, 1.0))
    progress_file.write(folder, progress(run=msgspec.structs.replace(starting, moments=moments)))
    wait_until(page, "it.data?.[0]?.y.join() == ',2000,2000'")
    expect(page.get_by_text("previous run")).to_have_count(0)


@pytest.mark.long
@pytest.mark.parametrize("width", [1280, 390])
def test_results_has_the_comparison_first_and_the_progress_once(
    browser: Browser, tmp_path: Path, folder: Path, width: int
) -> None:
    runs_of(clients=(10, 100), repeats=1).to_parquet(folder / "runs.parquet")
    progress_file.write(folder, progress())
    with open_site(browser, tmp_path) as site:
        site.page.set_viewport_size({"width": width, "height": 800})
        page = site.open("/", folder="sweep")
        expect(page.locator(f"#current-run {TRACES}")).to_have_count(12)
        expect(page.locator(f".pair {POINTS}").first).to_be_in_viewport()
        expect(page.get_by_text("1 of 4 runs")).to_have_count(1)
        assert evaluate_on_figure(page, TITLES_OVER_PANELS) == 0


@pytest.mark.long
def test_the_figure_starts_again_when_a_run_restarts(page: Page, folder: Path) -> None:
    """The id stays the same. New samples may be later than the drawn ones, or have equal times."""
    progress_file.write(folder, progress())
    wait_until(page, "it.data?.[0]?.x.length == 3")
    for times_s, throughput_rps in ((0.75, 1.25, 1.75, 2.25), 2e3), ((0.75, 1.25, 2.25, 2.5), 3e3):
        moments = tuple(moment(each, throughput_rps=throughput_rps) for each in times_s)
        progress_file.write(
            folder, progress(run=msgspec.structs.replace(RUN_WITH_SAMPLES, moments=moments))
        )
        wait_until(page, f"it.data?.[0]?.y.at(-1) == {throughput_rps}")
        assert evaluate_on_figure(page, "it.data[0].x") == [0.0, *times_s]
        assert set(evaluate_on_figure(page, "it.data[0].y")) == {None, throughput_rps}


@pytest.mark.long
def test_faults_are_listed_and_marked_as_they_happen(page: Page, folder: Path) -> None:
    progress_file.write(folder, progress())
    expect(page.get_by_text("1,000 requests/s")).to_be_visible()
    events = ((1.2, "kill", "host-0", ""),)
    progress_file.write(
        folder, progress(run=msgspec.structs.replace(RUN_WITH_SAMPLES, events=events))
    )
    expect(page.get_by_text("Events: 1.2 s host 0 (leader) killed")).to_be_visible()
    wait_until(page, "it.layout?.shapes?.some(each => each.x0 == 1.2)")
    wait_until(page, "it.layout?.annotations?.some(each => each.text == 'host 0 (leader) killed')")


@pytest.mark.long
def test_a_slow_server_still_shows_the_current_run(
    page: Page, folder: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    read = progress_file.load

    def read_late(path: Path) -> Progress | None:
        time.sleep(2 * PERIOD_MS / 1e3)  # Like a busy or remote machine.
        return read(path)

    monkeypatch.setattr(progress_file, "load", read_late)
    progress_file.write(folder, progress())
    expect(page.get_by_text("1,000 requests/s")).to_be_visible()


@pytest.mark.long
def test_pages_continue_when_the_server_answers_again(
    browser: Browser, tmp_path: Path, folder: Path
) -> None:
    with open_site(browser, tmp_path) as site:
        page = site.open("/runs")
        expect(page.get_by_text("paxoscope run intro")).to_be_visible()
        warning = page.locator("body.unreachable")
        with site.unreachable():  # While the page waits for the first sweep.
            expect(warning).to_be_visible()
            progress_file.write(folder, progress())
        expect(page.get_by_text("1 of 4 runs")).to_be_visible()
        with site.unreachable():  # While it follows a run.
            expect(warning).to_be_visible()
            progress_file.write(folder, progress(ended=2))
        expect(page.get_by_text("2 of 4 runs")).to_be_visible()
        runs_of(("jpaxos",), clients=(10,), repeats=1).to_parquet(folder / "runs.parquet")
        row = page.locator(".ag-floating-top")
        expect(row.get_by_text("2 of 4 runs")).to_be_visible()
        with site.unreachable():  # While it shows a table.
            expect(warning).to_be_visible()
            progress_file.write(folder, progress(ended=3))
        expect(row.get_by_text("3 of 4 runs")).to_be_visible()
        expect(warning).to_have_count(0)


# --- Without a browser --------------------------------------------------------------------------


def test_only_the_latest_of_many_events_are_listed() -> None:
    events = tuple((each / 10, "kill", f"host-{each % 3}", "") for each in range(20))
    text = texts(
        list(current_run._recent_events(msgspec.structs.replace(RUN_WITH_SAMPLES, events=events)))
    )
    assert re.search(r"Events: .*14 earlier; .*1\.4 s .*host 2", text)
    assert "1.3 s" not in text


def test_a_simulated_run_shows_no_numbers_before_its_end() -> None:
    config = msgspec.structs.replace(RUN_WITH_SAMPLES.config, backend="simulation")
    simulated = msgspec.structs.replace(RUN_WITH_SAMPLES, config=config, moments=())
    text = texts(current_run._head(WatchedSweep(progress(run=simulated), 0.0)))
    assert "shows its results when it finishes" in text


def test_a_retried_run_says_why() -> None:
    repeated = msgspec.structs.replace(RUN, repeat_reason="this machine was too slow")
    assert repeated.repeat_reason in texts(
        current_run._head(WatchedSweep(progress(run=repeated), 0))
    )


def test_a_sweep_that_waits_for_its_turn_says_for_whom() -> None:
    waiting = WatchedSweep(msgspec.structs.replace(progress(), waiting_for="demo (job 7)"), 0)
    assert "demo (job 7)" in texts(current_run._head(waiting))
    assert "demo (job 7)" in current_run.describe(waiting)


def test_a_sweep_that_was_killed_says_how_to_continue() -> None:
    assert "is running" in current_run.describe(WatchedSweep(progress(), 0.5))
    assert "run the same command again" in current_run.describe(WatchedSweep(progress(), 12.0))


@pytest.mark.long
def test_results_asks_for_nothing_while_nothing_changes(
    browser: Browser, tmp_path: Path, folder: Path
) -> None:
    progress_file.write(folder, progress())
    with open_site(browser, tmp_path) as site:
        page = site.open("/", folder="sweep")
        wait_until(page, "it.data?.length == 12")
        addresses = [page.wait_for_event("request").url for _ in range(12)]
        assert all("/activity" in address for address in addresses[-6:])


def test_the_placement_follows_the_current_run_and_the_width_of_the_page(
    page: Page, folder: Path
) -> None:
    starting = msgspec.structs.replace(RUN, placement=placement_of(4, 3, cpu_share=None))
    progress_file.write(folder, progress(run=starting))
    figure = page.locator("#current-placement")
    expect(figure).to_contain_text("4 client actors")
    loaded = msgspec.structs.replace(RUN_WITH_SAMPLES, placement=placement_of(4, 3))
    progress_file.write(folder, progress(run=loaded))
    expect(figure).to_contain_text("97%")
    wait_until(page, "it.data?.length == 12")
    page.set_viewport_size({"width": 400, "height": 900})
    page.wait_for_function(
        "document.querySelector('#current-placement .js-plotly-plot').layout.meta.boxes.columns < 4"
    )
    first, last = (figure.get_by_text(f"192.0.2.{node}").bounding_box() for node in (1, 4))
    assert first["y"] < last["y"]
    assert last["x"] + last["width"] < 400
    simulated = msgspec.structs.replace(RUN, config=RunConfig(backend="simulation"))
    progress_file.write(folder, progress(run=simulated, previous_run=loaded))
    expect(figure).to_be_empty()
