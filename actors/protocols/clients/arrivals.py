"""Decides when clients send requests: in a closed or in an open loop.

In a closed loop, each client sends its next request when it receives a reply. In an open loop,
requests arrive as a Poisson process. Each request takes a free client, or waits for one. Its
latency starts when it arrives, so that it includes this wait.
"""

from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray

from actors.protocols.request_batch import U32, U32s

Floats = NDArray[np.float64]

PREFETCH = 4096
"""How many arrival times are sampled at once."""


class ReadyClients(NamedTuple):
    """Clients that send now, and when their requests arrived: a time for each, or one for all."""

    clients: U32s
    since: Floats | float


class ClosedLoop:
    """Each client sends its next request immediately."""

    next_arrival_at = float("inf")
    queued_requests = 0
    queued_since: Floats = np.empty(0)

    def __init__(self) -> None:
        self._free: U32s = np.empty(0, U32)

    def start(self, clients: U32s, now: float) -> None:  # noqa: ARG002 - as the protocol requires.
        """Start with all clients free."""
        self._free = clients

    def release(self, clients: U32s) -> None:
        """Mark clients as free that have received their replies."""
        assert not len(self._free), "all free clients have sent"
        self._free = clients

    def take_ready(self, now: float) -> ReadyClients:
        """Return all free clients."""
        free, self._free = self._free, self._free[:0]
        return ReadyClients(free, now)


class OpenLoop:
    """Requests arrive at `rate_rps` on average. `rng` samples the times between them.

    The clients look for new arrivals at most once in `tick_s`, and send them together.
    """

    def __init__(self, rate_rps: float, rng: np.random.Generator, tick_s: float) -> None:
        self._tick_s = tick_s
        self._mean_s = 1.0 / rate_rps
        self._rng = rng
        self._in_turn: U32s = np.empty(0, U32)
        """The free clients that get the next requests, in this order."""
        self._released: list[U32s] = []
        """The other free clients. Their turn comes when `_in_turn` is used up."""
        self._free_count = 0
        self._arrivals: Floats = np.empty(0)  # Sampled, but not sent yet.
        self._arrived = 0  # How many of them have arrived.
        self._last_polled_at = 0.0

    def start(self, clients: U32s, now: float) -> None:
        """Start with all clients free. The first request arrives after `now`."""
        self.release(clients)
        self._arrivals = self._sample_arrivals(now)
        self._last_polled_at = now

    def release(self, clients: U32s) -> None:
        """Mark clients as free that have received their replies."""
        self._released.append(clients)
        self._free_count += len(clients)

    def take_ready(self, now: float) -> ReadyClients:
        """Return a free client for each request that has arrived, as long as there are any."""
        self._last_polled_at = now
        while self._arrivals[-1] <= now:
            self._arrivals = np.concatenate(
                (self._arrivals, self._sample_arrivals(self._arrivals[-1]))
            )
        self._arrived = int(np.searchsorted(self._arrivals, now, "right"))
        count = min(self._arrived, self._free_count)
        since, self._arrivals = self._arrivals[:count], self._arrivals[count:]
        self._arrived -= count
        return ReadyClients(self._take(count), since)

    @property
    def next_arrival_at(self) -> float:
        """When the next request arrives, at least a tick after the last poll."""
        return max(float(self._arrivals[self._arrived]), self._last_polled_at + self._tick_s)

    @property
    def queued_requests(self) -> int:
        """Requests that have arrived and wait for a free client."""
        return self._arrived

    @property
    def queued_since(self) -> Floats:
        """When each of `queued_requests` arrived."""
        return self._arrivals[: self._arrived]

    def _sample_arrivals(self, after: float) -> Floats:
        return after + np.cumsum(self._rng.exponential(self._mean_s, PREFETCH))

    def _take(self, count: int) -> U32s:
        """Return the next free clients. They take turns in the order of their ids.

        Neighbouring ids belong to different hosts. In the order of their replies, the clients of
        one host would bunch more with each turn, and that host would get its requests in bursts.
        """
        self._free_count -= count
        if count > len(self._in_turn):
            next_turn = np.sort(np.concatenate(self._released))
            self._in_turn = np.concatenate((self._in_turn, next_turn))
            self._released.clear()
        taken, self._in_turn = self._in_turn[:count], self._in_turn[count:]
        return taken


ArrivalProcess = ClosedLoop | OpenLoop
"""Call `take_ready` after each `release`, and at `next_arrival_at`. Times are in seconds."""
