"""All that a replica knows of the others: last contact, progress and round trip.

Failure detection, retransmission, routes, catch-up and fetching all use this one table, `Peers`.

- A replica *suspects* a peer from which it has received nothing for `suspect_timeout_ms`, and lists
  its suspects in each heartbeat.
- Two replicas are *connected* if neither suspects the other. Sets of replicas are integers with one
  bit for each.
"""

from collections.abc import Iterable
from dataclasses import dataclass
from math import inf

from actors.protocols.config import Config
from actors.protocols.log.progress import Progress
from actors.protocols.quorums import bits
from actors.protocols.types import Instance, ReplicaId, View

EARLY_S = 0.001
"""How much too early the timers of a runtime may expire."""

MISSED_HEARTBEATS = 2
"""After this many silent intervals, a peer is not merely busy. One may just be late."""


@dataclass(slots=True)
class Peer(Progress):
    """The record of one replica."""

    heard_at: float = 0.0
    """When its last message arrived."""
    is_disconnected: bool = False
    """Whether its connection has broken since its last heartbeat."""
    suspects: int = 0
    """Whom it suspects, by its latest report."""
    suspected_by: int = 0
    """Who suspects it, by their latest reports."""
    leaderless_in: View = -1
    """The view in which it has no leader, by its latest report; -1 if it has one."""
    round_trip_s: float = 0.0
    """How long its answers take."""
    measured_at: float = -inf
    """When `round_trip_s` was last measured."""
    probes: int = 0
    """How many `Probe` messages it was sent."""
    next_probe_at: float = -inf
    """When it may be sent the next `Probe`."""
    confirmed_at: float = -inf
    """When the last `Probe` that it has answered was sent. No earlier message is in flight."""
    probe_s: float = 0.0
    """How long its last answer to a `Probe` took."""

    # The leader of Raft sets these when it is elected.
    next_index: Instance = 0
    """The next entry to send to it: nextIndex."""
    match_index: Instance = -1
    """The last entry that it is known to store: matchIndex. It is below `next_index`."""
    is_probing: bool = False
    """Whether it has rejected entries, and the leader still seeks the last one that matches."""
    awaited_index: Instance = -1
    """The repair of its log continues when it has acknowledged this entry."""
    stalled: tuple[Instance, float] | None = None
    """While it lags: its commit index, and since when its heartbeats have reported that."""

    def record_round_trip(self, sample_s: float, now: float) -> None:
        """Record how long an answer took.

        A relayed vote also waits for slower peers. So the estimate falls at once, but only doubles.
        """
        self.round_trip_s = min(sample_s, 2 * self.round_trip_s or sample_s)
        self.measured_at = now


class Peers(list[Peer]):
    """The records of all replicas, by number. This replica's record holds what it has reported."""

    def __init__(self, me: ReplicaId, config: Config) -> None:
        super().__init__(Peer() for _ in range(config.replicas))
        self.me = me
        self.suspect_s = config.suspect_timeout_ms / 1e3
        self.heartbeat_s = config.heartbeat_interval_ms / 1e3
        self.busy_s = MISSED_HEARTBEATS * self.heartbeat_s
        """How long a peer that is only busy may be silent."""
        self.reserved_bytes = 0
        """How much more than `retained_log_bytes_max` is retained for receivers of snapshots."""
        self.timers: set[str] = set()
        """The timers of retransmissions, which expire when a `Probe` is answered."""

    def start(self, now: float) -> None:
        """Give each peer the full timeout."""
        for peer in self:
            peer.heard_at = now

    def record_suspects(self, replica: ReplicaId, suspects: Iterable[ReplicaId]) -> bool:
        """Record whom a replica suspects. Return whether that has changed."""
        reported = bits(suspect for suspect in {*suspects} if 0 <= suspect < len(self))
        if changed := reported ^ self[replica].suspects:
            self[replica].suspects = reported
            for number, peer in enumerate(self):
                # If the suspicion of this peer has changed, flip the bit of the reporting replica.
                peer.suspected_by ^= (changed >> number & 1) << replica
        return bool(changed)

    def suspects(self, now: float) -> list[ReplicaId]:
        """Return the replicas that this one suspects."""
        self[self.me].heard_at = now
        silent_since = now - self.suspect_s + EARLY_S
        return [replica for replica, peer in enumerate(self) if peer.heard_at <= silent_since]

    def connected(self, now: float) -> int:
        """Return the replicas that this one is connected to, and itself."""
        return self.connected_to(self.me) & ~bits(self.suspects(now))

    def is_connected(self, replica: ReplicaId, now: float) -> bool:
        """Return whether this replica is connected to another one, or is that one."""
        peer = self[replica]
        is_heard = peer.heard_at > now - self.suspect_s + EARLY_S
        return replica == self.me or (is_heard and not peer.suspects >> self.me & 1)

    def is_responsive(self, replica: ReplicaId, now: float) -> bool:
        """Return whether a peer is up, and receives this replica's messages.

        A busy follower reads heartbeats late, and may suspect a leader for which it still votes.
        """
        peer = self[replica]
        is_voting = now < min(peer.votes_until, peer.heard_at + self.suspect_s)
        return not peer.is_disconnected and (is_voting or self.is_connected(replica, now))

    def connected_to(self, replica: ReplicaId) -> int:
        """Return the replicas that a peer is connected to by the latest reports, and itself."""
        peer = self[replica]
        all_replicas = (1 << len(self)) - 1
        return all_replicas & ~(peer.suspects | peer.suspected_by)
