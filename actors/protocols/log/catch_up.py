"""Fetches missed decisions from another replica, preferably not from the leader.

A replica's position in the log is its first undecided instance. Every replica is briefly behind
others while decisions are in flight, so it does not query at once. It is in one of three states:

- Idle: no other replica is known to be ahead.
- Waiting: another replica is ahead. The wait begins anew if decisions arrive by themselves. After
  at least `catch_up_delay_ms` without progress, this replica sends a query.
- Querying: one query is in flight. Its answer is a burst of one or more responses. If the query
  times out, it goes to the next replica that is ahead. After the burst, this replica sends another
  query if it is still behind, and otherwise waits or is idle.

While proposals arrive without a gap, the missing values are in the leader's send queue. Fetching
them would bring each value twice, so a replica waits until a probe shows that they are lost.

Ids are cheap to receive twice, and the replica's own clients wait for them. So a log of ids fetches
whatever is still missing after one wait, whether the link is delayed or cut.
"""

from math import inf

from actors.protocols.log.burst import Burst, responses_max
from actors.protocols.log.context import Context, Part
from actors.protocols.log.log import Log
from actors.protocols.log.retransmission import Retransmitter
from actors.protocols.messages import CatchUpQuery, CatchUpResponse, LogTruncated
from actors.protocols.types import Instance, NodeId, ReplicaId, View

CATCH_UP = "catch_up"


