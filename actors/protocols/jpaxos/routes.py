"""The routes of phase 2: who sends proposals and votes to whom.

By default the leader sends each proposal to all other replicas, and they send their votes back. A
protocol may use other routes, such as a chain or relays.

The replicated log, which implements Paxos or Raft, does not choose routes. It emits effects as if
all routes were direct. The replica passes these effects through `route`, which may send a proposal
or a vote another way, and offers incoming messages to `on_message`. There are three classes of
routes:

- `Routes` is the default, and changes nothing.
- `IndirectRoutes` intercepts proposals and votes. It is the base of relays and proxies.
- `OwnRoutes` passes them to methods that a user has written in a replica of their own.

Indirect routes follow these rules:

- A replica votes if its log accepts the proposal, by whichever route the proposal has come.
- Only new proposals take indirect routes. If votes are missing, the leader retransmits the proposal
  directly. For a while it then sends new ones directly, too. That gives its failure detector time
  to find the replica or the link that has failed.
- A relayed proposal is no evidence that the link to the leader works.
- Votes go to the leader, even if the setting `accept_to` sends them to all replicas otherwise.
- Raft's `AppendEntries` travels as a proposal, and its `AppendOk` as a vote.
"""

from collections.abc import Sequence
from typing import Any, cast

from msgspec import field
from msgspec.structs import replace

from actors.protocols.config import Config
from actors.protocols.log.failure_detector import HEARTBEAT
from actors.protocols.log.leader_log import LeaderLog
from actors.protocols.log.peers import Peers
from actors.protocols.log.retransmission import RetransmissionTimeout
from actors.protocols.messages import Accept, AppendEntries, AppendOk, Message, Propose, Votes
from actors.protocols.node import Effect, EffectBuffer, Send
from actors.protocols.quorums import bits
from actors.protocols.types import (
    Instance,
    LocalProtocolError,
    NodeId,
    RemoteProtocolError,
    ReplicaId,
    View,
    other_replicas,
)


class RoutedPropose(Message, frozen=True):
    """A proposal that takes a route of the protocol, which adds a tag and its own fields."""

    proposal: Propose


class PassedPropose(RoutedPropose, frozen=True, kw_only=True):
    """A proposal that replicas pass on. JPaxos adds the `voters`: those who have accepted it."""

    voters: list[ReplicaId] = field(default_factory=list)


Proposal = tuple[View, Instance]
"""The key of a proposal, whose message is a `Propose`. A leader's later keys compare as greater."""


class Routes:
    """Direct routes: the messages of the log leave as they are."""

    is_direct = True

    def __init__(self, replica: Any, config: Config, out: EffectBuffer) -> None:
        self._replica = replica
        self._log: LeaderLog = replica.ordering
        self._peers: Peers = self._log.peers
        self._me = self._peers.me
        self._others = other_replicas(self._me, config.replicas)
        self._out = out

    def on_message(self, sender: NodeId, message: Message, now: float) -> bool:  # noqa: ARG002 - subclasses use them.
        """Handle a message that belongs to these routes. Return whether it does."""
        return False

    def on_timer(self, name: str, now: float) -> None:
        """Handle a timer."""

    def route(self, effects: Sequence[Effect], now: float) -> Sequence[Effect]:  # noqa: ARG002 - subclasses use `now`.
        """Return the effects to perform in place of the log's effects. There may be none."""
        return effects

    def send_votes(self, vote: Accept, voters: Sequence[ReplicaId]) -> None:
        """Send the same vote of several replicas to the leader, which counts them."""
        if (leader := self._log.leader_of(vote.view)) is not None:  # Otherwise its term is over.
            self._out.send(NodeId("replica", leader), Votes(vote.view, vote.instance, [*voters]))

    def _usable(self, now: float) -> int:
        """Return the replicas that a route may use, with one bit for each.

        This replica is connected to them, and no broken connection suggests that they have crashed.
        """
        crashed = bits(number for number, peer in enumerate(self._peers) if peer.is_disconnected)
        return self._peers.connected(now) & ~crashed


