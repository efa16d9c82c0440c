"""The mutants of PigPaxos and of Compartmentalized MultiPaxos."""

# ruff: noqa: D401 - the docstrings of mutants describe bugs.

from collections.abc import Sequence

from msgspec.structs import replace

from actors.checker.mutant import COMPARTMENTALIZED, PIGPAXOS, mutant
from actors.protocols.jpaxos.routes import RoutedPropose, RoutedReplica
from actors.protocols.log.quorums import Grid, bits
from actors.protocols.log.replicated_log import ReplicatedLog
from actors.protocols.messages import Accept, Votes
from actors.protocols.relays.compartmentalized import CompartmentalizedReplica
from actors.protocols.relays.pigpaxos import PigPaxosReplica, RelayedPropose
from actors.protocols.types import Instance, NodeId, ReplicaId, View


@mutant(PigPaxosReplica._collect, protocols=PIGPAXOS)
def votes_invented(self: PigPaxosReplica, voter: ReplicaId, vote: Accept) -> None:
    """A relay reports votes that it has not received."""
    collection = self._collections.pop((vote.view, vote.instance), None)
    missing = collection.missing if collection else ()
    self.send_votes(vote, [voter, *missing])


@mutant(PigPaxosReplica._on_votes, protocols=PIGPAXOS)
def relay_speaks_for_all(self: PigPaxosReplica, sender: NodeId, message: Votes, now: float) -> None:
    """The leader takes the votes of a relay for those of its whole group."""
    awaited = self._awaited.get((message.view, message.instance, sender.number))
    members = [each.number for each in awaited.instead] if awaited else []
    voters = sorted({*message.voters, *members})
    relay_speaks_for_all.original(self, sender, replace(message, voters=voters), now)


@mutant(RoutedReplica.send_votes, protocols=PIGPAXOS)
def votes_for_a_later_view(self: RoutedReplica, vote: Accept, voters: Sequence[ReplicaId]) -> None:
    """A relay reports votes to the current leader, as if they were of its view."""
    if self._leader_of(self.ordering.view).number != self._me:
        vote = replace(vote, view=self.ordering.view)
    votes_for_a_later_view.original(self, vote, voters)


@mutant(PigPaxosReplica._on_routed, protocols=PIGPAXOS)
def old_proposal_relayed(
    self: PigPaxosReplica, sender: NodeId, message: RoutedPropose, now: float
) -> None:
    """A member takes a relayed proposal of a former leader for one of the current view."""
    leads = self._leader_of(self.ordering.view).number == self._me
    if isinstance(message, RelayedPropose) and not leads:
        view = max(message.proposal.view, self.ordering.view)
        message = RelayedPropose(replace(message.proposal, view=view))
    old_proposal_relayed.original(self, sender, message, now)


@mutant(PigPaxosReplica._send_late_votes, protocols=PIGPAXOS)
def late_votes_counted(self: PigPaxosReplica) -> None:
    """A relay reports silent members of its group as voters, too."""
    for collection in self._collections.values():
        if self._now >= collection.due_at:
            collection.voters.extend(collection.missing)
    late_votes_counted.original(self)


@mutant(PigPaxosReplica._send_late_votes, "crash", protocols=PIGPAXOS)
def collections_kept(self: PigPaxosReplica) -> None:
    """A relay never drops the collection of a group with a silent member."""
    for key, collection in self._collections.items():
        if self._now >= collection.due_at and not collection.is_reported:
            collection.is_reported = True
            self._report(Accept(*key), collection)


@mutant(PigPaxosReplica._replace_late_relays, "crash", protocols=PIGPAXOS)
def awaited_relays_kept(self: PigPaxosReplica) -> None:
    """A leader never drops what it has sent to a relay that does not answer."""
    for awaited in self._awaited.values():
        if awaited.due_at <= self._now < awaited.due_at + self._retransmit_s:
            self._send_directly(awaited)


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


@mutant(CompartmentalizedReplica._decides, protocols=COMPARTMENTALIZED, replicas=(5, 9))
def decided_without_votes(
    self: CompartmentalizedReplica,  # noqa: ARG001
    leader: ReplicaId,  # noqa: ARG001
    voters: Sequence[ReplicaId],
) -> bool:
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
