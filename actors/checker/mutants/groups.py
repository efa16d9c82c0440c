"""Deliberate bugs in what groups share, and in how clients choose them.

The groups of a host share its journal, and its backpressure on clients. Each group has a preferred
host, its *first host*, to which another leader transfers the leadership back.
"""

# ruff: noqa: D401 - the docstrings of mutants describe bugs.

from collections.abc import Sequence

import numpy as np
from numpy.typing import NDArray

from actors.checker.mutant import JPAXOS, RAFT, mutant
from actors.protocols.clients.router import Router
from actors.protocols.groups.journal import Entry, SharedJournal
from actors.protocols.groups.replica import GroupedReplica
from actors.protocols.groups.router import GroupRouter
from actors.protocols.log.preferred_leader import PreferredLeader
from actors.protocols.node import Effect, ReplaceRecords, Throttle
from actors.protocols.request_batch import U32, U32s
from actors.protocols.types import Instance


@mutant(GroupRouter._choose_groups, "groups")
def group_of_the_client(self: GroupRouter, clients: U32s) -> U32s:
    """Each client always uses the same group, whatever the key."""
    return clients % U32.type(len(self._groups))


@mutant(Router._is_in_group, "groups", "groups-restarts")
def retried_in_every_group(self: Router) -> NDArray[np.bool_]:
    """A group that loses its leader is sent the outstanding requests of the other groups, too."""
    return np.ones(self._client_count, np.bool_)


@mutant(SharedJournal.replace, "groups-restarts")
def checkpoint_of_the_host(
    self: SharedJournal, group: int, effect: ReplaceRecords
) -> ReplaceRecords:
    """The checkpoint of one group replaces the whole journal, with the votes of other groups."""
    return ReplaceRecords((self._add(Entry(group, effect.records, replace=True)),))


# --- Backpressure ---------------------------------------------------------------------------------


@mutant(GroupedReplica._throttle, "groups", "groups-restarts")
def released_by_any_group(_self: GroupedReplica, _group: int, *, on: bool) -> Sequence[Effect]:
    """A host releases backpressure for one group, although another one still needs it."""
    return (Throttle(on),)


@mutant(GroupedReplica._throttle, "groups", "groups-restarts")
def release_of_a_group_lost(self: GroupedReplica, group: int, *, on: bool) -> Sequence[Effect]:
    """A host forgets that a group has released backpressure while another one applied it."""
    if not on and len(self._throttled) > 1:
        return ()
    effects: Sequence[Effect] = release_of_a_group_lost.original(self, group, on=on)
    return effects


# --- Transfers of the leadership ------------------------------------------------------------------


@mutant(PreferredLeader._answers_quickly, "balancing", protocols=JPAXOS + RAFT)
def transfer_to_a_slow_host(_self: PreferredLeader, _now: float) -> bool:
    """A leader hands over to the first host of its group, however slowly that answers."""
    return True


@mutant(PreferredLeader.on_heartbeat, "balancing", protocols=RAFT)
def transfer_to_a_deaf_host(self: PreferredLeader, _executed: Instance, now: float) -> None:
    """A leader stops proposing again and again, for a host that does not receive its messages."""
    is_deaf = not self._peers.is_connected(self._preferred, now)
    is_turn = now // self._peers.suspect_s % 2 == 1  # It tries during every second timeout.
    self._consensus.successor = None
    if self._consensus.is_leader and is_deaf and is_turn:
        self._consensus.transfer_leadership(self._preferred)


@mutant(PreferredLeader.on_heartbeat, "successor", protocols=RAFT)
def dead_successor_awaited(self: PreferredLeader, executed: Instance, now: float) -> None:
    """A leader that has stopped proposing gives up the transfer only if its successor is up."""
    if self._consensus.successor is None or self._could_lead(now):
        dead_successor_awaited.original(self, executed, now)
