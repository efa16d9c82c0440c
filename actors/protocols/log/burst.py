"""Decides how many responses a lagging replica gets for each round trip.

With one response for each round trip, a distant replica never catches up. With a fixed large
number, a slow link is blocked for seconds, and the proposals of a leader wait behind them. So a
transfer goes in *bursts*, whose length follows the link:

- The first burst is a single response. Its time is about one round trip.
- Each further burst is sized to take `ROUND_TRIPS` times as long as the quickest one. So the link
  is busy for three quarters of the time, and other messages wait for about three round trips.
- After a loss, the next burst is a single response again.
"""

from math import inf

from actors.protocols.config import Config

ROUND_TRIPS = 4
"""How many round trips a burst should take. A burst also grows by this factor at most."""

RESPONSES_MAX = 128
"""The longest burst, which has 32 MiB by default."""


def responses_max(config: Config) -> int:
    """Return the length of the longest burst. It fills at most half of a send queue."""
    responses_fitting = config.queue_bytes_max // 2 // max(1, config.response_bytes_max)
    return max(1, min(RESPONSES_MAX, responses_fitting))


class Burst:
    """The length of the next burst of one transfer."""

    def __init__(self, config: Config) -> None:
        self.responses = 1
        """The number of responses in the next burst. Each has about `response_bytes_max`."""
        self._responses_max = responses_max(config)
        self._quickest_s = inf
        self._began_at: float | None = None

    def begin(self, now: float) -> None:
        """Record that a burst was requested or sent."""
        self._began_at = now

    def end(self, now: float) -> None:
        """Record that the burst has arrived, and choose the length of the next one."""
        if self._began_at is None:
            return
        elapsed_s = now - self._began_at
        self._began_at = None
        # A burst of one response replaces the quickest time, even if it is slower. That time may be
        # too short, because a late duplicate may have ended its burst early.
        if self.responses == 1 or elapsed_s < self._quickest_s:
            self._quickest_s = elapsed_s
        growth: float = ROUND_TRIPS
        if elapsed_s > 0:
            growth *= self._quickest_s / elapsed_s
        self.responses = max(1, min(round(self.responses * growth), self._responses_max))

    def reset(self) -> None:
        """Start with a single response, for a new transfer or after a loss."""
        self.responses = 1
        self._began_at = None
