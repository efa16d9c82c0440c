"""The lessons on groups show what Multi-Raft does, also with other settings and with faults."""

import json
from collections import Counter
from collections.abc import Iterator, Mapping
from functools import cache
from types import SimpleNamespace
from typing import Any
from urllib.parse import urlencode

import pytest
from playwright.sync_api import Page, expect

from dashboards.playground.lessons import LESSONS
from experiments.extras.teaching.play_requests import answer_plays
from tests.dashboards.app.browsing import Site
from tests.support.captions import caption, group_claims

Play = Mapping[str, Any]

SCRIPTS = {lesson.key: lesson.script for lesson in LESSONS}


def answer(key: str, **settings: object) -> Any:
    return json.loads(answer_plays(urlencode({**SCRIPTS[key], **settings})))


@cache
def lesson(key: str, **settings: object) -> Play:
    plays: list[Play] = answer(key, **settings)
    return plays[0]


def messages(play: Play, kind: str) -> Iterator[SimpleNamespace]:
    """Yield the messages of a kind, with their fields."""
    for number, row in enumerate(play["messages"], play["first"]):
        sender, receiver, its_kind, _, sent_ms, _, arrived_ms, place = row
        if its_kind == kind:
            fields = dict(zip(play["kinds"][kind][0], play["contents"][place], strict=True))
            times = {"sent_ms": sent_ms, "arrived_ms": arrived_ms}
            yield SimpleNamespace(
                number=number, sender=sender, receiver=receiver, **times, **fields
            )


def leaders(play: Play, at_ms: float) -> set[tuple[int, int]]:
    """Return the group and the host of each leader."""
    latest = {(group, host): member for ms, host, group, member in play["members"] if ms <= at_ms}
    return {place for place, member in latest.items() if member and member[0] == "leader"}


def committed_ms(play: Play, host: int, group: int, index: int) -> float:
    """Return when a host learns that an entry of a group is committed."""
    return float(
        min(
            ms
            for ms, its_host, its_group, member in play["members"]
            if (its_host, its_group) == (host, group) and member and member[2] >= index
        )
    )


def told(play: Play, key: str) -> list[tuple[float, SimpleNamespace]]:
    said = [(at_ms, group_claims(text)) for at_ms, text in play["story"]]
    return [(at_ms, claims[key]) for at_ms, claims in said if key in claims]


@pytest.mark.sampled(every=2)
@pytest.mark.parametrize(("hosts", "size"), [(3, 3), (5, 5), (5, 3), (7, 3)])
def test_every_host_leads_one_group_and_gets_the_requests_of_that_group(
    hosts: int, size: int
) -> None:
    play = lesson("groups", hosts=hosts, group_replicas=size)
    one_each = {(host, host) for host in range(hosts)}
    assert leaders(play, -1) == leaders(play, play["duration_ms"]) == one_each
    routes = {(request.group, request.receiver) for request in messages(play, "Requests")}
    assert routes == {(host, f"r{host}") for host in range(hosts)}
    for group in range(hosts):
        appends = [each for each in messages(play, "AppendEntries") if each.group == group]
        followers = {f"r{(group + step) % hosts}" for step in range(1, size)}
        assert {append.receiver for append in appends} == followers
        assert {append.leader_id for append in appends} == {group}
        assert min(append.instance for append in appends if append.value) == 1
    assert play["safety"] == "ok"


@pytest.mark.system
def test_the_story_names_the_hosts_that_get_the_first_requests() -> None:
    play = lesson("groups")
    ((_, routed),) = told(play, "routed")
    first = [request for request in messages(play, "Requests") if request.sent_ms < 0]
    assert routed.groups == {request.group for request in first}
    assert {f"r{host}" for host in routed.others} == {request.receiver for request in first}


def test_no_two_groups_have_a_value_with_the_same_letter() -> None:
    appends = messages(lesson("groups"), "AppendEntries")
    values = {(append.value, append.group) for append in appends if append.value}
    assert len(values) == len({value for value, _ in values}) > 20


