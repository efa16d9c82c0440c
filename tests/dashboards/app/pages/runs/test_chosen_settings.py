"""The page of runs shows what was asked, and keeps what Paxoscope chose behind a switch."""

import shlex
from pathlib import Path

import pytest
from playwright.sync_api import Browser, expect

from dashboards.app.pages.runs import table
from dashboards.app.pages.runs.command import commands
from dashboards.app.pages.runs.figure_menu import Selection, select_figure
from dashboards.app.pages.runs_state import ALL_SETTINGS, RunsState
from dashboards.app.result_index import ResultIndex
from experiments.suite import Suite
from tests.dashboards.app.browsing import open_site
from tests.support.results.folders import write_results
from tests.support.sweeps import at_equal_load, sweep_of

RATE = "arrival_rate_rps"
RATES_RPS = {"jpaxos": (100, 150, 200, 250, 280), "spaxos": (100, 150, 200, 250, 280, 700, 900)}
STATE = RunsState(folders=("curves",))


@pytest.fixture(scope="module")
def results(tmp_path_factory: pytest.TempPathFactory) -> ResultIndex:
    """Return curves of `load = "auto"`, with a client pool and a window for each rate."""
    root: Path = tmp_path_factory.mktemp("chosen")
    runs = at_equal_load(sweep_of(), lambda protocol, **_: dict.fromkeys(RATES_RPS[protocol], 10.0))
    number = (2 + runs[RATE] // 50).astype(int)
    runs = runs.assign(clients=10 * number, dissemination_window=number)
    runs = runs.assign(planned="dissemination_window", suite="curves")
    suite = Suite(name="curves", load="auto", axes={"protocol": list(RATES_RPS)})
    write_results(root / "curves", runs, suite)
    return ResultIndex(root)


def shown_fields(results: ResultIndex, state: RunsState) -> list[str]:
    return [each["field"] for each in table.columns(results, state) if not each.get("hide")]


def test_chosen_settings_have_columns_only_on_request(results: ResultIndex) -> None:
    asked = shown_fields(results, STATE)
    assert asked[:3] == ["protocol", RATE, "throughput_rps"]
    everything = shown_fields(results, RunsState(STATE.folders, settings=ALL_SETTINGS))
    assert set(everything) - set(asked) == {"clients", "dissemination_window"}
    filtered = RunsState(STATE.folders, filters='{"clients": {}}')
    assert set(shown_fields(results, filtered)) - set(asked) == {"clients"}


def test_many_rates_are_curves_and_not_a_search_for_settings(results: ResultIndex) -> None:
    assert select_figure(STATE, results.points(STATE.folders)) == "latency_by_throughput"


@pytest.mark.parametrize(
    ("selected", "overrides"),
    [
        (f"{RATE} >= 0", [[]]),
        (f"{RATE} == 100", [[f"{RATE}=100"]]),
        ("protocol == 'jpaxos'", [["protocol=jpaxos"]]),
        (f"{RATE} in (0, 100, 150)", [[f"{RATE}=[100, 150]"]]),
        (
            f"{RATE} in (100, 700)",
            [["protocol=jpaxos", f"{RATE}=100"], ["protocol=spaxos", f"{RATE}=[100, 700]"]],
        ),
    ],
)
def test_the_command_sets_no_chosen_setting_and_no_unmeasured_rate(
    results: ResultIndex, selected: str, overrides: list[list[str]]
) -> None:
    ids = results.points(STATE.folders).query(selected).index
    lines = [shlex.split(line) for line in commands(Selection.of(results, STATE, ids)).splitlines()]
    keeping_peaks = [[*each, *["load=auto"] * (RATE in "".join(each))] for each in overrides]
    assert sorted(words[6::2] for words in lines) == keeping_peaks
    assert len({words[4] for words in lines}) == len(lines), "each has its own folder"


def test_a_filter_reads_numbers_as_the_command_line_does(
    browser: Browser, results: ResultIndex
) -> None:
    with open_site(browser, results.root) as site:
        page = site.open("/runs", folders="curves")
        page.locator(f".ag-header-cell[col-id={RATE}] .ag-header-cell-filter-button").click()
        field, count = page.get_by_label("Filter Value").first, page.locator("#runs-count")
        field.press_sequentially("0.7k")
        expect(count).to_contain_text("1 of ")
        expect(field).to_have_value("0.7k")
        field.fill("62,5")
        expect(page.locator(".ag-menu").get_by_role("alert")).to_contain_text("62,5")
        expect(count).not_to_contain_text(" of ")
        field.fill("100 requests/s")
        expect(count).to_contain_text("2 of ")
        expect(page.locator(".ag-menu").get_by_role("alert")).to_have_count(0)


def test_the_switch_shows_chosen_settings_and_no_heading_breaks_inside_a_word(
    browser: Browser, results: ResultIndex
) -> None:
    with open_site(browser, results.root) as site:
        page = site.open("/runs", folders="curves")
        expect(page.get_by_role("columnheader", name="Bottleneck")).to_be_visible()
        window = page.get_by_role("columnheader", name="Dissemination window")
        expect(window).to_have_count(0)
        page.get_by_text("All settings", exact=True).click()
        expect(window).to_have_count(1)
        page.wait_for_url(f"**settings={ALL_SETTINGS}*")
        line_count = window.locator(".ag-header-cell-text").evaluate(
            "text => { const range = new Range(); range.selectNodeContents(text);"
            " return new Set([...range.getClientRects()].map(each => each.top)).size; }"
        )
        assert line_count <= 2
