"""Retransmits messages with exponential backoff.

The owner of a query has a timer. The query is retransmitted after 1 tick, then after 2, 4 and 8
more, and from then on every 8. Progress resets the backoff.

A lost query therefore costs one tick. A response that is queued behind other traffic causes only a
few retransmissions.

Proposals and batches are large, and sent all the time. So `ResendDelay` adapts their timeout to the
round-trip time.
"""

from typing import NamedTuple

MAX_BACKOFF_TICKS = 8
"""The longest time between two attempts, in ticks."""


class ExponentialBackoff:
    """Decides at which ticks to repeat a query."""

    __slots__ = ("_ticks_left", "attempts")

    def __init__(self) -> None:
        self.reset()

    def reset(self) -> None:
        """Start again, after progress or for a new query."""
        self.attempts = 0
        """Queries sent since the last reset."""
        self._ticks_left = 1

    def tick(self) -> bool:
        """Count a tick; return whether to send the query now."""
        self._ticks_left -= 1
        return self._ticks_left <= 0

    def record_attempt(self, *, between_ticks: bool = False) -> None:
        """Count a query that was sent.

        With `between_ticks` it was sent shortly before a tick, so that tick does not count.
        """
        self._ticks_left = min(2**self.attempts, MAX_BACKOFF_TICKS) + between_ticks
        self.attempts += 1


RESEND_FACTOR_MAX = 8
"""The longest retransmission timeout, as a multiple of the configured minimum."""


class Transmission(NamedTuple):
    """The last transmission of a message that waits for its answer."""

    sent_at: float
    delay_s: float
    """The timeout until the next retransmission."""
    first_at: float
    """When the message was first sent."""
    is_repeated: bool = False
    """Whether this is a retransmission."""

    def is_due(self, now: float) -> bool:
        """Return whether to retransmit the message."""
        return now >= self.sent_at + self.delay_s  # The timer's sum: equally rounded.


class ResendDelay:
    """The retransmission timeout: three times the average wait for an answer.

    The timeout doubles with each retransmission. If a message was answered after one, its answer
    may have been slow. So the next message begins with the timeout that this one has reached, as in
    Karn's algorithm for TCP.

    If answers take long, retransmissions are at most `factor_max` times the shortest timeout apart,
    unless the last answer took longer. Nodes that serve clients need a low factor. Otherwise an
    outage would last much longer than its cause.
    """

    def __init__(self, min_s: float, factor_max: int = 2) -> None:
        self._min_s = min_s
        self._factor_max = factor_max
        self._answer_s = 0.0  # From the last transmission to the answer, on average.
        self._reached_s = 0.0
        self._waited_s = 0.0  # From the first transmission to the last answer, if retransmitted.

    @property
    def _shortest_s(self) -> float:
        """The shortest delay at present."""
        return max(self._min_s, 3 * self._answer_s)

    @property
    def next_s(self) -> float:
        """The delay with which the next message begins."""
        return max(self._shortest_s, self._reached_s)

    def send(self, now: float) -> Transmission:
        """Return the first transmission of a message."""
        return Transmission(now, self.next_s, first_at=now)

    def resend(self, last: Transmission, now: float) -> Transmission:
        """Return the next retransmission of a message."""
        longest_s = max(
            RESEND_FACTOR_MAX * self._min_s,
            self._factor_max * self._shortest_s,
            # The last answer may be to the first transmission, or an outage may have ended.
            1.25 * min(self._waited_s, RESEND_FACTOR_MAX * self._shortest_s),
        )
        delay_s = min(2 * last.delay_s, longest_s)
        return Transmission(now, delay_s, last.first_at, is_repeated=True)

    def record_answer(self, last: Transmission, now: float) -> None:
        """Learn from the answer to a message."""
        # An isolated leader does not retransmit. How long it was isolated must not count.
        answer_s = min(now - last.sent_at, last.delay_s)
        self._answer_s += 0.1 * (answer_s - self._answer_s)
        self._reached_s = last.delay_s if last.is_repeated else 0.0
        self._waited_s = now - last.first_at if last.is_repeated else 0.0
