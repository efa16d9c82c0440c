"""Smooths the byte counter of a network card that refreshes it only once per second.

Broadcom's tg3 and bnxt_en, and Aquantia's atlantic, do so. The difference between two readings then
depends on where the refreshes fall. Only the time from one change to another gives the true rate.
"""

REFRESH_S_MAX = 1.2
"""A counter that has not changed for this long has had nothing to count."""

LIVE_INTERVAL_S_MAX = 0.5
"""A counter that has once changed twice within this time follows each packet."""


class SmoothedCounter:
    """A counter that grows between refreshes, at the rate of its latest change.

    A *live* counter, which follows each packet, is passed on unchanged.
    """

    def __init__(self, reading: float, now_s: float) -> None:
        self._reading = self._total = reading
        self._read_at_s = self._changed_at_s = now_s
        self._has_changed = self._is_live = False
        self._rate_per_s = 0.0

    def total(self, reading: float, now_s: float) -> float:
        """Return the count, given a new reading. It never decreases, even if the card is reset."""
        interval_s = now_s - self._changed_at_s
        if reading != self._reading and interval_s > 0:
            self._is_live |= self._has_changed and interval_s <= LIVE_INTERVAL_S_MAX
            self._rate_per_s = (reading - self._reading) / interval_s
            self._reading, self._changed_at_s, self._has_changed = reading, now_s, True
        elif interval_s > REFRESH_S_MAX:
            self._rate_per_s, self._changed_at_s = 0.0, now_s - REFRESH_S_MAX
        estimate = self._total + self._rate_per_s * (now_s - self._read_at_s)
        self._total = max(self._total, reading if self._is_live else estimate)
        self._read_at_s = now_s
        return self._total