class CatchUp(Part):
    """Requests missed decisions, and answers such requests."""

    def __init__(self, context: Context, log: Log, *, values_are_ids: bool) -> None:
        super().__init__(context)
        self._log = log
        self._values_are_ids = values_are_ids
        delay_ms = context.config.catch_up_delay_ms
        self._queries = Retransmitter[str](CATCH_UP, delay_ms, self._peers, self._out)
        """Holds the state, under the key `CATCH_UP`, and sets the timer of a wait or a query.

        `expect` begins a wait, and `choose_receiver` a query. `cancel` and `complete` end them.
        `unanswered` is empty when idle, and `is_queried` is true when querying.
        """
        self._progress_mark: Instance = 0
        """This replica's position when it last waited, queried or got a part of a burst.

        A higher position at the next timer shows that decisions arrive.
        """
        self._queried_from: Instance = 0
        """This replica's position when it sent its last query."""
        self._target: Instance = 0
        """The position to reach: the highest of any replica when the catch-up began.

        Later decisions may be in flight, so they are no reason for another query.
        """
        self._burst = Burst(context.config)
        """Chooses how many responses to ask for, by timing each burst from `begin` to `end`.

        `reset` goes back to one response, for a new transfer or after a loss.
        """
        self._early: dict[Instance, CatchUpResponse] = {}
        """Responses of the current burst that have overtaken others, by their first instance."""
        self._last_proposal: Instance = -1
        self._in_order_until = -inf
        """Until when the next proposal is expected, if the last one left no gap."""

    def record_proposal(self, instance: Instance, now: float) -> None:
        """Record the arrival of a proposal, before this replica accepts it."""
        # With pipelining, the previous proposal may still be undecided.
        is_next = instance == self._last_proposal + 1 and now < self._in_order_until
        is_in_order = is_next or instance <= self._log.first_undecided
        self._last_proposal = instance
        self._in_order_until = now + self._peers.suspect_s if is_in_order else -inf

    def _expects_proposals(self, leader: ReplicaId, now: float) -> bool:
        return not self._values_are_ids and leader != self._me and now < self._in_order_until

    def record_peer_progress(self, replica: ReplicaId, undecided: Instance, now: float) -> None:
        """Record that `replica` knows all decisions below `undecided`."""
        peer = self._peers[replica]
        peer.undecided = max(peer.undecided, undecided)
        is_idle = not self._queries.unanswered
        if is_idle and undecided > self._log.first_undecided:
            self._wait(now)

    def _wait(self, now: float) -> None:
        """Begin to wait anew, or become idle if no replica is ahead."""
        self._progress_mark = self._log.first_undecided
        self._target = max(peer.undecided for peer in self._peers)
        self._queries.cancel(CATCH_UP)
        self._early.clear()
        if self._progress_mark < self._target:
            self._queries.expect(CATCH_UP, now)

    def on_timer(self, leader: ReplicaId, now: float) -> None:
        """Send a query, unless decisions arrive without one."""
        if self._has_kept_up():
            self._wait(now)
            return
        # There is at most one entry. It lists the replicas for which the wait or the query has
        # timed out, and leaves out those that only seem to be busy.
        for _, overdue in self._queries.due(now):
            ahead = self._ahead(leader)
            # If only busy replicas are ahead, keep waiting: the decisions may be in their send
            # queues, and a response would only queue up behind them.
            senders = [leader] if self._expects_proposals(leader, now) else ahead
            if self._queries.is_queried(CATCH_UP) or any(peer in overdue for peer in senders):
                self._burst.reset()
                self._request(ahead, now)

    def _has_kept_up(self) -> bool:
        """Return whether enough decisions have arrived to begin the wait anew."""
        if self._values_are_ids and not self._queries.is_queried(CATCH_UP):
            return self._log.first_undecided >= self._target
        return self._log.first_undecided > self._progress_mark

    def _ahead(self, leader: ReplicaId) -> list[ReplicaId]:
        """Return the replicas that have decided more, in ring order, but the leader last."""
        peers = self._peers
        undecided = self._log.first_undecided
        ahead = [number for number, peer in enumerate(peers) if peer.undecided > undecided]
        return sorted(
            ahead, key=lambda number: (number == leader, (number - peers.me) % len(peers))
        )

    def _request(self, holders: list[ReplicaId], now: float) -> None:
        """Request a burst of the missing decisions from one of the `holders`."""
        self._progress_mark = self._queried_from = self._log.first_undecided
        self._in_order_until = -inf
        self._burst.begin(now, is_repeated=self._queries.is_queried(CATCH_UP))
        receiver = self._queries.choose_receiver(CATCH_UP, holders, now)
        end = self._peers[receiver.number].undecided
        self._early.clear()
        self._out.send(receiver, CatchUpQuery(self._progress_mark, end, self._burst.responses))

    def request_now(self, replica: ReplicaId, now: float) -> None:
        """Send a query to `replica` without delay, unless one is in flight."""
        self._target = max(peer.undecided for peer in self._peers)
        is_ahead = self._peers[replica].undecided > self._log.first_undecided
        if is_ahead and not self._queries.is_queried(CATCH_UP):
            self._burst.reset()
            self._request([replica], now)

    def on_query(self, sender: ReplicaId, message: CatchUpQuery, view: View) -> None:
        """Send decided values, as many as fit the burst, or refer the sender to a snapshot.

        The query asks for the instances from `first` up to, but not including, `last`. `view` is
        the current view.
        """
        if message.first < self._log.first_retained:
            # The log has dropped these instances. Report that, but send no snapshot yet: the query
            # may be old, and its sender may have caught up meanwhile.
            dropped = self._log.first_retained - 1
            self._out.send(NodeId("replica", sender), LogTruncated(dropped))
        else:
            self._send_burst(NodeId("replica", sender), message, view)

    def _send_burst(self, receiver: NodeId, query: CatchUpQuery, view: View) -> None:
        first = query.first
        end = min(query.last, self._log.first_undecided)
        responses = min(query.responses, responses_max(self._config))
        for number in range(1, responses + 1):
            values = self._log.decided_values(first, query.last, self._config.response_bytes_max)
            if not values:
                return
            is_continued = number < responses and first + len(values) < end
            self._out.send(receiver, CatchUpResponse(view, first, values, is_continued))
            first += len(values)

    def on_response(
        self, sender: ReplicaId, message: CatchUpResponse, leader: ReplicaId, now: float
    ) -> None:
        """Record the decisions. After a burst, request more if the sender knows more."""
        undecided_before = self._log.first_undecided
        if message.first > undecided_before:
            # The response has overtaken another one. It must wait, because Raft's log allows no
            # gap. If no query is in flight, it was meant for a former incarnation and is dropped.
            if self._queries.is_queried(CATCH_UP) and len(self._early) < self._burst.responses:
                self._early[message.first] = message
            return
        self._learn(message)
        while self._early and min(self._early) <= self._log.first_undecided:
            message = self._early.pop(min(self._early))
            self._learn(message)
        # `message` is the last response that was applied. It `is_continued` if its burst has more.
        is_queried = self._queries.is_queried(CATCH_UP)
        missing_from = self._queried_from if is_queried else undecided_before
        if message.is_continued and is_queried and self._ahead(leader):
            # The query stays in flight, and the rest of its burst gets a new timeout.
            self._progress_mark = self._log.first_undecided
            self._queries.record_part(CATCH_UP, now)
        elif missing_from < message.first + len(message.values):
            # The burst has ended, or its rest is not needed. Only decisions that the query asked
            # for complete it, because any others are a duplicate from an earlier query.
            if is_queried:
                self._queries.complete(CATCH_UP, now)
                self._burst.end(now)
            if not message.is_continued:
                self.on_progress(sender, leader, now)

    def _learn(self, message: CatchUpResponse) -> None:
        for instance, value in enumerate(message.values, message.first):
            if instance >= self._log.first_undecided:
                self._log.decide(instance, value)
                self._journal.learn(instance, value)

    def on_snapshot(self, sender: ReplicaId, leader: ReplicaId, now: float) -> None:
        """Request from the source of a snapshot what was decided during the transfer."""
        self._target = max(peer.undecided for peer in self._peers)
        self._burst.reset()
        self.on_progress(sender, leader, now)

    def on_progress(self, sender: ReplicaId, leader: ReplicaId, now: float) -> None:
        """Continue at once if this replica is still behind. `sender` has sent the last response."""
        self._queries.cancel(CATCH_UP)
        if self._log.first_undecided < self._target and not self._expects_proposals(leader, now):
            sender_first = sorted(self._ahead(leader), key=lambda replica: replica != sender)
            self._request(sender_first, now)
        else:
            self._wait(now)
