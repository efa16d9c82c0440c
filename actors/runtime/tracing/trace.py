"""The milestones that a node has recorded, and the hashes by which all nodes sample alike."""

from collections.abc import Sequence
from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray

from actors.protocols.clients.arrivals import Floats
from actors.protocols.request_batch import U32, Rows, U32s
from actors.protocols.types import NodeId

RequestIds = NDArray[np.uint64]
"""The client in the high 32 bits, and the sequence number in the low ones."""

CLIENT_PERIOD = 1 << 16
"""`is_traced` depends only on a client's id modulo this, so a small table can replace it."""


class Marks(NamedTuple):
    """A table with one row per request and milestone that it has passed."""

    request: RequestIds
    milestone: NDArray[np.int8]
    host: NDArray[np.int16]
    """The host that passed the milestone. For a client, the host at the other end."""
    at: Floats

    def take(self, rows: Rows) -> Marks:
        """Return the chosen rows, by index or by mask."""
        return Marks._make(column[rows] for column in self)

    @staticmethod
    def concatenate(parts: Sequence[Marks]) -> Marks:
        """Join any number of tables."""
        return Marks._make(map(np.concatenate, zip(NO_MARKS, *parts, strict=True)))


NO_MARKS = Marks(np.empty(0, np.uint64), np.empty(0, np.int8), np.empty(0, np.int16), np.empty(0))


class Trace(NamedTuple):
    """The sample of one incarnation of a node."""

    node: NodeId
    marks: Marks
    priorities_s: Floats
    """The priority of each mark's request."""
    threshold_s: float
    """Requests up to this priority were dropped."""
    client_share: float
    """The share of the clients that were traced to the end."""
    started_at: float = 0.0
    """For a client actor, when its first time bin began."""
    clock_error_s: float = 0.0
    """The error bound of the times, if they were converted from another clock."""


def request_ids(clients: U32s, sequences: U32s) -> RequestIds:
    """Return the id of each request."""
    return clients.astype(np.uint64) << np.uint64(32) | sequences


def clients_of(requests: RequestIds) -> U32s:
    """Return the client of each request."""
    return (requests >> np.uint64(32)).astype(U32)


def is_traced(clients: U32s, share: float) -> NDArray[np.bool_]:
    """Return which clients belong to the traced `share`. A smaller share selects a subset.

    Fibonacci hashing spreads them evenly over the ids, and so over client actors and hosts.
    """
    return clients * np.uint32(0x9E37 * CLIENT_PERIOD) < np.uint32(share * 0xFFFF_FFFF)


def uniform_hash(requests: RequestIds) -> Floats:
    """Return a pseudo-random number in (0, 1] for each request, by SplitMix64's multipliers."""
    mixed = (requests ^ requests >> np.uint64(30)) * np.uint64(0xBF58_476D_1CE4_E5B9)
    mixed = (mixed ^ mixed >> np.uint64(27)) * np.uint64(0x94D0_49BB_1331_11EB)
    return ((mixed >> np.uint64(32)).astype(np.float64) + 1) / 2**32
