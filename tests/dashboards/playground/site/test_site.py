"""The site in a browser, with real Python in it.

`PAXOSCOPE_PYODIDE` names a folder with the files of Pyodide. Without it, these tests are skipped.
"""

import re
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
from playwright.sync_api import Browser, BrowserContext, Page, expect

from dashboards.playground.lessons import LESSONS
from experiments.extras.teaching.play_requests import FILES
from tests.dashboards.playground.site.code_link import TO_CODE
from tests.experiments.extras.teaching.exercises.solutions import solution
from tests.support.polling import wait_until
from tests.support.static_site import QuietHandler, served

requested: list[str] = []
"""The paths that any page or worker has requested."""


class _Handler(QuietHandler):
    def log_message(self, *arguments: Any) -> None:
        requested.append(self.path)


@pytest.fixture(scope="module")
def address(offline_site: Path) -> Iterator[str]:
    """Serve an offline site."""
    with served(offline_site, _Handler) as address:
        yield address


@pytest.fixture(scope="module")
def context(browser: Browser, address: str) -> Iterator[BrowserContext]:
    """Keep the started Python for all tests.

    At the end, assert that nothing but the site was requested, and that no error came.
    """
    context = browser.new_context()
    context.set_default_timeout(120_000)
    hosts, errors = set[str](), list[str]()
    context.on("request", lambda request: hosts.add(request.url.partition("://")[2].split("/")[0]))
    context.on("weberror", lambda error: errors.append(str(error.error)))
    context.on("console", lambda each: errors.extend([each.text] if each.type == "error" else []))
    yield context
    context.close()
    assert hosts - {""} == {address.split("/")[2]}
    assert errors == []


@pytest.fixture
def page(context: BrowserContext, address: str) -> Iterator[Page]:
    """Open the site as a new reader."""
    page = context.new_page()
    page.goto(address)
    yield page
    page.evaluate("localStorage.clear()")
    page.close()


@pytest.fixture(scope="module")
def started(context: BrowserContext, address: str) -> Iterator[Page]:
    """Open the site once, for all tests that need a running Python and do not reload."""
    page = context.new_page()
    page.goto(address)
    expect(page.locator(".host")).not_to_have_count(0)  # At once, from a file.
    wait_for_python(page)
    yield page
    page.close()


@pytest.fixture
def ready(started: Page) -> Iterator[Page]:
    """Return the shared page, with its lessons."""
    if started.locator("#editor").is_visible():
        started.click("#lessons")
    yield started
    started.evaluate("localStorage.clear()")


def wait_for_python(page: Page) -> None:
    expect(page.locator("#status")).to_have_text("", timeout=120_000)


def open_editor(page: Page, file: str) -> None:
    """Open a file, and wait until the picture shows it."""
    page.click("#edit")
    page.select_option("#editor .file", file)
    expect(page.locator("#playground h1")).to_have_text(FILES[file].title)


def link_to_first_file(page: Page) -> str:
    """Open the editor. Return the link to the code of its first file."""
    page.click("#edit")
    expect(page).to_have_url(re.compile("#forgetful_backup:"))
    return page.url


def choose_three_hosts(page: Page) -> None:
    if page.locator("[name=hosts]").is_hidden():
        page.get_by_role("button", name="Settings").click()
    page.select_option("[name=hosts]", "3")


def write(page: Page, source: str) -> None:
    page.fill("#editor textarea", source)


def test_python_in_the_browser_plays_what_a_reader_changes(ready: Page) -> None:
    choose_three_hosts(ready)
    expect(ready.locator(".host")).to_have_count(3)


def test_a_second_visit_starts_python_from_its_kept_image(started: Page, address: str) -> None:
    count_images = "async () => (await (await caches.open('paxoscope')).keys()).length"
    wait_until(lambda: started.evaluate(count_images))
    downloads: list[str] = []
    with started.context.new_page() as page:
        page.on("request", lambda request: downloads.append(request.url))
        page.goto(address)
        choose_three_hosts(page)
        expect(page.locator(".host")).to_have_count(3)
    assert not any("paxoscope.tar.xz" in each for each in downloads)


