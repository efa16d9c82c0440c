"""If Python does not start in the browser, the site says why."""

import gzip
import re
from collections.abc import Iterator
from pathlib import Path

import pytest
from playwright.sync_api import Browser, Page, Route, expect

from tests.support.static_site import served


@pytest.fixture
def page(browser: Browser, offline_site: Path) -> Iterator[Page]:
    """Return a page of a new reader, which has not yet opened the site."""
    with served(offline_site) as address, browser.new_page(base_url=address) as page:
        yield page


def expect_failure(page: Page, reason: str) -> None:
    expect(page.locator("#status")).to_contain_text(reason)
    expect(page.get_by_role("button", name="Try again")).to_be_visible()
    expect(page.locator(".host").first).to_be_visible()  # Lessons need no Python.


@pytest.mark.parametrize(
    ("before", "reason"),
    [
        ("throw new Error('Broken.');", "its worker has failed: Uncaught Error: Broken."),
        ("delete globalThis.WebAssembly;", "WebAssembly is switched off"),
        ("WebAssembly.instantiateStreaming = async () => { throw Error('Full.'); };", "Full."),
    ],
)
@pytest.mark.long
def test_the_error_of_a_worker_is_shown(
    page: Page, offline_site: Path, before: str, reason: str
) -> None:
    script = f"{before}\n{(offline_site / 'worker.js').read_text()}"
    page.route("**/worker.js", lambda route: route.fulfill(body=script))
    page.goto("/")
    expect_failure(page, reason)


@pytest.mark.long
def test_a_worker_that_never_answers_is_given_up(page: Page) -> None:
    page.clock.install()
    page.route("**/worker.js", lambda route: route.fulfill(body="// Nothing."))
    with page.expect_worker():
        page.goto("/")
    page.clock.fast_forward(25_000)
    expect_failure(page, "its worker has not run")


def test_a_download_that_stalls_is_given_up(page: Page) -> None:
    page.clock.install()
    page.route(re.compile(r"pyodide/|worker\.js|paxoscope\.tar\.xz"), lambda _: None)
    with page.expect_request("**/*.wasm"):
        page.goto("/")
    expect(page.locator(".host").first).to_be_visible()  # The last download that ends.
    page.clock.fast_forward(35_000)
    expect_failure(page, "nothing has arrived")


@pytest.mark.parametrize(
    ("name", "has_https"), [("pyodide.mjs", True), ("paxoscope.tar.xz", True), ("msgspec-", False)]
)
@pytest.mark.sampled(every=3, first=1)
def test_a_changed_file_is_refused(page: Page, name: str, has_https: bool) -> None:
    def replace(route: Route) -> None:
        route.fulfill(body=gzip.compress(b"Something else."))

    if not has_https:
        page.add_init_script("delete Crypto.prototype.subtle")
    page.route(f"**/{name}*", replace)
    page.goto("/")
    expect_failure(page, "hash is wrong")
    expect(page.locator("#status")).to_contain_text(name)
