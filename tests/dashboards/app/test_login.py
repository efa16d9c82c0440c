"""Only the user's token, or the cookie that it sets, opens the dashboard."""

import os
import pty
import re
import shutil
import signal
import subprocess
import sys
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from urllib.parse import urljoin, urlsplit

import pytest
import requests
from flask import Flask
from playwright.sync_api import Browser, expect

from dashboards.app import login, server, token_file
from dashboards.app.access import Access
from dashboards.app.result_index import ResultIndex
from tests.dashboards.app.browsing import SITE_TOKEN, TRACES, Site
from tests.support.pages.dashboard_server import DASHBOARD, Command, with_token
from tests.support.reverse_proxy import HOST_NAME, proxy_to

TOKEN = "0123456789abcdef" * 3
BROWSER = {"Accept": "text/html,*/*;q=0.8"}
PREFIX = "/user/anna%40lab/proxy/8050"


def guarded(root: Path, token: str = TOKEN, prefix: str = "") -> Flask:
    app = server.create(ResultIndex(root), Access("::1", [HOST_NAME], prefix)).server
    login.require(app, token)
    return app


@pytest.fixture(scope="module")
def app(root: Path) -> Flask:
    return guarded(root)


def cookie_of(app: Flask, token: str = TOKEN) -> str:
    """Log in, and return the cookie as `NAME=VALUE`."""
    return app.test_client().get(f"/?token={token}").headers["Set-Cookie"].split(";")[0]


def status_with(app: Flask, **headers: str) -> int:
    return app.test_client(use_cookies=False).get("/_dash-layout", headers=headers).status_code


# --- Requests -----------------------------------------------------------------------------------


def test_every_route_and_callback_is_refused_without_the_token(app: Flask) -> None:
    client = app.test_client()
    routes = [
        (method, re.sub(r"<[^>]*>", "csv", rule.rule))
        for rule in app.url_map.iter_rules()
        for method in rule.methods
    ]
    assert {("POST", "/_dash-update-component"), ("GET", "/table.csv")} <= set(routes)
    routes += [("GET", "/manual"), ("DELETE", "/"), *(("GET", page) for page in server.PAGES)]
    answers = [client.open(path, method=method, json={}) for method, path in routes]
    assert {answer.status_code for answer in answers} == {403}
    assert not any(TOKEN in answer.text or "Set-Cookie" in answer.headers for answer in answers)


@pytest.mark.parametrize("wrong", ["", TOKEN[:-1], TOKEN + "0", TOKEN.upper(), "é"])
def test_a_wrong_token_is_refused_wherever_it_is_sent(app: Flask, wrong: str) -> None:
    client = app.test_client()
    assert client.get("/", query_string={"token": wrong}).status_code == 403
    assert client.post("/", data={"token": wrong}).status_code == 403
    assert status_with(app, Authorization=f"Bearer {wrong}") == 403


@pytest.mark.parametrize("scheme", ["Bearer", "token"])
def test_a_script_sends_the_token_as_a_header(app: Flask, scheme: str) -> None:
    assert status_with(app, Authorization=f"{scheme} {TOKEN}") == 200


def test_a_script_with_the_token_in_its_address_needs_no_cookies(app: Flask) -> None:
    answer = app.test_client(use_cookies=False).get(f"/table.csv?folder=before&token={TOKEN}")
    assert (answer.status_code, answer.mimetype) == (200, "text/csv")


@pytest.mark.parametrize(
    "path", ["", "/", "/runs?folders=a+b&folders=c%2Fd&baseline=", "/report/a%20b/c%3F"]
)
def test_a_browser_is_redirected_to_its_address_without_the_token(root: Path, path: str) -> None:
    client = guarded(root, prefix=PREFIX).test_client()
    address = f"http://{HOST_NAME}{PREFIX}{path}"
    with_parameter = f"{address}{'&' if '?' in path else '?'}token={TOKEN}"
    for answer in (
        client.get(with_parameter, headers=BROWSER),
        client.post(address, data={"token": f" {TOKEN}\n"}, headers=BROWSER),
    ):
        assert answer.status_code == 303
        assert urljoin(address, answer.location) == address + ("" if path else "/")


@pytest.mark.parametrize("path", ["/%2Fother.example/", "/%5Cother.example", "/https://a.example"])
def test_the_redirect_stays_on_the_server(app: Flask, path: str) -> None:
    answer = app.test_client().get(f"{path}?token={TOKEN}", headers=BROWSER)
    assert answer.location.startswith(("./", "../"))


# --- The cookie ---------------------------------------------------------------------------------


def test_the_cookie_survives_a_restart_but_not_a_new_token(app: Flask, root: Path) -> None:
    cookie = cookie_of(app)
    assert TOKEN not in cookie
    assert status_with(guarded(root), Cookie=cookie) == 200
    other = guarded(root, TOKEN[::-1])
    other_name, _, _ = cookie_of(other, TOKEN[::-1]).partition("=")
    name, _, value = cookie.partition("=")
    assert other_name != name, "dashboards on other ports keep their cookies"
    assert status_with(other, Cookie=f"{other_name}={value}") == 403


