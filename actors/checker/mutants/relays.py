"""Deliberate bugs in PigPaxos and in Compartmentalized MultiPaxos.

`Grid` represents a set of replicas as an int with one bit for each.
"""

# ruff: noqa: D401 - the docstrings of mutants describe bugs.

from collections.abc import Sequence
from math import inf
from typing import Any

from msgspec.structs import replace

from actors.checker.mutant import COMPARTMENTALIZED, PIGPAXOS, mutant
from actors.protocols.jpaxos.routes import RoutedPropose
from actors.protocols.log.retransmission import Retransmitter
from actors.protocols.messages import Accept, Votes
from actors.protocols.paxos.replicated_log import ReplicatedLog
from actors.protocols.quorums import Grid, bits
from actors.protocols.relays.compartmentalized import ProxyRoutes
from actors.protocols.relays.pigpaxos import Relay, RelayedPropose, RelayRoutes
from actors.protocols.types import Instance, NodeId, ReplicaId, View


@mutant(RelayRoutes._collect, protocols=PIGPAXOS)
def votes_invented(self: RelayRoutes, voter: ReplicaId, vote: Accept, _now: float) -> None:
    """A relay reports votes that it has not received."""
    collection = self._collections.pop((vote.view, vote.instance), None)
    missing = collection.missing if collection else ()
    self.send_votes(vote, [voter, *missing])


@mutant(RelayRoutes.on_votes, protocols=PIGPAXOS)
def relay_speaks_for_all(self: RelayRoutes, sender: NodeId, message: Votes, now: float) -> None:
    """The leader takes the votes of a relay for those of its whole group."""
    members = [member.number for group in self._groups if sender in group for member in group]
    voters = sorted({*message.voters, *members})
    relay_speaks_for_all.original(self, sender, replace(message, voters=voters), now)


@mutant(RelayRoutes.send_votes, protocols=PIGPAXOS)
def votes_for_a_later_view(self: RelayRoutes, vote: Accept, voters: Sequence[ReplicaId]) -> None:
    """A relay reports votes to the current leader, as if they were of its view."""
    if self._log.leader != self._me:
        vote = replace(vote, view=self._log.view)
    votes_for_a_later_view.original(self, vote, voters)


@mutant(RelayRoutes.on_proposal, protocols=PIGPAXOS)
def old_proposal_relayed(
    self: RelayRoutes, sender: NodeId, message: RoutedPropose, now: float
) -> None:
    """A member takes a relayed proposal of a former leader for one of the current view."""
    if isinstance(message, RelayedPropose) and self._log.leader != self._me:
        view = max(message.proposal.view, self._log.view)
        message = RelayedPropose(replace(message.proposal, view=view))
    old_proposal_relayed.original(self, sender, message, now)


@mutant(RelayRoutes.on_timer, protocols=PIGPAXOS)
def late_votes_counted(self: RelayRoutes, name: str, now: float) -> None:
    """A relay reports silent members of its group as voters, too."""
    for collection in self._collections.values():
        if now >= collection.due_at:
            collection.voters.extend(collection.missing)
    late_votes_counted.original(self, name, now)


@mutant(RelayRoutes.on_proposal, "crash", protocols=PIGPAXOS)
def collections_kept(self: RelayRoutes, sender: NodeId, message: RoutedPropose, now: float) -> None:
    """A relay never drops the collection of a group with a silent member."""
    collections_kept.original(self, sender, message, now)
    collection = self._collections.get((message.proposal.view, message.proposal.instance))
    if isinstance(message, Relay) and collection is not None:
        collection.missing.update(message.members)
        collection.due_at = inf


@mutant(Retransmitter.complete, "crash", protocols=PIGPAXOS)
def awaited_relays_kept(self: Retransmitter[Any], key: object, _now: float) -> None:
    """A leader never drops what it has sent to a relay that does not answer."""
    if key in self.unanswered:
        self.unanswered[key].sent_at.clear()


# --- Compartmentalized ----------------------------------------------------------------------------


@mutant(Grid.can_decide, protocols=COMPARTMENTALIZED, replicas=(5, 9))
def column_incomplete(self: Grid, replicas: int) -> bool:
    """A column decides without one of its members."""
    return any((column & ~replicas).bit_count() <= 1 for column in self._columns)


@mutant(Grid.can_promise, protocols=COMPARTMENTALIZED, replicas=(5, 9))
def row_incomplete(self: Grid, replicas: int) -> bool:
    """A candidate leads with the promises of a row but for one."""
    return any((row & ~replicas).bit_count() <= 1 for row in self._rows)


@mutant(Grid.__init__, "network", protocols=COMPARTMENTALIZED, replicas=(5, 7))
def rows_and_columns_mixed_up(self: Grid, replicas: int) -> None:
    """A row has as many replicas as a column, which is right only if the grid is square."""
    rows_and_columns_mixed_up.original(self, replicas)
    height = len(self.columns[0])
    self._rows = [bits(range(first, first + height)) for first in range(0, replicas, height)]


@mutant(Grid.can_promise, protocols=COMPARTMENTALIZED, replicas=(5, 7))
def majority_promises(self: Grid, replicas: int) -> bool:
    """A candidate leads with the promises of as many replicas as a row has, wherever they are."""
    return replicas.bit_count() >= self._rows[0].bit_count()


@mutant(ProxyRoutes._decides, protocols=COMPARTMENTALIZED, replicas=(5, 9))
def decided_without_votes(_self: ProxyRoutes, _vote: Accept, voters: Sequence[ReplicaId]) -> bool:
    """A proxy announces a decision although members of the column have not voted."""
    return bool(voters)


@mutant(ReplicatedLog.learn, protocols=COMPARTMENTALIZED, replicas=(5, 9))
def decisions_in_order_of_arrival(
    self: ReplicatedLog, view: View, _: Instance, value: bytes, now: float
) -> None:
    """A replica takes each decision of a proxy for that of its first undecided instance."""
    decisions_in_order_of_arrival.original(self, view, self.log.first_undecided, value, now)


@mutant(ReplicatedLog.learn, "full", "plots", protocols=COMPARTMENTALIZED)
def decision_of_an_unknown_view(
    self: ReplicatedLog, _: View, instance: Instance, value: bytes, now: float
) -> None:
    """A replica learns the decision of a later view without joining that view."""
    decision_of_an_unknown_view.original(self, 0, instance, value, now)