class IndirectRoutes(Routes):
    """Routes through other replicas. A subclass defines `replicate` and `send_vote`."""

    is_direct = False

    def __init__(self, replica: Any, config: Config, out: EffectBuffer) -> None:
        super().__init__(replica, config, out)
        self._last_proposal: Proposal = -1, -1
        """The latest proposal that the log has sent. Any up to this one is a retransmission."""
        self._first_routed: Proposal | None = None
        """The first proposal that has taken these routes since they last failed."""
        self._pause = RetransmissionTimeout(self._peers.suspect_s + self._peers.busy_s)
        """How long proposals go directly after these routes have failed. Each failure adds time.

        The pause lets the failure detector find the cause. So it covers the time until a silent
        replica is suspected (`suspect_s`), and that for which a busy one may be silent (`busy_s`).
        """
        self._paused_until = 0.0
        self._received: dict[Proposal, tuple[NodeId, RoutedPropose]] = {}
        """The sender and message of each routed proposal that this replica has not voted for."""
        self._received_max = config.window + config.replicas
        """Bounds `_received`: a leader's `window` of open proposals, and a margin."""

    def replicate(self, proposal: Propose, now: float) -> bool:
        """Send a new proposal of this leader. Return false if there is no route."""
        raise NotImplementedError

    def send_vote(self, vote: Accept, sender: NodeId, message: RoutedPropose, now: float) -> None:
        """Send this replica's vote for the proposal that `sender` has sent in `message`."""
        raise NotImplementedError

    # --- Messages ---

    def on_message(self, sender: NodeId, message: Message, now: float) -> bool:
        """Handle a routed proposal or votes. Return whether the message is one of these."""
        if isinstance(message, (Propose, AppendEntries)):
            # This proposal has come directly, so its vote returns directly. Forget any other route.
            self._received.pop((message.view, message.instance), None)
        # On these routes, Raft's votes travel as `Accept`, too. An `AppendOk` is left to the log.
        if not isinstance(message, RoutedPropose | Votes | Accept):
            return False
        if sender not in self._others:
            raise RemoteProtocolError(f"{sender} is not another replica")
        if isinstance(message, RoutedPropose):
            self.on_proposal(sender, message, now)
        elif isinstance(message, Votes):
            self.on_votes(sender, message, now)
        else:
            self.on_vote(sender, message, now)
        return True

    def on_proposal(self, sender: NodeId, message: RoutedPropose, now: float) -> None:
        """Accept a proposal. Its vote may leave in a later step, if the log must wait."""
        proposal = message.proposal
        self._log.on_routed(sender, proposal, now)
        self._received[proposal.view, proposal.instance] = sender, message
        if len(self._received) > self._received_max:
            # Forget the oldest route. That is safe: a vote without a route is sent directly.
            del self._received[next(iter(self._received))]

    def on_timer(self, name: str, now: float) -> None:  # noqa: ARG002 - subclasses use `now`.
        """Forget the routes of proposals that the log has refused, or need not vote for."""
        if name == HEARTBEAT:
            current_view, first_undecided = self._log.view, self._log.log.first_undecided
            self._received = {
                (view, instance): route
                for (view, instance), route in self._received.items()
                if view == current_view and instance >= first_undecided
            }

    def on_vote(self, voter: NodeId, vote: Accept, now: float) -> None:
        """Count a vote."""
        self._log.on_message(voter, vote, now)

    def on_votes(self, sender: NodeId, message: Votes, now: float) -> None:
        """Count votes that another replica has collected."""
        if self._log.leader_of(message.view) not in (self._me, None):
            raise RemoteProtocolError(f"{sender} sends votes to a replica that does not lead")
        self._pause.current_s = self._pause.base_s  # The routes work, so end the backoff.
        self._count(sender.number, message, now)

    def _count(self, sender: ReplicaId, votes: Votes, now: float) -> None:
        """Pass collected votes to the log, as if each voter had sent its own."""
        vote = Accept(votes.view, votes.instance)
        for voter in votes.voters:
            if voter != self._me:
                is_relayed = voter != sender
                self._log.on_message(NodeId("replica", voter), vote, now, is_relayed=is_relayed)

    # --- Effects ---

    def route(self, effects: Sequence[Effect], now: float) -> Sequence[Effect]:
        """Return the effects to perform in place of the log's effects. There may be none."""
        outgoing: list[Effect] = []
        for effect in effects:
            match effect:
                case Send(to, Propose() | AppendEntries() as proposal):
                    is_routed = self._route_proposal(cast(Propose, proposal), to, now)
                    if not is_routed:
                        outgoing.append(effect)
                case Send(_, Accept(view, instance) | AppendOk(view, instance)):
                    route = self._received.pop((view, instance), None)
                    if route is None:
                        outgoing.append(effect)
                    else:
                        sender, routed_proposal = route
                        self.send_vote(Accept(view, instance), sender, routed_proposal, now)
                case _:
                    outgoing.append(effect)
            # What `replicate` or `send_vote` has sent takes the place of the effect, in order.
            outgoing += self._out.drain()
        return outgoing

    def _route_proposal(self, proposal: Propose, to: Sequence[NodeId], now: float) -> bool:
        """Send a proposal by these routes if it is new and they work. Return whether it is sent.

        If the log retransmits a proposal that was routed, the routes have failed and are paused.
        """
        key = proposal.view, proposal.instance
        is_repeated = key <= self._last_proposal
        if is_repeated:
            # The log also repeats proposals to repair a lagging follower. That is no failure of the
            # routes, and the log does not count it among the `retransmissions`.
            unanswered = self._log.proposals.unanswered.get(proposal.instance)
            has_timed_out = unanswered is not None and unanswered.retransmissions > 0
            was_routed = self._first_routed is not None and key >= self._first_routed
            if has_timed_out and was_routed:
                self._first_routed = None  # Other proposals in flight do not prolong the pause.
                self._paused_until = now + self._pause.current_s
                self._pause.back_off(self._pause.current_s)
            return False
        self._last_proposal = key
        if len(to) == 1 or now < self._paused_until:  # No route can offload a single message.
            return False
        if not self.replicate(proposal, now):
            return False
        if self._first_routed is None:
            self._first_routed = key
        self._log.proposals.record_routed(proposal.instance, now)
        return True


