"""`paxoscope playground` needs no token, and serves nothing but the playground."""

import signal
from urllib.parse import urljoin

import pytest
from playwright.sync_api import Browser, expect

from dashboards.app import playground_server, server
from tests.support.pages.dashboard_server import Command


def test_the_server_has_only_the_routes_and_callbacks_of_the_playground() -> None:
    app = playground_server.create()
    routes = {rule.rule.split("/")[1] for rule in app.server.url_map.iter_rules()}
    of_dash = {"", "<path:path>", "assets", "static"}
    assert {each for each in routes if not each.startswith("_")} == {*of_dash, "playground"}
    assert set(app.callback_map) == {"page.children", "playground.className"}


def test_the_addresses_of_the_dashboard_are_not_found() -> None:
    client = playground_server.create().server.test_client()
    paths = {*server.PAGES, "/table.csv", "/report/r", "/activity/sweeps", "/manual/README.md"}
    assert {client.get(path).status_code for path in paths - {"/", "/playground"}} == {404}
    assert urljoin("http://localhost/", client.get("/").location) == "http://localhost/playground"
    assert client.get("/playground", headers={"Host": "other.example"}).status_code == 400


@pytest.mark.system
def test_lessons_and_test_cases_play_without_a_token(browser: Browser) -> None:
    command = Command("--port=0", "--protocol=raft", program=("-m", "experiments", "playground"))
    errors: list[object] = []
    try:
        with browser.new_page() as page:
            page.on("pageerror", lambda error: errors.append(error.message))
            page.on("console", lambda said: said.type == "error" and errors.append(said.text))
            address = command.address()
            page.goto(address)
            expect(page.locator(".stage h2")).to_contain_text("Raft")
            with page.expect_download():
                page.get_by_role("button", name="Save").click()
            page.goto(urljoin(address, "?protocol=jpaxos&seed=1&faults=none"))
            expect(page.locator(".question h1")).to_contain_text("Seed 1")
        command.signal(signal.SIGINT)
        assert command.ended() == (130, "paxoscope: interrupted\n")
    finally:
        command.kill()
    assert errors == []
