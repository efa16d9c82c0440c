"""PigPaxos: JPaxos whose leader sends to a few relays instead of to every replica.

The rules follow the PigPaxos paper (SIGMOD 2021):

- The other replicas form groups, and each member takes its turn as the relay of its group. The
  leader sends a proposal to one relay in each group. The relay forwards it to the other members,
  collects the votes of the group and sends them to the leader in one message.
- In several regions, replicas that are near each other form a group.
- A relay answers as soon as the votes decide. It does not wait long for others, and not at all for
  members that were silent before. Late votes go to the leader one by one.
- If a relay does not answer in time, the leader sends the proposal directly to the members of its
  group, even if it is decided by then. It uses no replica as a relay that is slow, or that suspects
  it.

Votes go to the leader, whatever `accept_to` says. Without groups, the leader sends its proposals to
all replicas, as in JPaxos.
"""

import math
from collections.abc import Iterable, Sequence
from typing import Annotated, NamedTuple, get_args

import msgspec
from msgspec import Meta
from msgspec.structs import replace

from actors.protocols.clients.regions import Regions, parse
from actors.protocols.config import Config, ReadsFrom, WorkloadConfig
from actors.protocols.execution.service import Service
from actors.protocols.jpaxos.replica import JPaxosReplica, cost
from actors.protocols.jpaxos.routes import Proposal, RoutedPropose
from actors.protocols.log.quorums import bits
from actors.protocols.messages import Accept, Propose, Votes
from actors.protocols.presentation import Paper
from actors.protocols.registry import LEADER, NUMBER, Formula, Protocol, Round, parse_options
from actors.protocols.types import (
    Instance,
    NodeId,
    RemoteProtocolError,
    ReplicaId,
    View,
    leader_of,
    other_replicas,
)


class Relay(RoutedPropose, frozen=True, tag=50):
    """The leader asks a relay to pass `proposal` on to `members` and to collect all votes.

    The relay waits for them for `wait_s`.
    """

    members: list[ReplicaId]
    wait_s: float


class RelayedPropose(RoutedPropose, frozen=True, tag=51):
    """A relay passes on a proposal of the leader. The vote goes back to the relay."""


