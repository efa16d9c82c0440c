"""Retries back off exponentially, up to a limit, until there is progress."""

from itertools import pairwise

import pytest

from actors.protocols.log.backoff import (
    MAX_BACKOFF_TICKS,
    ExponentialBackoff,
    ResendDelay,
)


def attempts(backoff: ExponentialBackoff, ticks: int) -> list[int]:
    """Return the ticks at which a query is sent."""
    found = []
    for tick in range(1, ticks + 1):
        if backoff.tick():
            backoff.record_attempt()
            found.append(tick)
    return found


def test_intervals_double_up_to_a_limit() -> None:
    found = attempts(ExponentialBackoff(), 100)
    assert found[:5] == [1, 2, 4, 8, 16]
    waits = {later - sooner for sooner, later in pairwise(found[4:])}
    assert waits == {MAX_BACKOFF_TICKS}


def test_progress_resets_the_backoff() -> None:
    backoff = ExponentialBackoff()
    attempts(backoff, 20)
    backoff.reset()
    assert backoff.attempts == 0
    assert attempts(backoff, 4) == [1, 2, 4]


def test_a_query_between_ticks_waits_at_least_one_full_interval() -> None:
    backoff = ExponentialBackoff()
    backoff.record_attempt(between_ticks=True)
    assert attempts(backoff, 5) == [2, 4]


def test_attempts_are_counted() -> None:
    backoff = ExponentialBackoff()
    attempts(backoff, 8)
    assert backoff.attempts == 4


def test_a_lost_message_delays_only_the_copies_of_the_next_one() -> None:
    """Its answer may have been slow. That of the next one shows that it was not."""
    delay = ResendDelay(min_s=0.2)
    copy = delay.resend(delay.send(0.0), 0.2)
    delay.record_answer(copy, 0.21)
    following = delay.send(1.0)
    assert following.delay_s == 0.4
    delay.record_answer(following, 1.01)
    assert delay.send(2.0).delay_s == 0.2


def test_copies_never_wait_much_longer_than_answers_take() -> None:
    """Otherwise a leader would stay silent for long after a broken link is back."""
    delay, now = ResendDelay(min_s=0.1), 0.0
    for _ in range(100):
        copy = delay.send(now)
        now += 1.0
        delay.record_answer(copy, now)
    copy = delay.send(now)
    for _ in range(10):
        copy = delay.resend(copy, now)
    assert copy.delay_s == pytest.approx(6.0, rel=0.01)


def test_answers_that_take_as_long_as_all_copies_end_the_copies() -> None:
    """Counted from the last copy, they look quick. So each message was once sent again."""
    delay, now = ResendDelay(min_s=0.25), 0.0
    copies = 0
    for _ in range(50):
        sent_at, copy = now, delay.send(now)
        while copy.sent_at + copy.delay_s <= sent_at + 2.0:
            copy = delay.resend(copy, copy.sent_at + copy.delay_s)
            copies += 1
        now = sent_at + 2.0
        delay.record_answer(copy, now)
    assert copies < 25
