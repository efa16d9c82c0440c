"""A node's marks as it has recorded them. Sampling them is left to the driver, after the run."""

import struct
from copy import copy
from typing import NamedTuple

import numpy as np
from numpy.typing import ArrayLike

from actors.protocols.request_batch import U32, U32s
from actors.protocols.types import NodeId
from actors.runtime.tracing.priority_sample import PrioritySample
from actors.runtime.tracing.trace import Marks, Trace, request_ids

MARK = struct.Struct("<8sbhd")
"""An encoded mark: the client and sequence as in a batch, then the milestone, host and time."""

_ROW = np.dtype(
    [("client", U32), ("sequence", U32), ("milestone", "i1"), ("host", "<i2"), ("at", "<f8")]
)


class RawTrace(NamedTuple):
    """A snapshot of a tracer."""

    node: NodeId
    sample: PrioritySample
    """The marks that are older than the backlog."""
    backlog: tuple[bytes, ...]
    """Blocks of encoded marks, oldest first."""
    client_share: float
    started_at: float

    def sampled(self) -> Trace:
        """Return the sample of all marks. This takes milliseconds, so no measured node calls it."""
        sample = copy(self.sample)
        for block in self.backlog:
            sample.add(decode_marks(block), self.client_share)
        return Trace(
            self.node, *sample.contents(), sample.threshold_s, sample.client_share, self.started_at
        )


def encode_marks(
    clients: U32s, sequences: U32s, milestones: ArrayLike, hosts: ArrayLike, times: ArrayLike
) -> bytes:
    """Return one `MARK` per request."""
    rows = np.empty(len(clients), _ROW)
    rows["client"], rows["sequence"] = clients, sequences
    rows["milestone"], rows["host"], rows["at"] = milestones, hosts, times
    return rows.tobytes()


def decode_marks(block: bytes) -> Marks:
    """Return the table of a block of encoded marks."""
    rows = np.frombuffer(block, _ROW)
    requests = request_ids(rows["client"], rows["sequence"])
    return Marks(requests, rows["milestone"], rows["host"], rows["at"])