class PigPaxosOptions(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """The settings of PigPaxos."""

    relay_groups: Annotated[
        int, Meta(ge=0, le=100, description="groups with a relay each; 0 = no relays")
    ] = 2


COLLECT = "collect"

RELAY_WAIT_SHARE = 0.25
"""How long a relay waits for votes, as a share of the leader's retransmission timeout."""

LEADER_WAIT_FACTOR = 3
"""How many times as long the leader waits. A relay is late by up to one tick of its timer."""

SLOW = 5
"""A replica is slow if it takes more than this many times as long as the fastest."""

SET_ASIDE_S = 10.0
"""How often slow replicas are tried again."""


def split(leader: ReplicaId, config: Config, groups: int) -> list[Sequence[NodeId]]:
    """Split the other replicas into groups of at least two members, if there are so many.

    In several regions, the fastest group is formed first, because a quorum does not wait for the
    slow ones. The groups then do not depend on the order of the regions.
    """
    others, regions = other_replicas(leader, config.replicas), parse(config.regions)
    groups = min(groups, max(1, len(others) // 2))
    in_turns: list[Sequence[NodeId]] = [others[first::groups] for first in range(groups)]
    if not (config.regions and others):
        return in_turns
    left = regions.by_distance(leader, (each.number for each in others))
    nearby: list[Sequence[NodeId]] = []
    for size in map(len, in_turns):
        group = _fastest_group(leader, left, size, regions)
        nearby.append([NodeId("replica", each) for each in left if each in group])
        left = [each for each in left if each not in group]
    return nearby


def _fastest_group(
    leader: ReplicaId, hosts: Sequence[ReplicaId], size: int, regions: Regions
) -> Sequence[ReplicaId]:
    """Return the host and its nearest neighbours whose votes reach the leader first on average."""

    def total_delay_ms(group: Sequence[ReplicaId]) -> float:
        return math.fsum(
            regions.delay_ms(leader, relay) + max(regions.delay_ms(relay, each) for each in group)
            for relay in group
        )

    centres = {regions.name(host): host for host in hosts}.values()
    return min((regions.by_distance(each, hosts)[:size] for each in centres), key=total_delay_ms)


class Awaited(NamedTuple):
    """A relay that the leader has sent a proposal to."""

    proposal: Propose
    members: Sequence[NodeId]
    """Whom the relay passes the proposal on to."""
    instead: Sequence[NodeId]
    """Who gets the proposal if the relay does not answer in time."""
    sent_at: float
    due_at: float


class Collection:
    """The votes of a group for one proposal, and its value."""

    __slots__ = ("due_at", "is_reported", "missing", "value", "voters")

    def __init__(self, members: Iterable[ReplicaId], due_at: float, value: bytes) -> None:
        self.missing = set(members)
        self.voters: list[ReplicaId] = []
        self.due_at = due_at
        self.value = value
        self.is_reported = False


class PigPaxosReplica(JPaxosReplica):
    """A replica of PigPaxos: leader, relay or member of a group."""

    _options_type: type[PigPaxosOptions] = PigPaxosOptions
    # A log whose proposals have more fields needs messages that contain them.
    _relay_type: type[Relay] = Relay
    _relayed_type: type[RelayedPropose] = RelayedPropose
    _avoids_late_relays = True
    """Whether a relay that was late is avoided for `SET_ASIDE_S`, not only until its next Alive."""

    def __init__(
        self, me: ReplicaId, config: Config, service: Service, records: Sequence[bytes] = ()
    ) -> None:
        super().__init__(me, config, service, records)
        options = parse_options(config.protocol_options, self._options_type)
        self._groups = split(me, config, options.relay_groups)
        self._turn = 0  # Number of relayed proposals, so that members take turns.
        self._awaited: dict[tuple[View, Instance, ReplicaId], Awaited] = {}
        """Relays that have not answered, by proposal and relay."""
        self._timer_set = False
        self._vote_s: dict[ReplicaId, float] = {}
        """The time that each replica needed lately to vote, if this host led; inf if too long."""
        self._forget_at = 0.0
        self._collections: dict[Proposal, Collection] = {}

    # --- Relays and members ---

    def _on_routed(self, sender: NodeId, message: RoutedPropose, now: float) -> None:
        if isinstance(message, Relay):
            self._on_relay(sender, message)
        super()._on_routed(sender, message, now)

    def _on_relay(self, leader: NodeId, message: Relay) -> None:
        """Pass a proposal on, and collect the votes. Silent members must not hold it up."""
        proposal, members = message.proposal, message.members
        if leader != self._leader_of(proposal.view):
            raise RemoteProtocolError(f"{leader} is not the leader of view {proposal.view}")
        if not set(members) <= {other.number for other in self._others} - {leader.number}:
            raise RemoteProtocolError(f"{leader} names the group {members}")
        addresses = [NodeId("replica", number) for number in members]
        self._out.broadcast(addresses, self._relayed_type(proposal))
        expected = {self._me, *members} - self._silent
        due_at = self._now + message.wait_s
        key = proposal.view, proposal.instance
        self._collections[key] = Collection(expected, due_at, proposal.value)
        self._set_timer()

    def send_vote(self, vote: Accept, sender: NodeId, message: RoutedPropose) -> None:
        """Send a vote to the relay, which adds its own."""
        if isinstance(message, Relay):
            self._collect(self._me, vote)
        else:
            self._out.send(sender, vote)

    def _on_vote(self, voter: NodeId, vote: Accept, now: float) -> None:
        if self._leader_of(vote.view).number == self._me:
            super()._on_vote(voter, vote, now)
        else:
            self._collect(voter.number, vote)

    def _collect(self, voter: ReplicaId, vote: Accept) -> None:
        """Add a vote. Report the votes of the group if none is missing."""
        key = vote.view, vote.instance
        collection = self._collections.get(key)
        if collection is None:
            self.send_votes(vote, [voter])
            return
        collection.missing.discard(voter)
        collection.voters.append(voter)
        if not collection.missing:
            del self._collections[key]
        if not collection.is_reported and self._is_complete(vote.view, collection):
            collection.is_reported = True
            self._report(vote, collection)

    def _is_complete(self, view: View, collection: Collection) -> bool:
        """Return whether the leader needs no more votes of this group."""
        voters = bits({leader_of(view, self._replicas), *collection.voters})
        return not collection.missing or self.ordering.quorums.can_decide(voters)

    def _report(self, vote: Accept, collection: Collection) -> None:
        """Send the votes of a group."""
        self.send_votes(vote, collection.voters)

    # --- Time ---

    def on_timer(self, name: str, now: float) -> None:
        """Give up what is late, or handle a timer of JPaxos."""
        if name != COLLECT:
            super().on_timer(name, now)
            return
        self._now = now
        self._timer_set = False
        self._send_late_votes()
        self._replace_late_relays()
        self._set_timer()

    def _set_timer(self) -> None:
        if not self._timer_set and (self._collections or self._awaited):
            self._timer_set = True
            self._out.set_timer(COLLECT, self._now + RELAY_WAIT_SHARE * self._retransmit_s)

    def _send_late_votes(self) -> None:
        """Send the votes that a relay has, without those of silent members."""
        for key, collection in list(self._collections.items()):
            if self._now >= collection.due_at:
                del self._collections[key]
                if key[0] == self.ordering.view:  # Nobody votes in a view that has ended.
                    self._silent |= collection.missing - {self._me}
                if collection.voters and not collection.is_reported:
                    self._report(Accept(*key), collection)

    def _replace_late_relays(self) -> None:
        """Send proposals directly if their relays have not answered."""
        for key, awaited in list(self._awaited.items()):
            if self._now >= awaited.due_at:
                del self._awaited[key]
                if awaited.proposal.view == self.ordering.view:
                    self._silent.add(key[2])
                    if self._avoids_late_relays:
                        self._vote_s[key[2]] = math.inf
                    self._send_directly(awaited)

    def _send_directly(self, awaited: Awaited) -> None:
        """Send a proposal to the replicas that should have got it from a relay."""
        proposal = awaited.proposal
        self.ordering.record_resent(proposal.instance, self._now)
        self._out.broadcast(awaited.instead, proposal)

    def _record_times(self, awaited: Awaited, voters: Sequence[ReplicaId], now: float) -> None:
        """Record how long replicas took. The slowest one determines the time of all."""
        if now >= self._forget_at:
            self._forget_at = now + SET_ASIDE_S
            self._vote_s.clear()
        took_s = now - awaited.sent_at
        # So a replica that was only waiting for a slow one is soon fast again.
        self._vote_s |= {each: min(took_s, 2 * self._vote_s.get(each, took_s)) for each in voters}

    def _slow_replicas(self) -> set[ReplicaId]:
        slow_s = SLOW * min(self._vote_s.values(), default=0.0)
        return {replica for replica, took_s in self._vote_s.items() if took_s > slow_s}

    # --- Leader ---

    def replicate(self, proposal: Propose) -> None:
        """Send a new proposal to a relay of each group, or to all replicas without groups."""
        if not self._groups:
            super().replicate(proposal)
            return
        self._turn += 1
        slow = self._slow_replicas()
        for group in self._groups:
            relay = self._next_relay(group, slow)
            members = [each for each in group if each != relay]
            self._send_relay(relay, members, proposal, instead=members)

    def _on_votes(self, sender: NodeId, message: Votes, now: float) -> None:
        awaited = self._awaited.pop((message.view, message.instance, sender.number), None)
        if awaited is not None:
            self._record_times(awaited, message.voters, now)
        super()._on_votes(sender, message, now)
        if awaited is not None:
            self._replace_missing_votes(awaited, message.voters)

    def _replace_missing_votes(self, awaited: Awaited, _: Sequence[ReplicaId]) -> None:
        """Ask the others directly if no relay can still bring the votes that are missing.

        This includes replicas that have just voted for earlier proposals. Those may have come
        directly, so the votes say nothing about the links of a relay.
        """
        view, instance = awaited.proposal.view, awaited.proposal.instance
        entry = self.ordering.log.find(instance)
        if entry is None or entry.decided or view != self.ordering.view:
            return
        relays = {each[2] for each in self._awaited if each[:2] == (view, instance)}
        if relays <= self._silent:  # These have probably failed.
            missing = [
                each
                for each in self._others
                if each.number not in entry.votes and each.number not in self._silent
            ]
            if missing:
                self._send_directly(awaited._replace(instead=missing))

    def _on_missing_votes(self, replicas: Sequence[NodeId]) -> None:
        """Do nothing, because their relay may be to blame."""

    def _next_relay(self, group: Sequence[NodeId], slow: set[ReplicaId]) -> NodeId:
        """Return the next relay of a group, one that answers soon if there is one."""
        late = {replica for replica, took_s in self._vote_s.items() if took_s == math.inf}
        for avoided in (self._silent, late, slow):
            group = [each for each in group if each.number not in avoided] or group
        return group[self._turn % len(group)]

    def _send_relay(
        self,
        relay: NodeId,
        members: Sequence[NodeId],
        proposal: Propose,
        *,
        instead: Sequence[NodeId],
    ) -> None:
        """Send a proposal to a relay. If it does not answer in time, `instead` get the proposal."""
        wait_s = RELAY_WAIT_SHARE * self.ordering.retransmit_s
        due_at = self._now + LEADER_WAIT_FACTOR * wait_s
        key = proposal.view, proposal.instance, relay.number
        self._awaited[key] = Awaited(proposal, members, instead, self._now, due_at)
        numbers = [each.number for each in members]
        self._out.send(relay, self._relay_type(proposal, numbers, wait_s))
        self._set_timer()


def _cost(round_: Round, config: WorkloadConfig) -> None:
    """Order as many batches as a group has members, since these take turns as relays."""
    options = parse_options(config.protocol_options, PigPaxosOptions)
    groups = split(LEADER, config, options.relay_groups)
    if not any(groups):
        cost(round_, replace(config, accept_to="leader"))
        return
    batch = round_.batch(config.batch_bytes_max)
    for turn in range(len(groups[0])):
        round_.serve(LEADER, batch)
        for group in groups:
            relay, *members = (each.number for each in (*group[turn:], *group[:turn]))
            proposal, vote = Propose(0, NUMBER, batch, NUMBER), Accept(0, NUMBER)
            round_.send(LEADER, Relay(proposal, members, 0.0), relay)
            for member in members:
                round_.send(relay, RelayedPropose(proposal), member)
                round_.send(member, vote, relay)
            round_.send(relay, Votes(0, NUMBER, [relay, *members]), LEADER)
        round_.execute(batch)


PROTOCOL = Protocol(
    "pigpaxos",
    "PigPaxos: JPaxos whose leader sends proposals to relays, which collect the votes",
    PigPaxosReplica,
    messages=(Relay, RelayedPropose),
    cost=_cost,
    formulas={"leader": Formula("2n", lambda n: 2 * n)},
    options=PigPaxosOptions,
    tuned_options=tuple(f"relay_groups={groups}" for groups in (1, 3, 4)),
    checked_options=("", "relay_groups=1", "relay_groups=3"),
    reads_from=get_args(ReadsFrom),
    label="PigPaxos",
    colour="#CC79A7",
    paper=Paper(
        "PigPaxos: Devouring the Communication Bottlenecks in Distributed Consensus",
        ("Charapko, Aleksey", "Ailijiang, Ailidani", "Demirbas, Murat"),
        2021,
        conference="Proceedings of the 2021 International Conference on Management of Data",
        pages="235-247",
        doi="10.1145/3448016.3452834",
    ),
    offloading="relays",
    baseline="jpaxos",
    rank=4,
    comparisons=(("jpaxos", "pigpaxos"),),
)