def test_the_cookie_expires(app: Flask, monkeypatch: pytest.MonkeyPatch) -> None:
    cookie = cookie_of(app)
    later_s = time.time() + login.COOKIE_LIFETIME.total_seconds() + 2
    monkeypatch.setattr(time, "time", lambda: later_s)
    assert status_with(app, Cookie=cookie) == 403


def test_foreign_credentials_do_not_hide_the_cookie(app: Flask) -> None:
    cookie = cookie_of(app)
    forged = cookie.partition("=")[0] + "=login"
    assert status_with(app, Cookie=forged) == 403
    assert status_with(app, Cookie=f"{forged}; {cookie}", Authorization="Bearer of-a-proxy") == 200


def test_the_cookie_is_hidden_from_scripts_and_stays_on_https(app: Flask) -> None:
    def attributes(headers: dict[str, str]) -> set[str]:
        answer = app.test_client().get(f"/?token={TOKEN}", headers=headers)
        return set(answer.headers["Set-Cookie"].split("; "))

    assert {"Secure", "HttpOnly", "SameSite=Lax"} <= attributes({"X-Forwarded-Proto": "https"})
    assert "Secure" not in attributes({})


@pytest.mark.parametrize("path", ["/activity/sweeps/delete", "/_dash-update-component"])
def test_a_page_on_another_port_cannot_post_with_the_cookie(root: Path, path: str) -> None:
    """Browsers send the cookie from there, but no JSON without the server's consent."""
    app = server.create(ResultIndex(root)).server
    login.require(app, TOKEN)
    client = app.test_client()
    client.get(f"/?token={TOKEN}")
    assert client.post(path, data='{"name": "none"}', content_type="text/plain").status_code == 415
    assert "Access-Control-Allow-Origin" not in client.options(path).headers


# --- The command --------------------------------------------------------------------------------


@contextmanager
def running(*arguments: str) -> Iterator[Command]:
    command = Command(*arguments)
    try:
        yield command
    finally:
        command.kill()


@pytest.mark.system
def test_without_the_token_a_sweep_can_be_neither_read_nor_deleted(
    root: Path, tmp_path: Path
) -> None:
    shutil.copytree(root / "before", tmp_path / "r")
    with running(str(tmp_path), "--port=0") as command, requests.Session() as session:
        session.trust_env = False  # No proxy can reach loopback.
        address = command.address()

        def read_and_delete() -> list[int]:
            read = session.get(f"{address}table.csv?folder=r")
            deleted = session.post(f"{address}activity/sweeps/delete", json={"name": "r"})
            return [read.status_code, deleted.status_code]

        assert read_and_delete() == [403, 403]
        assert (tmp_path / "r").is_dir()
        session.get(with_token(address))
        assert read_and_delete() == [200, 200]
        assert not (tmp_path / "r").exists()


@pytest.mark.system
@pytest.mark.parametrize("is_terminal", [True, False])
def test_only_a_terminal_gets_the_token(tmp_path: Path, is_terminal: bool) -> None:
    reading, writing = pty.openpty() if is_terminal else os.pipe()
    command = [sys.executable, *DASHBOARD, str(tmp_path), "--port=0"]
    with (
        open(reading) as output,
        subprocess.Popen(command, stdout=writing, stderr=writing) as process,
        requests.Session() as session,
    ):
        os.close(writing)
        try:
            printed = output.readline()
            address = printed.split()[-1]
            session.trust_env = False  # No proxy can reach loopback.
            assert session.get(address).status_code == (200 if is_terminal else 403)
            assert session.get(with_token(address.partition("?")[0])).ok
        finally:
            process.send_signal(signal.SIGTERM)
        if not is_terminal:
            printed += output.read()
            assert str(token_file.path()) in printed
    assert (token_file.read_or_create() in printed) == is_terminal


@pytest.mark.parametrize("strips", [True, False])
def test_the_token_page_leads_to_the_requested_page_through_a_proxy(
    browser: Browser, root: Path, strips: bool
) -> None:
    options = "--port=0", f"--prefix={PREFIX}", f"--allow-host={HOST_NAME}"
    with (
        running(str(root), *options) as command,
        proxy_to(urlsplit(command.address()).port, PREFIX, strips=strips) as proxy,
        browser.new_page() as page,
    ):
        link = f"{proxy.address}/manual/docs/guides/dashboard.md?a=b#log-in"
        page.goto(link)
        expect(page.get_by_text(token_file.shown_path())).to_be_visible()
        field = page.get_by_label("Token")
        field.fill("wrong")
        field.press("Enter")
        expect(page.get_by_role("alert")).to_be_visible()
        field.fill(token_file.read_or_create())
        field.press("Enter")
        expect(page.get_by_role("heading", name="Log in")).to_be_visible()
        assert page.url == link
        assert page.request.get(f"{proxy.address}/activity").ok
        assert [cookie["path"] for cookie in page.context.cookies()] == [PREFIX]
    assert proxy.strays == []


def test_an_open_tab_asks_for_the_token_when_its_login_ends(site: Site) -> None:
    page = site.open("/", folder="before")
    expect(page.locator(TRACES).first).to_be_attached()
    page.context.clear_cookies()
    expect(page.get_by_label("Token")).to_be_visible()
    site.errors.clear()  # The browser reports each request that was refused.
    page.get_by_label("Token").fill(SITE_TOKEN)
    page.get_by_role("button").click()
    expect(page.locator(TRACES).first).to_be_attached()
