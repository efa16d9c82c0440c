"""The routes of phase 2: who sends proposals and votes to whom.

By default the leader sends each proposal to all other replicas, and they send their votes back. A
protocol that overrides `replicate` chooses other routes, such as a chain or relays.

It changes only which replicas a message passes. The rest is up to the replicated log:

- A replica votes if its log accepts the proposal, by whichever route it has come.
- Only new proposals take other routes. If votes are missing, the leader retransmits the proposal
  directly. It also sends new ones directly for a while, since a link between others may be broken.
- A relayed proposal is no evidence that the leader is up.
- Votes go to the leader, whatever `accept_to` says.
"""

from collections.abc import Sequence
from typing import Any

from msgspec import field
from msgspec.structs import replace

from actors.protocols.config import Config
from actors.protocols.log.quorums import bits
from actors.protocols.log.replica import LogReplica
from actors.protocols.messages import Accept, Alive, Message, Propose, Votes
from actors.protocols.node import Effect, EffectBuffer, Send
from actors.protocols.types import (
    Instance,
    LocalProtocolError,
    NodeId,
    RemoteProtocolError,
    ReplicaId,
    View,
    leader_of,
    other_replicas,
)


class RoutedPropose(Message, frozen=True):
    """A proposal that takes a route of the protocol, which adds a tag and its own fields."""

    proposal: Propose


class PassedPropose(RoutedPropose, frozen=True, kw_only=True):
    """A proposal that replicas pass on. JPaxos adds the `voters`: those who have accepted it."""

    voters: list[ReplicaId] = field(default_factory=list)


Proposal = tuple[View, Instance]

PAUSE_MIN, PAUSE_MAX = 4, 64
"""How long a leader avoids routes that have failed, in multiples of `retransmit_timeout_ms`.

The pause doubles each time, until they work again.
"""


