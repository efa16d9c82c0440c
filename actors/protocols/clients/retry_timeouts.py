"""The retransmission timeouts of clients, and how many clients may retransmit at once.

A client waits for `client_timeout_ms`, and twice as long after each retry. It waits at least three
times as long as replies take on average. Both keep retries from overloading a system. The timeout
of RFC 6298 does not suit clients: latencies include elections, whose variation would inflate it.

Before the first replies, clients cannot know how long these take. So at each retry timer, no more
clients retransmit than got a reply since the one before, or `RETRIES_MIN`.
"""

import numpy as np
from numpy.typing import NDArray

from actors.protocols.config import WorkloadConfig
from actors.protocols.log.retransmission import BACKOFF_MAX
from actors.protocols.request_batch import U32, ClientIndex, U32s

RETRIES_MIN = 64
"""How many clients may retransmit together, even if nobody gets replies: about one batch."""

CHECKS_PER_TIMEOUT = 4
"""How often clients look for late replies. A timer for each client would cost too much."""


class RetryTimeouts:
    """The timeouts of the clients of one client actor."""

    def __init__(self, config: WorkloadConfig) -> None:
        self.shortest_s = config.client_timeout_ms / 1e3
        self.sent_at = np.zeros(config.clients)
        """When each client has last sent its request."""
        self._factors = np.ones(config.clients, np.int8)  # The backoff of each client: 1, 2, 4, ...
        self._reply_s = 0.0  # How long replies take on average.
        self._replies = 0  # Since the last retry timer.

    @property
    def timeout_s(self) -> float:
        """How long a host may be silent, and a client wait for its first reply."""
        return max(self.shortest_s, 3 * self._reply_s)

    def start(self, clients: ClientIndex, sent_at: float | NDArray[np.float64]) -> None:
        """Start the first timeouts of requests, from the time at which they were sent."""
        self.sent_at[clients] = sent_at
        self._factors[clients] = 1

    def record_replies(self, count: int, reply_s: float) -> None:
        """Record how many requests were answered, and how long one of them took."""
        # A moving average. The sample is capped, or a single outage would count as slow replies.
        self._reply_s += 0.1 * (min(reply_s, self.timeout_s) - self._reply_s)
        self._replies += count

    def find_late(self, is_waiting: NDArray[np.bool_], now: float, timeout_s: float) -> U32s:
        """Return which of the waiting clients may retransmit: those that have waited longest."""
        timeouts_s = np.maximum(self.shortest_s * self._factors, timeout_s)
        late = np.flatnonzero(is_waiting & (now - self.sent_at >= timeouts_s)).astype(U32)
        allowed = max(RETRIES_MIN, self._replies)
        if len(late) > allowed:
            late = late[np.argsort(self.sent_at[late], kind="stable")[:allowed]]
        return late

    def have_retried(self, clients: U32s) -> NDArray[np.bool_]:
        """Return which clients have retransmitted their requests after a timeout."""
        return self._factors[clients] > 1

    def back_off(self, clients: U32s) -> None:
        """Double the timeouts of clients, which retransmit their requests."""
        self._factors[clients] = np.minimum(2 * self._factors[clients], BACKOFF_MAX)

    def reset(self) -> None:
        """Begin with the shortest timeouts again, for another host."""
        self._factors[:] = 1

    def end_interval(self) -> None:
        """Begin to count replies again, at a retry timer."""
        self._replies = 0
