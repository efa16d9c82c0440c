"""Slows a leader down, so that its preferred successor can catch up behind a saturated uplink.

TCP gives a returning follower the same share of the uplink as the others. It then receives the log
as fast as the log grows, and its lag never shrinks. So the leader proposes at a lower rate for as
long as that helps. The rate is in bytes, because fewer proposals would only make larger batches.
"""

from math import inf
from typing import NamedTuple

from actors.protocols.log.consensus import Consensus
from actors.protocols.log.flow_control import CATCH_UP_SHARE
from actors.protocols.log.progress import Progress


class _Sample(NamedTuple):
    at: float
    proposed_bytes: int
    lag_bytes: float


class Slowdown:
    """Sets a leader's `proposed_bytes_max`, from one `review` of a follower's lag to the next."""

    def __init__(self, consensus: Consensus, follower: Progress) -> None:
        self._consensus, self._follower = consensus, follower
        self._last: _Sample | None = None
        self._earlier_lag_bytes = inf  # At the review before `_last`, during a slowdown.
        self._bytes_per_s = inf

    @property
    def is_on(self) -> bool:
        """Whether the leader's rate is limited."""
        return self._bytes_per_s < inf

    def review(self, now: float) -> None:
        """Start if the lag has been steady since the last review. Stop unless it then shrinks."""
        consensus, last = self._consensus, self._last
        acknowledged = self._follower.acknowledged(now)
        lag_bytes = consensus.bytes_from(acknowledged)
        self._last = _Sample(now, consensus.proposed_bytes, lag_bytes)
        if last is None:
            return
        proposed_bytes = consensus.proposed_bytes - last.proposed_bytes
        # If the lag changes by more than this, the follower is too slow, or needs no help.
        spared_bytes = (1 - CATCH_UP_SHARE) * proposed_bytes
        is_steady = last.lag_bytes - spared_bytes < lag_bytes < last.lag_bytes + spared_bytes
        # An idle leader has bandwidth to spare, and a lag of two round trips is normal.
        is_crowded_out = 0 < 2 * consensus.open_instances < consensus.next_instance - acknowledged
        if self.is_on:
            # Acknowledgements arrive in bursts, so compare across two periods.
            if lag_bytes < self._earlier_lag_bytes:
                self._earlier_lag_bytes = last.lag_bytes
            else:
                self.stop()
        elif is_steady and is_crowded_out:
            self._bytes_per_s = CATCH_UP_SHARE * proposed_bytes / (now - last.at)

    def allow_until(self, until: float) -> None:
        """Let the leader propose what its rate permits up to that time."""
        if self._last is not None and self.is_on:
            allowed_bytes = self._bytes_per_s * (until - self._last.at)
            self._consensus.proposed_bytes_max = self._last.proposed_bytes + allowed_bytes

    def stop(self) -> None:
        """Return to full speed."""
        self._last = None
        self._earlier_lag_bytes = self._bytes_per_s = self._consensus.proposed_bytes_max = inf
