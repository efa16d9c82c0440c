"""The playground in a browser: lessons, faults, the time slider, links and saved files."""

import re
from pathlib import Path

import pytest
from playwright.sync_api import Page, expect

from dashboards.playground.lessons import LESSONS
from tests.dashboards.app.browsing import Site


def open_page(site: Site, **query: str) -> Page:
    page = site.open("/playground", **query)
    expect(page.locator(".stage")).to_have_count(2)
    wait_for_whole_play(page)
    return page


def wait_for_whole_play(page: Page) -> None:
    """Wait for the rest of a play, which replaces hosts and buttons. A click would get lost."""
    expect(page.get_by_role("button", name="Save")).to_be_enabled()


def expect_playing(page: Page) -> None:
    """Expect that time has passed, because a slow machine may see only the end of the play."""
    expect(page.get_by_role("slider")).not_to_have_value("-1")


def test_a_lesson_plays_both_protocols_to_the_end(site: Site) -> None:
    page = open_page(site, lesson="1")
    expect_playing(page)
    page.get_by_role("slider").press("End")
    expect(page.locator(".clock")).to_have_text("7.0 of 7 ms")
    expect(page.locator(".answered")).to_have_text(["1 answered", "1 answered"])
    expect(page.locator(".safe")).to_have_text(["✓ all replicas agree"] * 2)


@pytest.mark.long
def test_a_verdict_appears_only_when_it_becomes_true(site: Site) -> None:
    page = open_page(site, lesson="highest-ballot", t="3")
    verdicts = page.locator(".safe").filter(visible=True)
    expect(verdicts).to_have_count(0)
    page.get_by_role("slider").press("End")
    expect(verdicts).to_have_count(2)


@pytest.mark.long
def test_a_crash_by_keyboard_is_in_the_link_until_removed(
    site: Site,
) -> None:
    page = open_page(site, lesson="4", clients="3", duration_ms="60", t="10")
    leader = page.locator(".stage").last.get_by_role("button", name="host 0, leader")
    leader.press("Enter")
    page.get_by_role("button", name="Crash host 0").press("Enter")
    expect(page.get_by_role("button", name="host 0, crashed")).to_have_count(2)
    expect(page).to_have_url(re.compile("faults=0.01\\+kill\\+host\\+0"))
    wait_for_whole_play(page)
    page.get_by_role("button", name="crash host 0 at 10 ms").click()
    page.get_by_role("button", name="Remove: crash host 0").click()
    expect(page.get_by_role("button", name="host 0, leader")).to_have_count(2)


@pytest.mark.long
def test_a_fault_of_a_lesson_stays_removed_in_its_link(site: Site) -> None:
    page = site.open("/playground", lesson="survivor", t="10")
    wait_for_whole_play(page)
    page.get_by_role("button", name="crash host 0 at").click()
    page.get_by_role("button", name="Remove: crash host 0").click()
    expect(page).not_to_have_url(re.compile("kill"))
    page.reload()
    wait_for_whole_play(page)
    expect(page.locator(".marks button")).to_have_count(0)


@pytest.mark.long
def test_a_crashed_host_stays_down_and_the_play_goes_on(site: Site) -> None:
    page = open_page(site, lesson="4", clients="1", duration_ms="500", t="490")
    page.locator(".stage").last.get_by_role("button", name="host 0, leader").click()
    page.get_by_role("button", name="Crash host 0").click()
    expect(page.locator(".clock")).to_have_text("500.0 of 500 ms")
    expect(page.get_by_role("button", name="host 0, crashed")).to_have_count(2)


@pytest.mark.long
def test_space_pauses_after_a_click_on_a_lesson(site: Site) -> None:
    page = site.open("/playground", lesson=LESSONS[0].key)
    wait_for_whole_play(page)
    with page.expect_request("**/playground/plays?*"):
        page.get_by_role("button", name=f"Next: {LESSONS[1].name}").click()
    expect(page.locator("h1")).to_have_text(LESSONS[1].title)
    requested: list[str] = []
    page.on("request", lambda request: requested.append(request.url))
    page.keyboard.press("Space")
    expect(page.get_by_role("button", name="Play")).to_be_visible()
    rest_of_the_play = "first_ms=0"
    plays = [url for url in requested if "/playground/" in url]  # Each page also polls for sweeps.
    started = [url for url in plays if not url.endswith(rest_of_the_play)]
    assert started == [], "the lesson does not start again"


