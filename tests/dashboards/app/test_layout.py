"""The layout of all pages: header, titles and colour scheme."""

import re
from pathlib import Path
from urllib.parse import urlsplit

import pytest
from playwright.sync_api import Page, expect

from dashboards.app import index_page, server
from dashboards.app.components import graph
from dashboards.app.result_index import ResultIndex
from dashboards.figures.style import theme
from dashboards.figures.throughput import throughput_by_clients
from dashboards.report import plotly_script
from experiments.analysis.estimates.points import aggregate_repeats
from tests.dashboards.app.browsing import POINTS, Site
from tests.support.results.result_set import runs_of

LINKED = {path: page.title for path, page in server.PAGES.items() if page.in_navigation}

LINKS_OUTSIDE_HEADER = """() => {
    const header = document.querySelector("header").getBoundingClientRect();
    return [...document.querySelectorAll("#links a")].filter(link => {
        const { top, bottom, right } = link.getBoundingClientRect();
        return top < header.top - 1 || bottom > header.bottom || right > header.right;
    }).map(link => link.textContent);
}"""


def expect_paper(page: Page, scheme: str) -> None:
    colour = theme.SCHEMES[scheme].paper
    page.wait_for_function(
        "colour => document.querySelector('.js-plotly-plot')?._fullLayout?.paper_bgcolor == colour",
        arg=colour,
    )


@pytest.fixture
def sample(monkeypatch: pytest.MonkeyPatch) -> str:
    """Return the path of a page with one static figure."""
    shown = graph("sample", throughput_by_clients(aggregate_repeats(runs_of())))
    page = server.Page("Sample", lambda _library, _query: shown)
    monkeypatch.setitem(server.PAGES, "/sample", page)
    return "/sample"


@pytest.mark.parametrize("path", server.PAGES)
@pytest.mark.long
def test_a_page_has_a_title_fits_the_window_and_loads_nothing_remote(site: Site, path: str) -> None:
    requested: list[str] = []
    site.page.on("request", lambda request: requested.append(request.url))
    site.page.set_viewport_size({"width": 1024, "height": 900})
    page = site.open(path)
    expect(page).to_have_title(f"{server.PAGES[path].title} - Paxoscope")
    marked = page.get_by_role("navigation", name="Pages").locator("[aria-current=page]")
    expect(marked).to_have_text([LINKED[path]] if path in LINKED else [])
    expect(page.locator("#page > *").first).to_be_attached()
    expect(page.locator("[data-dash-is-loading=true]")).to_have_count(0)
    for width in (390, 1024, 2560):
        page.set_viewport_size({"width": width, "height": 900})
        page.wait_for_function("() => document.documentElement.scrollWidth <= innerWidth")
    remote = [url for url in requested if urlsplit(url).scheme in {"http", "https", "ws", "wss"}]
    assert {urlsplit(url).hostname for url in remote} == {"127.0.0.1"}


def test_the_header_links_to_other_pages(site: Site) -> None:
    page = site.open("/playground")
    page.get_by_role("link", name="S-Paxos paper").click()
    expect(page).to_have_title("S-Paxos paper - Paxoscope")
    expect(page.get_by_text("Nothing to show yet")).to_be_visible()


@pytest.mark.sampled(every=2, first=1)
@pytest.mark.parametrize("path", ["/nowhere", "/paper"])
def test_no_link_of_the_header_is_cut_off_at_any_width(site: Site, path: str) -> None:
    """The link of the current page is bold, so the lines break differently on each page."""
    page = site.open(path)
    links = page.get_by_role("navigation", name="Pages").get_by_role("link")
    expect(links).to_have_text([*LINKED.values(), "Manual"])
    for width in (320, 360, 380, 390, 414, 575, 576, 640, 768, 992):
        page.set_viewport_size({"width": width, "height": 800})
        assert page.evaluate(LINKS_OUTSIDE_HEADER) == [], width


@pytest.mark.parametrize(
    ("lost", "path", "shown"),
    [
        ("**/async-graph*", "/", POINTS),
        ("**/dash_renderer*", "/", POINTS),
        ("**/scripts/stage.js", "/playground", ".stage .host"),
    ],
)
@pytest.mark.long
def test_a_page_recovers_if_the_server_drops_while_it_loads(
    site: Site, lost: str, path: str, shown: str
) -> None:
    site.page.route(lost, lambda route: route.abort("connectionrefused"), times=1)
    expect(site.open(path).locator(shown).first).to_be_attached()
    assert site.errors, "the browser reports the request that failed"
    site.errors.clear()


