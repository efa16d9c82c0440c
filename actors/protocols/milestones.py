"""The milestones of a request, from which its latency breakdown is computed.

Shared code reports each batch that passes a milestone to the node's `Tracer`. A node can only write
to its tracer, so tracing never changes what it does. The runtime adds the clock and the sampling
(`actors.runtime.tracing`).
"""

from typing import Final, Protocol, runtime_checkable

import numpy as np
from numpy.typing import NDArray

from actors.protocols.types import ReplicaId

Milestone = int
"""One of the constants below. Looking up an enum member would be too slow for the hot path."""

DUE: Final = 0
"""An open-loop request arrives. A closed-loop request is due when it is first sent."""
SENT: Final = 1
"""The client sends or retransmits the request."""
ADMITTED: Final = 2
"""A host admits the client's first attempt."""
RETRY_ADMITTED: Final = 3
"""A host admits a retransmission, because the request is not pending there."""
READ_RECEIVED: Final = 4
"""A replica receives any attempt of a read that bypasses the log."""
BATCHED: Final = 5
"""The host proposes or disseminates the request's batch, or starts to determine a read index."""
STABLE: Final = 6
"""The host learns that the batch is stable."""
DECIDED: Final = 7
"""The host learns that the batch is decided, or learns the read index."""
REPLIED: Final = 8
"""The host has the reply ready to send."""
ANSWERED: Final = 9
"""The client receives a reply."""
READ_REDIRECTED: Final = 10
"""A replica drops a read, and sends its client to the leader."""


class Tracer:
    """Receives the milestones of one node. This base class discards them."""

    def mark(
        self, milestone: Milestone, batch: bytes, host: ReplicaId = 0, at: float | None = None
    ) -> None:
        """Record that an encoded `RequestBatch` passes a milestone, by default here and now.

        Clients give both the `host` at the other end, and the time `at` that their latency uses.
        """

    def mark_due(
        self,
        clients: NDArray[np.uint32],
        sequences: NDArray[np.uint32],
        due_at: NDArray[np.float64],
    ) -> None:
        """Record when the open-loop requests that were just sent had arrived. Keeps the arrays."""


NO_TRACER: Final = Tracer()


@runtime_checkable
class Traceable(Protocol):
    """A node that reports milestones."""

    def attach_tracer(self, tracer: Tracer) -> None:
        """Report all further milestones to `tracer`."""
