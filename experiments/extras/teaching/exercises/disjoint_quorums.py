"""Explains a safety violation in a student's Paxos by two quorums that do not intersect.

Paxos is safe because the phase 1 quorum of a new leader shares a replica with each phase 2 quorum
of an earlier view. This module reconstructs the quorums from the replay of a test case, and finds
a pair that breaks this rule. A batch of requests is the value of an instance.
"""

from collections import defaultdict
from collections.abc import Iterator, Sequence
from typing import NamedTuple

from actors.protocols.messages import Accept, PrepareOk, Propose
from actors.protocols.types import Instance, ReplicaId, View
from actors.simulation.recording import ReplicaState
from experiments.extras.teaching.exercises.replay import Delivery, Finding, Replay


class Quorum(NamedTuple):
    """The replicas on whose answers a leader has acted."""

    at_s: float
    leader: ReplicaId
    view: View
    instance: Instance | None
    """The instance in which the members have voted in phase 2; None for a phase 1 quorum."""
    members: frozenset[ReplicaId]

    def __str__(self) -> str:
        return f"{{{', '.join(map(str, sorted(self.members)))}}}"


class DisjointQuorums(NamedTuple):
    """One quorum has chosen a batch, and another has elected a later leader."""

    voters: Quorum
    promisers: Quorum
    is_overwritten: bool
    """Whether the later leader proposes another batch in the instance."""

    @property
    def finding(self) -> Finding:
        """The explanation for the student, and the time at which both quorums are complete."""
        voters, promisers, is_overwritten = self
        harm = "overwrites it" if is_overwritten else "can miss it"
        return Finding(
            f"the quorums {voters} and {promisers} do not intersect. The votes of {voters} choose "
            f"a batch in instance {voters.instance}. The promises of {promisers} elect replica "
            f"{promisers.leader}, which {harm}.",
            max(voters.at_s, promisers.at_s),
        )


def find_disjoint_quorums(replay: Replay) -> DisjointQuorums | None:
    """Return the first disjoint pair whose chosen batch is overwritten, or else the first pair."""
    proposed_batches = {
        (delivery.message.view, delivery.message.instance): delivery.message.value
        for delivery in replay.deliveries
        if isinstance(delivery.message, Propose)
    }
    quorums = list(_observed_quorums(replay))
    phase_1_quorums = [quorum for quorum in quorums if quorum.instance is None]
    pairs = []
    for promisers in phase_1_quorums:
        for voters in quorums:
            if voters.instance is None or voters.view >= promisers.view:
                continue
            if voters.members.isdisjoint(promisers.members):
                chosen_batch = proposed_batches.get((voters.view, voters.instance))
                later_batch = proposed_batches.get((promisers.view, voters.instance))
                are_both_proposed = chosen_batch is not None and later_batch is not None
                is_overwritten = are_both_proposed and chosen_batch != later_batch
                pairs.append(DisjointQuorums(voters, promisers, is_overwritten))
    return max(pairs, key=lambda pair: pair.is_overwritten, default=None)


def _observed_quorums(replay: Replay) -> Iterator[Quorum]:
    """Yield the quorum of each election, and of each instance that a leader has decided."""
    # The votes by view and instance. The promises of a view have the instance None.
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
            instances = [None]  # The replica has just been elected, by a phase 1 quorum.
        for instance in instances:
            arrived = [answer for answer in answers[state.view, instance] if answer.at_s <= at_s]
            members = frozenset({host, *(answer.sender for answer in arrived)})
            yield Quorum(at_s, host, state.view, instance, members)
