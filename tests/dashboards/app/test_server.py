"""The server: accepted requests, permissions of pages, reports, start and end."""

import gzip
import os
import re
import shutil
import signal
import socket
import threading
import urllib.request
from collections.abc import Iterator
from contextlib import ExitStack
from http.client import HTTPConnection
from pathlib import Path
from urllib.parse import urlsplit

import msgspec
import pandas as pd
import pytest
from flask.testing import FlaskClient
from playwright.sync_api import Browser, expect
from plotly.io.json import to_json_plotly
from typer.testing import CliRunner

from dashboards.app import security, server, token_file, wsgi_server
from dashboards.app.access import Access
from dashboards.app.components import report_link
from dashboards.app.result_index import ResultIndex
from dashboards.app.sweep_list import SweepList
from experiments.cli.app import app
from experiments.schema.tables import TABLES
from experiments.storage import progress_file, store
from experiments.text.summary import Summary, save_summary, stamp_of
from tests.dashboards.app.browsing import TRACES, Site, open_site
from tests.support.page_content import texts
from tests.support.pages.dashboard_server import PUBLIC, TIMEOUT_S, Command, with_token
from tests.support.progress import PROGRESS
from tests.support.results.folders import write_reproduction

UNREACHABLE = "192.0.2.1"
"""Reserved for documentation by RFC 5737, so no machine has this address."""


# --- Accepted requests --------------------------------------------------------------------------


@pytest.fixture
def client(root: Path) -> FlaskClient:
    return server.create(ResultIndex(root)).server.test_client()


@pytest.mark.system
@pytest.mark.parametrize("host", ["127.0.0.1:8050", "localhost", "localhost:1234", "[::1]:8050"])
def test_requests_with_a_local_host_name_are_answered(client: FlaskClient, host: str) -> None:
    assert client.get("/", headers={"Host": host}).status_code == 200


def test_only_one_large_body_is_processed_at_a_time(client: FlaskClient) -> None:
    """Other requests are answered meanwhile. A failure does not block the next large body."""
    large = bytes(security.LARGE_BODY_BYTES + 1)
    seen: list[tuple[bool, int]] = []

    def process() -> str:
        is_alone = not security._large_body.acquire(blocking=False)
        seen.append((is_alone, client.application.test_client().get("/").status_code))
        raise ZeroDivisionError

    client.application.add_url_rule("/large", view_func=process, methods=["POST"])
    for _ in range(2):
        assert client.post("/large", data=large).status_code == 500
    assert seen == [(True, 200)] * 2


@pytest.mark.parametrize("encoding", ["gzip", "identity, gzip", "br"])
def test_a_compressed_body_is_refused(client: FlaskClient, encoding: str) -> None:
    """The limits count the bytes that arrive, and Dash would inflate them."""
    body = gzip.compress(b"{}")
    headers = {"Content-Encoding": encoding, "Content-Type": "application/json"}
    assert client.post("/_dash-update-component", data=body, headers=headers).status_code == 415


