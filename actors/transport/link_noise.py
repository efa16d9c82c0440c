"""Models what a real network adds to the delay of messages: jitter, and lost packets.

As over TCP, a lost message is only late. If another message follows it, the receiver reports the
gap, and the retransmission costs a round trip. If nothing follows, a timer has to expire first. So
the delay of a lost message is known only later, and is passed to a callback.

The caller must deliver in order, so whatever is sent after a late message is late, too.
"""

import random
from collections.abc import Callable, Hashable

from actors.protocols.config import Config

RETRANSMIT_S = 0.2
"""The minimum retransmission timeout of TCP on Linux."""

Deliver = Callable[[float], object]
"""Sends a message with this additional delay, in seconds."""


class LinkNoise:
    """Draws the additional delays of messages between machines, for some links.

    `call_later` calls a function after a delay in seconds.
    """

    def __init__(
        self,
        config: Config,
        rng: random.Random,
        call_later: Callable[[float, Callable[[], None]], object],
    ) -> None:
        self.is_on = bool(config.jitter_ms or config.loss_fraction)
        self._jitter_s = config.jitter_ms / 1e3
        self._loss = config.loss_fraction
        self._network_delay_s = config.network_delay_ms / 1e3
        self._random = rng
        self._call_later = call_later
        self._lost: dict[Hashable, list[tuple[float, Deliver]]] = {}
        """By link, the lost messages that are not retransmitted yet, as (round trip, deliver)."""

    def send(self, link: Hashable, distance_s: float, deliver: Deliver) -> None:
        """Call `deliver` with the additional delay of a message, as soon as that is known.

        `distance_s` is the one-way delay between the regions of the link's ends.
        """
        if self._is_lost():
            lost = self._lost.setdefault(link, [])
            lost.append((2 * (distance_s + self._network_delay_s), deliver))
            if len(lost) == 1:  # The first loss starts the timer.
                self._call_later(RETRANSMIT_S, lambda: self._resend(link, lost))
        else:
            self._resend(link, self._lost.get(link))  # This message reveals earlier losses.
            deliver(self._jitter())

    def _resend(self, link: Hashable, lost: list[tuple[float, Deliver]] | None) -> None:
        """Send lost messages again, unless that has happened already."""
        if lost is None or self._lost.get(link) is not lost:
            return
        del self._lost[link]
        for round_trip_s, deliver in lost:
            delay_s = round_trip_s
            while self._is_lost():  # Only the timer reveals that a message is lost again.
                delay_s += RETRANSMIT_S + round_trip_s
            deliver(delay_s + self._jitter())

    def _is_lost(self) -> bool:
        return self._random.random() < self._loss

    def _jitter(self) -> float:
        return self._random.expovariate(1 / self._jitter_s) if self._jitter_s else 0.0