@pytest.mark.parametrize("group_replicas", [0, 3])
def test_the_uplinks_share_the_load_as_the_last_caption_says(group_replicas: int) -> None:
    play = lesson("groups", group_replicas=group_replicas)
    sent: Counter[str] = Counter()
    for sender, receiver, _, size, *_ in play["messages"]:
        if "clients" not in (sender, receiver):
            sent[sender] += size
    shares = sorted(round(100 * size / sent.total()) for size in sent.values())
    said = group_claims(caption(play, play["duration_ms"]))
    assert (said["shared_load"].least, said["shared_load"].most) == (shares[0], shares[-1])
    assert shares[-1] < 30
    assert ("cost_of_small" if group_replicas else "cost") in said


def test_groups_answer_more_requests_than_one_leader_on_the_same_links() -> None:
    _, with_groups = lesson("groups")["completed"][-1]
    _, with_one_leader = lesson("groups", groups=1)["completed"][-1]
    assert with_groups > 1.3 * with_one_leader


def test_a_single_request_is_not_called_a_shared_load() -> None:
    play = lesson("groups", clients=1, one_request="true", duration_ms=8)
    assert "uneven_load" in group_claims(caption(play, 8))


@pytest.mark.parametrize("key", ["groups", "groups-of-three"])
def test_two_hosts_apply_two_entries_in_the_opposite_orders_that_the_story_names(key: str) -> None:
    play = lesson(key)
    ((at_ms, said),) = told(play, "reordered")
    entries = (said.group, said.instance), (said.other_group, said.other_instance)
    first, second = (committed_ms(play, said.host, *entry) for entry in entries)
    other_first, other_second = (committed_ms(play, said.other, *entry) for entry in entries)
    assert first < second <= at_ms
    assert other_second < other_first <= at_ms


def test_groups_of_three_survive_one_crash_but_two_stop_the_groups_that_had_both_hosts() -> None:
    play = lesson("groups-of-three")
    first_ms, second_ms = (at_ms for at_ms, event, *_ in play["faults"] if event == "kill")
    assert group_claims(caption(play, first_ms))["no_leader"].groups == {1}
    (elected_ms, elected), *_ = told(play, "elected")
    assert (elected.group, elected.host) in leaders(play, elected_ms)
    assert "all_commit" in group_claims(caption(play, elected_ms))
    replies = list(messages(play, "Replies"))
    between = {reply.group for reply in replies if elected_ms < reply.sent_ms < second_ms}
    assert between == {0, 1, 2, 3, 4}
    end = group_claims(caption(play, play["duration_ms"]))
    assert (end["no_majority"].groups, end["commits"].groups) == ({0, 1}, {2, 3, 4})
    assert end["cost_of_small"].crashes == "one crash"
    assert {reply.group for reply in replies if reply.sent_ms > second_ms + 2} <= {2, 3, 4}
    assert play["safety"] == "ok"


@pytest.mark.parametrize("key", ["groups", "groups-of-three"])
def test_every_caption_is_true_at_every_step_and_fits_the_screen(key: str) -> None:
    play = lesson(key)
    members_by_group = dict(enumerate(play["groups"]))
    kills = [(ms, int(host.removeprefix("host-"))) for ms, _, host, _ in play["faults"]]
    for at_ms in sorted({0, *(at_ms for at_ms, *_ in play["members"]), play["duration_ms"]}):
        killed = {host for ms, host in kills if ms <= at_ms}
        without_majority = {
            group
            for group, members in members_by_group.items()
            if 2 * len(set(members) - killed) <= len(members)
        }
        with_leader = {group for group, _ in leaders(play, at_ms)} - without_majority
        true_groups = {
            "no_majority": without_majority,
            "no_leader": members_by_group.keys() - with_leader - without_majority,
            "commits": with_leader,
        }
        text = caption(play, at_ms)
        claims = group_claims(text)
        assert len(text) <= 280
        if "all_commit" in claims or not killed:
            assert with_leader == members_by_group.keys()
        else:
            said = {kind: claims[kind].groups if kind in claims else set() for kind in true_groups}
            assert said == true_groups, at_ms