@pytest.mark.long
def test_a_page_recovers_if_a_proxy_answers_with_its_login_page(site: Site) -> None:
    page = site.open("/paper")
    expect(page.get_by_text("Nothing to show yet")).to_be_visible()
    callbacks = "**/_dash-update-component*"
    page.route(callbacks, lambda route: route.fulfill(content_type="text/html", body="Log in"))
    page.get_by_role("link", name="Runs", exact=True).click()
    expect(page.locator("body.unreachable")).to_be_attached()
    page.unroute(callbacks)
    expect(page).to_have_title("Runs - Paxoscope")


@pytest.mark.long
def test_an_unknown_address_shows_an_error(site: Site) -> None:
    page = site.open("/nowhere")
    expect(page.get_by_text("There is no such page.")).to_be_visible()
    expect(page).to_have_title("Not found - Paxoscope")


@pytest.mark.long
def test_the_keyboard_skips_to_the_content(site: Site) -> None:
    page = site.open("/paper")
    expect(page.get_by_text("Nothing to show yet")).to_be_visible()
    page.keyboard.press("Tab")
    skip = page.get_by_role("link", name="Skip to the content")
    expect(skip).to_be_focused()
    expect(skip).to_be_in_viewport()
    page.keyboard.press("Enter")
    expect(page.locator("#content")).to_be_focused()


@pytest.mark.long
def test_figures_use_the_colour_scheme_of_the_system_by_default(site: Site, sample: str) -> None:
    """A change needs no request, and the choice survives a reload."""
    requested: list[str] = []
    site.page.on("request", lambda request: requested.append(urlsplit(request.url).path))
    site.page.emulate_media(color_scheme="dark")
    page = site.open(sample)
    expect_paper(page, "dark")
    assert [path for path in requested if "plotly" in path] == [index_page._PLOTLY], (
        "it is loaded once"
    )
    page.emulate_media(color_scheme="light")
    expect_paper(page, "light")
    for scheme in ("dark", "light", "dark"):
        page.get_by_role("button", name="Light or dark").click()
        expect_paper(page, scheme)
    assert requested.count("/_dash-update-component") == 1, "only for the page itself"
    page.reload()
    expect_paper(page, "dark")


@pytest.mark.long
def test_a_redrawn_figure_keeps_the_colour_scheme(site: Site) -> None:
    site.page.emulate_media(color_scheme="dark")
    page = site.open("/runs")
    expect_paper(page, "dark")
    page.locator(".ag-row .ag-checkbox-input").first.check()
    expect(page.locator(POINTS)).to_have_count(1)
    expect_paper(page, "dark")


def test_the_reduced_plotly_script_is_served_and_cached(root: Path) -> None:
    client = server.create(ResultIndex(root)).server.test_client()
    linked = re.findall(r'(?:src|href)="([^"]*)"', client.get("/").text)
    assert [each for each in linked if "plotly" in each] == [index_page._PLOTLY]
    answer = client.get(index_page._PLOTLY)
    assert answer.mimetype == "text/javascript"
    assert answer.text == plotly_script.text()
    known = client.get(index_page._PLOTLY, headers={"If-None-Match": answer.headers["ETag"]})
    assert (known.status_code, known.data) == (304, b"")


def test_no_script_replaces_native_functions_of_the_browser(site: Site) -> None:
    page = site.open("/")
    assert "[native code]" in page.evaluate("String(String.prototype.trim)")


def test_the_menu_is_in_workflow_order() -> None:
    assert list(LINKED)[:3] == ["/", "/start", "/runs"]


@pytest.mark.long
def test_all_pages_have_the_same_width(site: Site) -> None:
    site.page.set_viewport_size({"width": 1440, "height": 900})
    edges = set()
    for path in LINKED:
        content = site.open(path).locator("#page > :not(.dash-graph):visible").first
        box = content.bounding_box()
        assert box is not None
        edges.add((box["x"], box["width"]))
    assert edges == {(64, 1312)}
