"""Keeps the log that the receiver of a snapshot needs next, within a bound of memory.

Without this, the source truncates its log during a long transfer, and the receiver needs another
snapshot, and so on for ever. etcd and TiKV had the same fault, and also pause truncation.

- A source that sends a snapshot retains more than `retained_log_bytes_max`: twice the size of the
  snapshot, and `frame_bytes_max` for the round trips. That suffices if the writes take up to half
  of the receiver's link. Several receivers share the largest of these reserves.
- The reserve ends when the receiver has caught up, and has sent no query for `suspect_timeout_ms`.
  A receiver behind a cut link catches up with each response, but needs the log again for the next.
- It also ends when the receiver has been silent for `suspect_timeout_ms`.
  The receiver of a large snapshot may be silent for longer, because it sends nothing while it
  restores and stores the snapshot. The source keeps no snapshot beyond its reserve.
- If a reserve overflows, the transfer starts again. That needs no backoff: each new snapshot
  follows writes of more than twice its size.
"""

from collections.abc import Set
from dataclasses import dataclass

from actors.protocols.log.context import Context, Part
from actors.protocols.types import Instance, ReplicaId

RETENTION = "retention"

SNAPSHOTS_RESERVED = 2
"""How large a reserve is, as a multiple of the size of its snapshot."""

INSTALL_BYTES_PER_S = 1_000_000
"""The slowest rate at which a receiver is expected to restore a snapshot and to store it."""


@dataclass(slots=True)
class _Reserve:
    """The further log that is retained for one receiver."""

    size_bytes: int
    goal: Instance
    """The receiver has caught up if its next heartbeat reports that it has executed up to here."""
    queried_at: float
    """When the receiver's last query arrived. A recovering replica sends no heartbeats."""
    silence_max_s: float
    """How long the receiver may send nothing before this reserve ends."""


class Retention(Part):
    """Sets `Peers.reserved_bytes`, which the log and the payloads add to their limits."""

    def __init__(self, context: Context) -> None:
        super().__init__(context)
        self._reserves: dict[ReplicaId, _Reserve] = {}

    @property
    def receivers(self) -> Set[ReplicaId]:
        """The replicas that have a reserve."""
        return self._reserves.keys()

    def reserve(
        self, receiver: ReplicaId, snapshot_bytes: int, executed: Instance, now: float
    ) -> None:
        """Retain more of the log for a replica that fetches a snapshot.

        This replica has executed the instances below `executed`.
        """
        size_bytes = SNAPSHOTS_RESERVED * snapshot_bytes + self._config.frame_bytes_max
        silence_max_s = max(self._peers.suspect_s, snapshot_bytes / INSTALL_BYTES_PER_S)
        if self._config.crash_model == "epoch":
            # A recovering replica sends no heartbeats. It only repeats its `RecoveryQuery`.
            silence_max_s = max(silence_max_s, 2 * self._config.retransmit_timeout_ms / 1e3)
        self._reserves[receiver] = _Reserve(size_bytes, executed, now, silence_max_s)
        self._update_reserved_bytes()
        self._out.wake_by(RETENTION, now + silence_max_s)

    def record_query(self, receiver: ReplicaId, now: float) -> None:
        """Record that a replica is up, and still depends on this one."""
        if receiver in self._reserves:
            self._reserves[receiver].queried_at = now

    def record_progress(
        self, receiver: ReplicaId, reported: Instance, executed: Instance, now: float
    ) -> bool:
        """End the reserve if the receiver is at most one heartbeat behind, without queries.

        The receiver has executed the instances below `reported`, and this replica those below
        `executed`. Return whether a reserve has ended.
        """
        reserve = self._reserves.get(receiver)
        if reserve is None:
            return False
        if reported < reserve.goal or now < reserve.queried_at + self._peers.suspect_s:
            reserve.goal = executed
            return False
        del self._reserves[receiver]
        self._update_reserved_bytes()
        return True

    def on_timer(self, now: float) -> None:
        """End the reserves of silent receivers."""
        for receiver, reserve in list(self._reserves.items()):
            heard_at = max(reserve.queried_at, self._peers[receiver].heard_at)
            ends_at = heard_at + reserve.silence_max_s
            if now < ends_at:
                self._out.wake_by(RETENTION, ends_at)
            else:
                del self._reserves[receiver]
        self._update_reserved_bytes()

    def _update_reserved_bytes(self) -> None:
        sizes_bytes = (reserve.size_bytes for reserve in self._reserves.values())
        self._peers.reserved_bytes = max(sizes_bytes, default=0)
