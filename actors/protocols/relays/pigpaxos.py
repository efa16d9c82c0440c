"""PigPaxos: JPaxos whose leader sends to a few relays instead of to every replica.

The rules follow the PigPaxos paper (SIGMOD 2021):

- The other replicas form groups, and each member takes its turn as the relay of its group. The
  leader sends a proposal to one relay in each group. The relay forwards it to the other members,
  collects the votes of the group and sends them to the leader in one message.
- In several regions, replicas that are near each other form a group.
- A relay answers as soon as the votes decide. It does not wait long for others, and not at all for
  members that it suspects. Late votes go to the leader one by one.
- The leader prefers relays that are connected to their whole group and are not slow. It sends the
  proposal directly to the members that their relay does not reach.

Votes go to the leader, whatever `accept_to` says. Without groups, the leader sends its proposals to
all replicas, as in JPaxos.

`RelayRoutes` implements the leader, the relay and the member. Many sets of replicas here are
integers with bit i for replica i: `bits` builds one, `replicas >> i & 1` tests for a member, and
`a & ~b` is the difference.
"""

import math
from collections.abc import Sequence
from dataclasses import dataclass, field
from typing import Annotated, Any, get_args

import msgspec
from msgspec import Meta
from msgspec.structs import replace

from actors.protocols.clients.regions import Regions, parse
from actors.protocols.config import Config, ReadsFrom, WorkloadConfig
from actors.protocols.jpaxos.replica import JPaxosReplica, cost
from actors.protocols.jpaxos.routes import IndirectRoutes, Proposal, RoutedPropose, Routes
from actors.protocols.log.retransmission import BACKOFF_MAX
from actors.protocols.messages import Accept, Propose, Votes
from actors.protocols.node import EffectBuffer
from actors.protocols.presentation import Paper
from actors.protocols.quorums import bits
from actors.protocols.registry import (
    LEADER,
    NUMBER,
    Formula,
    Protocol,
    Round,
    parse_options,
    select_options,
)
from actors.protocols.types import NodeId, RemoteProtocolError, ReplicaId, other_replicas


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
        int, Meta(ge=0, le=100, description="number of relay groups; 0 = no relays")
    ] = 2


COLLECT = "collect"
"""The name of the timer at which a relay stops waiting for votes."""

RELAY_WAIT_SHARE = 0.25
"""How long a relay waits for votes, as a share of `retransmit_timeout_ms`: 50 ms by default.

The wait is fixed, because it is part of the round trip that the leader measures. If it adapted to
that round trip, both would grow until the slowest member set the latency.
"""

SLOW = 5
"""A replica is slow if it takes this many times as long as the fastest. Less may be a queue."""


