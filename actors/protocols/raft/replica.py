"""The Raft replica: that of JPaxos, with Raft's leader election and log replication."""

from collections.abc import Sequence
from typing import Annotated, Literal, get_args

import msgspec
from msgspec import Meta
from msgspec.structs import replace

from actors.protocols.config import Config, ReadsFrom, WorkloadConfig
from actors.protocols.execution.service import Service
from actors.protocols.jpaxos.replica import FORMULAS, JPaxosReplica, cost
from actors.protocols.messages import Append, RequestVote
from actors.protocols.presentation import Paper
from actors.protocols.raft.published import PublishedRaftLog, VoteRefused
from actors.protocols.raft.replicated_log import RaftLog
from actors.protocols.registry import Protocol, Round, parse_options
from actors.protocols.types import ReplicaId


class RaftOptions(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """The settings of Raft."""

    elections: Annotated[
        Literal["helped", "published"],
        Meta(
            description="voters send a candidate the entries that it lacks (helped), or refuse "
            "their vote as in the paper (published)"
        ),
    ] = "helped"


class RaftReplica(JPaxosReplica):
    """A replica of Raft."""

    _log_type = RaftLog

    def __init__(
        self, me: ReplicaId, config: Config, service: Service, records: Sequence[bytes] = ()
    ) -> None:
        if parse_options(config.protocol_options, RaftOptions).elections == "published":
            self._log_type = PublishedRaftLog
        super().__init__(me, config, service, records)


def _cost(round_: Round, config: WorkloadConfig) -> None:
    cost(round_, replace(config, accept_to="leader"))


PROTOCOL = Protocol(
    "raft",
    "Raft, batched and pipelined: clients talk to the leader",
    RaftReplica,
    messages=(RequestVote, Append, VoteRefused),
    crash_models=("crash_stop", "full"),
    cost=_cost,
    options=RaftOptions,
    formulas={"leader": FORMULAS["leader"]},
    reads_from=get_args(ReadsFrom),
    label="Raft",
    colour="#1E8A99",
    paper=Paper(
        "In Search of an Understandable Consensus Algorithm",
        ("Ongaro, Diego", "Ousterhout, John"),
        2014,
        conference="2014 USENIX Annual Technical Conference",
        pages="305-319",
    ),
    rank=7,
    comparisons=(("raft", "jpaxos"),),
)
