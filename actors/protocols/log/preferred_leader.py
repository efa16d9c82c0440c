"""Moves the leadership back to a preferred replica, as systems with many groups do.

A transfer that fails may depose a healthy leader. So the leader is careful:

1. It waits until that replica has been fit to lead for `suspect_timeout_ms`, so that a flapping
   host does not get the leadership again and again.
2. It probes that replica, and goes on only if the answer is quick. If the replica lags or answers
   slowly, the leader tries a `Slowdown`.
3. It lets its lease expire and transfers the leadership. After another timeout, it gives up.
4. Each attempt or futile slowdown doubles the wait of step 1, until the preferred replica has led
   for a while.
"""

from actors.protocols.log.consensus import Consensus
from actors.protocols.log.context import Context, Part
from actors.protocols.log.reads import LeaderLease
from actors.protocols.log.slowdown import Slowdown
from actors.protocols.types import Instance, ReplicaId

ROUND_TRIP_SHARE_MAX = 0.4
"""The longest round trip to a successor, as a share of `suspect_timeout_ms`.

A transfer takes two round trips, and must end before the leader gives up.
"""

WAIT_TIMEOUTS_MAX = 64
"""The longest wait before another attempt, in multiples of `suspect_timeout_ms`."""

SUCCESS_TIMEOUTS = 3
"""A transfer has succeeded if the successor seems to lead for this many timeouts.

A successor that has lost its election seems to lead, too, but is replaced sooner.
"""


class PreferredLeader(Part):
    """Watches the `preferred` replica while this one leads."""

    def __init__(
        self, context: Context, consensus: Consensus, lease: LeaderLease, preferred: ReplicaId
    ) -> None:
        super().__init__(context)
        self._consensus, self._lease, self._preferred = consensus, lease, preferred
        self._slowdown = Slowdown(consensus, self._peers[preferred])
        self._waiting_since = 0.0
        self._executed_goal: Instance = 0
        """What this replica had executed one timeout before the wait ends."""
        self._wait_timeouts = 1
        self._attempt_began_at: float | None = None
        self._other_led_at = 0.0
        """When another replica than the preferred one was last seen as the leader."""

    def on_heartbeat(self, executed: Instance, now: float) -> None:
        """Take the next step. This replica has executed the instances below `executed`."""
        self._end_backoff_after_success(now)
        timeouts = 1 if self._slowdown.is_on else self._wait_timeouts
        due_at = self._waiting_since + timeouts * self._peers.suspect_s
        if not (self._consensus.is_leader and self._could_lead(now)):
            self._slowdown.stop()
            self._wait_anew(executed, now)
        elif self._attempt_began_at is not None:
            self._continue_attempt(self._attempt_began_at, executed, now)
        elif now >= due_at:
            self._consider_attempt(due_at, executed, now)
        elif now <= due_at - self._peers.suspect_s:
            self._executed_goal = executed  # A longer wait must not tolerate a longer lag.
        self._slowdown.allow_until(now + self._peers.heartbeat_s)

    def _consider_attempt(self, due_at: float, executed: Instance, now: float) -> None:
        """Begin a transfer if the preferred replica keeps up with the log and answers quickly."""
        lags = self._peers[self._preferred].acknowledged(now) < self._executed_goal
        if lags or now > due_at + self._peers.suspect_s:
            self._review_slowdown(now)
            self._wait_anew(executed, now)
        elif self._answers_quickly(now):
            self._attempt_began_at = now
            self._slowdown.stop()
            self._back_off()
            self._lease.is_renewed = False
            self._continue_attempt(now, executed, now)
        else:
            self._consensus.retransmitter.probe(self._preferred, now)

    def _review_slowdown(self, now: float) -> None:
        was_on = self._slowdown.is_on
        self._slowdown.review(now)
        if was_on and not self._slowdown.is_on:
            self._back_off()

    def _back_off(self) -> None:
        self._wait_timeouts = min(2 * self._wait_timeouts, WAIT_TIMEOUTS_MAX)

    def _continue_attempt(self, began_at: float, executed: Instance, now: float) -> None:
        if now > max(began_at, self._lease.requested_until) + self._peers.suspect_s:
            self._wait_anew(executed, now)
        elif now >= self._lease.requested_until:
            self._consensus.transfer_leadership(self._preferred)

    def _wait_anew(self, executed: Instance, now: float) -> None:
        self._waiting_since = now
        self._executed_goal = executed
        self._attempt_began_at = None
        self._lease.is_renewed = True
        self._consensus.successor = None

    def _end_backoff_after_success(self, now: float) -> None:
        if self._consensus.leader != self._preferred:
            self._other_led_at = now
        elif now >= self._other_led_at + SUCCESS_TIMEOUTS * self._peers.suspect_s:
            self._wait_timeouts = 1

    def _could_lead(self, now: float) -> bool:
        """Return whether the preferred replica is up, and connected to this one and to quorums."""
        peer = self._peers[self._preferred]
        is_up = now < peer.heard_at + self._peers.busy_s and not peer.is_disconnected
        if not (is_up and self._peers.is_connected(self._preferred, now)):
            return False
        links = self._peers.connected_to(self._preferred)
        return self._quorums.can_promise(links) and self._quorums.can_decide(links)

    def _answers_quickly(self, now: float) -> bool:
        """Return whether the preferred replica has just answered a probe, and did so in time."""
        peer = self._peers[self._preferred]
        is_recent = now <= peer.confirmed_at + peer.probe_s + self._peers.busy_s
        return is_recent and peer.probe_s <= ROUND_TRIP_SHARE_MAX * self._peers.suspect_s
