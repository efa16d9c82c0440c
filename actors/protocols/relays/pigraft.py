"""PigRaft: Raft whose leader sends entries to relays, as PigPaxos does with proposals."""

from actors.protocols.messages import Append, RequestVote
from actors.protocols.raft.replicated_log import RaftLog
from actors.protocols.relays.pigpaxos import PROTOCOL as PIGPAXOS
from actors.protocols.relays.pigpaxos import PigPaxosReplica, Relay, RelayedPropose, RelayRoutes


class RelayEntry(Relay, frozen=True, tag=54):
    """`Relay` for the entries of Raft."""

    proposal: Append


class RelayedAppend(RelayedPropose, frozen=True, tag=55):
    """`RelayedPropose` for the entries of Raft."""

    proposal: Append


class EntryRoutes(RelayRoutes):
    """Relays for the entries of Raft."""

    relay_type = RelayEntry
    relayed_type = RelayedAppend


class PigRaftReplica(PigPaxosReplica):
    """A replica of Raft with relays."""

    _log_type = RaftLog
    _routes_type = EntryRoutes


PROTOCOL = PIGPAXOS._replace(
    name="pigraft",
    description="Raft whose leader sends entries to relays, which collect the votes",
    replica=PigRaftReplica,
    messages=(*PIGPAXOS.messages, RequestVote, Append, RelayEntry, RelayedAppend),
    crash_models=("crash_stop", "full"),
    label="PigRaft",
    colour="#B8509E",
    paper=None,
    combines=("raft", "pigpaxos"),
    baseline="raft",
    rank=8,
    comparisons=(("raft", "pigraft", "sraft"),),
)