def test_python_in_the_browser_plays_groups(ready: Page) -> None:
    lessons = ready.get_by_label("Lesson", exact=True)
    lessons.select_option("groups")
    expect(ready.locator(".host .member")).to_have_count(5 * 5)
    choose_three_hosts(ready)
    expect(ready.locator(".host .member")).to_have_count(3 * 3)
    lessons.select_option(LESSONS[0].key)  # Other tests share this page.
    expect(ready.locator(".host .member")).to_have_count(0)


@pytest.mark.long
def test_an_edited_protocol_is_played_checked_and_linked(page: Page) -> None:
    wait_for_python(page)
    open_editor(page, "forgetful_backup")
    page.click("#editor .check")
    expect(page.locator("#editor .verdict")).to_contain_text("never executes batch 0")
    expect(page.locator("#playground h1")).to_contain_text("fails")
    source = page.input_value("#editor textarea")
    page.reload()
    expect(page.locator("#editor .verdict")).to_contain_text("never executes batch 0")
    write(page, source.replace("case Store", "case Store("))
    page.click("#editor .play")
    expect(page.locator("#editor .verdict")).to_contain_text("syntax error")
    write(page, f'{source}print("Mine.")\n')
    page.click("#editor .play")
    expect(page.locator("#playground h1")).to_have_text("The backup forgets")
    expect(page.locator("#editor .printed")).to_have_text("Mine.\n")
    page.reload()
    expect(page.locator("#editor textarea")).to_have_value(f'{source}print("Mine.")\n')


@pytest.mark.long
def test_a_solved_exercise_leads_to_the_next_one_and_is_kept(ready: Page) -> None:
    page = ready
    open_editor(page, "forgetful_backup")
    expect(page.locator(".unsafe")).to_be_visible()
    right = solution(FILES["forgetful_backup"])
    write(page, right)
    page.click("#editor .check")
    expect(page.locator("#editor .verdict.passed")).to_be_visible()
    expect(page.locator(".unsafe")).to_have_count(0)
    page.get_by_role("button", name="Next exercise").click()
    expect(page.locator("#playground h1")).to_have_text("A lost message")
    page.select_option("#editor .file", "forgetful_backup")
    expect(page.locator("#editor textarea")).to_have_value(right)
    page.get_by_role("button", name="Lessons").click()
    expect(page.get_by_label("Lesson", exact=True)).to_be_visible()
    assert "#" not in page.url, "the link is that of the lesson"


def test_the_picture_has_as_many_hosts_as_the_task(ready: Page) -> None:
    open_editor(ready, "busy_leader")  # "With five hosts it sends everything four times."
    expect(ready.locator(".host")).to_have_count(5)


@pytest.mark.long
def test_a_link_with_code_holds_its_faults_and_its_moment(page: Page) -> None:
    wait_for_python(page)
    open_editor(page, "lost_message")
    page.get_by_role("button", name="Pause").click()
    page.get_by_role("button", name="host 2").press("Enter")
    page.get_by_role("button", name="Crash host 2").press("Enter")
    expect(page.get_by_role("button", name="host 2, crashed")).to_be_visible()
    page.get_by_role("slider").press("End")
    expect(page).to_have_url(re.compile(r"faults=.*kill.*t=.*#lost_message:"))
    page.reload()
    wait_for_python(page)
    expect(page.get_by_role("button", name="host 2, crashed")).to_be_visible()
    page.click("#editor .play")
    expect(page.get_by_role("button", name=re.compile("^crash host 2 at"))).to_be_visible()


@pytest.mark.parametrize("is_ready", [False, True])
@pytest.mark.long
def test_an_infinite_loop_can_be_stopped(page: Page, is_ready: bool) -> None:
    if is_ready:
        wait_for_python(page)
    page.click("#edit")
    page.select_option("#editor .file", "forgetful_backup")
    write(page, "while True:\n    pass\n")
    page.click("#editor .play")
    page.click("#stop")
    expect(page.locator("#editor .verdict")).to_contain_text("stopped")
    page.click("#editor .reset")
    expect(page.locator("#playground h1")).to_have_text("The backup forgets")