class RoutedReplica(LogReplica):
    """Sends proposals and votes by the routes that a protocol chooses."""

    def __init__(self, me: ReplicaId, config: Config) -> None:
        self._me = me
        self._replicas = config.replicas
        self._others = other_replicas(me, config.replicas)
        self._out = EffectBuffer()
        self._has_own_ways = type(self).replicate is not RoutedReplica.replicate
        self._last_proposal: Proposal = -1, -1
        """The last proposal of this leader. Earlier ones are retransmitted directly."""
        self._silent: set[ReplicaId] = set()
        """Replicas that have not voted in time, or that suspect this leader."""
        self._retransmit_s = config.retransmit_timeout_ms / 1e3
        self._pause = PAUSE_MIN
        self._paused_until = 0.0
        self._received: dict[Proposal, tuple[NodeId, RoutedPropose]] = {}
        """How proposals have come for which this replica has not sent its vote."""
        self._received_max = max(16, 2 * config.window)
        # Own protocols may use these names in another way. So nothing here reads them.
        self.me = me
        """The number of this replica, from 0."""
        self.others: Sequence[NodeId] = self._others
        """The other replicas that answer. The log sends silent ones what they miss."""
        self.out = self._out
        """Collects the messages to send."""

    # --- Routes that a protocol may choose ---

    def replicate(self, proposal: Propose) -> None:
        """Send a new proposal to the other replicas. Only the leader calls this.

        A protocol sends it to `self.others` in messages of its own.
        """
        self._out.broadcast(self._others, proposal)

    def pass_on(self, message: Any) -> None:
        """Send the proposal in `message`, a `PassedPropose`, to the next replicas.

        This replica has accepted it. If it sends the proposal to nobody, all votes so far go to the
        leader.
        """
        raise NotImplementedError(f"{type(self).__name__} must define `pass_on`")

    def send_vote(self, vote: Accept, sender: NodeId, message: Any) -> None:  # noqa: ARG002
        """Send this replica's vote for the proposal that `sender` has sent in `message`.

        By default it travels on with the proposal. A protocol whose replicas collect votes
        overrides this.
        """
        voters = [*message.voters, self._me]
        self.pass_on(message)
        if not self._add_voters(message.proposal, voters):
            self.send_votes(vote, voters)

    def send_votes(self, vote: Accept, voters: Sequence[ReplicaId]) -> None:
        """Send the same vote of several replicas to the leader, which counts them."""
        self._out.send(self._leader_of(vote.view), Votes(vote.view, vote.instance, [*voters]))

    # --- Messages ---

    def on_message(self, sender: NodeId, message: Message, now: float) -> None:
        """Handle a message of another replica, or reads of clients."""
        if not self._has_own_ways:
            super().on_message(sender, message, now)
            return
        if isinstance(message, RoutedPropose | Votes | Accept) and sender not in self._others:
            raise RemoteProtocolError(f"{sender} is not another replica")
        self._now = now
        match message:
            case RoutedPropose():
                self._on_routed(sender, message, now)
            case Votes():
                self._on_votes(sender, message, now)
            case Accept():
                self._silent.discard(sender.number)
                self._on_vote(sender, message, now)
            case _:
                super().on_message(sender, message, now)
                if isinstance(message, Propose):
                    self._received.pop((message.view, message.instance), None)
                elif isinstance(message, Alive) and self.ordering.leader == self._me:
                    self._on_alive(sender.number, message)

    def _on_routed(self, sender: NodeId, message: RoutedPropose, now: float) -> None:
        """Accept a proposal. Its vote may leave in a later step, if the log must wait."""
        proposal = message.proposal
        leader = self._leader_of(proposal.view)
        self.ordering.on_message(leader, proposal, now, is_relayed=sender != leader)
        self._received[proposal.view, proposal.instance] = sender, message
        if len(self._received) > self._received_max:  # The log has refused the first one.
            del self._received[next(iter(self._received))]

    def _on_votes(self, sender: NodeId, message: Votes, now: float) -> None:
        """Count votes that another replica has collected. So the routes work."""
        if self._leader_of(message.view).number != self._me:
            raise RemoteProtocolError(f"{sender} sends votes to a replica that does not lead")
        self._pause = PAUSE_MIN
        self._count(sender.number, message, now)

    def _count(self, sender: ReplicaId, votes: Votes, now: float) -> None:
        vote = Accept(votes.view, votes.instance)
        for voter in votes.voters:
            if voter != self._me:
                is_relayed = voter != sender
                self.ordering.on_message(NodeId("replica", voter), vote, now, is_relayed=is_relayed)

    def _on_vote(self, voter: NodeId, vote: Accept, now: float) -> None:
        self.ordering.on_message(voter, vote, now)

    def _on_alive(self, replica: ReplicaId, message: Alive) -> None:
        """Rely on a replica only if it does not suspect this leader."""
        if message.has_leader:  # A silent replica gets no proposal by which it could prove itself.
            self._silent.discard(replica)
        else:
            self._silent.add(replica)

    def on_disconnect(self, peer: NodeId, now: float) -> None:
        """Do not rely on a replica that has probably crashed. Suspect a leader that has."""
        super().on_disconnect(peer, now)
        if peer in self._others:
            self._silent.add(peer.number)

    def _leader_of(self, view: View) -> NodeId:
        return NodeId("replica", leader_of(view, self._replicas))

    # --- Effects ---

    def _route(self, effects: Sequence[Effect]) -> Sequence[Effect]:
        """Return what leaves in place of the log's effects, which may be nothing."""
        if not self._has_own_ways:
            return effects
        routed: list[Effect] = []
        for effect in effects:
            match effect:
                case Send(to, Propose(view, instance)) if (view, instance) <= self._last_proposal:
                    self._on_missing_votes(to)
                    routed.append(effect)
                case Send(_, Propose(view, instance) as proposal):
                    self._last_proposal = view, instance
                    if self._now < self._paused_until:
                        routed.append(effect)
                    else:
                        self._replicate(proposal)
                case Send(_, Accept(view, instance) as vote) if received := self._received.pop(
                    (view, instance), None
                ):
                    self.send_vote(vote, *received)
                case _:
                    routed.append(effect)
            routed += self._out.drain()
        return routed

    def _replicate(self, proposal: Propose) -> None:
        """Send a new proposal by the routes of the protocol."""
        self.others = self._answering()
        self.replicate(proposal)
        if not self._out:
            raise LocalProtocolError("`replicate` sends the proposal to nobody")
        self._add_voters(proposal, [])

    def _add_voters(self, proposal: Propose, voters: list[ReplicaId]) -> bool:
        """Add those who have accepted a proposal to the messages that pass it on, if there are any.

        Whatever the protocol has written there, only JPaxos says who has accepted which proposal.
        """
        is_passed_on = False
        for effect in self._out.drain():
            match effect:
                case Send(to, PassedPropose(Propose(view, instance)) as message) if (
                    view == proposal.view and instance == proposal.instance
                ):
                    is_passed_on = True
                    message = replace(message, proposal=proposal, voters=voters)
                    self._out.add(Send(to, message))
                case _:
                    self._out.add(effect)
        return is_passed_on

    def _on_missing_votes(self, replicas: Sequence[NodeId]) -> None:
        """Avoid replicas that have not voted for a proposal, and for a while all routes."""
        self._silent.update(replica.number for replica in replicas)
        if self._now >= self._paused_until:
            self._paused_until = self._now + self._pause * self._retransmit_s
            self._pause = min(2 * self._pause, PAUSE_MAX)

    def _answering(self) -> Sequence[NodeId]:
        """Return the other replicas without silent ones, or all if too few are left to decide."""
        answering = [each for each in self._others if each.number not in self._silent]
        deciding = bits((self._me, *(each.number for each in answering)))
        return answering if self.ordering.quorums.can_decide(deciding) else self._others
