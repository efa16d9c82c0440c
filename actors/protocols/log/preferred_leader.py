"""Moves the leadership back to a preferred replica, as systems with many groups do.

A leader waits until that replica has been fit to lead for `suspect_timeout_ms`, so that a flapping
host does not get the leadership again and again. Then it lets its lease expire and transfers the
leadership. If that takes another timeout, it gives up and waits anew.
"""

from actors.protocols.log.consensus import Consensus
from actors.protocols.log.context import Context, Part
from actors.protocols.log.reads import LeaderLease
from actors.protocols.types import Instance, ReplicaId


class PreferredLeader(Part):
    """Watches the `preferred` replica while this one leads."""

    def __init__(
        self, context: Context, consensus: Consensus, lease: LeaderLease, preferred: ReplicaId
    ) -> None:
        super().__init__(context)
        self._consensus, self._lease, self._preferred = consensus, lease, preferred
        self._waiting_since = 0.0
        self._executed_then: Instance = 0

    def on_heartbeat(self, executed: Instance, now: float) -> None:
        """Take the next step. This replica has executed the instances below `executed`."""
        timeout_s = self._peers.suspect_s
        due_at = self._waiting_since + timeout_s
        lags = now >= due_at and self._peers[self._preferred].executed < self._executed_then
        has_failed = now > max(due_at, self._lease.requested_until) + timeout_s
        if lags or has_failed or not (self._consensus.is_leader and self._could_lead(now)):
            self._waiting_since, self._executed_then = now, executed
            self._lease.is_renewed, self._consensus.successor = True, None
        elif now >= due_at:
            self._lease.is_renewed = False
            if now >= self._lease.requested_until:
                self._consensus.transfer_leadership(self._preferred)

    def _could_lead(self, now: float) -> bool:
        """Return whether the preferred replica is up, and connected to quorums of both kinds."""
        peer = self._peers[self._preferred]
        is_up = now < peer.heard_at + self._peers.busy_s and not peer.is_disconnected
        links = self._peers.connected_to(self._preferred)
        return is_up and self._quorums.can_promise(links) and self._quorums.can_decide(links)
