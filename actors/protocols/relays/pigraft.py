"""PigRaft: Raft whose leader sends entries to relays, as PigPaxos does with proposals."""

from msgspec.structs import replace

from actors.protocols.config import WorkloadConfig
from actors.protocols.messages import AppendEntries
from actors.protocols.raft.options import ElectionRule, TimeoutSpread, name_term
from actors.protocols.raft.replicated_log import MESSAGES, RaftLog
from actors.protocols.registry import Round, select_options
from actors.protocols.relays.pigpaxos import PROTOCOL as PIGPAXOS
from actors.protocols.relays.pigpaxos import (
    PigPaxosOptions,
    PigPaxosReplica,
    Relay,
    RelayedPropose,
    RelayRoutes,
)


class RelayEntry(Relay, frozen=True, tag=54):
    """`Relay` for the entries of Raft."""

    proposal: AppendEntries  # type: ignore[assignment]  # Routes treat it as a `Propose`.


class RelayedAppend(RelayedPropose, frozen=True, tag=55):
    """`RelayedPropose` for the entries of Raft."""

    proposal: AppendEntries  # type: ignore[assignment]  # Routes treat it as a `Propose`.


class PigRaftOptions(PigPaxosOptions, frozen=True):
    """The settings of PigPaxos and Raft."""

    elections: ElectionRule = "published"
    timeout_spread: TimeoutSpread = 1.0


class EntryRoutes(RelayRoutes):
    """Relays for the entries of Raft."""

    options_type = PigRaftOptions
    relay_type = RelayEntry
    relayed_type = RelayedAppend


class PigRaftReplica(PigPaxosReplica):
    """A replica of Raft with relays."""

    _log_type = RaftLog
    _routes_type = EntryRoutes


def _cost(round_: Round, config: WorkloadConfig) -> None:
    assert PIGPAXOS.cost is not None
    options = select_options(config.protocol_options, PigPaxosOptions)
    PIGPAXOS.cost(round_, replace(config, protocol_options=options))


PROTOCOL = PIGPAXOS._replace(
    name="pigraft",
    description="Raft whose leader sends entries to relays, which collect the votes",
    replica=PigRaftReplica,
    messages=(*PIGPAXOS.messages, *MESSAGES, RelayEntry, RelayedAppend),
    crash_models=("crash_stop", "full"),
    cost=_cost,
    options=PigRaftOptions,
    checked_options=tuple(
        f"{groups} {elections}".strip()
        for groups in PIGPAXOS.checked_options
        for elections in ("", "elections=helped")
    ),
    name_view=name_term,
    specification="raft",
    label="PigRaft",
    colour="#1E8A99",
    paper=None,
    combines=("raft", "pigpaxos"),
    baseline="raft",
    is_advised=True,
    rank=8,
    comparisons=(("raft", "pigraft", "sraft"),),
)
