"""Behind a reverse proxy, every request of the browser stays below the prefix."""

import json
import re
import shutil
from collections.abc import Iterator
from pathlib import Path
from urllib.parse import urljoin, urlsplit

import pytest
from playwright.sync_api import Browser, Page, expect
from plotly.io.json import to_json_plotly

from dashboards.app import server
from dashboards.app.access import Access
from dashboards.app.result_index import ResultIndex
from experiments.errors import ArgumentError
from experiments.storage import progress_file, store
from tests.dashboards.app.browsing import VIEWPORT, click_a_point
from tests.support.pages.dashboard_server import Command, with_token
from tests.support.progress import PROGRESS
from tests.support.results.folders import write_reproduction
from tests.support.reverse_proxy import HOST_NAME, proxy_to

PREFIX = "/user/anna%40lab/proxy/8050"


@pytest.fixture(scope="module")
def port(root: Path) -> Iterator[int]:
    """Run `paxoscope dashboard` for a proxy, and return its port."""
    command = Command(str(root), "--port=0", f"--prefix={PREFIX}/", f"--allow-host={HOST_NAME}")
    try:
        address = urlsplit(command.address())
        assert address.path == f"{PREFIX}/"
        yield address.port
    finally:
        command.kill()


@pytest.fixture
def page(browser: Browser) -> Iterator[Page]:
    with browser.new_context(viewport=VIEWPORT) as context:
        context.set_default_timeout(120_000)  # Long enough for a busy machine.
        yield context.new_page()


@pytest.mark.parametrize("strips", [True, False])
@pytest.mark.long
def test_a_reader_uses_the_dashboard_through_a_proxy(page: Page, port: int, strips: bool) -> None:
    errors: list[object] = []
    page.on("pageerror", lambda error: errors.append(error.message))
    page.on("response", lambda answer: answer.status >= 400 and errors.append(answer.url))
    with proxy_to(port, PREFIX, strips=strips) as proxy:
        page.goto(with_token(f"{proxy.address}/") + "&folder=before")
        page.get_by_role("radiogroup", name="Latency percentile").get_by_text("p95").click()
        page.wait_for_url(f"{proxy.address}/?folder=before&percentile=p95")
        page.get_by_role("button", name="Export", exact=True).click()
        with page.expect_download() as download:
            page.get_by_role("menuitem", name="Report").click()
        assert download.value.suggested_filename == "paxoscope-before.html"

        page.get_by_role("button", name="Switch sweep").click()
        page.locator("sweep-list a[href*='folder=after']").click()
        page.wait_for_url(f"{proxy.address}/?folder=after*")
        expect(page.locator("a[href$='/runs?folders=after']")).to_be_visible()
        panel = page.get_by_role("dialog")
        click_a_point(page, panel)
        panel.get_by_role("link", name="show among all runs").click()
        page.wait_for_url(f"{proxy.address}/runs?folders=after*")
        expect(page.locator(".ag-row").first).to_be_visible()

        page.get_by_role("link", name="Playground", exact=True).click()
        expect(page.locator(".stage").first).to_be_visible()
        with page.expect_download():
            page.get_by_role("button", name="Save").click()

        page.get_by_role("link", name="New sweep", exact=True).click()
        expect(page.get_by_text("--allow-host")).to_be_visible()
        expect(page.locator("[data-start]")).to_have_count(0)

        page.goto(f"{proxy.address}/manual")
        page.get_by_role("navigation").get_by_role("link", name="Contents").click()
        page.wait_for_url(f"{proxy.address}/manual/docs/index.md")
    assert (proxy.strays, errors) == ([], [])


def test_a_page_below_an_unknown_prefix_names_the_option(page: Page, port: int) -> None:
    with proxy_to(port, "/rnode/7", strips=True) as proxy:
        page.goto(with_token(f"{proxy.address}/runs"))
        expect(page.get_by_role("alert")).to_contain_text("--prefix /rnode/7/")
    assert [cookie["path"] for cookie in page.context.cookies()] == ["/rnode/7"]


@pytest.mark.long
def test_every_link_of_every_page_has_the_prefix(root: Path, tmp_path: Path) -> None:
    shutil.copytree(root / "before", tmp_path / "before")
    write_reproduction(tmp_path)
    progress_file.write(tmp_path / "before", PROGRESS)
    query = f"folder=before&run={store.read_runs(root / 'before')['run_id'][0]}"
    for results in (ResultIndex(tmp_path), ResultIndex(tmp_path / "empty")):
        app = server.create(results, Access(prefix=PREFIX))

        def all_pages(results: ResultIndex = results) -> str:
            return to_json_plotly([each.layout(results, query) for each in server.PAGES.values()])

        app.server.add_url_rule("/all", view_func=all_pages)
        client = app.server.test_client()
        shown = json.dumps(
            [json.loads(client.get(path).text) for path in ("/all", "/_dash-layout")]
        )
        shown += client.get("/").text + client.get("/manual/docs/index.md").text
        paths = re.findall(r'(?:href|src)(?:": |=)"(/[^"]*)', shown)
        assert len(paths) > 10
        assert [path for path in paths if not path.startswith(f"{PREFIX}/")] == []


@pytest.mark.sampled(every=2)
@pytest.mark.parametrize("passed_on", ["", PREFIX])
def test_a_redirect_keeps_the_scheme_the_host_and_the_prefix(root: Path, passed_on: str) -> None:
    client = server.create(ResultIndex(root), Access(prefix=PREFIX)).server.test_client()
    outside = f"https://{HOST_NAME}{PREFIX}"
    for path, target in {"/manual": "/manual/", "/manual/": "/manual/docs/index.md"}.items():
        assert urljoin(outside + path, client.get(passed_on + path).location) == outside + target


def test_a_prefix_that_begins_like_a_route_is_refused(root: Path) -> None:
    with pytest.raises(ArgumentError, match="/report itself"):
        server.create(ResultIndex(root), Access(prefix="/report/1"))