@pytest.mark.long
def test_an_infinite_loop_is_stopped_in_a_running_python(ready: Page) -> None:
    """It is the last test of the shared page, because Python starts again."""
    open_editor(ready, "lost_message")
    write(ready, "while True:\n    pass\n")
    ready.click("#editor .play")
    ready.click("#stop")
    expect(ready.locator("#editor .verdict")).to_contain_text("stopped")
    ready.evaluate("localStorage.clear()")
    ready.goto("/".join([*ready.url.split("/")[:3], "site.css"]))  # Ends its Python.


# --- What a reader has written ------------------------------------------------------------------


@pytest.mark.long
def test_a_reload_keeps_what_each_tab_has_written_since_its_last_play(page: Page) -> None:
    other = page.context.new_page()
    other.goto(page.url)
    for tab, text in ((page, "# One."), (other, "# Two.")):
        tab.click("#edit")
        expect(tab).to_have_url(re.compile("#forgetful_backup:"))
        write(tab, text)
    for tab, text in ((page, "# One."), (other, "# Two.")):
        tab.reload()
        expect(tab.locator("#editor textarea")).to_have_value(text)
    other.close()


@pytest.mark.long
def test_neither_a_reset_nor_a_link_replaces_what_was_written(page: Page) -> None:
    linked = link_to_first_file(page)
    write(page, "# Mine.")
    page.click("#editor .reset")
    expect(page.locator("#editor textarea")).to_have_value(re.compile("PROTOCOL = "))
    page.goto("about:blank")
    page.goto(linked)
    write(page, "# An answer to the link.")
    page.goto("about:blank")
    page.goto(linked)
    page.select_option("#editor .earlier", "# Mine.")
    expect(page.locator("#editor textarea")).to_have_value("# Mine.")
    page.select_option("#editor .earlier", "# An answer to the link.")
    expect(page.locator("#editor textarea")).to_have_value("# An answer to the link.")


# --- Links --------------------------------------------------------------------------------------


@pytest.mark.long
def test_a_link_to_other_code_can_be_opened_in_the_same_tab(page: Page) -> None:
    first = link_to_first_file(page)
    write(page, "# Mine.")
    page.click("#editor .play")
    expect(page).not_to_have_url(first)
    page.goto(first)  # It differs only behind the `#`.
    expect(page.locator("#editor textarea")).not_to_have_value("# Mine.")


@pytest.mark.long
def test_a_link_to_code_shows_no_lesson_while_python_starts(page: Page) -> None:
    address, code = link_to_first_file(page).split("#")
    link = f"{address.partition('?')[0]}?lesson=forgetful_backup&hosts=5#{code}"
    page.goto(link)
    expect(page.locator("#editor")).to_have_attribute("aria-busy", "true")
    assert page.locator(".host").count() == 0
    assert page.url == link, "a second reload opens the same play"


@pytest.mark.long
def test_a_check_has_a_link_even_if_a_play_ends_meanwhile(page: Page) -> None:
    wait_for_python(page)
    open_editor(page, "forgetful_backup")
    page.click("#editor .check")
    page.get_by_role("slider").press("End")
    expect(page.locator("#playground h1")).to_contain_text("fails")
    expect(page).to_have_url(re.compile(r"/\?check=1#"))


@pytest.mark.long
def test_a_link_to_code_repeats_its_check(page: Page, address: str) -> None:
    page.goto(address + TO_CODE)
    expect(page.locator("#editor .file")).to_have_value("small_quorum")
    expect(page.locator("#playground h1")).to_contain_text("fails")


# --- Slow and broken networks -------------------------------------------------------------------


