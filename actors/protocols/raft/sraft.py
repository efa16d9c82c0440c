"""S-Raft: S-Paxos whose leader orders the ids of batches by the rules of Raft."""

from msgspec.structs import replace

from actors.protocols.config import WorkloadConfig
from actors.protocols.raft.options import RaftOptions, name_term
from actors.protocols.raft.replicated_log import MESSAGES, RaftLog
from actors.protocols.registry import Round
from actors.protocols.spaxos.protocol import PROTOCOL as SPAXOS
from actors.protocols.spaxos.protocol import cost
from actors.protocols.spaxos.replica import SPaxosReplica


class SRaftReplica(SPaxosReplica):
    """A replica of S-Paxos with the log of Raft."""

    _log_type = RaftLog


def _cost(round_: Round, config: WorkloadConfig) -> None:
    cost(round_, replace(config, accept_to="leader"))


PROTOCOL = SPAXOS._replace(
    name="sraft",
    description="S-Paxos over Raft: every host disseminates, the Raft leader orders ids",
    replica=SRaftReplica,
    messages=(*SPAXOS.messages, *MESSAGES),
    crash_models=("crash_stop", "full"),
    cost=_cost,
    options=RaftOptions,
    checked_options=("", "elections=helped"),
    formulas={"leader": SPAXOS.formulas["leader"]},
    name_view=name_term,
    specification="raft",
    label="S-Raft",
    colour="#5E8C31",
    paper=None,
    combines=("raft", "spaxos"),
    baseline="raft",
    is_advised=True,
    rank=9,
    comparisons=(),
    ignores=(*SPAXOS.ignores, "accept_to"),
)
