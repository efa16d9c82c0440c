"""Decides how many responses a lagging replica gets for each round trip.

With one response for each round trip, a distant replica never catches up. With a fixed large
number, a slow link is blocked for seconds, and the proposals of a leader wait behind them. So a
transfer goes in *bursts*, whose length follows the link:

- The first burst is a single response. It takes a round trip and the time of one response.
- Longer bursts show the time of a response. Each is sized so that its responses take `ROUND_TRIPS`
  round trips of the idle link. So they can fill three quarters of a distant link.
- Other traffic makes responses take longer, and so shortens the bursts. On a near link they are one
  or two responses, behind which the requests of clients hardly wait.
- A burst is never empty, so a transfer always gets a share of the link.
- After a loss, the next burst is a single response again. Its time is not measured, because the
  answer to the earlier request may end it (Karn's rule).
"""

from collections import deque
from math import inf

from actors.protocols.config import Config

ROUND_TRIPS = 3
"""How many round trips the responses of a burst should take."""

GROWTH_MAX = 4
"""By which factor a burst may be longer than the one before."""

RESPONSES_MAX = 512
"""The longest burst, which has 32 MiB by default."""

SINGLES_KEPT = 64
"""How many single responses are kept. The quickest is the baseline for an idle link.

It must expire, because a late duplicate may have ended its burst early.
"""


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
        self._singles_s: deque[float] = deque(maxlen=SINGLES_KEPT)
        self._began_at: float | None = None

    def begin(self, now: float, *, is_repeated: bool = False) -> None:
        """Record that a burst was requested or sent."""
        self._began_at = None if is_repeated else now

    def end(self, now: float) -> None:
        """Record that the burst has arrived, and choose the length of the next one."""
        if self._began_at is None:
            return
        elapsed_s = now - self._began_at
        self._began_at = None
        if self.responses == 1:
            # Only a longer burst can tell the round trip from the time of a response.
            wanted: float = 2 if self._singles_s else GROWTH_MAX
            self._singles_s.append(elapsed_s)
        else:
            wanted = self._fitting(elapsed_s)
        longest = min(GROWTH_MAX * self.responses, self._responses_max)
        self.responses = max(1, round(min(wanted, longest)))

    def _fitting(self, elapsed_s: float) -> float:
        """Return how many responses take `ROUND_TRIPS`, by the time of the last burst."""
        single_s = min(self._singles_s)
        response_s = (elapsed_s - single_s) / (self.responses - 1)
        if response_s <= 0:
            return inf
        return ROUND_TRIPS * (single_s - response_s) / response_s

    def reset(self) -> None:
        """Start with a single response, for a new transfer or after a loss."""
        self.responses = 1
        self._singles_s.clear()
        self._began_at = None
