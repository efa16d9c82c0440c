"""The last request of each client. The pool of clients numbers it, and a router sends it."""

import numpy as np

from actors.protocols.execution.service import Workload
from actors.protocols.request_batch import U32, U32s


class LastRequests:
    """Arrays indexed by client id."""

    def __init__(self, client_actor: int, share: range, clients: int, workload: Workload) -> None:
        self.client_actor = client_actor
        self.workload = workload
        """Returns the command of a request."""
        self.share = slice(share.start, share.stop)
        """The clients of this client actor."""
        self.sequences: U32s = np.zeros(clients, U32)
        self.is_outstanding = np.zeros(clients, np.bool_)
        self.sent_at = np.zeros(clients)
        """When the request was first sent."""
        self.is_read = np.zeros(clients, np.bool_)
        """Whether the request needs no order."""
        self.groups = np.zeros(clients, np.int16)
        """The group that orders the request."""


def index_of(clients: U32s) -> U32s | slice:
    """Return an index for the rows of `clients`. For one client it is a slice, which is faster."""
    return slice(client := clients.item(), client + 1) if len(clients) == 1 else clients
