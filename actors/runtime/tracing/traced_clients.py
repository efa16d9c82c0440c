"""Chooses the clients that a node traces, so that tracing has a bounded cost per second.

- The share of traced clients only shrinks, and a smaller share is a subset of a larger one. So all
  nodes have traced the smallest share of any node from the start, without talking.
- After `t` seconds, the traced clients have about `SPARE_MARKS + MARKS_PER_S * t` marks at most.
- Accuracy comes first: `CLIENTS_PER_HOST_MIN` clients per host stay traced, even above that bound.
"""

import numpy as np

from actors.protocols.request_batch import U32
from actors.runtime.tracing.trace import CLIENT_PERIOD, is_traced

MARKS_PER_S = 4096
"""A request has about four marks on its host, so this is about 1,000 requests/s."""

SPARE_MARKS = 16_384
"""Gives short runs enough samples."""

CLIENTS_PER_HOST_MIN = 4


class TracedClients:
    """The traced share of `clients` clients, which are assigned to `hosts` hosts in turn."""

    def __init__(self, clients: int, hosts: int) -> None:
        self.share = 1.0
        self.table = bytearray([True]) * CLIENT_PERIOD
        """Whether a client is traced, by its id modulo `CLIENT_PERIOD`. It changes in place."""
        self._share_min = _smallest_share(clients, hosts)
        self._marks = 0.0  # Of the clients that are still traced.

    def charge(self, marks: int, elapsed_s: float) -> None:
        """Count new marks of traced clients, and halve their share until the bound holds."""
        self._marks += marks
        while self._marks > SPARE_MARKS + MARKS_PER_S * elapsed_s and self.share > self._share_min:
            self.share /= 2
            self._marks /= 2
            self.table[:] = is_traced(np.arange(CLIENT_PERIOD, dtype=U32), self.share).tobytes()


def _smallest_share(clients: int, hosts: int) -> float:
    """Return the smallest power of two that leaves each host enough traced clients, or 1."""
    traced, share = np.arange(min(clients, CLIENT_PERIOD), dtype=U32), 1.0
    while True:
        traced = traced[is_traced(traced, share / 2)]
        per_host = np.bincount(traced.astype(np.intp) % hosts, minlength=hosts)
        if per_host.min() < CLIENTS_PER_HOST_MIN:
            return share
        share /= 2
