"""Finds two quorums of a test case that have no replica in common, and what comes of it."""

from collections import defaultdict
from collections.abc import Iterator
from typing import NamedTuple

from actors.protocols.messages import Accept, PrepareOk, Propose
from actors.protocols.types import Instance, ReplicaId, View
from experiments.teaching.exercises.replay import Change, Delivery, Finding, Replay


class Quorum(NamedTuple):
    """The replicas on whose answers a leader has acted."""

    at_s: float
    leader: ReplicaId
    view: View
    instance: Instance | None
    """The instance that they have chosen in phase 2, or None if they have promised in phase 1."""
    members: frozenset[ReplicaId]

    def __str__(self) -> str:
        return f"{{{', '.join(map(str, sorted(self.members)))}}}"


class DisjointQuorums(NamedTuple):
    """One quorum has chosen a batch, and another has elected a later leader."""

    voters: Quorum
    promisers: Quorum
    is_overwritten: bool
    """Whether that leader proposes another batch in the instance."""

    @property
    def finding(self) -> Finding:
        """Both quorums in words, at the moment when the second is complete."""
        voters, promisers, is_overwritten = self
        harm = "overwrites it" if is_overwritten else "can miss it"
        return Finding(
            f"the quorums {voters} and {promisers} do not intersect. The votes of {voters} choose "
            f"a batch in instance {voters.instance}. The promises of {promisers} elect replica "
            f"{promisers.leader}, which {harm}.",
            max(voters.at_s, promisers.at_s),
        )


def find_disjoint_quorums(replay: Replay) -> DisjointQuorums | None:
    """Return the first pair that loses a chosen batch, or else the first that might."""
    proposed = {
        (each.message.view, each.message.instance): each.message.value
        for each in replay.deliveries
        if isinstance(each.message, Propose)
    }
    quorums = [*_quorums(replay)]
    pairs = []
    for promisers in (each for each in quorums if each.instance is None):
        for voters in quorums:
            if voters.instance is None or voters.view >= promisers.view:
                continue
            if voters.members.isdisjoint(promisers.members):
                chosen = proposed.get((voters.view, voters.instance))
                later = proposed.get((promisers.view, voters.instance))
                is_overwritten = None not in (chosen, later) and chosen != later
                pairs.append(DisjointQuorums(voters, promisers, is_overwritten))
    return max(pairs, key=lambda pair: pair.is_overwritten, default=None)


def _quorums(replay: Replay) -> Iterator[Quorum]:
    answers: defaultdict[tuple[View, Instance | None], list[Delivery]] = defaultdict(list)
    for each in replay.deliveries:
        if isinstance(each.message, Accept | PrepareOk) and not each.is_lost:
            answers[each.message.view, getattr(each.message, "instance", None)].append(each)
    before: dict[ReplicaId, Change] = {}
    for change in replay.changes:
        at_s, host, state = change
        last, before[host] = before.get(host, change).state, change
        if not state.is_leader:
            continue
        is_elected = not last.is_leader or last.view != state.view
        for instance in (
            [None] if is_elected else range(last.first_undecided, state.first_undecided)
        ):
            senders = {each.sender for each in answers[state.view, instance] if each.at_s <= at_s}
            yield Quorum(at_s, host, state.view, instance, frozenset({host, *senders}))
