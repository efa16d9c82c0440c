"""PigRaft: Raft whose leader sends entries to relays, as PigPaxos does with proposals.

One rule is added, because a replica of Raft votes for an entry only if it has the one before. A
member that is not connected to the last relay of its group lacks that entry. So the leader avoids
it.
"""

from collections.abc import Collection, Sequence

from actors.protocols.config import Config
from actors.protocols.execution.service import Service
from actors.protocols.messages import Alive, Append, RequestVote
from actors.protocols.raft.replicated_log import RaftLog
from actors.protocols.relays.pigpaxos import PROTOCOL as PIGPAXOS
from actors.protocols.relays.pigpaxos import PigPaxosReplica, Relay, RelayedPropose
from actors.protocols.types import NodeId, ReplicaId


class RelayEntry(Relay, frozen=True, tag=54):
    """`Relay` for the entries of Raft."""

    proposal: Append


class RelayedAppend(RelayedPropose, frozen=True, tag=55):
    """`RelayedPropose` for the entries of Raft."""

    proposal: Append


class PigRaftReplica(PigPaxosReplica):
    """A replica of Raft with relays: leader, relay or member of a group."""

    _log_type = RaftLog
    _relay_type = RelayEntry
    _relayed_type = RelayedAppend

    def __init__(
        self, me: ReplicaId, config: Config, service: Service, records: Sequence[bytes] = ()
    ) -> None:
        super().__init__(me, config, service, records)
        self._silent_for: list[Collection[ReplicaId]] = [()] * config.replicas
        """The replicas that each one suspects, by its latest report to this leader."""
        self._last_relays = {group[0]: me for group in self._groups if group}
        """The last relay of each group, by the first member of the group."""

    def _on_alive(self, replica: ReplicaId, message: Alive) -> None:
        super()._on_alive(replica, message)
        self._silent_for[replica] = message.silent

    def _next_relay(self, group: Sequence[NodeId], slow: set[ReplicaId]) -> NodeId:
        last = self._last_relays[group[0]]
        lacking = {each.number for each in group if last in self._silent_for[each.number]}
        relay = super()._next_relay(group, slow | lacking)
        self._last_relays[group[0]] = relay.number
        return relay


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