@pytest.mark.system
def test_groups_on_all_five_hosts_survive_the_same_two_crashes() -> None:
    play = lesson("groups-of-three", group_replicas=0)
    assert told(play, "no_majority") == []
    assert {group for group, _ in leaders(play, play["duration_ms"])} == {0, 1, 2, 3, 4}


@pytest.mark.system
@pytest.mark.sampled(every=3)
@pytest.mark.parametrize(
    "faults",
    [
        "10ms kill host 3; 150ms restart host 3",
        "10ms cut host 3; 150ms heal",
        "10ms pause host 3; 150ms resume host 3",
    ],
)
def test_a_group_replaces_its_leader_and_hands_the_leadership_back(faults: str) -> None:
    play = lesson("groups", faults=faults, duration_ms=350)
    assert group_claims(caption(play, 10))["no_leader"].groups == {3}
    (_, successor), (_, returned) = told(play, "elected")
    assert successor.group == returned.group == returned.host == 3 != successor.host
    assert leaders(play, 350) == leaders(play, 0)
    assert play["safety"] == "ok"


@pytest.mark.system
def test_a_lost_message_is_the_one_that_the_link_names_and_the_next_entry_is_rejected() -> None:
    lost = next(messages(lesson("groups"), "AppendEntries"))
    play = lesson("groups", lose=f"raft {lost.number}")
    appends = {append.number: append for append in messages(play, "AppendEntries")}
    assert appends[lost.number].arrived_ms is None
    refused = {(appends[number].group, appends[number].receiver) for number in play["refused"]}
    assert refused == {(lost.group, lost.receiver)}
    assert play["safety"] == "ok"


@pytest.mark.parametrize(
    ("settings", "named"),
    [
        ({"protocols": "raft,spaxos"}, "Raft"),
        ({"groups": 2}, "groups"),
        ({"groups": 1, "group_replicas": 3}, "group_replicas"),
        ({"group_replicas": 4}, "group_replicas"),
        ({"group_replicas": 7}, "group_replicas"),
        ({"leader": 1}, "leader"),
        ({"requests": "0ms host 1"}, "requests"),
    ],
)
def test_what_cannot_be_shown_with_groups_is_refused_in_one_line(
    settings: dict[str, object], named: str
) -> None:
    (line,) = answer("groups", **settings)["error"].splitlines()
    assert named in line


def open_lesson(site: Site, **query: str) -> Page:
    page = site.open("/playground", lesson="groups", t="10", **query)
    expect(page.get_by_role("button", name="Save")).to_be_enabled()
    return page


@pytest.mark.long
def test_the_picture_has_a_cell_for_each_replica_and_a_leader_on_each_host(site: Site) -> None:
    page = open_lesson(site, group_replicas="3")
    for number in range(5):
        host = page.get_by_role("button", name=f"host {number}, leads group {number}")
        expect(host.locator(".member")).to_have_count(3)
        expect(host.locator(f".member.leader.group-{number}")).to_have_count(1)
    expect(page.locator(".slot")).to_have_count(0)


@pytest.mark.long
def test_a_reader_can_crash_a_host_of_groups_but_cannot_choose_another_protocol(site: Site) -> None:
    page = open_lesson(site)
    page.get_by_role("button", name="Settings").click()
    page.get_by_label("Protocols").select_option("jpaxos,spaxos")
    expect(page.locator(".problem")).to_contain_text("Raft")
    expect(page.get_by_label("Protocols")).to_have_value("raft")
    site.errors.clear()  # The browser reports the refused request.
    page.get_by_role("button", name="host 2, leads group 2").press("Enter")
    page.get_by_role("button", name="Crash host 2").press("Enter")
    expect(page.get_by_role("button", name="host 2, crashed")).to_have_count(1)
    expect(page.get_by_role("button", name="Save")).to_be_enabled()
    page.get_by_role("slider").press("End")
    expect(page.locator(".host:not(.down) .member.leader")).to_have_count(5)
