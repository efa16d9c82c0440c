"""The Raft replica: a JPaxos replica with Raft's leader election and log replication."""

from typing import get_args

from msgspec.structs import replace

from actors.protocols.config import ReadsFrom, WorkloadConfig
from actors.protocols.jpaxos.replica import FORMULAS, JPaxosReplica, cost
from actors.protocols.presentation import Paper
from actors.protocols.raft.options import RaftOptions, name_term
from actors.protocols.raft.replicated_log import MESSAGES, RaftLog
from actors.protocols.registry import Protocol, Round


class RaftReplica(JPaxosReplica):
    """A replica of Raft."""

    _log_type = RaftLog


def _cost(round_: Round, config: WorkloadConfig) -> None:
    cost(round_, replace(config, accept_to="leader"))


PROTOCOL = Protocol(
    "raft",
    "Raft, batched and pipelined: clients talk to the leader",
    RaftReplica,
    messages=MESSAGES,
    crash_models=("crash_stop", "full"),
    cost=_cost,
    options=RaftOptions,
    checked_options=("", "elections=helped"),
    formulas={"leader": FORMULAS["leader"]},
    reads_from=get_args(ReadsFrom),
    name_view=name_term,
    clients="leader",
    specification="raft",
    label="Raft",
    colour="#B8509E",
    paper=Paper(
        "In Search of an Understandable Consensus Algorithm",
        ("Ongaro, Diego", "Ousterhout, John"),
        2014,
        conference="2014 USENIX Annual Technical Conference",
        pages="305-319",
    ),
    rank=7,
    comparisons=(("raft", "jpaxos"),),
    ignores=("accept_to",),
)
