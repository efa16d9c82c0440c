"""Fetches missed decisions from another replica, preferably not from the leader.

Every replica is behind for short times, so it waits for `catch_up_delay_ms` first. It sends a query
only if it has made no progress by then. On a slow network it waits longer: three times as long as
decisions are usually apart. At most one query is in flight.
"""

from actors.protocols.config import Config
from actors.protocols.log.backoff import MAX_BACKOFF_TICKS, ExponentialBackoff
from actors.protocols.log.durable_state import DurableState
from actors.protocols.log.log import Log
from actors.protocols.messages import CatchUpQuery, CatchUpResponse, LogTruncated
from actors.protocols.node import EffectBuffer
from actors.protocols.types import Instance, NodeId, ReplicaId, View

CATCH_UP = "catch_up"


class CatchUp:
    """Requests missed decisions, and answers such requests."""

    def __init__(
        self, me: ReplicaId, config: Config, log: Log, journal: DurableState, out: EffectBuffer
    ) -> None:
        self._me = me
        self._log = log
        self._journal = journal
        self._out = out
        self._delay_s = config.catch_up_delay_ms / 1e3
        self._response_bytes_max = config.response_bytes_max
        self._peer_progress: list[Instance] = [0] * config.replicas
        self._target: Instance = 0
        self._progress_at_last_check: Instance = 0
        self._timer_set = False
        self._backoff = ExponentialBackoff()
        self._progress: Instance = 0
        self._progress_at = 0.0  # When there was progress, or the timer was set.
        self._gap_s = 0.0  # From one decision to the next while this replica is behind, on average.

    def record_peer_progress(self, replica: ReplicaId, undecided: Instance, now: float) -> None:
        """Record that `replica` knows all decisions below `undecided`."""
        self._peer_progress[replica] = max(self._peer_progress[replica], undecided)
        if self._timer_set:
            self._measure_gap(now)
        elif undecided > self._log.first_undecided:
            self._progress, self._progress_at = self._log.first_undecided, now
            self._start_timer(now)

    def _measure_gap(self, now: float) -> None:
        if self._log.first_undecided > self._progress:
            gap_s = min(now - self._progress_at, self._wait_s)  # It may have been isolated.
            self._gap_s += 0.1 * (gap_s - self._gap_s)
            self._progress, self._progress_at = self._log.first_undecided, now

    @property
    def _wait_s(self) -> float:
        """After how long without progress to send a query."""
        return min(max(self._delay_s, 3 * self._gap_s), MAX_BACKOFF_TICKS * self._delay_s)

    def on_timer(self, leader: ReplicaId, now: float) -> None:
        """Send a query, unless decisions arrive without one."""
        self._timer_set = False
        if self._log.first_undecided > self._progress_at_last_check:
            self._backoff.reset()
        elif self._backoff.tick():
            self._request(self._choose_peer(leader))
        if self._log.first_undecided < max(self._peer_progress):
            self._start_timer(now)

    def _choose_peer(self, leader: ReplicaId) -> ReplicaId:
        """Return the next replica in the ring that knows more, another one after each attempt.

        The leader comes last. It is included because no other replica that knows more may be up.
        """
        ahead = [
            r for r, known in enumerate(self._peer_progress) if known > self._log.first_undecided
        ]
        ahead.sort(key=lambda r: (r == leader, (r - self._me) % len(self._peer_progress)))
        return ahead[self._backoff.attempts % len(ahead)]

    def _request(self, replica: ReplicaId, *, between_ticks: bool = False) -> None:
        query = CatchUpQuery(self._log.first_undecided, self._peer_progress[replica])
        self._out.send(NodeId("replica", replica), query)
        self._backoff.record_attempt(between_ticks=between_ticks)

    def request_now(self, replica: ReplicaId) -> None:
        """Send a query to `replica` without delay, unless one is in flight."""
        self._target = max(self._peer_progress)
        if not self._backoff.attempts and self._peer_progress[replica] > self._log.first_undecided:
            self._request(replica, between_ticks=True)

    def on_query(self, sender: ReplicaId, message: CatchUpQuery, view: View) -> None:
        """Send decided values, as many as fit one response, or refer the sender to a snapshot.

        `view` is the current view.
        """
        if message.first < self._log.first_retained:
            # A query may come late: its sender has executed what was dropped since.
            dropped = self._log.first_retained - 1
            self._out.send(NodeId("replica", sender), LogTruncated(dropped))
        else:
            values = self._log.decided_values(message.first, message.last, self._response_bytes_max)
            if values:
                self._out.send(
                    NodeId("replica", sender), CatchUpResponse(view, message.first, values)
                )

    def on_response(self, sender: ReplicaId, message: CatchUpResponse, leader: ReplicaId) -> None:
        """Record the decisions, and request more if the sender knows more."""
        before = self._log.first_undecided
        if message.first > before:
            return  # A former incarnation has requested them. Raft's log may have no gap.
        for instance, value in enumerate(message.values, message.first):
            if instance >= self._log.first_undecided:
                self._log.decide(instance, value)
                self._journal.learn(instance, value)
        if before < self._log.first_undecided:
            self.on_progress(sender, leader)

    def on_progress(self, sender: ReplicaId, leader: ReplicaId) -> None:
        """Continue at once if this replica is still behind. `sender` has sent the last response."""
        self._backoff.reset()
        if self._log.first_undecided < self._target:
            knows_more = self._peer_progress[sender] > self._log.first_undecided
            replica = sender if knows_more else self._choose_peer(leader)
            self._request(replica, between_ticks=True)

    def _start_timer(self, now: float) -> None:
        self._timer_set = True
        self._target = max(self._peer_progress)
        self._progress_at_last_check = self._log.first_undecided
        self._out.set_timer(CATCH_UP, now + self._wait_s)
