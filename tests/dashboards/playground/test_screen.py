"""Picture, caption and timeline are visible together, in the dashboard and on the site."""

import gzip
import json
import re
from collections.abc import Iterator
from pathlib import Path

import pytest
from playwright.sync_api import Browser, Page, ViewportSize, expect

from dashboards.playground.lessons import LESSONS, Lesson
from tests.dashboards.app.browsing import Site
from tests.support.captions import claims
from tests.support.mentions import numbers
from tests.support.pages.playground import OUT_OF_SIGHT, PICTURE_SHARE
from tests.support.static_site import served

EVERY_CAPTION = Path(__file__).with_name("every_caption.js").read_text()

LAPTOP: ViewportSize = {"width": 1280, "height": 800}
PHONE: ViewportSize = {"width": 390, "height": 844}


@pytest.fixture
def page(browser: Browser, offline_site: Path) -> Iterator[Page]:
    """Open the site. Python, which lessons do not need, does not arrive."""
    with served(offline_site) as address, browser.new_page(reduced_motion="reduce") as page:
        page.route("**/pyodide/*", lambda _: None)
        page.goto(address)
        yield page


def wait_for(page: Page, title: str) -> None:
    expect(page.locator(".question h1")).to_have_text(title)
    page.wait_for_selector("[aria-busy=false] .save:enabled", state="attached")


def out_of_sight(page: Page, size: ViewportSize, *, is_projected: bool = False) -> list[str]:
    page.set_viewport_size(size)
    # A window that fills the screen cannot be resized.
    page.evaluate("Element.prototype.requestFullscreen = undefined")
    if is_projected:
        page.dispatch_event(".projector", "click")
    problems: list[str] = page.evaluate(OUT_OF_SIGHT, PICTURE_SHARE)
    if is_projected:
        page.dispatch_event(".projector", "click")
    return [f"{size['width']} wide{', projected' * is_projected}: {each}" for each in problems]


def out_of_sight_anywhere(page: Page) -> list[str]:
    return [
        *out_of_sight(page, PHONE),
        *out_of_sight(page, {"width": 1024, "height": 768}, is_projected=True),
        *out_of_sight(page, LAPTOP, is_projected=True),
        *out_of_sight(page, LAPTOP),
    ]


@pytest.mark.long
def test_next_leads_through_all_lessons_and_each_fits_every_screen(page: Page) -> None:
    onward = page.get_by_role("button", name="Next:")
    found = {}
    for lesson in LESSONS:
        wait_for(page, lesson.title)
        found[lesson.key] = out_of_sight_anywhere(page)
        if lesson is not LESSONS[-1]:
            onward.click()
    assert {key: problems for key, problems in found.items() if problems} == {}
    expect(onward).to_have_count(0)


@pytest.mark.long
@pytest.mark.parametrize("size", [PHONE, LAPTOP], ids=["phone", "laptop"])
def test_every_caption_of_every_lesson_is_whole_and_names_only_instances_that_are_drawn(
    page: Page, offline_site: Path, size: ViewportSize
) -> None:
    page.set_viewport_size(size)
    problems = []
    for lesson in LESSONS:
        page.get_by_label("Lesson", exact=True).select_option(lesson.key)
        wait_for(page, lesson.title)
        seen = page.evaluate(EVERY_CAPTION, moments_ms(offline_site, lesson))
        assert len(seen["captions"]) > 5
        problems += [f"{lesson.key}: cut off: {each}" for each in seen["cutOff"]]
        draws_logs = "groups" not in lesson.script
        problems += [
            f"{lesson.key}: only {drawn} are drawn: {story} {says}"
            for story, says, drawn in seen["captions"]
            if draws_logs and not instances_in(story, says) <= {*numbers(drawn)}
        ]
    assert problems == []


def moments_ms(site: Path, lesson: Lesson) -> list[float]:
    """Return a time after each caption begins, and after each millisecond of the first 60."""
    plays = json.loads(gzip.decompress((site / "plays" / f"{lesson.key}.json.gz").read_bytes()))
    begun = {at for each in plays for at, _ in (*each["story"], *each["updates"])}
    return sorted(at + 0.2 for at in {*begun, *range(min(60, plays[0]["duration_ms"]))})


def instances_in(story: str, says: str) -> set[int]:
    """Return the instances that captions name, except the end of a range."""
    try:
        said = claims(story)
    except AssertionError:
        said = claims(story, is_raft=True)
    fields = (field for each in said.values() for field in vars(each).items())
    text = re.findall(r"(?:instance|entry|from) (\d+)", f"{story} {says}")
    return {*map(int, text), *(value for name, value in fields if name.endswith("instance"))}


@pytest.mark.long
def test_the_longest_lesson_fits_every_screen_in_the_dashboard(site: Site) -> None:
    side_by_side = [each for each in LESSONS if "," in each.script.get("protocols", ",")]
    lesson = max(side_by_side, key=lambda each: len(each.title + each.text))
    page = site.open("/playground", lesson=lesson.key, t="1")
    wait_for(page, lesson.title)
    assert out_of_sight_anywhere(page) == []


def test_a_phone_shows_one_protocol_at_a_time(page: Page) -> None:
    page.set_viewport_size(PHONE)
    page.get_by_label("Lesson", exact=True).select_option("1")
    first, second = (page.locator(".story").nth(at) for at in range(2))
    expect(first).to_be_in_viewport(ratio=1)
    page.get_by_role("button", name="S-Paxos", exact=True).click()
    expect(second).to_be_in_viewport(ratio=1)
    expect(first).not_to_be_in_viewport()


def test_hosts_move_closer_together_when_the_window_becomes_narrow(page: Page) -> None:
    page.set_viewport_size(LAPTOP)
    wait_for(page, LESSONS[0].title)
    picture = page.locator(".stage > svg").first
    wide = picture.get_attribute("viewBox") or ""
    page.set_viewport_size(PHONE)
    expect(picture).not_to_have_attribute("viewBox", wide)
    page.set_viewport_size(LAPTOP)
    expect(picture).to_have_attribute("viewBox", wide)


def test_a_remote_control_goes_on_to_the_next_lesson_at_the_end_of_a_play(page: Page) -> None:
    wait_for(page, LESSONS[0].title)
    page.get_by_role("slider").press("End")
    page.keyboard.press("PageDown")
    wait_for(page, LESSONS[1].title)