class OwnRoutes(IndirectRoutes):
    """Routes that a user defines by methods of their own replica class.

    Its `replicate` sends the leader's new proposals. For a follower that has accepted one, the
    class has either `pass_on`, which forwards the proposal, or `send_vote`, which sends the vote.
    """

    def replicate(self, proposal: Propose, now: float) -> bool:
        """Have the user's replica send a new proposal.

        Its list of `others` leaves out the replicas that seem to be down, if a quorum remains.
        """
        usable = self._usable(now)
        has_quorum = self._log.quorums.can_decide(usable)
        self._replica.others = [
            other for other in self._others if usable >> other.number & 1 or not has_quorum
        ]
        self._replica.replicate(proposal)
        if not self._out:
            raise LocalProtocolError("`replicate` sends the proposal to nobody")
        add_voters(self._out, proposal, [])  # Clear any voters that the user's code has listed.
        return True

    def send_vote(self, vote: Accept, sender: NodeId, message: RoutedPropose, now: float) -> None:  # noqa: ARG002 - the base class passes `now`.
        """Have the replica send its vote."""
        self._replica.send_vote(vote, sender, message)


def add_voters(out: EffectBuffer, proposal: Propose, voters: list[ReplicaId]) -> bool:
    """Set `voters` in each message in `out` that passes `proposal` on. Return whether any does.

    This overwrites what the user's protocol has put into these messages. So a bug there can neither
    invent a vote, nor attach the votes to another value.
    """
    is_passed_on = False
    for effect in out.drain():
        match effect:
            case Send(to, PassedPropose(Propose() | AppendEntries() as passed) as message) if (
                passed.view == proposal.view and passed.instance == proposal.instance
            ):
                is_passed_on = True
                out.add(Send(to, replace(message, proposal=proposal, voters=voters)))
            case _:
                out.add(effect)
    return is_passed_on
