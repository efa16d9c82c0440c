"""Fetches missed decisions from another replica, preferably not from the leader.

Every replica is behind for short times. So it sends a query only if it has made no progress for
`catch_up_delay_ms`, and the decisions are no longer in flight. At most one query is in flight.
"""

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

    def record_peer_progress(self, replica: ReplicaId, undecided: Instance, now: float) -> None:
        """Record that `replica` knows all decisions below `undecided`."""
        peer = self._peers[replica]
        peer.undecided = max(peer.undecided, undecided)
        if undecided > self._log.first_undecided and not self._queries.unanswered:
            self._wait(now)

    def _wait(self, now: float) -> None:
        self._missing = self._log.first_undecided
        self._target = max(peer.undecided for peer in self._peers)
        self._queries.cancel(CATCH_UP)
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
            if self._queries.is_queried(CATCH_UP) or any(each in late for each in ahead):
                self._request(ahead, now)

    def _ahead(self, leader: ReplicaId) -> list[ReplicaId]:
        """Return the replicas that know more, in the order of the ring, but the leader last."""
        peers = self._peers
        ahead = [r for r, peer in enumerate(peers) if peer.undecided > self._log.first_undecided]
        return sorted(ahead, key=lambda r: (r == leader, (r - peers.me) % len(peers)))

    def _request(self, holders: list[ReplicaId], now: float) -> None:
        self._missing = self._log.first_undecided
        receiver = self._queries.choose_receiver(CATCH_UP, holders, now)
        self._out.send(
            receiver, CatchUpQuery(self._missing, self._peers[receiver.number].undecided)
        )

    def request_now(self, replica: ReplicaId, now: float) -> None:
        """Send a query to `replica` without delay, unless one is in flight."""
        self._target = max(peer.undecided for peer in self._peers)
        is_ahead = self._peers[replica].undecided > self._log.first_undecided
        if is_ahead and not self._queries.is_queried(CATCH_UP):
            self._request([replica], now)

    def on_query(self, sender: ReplicaId, message: CatchUpQuery, view: View) -> None:
        """Send decided values, as many as fit one response, or refer the sender to a snapshot.

        `view` is the current view.
        """
        if message.first < self._log.first_retained:
            # A query may come late: its sender has executed what was dropped since.
            dropped = self._log.first_retained - 1
            self._out.send(NodeId("replica", sender), LogTruncated(dropped))
        else:
            bytes_max = self._config.response_bytes_max
            values = self._log.decided_values(message.first, message.last, bytes_max)
            if values:
                self._out.send(
                    NodeId("replica", sender), CatchUpResponse(view, message.first, values)
                )

    def on_response(
        self, sender: ReplicaId, message: CatchUpResponse, leader: ReplicaId, now: float
    ) -> None:
        """Record the decisions, and request more if the sender knows more."""
        before = self._log.first_undecided
        if message.first > before:
            return  # A former incarnation has requested them. Raft's log may have no gap.
        for instance, value in enumerate(message.values, message.first):
            if instance >= self._log.first_undecided:
                self._log.decide(instance, value)
                self._journal.learn(instance, value)
        if before < self._log.first_undecided:
            if self._queries.is_queried(CATCH_UP):
                self._queries.complete(CATCH_UP, now)
            self.on_progress(sender, leader, now)

    def on_progress(self, sender: ReplicaId, leader: ReplicaId, now: float) -> None:
        """Continue at once if this replica is still behind. `sender` has sent the last response."""
        self._queries.cancel(CATCH_UP)
        if self._log.first_undecided < self._target:
            self._request(sorted(self._ahead(leader), key=lambda each: each != sender), now)
        else:
            self._wait(now)
