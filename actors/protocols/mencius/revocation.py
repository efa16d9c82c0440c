"""Revocation, rule 3 of Mencius: Paxos with a higher ballot, for a range of one owner's instances.

An owner that is down would block the log. So a revoker fills its instances, with the messages
`Revoke`, `RevokeOk`, `Fill` and `FillOk` as phases 1a, 1b, 2a and 2b. `Filled` announces the
decision. The `end` of a range (see `turns`), mod n, identifies the owner.

- A promise covers the owner's instances below an `end`. So an owner that was wrongly suspected, or
  has restarted, continues after that.
- In each instance the revoker proposes the value that was accepted in the highest ballot, or else
  the no-op. It never proposes a request of its own: that would make skips unsafe.
- The revoker also revokes instances beyond the end of the log, and extends that range when half of
  it is used up. So the others wait for a crashed owner only once.
- If a revoker stops halfway, the owner revokes the rest of its own open instances.

`undecided` in a message is its sender's first undecided instance.
"""

from collections.abc import Collection, Iterable, Iterator
from dataclasses import dataclass, field
from math import inf

from actors.protocols.log.consensus import ACCEPTED_BYTES
from actors.protocols.log.context import Context, Part
from actors.protocols.log.retransmission import Retransmitter
from actors.protocols.mencius.messages import (
    AcceptedNoOps,
    Ballot,
    Fill,
    Filled,
    FillOk,
    Range,
    Refuse,
    Revoke,
    RevokeOk,
)
from actors.protocols.mencius.turns import TurnLog
from actors.protocols.messages import Accepted
from actors.protocols.quorums import bits
from actors.protocols.types import Instance, NodeId, RemoteProtocolError, ReplicaId

REVOKE = "revoke"

ROUND_TRIPS = 3
"""The time allowed for a revocation, which takes 2.5 round trips.

Meanwhile the log must not grow beyond the range that was revoked before.
"""

LEAD_MAX = 100_000
"""The most instances beyond the log for which a lost owner must stay revoked: the paper's beta."""


@dataclass(slots=True)
class Attempt:
    """A revocation in progress: in phase 1 while its `message` is a `Revoke`, then in phase 2."""

    message: Revoke | Fill
    promises: dict[ReplicaId, RevokeOk] = field(default_factory=dict)
    voters: int = 0
    """The replicas that have accepted the `Fill`, with one bit for each."""