def test_a_large_body_is_refused_after_a_long_wait(
    client: FlaskClient, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Otherwise, waiting bodies could occupy all threads."""
    monkeypatch.setattr(security, "LARGE_BODY_WAIT_S", 0.01)
    with security._large_body:
        assert client.post("/", data=bytes(security.LARGE_BODY_BYTES + 1)).status_code == 503
        assert client.get("/").status_code == 200


@pytest.mark.parametrize("path", ["/", "/_dash-layout", "/report/before"])
@pytest.mark.parametrize("host", ["evil.example", "evil.example:8050", "127.0.0.1.evil.example"])
def test_requests_with_a_foreign_host_name_are_refused(
    client: FlaskClient, host: str, path: str
) -> None:
    assert client.get(path, headers={"Host": host}).status_code == 400


def test_a_public_server_answers_requests_with_any_host_name(root: Path) -> None:
    client = server.create(ResultIndex(root), PUBLIC).server.test_client()
    assert client.get("/", headers={"Host": "lab.example"}).status_code == 200


# --- Permissions of pages -----------------------------------------------------------------------


def test_pages_run_only_their_own_scripts(client: FlaskClient) -> None:
    headers = client.get("/").headers
    policy = dict(part.split(" ", 1) for part in headers["Content-Security-Policy"].split("; "))
    assert policy["default-src"] == "'none'"
    assert policy["connect-src"] == "'self'"
    assert "unsafe" not in policy["script-src"]
    assert headers["X-Content-Type-Options"] == "nosniff"
    assert "Access-Control-Allow-Origin" not in headers


IMAGE = "<img src=x onerror=alert(1)>"
LINK = '<a href="javascript:alert(1)">link</a>'


@pytest.fixture
def hostile(root: Path, tmp_path: Path) -> Path:
    """Write a result folder with markup in its texts, and return its parent."""
    runs = store.read_runs(root / "before")
    runs["suite"] = IMAGE
    runs["case"] = [f"{IMAGE} {index % 2}" for index in range(len(runs))]
    runs["faults"] = LINK
    runs["profile"] = LINK
    runs["bottleneck"] = LINK
    runs["os"] = IMAGE
    runs.loc[0, "outcome"] = IMAGE
    folder = tmp_path / "hostile"
    folder.mkdir()
    for table in TABLES:
        shutil.copytree(root / "before" / table, folder / table)
    runs.to_parquet(folder / "runs.parquet")
    return tmp_path


def _assert_harmless(site: Site) -> None:
    assert site.page.locator("img[src=x], [onerror], [href^='javascript:']").count() == 0


@pytest.mark.long
def test_markup_in_results_is_shown_as_text(browser: Browser, hostile: Path) -> None:
    dialogs: list[str] = []
    runs = pd.read_parquet(hostile / "hostile" / "runs.parquet")
    with open_site(browser, hostile) as site:
        site.page.on("dialog", lambda dialog: (dialogs.append(dialog.message), dialog.dismiss()))
        page = site.open("/runs", folders="hostile", columns="case")
        expect(page.locator(TRACES).first).to_be_attached()
        _assert_harmless(site)
        for run in runs["run_id"][:2]:  # The first has failed.
            page = site.open("/run", folder="hostile", run=run)
            expect(page.get_by_role("button", name="Everything that was recorded")).to_be_visible()
            _assert_harmless(site)
    assert dialogs == []


def test_an_unexpected_error_is_shown_on_the_page(
    site: Site, monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture
) -> None:
    def fail(_library: object, _query: str) -> None:
        raise ZeroDivisionError("of all things")

    monkeypatch.setitem(server.PAGES, "/failing", server.Page("Failing", fail))
    page = site.open("/failing")
    expect(page.get_by_text("ZeroDivisionError: of all things")).to_be_visible()
    expect(page.get_by_role("link", name="Results")).to_be_visible()
    assert "the page Failing cannot be shown" in caplog.text


@pytest.mark.long
def test_a_folder_name_that_is_not_utf_8_breaks_no_page(
    browser: Browser, root: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("dashboards.app.sweep_watcher.STALE_AFTER_S", float("inf"))
    for name in (b"good", b"bad\xff"):
        folder = tmp_path / os.fsdecode(name)
        shutil.copytree(root / "before", folder / "suite")
        save_summary(folder / "suite", Summary(stamp_of(folder / "suite")))  # As after a rename.
        (folder / "scorecard.json").write_text("[]")
        progress_file.write(folder, PROGRESS)
    results = ResultIndex(tmp_path)
    shown = {path: page.layout(results, "") for path, page in server.PAGES.items()}
    for page in shown.values():
        assert to_json_plotly(page).encode()  # As Dash does.
    sweeps, bad = SweepList(results), os.fsdecode(b"bad\xff/suite")
    sweeps.summarize(bad)
    rows = msgspec.json.encode(sweeps.rows(sweeps.names()))
    assert rows.count(b"its name is not UTF-8") == 1
    assert "No verdicts yet" in texts(shown["/paper"])
    with open_site(browser, tmp_path) as site:
        expect(site.open("/runs").locator(".ag-floating-top .ag-row")).to_be_visible()


def test_a_linked_folder_is_named_with_the_option_that_shows_it(
    browser: Browser, root: Path, tmp_path: Path
) -> None:
    (tmp_path / "baseline").symlink_to(root / "before")
    with open_site(browser, tmp_path) as site:
        alert = site.open("/runs").get_by_role("alert").filter(has_text="baseline")
        expect(alert).to_contain_text("--follow-links")


# --- Reports ------------------------------------------------------------------------------------


@pytest.mark.system
def test_the_report_of_a_folder_can_be_downloaded(client: FlaskClient) -> None:
    answer = client.get("/report/before")
    assert answer.status_code == 200
    expected = "attachment; filename=paxoscope-before.html"
    assert answer.headers["Content-Disposition"] == expected
    assert answer.text.startswith("<!doctype html>")
    assert 'class="comparison"' in answer.text


@pytest.mark.parametrize(
    "name", ["nothing", "broken", "../before", "..%2f..%2fetc%2fpasswd", "before/..", "a" * 300]
)
def test_a_report_of_an_invalid_folder_is_not_found(client: FlaskClient, name: str) -> None:
    answer = client.get(f"/report/{name}", follow_redirects=True)
    assert answer.status_code == 404
    assert "root:" not in answer.text


@pytest.mark.long
def test_a_root_that_holds_results_itself_has_a_report(root: Path) -> None:
    assert report_of_the_root(root / "before") == "attachment; filename=paxoscope.html"


@pytest.mark.long
def test_a_root_that_is_a_reproduction_has_a_report(tmp_path: Path) -> None:
    assert report_of_the_root(write_reproduction(tmp_path)) == "attachment; filename=paxoscope.html"


def report_of_the_root(root: Path) -> str:
    """Return the name under which the report of the root is downloaded."""
    href = report_link(".").href
    client = server.create(ResultIndex(root)).server.test_client()
    return client.get(href).headers["Content-Disposition"]


# --- Start and end ------------------------------------------------------------------------------


WITH_20_CONNECTIONS = """
from dashboards.app import wsgi_server
from experiments.__main__ import main

wsgi_server._LIMITS |= {"connection_limit": 20, "channel_timeout": 1, "cleanup_interval": 1}
main()
"""


@pytest.fixture
def started() -> Iterator[list[Command]]:
    commands: list[Command] = []
    yield commands
    for command in commands:
        command.kill()


@pytest.mark.system
def test_the_server_answers_once_its_address_is_printed_and_ends_cleanly(
    started: list[Command], root: Path
) -> None:
    """200 idle connections do not block it, and it refuses a large body before receiving it."""
    started.append(command := Command(str(root), "--host", "::1", "--port", "0"))
    address = command.address()
    assert re.fullmatch(r"http://\[::1\]:\d+/", address)
    place = ("::1", urlsplit(address).port)
    with ExitStack() as silent:
        for _ in range(200):
            silent.enter_context(socket.create_connection(place, timeout=TIMEOUT_S))
        assert_answers(address)
    connection = HTTPConnection(urlsplit(address).netloc, timeout=TIMEOUT_S)
    connection.putrequest("POST", "/_dash-update-component")
    connection.putheader("Content-Length", "100000000")
    connection.endheaders()
    assert connection.getresponse().status == 413
    connection.close()
    proxied = {"Content-Type": "application/json", "X-Forwarded-For": "::1"}
    proxied["Authorization"] = f"Bearer {token_file.read_or_create()}"
    connection.request("POST", "/activity/start", '{"name": "none"}', proxied)
    assert b"proxy" in connection.getresponse().read()
    connection.close()
    command.signal(signal.SIGINT)
    assert command.ended() == (130, "paxoscope: interrupted\n")


@pytest.mark.long
def test_the_server_ends_only_after_the_pages_that_it_reads_ahead(
    root: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Otherwise Python may end in the middle of pyarrow, which aborts the process."""
    is_interrupted, prepared = threading.Event(), []
    show = server._lay_out
    monkeypatch.setattr(wsgi_server, "raise_on_signals", lambda: [KeyboardInterrupt()])
    monkeypatch.setattr(wsgi_server, "serve_requests", lambda *_: is_interrupted.set())
    monkeypatch.setattr(server, "_READ_AHEAD_WAIT_S", TIMEOUT_S)
    monkeypatch.setattr(
        server, "_lay_out", lambda *page: is_interrupted.wait() and prepared.append(show(*page))
    )
    with pytest.raises(KeyboardInterrupt):
        server.serve(root, Access(), 0)
    assert len(prepared) == 2


def assert_answers(address: str) -> None:
    with urllib.request.urlopen(with_token(address), timeout=TIMEOUT_S) as answer:  # noqa: S310 - our own.
        assert answer.status == 200


@pytest.mark.long
def test_a_public_server_prints_a_warning_and_closes_idle_connections(
    started: list[Command], root: Path
) -> None:
    """Otherwise, idle connections could keep it from serving others."""
    public = "dashboard", str(root), "--host", "0.0.0.0", "--port", "0"  # noqa: S104
    started.append(command := Command(*public, program=("-c", WITH_20_CONNECTIONS)))
    port = urlsplit(command.address()).port
    place = ("127.0.0.1", port)
    with ExitStack() as idle:
        first = idle.enter_context(socket.create_connection(place, timeout=TIMEOUT_S))
        for _ in range(40):
            idle.enter_context(socket.create_connection(place, timeout=TIMEOUT_S))
        assert_answers(f"http://127.0.0.1:{port}/")
        assert first.recv(1) == b"", "closed by the server"
    command.signal(signal.SIGTERM)
    code, errors = command.ended()
    warning, *_, end = errors.splitlines()  # The server also warns of its connection limit.
    assert "not encrypted" in warning
    assert (code, end) == (143, "paxoscope: terminated")


def test_errors_at_the_start_are_one_line(root: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(
        wsgi_server, "raise_on_signals", list
    )  # Keep the signal handlers of this process.
    with socket.create_server(("127.0.0.1", 0)) as taken:
        port = str(taken.getsockname()[1])
        reason = f"127.0.0.1, port {port}: Address already in use; choose another --port"
        refused(reason, str(root), "--port", port)
    refused(f"cannot serve at {UNREACHABLE}", str(root), "--host", UNREACHABLE, "--port", "0")
    refused("nowhere: no such folder", str(root / "nowhere"))
    refused("--prefix /a/../b: must be", str(root), "--prefix", "/a/../b")


def refused(reason: str, *arguments: str) -> None:
    ended = CliRunner().invoke(app, ["dashboard", *arguments])
    assert (ended.exit_code, ended.stderr.count("\n")) == (2, 1)
    assert reason in ended.stderr


def test_no_server_callback_has_a_wildcard_output(tmp_path: Path) -> None:
    """Dash would apply its responses in any order. Use `components.through_store` instead."""
    client = server.create(ResultIndex(tmp_path)).server.test_client()
    callbacks = client.get("/_dash-dependencies").json
    outputs = [each["output"] for each in callbacks if not each["clientside_function"]]
    assert outputs
    assert [output for output in outputs if '["ALL"]' in output] == []
