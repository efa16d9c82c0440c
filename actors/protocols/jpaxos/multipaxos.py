"""Multi-Paxos without batches: JPaxos with one request per instance."""

from functools import partial
from typing import get_args

from actors.protocols.config import ReadsFrom
from actors.protocols.jpaxos.replica import FORMULAS, JPaxosReplica, cost
from actors.protocols.presentation import Paper
from actors.protocols.registry import Protocol


class MultiPaxosReplica(JPaxosReplica):
    """A replica of Multi-Paxos."""

    _requests_per_instance_max = 1


PROTOCOL = Protocol(
    "multipaxos",
    "Multi-Paxos, one request per instance: clients talk to the leader",
    MultiPaxosReplica,
    batches_requests=False,
    cost=partial(cost, is_batched=False),
    formulas=FORMULAS,
    reads_from=get_args(ReadsFrom),
    clients="leader",
    specification="paxos",
    label="MultiPaxos",
    colour="#009E73",
    paper=Paper(
        "The Part-Time Parliament",
        ("Lamport, Leslie",),
        1998,
        journal="ACM Transactions on Computer Systems",
        volume=16,
        number=2,
        pages="133-169",
        doi="10.1145/279227.279229",
    ),
    rank=3,
)
