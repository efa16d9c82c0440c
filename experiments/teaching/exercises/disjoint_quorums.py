"""Finds two quorums of a test case that have no replica in common, and what comes of it."""

from collections import defaultdict
from collections.abc import Iterator, Sequence
from typing import NamedTuple

from actors.protocols.messages import Accept, PrepareOk, Propose
from actors.protocols.types import Instance, ReplicaId, View
from actors.simulation.recording import ReplicaState
from experiments.teaching.exercises.replay import Delivery, Finding, Replay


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
        (delivery.message.view, delivery.message.instance): delivery.message.value
        for delivery in replay.deliveries
        if isinstance(delivery.message, Propose)
    }
    quorums = list(_quorums(replay))
    of_phase_1 = [quorum for quorum in quorums if quorum.instance is None]
    pairs = []
    for promisers in of_phase_1:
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
    """Yield the quorum of each election, and of each instance that a leader has decided."""
    answers: defaultdict[tuple[View, Instance | None], list[Delivery]] = defaultdict(list)
    for delivery in replay.deliveries:
        message = delivery.message
        if isinstance(message, Accept | PrepareOk) and not delivery.is_lost:
            answers[message.view, getattr(message, "instance", None)].append(delivery)
    last_states: dict[ReplicaId, ReplicaState] = {}
    for at_s, host, state in replay.changes:
        before = last_states.get(host, state)
        last_states[host] = state
        if not state.is_leader:
            continue
        instances: Sequence[Instance | None]
        if before.is_leader and before.view == state.view:
            instances = range(before.first_undecided, state.first_undecided)
        else:
            instances = [None]  # It has just been elected.
        for instance in instances:
            arrived = [answer for answer in answers[state.view, instance] if answer.at_s <= at_s]
            members = frozenset({host, *(answer.sender for answer in arrived)})
            yield Quorum(at_s, host, state.view, instance, members)
