"""Mencius: the hosts take turns, and each one leads its own instances. Values are opaque bytes.

The rules follow Mao, Junqueira and Marzullo (OSDI 2008).

- Instance i belongs to host i mod n. Only this owner may propose a request there. It needs no phase
  1, because it has the lowest ballot.
- Rule 1: an owner *suggests* a value in its next instance. A quorum of votes decides it.
- Rule 2: a replica that learns of a later instance skips its own unused ones below it. A skip is a
  decision without votes, because others can only propose the no-op. So it is stored like a vote.
- Rule 3, in `revocation`: if an owner seems to be down, another replica, the *revoker*, fills its
  instances by Paxos with a higher ballot.
- Rule 4: if a revoker has replaced a suggestion by the no-op, the owner suggests the value again.

The paper infers skips from the order of messages. Our links lose messages, and a lost `Suggest`
would look like a skip. So each message names the range (see `turns`) that its sender has skipped.

A replica that lags far behind postpones messages, to bound its memory, until it has fetched the
missing decisions from its peers.

The base class `Part` supplies `_me`, `_others`, the number of `_replicas`, the `_journal` on disk,
and `_out`, which collects messages and timers. An entry's `accepted_view` is the ballot of this
replica's vote: 0 for an owner's suggestion, and -1 if it has not voted.
"""

from collections import deque
from collections.abc import Sequence
from itertools import islice

from actors.protocols.log.consensus import NO_OP, RETRANSMIT
from actors.protocols.log.context import Context, Part
from actors.protocols.log.log import ENTRY_BYTES
from actors.protocols.log.postponed import Postponed
from actors.protocols.log.retransmission import Retransmitter
from actors.protocols.mencius.messages import Learn, Refuse, Skip, Suggest, SuggestOk
from actors.protocols.mencius.turns import TurnLog
from actors.protocols.types import Instance, NodeId, RemoteProtocolError, ReplicaId

ANNOUNCE = "announce"

UNANNOUNCED_MAX = 20
"""How many skips may wait for a message that carries them: the paper's alpha."""


