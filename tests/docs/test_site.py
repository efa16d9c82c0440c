"""The manual as a web site: it builds, needs no network, and its search finds the right page."""

import re
import shutil
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest
from playwright.sync_api import Browser, Page, expect

from tests.docs.pages import DOCS, ROOT, read, section

TIMEOUT_MS = 60_000


def build(source: Path, out: Path, builder: str = "html") -> subprocess.CompletedProcess[str]:
    """Run Sphinx as the Makefile does."""
    options = ["--conf-dir", source / "docs", "--builder", builder, "--quiet", "--fail-on-warning"]
    command = [sys.executable, "-m", "sphinx", *options, source, out]
    return subprocess.run(command, capture_output=True, text=True, check=False)


@pytest.fixture(scope="module")
def manual(tmp_path_factory: pytest.TempPathFactory) -> Path:
    out = tmp_path_factory.mktemp("manual")
    ended = build(ROOT, out)
    assert ended.returncode == 0, ended.stderr
    return out


@pytest.fixture
def page(browser: Browser, manual: Path) -> Iterator[Page]:
    """Open the first page from its file. Fail if any page asks for something of the network."""
    requested: list[str] = []
    with browser.new_context(offline=True) as context:
        context.set_default_timeout(TIMEOUT_MS)
        context.on("request", lambda request: requested.append(request.url))
        page = context.new_page()
        page.goto((manual / "docs" / "index.html").as_uri())
        yield page
    assert [url for url in requested if not url.startswith(("file:", "data:"))] == []


def open_first_hit(page: Page, words: str) -> None:
    page.get_by_placeholder("Search").fill(words)
    page.keyboard.press("Enter")
    page.locator("ul.search li a").first.click()
    page.wait_for_url(lambda url: "search.html" not in url)


@pytest.mark.long
def test_the_navigation_has_only_the_pages_for_the_main_uses(page: Page) -> None:
    listed = re.findall(r"^- \[(.+?)\]", section(read("index.md"), "Use Paxoscope"), re.MULTILINE)
    expect(page.locator(".sidebar-tree a")).to_have_text(listed)


@pytest.mark.long
def test_a_search_for_failover_finds_its_guide_with_a_command(page: Page) -> None:
    open_first_hit(page, "failover")
    assert "/docs/guides/faults.html" in page.url
    expect(page.locator(".highlight-sh").first).to_contain_text("paxoscope run")


QUESTIONS = {
    "how do I crash the leader": "guides/faults",
    "what does limited_by mean": "guides/results",
    "how do I use my own cluster": "guides/cluster",
    "how do I add my own protocol": "guides/extend",
    "how do I export results to CSV": "guides/results",
    "how do I simulate a network partition": "guides/faults",
    "how do I benchmark etcd": "guides/external-systems",
    "how do I get confidence intervals": "guides/sweeps.html#get-confidence-intervals",
    "how do I install it": "start/get-started",
    "how do I debug a violation": "guides/checker",
    "how do I reproduce a run exactly": "guides/sweeps",
    "how do I compare Raft and Paxos across regions": (
        "guides/sweeps.html#spread-hosts-over-regions"
    ),
    "packet loss": "guides/sweeps.html#add-jitter-and-packet-loss",
    "watch a running experiment live": "guides/dashboard.html#watch-a-running-sweep",
    "resume interrupted run": "guides/sweeps.html#resume-a-sweep",
    "change batch size": "guides/sweeps.html#change-the-batch-size",
    "dashboard remote server": "guides/dashboard.html#use-the-dashboard-on-a-remote-server",
}


@pytest.mark.long
@pytest.mark.parametrize("question", QUESTIONS)
def test_one_of_the_first_two_hits_answers_a_question(page: Page, question: str) -> None:
    page.get_by_placeholder("Search").fill(question)
    page.keyboard.press("Enter")
    page.locator(".search-summary:not(:empty)").wait_for()
    first = [each.get_attribute("href") or "" for each in page.locator("ul.search a").all()[:2]]
    assert any(QUESTIONS[question] in each for each in first), first
    assert not any("CHANGELOG" in each for each in first)


@pytest.mark.long
@pytest.mark.parametrize(
    ("name", "found"), [("limited_by", "columns"), ("suspect_timeout_ms", "settings")]
)
def test_a_search_for_a_name_finds_its_reference(page: Page, name: str, found: str) -> None:
    open_first_hit(page, name)
    assert page.url.endswith(f"/docs/reference/{found}.html#{name.replace('_', '-')}")


@pytest.mark.system
def test_a_broken_link_or_an_unlisted_page_fails_the_build(tmp_path: Path) -> None:
    shutil.copytree(DOCS / "site", tmp_path / "docs" / "site")
    shutil.copy(DOCS / "conf.py", tmp_path / "docs")
    (tmp_path / "README.md").write_text("# Title\n")
    (tmp_path / "docs" / "unlisted.md").write_text("# Unlisted\n")
    navigation = "## Use\n\n- [a](../README.md)"
    links = "[a](lost.md) [b](../README.md#gone) [c](../absent.py) [d](../README.md#title)"
    (tmp_path / "docs" / "index.md").write_text(f"# Manual\n\n{navigation}\n\n## More\n\n{links}\n")
    ended = build(tmp_path, tmp_path / "build", "dummy")
    assert ended.returncode == 1
    assert len(ended.stderr.splitlines()) == 4
    assert all(name in ended.stderr for name in ("lost", "gone", "absent", "unlisted"))