@pytest.mark.long
def test_a_message_can_be_dropped_by_a_click(site: Site) -> None:
    page = open_page(site, lesson="1", clients="1", leader="1", duration_ms="20", t="0.5")
    page.locator(".stage").first.locator(".message").first.click()
    page.get_by_role("button", name="Lose this message").click()
    expect(page).to_have_url(re.compile("lose=jpaxos\\+\\d+"))
    wait_for_whole_play(page)
    page.get_by_role("button", name="JPaxos: lost message").click()
    page.get_by_role("button", name="Remove: JPaxos: lost message").click()
    expect(page).not_to_have_url(re.compile("lose="))


@pytest.mark.long
def test_a_message_can_be_delayed_by_a_click(site: Site) -> None:
    page = open_page(site, lesson="1", clients="1", leader="1", duration_ms="20", t="0.5")
    page.locator(".stage").first.locator(".message").first.click()
    page.get_by_role("button", name="Delay this message by 60 ms").click()
    expect(page).to_have_url(re.compile("delay=jpaxos\\+\\d+\\+60"))


@pytest.mark.long
def test_the_menu_offers_the_comparisons_of_all_protocols(site: Site) -> None:
    menu = open_page(site, lesson="2").locator("select[name=protocols]")
    for offered in ("Raft, PigRaft, S-Raft", "JPaxos, MultiPaxos"):  # Given, and by default.
        expect(menu).to_contain_text(offered)


@pytest.mark.long
def test_the_last_change_can_be_undone(site: Site) -> None:
    page = open_page(site, lesson="4", t="10")
    undo = page.get_by_role("button", name="Undo")
    expect(undo).to_be_disabled()
    page.get_by_role("button", name="Settings").click()
    page.get_by_label("Hosts").select_option("7")
    expect(page.locator(".host")).to_have_count(14)
    undo.click()
    expect(page.locator(".host")).to_have_count(10)
    expect(page.get_by_label("Hosts")).to_have_value("5")


@pytest.mark.long
def test_hosts_are_split_into_two_groups(site: Site) -> None:
    page = open_page(site, lesson="4", t="10")
    page.get_by_role("button", name="Split…").press("Enter")
    page.get_by_role("button", name="Split", exact=True).press("Enter")
    story = re.compile("0 and 1 .*partition.* 2, 3 and 4")
    expect(page.locator(".story").first).to_contain_text(story)
    expect(page.locator(".stage").first.locator(".cut")).to_have_count(6)


@pytest.mark.long
def test_a_minority_waits_for_votes_and_the_page_says_why(site: Site) -> None:
    page = site.open("/playground", lesson="majority", t="60")
    leader = page.get_by_role("button", name="host 0, leader")
    expect(leader).to_contain_text("2 of 5 votes, 3 needed")
    expect(page.locator(".story")).to_contain_text(re.compile("2 of 5 hosts.*quorum is 3"))


@pytest.mark.long
def test_a_lesson_keeps_its_point_with_fewer_hosts(site: Site) -> None:
    """Its faults must name only hosts that exist."""
    page = site.open("/playground", lesson="majority", t="60")
    wait_for_whole_play(page)
    page.get_by_role("button", name="Settings").click()
    page.get_by_label("Hosts").select_option("3")
    expect(page.get_by_role("button", name="host 0, leader")).to_contain_text("1 of 3 votes")
    expect(page.locator(".host.down")).to_have_count(2)


@pytest.mark.long
def test_a_late_proposal_shows_a_lower_ballot_than_its_receiver_has_promised(site: Site) -> None:
    page = site.open("/playground", lesson="late", t="75.5")
    wait_for_whole_play(page)
    follower = page.get_by_role("button", name="host 2")
    expect(follower.locator(".ballot")).to_have_text("promised ballot 1")
    expect(follower.locator(".timer")).to_be_visible()
    page.locator(".message.refused").first.click()
    expect(page.locator(".card")).to_contain_text("Accept request: phase 2a")
    expect(page.locator(".card dl")).to_contain_text("ballot0instance2valueB")


@pytest.mark.long
def test_hosts_of_raft_show_their_terms_their_votes_and_logs_that_disagree(site: Site) -> None:
    page = site.open("/playground", lesson="old-log", t="31.5")
    wait_for_whole_play(page)
    shown = ["term 2, voted for itself", "term 1, voted for itself", "term 2, no vote cast"]
    expect(page.locator(".host .ballot")).to_have_text(shown)
    expect(page.locator(".host .slot:nth-of-type(2) .value")).to_have_text(["B0", "∅1", "∅1"])
    page.locator(".message.refused").click()
    expect(page.locator(".card dl")).to_have_text("term2lastLogIndex2lastLogTerm0forcedyes")


