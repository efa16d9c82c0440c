"""The host that all clients of a client actor use, if only the leader replies.

The clients switch together when that host redirects them, times out or is disconnected. At first
only a few send their requests to the next host, and the others when it replies. So a slow leader
that is falsely suspected does not receive all requests again.

Redirects may name a dead leader. So a host is *blocked*, and redirects to it are ignored, if the
clients left it since the last retry timer, or if it failed less than twice `client_timeout_ms` ago.

- After an ignored redirect, one client *probes*: it retransmits its request at each retry timer.
  After `client_timeout_ms`, all clients switch to the next host.
- A reply unblocks its host. A reply of the host that all clients use unblocks all others, too.
- If a host that has timed out replies before any of the next ones, the clients return to it.
- If redirects still name a host that has been silent for `suspect_timeout_ms`, it may have
  restarted and lead again. So the probing client also sends its request there, while the others
  keep away.
"""

import numpy as np
from numpy.typing import NDArray

from actors.protocols.config import WorkloadConfig
from actors.protocols.request_batch import ClientIndex
from actors.protocols.types import ReplicaId

LOST = -1
"""In place of a host in `of_client`: the host that had the request has dropped it."""


class LeaderChoice:
    """The presumed leader, and the hosts that have the requests of a client actor."""

    def __init__(self, config: WorkloadConfig) -> None:
        self.leader: ReplicaId = 0
        """The host that all clients use."""
        self.of_client: NDArray[np.int16] = np.zeros(config.clients, np.int16)
        """The host to which each client has last sent its request, or `LOST`."""
        self.is_switching = False
        """Whether the leader lacks the outstanding requests of some clients."""
        self.switched_at = 0.0
        """When the clients last switched hosts."""
        self._timeout_s = config.client_timeout_ms / 1e3
        self._blocked_until: dict[ReplicaId, float] = {}  # Redirects to these hosts are ignored.
        self._ignored_redirect: ReplicaId | None = None  # The blocked host that was named.
        self._timed_out: set[ReplicaId] = set()  # Left as silent, since a leader last replied.
        self._suspect_s = config.suspect_timeout_ms / 1e3

    def switch_to(self, host: ReplicaId, now: float) -> None:
        """Use this host from now on."""
        self.leader = host
        self.is_switching = True
        self.switched_at = now
        self._ignored_redirect = None

    def record_sent(self, clients: ClientIndex) -> None:
        """Record that these clients send their requests to the leader."""
        self.of_client[clients] = self.leader

    def finish_switch(self) -> None:
        """Record that the leader has all outstanding requests."""
        self.of_client[:] = self.leader
        self.is_switching = False

    def on_redirect(
        self, sender: ReplicaId, leader: ReplicaId, now: float, retry_at: float
    ) -> bool:
        """Return whether to follow a redirect. The next retry timer expires at `retry_at`."""
        self._record_loss(sender)
        if sender != self.leader:
            return False
        if leader != self.leader:
            if self._blocked_until.get(leader, now) > now:
                self._ignored_redirect = leader
                return False
            self._blocked_until[self.leader] = retry_at
        return True

    def on_replies(self, hosts: set[ReplicaId]) -> ReplicaId | None:
        """Unblock the hosts that have replied. Return the host to switch to, if any.

        That is one which was only slow. Any other may have replied for a dead leader, so the
        clients ask the presumed leader again, to get a redirect that can now be followed.
        """
        if not (self._blocked_until or self._timed_out):
            return None
        if self.leader in hosts:
            self._blocked_until.clear()
            self._timed_out.clear()
            self._ignored_redirect = None
            return None
        unblocks_a_host = not self._blocked_until.keys().isdisjoint(hosts)
        for host in hosts:
            self._blocked_until.pop(host, None)
        if slow_hosts := self._timed_out & hosts:
            self._timed_out.clear()
            return min(slow_hosts)
        return self.leader if unblocks_a_host and self._ignored_redirect is not None else None

    def on_disconnect(self, host: ReplicaId, now: float) -> bool:
        """Return whether the leader has failed, because the connection to `host` has broken."""
        self._record_loss(host)
        if host == self.leader:
            self._block_leader(now)
        return host == self.leader

    def _record_loss(self, host: ReplicaId) -> None:
        """Record that a host has dropped the requests that it had."""
        if host == self.leader or self.is_switching:
            self.is_switching = True
            self.of_client[self.of_client == host] = LOST

    def _block_leader(self, now: float) -> None:
        self._blocked_until[self.leader] = now + 2 * self._timeout_s

    def is_probing(self, now: float) -> bool:
        """Return whether one client should repeat its request, to get a newer redirect."""
        return self._ignored_redirect is not None and now - self.switched_at < self._timeout_s

    def possibly_restarted_host(
        self, now: float, replied_at: NDArray[np.float64]
    ) -> ReplicaId | None:
        """Return a blocked host that redirects name although it would be suspected by now."""
        host = self._ignored_redirect
        if host is None or self._blocked_until.get(host, now) <= now:
            return None
        return host if now - replied_at[host] >= self._suspect_s else None

    def give_up_leader(self, now: float, *, is_silent: bool) -> bool:
        """Return whether to use the next host. Block the leader if it is silent."""
        if self._ignored_redirect is not None:
            return True
        if is_silent:
            self._block_leader(now)
            self._timed_out.add(self.leader)
        return is_silent