def split(leader: ReplicaId, config: Config, groups: int) -> list[Sequence[NodeId]]:
    """Split the other replicas into groups of at least two members, if there are enough.

    In several regions, the fastest group is formed first, because a quorum does not wait for the
    slow ones. The groups then do not depend on the order of the regions.
    """
    others, regions = other_replicas(leader, config.replicas), parse(config.regions)
    groups = min(groups, max(1, len(others) // 2))
    round_robin: list[Sequence[NodeId]] = [others[first::groups] for first in range(groups)]
    if not (config.regions and others):
        return round_robin
    unassigned = regions.by_distance(leader, (other.number for other in others))
    nearby: list[Sequence[NodeId]] = []
    for size in map(len, round_robin):
        group = _fastest_group(leader, unassigned, size, regions)
        nearby.append([NodeId("replica", host) for host in unassigned if host in group])
        unassigned = [host for host in unassigned if host not in group]
    return nearby


def _fastest_group(
    leader: ReplicaId, hosts: Sequence[ReplicaId], size: int, regions: Regions
) -> Sequence[ReplicaId]:
    """Return the group of `size` hosts whose votes reach the leader first on average.

    Each candidate group is one host with its nearest neighbours. Each member is the relay in turn,
    and waits for the member farthest from it.
    """

    def total_delay_ms(group: Sequence[ReplicaId]) -> float:
        return math.fsum(
            regions.delay_ms(leader, relay)
            + max(regions.delay_ms(relay, member) for member in group)
            for relay in group
        )

    centres = {regions.name(host): host for host in hosts}.values()  # One host of each region.
    groups = (regions.by_distance(centre, hosts)[:size] for centre in centres)
    return min(groups, key=total_delay_ms)


@dataclass(slots=True)
class Collection:
    """The votes of a group for one proposal, and its value."""

    missing: set[ReplicaId]
    """The members whose votes the relay still expects."""
    due_at: float
    """When the relay stops waiting for them."""
    value: bytes
    voters: list[ReplicaId] = field(default_factory=list)
    is_reported: bool = False


class RelayRoutes(IndirectRoutes):
    """The routes of a leader, a relay or a member of a group."""

    options_type: type[PigPaxosOptions] = PigPaxosOptions
    # A log whose proposals have more fields needs messages that contain them.
    relay_type: type[Relay] = Relay
    relayed_type: type[RelayedPropose] = RelayedPropose

    def __init__(self, replica: Any, config: Config, out: EffectBuffer) -> None:
        super().__init__(replica, config, out)
        options = parse_options(config.protocol_options, self.options_type)
        self._groups = split(self._me, config, options.relay_groups)
        self._wait_s = RELAY_WAIT_SHARE * config.retransmit_timeout_ms / 1e3
        self._turn = 0  # Number of relayed proposals, so that members take turns.
        self._collections: dict[Proposal, Collection] = {}

    # --- Leader ---

    def replicate(self, proposal: Propose, now: float) -> bool:
        """Send a new proposal to a relay of each group."""
        self._turn += 1
        usable, fast = self._usable(now), ~self._slow(now)
        for group in self._groups:
            needed = usable & bits(node.number for node in group)
            well_connected = self._connected_to_all(group, needed)
            relay = self._next_of(group, usable, well_connected, fast)
            # Members that the relay cannot reach get the proposal directly.
            unreached = needed & ~self._peers.connected_to(relay.number)
            members = [
                node.number for node in group if node != relay and not unreached >> node.number & 1
            ]
            self._out.send(relay, self.relay_type(proposal, members, self._wait_s))
            self._out.broadcast([node for node in group if unreached >> node.number & 1], proposal)
        return bool(self._groups)

    def _connected_to_all(self, candidates: Sequence[NodeId], needed: int) -> int:
        """Return the candidates that are connected to all `needed` replicas, a bit for each."""
        return bits(
            node.number
            for node in candidates
            if not needed & ~self._peers.connected_to(node.number)
        )

    def _next_of(self, candidates: Sequence[NodeId], *preferred: int) -> NodeId:
        """Return the candidate whose turn it is.

        Each `preferred` set of replicas, in order, narrows the candidates, unless it leaves none.
        """
        for replicas in preferred:
            candidates = [node for node in candidates if replicas >> node.number & 1] or candidates
        return candidates[self._turn % len(candidates)]

    def _slow(self, now: float) -> int:
        """Return the replicas that were slow to vote lately, or to answer their last probe."""
        since = now - BACKOFF_MAX * self._peers.suspect_s
        round_trips_s = {
            number: peer.round_trip_s
            for number, peer in enumerate(self._peers)
            if peer.measured_at > since
        }
        slow_s = SLOW * min(round_trips_s.values(), default=math.inf)
        slow = 0
        for number, peer in enumerate(self._peers):
            if max(round_trips_s.get(number, 0.0), peer.probe_s) > slow_s:
                # Measure it again by a probe. Trying it with a proposal would delay clients.
                self._log.proposals.probe(number, now)
                slow |= 1 << number
        return slow

    # --- Relays and members ---

    def on_proposal(self, sender: NodeId, message: RoutedPropose, now: float) -> None:
        """Accept a proposal. As its relay, pass it on and begin to collect the votes."""
        if isinstance(message, Relay):
            proposal, members = message.proposal, message.members
            if sender != self._log.proposer_of(proposal):
                raise RemoteProtocolError(f"{sender} is not the leader of view {proposal.view}")
            valid_members = {other.number for other in self._others} - {sender.number}
            if not set(members) <= valid_members:
                raise RemoteProtocolError(f"{sender} names the group {members}")
            addresses = [NodeId("replica", number) for number in members]
            self._out.broadcast(addresses, self.relayed_type(proposal))
            usable = self._usable(now)
            expected = {voter for voter in (self._me, *members) if usable >> voter & 1}
            collection = Collection(expected, now + message.wait_s, proposal.value)
            self._collections[proposal.view, proposal.instance] = collection
            self._out.wake_by(COLLECT, collection.due_at)
        super().on_proposal(sender, message, now)

    def send_vote(self, vote: Accept, sender: NodeId, message: RoutedPropose, now: float) -> None:
        """Send this replica's vote to its relay. A relay adds its own vote to those it collects."""
        if isinstance(message, Relay):
            self._collect(self._me, vote, now)
        else:
            self._out.send(sender, vote)

    def on_vote(self, voter: NodeId, vote: Accept, now: float) -> None:
        """Count a vote as the leader, or collect it as a relay."""
        if self._log.leader_of(vote.view) == self._me:
            super().on_vote(voter, vote, now)
        else:
            self._collect(voter.number, vote, now)

    def _collect(self, voter: ReplicaId, vote: Accept, now: float) -> None:
        """Add a vote. Report the votes of the group if the leader needs no more."""
        key = vote.view, vote.instance
        collection = self._collections.get(key)
        if collection is None:  # The relay has stopped collecting, so this late vote goes alone.
            self.send_votes(vote, [voter])
            return
        collection.missing.discard(voter)
        collection.voters.append(voter)
        if not collection.missing:
            del self._collections[key]
        if not collection.is_reported and self.is_complete(vote, collection):
            collection.is_reported = True
            self.report(vote, collection, now)

    def _decides(self, vote: Accept | Votes, voters: Sequence[ReplicaId]) -> bool:
        """Return whether these votes decide, together with the leader's vote."""
        leader = self._log.leader_of(vote.view)
        return leader is not None and self._log.quorums.can_decide(bits({leader, *voters}))

    def is_complete(self, vote: Accept, collection: Collection) -> bool:
        """Return whether the leader needs no more votes of this group."""
        return not collection.missing or self._decides(vote, collection.voters)

    def report(self, vote: Accept, collection: Collection, now: float) -> None:  # noqa: ARG002 - a subclass uses `now`.
        """Send the votes of a group."""
        self.send_votes(vote, collection.voters)

    def on_timer(self, name: str, now: float) -> None:
        """Send the votes that a relay has, leaving out silent members."""
        super().on_timer(name, now)
        if name == COLLECT:
            for key, collection in list(self._collections.items()):
                if now < collection.due_at:
                    self._out.wake_by(COLLECT, collection.due_at)
                    continue
                del self._collections[key]
                if collection.voters and not collection.is_reported:
                    self.report(Accept(*key), collection, now)


class PigPaxosReplica(JPaxosReplica):
    """A replica of JPaxos with relays."""

    _routes_type: type[Routes] = RelayRoutes


def _cost(round_: Round, config: WorkloadConfig) -> None:
    """List the messages of a typical round, from which the capacity of the hosts is computed.

    The round orders as many batches as a group has members, since these take turns as relays.
    """
    options = parse_options(config.protocol_options, PigPaxosOptions)
    groups = split(LEADER, config, options.relay_groups)
    if not any(groups):
        cost(round_, replace(config, accept_to="leader"))
        return
    batch = round_.batch(config.batch_bytes_max)
    for turn in range(len(groups[0])):
        round_.serve(LEADER, batch)
        for group in groups:
            relay, *members = (node.number for node in (*group[turn:], *group[:turn]))
            proposal, vote = Propose(0, NUMBER, batch, NUMBER), Accept(0, NUMBER)
            round_.send(LEADER, Relay(proposal, members, 0.0), relay)
            for member in members:
                round_.send(relay, RelayedPropose(proposal), member)
                round_.send(member, vote, relay)
            round_.send(relay, Votes(0, NUMBER, [relay, *members]), LEADER)
        round_.execute(batch)


def _count_relays(config: Config) -> int:
    """Return the number of groups. Few hosts form fewer than the option asks for."""
    own_options = select_options(config.protocol_options, PigPaxosOptions)
    groups = split(LEADER, config, parse_options(own_options, PigPaxosOptions).relay_groups)
    return len([group for group in groups if group])


PROTOCOL = Protocol(
    "pigpaxos",
    "PigPaxos: JPaxos whose leader sends proposals to relays, which collect the votes",
    PigPaxosReplica,
    messages=(Relay, RelayedPropose),
    cost=_cost,
    relays=_count_relays,
    formulas={"leader": Formula("2n", lambda n: 2 * n)},
    options=PigPaxosOptions,
    tuned_options=tuple(f"relay_groups={groups}" for groups in (1, 3, 4)),
    checked_options=("", "relay_groups=1", "relay_groups=3"),
    reads_from=get_args(ReadsFrom),
    clients="leader",
    specification="paxos",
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
    ignores=("accept_to",),
)