@pytest.mark.long
def test_a_value_is_drawn_as_chosen_before_it_is_learned(site: Site) -> None:
    page = site.open("/playground", lesson="1", protocols="jpaxos", t="0.5")
    wait_for_whole_play(page)
    for counts in ([1, 0, 0], [0, 5, 0], [0, 4, 1]):
        for kind, count in zip(("accepted", "chosen", "decided"), counts, strict=True):
            expect(page.locator(f".slot.{kind}")).to_have_count(count)
            expect(page.locator(f".legend .sample.{kind}").first).to_be_attached()
        page.get_by_role("button", name="Forward").click()


@pytest.mark.long
def test_a_host_that_lags_shows_the_same_instances_as_the_others(site: Site) -> None:
    page = open_page(site, lesson="4", faults="0.01 cut host 3", t="100")
    cut_off, other = (page.locator(".stage").first.locator(".host").nth(host) for host in (3, 4))
    expect(cut_off).to_contain_text("instances behind")
    numbers = [host.locator(".slot .index").all_text_contents() for host in (cut_off, other)]
    assert numbers[0] == numbers[1] != []
    expect(cut_off.locator(".decided")).to_have_count(0)


@pytest.mark.long
def test_remote_control_keys_advance_the_story(site: Site) -> None:
    page = site.open("/playground", lesson="majority", t="0")
    wait_for_whole_play(page)
    page.keyboard.press("PageDown")
    expect(page.locator(".story")).to_contain_text("Host 4 crashes")
    expect(page.get_by_role("button", name="Play")).to_be_visible()
    page.keyboard.press("PageUp")
    expect(page.locator(".story")).to_have_text(re.compile(r"^Host 0 leads.* 5 of 5"))


@pytest.mark.long
def test_the_projector_shows_only_the_hosts_and_their_story(site: Site) -> None:
    page = open_page(site, lesson="4", t="10")
    page.get_by_role("button", name="Settings").click()
    page.get_by_role("button", name="Projector").click()
    expect(page.get_by_label("Clients")).to_be_hidden()
    expect(page.locator(".story").first).to_be_visible()
    page.get_by_role("button", name="Close").click()
    expect(page.get_by_label("Clients")).to_be_visible()


@pytest.mark.long
def test_a_phone_shows_a_host_and_its_votes_at_once(site: Site) -> None:
    """A long question must not push them off the screen."""
    site.page.set_viewport_size({"width": 390, "height": 800})
    page = site.open("/playground", lesson="majority", t="60")
    expect(page.get_by_text("replicas agree")).to_be_attached()  # The whole play is here.
    leader = page.get_by_role("button", name="host 0, leader")
    expect(leader).to_be_in_viewport(ratio=1)
    assert leader.bounding_box()["y"] < 400  # type: ignore[index]


@pytest.mark.long
def test_a_picture_for_slides_has_the_size_of_a_screen(site: Site, tmp_path: Path) -> None:
    page = open_page(site, lesson="4", t="10")
    with page.expect_download() as saving:
        page.get_by_role("button", name="Picture").click()
    path = tmp_path / "picture.png"
    saving.value.save_as(path)
    header = path.read_bytes()[:24]
    assert header.startswith(b"\x89PNG")
    assert int.from_bytes(header[16:20]) > 1920


def test_a_link_that_loses_a_message_gets_no_settings_from_its_lesson(site: Site) -> None:
    """Another setting would change the numbers of the messages."""
    query = {"clients": "1", "leader": "1", "duration_ms": "4", "one_request": "true"}
    page = open_page(site, lesson="1", **query, lose="jpaxos 70", t="1")
    expect(page.get_by_label("Hosts")).to_have_value("3")
    expect(page).not_to_have_url(re.compile("accept_to"))


@pytest.mark.long
def test_arrow_keys_go_from_message_to_message(site: Site) -> None:
    page = open_page(site, lesson="1", clients="1", leader="1", duration_ms="4", t="0")
    sentence = page.locator(".says").first
    page.keyboard.press("Tab")
    page.locator(".on").focus()
    page.keyboard.press("ArrowRight")
    expect(sentence).to_have_text(re.compile(r"Phase 2a: host 1 .* all others.* 1\.0 kB each"))
    page.keyboard.press("ArrowLeft")
    expect(sentence).to_have_text(re.compile(r"^Requests .*host 1\b.* 1\.0 kB"))