class Mencius(Part):
    """One replica as the owner of its instances, and as acceptor and learner of all suggestions."""

    def __init__(self, context: Context, log: TurnLog) -> None:
        super().__init__(context)
        config = context.config
        self.next: Instance = self._me
        """The first own instance that this replica has neither used nor skipped."""
        self.skipped = 0
        """The number of instances that it has skipped."""
        self._skipped_from: Instance = self._me  # It has skipped all from here up to `next`.
        self._announced = [self.next] * config.replicas  # Its `next`, as each replica knows it.
        self._open: deque[Suggest] = deque()  # Own suggestions that occupy the window.
        self._other_numbers = [other.number for other in self._others]
        self._accepts_to_all = config.accept_to == "all"
        # How long a skip may wait for a message that carries it: the paper's tau. It is half of the
        # time after which the others would fetch the skip by catch-up.
        self._announce_s = config.catch_up_delay_ms / 2e3
        self._backlog_bytes_max = config.frame_bytes_max // 2
        self._value_bytes_max = 0  # The largest value so far.
        self._postponed = Postponed[tuple[ReplicaId, Suggest | SuggestOk | Learn | Skip]](config)
        self._log = log
        self._retransmitter = Retransmitter[Instance](
            RETRANSMIT, config.retransmit_timeout_ms, self._peers, self._out
        )

    # --- Suggestions ---

    @property
    def open_instances(self) -> int:
        """The suggestions of this owner that are undecided, or wait for an earlier instance."""
        return len(self._open)

    @property
    def can_suggest(self) -> bool:
        """Whether fewer than `window` own suggestions are open. Skips do not count."""
        return len(self._open) < self._config.window

    def suggest(self, value: bytes, now: float) -> None:
        """Rule 1: propose `value` in the next own instance that is not revoked."""
        assert self.can_suggest, "the window is full"
        assert value != NO_OP, "empty bytes are reserved for the no-op"
        self._skip_below(max(self._log.end, self._log.turns[self._me].promised_end))
        message = Suggest(self.next, value, self._skipped_from, self._log.first_undecided)
        self.next = self._skipped_from = message.instance + self._replicas
        self._announced = [self.next] * self._replicas
        self._log.extend(message.instance)  # After a restart, the log may end at an own skip.
        self._accept(message.instance, value)
        self._send_suggestion(message, now)

    def _send_suggestion(self, message: Suggest, now: float) -> None:
        self._open.append(message)
        self._retransmitter.record_sent(message.instance, self._other_numbers, now)
        self._out.broadcast(self._others, message)
        self._record_votes(message.instance, (self._me,), now)

    def on_suggest(self, sender: ReplicaId, message: Suggest, now: float) -> None:
        """Accept the owner's value, unless a revoker has a promise. Skip in any case."""
        instance, turns = message.instance, self._log.turns[sender]
        if instance % self._replicas != sender or message.value == NO_OP:
            raise RemoteProtocolError(f"replica {sender} may not suggest this in {instance}")
        self._value_bytes_max = max(self._value_bytes_max, len(message.value))
        self._skip_below(instance)
        if self._is_too_far_behind(message.undecided):
            self._announce_skips((NodeId("replica", sender),))
            self._postponed.add((sender, message), len(message.value))  # Catch-up is in progress.
            return
        self._learn_skips(sender, message.skipped_from, instance)
        if instance < turns.promised_end:
            self._out.send(NodeId("replica", sender), Refuse(turns.promised, turns.promised_end))
            self.repeat_no_ops((NodeId("replica", sender),))
        elif instance >= self._log.first_undecided:
            self._accept(instance, message.value)
            self._vote(sender, instance)
            self._record_votes(instance, (sender, self._me), now)

    def _accept(self, instance: Instance, value: bytes) -> None:
        entry = self._log.entry(instance)
        if entry.accepted_view < 0:
            self._journal.vote(instance, 0, value)
            entry.accept(0, value)

    def _vote(self, owner: ReplicaId, instance: Instance) -> None:
        """Send a vote to the owner, or to all replicas if each of them counts the votes."""
        receivers = self._others if self._accepts_to_all else (NodeId("replica", owner),)
        vote = SuggestOk(instance, self._skipped_from, self._log.first_undecided)
        self._out.broadcast(receivers, vote)
        # The vote announces only the skips below `instance`. These are all, unless this replica has
        # also passed its first own instance after that.
        if self.next < instance + self._replicas:
            self._record_announced(receivers)

    def on_suggest_ok(self, sender: ReplicaId, message: SuggestOk, now: float) -> None:
        """Count the vote, and learn what its sender has skipped."""
        # Postpone only votes for unknown instances. An owner must count each vote for its own
        # suggestion, because it does not ask that voter again.
        if self._log.find(message.instance) is None and self._is_too_far_behind(message.undecided):
            self._postponed.add((sender, message))
            return
        self._peers[sender].record_vote(message.instance, now + self._peers.suspect_s)
        self._retransmitter.record_answer(message.instance, sender, now)
        self._learn_skips(sender, message.skipped_from, message.instance)
        self._record_votes(message.instance, (sender,), now)

    def _record_votes(self, instance: Instance, voters: tuple[ReplicaId, ...], now: float) -> None:
        """Count votes in ballot 0, and decide the suggestion once it has a quorum."""
        if instance < self._log.first_undecided:
            return
        entry = self._log.entry(instance)
        for voter in voters:
            entry.votes.add(0, voter)
        has_value = entry.accepted_view >= 0  # Votes may overtake their suggestion.
        if has_value and not entry.decided and self._quorums.can_decide(entry.votes.voters):
            self._log.decide(instance, entry.value)
            if instance % self._replicas == self._me:
                self._retransmitter.complete(instance, now)
                if not self._accepts_to_all:
                    self._out.broadcast(self._others, Learn(instance))

    def on_learn(self, sender: ReplicaId, message: Learn, _now: float) -> None:
        """Record the decision if the suggestion is here. Otherwise catch-up fetches it."""
        if not self._learn_accepted(message.instance) and self._postponed.first is not None:
            self._postponed.add((sender, message))  # Its suggestion may be postponed.

    def _learn_accepted(self, instance: Instance) -> bool:
        """Record that the value accepted in an instance is decided. Return whether there is one."""
        entry = self._log.find(instance)
        if entry is None or entry.accepted_view < 0:
            return False
        if not entry.decided:
            self._log.decide(instance, entry.value)
        return True

    def take_lost(self) -> list[bytes]:
        """Rule 4: return the values to suggest again, and free the window of decided suggestions.

        If a snapshot has replaced an instance, its value counts as lost.
        """
        lost = []
        while self._open and self._open[0].instance < self._log.first_undecided:
            message = self._open.popleft()
            self._retransmitter.cancel(message.instance)  # Catch-up may have decided it.
            entry = self._log.find(message.instance)
            if entry is None or entry.value == NO_OP:
                lost.append(message.value)
        return lost

    def _is_too_far_behind(self, undecided: Instance) -> bool:
        """Return whether to postpone a message whose sender has decided up to `undecided`."""
        if undecided <= self._log.first_undecided:
            return False  # The sender is not ahead, so catch-up would not make up for the message.
        entries_fitting = self._backlog_bytes_max // (self._value_bytes_max + ENTRY_BYTES)
        two_windows_of_all_owners = 2 * self._replicas * self._config.window
        return self._log.backlog > max(two_windows_of_all_owners, entries_fitting)

    def handle_postponed(self, now: float) -> None:
        """Handle the messages that came too early, as far as this replica has caught up."""
        while (first := self._postponed.first) is not None:
            sender, message = first
            if not isinstance(message, Learn) and self._is_too_far_behind(message.undecided):
                return
            self._postponed.drop_first()
            match message:
                case Suggest():
                    self.on_suggest(sender, message, now)
                case SuggestOk():
                    self.on_suggest_ok(sender, message, now)
                case Learn():
                    self._learn_accepted(message.instance)
                case Skip():
                    self.on_skip(sender, message, now)

    # --- Skips ---

    def _skip_below(self, instance: Instance) -> None:
        """Rule 2: give up the unused own instances below `instance`."""
        if self.next < instance:
            first, self.next = self.next, self._log.next_turn(self._me, instance)
            self.skipped += (self.next - first) // self._replicas
            self._journal.skip(first, self.next)
            self._log.decide_no_ops(first, self.next)
        self._log.extend(instance)

    def _learn_skips(self, owner: ReplicaId, first: Instance, below: Instance) -> None:
        """Record that `owner` has skipped its instances from `first` up to `below`."""
        if first % self._replicas != owner:
            raise RemoteProtocolError(f"replica {owner} skips instance {first} of another owner")
        if first < below:
            self._log.decide_no_ops(first, self._log.next_turn(owner, below))

    def on_skip(self, sender: ReplicaId, message: Skip, _now: float) -> None:
        """Record the no-ops, and skip as far as the sender has."""
        farthest_end = max([message.log_end, *(end for _, end in message.ranges)])
        if not self._log.is_near_enough(farthest_end):
            return
        for first, end in message.ranges:
            self._log.owner_of(first, end)  # Raises if the range is invalid.
        if self._is_too_far_behind(message.undecided):
            self._postponed.add((sender, message))
        else:
            for first, end in message.ranges:
                self._log.decide_no_ops(first, end)
        self._skip_below(message.log_end)

    def finish_step(self, now: float) -> None:
        """Skip below all known instances, and see to it that the others learn of the skips."""
        self._skip_below(self._log.end)
        self._announced[self._me] = self.next
        unannounced = (self.next - min(self._announced)) // self._replicas
        if unannounced >= UNANNOUNCED_MAX:
            self.on_announce(now)
        elif unannounced:
            self._out.wake_by(ANNOUNCE, now + self._announce_s)

    def on_announce(self, _now: float) -> None:
        """Send the skips that no other message has carried."""
        self._announce_skips(self._others)

    def _announce_skips(self, to: Sequence[NodeId]) -> None:
        receivers = [other for other in to if self._announced[other.number] < self.next]
        ranges = [(self._skipped_from, self.next)]
        self._out.broadcast(receivers, Skip(ranges, self._log.end, self._log.first_undecided))
        self._record_announced(receivers)

    def _record_announced(self, receivers: Sequence[NodeId]) -> None:
        for receiver in receivers:
            self._announced[receiver.number] = self.next

    def repeat_no_ops(self, to: Sequence[NodeId]) -> None:
        """Send the next range of no-ops of each owner, because messages may have been lost.

        Catch-up is no substitute: it fetches only the decisions before a peer's first gap. If two
        replicas had missed each other's skips, they would advance by one instance at a time.
        """
        self._log.drop_decided_ranges()
        ranges = [
            first_range for turns in self._log.turns for first_range in islice(turns.no_ops, 1)
        ]
        self._out.broadcast(to, Skip(ranges, self._log.end, self._log.first_undecided))

    # --- Lost messages and restarts ---

    def on_retransmit(self, now: float) -> None:
        """Send suggestions again to the replicas for which they are due."""
        due = self._retransmitter.due(now)
        messages = {message.instance: message for message in self._open} if due else {}
        for instance, receivers in due:
            if instance not in messages or instance < self._log.turns[self._me].promised_end:
                self._retransmitter.cancel(instance)  # It is decided, or a revocation will do that.
            else:
                to = [other for other in self._others if other.number in receivers]
                self._out.broadcast(to, messages[instance])
                self._retransmitter.record_resent(instance, receivers, now)

    def restore_skips(self, first: Instance, end: Instance) -> None:
        """Record the skips of a former incarnation."""
        self.next = max(self.next, end)
        self._log.decide_no_ops(first, end)

    def start(self, now: float) -> None:
        """Continue after the own instances that were used before a restart, if there was one.

        The suggestions in those instances may be undecided, so they are sent again.
        """
        log = self._log
        self.next = max(self.next, log.next_turn(self._me, log.first_undecided))
        for instance, entry in log.entries_from(log.first_undecided):
            if instance % self._replicas == self._me:
                self.next = max(self.next, instance + self._replicas)
                self._send_suggestion(Suggest(instance, entry.value, instance, 0), now)
        self._skipped_from = self.next
        self._announced = [self.next] * self._replicas