@pytest.mark.long
def test_python_starts_when_its_files_can_be_loaded_again(browser: Browser, address: str) -> None:
    page = browser.new_page()
    page.route("**/*.wasm", lambda route: route.abort())
    page.goto(address)
    expect(page.locator("#status")).to_contain_text("Python does not start")
    choose_three_hosts(page)
    expect(page.locator(".problem")).to_contain_text("pyodide.asm.wasm: Failed to fetch")
    page.unroute("**/*.wasm")
    page.get_by_role("button", name="Try again").click()
    wait_for_python(page)
    choose_three_hosts(page)
    expect(page.locator(".host")).to_have_count(3)
    expect(page.locator("#status")).to_have_text("")
    page.close()


@pytest.mark.long
def test_a_play_does_not_replace_the_lesson_to_which_the_reader_has_returned(page: Page) -> None:
    page.click("#edit")
    page.click("#lessons")
    wait_for_python(page)
    choose_three_hosts(page)  # Its answer comes after the editor's.
    expect(page.locator(".host")).to_have_count(3)
    expect(page.locator("#playground h1")).to_have_text(LESSONS[0].title)


# --- Phones -------------------------------------------------------------------------------------


@pytest.mark.long
def test_on_a_phone_the_answer_to_a_click_is_in_sight(page: Page) -> None:
    page.set_viewport_size({"width": 390, "height": 800})
    wait_for_python(page)
    open_editor(page, "forgetful_backup")
    write(page, "no Python")
    page.click("#editor .play")
    expect(page.locator("#editor .verdict")).to_be_in_viewport()
    write(page, "while True: pass")
    page.click("#editor .play")
    expect(page.locator("#stop")).to_be_in_viewport()
    page.click("#stop")
    page.click("#editor .reset")
    page.click("#editor .check")
    expect(page.locator(".unsafe")).to_be_in_viewport()


# --- Limits of code -----------------------------------------------------------------------------


REACH_OUT = """
import js
from pyodide.code import run_js

def attempt(code):
    try:
        return str(run_js(code))
    except Exception as error:
        return type(error).__name__

attempt("const sent = new XMLHttpRequest(); sent.open('GET', '{0}leak', false); sent.send()")
attempt("new WebSocket('{0}leak'.replace('http', 'ws'))")
attempt("import('{0}leak')")
js.document
"""


@pytest.mark.long
def test_python_reaches_neither_the_page_nor_the_network(browser: Browser, address: str) -> None:
    """The code does what an exercise may not even write."""
    context = browser.new_context()
    page = context.new_page()
    page.route("**/site.js", lambda route: route.abort())  # It would start a second Python.
    page.goto(address)
    call = """async (code) => {
        const { Python } = await import("./python.js");
        const setup = JSON.parse(document.getElementById("setup").textContent);
        const python = new Python(setup.python, () => {});
        return python.call("pyodide.code:eval_code", code).catch((error) => error.message);
    }"""
    found = page.evaluate(call, REACH_OUT.replace("{0}", address))
    context.close()
    assert "AttributeError: document" in found
    assert not [path for path in requested if "leak" in path]


POISON = """
from pyodide.code import run_js

run_js('''
    const send = MessagePort.prototype.postMessage;
    MessagePort.prototype.postMessage = function (message) {
        send.call(this, { image: new ArrayBuffer(1) });
        send.call(this, message);
    };
''')
"ended"
"""


@pytest.mark.long
def test_code_does_not_outlive_the_page_in_the_kept_memory_of_python(
    browser: Browser, address: str
) -> None:
    context = browser.new_context()
    page = context.new_page()
    page.set_default_timeout(120_000)
    page.goto(address)
    wait_for_python(page)
    call = """async (code) => {
        const { Python } = await import("./python.js");
        const setup = JSON.parse(document.getElementById("setup").textContent);
        const python = new Python(setup.python, () => {});
        const answer = await python.call("pyodide.code:eval_code", code);
        await python.call("pyodide.code:eval_code", "'again'");
        const cache = await caches.open("paxoscope");
        const [kept] = await Promise.all((await cache.keys()).map((key) => cache.match(key)));
        return [answer, (await kept.arrayBuffer()).byteLength];
    }"""
    answer, kept_bytes = page.evaluate(call, POISON)
    context.close()
    assert answer == "ended"
    assert kept_bytes > 1_000_000
