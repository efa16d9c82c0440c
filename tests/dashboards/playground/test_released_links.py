"""Links of all releases open the same lessons, and those of 68e0449e the same plays."""

import json
import re
from collections.abc import Iterator
from typing import Any
from urllib.parse import parse_qsl

import pytest
from playwright.sync_api import Browser, Page

from dashboards.playground import player
from dashboards.playground.lessons import LESSONS
from experiments.extras.teaching.play_requests import answer_plays
from experiments.extras.teaching.playground import play, read_script
from tests.dashboards.playground.released_links import TO_LESSONS
from tests.support.pages.playground import terms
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


@pytest.mark.parametrize("name", TO_LESSONS)
@pytest.mark.sampled(every=5, first=3)
def test_a_released_link_opens_the_same_plays_at_the_same_time(page: Page, name: str) -> None:
    link, released = TO_LESSONS[name]["link"], TO_LESSONS[name]["plays"]
    key, time_ms, query = page.evaluate(OPEN, [link, [each._asdict() for each in LESSONS]])
    settings = dict(parse_qsl(link))
    assert (key, time_ms) == (settings.pop("lesson"), float(settings.pop("t")))
    assert dict(parse_qsl(query)) == settings, "today's lesson adds nothing to the script"
    for old, new in zip(released, json.loads(answer_plays(query)), strict=True):
        for fact in ("protocol", "hosts", "duration_ms"):
            assert new[fact] == old[fact]
        assert injected(new) == injected(old)
        if old["changed"]:
            assert message(new, old["changed"]["number"]) == old["changed"]
        # The release elected Raft's leaders as Paxos does, and noticed a loss a little later.
        if old["protocol"] != "raft":
            assert new["completed"][-1][1] == pytest.approx(old["answered"], abs=1)


NAMES = {
    "1": "One request",
    "2": "Many clients",
    "3": "The leader crashes",
    "4": "Break it yourself",
    "majority": "Why a majority?",
    "survivor": "The request that survives",
    "two-leaders": "Two leaders, one truth",
    "late": "The late message",
    "candidates": "Two candidates",
    "split-vote": "A split vote",
    "old-log": "An old log",
    "raft": "Raft and Paxos",
    "figure-8": "Figure 8",
    "mencius": "Taking turns",
}
"""The lessons of f0a051a2. The numbers are the places that they had in 25bb1a1."""


@pytest.mark.parametrize("released", NAMES)
def test_a_released_key_or_number_opens_its_lesson_wherever_that_is_on_the_path(
    page: Page, released: str
) -> None:
    key, *_ = page.evaluate(OPEN, [f"lesson={released}", [each._asdict() for each in LESSONS]])
    assert [each.name for each in LESSONS if each.key == key] == [NAMES[released]]


@pytest.mark.parametrize("name", TO_LESSONS)
def test_a_setting_that_a_lesson_has_gained_is_not_added_to_its_released_link(
    page: Page, name: str
) -> None:
    link = TO_LESSONS[name]["link"]
    *_, query = page.evaluate(OPEN, [link, [each._asdict() for each in LESSONS]])
    assert dict(parse_qsl(query)).keys() == dict(parse_qsl(link)).keys() - {"lesson", "t"}


FIGURE_8 = (
    "lesson=figure-8&protocols=raft&clients=1&hosts=5&leader=1&one_request=true&duration_ms=50"
    "&faults=6.5ms suspect replica 0; 9ms cut host 0 from host 2; 9ms cut host 0 from host 3; "
    "9ms cut host 0 from host 4; 11ms kill host 0; 12ms heal; 13ms suspect replica 4; "
    "15.5ms cut host 4; 17ms kill host 4; 18ms heal; 18ms restart host 0; 28ms suspect replica 0; "
    "34ms kill host 0; 34ms restart host 4; 38ms suspect replica 4"
    "&lose=raft 325, raft 327, raft 328, raft 329"
)
"""The link of f0a051a2, whose Raft sent other messages."""


def test_the_released_link_to_figure_8_has_the_logs_of_the_paper(page: Page) -> None:
    *_, query = page.evaluate(OPEN, [FIGURE_8, [each._asdict() for each in LESSONS]])
    a_play = play("raft", read_script(dict(parse_qsl(query))))
    assert terms(a_play, 11) == [[1, 2], [1, 2], [1], [1], [1]]
    assert terms(a_play, 17) == [[1, 2], [1, 2], [1], [1], [1, 3]]
    assert terms(a_play, 34) == [[1, 2, 4], [1, 2], [1, 2], [1], [1, 3]]
    assert terms(a_play, 50)[1:] == [[1, 3, 5]] * 4


def injected(play: dict[str, Any]) -> list[Any]:
    """Return the faults of a play, without the elections and recoveries that follow from them."""
    return [each[:3] for each in play["faults"] if each[1] not in ("view", "recovered")]


def message(play: dict[str, Any], number: int) -> dict[str, Any]:
    sender, receiver, kind, _, sent_ms, _, arrived_ms, *_ = play["messages"][number - play["first"]]
    return {
        "number": number,
        "type": {"AppendEntries": "Append"}.get(kind, kind),  # Its name in that release.
        "hosts": [int(re.sub(r"\D", "", end)) for end in (sender, receiver)],
        "sent_ms": sent_ms,
        "arrived_ms": arrived_ms,
    }
