"""What Multi-Paxos and Raft have in common: views, and the open instances of a leader.

- A view has at most one leader. Replica 0 leads view 0 without an election, because nothing was
  accepted before it.
- A replica joins a view on any message of that view, and ignores messages of lower views.
- With `accept_to = "all"`, each replica counts the votes. With `"leader"`, the leader counts them
  and announces its first undecided instance.
- A leader sends a proposal before it stores its own vote, so that all disks sync at the same time.
  Every later message waits for that sync, so none reveals a decision that rests on a volatile vote.
  If the vote is lost, the leader has crashed, and it never proposes in that view again.
- Safety does not depend on time. Timers only retransmit messages that may have been lost.
"""

from collections.abc import Collection
from math import inf

from actors.protocols.log.context import Context, Part
from actors.protocols.log.durable_state import PromiseRecord
from actors.protocols.log.log import Log
from actors.protocols.log.retransmission import Retransmitter
from actors.protocols.messages import Decide, Message
from actors.protocols.types import Instance, ReplicaId, View

NO_OP = b""
"""The value that fills a gap. Protocols never propose it."""

RETRANSMIT = "retransmit"

ACCEPTED_BYTES = 64
"""Upper bound for the size of an `Accepted`, not counting its value."""


class Consensus(Part):
    """One replica's acceptor and learner and, in its own views, proposer."""

    def __init__(self, context: Context, log: Log, *, announce_at_once: bool) -> None:
        super().__init__(context)
        config = context.config
        self.view: View = 0
        self.leader: ReplicaId = 0
        """The leader of the current view, or until one is elected the best guess."""
        self.leader_epoch = 1
        """The leader's known incarnation when this view began, or when it last asked to recover."""
        self.is_leader = self._me == 0 and self._journal.epoch == 1
        """Whether this replica has been elected, and may propose."""
        self.successor: ReplicaId | None = None
        """The replica for which this leader has stopped proposing, so that it can take over."""
        self.proposed_bytes = 0
        self.proposed_bytes_max = inf
        """A `Slowdown` holds proposals back while their total size exceeds this."""
        self.first_of_view: Instance = 0
        """The first instance that this leader has not taken over from earlier views."""
        self.views_started = self.views_won = 0
        """Views that this replica has started, and those in which it was elected."""
        self.retransmitter = Retransmitter[Instance](
            RETRANSMIT, config.retransmit_timeout_ms, self._peers, self._out
        )
        """Knows the open proposals of a leader."""
        self._log = log
        self._next: Instance = 0
        self._value_bytes_max = -1  # The largest value so far.
        self._open_instances_max = config.window  # For values of that size.
        self._announce_at_once = announce_at_once and config.accept_to == "leader"
        self._are_reads_waiting = (
            config.reads_from == "any_replica" and config.accept_to == "leader"
        )
        self._announced: Instance = 0
        self._numbers = [other.number for other in self._others]

    # --- What a protocol defines ---

    @property
    def promises(self) -> int:
        """The replicas that have promised this candidate's view, with one bit for each."""
        raise NotImplementedError

    @property
    def is_candidate(self) -> bool:
        """Whether this replica tries to lead the current view."""
        return bool(self.promises)

    def observe_view(self, view: View, sender: ReplicaId) -> None:
        """Join the view that `sender` is in, if it is higher than the current one."""
        raise NotImplementedError

    def restore(self, record: PromiseRecord) -> None:
        """Continue in a view as a follower, after a restart."""
        raise NotImplementedError

    def transfer_leadership(self, successor: ReplicaId) -> None:
        """Have another replica start the next view. Repeat this, because messages may be lost."""
        raise NotImplementedError

    def _propose(self, instance: Instance, value: bytes, now: float) -> None:
        """Accept a value as the leader, and send it to the others."""
        raise NotImplementedError

    # --- The leader ---

    @property
    def next_instance(self) -> Instance:
        """The instance that this leader will open next."""
        return self._next

    @property
    def open_instances(self) -> int:
        """Undecided instances that this leader has opened."""
        return self._next - self._log.first_undecided if self.is_leader else 0

    @property
    def can_propose(self) -> bool:
        """Whether this replica leads and its window has a free slot."""
        has_room = self._next - self._log.first_undecided < self._config.window
        is_held_back = self.successor is not None or self.proposed_bytes > self.proposed_bytes_max
        return self.is_leader and has_room and not is_held_back

    def bytes_from(self, first: Instance) -> float:
        """Return the size of the values from `first` on, or infinity if some are truncated."""
        if first < self._log.first_retained:
            return inf
        return sum(len(entry.value) for _, entry in self._log.entries_from(first))

    def proposed_values(self) -> list[bytes]:
        """Return the values of the instances that this leader has opened, in order."""
        return [
            entry.value
            for instance in range(self._log.first_undecided, self._next)
            if (entry := self._log.find(instance)) is not None
        ]

    def propose(self, value: bytes, now: float) -> None:
        """Propose `value` in the next instance. Requires `can_propose`."""
        assert self.can_propose, "the window is full, or this replica does not lead"
        assert value != NO_OP, "empty bytes are reserved for the no-op"
        self.proposed_bytes += len(value)
        self._propose(self._next, value, now)

    def fill_up_to(self, instance: Instance, now: float) -> None:
        """Propose the no-op in all instances below `instance` that this leader has not opened."""
        while self.is_leader and self._next < instance:
            self._propose(self._next, NO_OP, now)

    def broadcast_commit(self) -> None:
        """Announce new decisions, if the other replicas do not count the votes.

        Without `announce_at_once`, this is only needed if reads at followers wait for decisions,
        and no instance is open. Otherwise a later proposal or heartbeat announces them.
        """
        if not self.is_leader or self._log.first_undecided <= self._announced:
            return
        if self._announce_at_once or (self._are_reads_waiting and not self.open_instances):
            self._announced = self._log.first_undecided
            self._out.broadcast(self._others, Decide(self.view, self._log.first_undecided))

    def _resend(
        self, instance: Instance, message: Message, receivers: Collection[ReplicaId], now: float
    ) -> None:
        if receivers:
            self._out.broadcast(
                [other for other in self._others if other.number in receivers], message
            )
            self.retransmitter.record_resent(instance, receivers, now)

    # --- Followers ---

    def is_too_far_ahead(self, instance: Instance, value: bytes) -> bool:
        """Return whether a follower must not accept `value` in `instance` yet."""
        return instance >= self._log.first_undecided + self.open_instances_max(value)

    def open_instances_max(self, value: bytes) -> int:
        """Return how many undecided values a follower may hold, if `value` is among them.

        A promise contains all undecided values that its sender has accepted, and should fill at
        most half a frame. A whole window is always allowed.
        """
        if len(value) > self._value_bytes_max:
            self._value_bytes_max = len(value)
            instances_fitting = self._config.frame_bytes_max // 2 // (len(value) + ACCEPTED_BYTES)
            self._open_instances_max = max(self._config.window, instances_fitting)
        return self._open_instances_max
