"""A page that follows changes stays usable, however slowly the server answers."""

from collections.abc import Iterator
from queue import Queue
from threading import Event

import pytest
from playwright.sync_api import Browser, Page, expect

from dashboards.app import activity_bar, server
from dashboards.app.following import Change
from tests.dashboards.app.browsing import open_site

TIMEOUT_S = 120


@pytest.fixture
def layouts(monkeypatch: pytest.MonkeyPatch) -> Iterator[Queue[Event]]:
    """Return a queue with an event per requested page. The server answers once it is set."""
    requested: Queue[Event] = Queue()

    def lay_out(_results, _query) -> str:
        requested.put(answer := Event())
        answer.wait(TIMEOUT_S)
        return "content"

    for path, title in {"/": "Results", "/runs": "Runs"}.items():
        page = server.Page(title, lay_out, follows=Change.RUNS)
        monkeypatch.setitem(server.PAGES, path, page)
    monkeypatch.setattr(activity_bar, "POLL_MS", dict.fromkeys(activity_bar.POLL_MS, 100))
    yield requested
    while not requested.empty():
        requested.get().set()


def ask_for_redraw(page: Page) -> None:
    page.evaluate("dash_clientside.activity.redraw()")


def test_a_redraw_waits_for_a_page_that_was_opened_during_the_previous_redraw(
    layouts: Queue[Event], browser: Browser, tmp_path
) -> None:
    with open_site(browser, tmp_path) as site:
        page = site.open("/")
        layouts.get(timeout=TIMEOUT_S).set()
        expect(page).to_have_title("Results - Paxoscope")
        ask_for_redraw(page)
        superseded = layouts.get(timeout=TIMEOUT_S)
        page.get_by_role("link", name="Runs", exact=True).click()
        opened = layouts.get(timeout=TIMEOUT_S)

        with page.expect_response("**/_dash-update-component*"):
            superseded.set()
        ask_for_redraw(page)
        for _ in range(5):
            page.wait_for_event("response", lambda response: "/activity" in response.url)
        assert layouts.empty(), "another request would supersede the opened page"

        opened.set()
        expect(page).to_have_title("Runs - Paxoscope")
        layouts.get(timeout=TIMEOUT_S).set()  # The redraw was only postponed.
