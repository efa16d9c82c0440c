"""The phases of the latency breakdown. The list is closed, and the same for all protocols."""

from typing import Final, NamedTuple

import pandas as pd


class Phase(NamedTuple):
    """The time between two milestones of a request."""

    column: str
    label: str
    meaning: str
    """Where it begins and ends, and the waits that it includes."""
    hidden_wait: str = ""
    """A wait that can dominate the phase, although its label does not suggest it."""

    @property
    def full_label(self) -> str:
        """The label with the `hidden_wait`, for a legend."""
        return f"{self.label} + {self.hidden_wait}" if self.hidden_wait else self.label


PHASES = (
    Phase("phase_ms_client", "Client wait",
          "from when the request is due until the client sends the attempt that succeeds, "
          "including the wait for a free client, timeouts and redirects"),
    Phase("phase_ms_to_host", "To host",
          "from sending until the serving host reads the request, including the wait for its "
          "downlink and its CPU, and backpressure",
          "link/CPU queue"),
    Phase("phase_ms_batching", "Batching",
          "from reading until the request's batch is sent, including the wait for more requests "
          "and for a free slot in the window"),
    Phase("phase_ms_dissemination", "Dissemination",
          "from sending the batch until the serving host knows that it is stable, including link "
          "and CPU queues, disk syncs and retransmissions"),
    Phase("phase_ms_ordering", "Ordering",
          "from when the batch is stable, or else sent, until the host learns the decision, "
          "including link and CPU queues, disk syncs, retransmissions and, with dissemination, "
          "the wait for earlier slots"),
    Phase("phase_ms_execution", "In-order execution",
          "from the decision until the reply is ready, including the wait for earlier slots and "
          "missing payloads, as after a lost message, and for the execution thread",
          "wait for its turn"),
    Phase("phase_ms_to_client", "To client",
          "from when the reply is ready until the client has it, including the wait for the "
          "host's CPU, disk and uplink",
          "link/CPU queue"),
)  # fmt: skip
"""In the order in which a request passes them."""

PHASE_COLUMNS = tuple(phase.column for phase in PHASES)

ALL: Final = "all"
SLOWEST: Final = "slowest"
"""The values of `subset` in the table `phases`: all requests of a run, and its slowest 1%."""


def mean_phases(rows: pd.DataFrame) -> pd.Series[float]:
    """Return the mean of each phase over rows of the table `phases`; nan if there are none.

    Rows are weighted by their requests, so they should belong to one subset.
    """
    requests = rows["requests"].astype(float)
    phases_ms = rows[list(PHASE_COLUMNS)].astype(float)
    return phases_ms.mul(requests / requests.sum(), axis=0).sum(min_count=1)
