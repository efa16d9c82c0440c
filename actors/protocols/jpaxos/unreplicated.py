"""The baseline without replication: one server executes requests as they arrive, and replies.

Clients, frames and service are the same as for the replicated protocols. If the server crashes, its
state is lost.
"""

from actors.protocols.config import WorkloadConfig
from actors.protocols.log.replica import FixedLeaderReplica
from actors.protocols.registry import Protocol, Round


class StandaloneServer(FixedLeaderReplica):
    """The only host."""

    def replicate(self, number: int, batch: bytes) -> None:
        """Execute the batch: there is no other host."""
        self.execute(number, batch)


def _cost(round_: Round, config: WorkloadConfig) -> None:
    batch = round_.batch(config.batch_bytes_max)
    round_.serve(0, batch)
    round_.execute(batch)


PROTOCOL = Protocol(
    "unreplicated",
    "no replication: a single host executes and replies, as a baseline",
    StandaloneServer,
    is_replicated=False,
    batches_requests=False,
    reads_from=("log",),
    cost=_cost,
    round_trips=0,
    syncs=0,
    clients="leader",
    specification="none",
    label="Unreplicated",
    colour="#7B8794",
    rank=11,
)
