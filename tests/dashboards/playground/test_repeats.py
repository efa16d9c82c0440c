"""Messages that are only repeated for a silent host are not narrated again and again."""

from pathlib import Path

from tests.dashboards.app.browsing import Site

EVERY_CAPTION = Path(__file__).with_name("every_caption.js").read_text()


def test_after_the_only_reply_a_crash_causes_no_lost_request_and_no_acknowledgements(
    site: Site,
) -> None:
    page = site.open("/playground", lesson="1", faults="8ms kill host 1", duration_ms="120")
    page.wait_for_selector("[aria-busy=false] .save:enabled", state="attached")
    shown = page.evaluate(EVERY_CAPTION, [ms + 0.25 for ms in range(9, 120)])
    said = {says for _story, says, _drawn in shown["captions"]}
    assert any("Prepare" in text for text in said), "the election is still narrated"
    assert any("answered" in text for text in said), "the client's probe is explained"
    assert not any("acknowledge" in text or "Requests go" in text for text in said)
