"""Fetches missed decisions from another replica, preferably not from the leader.

Every replica is behind for short times. So it sends a query only if it has made no progress for
`catch_up_delay_ms`, and the decisions are no longer in flight. At most one query is in flight. It
is answered by a `burst` of responses.
"""

from actors.protocols.log.burst import Burst, responses_max
from actors.protocols.log.context import Context, Part
from actors.protocols.log.log import Log
from actors.protocols.log.retransmission import Retransmitter
from actors.protocols.messages import CatchUpQuery, CatchUpResponse, LogTruncated
from actors.protocols.types import Instance, NodeId, ReplicaId, View

CATCH_UP = "catch_up"


class CatchUp(Part):
    """Requests missed decisions, and answers such requests."""

    def __init__(self, context: Context, log: Log) -> None:
        super().__init__(context)
        self._log = log
        delay_ms = context.config.catch_up_delay_ms
        self._queries = Retransmitter[str](CATCH_UP, delay_ms, self._peers, self._out)
        self._missing: Instance = 0
        """The first undecided instance when this replica began to wait, or sent its last query."""
        self._target: Instance = 0
        """What others had decided when it began to wait. Later decisions may be in flight."""
        self._burst = Burst(context.config)
        self._early: dict[Instance, CatchUpResponse] = {}
        """Responses of the current burst that have overtaken others, by their first instance."""

    def record_peer_progress(self, replica: ReplicaId, undecided: Instance, now: float) -> None:
        """Record that `replica` knows all decisions below `undecided`."""
        peer = self._peers[replica]
        peer.undecided = max(peer.undecided, undecided)
        if undecided > self._log.first_undecided and not self._queries.unanswered:
            self._wait(now)

    def _wait(self, now: float) -> None:
        """Begin the delay before a query again, or end it if no replica has decided more."""
        self._missing = self._log.first_undecided
        self._target = max(peer.undecided for peer in self._peers)
        self._queries.cancel(CATCH_UP)
        self._early.clear()
        if self._missing < self._target:
            self._queries.expect(CATCH_UP, now)

    def on_timer(self, leader: ReplicaId, now: float) -> None:
        """Send a query, unless decisions arrive without one."""
        if self._log.first_undecided > self._missing:
            self._wait(now)
            return
        for _, late in self._queries.due(now):
            ahead = self._ahead(leader)
            # If only a busy replica has the decisions, its response would join the same queue.
            if self._queries.is_queried(CATCH_UP) or any(peer in late for peer in ahead):
                self._burst.reset()
                self._request(ahead, now)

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
        self._missing = self._log.first_undecided
        receiver = self._queries.choose_receiver(CATCH_UP, holders, now)
        last = self._peers[receiver.number].undecided
        self._early.clear()
        self._burst.begin(now)
        self._out.send(receiver, CatchUpQuery(self._missing, last, self._burst.responses))

    def request_now(self, replica: ReplicaId, now: float) -> None:
        """Send a query to `replica` without delay, unless one is in flight."""
        self._target = max(peer.undecided for peer in self._peers)
        is_ahead = self._peers[replica].undecided > self._log.first_undecided
        if is_ahead and not self._queries.is_queried(CATCH_UP):
            self._burst.reset()
            self._request([replica], now)

    def on_query(self, sender: ReplicaId, message: CatchUpQuery, view: View) -> None:
        """Send decided values, as many as fit the burst, or refer the sender to a snapshot.

        `view` is the current view.
        """
        if message.first < self._log.first_retained:
            # A query may come late: its sender has executed what was dropped since.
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
        is_queried = self._queries.is_queried(CATCH_UP)
        if message.is_continued and is_queried and self._ahead(leader):
            self._missing = self._log.first_undecided
            self._queries.record_part(CATCH_UP, now)
        elif undecided_before < self._log.first_undecided:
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
        if self._log.first_undecided < self._target:
            sender_first = sorted(self._ahead(leader), key=lambda replica: replica != sender)
            self._request(sender_first, now)
        else:
            self._wait(now)
