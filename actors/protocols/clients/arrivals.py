"""Decides when clients send requests: in a closed or in an open loop.

In an open loop, requests arrive as a Poisson process. Each request takes a free client, or waits
for one. Its latency starts when it arrives, so that it includes this wait.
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
        self._clients: U32s = np.empty(0, U32)
        self._is_free = bytearray()
        """1 for each of `_clients` that is free, else 0. A `bytearray` is quick to search."""
        self._next_in_turn = 0  # A position in `_clients`.
        self._free_count = 0
        self._arrivals: Floats = np.empty(0)  # Sampled, but not sent yet.
        self._arrived = 0  # How many of them have arrived.
        self._last_polled_at = 0.0

    def start(self, clients: U32s, now: float) -> None:
        """Start with all clients free. Their ids are consecutive. Requests arrive after `now`."""
        self._clients = clients
        self._is_free = bytearray(len(clients))
        self.release(clients)
        self._arrivals = self._sample_arrivals(now)
        self._last_polled_at = now

    def release(self, clients: U32s) -> None:
        """Mark clients as free that have received their replies."""
        np.frombuffer(self._is_free, np.bool_)[clients - self._clients[:1]] = True
        self._free_count += len(clients)

    def take_ready(self, now: float) -> ReadyClients:
        """Return a free client for each request that has arrived, as long as there are any."""
        self._last_polled_at = now
        while self._arrivals[-1] <= now:
            self._extend_arrivals()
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

    def _extend_arrivals(self) -> None:
        """Sample at least an eighth more arrivals, so that a long backlog is rarely copied."""
        blocks = [self._arrivals]
        # Blocks have a fixed size, or the rounding of the times would depend on the backlog.
        for _ in range(1 + len(self._arrivals) // (8 * PREFETCH)):
            blocks.append(self._sample_arrivals(blocks[-1][-1]))
        self._arrivals = np.concatenate(blocks)

    def _sample_arrivals(self, after: float) -> Floats:
        return after + np.cumsum(self._rng.exponential(self._mean_s, PREFETCH))

    def _take(self, count: int) -> U32s:
        """Return the next free clients. They take turns by their ids, and a busy one is skipped.

        Neighbouring ids belong to different hosts. In the order of their replies, the clients of
        one host would bunch more with each turn, and that host would get its requests in bursts.
        """
        taken: list[U32s] = []
        self._free_count -= count
        while count:
            start, stop = self._next_free_range(count)
            self._is_free[start:stop] = bytes(stop - start)
            self._next_in_turn = stop
            taken.append(self._clients[start:stop])
            count -= stop - start
        return np.concatenate(taken) if taken else np.empty(0, U32)

    def _next_free_range(self, count_max: int) -> tuple[int, int]:
        """Return the positions of the next free clients, up to the first that is busy."""
        start = self._is_free.find(1, self._next_in_turn)
        if start < 0:  # The next turn begins.
            start = self._is_free.index(1)
        stop = min(start + count_max, len(self._is_free))
        first_busy = self._is_free.find(0, start, stop)
        return start, stop if first_busy < 0 else first_busy


class OpenLoopAfterLoading(OpenLoop):
    """An open loop that begins once its clients have loaded the store.

    `loading` is the number of loading requests of each client. They are sent at up to `rate_rps`.
    Loading may be slower than that, and the arrivals that queue up meanwhile are dropped.
    """

    def __init__(
        self, rate_rps: float, rng: np.random.Generator, tick_s: float, loading: NDArray[np.int64]
    ) -> None:
        super().__init__(rate_rps, rng, tick_s)
        self._releases_left = loading + 1  # `start` releases each client once.
        self._loading_count = len(loading)

    def release(self, clients: U32s) -> None:
        """Hold back the clients that have finished loading, until the last one has."""
        if self._loading_count:
            positions = clients - self._clients[:1]
            self._releases_left[positions] -= 1
            still_loading = clients[self._releases_left[positions] > 0]
            self._loading_count -= len(clients) - len(still_loading)
            clients = still_loading if self._loading_count else self._clients
            if not self._loading_count:
                self._arrivals, self._arrived = self._arrivals[self._arrived :], 0
        super().release(clients)


ArrivalProcess = ClosedLoop | OpenLoop
"""Call `take_ready` after each `release`, and at `next_arrival_at`. Times are in seconds."""
