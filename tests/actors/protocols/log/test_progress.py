"""A replica has acknowledged what it reports as executed, unless its votes trail that report."""

from actors.protocols.log.progress import Progress


def test_a_vote_alone_acknowledges_nothing() -> None:
    progress = Progress(executed=3)
    progress.record_vote(9, expires_at=1)
    assert progress.acknowledged(0) == 3


def test_late_votes_mark_the_position_until_they_stop() -> None:
    progress = Progress(executed=100)
    progress.record_vote(9, expires_at=1)
    progress.record_vote(9, expires_at=2)  # A duplicate.
    assert [progress.acknowledged(now) for now in (0.5, 1.5)] == [10, 100]


def test_the_report_counts_if_votes_take_another_route() -> None:
    progress = Progress()
    progress.record_vote(0, expires_at=1)
    progress.executed = 100
    assert progress.acknowledged(0) == 100
