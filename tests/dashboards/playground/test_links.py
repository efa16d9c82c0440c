"""A link to the playground opens its lesson, script and time."""

from collections.abc import Iterator

import pytest
from playwright.sync_api import Browser, Page

from dashboards.playground import player
from dashboards.playground.lessons import LESSONS, Lesson
from tests.support.static_site import served

OPEN = """
async ([link, lessons]) => {
    const { Playground } = await import("./playground.js");
    history.replaceState(null, "", `?${link}`);
    const setup = { lessons, protocols: [], comparisons: [] };
    let query;
    const ask = (asked) => new Promise(() => (query = asked));
    const { lesson, clock } = new Playground(document.createElement("div"), { ...setup, ask });
    query.delete("first_ms");
    return [lesson.key, clock.time, String(query)];
}
"""
"""Returns the lesson, the time and the script that the playground reads from a link."""


@pytest.fixture(scope="module")
def page(browser: Browser) -> Iterator[Page]:
    """Open an empty page beside the modules of the playground."""
    with served(str(player.SCRIPTS)) as address, browser.new_page() as page:
        page.goto(address)
        yield page


@pytest.mark.parametrize("lesson", LESSONS, ids=lambda lesson: lesson.key)
def test_a_copied_link_opens_the_same_lesson_script_and_time(page: Page, lesson: Lesson) -> None:
    lessons = [each._asdict() for each in LESSONS]
    key, _, script = page.evaluate(OPEN, [f"lesson={lesson.key}", lessons])
    assert key == lesson.key
    assert page.evaluate(OPEN, [f"lesson={key}&{script}&t=3.5", lessons]) == [key, 3.5, script]


def test_the_numbers_in_links_are_names_and_not_positions() -> None:
    assert {each.key: each.name for each in LESSONS if each.key.isdigit()} == {
        "1": "One request",
        "2": "Many clients",
        "3": "The leader crashes",
        "4": "Break it yourself",
    }
