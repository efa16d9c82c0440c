"""Finds settings with which the clients' requests do not fit into a send queue.

Each client may have a request in the queue, and a retransmission behind it. Beyond
`queue_bytes_max`, the queue drops requests. Clients send them again only after three times the mean
latency, which the full queue has made long. So a run can end with unanswered requests although
nothing has failed.

The fix is fewer clients. A larger queue drops less, but makes the latency longer still.
"""

from actors.notation.formatting import counted
from actors.protocols.config import WorkloadConfig

_COPIES = 2
"""A request and its retransmission."""

_MIB = 1 << 20


def queue_conflict(config: WorkloadConfig) -> str:
    """Return how the requests in flight overflow a queue, and how to fix that; "" if they fit."""
    # Each client actor has its own connections. But a modelled link has one queue for all.
    queues = 1 if config.is_modelled else config.client_actors
    in_flight_bytes = config.clients * config.request_bytes
    if _COPIES * in_flight_bytes <= queues * config.queue_bytes_max:
        return ""
    queue_bytes = min(config.queue_bytes_max, WorkloadConfig().queue_bytes_max)
    clients = max(config.client_actors, queues * queue_bytes // (_COPIES * config.request_bytes))
    return (
        f"{counted(config.clients, 'client')} keep {_mebibytes(in_flight_bytes)} of requests in "
        "flight, which with retransmissions overflow "
        f"queue_bytes_max = {_mebibytes(config.queue_bytes_max)}. "
        f"Use fewer clients: --set clients={clients}"
    )


def _mebibytes(size_bytes: int) -> str:
    return f"{round(size_bytes / _MIB, 1):,.10g} MiB"