class Revocation(Part):
    """One replica as revoker, and as acceptor and learner of all revocations."""

    def __init__(self, context: Context, log: TurnLog) -> None:
        super().__init__(context)
        config = context.config
        self.attempts: dict[ReplicaId, Attempt] = {}
        """The revocations that this replica has in progress, by owner."""
        self.started = 0
        """The number of revocations that this replica has started."""
        # In one round trip, each open suggestion may advance the log by n instances, because all
        # other owners may skip theirs.
        open_max = min(config.replicas * config.window, config.clients)
        self._lead = min(LEAD_MAX, ROUND_TRIPS * open_max * config.replicas)
        """How many instances beyond the end of the log a lost owner must stay revoked."""
        self._values_bytes_max = config.frame_bytes_max // 2
        self._rival_until = [-inf] * config.replicas  # By owner: how long another revoker may take.
        self._log = log
        self._retransmitter = Retransmitter[ReplicaId](
            REVOKE, config.retransmit_timeout_ms, self._peers, self._out
        )

    # --- The revoker ---

    def finish_step(self, lost: Iterable[ReplicaId], own_end: Instance, now: float) -> None:
        """Continue and start revocations: of the `lost` owners, and of this replica itself.

        This replica has used or skipped its own instances below `own_end`.
        """
        for owner in list(self.attempts):
            self._try_fill(owner, now)  # Catch-up may have made a promise count.
        for owner in lost:
            if self._may_revoke(owner, self._log.end + self._lead, now):
                self.revoke_ahead(owner, now)
        # Own instances that are promised to a revoker stay undecided if that revoker has stopped.
        interrupted_end = min(own_end, self._log.turns[self._me].promised_end)
        if self._may_revoke(self._me, interrupted_end, now):
            self._revoke(self._me, interrupted_end, now)

    def _may_revoke(self, owner: ReplicaId, end: Instance, now: float) -> bool:
        """Return whether an instance below `end` is undecided, and nobody is revoking it."""
        if end <= self._log.first_undecided or owner in self.attempts:
            return False
        return now >= self._rival_until[owner] and self._log.first_undecided_of(owner) < end

    def revoke_ahead(self, owner: ReplicaId, now: float) -> None:
        """Revoke the undecided instances of `owner`, up to twice the lead beyond the log."""
        self._revoke(owner, self._log.next_turn(owner, self._log.end + 2 * self._lead), now)

    def _revoke(self, owner: ReplicaId, end: Instance, now: float) -> None:
        """Phase 1a, with a ballot above all that this replica knows for that owner."""
        next_round = self._log.turns[owner].promised // self._replicas + 1
        ballot = next_round * self._replicas + self._me  # Ballot b belongs to replica b mod n.
        message = Revoke(ballot, min(self._log.first_undecided_of(owner), end), end)
        self.started += 1
        self._promise(ballot, end, now)
        self.attempts[owner] = Attempt(message, {self._me: self._votes(message)})
        self._send(owner, now)

    def on_revoke_ok(self, sender: ReplicaId, message: RevokeOk, now: float) -> None:
        """Collect promises."""
        owner = message.end % self._replicas
        attempt = self.attempts.get(owner)
        if attempt and type(attempt.message) is Revoke and attempt.message.ballot == message.ballot:
            # A promise counts only once this revoker knows the decisions below its `undecided`. A
            # restart of the sender may undo those, and lower `undecided`. So keep the promise with
            # the lowest one, and keep retransmitting to the sender until that promise counts.
            earlier = attempt.promises.get(sender, message)
            attempt.promises[sender] = min(earlier, message, key=lambda promise: promise.undecided)
            if message.undecided <= self._log.first_undecided_of(owner):
                self._retransmitter.record_answer(owner, sender, now)
            self._try_fill(owner, now)

    def _try_fill(self, owner: ReplicaId, now: float) -> None:
        """Phase 2a, if this revoker knows all decisions that a quorum of its promises knew."""
        attempt = self.attempts[owner]
        if type(attempt.message) is not Revoke:
            return
        first = self._log.first_undecided_of(owner)
        promises = {
            replica: promise
            for replica, promise in attempt.promises.items()
            if promise.undecided <= first
        }
        if not self._quorums.can_promise(bits(promises)):
            return
        self._retransmitter.complete(owner, now)
        end = min(promise.end for promise in promises.values())
        if end <= first:
            del self.attempts[owner]  # Others have decided these instances.
            return
        suggestions = self._choose(promises.values(), first, end)
        kept, end = self._cut_to_fit(suggestions, end)  # All other instances get the no-op.
        attempt.message = fill = Fill(attempt.message.ballot, first, end, kept)
        self._accept(fill)
        self._send(owner, now)
        self.on_fill_ok(self._me, FillOk(fill.ballot, end), now)

    def _choose(
        self, promises: Collection[RevokeOk], first: Instance, end: Instance
    ) -> list[Accepted]:
        """Return the owner's suggestions that phase 2 must propose again, in order of instance.

        Paxos proposes the value with the highest ballot. An instance has only two possible values:
        the suggestion and the no-op. So a vote for the suggestion wins, unless the no-op has a vote
        in a higher ballot. The ballot of a vote for a suggestion is its `view`.
        """
        no_ops = [vote for promise in promises for vote in promise.no_ops]
        by_instance = {
            vote.instance: vote
            for promise in promises
            for vote in promise.accepted
            if first <= vote.instance < end
            and not any(
                no_op.first <= vote.instance < no_op.end and no_op.ballot > vote.view
                for no_op in no_ops
            )
        }
        return [by_instance[instance] for instance in sorted(by_instance)]

    def on_fill_ok(self, sender: ReplicaId, message: FillOk, now: float) -> None:
        """Count the vote, and announce the decision."""
        owner = message.end % self._replicas
        attempt = self.attempts.get(owner)
        if attempt is None:
            return
        fill = attempt.message
        if type(fill) is not Fill:
            return
        if message.ballot == fill.ballot:
            self._retransmitter.record_answer(owner, sender, now)
            attempt.voters |= 1 << sender
        if self._quorums.can_decide(attempt.voters):
            del self.attempts[owner]
            self._retransmitter.complete(owner, now)
            self._out.broadcast(self._others, Filled(fill.ballot, fill.first, fill.end, fill.kept))
            self._learn(fill)

    def _send(self, owner: ReplicaId, now: float) -> None:
        self._out.broadcast(self._others, self.attempts[owner].message)
        self._retransmitter.record_sent(owner, (other.number for other in self._others), now)

    def on_retransmit(self, now: float) -> None:
        """Send the message of each attempt again to the replicas for which it is due."""
        for owner, receivers in self._retransmitter.due(now):
            to = [other for other in self._others if other.number in receivers]
            self._out.broadcast(to, self.attempts[owner].message)
            self._retransmitter.record_resent(owner, receivers, now)

    # --- The acceptor ---

    def on_revoke(self, sender: ReplicaId, message: Revoke, now: float) -> None:
        """Phase 1b: promise the ballot, and send what this replica has accepted."""
        if self._follow(sender, message, now):
            self._out.send(NodeId("replica", sender), self._votes(message))

    def on_fill(self, sender: ReplicaId, message: Fill, now: float) -> None:
        """Phase 2b: accept the revoker's values."""
        if self._follow(sender, message, now):
            self._accept(message)
            self._out.send(NodeId("replica", sender), FillOk(message.ballot, message.end))

    def on_refuse(self, _sender: ReplicaId, message: Refuse, now: float) -> None:
        """Adopt the refuser's promise, so as to use a higher ballot or a later instance next."""
        self._promise(message.ballot, message.end, now)

    def _follow(self, revoker: ReplicaId, message: Revoke | Fill, now: float) -> bool:
        """Promise the ballot of a revoker. Refuse it and return false if it is too low."""
        turns = self._log.turns[self._log.owner_of(message.first, message.end)]
        if message.ballot < self._replicas or message.ballot % self._replicas != revoker:
            raise RemoteProtocolError(f"replica {revoker} does not own ballot {message.ballot}")
        if not self._log.is_near_enough(message.end):
            return False  # This replica must catch up first.
        if message.ballot < turns.promised:
            self._out.send(NodeId("replica", revoker), Refuse(turns.promised, turns.promised_end))
            return False
        self._promise(message.ballot, message.end, now)
        return True

    def _promise(self, ballot: Ballot, end: Instance, now: float) -> None:
        """Promise `ballot` for an owner's instances below `end`, and yield to a higher revoker.

        Each owner has one promise: the highest ballot and the highest end so far. So the promise
        may cover more instances than its revoker has asked for.
        """
        owner, turns = end % self._replicas, self._log.turns_at(end)
        if ballot > turns.promised and ballot % self._replicas != self._me:
            self._rival_until[owner] = now + self._peers.suspect_s  # Otherwise revokers would duel.
            self.attempts.pop(owner, None)
            self._retransmitter.cancel(owner)
        if ballot > turns.promised or end > turns.promised_end:
            self.restore_promise(ballot, end)
            self._journal.promise_range(turns.promised, turns.promised_end)

    def restore_promise(self, ballot: Ballot, end: Instance) -> None:
        """Record a promise in memory."""
        turns = self._log.turns_at(end)
        turns.promised = max(turns.promised, ballot)
        turns.promised_end = max(turns.promised_end, end)

    def _votes(self, message: Revoke) -> RevokeOk:
        """Return this replica's promise, with as many of its votes in the range as fit."""
        first = max(message.first, self._log.first_undecided)
        accepted = [
            vote
            for vote in self._log.accepted_from(first)
            if vote.instance < message.end and (message.end - vote.instance) % self._replicas == 0
        ]
        accepted, end = self._cut_to_fit(accepted, message.end)
        votes = self._log.turns_at(end).accepted_no_ops
        no_ops = [vote for vote in votes if vote.first < end and vote.end > first]
        return RevokeOk(message.ballot, end, accepted, no_ops, self._log.first_undecided)

    def _cut_to_fit(self, votes: list[Accepted], end: Instance) -> tuple[list[Accepted], Instance]:
        """Return as many votes as fit a message, at least one, and the end of their range."""
        size_bytes = 0
        for count, vote in enumerate(votes):
            size_bytes += len(vote.value) + ACCEPTED_BYTES
            if count and size_bytes > self._values_bytes_max:
                return votes[:count], vote.instance
        return votes, end

    def _accept(self, fill: Fill) -> None:
        for vote in fill.kept:
            if vote.instance >= self._log.first_undecided:
                self._journal.vote(vote.instance, fill.ballot, vote.value)
                self._log.accept(vote.instance, fill.ballot, vote.value)
        for first, end in self._no_op_ranges(fill):
            self._journal.vote_no_ops(fill.ballot, first, end)
            self.restore_vote(AcceptedNoOps(fill.ballot, first, end))

    def restore_vote(self, vote: AcceptedNoOps) -> None:
        """Record a vote for no-ops in memory. It replaces those that it covers."""
        turns = self._log.turns_at(vote.first)
        uncovered = (
            old for old in turns.accepted_no_ops if old.first < vote.first or old.end > vote.end
        )
        turns.accepted_no_ops = [*uncovered, vote]

    def _no_op_ranges(self, fill: Fill) -> Iterator[Range]:
        """Yield the ranges that `fill` gives the no-op: those around the suggestions it keeps."""
        first = fill.first
        for end in [*(vote.instance for vote in fill.kept), fill.end]:
            self._log.owner_of(min(first, end), end)  # Raises if the range is invalid.
            if first < end:
                yield first, end
            first = end + self._replicas

    # --- The learner ---

    def on_filled(self, _sender: ReplicaId, message: Filled, now: float) -> None:
        """Record the decisions. An owner that has missed the rest learns where to continue."""
        self._log.owner_of(message.first, message.end)  # Raises if the range is invalid.
        if self._log.is_near_enough(message.end):
            self._promise(message.ballot, message.end, now)
            self._learn(message)

    def _learn(self, fill: Fill) -> None:
        for vote in fill.kept:
            if vote.instance >= self._log.first_undecided:
                self._journal.learn(vote.instance, vote.value)
                self._log.decide(vote.instance, vote.value)
        for first, end in self._no_op_ranges(fill):
            self._log.decide_no_ops(first, end)