@pytest.mark.long
def test_messages_from_all_hosts_to_all_others_list_no_hosts(site: Site) -> None:
    page = site.open("/playground", lesson="4", protocols="spaxos", t="0")
    wait_for_whole_play(page)
    page.locator(".on").focus()
    said = []
    for _ in range(4):
        page.keyboard.press("ArrowRight")
        said.append(page.locator(".says").inner_text())
    assert re.search(r"Every host acknowledges\D*all others", " ".join(said))


@pytest.mark.parametrize(
    ("protocol", "facts"),
    [("jpaxos", "host 1 .*Prepare.* ballot 1 "), ("raft", "Host 1 .*RequestVote.* term 1 ")],
)
@pytest.mark.long
def test_an_election_names_its_ballot_or_term(site: Site, protocol: str, facts: str) -> None:
    page = site.open("/playground", lesson="raft", protocols=protocol, t="30.5")
    expect(page.locator(".says")).to_have_text(re.compile(f"{facts}.*host 0 is lost"))


@pytest.mark.long
def test_the_queue_of_a_host_is_not_wider_than_the_host(site: Site) -> None:
    page = open_page(site, lesson="2", hosts="7", clients="48", request_bytes="4000", t="60")
    for host in page.locator(".stage").last.locator(".host").all():
        queue, box = (host.locator(each).first.bounding_box() for each in (".note", ".box"))
        assert queue is not None
        assert box is not None
        assert box["x"] <= queue["x"]
        assert queue["x"] + queue["width"] <= box["x"] + box["width"]


def test_a_simulation_is_saved_as_one_file_that_works_offline(site: Site, tmp_path: Path) -> None:
    page = open_page(site, lesson="2", clients="12", network_mbit_s="16", duration_ms="40")
    with page.expect_download() as saving:
        page.get_by_role("button", name="Save").click()
    path = tmp_path / "play.html"
    saving.value.save_as(path)
    page.goto(path.as_uri())
    expect(page.locator(".stage")).to_have_count(2)
    page.get_by_role("slider").press("End")
    expect(page.locator(".clock")).to_have_text("40.0 of 40 ms")
    expect(page.locator(".answered b").first).not_to_have_text("0")


@pytest.mark.long
def test_invalid_settings_are_explained(site: Site) -> None:
    page = site.open("/playground", lesson="1", hosts="4")
    expect(page.get_by_role("alert")).to_contain_text("hosts must be 3, 5 or 7")
    site.errors.clear()  # The browser reports the refused request.


@pytest.mark.long
def test_a_test_case_plays_message_by_message(site: Site) -> None:
    page = site.open("/playground", protocol="jpaxos", replicas="5", faults="views", seed="3")
    expect(page.get_by_role("heading", level=1)).to_have_text("Seed 3 of JPaxos passes all checks")
    expect(page.locator(".stage")).to_have_count(1)
    page.get_by_role("button", name="Forward").click()
    expect(page.locator(".says")).not_to_be_empty()


def test_an_unknown_test_case_is_explained(site: Site) -> None:
    page = site.open("/playground", protocol="zab", seed="3")
    expect(page.get_by_role("alert")).to_contain_text("no test case")


@pytest.mark.long
def test_a_link_to_a_lesson_has_its_settings(site: Site) -> None:
    page = open_page(site, lesson="2")
    expect(page.get_by_label("Clients")).to_have_value("24")
    expect_playing(page)


@pytest.mark.long
def test_a_rejected_change_is_undone(site: Site) -> None:
    page = open_page(site, lesson="4", leader="4", t="0")
    page.get_by_role("button", name="Settings").click()
    page.get_by_label("Hosts").select_option("3")
    expect(page.get_by_role("alert")).to_contain_text("leader")
    expect(page.get_by_label("Hosts")).to_have_value("5")
    site.errors.clear()  # The browser reports the refused request.


MOVE_SLIDER = """
() => {
    let changes = 0;
    const replace = history.replaceState.bind(history);
    history.replaceState = (...all) => {
        changes += 1;
        replace(...all);
    };
    const slider = document.querySelector(".timeline input");
    for (let time = 1; time <= 200; time += 1) {
        slider.value = time / 100;
        slider.dispatchEvent(new Event("input"));
    }
    return new Promise((resolve) => setTimeout(() => resolve(changes), 1000));
}
"""


@pytest.mark.long
def test_a_moved_slider_changes_the_address_once(site: Site) -> None:
    """Safari throws an error after a hundred changes in 10 s."""
    page = open_page(site, lesson="1", t="1")
    assert page.evaluate(MOVE_SLIDER) == 1
    expect(page).to_have_url(re.compile(r"t=2\.00"))
